"""The query from whose rows a language model has answered, as the answer stores it."""

from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from memql.catalog.kinds import QUERY_PROPERTY
from memql.types.values import FOREVER

MAX_LINKED_NODES = 100
"""The nodes behind the rows that become given items of the answer."""


class AnswerQuery(BaseModel):
    """The clients read the first five fields. A statement can store any of this, so nothing here grants a right."""

    model_config = ConfigDict(frozen=True)

    text: str
    label: str
    """How the answer cites the rows."""
    columns: list[str]
    rows: list[list[Any]]
    truncated: bool

    position: int = Field(ge=0, lt=FOREVER)
    time: int = Field(ge=0, lt=FOREVER)
    """When it ran, in microseconds."""
    labels: list[str]
    relation_types: list[str]
    properties: list[str]
    own_labels: list[str]
    """With these of the `labels`, it has read only the nodes of the `owners`."""
    owners: list[str]
    unlinked_labels: list[str]
    """Those of the nodes beyond `MAX_LINKED_NODES`. The rows may have a value of any node with one of them."""

    def before(self, position: int) -> AnswerQuery:
        """Return it for an answer that was recorded at a position. A split of the tenant numbers its records anew."""
        return self.model_copy(update={"position": min(self.position, position)})


def read_answer_query(properties: Mapping[str, object]) -> AnswerQuery | None:
    """Return the query in the properties of an answer, if they have one."""
    return parse_answer_query(properties.get(QUERY_PROPERTY))


def parse_answer_query(value: object) -> AnswerQuery | None:
    try:
        return AnswerQuery.model_validate_json(value) if isinstance(value, str) else None
    except ValidationError:
        return None  # An application has its own property of this name.
