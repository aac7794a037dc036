"""Ready retention rules, and what a rule would forget."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from .results import Item


@dataclass(frozen=True, slots=True)
class RetentionTemplate:
    """A ready rule. `query` is what it runs with the `defaults` of `days` and, if it has one, `threshold`."""

    name: str
    description: str
    defaults: Mapping[str, float]
    query: str

    @classmethod
    def parse(cls, result: Mapping[str, Any]) -> RetentionTemplate:
        defaults = {each["name"]: each["default"] for each in result["parameters"]}
        return cls(result["name"], result["description"], defaults, result["query"])


@dataclass(frozen=True, slots=True)
class RetentionPreview:
    """What a rule would forget now. `add_retention_rule` adds that rule."""

    query: str
    all_owners: bool
    count: int
    """Without what was derived from these items alone, such as their facts, which is forgotten with them."""
    is_count_exact: bool
    """False if there may be more, because a limit of queries has stopped this one."""
    items: tuple[Item, ...]
    """The first ones."""
    derived_count: int | None = None
    """The further items that are forgotten with them. None if they are very many, or you are no administrator."""

    @classmethod
    def parse(cls, result: Mapping[str, Any], *, all_owners: bool) -> RetentionPreview:
        counts = result["itemCount"], result["isCountExact"]
        return cls(
            result["query"], all_owners, *counts, tuple(map(Item.parse, result["items"])), result["derivedCount"]
        )
