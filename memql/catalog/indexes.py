"""The indexes and uniqueness constraints that a tenant has declared."""

from dataclasses import dataclass
from typing import Literal

IndexType = Literal["unique", "range", "text"]


@dataclass(frozen=True, slots=True)
class IndexDefinition:
    """An index on the properties `keys` of the nodes with a label. One of the type `unique` is a constraint. The others
    are only listed: queries build the hash indexes that they need."""

    name: str
    type: IndexType
    label: str
    keys: tuple[str, ...]

    @property
    def is_constraint(self) -> bool:
        return self.type == "unique"

    def __str__(self) -> str:
        return f"the {'constraint' if self.is_constraint else 'index'} `{self.name}`"
