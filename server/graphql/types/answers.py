"""The types of answers: what an agent has answered, and the items that it was given."""

from enum import Enum
from typing import Annotated, Any

import strawberry
from strawberry.scalars import JSON

from engine.model.answer_query import parse_answer_query
from server.graphql.execution.field_access import SHARED, read_as
from server.graphql.execution.selection import path_of
from server.graphql.policy.cost import Cost
from server.graphql.types.fields import ResolverInfo, field, read_loaded_field, resolve_loaded
from server.graphql.types.nodes import Item, Stream
from server.graphql.types.scalars import ChangeAction, member
from server.graphql.types.version_fields import property_field


@strawberry.enum(description="What somebody thinks of an answer.")
class AnswerFeedback(Enum):
    HELPFUL = member("helpful", "It has helped. What it cites gains activation.")
    WRONG = member("wrong", "It is wrong. What it cites loses the activation of that citation.")


@strawberry.type(description="An item that an answer was given.")
class AnswerSource:
    label: str | None = field("How the answer could cite it: `2` for `[2]`. Null if it had no label.")
    cited: bool = field("Whether the answer cites it.")
    relied_on: bool = field("Whether the answer cites it, or cites nothing, so that it may have used anything.")
    implied: bool = field("Whether it is a fact of a memory on which the answer relies, and was not given by itself.")
    item: Item = field("The item in the version that was given.")
    current: Item = field("The item in its last version, also if it was forgotten or superseded.")
    change: ChangeAction | None = field(
        "`CORRECTED`, `SUPERSEDED` or `FORGOTTEN` if that has happened since the version that was given; else null. "
        "Changes of tags, importance and the like don't count."
    )


@strawberry.type(description="The query that the language model of `ask` has written, with the rows that it got.")
class ExecutedQuery:
    text: str = field("The query, in MemQL.")
    label: str = field("How the answer cites the rows. The nodes behind them are given items with this label.")
    columns: list[str] = field("The names of the columns.")
    rows: list[list[JSON | None]] = field("The rows as they were then; at most `limits.answer_rows`.")
    truncated: bool = field("Whether there were more rows.")


def _to_executed_query(value: object) -> ExecutedQuery | None:
    if (query := parse_answer_query(value)) is None:
        return None
    return ExecutedQuery(
        text=query.text, label=query.label, columns=query.columns, rows=query.rows, truncated=query.truncated
    )


ReliedOnOnly = Annotated[bool, strawberry.argument(description="Whether to return only those with `reliedOn`.")]


@read_as(read_loaded_field)
def resolve_given_items(root: Any, info: ResolverInfo, relied_on_only: ReliedOnOnly = False) -> Any:
    """Return the sources that were loaded with this argument."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.type(description="What an agent has answered. It is erased with any item that it was given.")
class AgentAnswer(Item):
    content: str | None = property_field("What was answered; null if erased.")
    question: str | None = property_field("What was asked; null if unknown.")
    author: str | None = property_field("The agent that has answered; null if unknown.")
    recipient: str | None = property_field(
        "Who got it: the owner of its stream if that is private, else its own. Null if erased."
    )
    model: str | None = property_field("The language model that wrote it; null if unknown.")
    input_tokens: int | None = property_field("Tokens that were sent to the model; null if unknown.")
    output_tokens: int | None = property_field("Tokens that the model returned; null if unknown.")
    feedback: AnswerFeedback | None = property_field(
        "The last feedback; null if there is none. `history` says who gave it, and why.",
        lambda value: AnswerFeedback(value) if value else None,
    )
    unknown_citations: list[str] = property_field(
        "Labels that it cites although no given item has them.", lambda value: value or []
    )
    executed_query: ExecutedQuery | None = property_field(
        "The query from whose rows it was written; null if there was none, or if erased.", _to_executed_query
    )
    stream: Stream | None = strawberry.field(
        resolver=resolve_loaded, description="Its conversation; null if it has none.", metadata=SHARED
    )
    given_items: list[AnswerSource] = strawberry.field(
        resolver=resolve_given_items,
        description="The items that it was given, in the order of its context, and the facts that cited ones tell.",
        directives=[Cost(weight=3, assumed_size=20)],
    )
    cites_nothing: bool = strawberry.field(
        resolver=resolve_loaded,
        description="Whether it cites none of its items. It was only given them, and may or may not have used them.",
        directives=[Cost(weight=3)],
    )
    outdated: bool = strawberry.field(
        resolver=resolve_loaded,
        description="Whether an item on which it relied was corrected, superseded or forgotten since, or its "
        "query has other rows now.",
        directives=[Cost(weight=3)],
    )


@strawberry.type(description="The newest of some answers.")
class AnswerList:
    nodes: list[AgentAnswer] = strawberry.field(description="The answers, newest first.", directives=[Cost(weight=0)])
    total_count: int = field("Number of all answers.")
