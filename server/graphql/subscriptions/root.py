"""The fields of Subscription. Every message about changed data has a cursor from which a client can resume."""

from collections.abc import AsyncGenerator
from contextlib import aclosing
from typing import Annotated, Any, Protocol

import strawberry
from strawberry import Info

from engine.database.live.reminders import ReminderFilter
from server.graphql.execution.selection import requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.memql import Params, Text
from server.graphql.queries.search.hits import First
from server.graphql.queries.search.inputs import Search
from server.graphql.subscriptions.answers import OutdatedAnswerFeed
from server.graphql.subscriptions.audit import AuditFeed
from server.graphql.subscriptions.cluster import watch_cluster
from server.graphql.subscriptions.feeds import RecordSubscription
from server.graphql.subscriptions.items import ItemFeed
from server.graphql.subscriptions.live import LiveQuerySubscription
from server.graphql.subscriptions.messages import (
    ANSWER_UNION,
    AUDIT_UNION,
    CHANGE_MESSAGES,
    CHANGE_UNIONS,
    CLUSTER_UNION,
    ITEM_UNION,
    LIVE_UNION,
    RELATION_UNION,
    REMINDER_UNION,
    SEARCH_UNION,
    ItemChanged,
    Message,
    resume_message,
)
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.subscriptions.relations import RelationChangeFilter, RelationFeed
from server.graphql.subscriptions.reminders import ReminderSubscription
from server.graphql.subscriptions.search import SearchSubscription
from server.graphql.types.fields import Kinds
from server.graphql.types.filter_inputs import ItemFilter

StreamInfo = Info[StreamContext, Any]
MessageStream = AsyncGenerator[Any]

After = Annotated[
    str | None,
    strawberry.argument(
        description="Where to continue: the cursor of the last message that you received, or a journal position, such "
        "as that of a page that you read. Default: only new changes."
    ),
]
AfterMessage = Annotated[
    str | None,
    strawberry.argument(
        description="Where to continue: the cursor of the last message that you received. Default: start with all rows."
    ),
]
AfterReminder = Annotated[
    str | None,
    strawberry.argument(
        description="Where to continue: the cursor of the last message that you received. What has come due since is "
        "sent first. Default: only what comes due from now on."
    ),
]
Assignee = Annotated[str | None, strawberry.argument(description="Only tasks with this assignee. Default: all.")]
IncludeDerived = Annotated[
    bool,
    strawberry.argument(
        description="Also for the tasks and goals that the server has derived from messages. Otherwise these count "
        "only if they have a `remindAt`."
    ),
]
IncludeRequested = Annotated[
    bool,
    strawberry.argument(
        description="Also for the derived tasks of which a user has asked to be reminded: those with `isReminder`."
    ),
]
RelationWhere = Annotated[
    RelationChangeFilter | None,
    strawberry.argument(
        description="Only changes of relations that match this filter before or after the change. Default: all."
    ),
]
Actors = Annotated[list[str] | None, strawberry.argument(description="Only records by these principals. Default: all.")]
Commands = Annotated[
    list[str] | None,
    strawberry.argument(description="Only records of these mutations, such as `remember`. Default: all."),
]
ItemWhere = Annotated[
    ItemFilter | None,
    strawberry.argument(
        description="Only changes of items that match this filter before or after the change. Default: all."
    ),
]


class _MessageSource(Protocol):
    def initial_messages(self, stream: StreamContext, after: str | None) -> MessageStream: ...

    def live_messages(self, stream: StreamContext) -> MessageStream: ...


def select_messages(info: StreamInfo, source: _MessageSource, after: str | None) -> MessageStream:
    """Return the messages of the source for the part of the operation that runs."""
    stream = info.context
    match stream.part:
        case "initial" if stream.stream_rule:
            return stream.stream_rule(info._raw_info, source, stream.after or after)
        case "initial":
            messages = source.initial_messages(stream, stream.after or after)
        case "live":
            messages = source.live_messages(stream)
        case "final":
            return _final_message(stream)
    return _note_cursors(stream, messages) if stream.caller.is_part else messages


async def _note_cursors(stream: StreamContext, messages: MessageStream) -> MessageStream:
    async with aclosing(messages):
        async for message in messages:
            stream.message_cursor = message.cursor if isinstance(message, Message) else None
            yield message


async def _final_message(stream: StreamContext) -> MessageStream:
    yield resume_message(stream.position.cursor, stream.end_reason)


SUBSCRIPTION_COST = Cost(weight=10)
"""The number of messages is unknown, so a subscription costs as much as the few reads with which it starts."""
_PHRASES = {
    "Memory": "a memory", "Fact": "a fact", "Insight": "an insight", "Goal": "a goal", "Task": "a task",
    "Proposal": "a proposal",
}  # fmt: skip


def _change_subscription(kind: str) -> Any:
    message, field = CHANGE_MESSAGES[kind]

    def subscribe(info: StreamInfo, where: ItemWhere = None, after: After = None) -> MessageStream:
        items = ItemFeed((kind,), where, message, field, requested_fields(info._raw_info))
        return select_messages(info, RecordSubscription(items, info._raw_info), after)

    description = (
        f"Sends a message for each change of {_PHRASES[kind]}, in the order of recording, with the versions "
        "before and after it."
    )
    return strawberry.subscription(
        resolver=subscribe, graphql_type=CHANGE_UNIONS[kind], description=description, directives=[SUBSCRIPTION_COST]
    )


def _item_changes(info: StreamInfo, kinds: Kinds = None, where: ItemWhere = None, after: After = None) -> MessageStream:
    items = ItemFeed(tuple(kinds or ()), where, ItemChanged, "item", requested_fields(info._raw_info))
    return select_messages(info, RecordSubscription(items, info._raw_info), after)


def _relation_changes(
    info: StreamInfo, kinds: Kinds = None, where: RelationWhere = None, after: After = None
) -> MessageStream:
    relations = RelationFeed(tuple(kinds or ()), where, requested_fields(info._raw_info))
    return select_messages(info, RecordSubscription(relations, info._raw_info), after)


def _outdated_answers(info: StreamInfo, after: After = None) -> MessageStream:
    answers = OutdatedAnswerFeed(requested_fields(info._raw_info))
    return select_messages(info, RecordSubscription(answers, info._raw_info, needs_copies=True), after)


def _audit_records(
    info: StreamInfo, actors: Actors = None, commands: Commands = None, after: After = None
) -> MessageStream:
    return select_messages(info, RecordSubscription(AuditFeed(actors, commands), info._raw_info), after)


def _reminders(
    info: StreamInfo, assignee: Assignee = None, after: AfterReminder = None, include_derived: IncludeDerived = False,
    include_requested: IncludeRequested = False,
) -> MessageStream:  # fmt: skip
    wanted = ReminderFilter(assignee, include_derived, include_requested, info.context.caller.is_part)
    return select_messages(info, ReminderSubscription(wanted, info._raw_info), after)


def _live_query(info: StreamInfo, text: Text, params: Params = None, after: AfterMessage = None) -> MessageStream:
    return select_messages(info, LiveQuerySubscription(text, {} if params is None else params, info._raw_info), after)


def _search_stream(info: StreamInfo, input_: Search, first: First = 10) -> MessageStream:
    return select_messages(info, SearchSubscription(info, input_, first), None)


def _cluster_changes(info: StreamInfo) -> MessageStream:
    return watch_cluster(info.context)


@strawberry.type(
    description="Subscriptions, over a WebSocket (graphql-transport-ws) or server-sent events. Changes of data that "
    "you may not see send no message."
)
class Subscription:
    memory_changed: Any = _change_subscription("Memory")
    fact_changed: Any = _change_subscription("Fact")
    insight_changed: Any = _change_subscription("Insight")
    goal_changed: Any = _change_subscription("Goal")
    task_changed: Any = _change_subscription("Task")
    proposal_changed: Any = _change_subscription("Proposal")
    item_changed: Any = strawberry.subscription(
        resolver=_item_changes,
        graphql_type=ITEM_UNION,
        description="Sends a message for each change of an item of any kind, in the order of recording.",
        directives=[SUBSCRIPTION_COST],
    )
    relation_changed: Any = strawberry.subscription(
        resolver=_relation_changes,
        graphql_type=RELATION_UNION,
        description="Sends a message for each change of a relation, in the order of recording.",
        directives=[SUBSCRIPTION_COST],
    )
    answer_outdated: Any = strawberry.subscription(
        resolver=_outdated_answers,
        graphql_type=ANSWER_UNION,
        description="Sends a message for each answer that relied on an item which is corrected, superseded or "
        "forgotten.",
        directives=[SUBSCRIPTION_COST],
    )
    audit_recorded: Any = strawberry.subscription(
        resolver=_audit_records,
        graphql_type=AUDIT_UNION,
        description="Sends each new record of the journal that touches an item or relation you may see.",
        directives=[SUBSCRIPTION_COST],
    )
    reminders: Any = strawberry.subscription(
        resolver=_reminders,
        graphql_type=REMINDER_UNION,
        description="Sends a message when unfinished goals and tasks come due, and at their `remindAt`.",
        directives=[SUBSCRIPTION_COST],
    )
    memql_live: Any = strawberry.subscription(
        resolver=_live_query,
        graphql_type=LIVE_UNION,
        description="Sends all rows of a LIVE query, and then the differences whenever its result changes.",
        directives=[Cost(weight=100)],
    )
    search_stream: Any = strawberry.subscription(
        resolver=_search_stream,
        graphql_type=SEARCH_UNION,
        description="Sends the results of a search twice: first those found by words alone, then the final ranking, "
        "equal to that of `search`. Without an embedding model only the final ranking is sent.",
        directives=[Cost(weight=40, multipliers=["first"])],
    )
    cluster_changed: Any = strawberry.subscription(
        resolver=_cluster_changes,
        graphql_type=CLUSTER_UNION,
        description="Sends the state of the cluster, and again within a second when nodes, their shards, the members "
        "of etcd or the problems change. For administrators of the whole server. It ends when the node stops.",
        directives=[SUBSCRIPTION_COST],
    )
