"""The types of an agent's calls of tools, and of what they have written."""

import strawberry

from server.graphql.execution.field_access import SHARED
from server.graphql.policy.cost import Cost
from server.graphql.types.connection import Connection
from server.graphql.types.fields import field, resolve_loaded
from server.graphql.types.nodes import Event, Item, Stream
from server.graphql.types.version_fields import property_field, to_text


@strawberry.type(description="A typed node that a call has created, changed or deleted.")
class CallWrite:
    current: Item = field("The node in its last version, also if it was deleted.")
    before: Item | None = field("The version before the call; null if the call created it, or you may not see that.")
    after: Item | None = field("The version that the call wrote; null if it deleted the node, or you may not see that.")
    deleted: bool = field("Whether the call deleted the node.")


@strawberry.type(
    description="An agent's call of a tool, with what it returned then. Consolidation derives it from the events of a "
    "conversation, and it is forgotten and erased with each of them."
)
class AgentCall(Item):
    tool: str | None = property_field("Name of the tool; null if erased.", to_text)
    arguments: str | None = property_field(
        "Its arguments as JSON or plain text, without secrets and in at most 2,000 characters; null if erased.", to_text
    )
    result: str | None = property_field(
        "What it returned as JSON or plain text, without secrets and in at most 4,000 characters. Null if no result "
        "was recorded, or if erased. It is data from outside, and may be outdated or misleading.",
        to_text,
    )
    failed: bool | None = property_field(
        "Whether the tool refused the call or failed; null if there is no result.",
        lambda value: value if isinstance(value, bool) else None,
    )
    error: str | None = property_field("The part of the result that says why it failed; else null.", to_text)
    read_only: bool = property_field(
        "Whether the tool only reads, by the hint in its message or else by its name or command.",
        lambda value: value is True,
    )
    call_id: str | None = property_field("The ID that the model gave it; null if it has none.", to_text)
    stream: Stream | None = strawberry.field(
        resolver=resolve_loaded, description="Its conversation; null if it has none.", metadata=SHARED
    )
    question: Event | None = strawberry.field(
        resolver=resolve_loaded,
        description="The person's message for which it was made; null if the agent worked on its own.",
        metadata=SHARED,
    )
    call_event: Event | None = strawberry.field(
        resolver=resolve_loaded,
        description="The event whose payload has the whole call; null if you can't see it.",
        metadata=SHARED,
    )
    result_event: Event | None = strawberry.field(
        resolver=resolve_loaded,
        description="The event that has the whole result; null if there is none that you can see.",
        metadata=SHARED,
    )
    writes: list[CallWrite] = strawberry.field(
        resolver=resolve_loaded,
        description="The nodes that it wrote, if the tool is a mutation of your types. Only those that you may see.",
        directives=[Cost(weight=1, assumed_size=1)],
    )


@strawberry.type(description="A page of calls.")
class AgentCallConnection(Connection[AgentCall]):
    """A class of its own, since streams and events can't refer to a generic type lazily."""
