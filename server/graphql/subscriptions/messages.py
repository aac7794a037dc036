"""The messages of subscriptions, and for each subscription the union of those that it sends."""

from collections.abc import Mapping
from enum import Enum
from typing import Annotated, Any, Union

import strawberry
from graphql import GraphQLError
from strawberry.scalars import JSON

from engine.database.query.result import find_captions, find_time_types
from memql.catalog.catalog import Catalog
from server.graphql.execution.field_access import ReportedValue
from server.graphql.queries.audit import HOME_POSITION, PARTITION
from server.graphql.queries.cluster import ClusterOverview
from server.graphql.queries.memql import MemqlColumn, MemqlError
from server.graphql.queries.operations import Consolidation
from server.graphql.queries.search.hits import SearchConnection
from server.graphql.subscriptions.channels import resume_error
from server.graphql.types.answers import AgentAnswer
from server.graphql.types.errors import ERRORS
from server.graphql.types.fields import field
from server.graphql.types.items import Fact, Goal, Insight, Memory, Proposal, Task
from server.graphql.types.nodes import Item, Relation
from server.graphql.types.scalars import ChangeAction, Position, Timestamp, member

CURSOR = "Pass it as `after` to resume after this message."


@strawberry.interface(description="A message of a running subscription.")
class Message:
    cursor: str = field(CURSOR)


@strawberry.type(
    description="The first message of a new subscription: everything after this cursor will be sent. It is omitted if "
    "the operation selects none of its fields."
)
class SubscriptionStarted(Message):
    pass


@strawberry.enum(description="Why the server ended a subscription early.")
class EndReason(Enum):
    SLOW = member("slow", "Too many messages were waiting for you. Receive them faster, or subscribe to less.")
    CLOSING = member("closing", "The server is stopping, or the tenant was closed. Subscribe again in a moment.")


@strawberry.type(
    description="The last message of a subscription that the server ended early. If the operation selects none of its "
    "fields, the error `SUBSCRIPTION_ENDED` is sent instead."
)
class ResumeAfter(ReportedValue):
    after: str | None = field(
        "Subscribe again with this as `after` to continue without losing or repeating messages. Null: omit `after`."
    )
    end_reason: EndReason = field("Why the subscription ended.")

    def to_graphql_error(self) -> GraphQLError:
        return resume_error(self.after, self.end_reason.value)


# Changes


MATCHES = (
    "Whether the item or relation exists after the change and matches `where`; if false, remove it from a list that "
    "you maintain. Erasures are always sent, whatever `where` is."
)


@strawberry.interface(description="A change of an item or relation: who made it, when, and by which command.")
class ChangeMessage(Message):
    action: ChangeAction = field("What the change did.")
    id: strawberry.ID = field("ID of the changed item or relation.")
    matches: bool = field(MATCHES)
    position: Position = field("Journal position of the change.")
    recorded_at: Timestamp = field("When the change was recorded.")
    actor: str = field("Who made the change. Only the staff sees the IDs of others.")
    command: str = field("The mutation that made the change, such as `remember`, `recordEvents` or `correctItem`.")
    reason: str | None = field("The reason that was given for the change; null if none was.")


def _change_type(name: str, field_name: str, type_: Any, noun: str) -> Any:
    """Create the message type for changes of one type of item, or of relations."""
    members = {
        "__annotations__": {field_name: type_, "before": type_ | None},
        field_name: field(f"The {noun} after the change."),
        "before": field(f"The {noun} before the change; null if it did not exist."),
        "__module__": __name__,
    }
    return strawberry.type(type(name, (ChangeMessage,), members), description=f"A change of one {noun}.")


MemoryChanged = _change_type("MemoryChanged", "memory", Memory, "memory")
FactChanged = _change_type("FactChanged", "fact", Fact, "fact")
InsightChanged = _change_type("InsightChanged", "insight", Insight, "insight")
GoalChanged = _change_type("GoalChanged", "goal", Goal, "goal")
TaskChanged = _change_type("TaskChanged", "task", Task, "task")
ProposalChanged = _change_type("ProposalChanged", "proposal", Proposal, "proposal")
ItemChanged = _change_type("ItemChanged", "item", Item, "item")
RelationChanged = _change_type("RelationChanged", "relation", Relation, "relation")

CHANGE_MESSAGES: Mapping[str, tuple[Any, str]] = {
    "Memory": (MemoryChanged, "memory"),
    "Fact": (FactChanged, "fact"),
    "Insight": (InsightChanged, "insight"),
    "Goal": (GoalChanged, "goal"),
    "Task": (TaskChanged, "task"),
    "Proposal": (ProposalChanged, "proposal"),
}
"""The kinds whose changes have a message type of their own, with the name of the field that holds the item."""


@strawberry.type(description="An item on which an answer relied was corrected, superseded or forgotten.")
class AnswerOutdated(Message):
    answer: AgentAnswer = field("The answer. Its `givenItems` have the items before and after the change.")
    changed_ids: list[strawberry.ID] = field("IDs of the items of this change on which it relied.")
    position: Position = field("Journal position of the change.")
    recorded_at: Timestamp = field("When the change was recorded.")
    actor: str = field("Who made the change. Only the staff sees the IDs of others.")
    command: str = field("The mutation that made the change, such as `correctItem`.")
    reason: str | None = field("The reason that was given for the change; null if none was.")


# Records


@strawberry.type(description="A new record of the journal: one command and what it touched.")
class RecordAudited(Message):
    position: Position = field("Journal position of the record.")
    partition: str | None = field(PARTITION)
    home_position: Position | None = field(HOME_POSITION)
    recorded_at: Timestamp = field("When it was recorded.")
    actor: str = field("ID of the principal that sent the command.")
    command: str = field("The mutation, such as `remember`, `recordEvents` or `correctItem`.")
    ids: list[strawberry.ID] = field("The IDs that the command returned, without those that you may not see.")
    reason: str | None = field("The reason that was given for the command; null if none was, or if it was erased.")


# Reminders


@strawberry.type(description="A goal or task with the time at which to remind of it.")
class ItemReminder:
    item: Item = field("The goal or task, which is not finished.")
    time: Timestamp = field("Its `dueAt` or `remindAt`.")
    is_due: bool = field("Whether it is due; false for a reminder before that, at `remindAt`.")


@strawberry.type(description="What has come due since the previous message, or since `after`.")
class RemindersDue(Message):
    position: Position = field("Journal position at which the items were read.")
    reminders: list[ItemReminder] = field("The reminders in the order of their times.")


# Live queries


def _read_time_types(root: "LiveRow") -> JSON:
    return JSON(find_time_types(root.values))


def _read_captions(root: Any) -> Any:
    return find_captions(root.catalog, [root.values])


@strawberry.type(description="A row of a live query, with a key that identifies it in later messages.")
class LiveRow:
    key: str = field("The key of the row; it stays the same when the values change.")
    row: list[JSON | None] = field("The values in the order of the columns, in the same format as in `memql`.")
    place: int | None = field("The index of the row in the result, from 0; null if the query has no ORDER BY.")
    values: strawberry.Private[object]
    catalog: strawberry.Private[Catalog]
    captions: JSON = strawberry.field(
        resolver=_read_captions, description="Which properties are the captions of the nodes in `row`, as in `memql`."
    )
    time_types: JSON = strawberry.field(
        resolver=_read_time_types, description="The types of the dates, times and durations in `row`, as in `memql`."
    )


@strawberry.type(description="All rows of a live query.")
class LiveSnapshot(Message):
    position: Position = field("Journal position at which the query was evaluated.")
    columns: list[MemqlColumn] = field("The columns, in the order of RETURN.")
    rows: list[LiveRow] = field("All rows of the result.")
    ordered: bool = field("Whether the query has an ORDER BY, so that its rows have a `place`.")
    notices: list[str] = field("Warnings about the query and its result.")
    reset_reason: str | None = field(
        "Why all rows are sent instead of the differences since `after`; null without `after`."
    )


@strawberry.type(
    description="The differences between the previous result and the one at this cursor. If rows have a `place`, "
    "delete the removed and changed rows first, then insert the changed and added ones in ascending order of `place`."
)
class LiveDelta(Message):
    position: Position = field("Journal position at which the query was evaluated.")
    added: list[LiveRow] = field("New rows.")
    changed: list[LiveRow] = field("Rows with new values or a new place, under their previous keys.")
    removed: list[str] = field("The keys of the removed rows.")


# Searches


@strawberry.type(description="The results of a search so far.")
class SearchResults:
    results: SearchConnection = field("The best hits. They replace those of the previous message.")
    complete: bool = field("Whether this is the final ranking and the last message.")


def _union(name: str, description: str, *members: Any) -> Any:
    return Annotated[Union[(*members, *ERRORS.values())], strawberry.union(name, description=description)]


def _change_union(name: str, message: Any) -> Any:
    description = "A change, the start or the early end of the subscription, or an error."
    return _union(name, description, message, SubscriptionStarted, ResumeAfter)


CHANGE_UNIONS: Mapping[str, Any] = {
    kind: _change_union(f"{kind}Event", message) for kind, (message, _) in CHANGE_MESSAGES.items()
}
ITEM_UNION = _change_union("ItemEvent", ItemChanged)
RELATION_UNION = _change_union("RelationEvent", RelationChanged)
ANSWER_UNION = _change_union("AnswerEvent", AnswerOutdated)
AUDIT_UNION = _change_union("AuditEvent", RecordAudited)
REMINDER_UNION = _union(
    "ReminderEvent", "What has come due, the start or the early end of the subscription, or an error.",
    RemindersDue, SubscriptionStarted, ResumeAfter,
)  # fmt: skip
LIVE_UNION = _union(
    "LiveEvent", "All rows of the query, the latest differences, the early end of the subscription, or an error.",
    LiveSnapshot, LiveDelta, ResumeAfter, MemqlError,
)  # fmt: skip
SEARCH_UNION = _union(
    "SearchEvent", "The results of a search, the progress of consolidation while it waits for memories, or an error.",
    SearchResults, Consolidation,
)  # fmt: skip
CLUSTER_UNION = _union("ClusterEvent", "The state of the cluster, or an error.", ClusterOverview)


def resume_message(after: str | None, reason: str) -> ResumeAfter:
    return ResumeAfter(after=after, end_reason=EndReason(reason))
