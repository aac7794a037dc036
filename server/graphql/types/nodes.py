"""The interfaces of all items and relations, and the types to which every item leads: relations, changes and events.

These types refer to each other, which is why they are in one module.
"""

from collections.abc import Mapping
from enum import Enum
from typing import TYPE_CHECKING, Annotated, Any

import strawberry
from strawberry import Private
from strawberry.scalars import JSON

from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import REJECTION_REASONS
from server.graphql.execution.field_access import SHARED, read_as
from server.graphql.execution.selection import LOADED, Path, path_of
from server.graphql.policy.cost import Cost
from server.graphql.types.fields import Kinds, ResolverInfo, field, read_loaded_field, resolve_loaded, shared_field
from server.graphql.types.filter_inputs import RelationFilter, Where
from server.graphql.types.order_inputs import RelationOrder
from server.graphql.types.paging import After, Before, First, Last, PageInfo
from server.graphql.types.scalars import Direction, Domain, Position, Timestamp, member
from server.graphql.types.version_fields import (
    computed_field,
    property_field,
    read_properties,
    read_retired_at,
    read_valid_to,
    state_field,
    to_response,
    to_text,
)

if TYPE_CHECKING:
    from server.graphql.types.answers import AnswerList
    from server.graphql.types.calls import AgentCallConnection

_DOMAINS = {domain.value: domain for domain in Domain}

DirectionArgument = Annotated[Direction, strawberry.argument(description="The direction of the relations.")]
RelationWhere = Annotated[
    RelationFilter | None, strawberry.argument(description="Only relations that match this filter. Default: all.")
]
RelationOrderBy = Annotated[
    list[RelationOrder] | None,
    strawberry.argument(description="The sort order, most significant key first. Default: the order of recording."),
]


@read_as(read_loaded_field)
def resolve_relations(
    root: Any, info: ResolverInfo, direction: DirectionArgument = Direction.ANY, kinds: Kinds = None,
    where: RelationWhere = None, order_by: RelationOrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
) -> Any:  # fmt: skip
    """Return the page that was loaded with these arguments."""
    return root.loaded_fields[path_of(info.path)]


DEFAULT_LINEAGE_NODES = 100
LineageSize = Annotated[
    int, strawberry.argument(name="first", description="Maximum number of sources; at most `limits.read_rows`.")
]


@read_as(read_loaded_field)
def resolve_lineage(root: Any, info: ResolverInfo, first: LineageSize = DEFAULT_LINEAGE_NODES) -> Any:
    """Return the lineage that was loaded with this argument."""
    return root.loaded_fields[path_of(info.path)]


ExceptKinds = Annotated[
    list[str] | None, strawberry.argument(description="Leaves out these kinds, such as the many calls of a question.")
]


@read_as(read_loaded_field)
def resolve_derived_items(root: Any, info: ResolverInfo, kinds: Kinds = None, except_kinds: ExceptKinds = None) -> Any:
    """Return the items that were loaded with these arguments."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.enum(description="What an event is to a call of a tool.")
class CallPart(Enum):
    QUESTION = member("question", "The person's message for which the call was made.")
    CALL = member("call", "The event that makes the call.")
    RESULT = member("result", "The event that has its result.")


PartArgument = Annotated[
    CallPart | None, strawberry.argument(description="Only the calls to which the event is this. Default: all.")
]
_CallPage = Annotated["AgentCallConnection", strawberry.lazy("server.graphql.types.calls")]


@read_as(read_loaded_field)
def resolve_page(
    root: Any, info: ResolverInfo, where: Where = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
) -> Any:  # fmt: skip
    """Return the page that was loaded with these arguments."""
    return root.loaded_fields[path_of(info.path)]


@read_as(read_loaded_field)
def resolve_event_calls(
    root: Any, info: ResolverInfo, part: PartArgument = None, where: Where = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
) -> Any:  # fmt: skip
    """Return the page that was loaded with these arguments."""
    return root.loaded_fields[path_of(info.path)]


DEFAULT_ANSWERS = 20
AnswerCount = Annotated[
    int, strawberry.argument(name="first", description="Maximum number of answers; at most `limits.read_rows`.")
]
IncludeUncited = Annotated[
    bool, strawberry.argument(description="Whether to include answers that were given it, but cite other items.")
]
Cited = Annotated[
    bool | None,
    strawberry.argument(
        description="Only answers that cite it, or if false those that were only given it. Default: both."
    ),
]


@read_as(read_loaded_field)
def resolve_answers(
    root: Any,
    info: ResolverInfo,
    first: AnswerCount = DEFAULT_ANSWERS,
    include_uncited: IncludeUncited = False,
    cited: Cited = None,
) -> Any:
    """Return the answers that were loaded with these arguments."""
    return root.loaded_fields[path_of(info.path)]


DEFAULT_DISTANCE = 2
Distance = Annotated[int, strawberry.argument(description="Maximum number of events before it, and after it.")]


@read_as(read_loaded_field)
def resolve_context(root: Any, info: ResolverInfo, distance: Distance = DEFAULT_DISTANCE) -> Any:
    """Return the events that were loaded with this argument."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.interface(description="An object with an ID: an item or a relation.")
class Node:
    state: Private[ItemState | RelationState]
    """The version from which the fields are read."""

    id: strawberry.ID = state_field("Permanent ID, the same for all versions.")


@strawberry.interface(description="One version of an item: of an event, a memory, a goal and so on.")
class Item(Node):
    state: Private[ItemState]
    loaded_fields: Private[Mapping[Path, Any]]

    kind: str = state_field("Name of the kind: a built-in one such as Memory, or one that the tenant declared.")
    version: int = state_field("Version number, from 1; each correction adds one.")
    labels: list[str] = state_field("Labels of the item.")
    owner: str = state_field("ID of the principal that owns the item.")
    domain: Domain = computed_field("Who the item is for.", lambda item: _DOMAINS[item.state.domain])
    valid_from: Timestamp = state_field(
        "From when it is true in the world; for an event, when it happened; for an entity, since when it is known."
    )
    valid_to: Timestamp | None = computed_field(
        "Until when it is true, exclusive; null if no end is known.", read_valid_to
    )
    recorded_at: Timestamp = state_field("When this version was recorded.")
    retired_at: Timestamp | None = computed_field(
        "When this version was replaced or retired; null if it is current.", read_retired_at
    )
    erased: bool = state_field(
        "Whether the content was permanently erased. What remains shows only that the item existed."
    )
    external_key: str | None = property_field("Key of the item in another system; null if it has none.")
    metadata: JSON | None = property_field(
        "Further data that was recorded with the item, as a JSON object; null if there is none.", to_response
    )
    properties: JSON = computed_field("All properties by name. Times are ISO 8601 text.", read_properties)

    caption: str = strawberry.field(
        resolver=resolve_loaded,
        description="What stands for the item in a list, in one line of at most 200 characters; empty if nothing does. "
        "For a node of your own, that is its `@name`, else a usual name such as `title`, else a key.",
        metadata=LOADED,
    )
    shared_by: str | None = strawberry.field(
        resolver=resolve_loaded,
        description="Its owner, if you see it only by a grant, and so can't change it; else null.",
        directives=[Cost(weight=0)],
    )
    history: list["Item"] = strawberry.field(
        resolver=resolve_loaded,
        description="All versions that had been recorded at the position of this read, oldest first.",
        directives=[Cost(weight=2, assumed_size=5)],
    )
    relations: "RelationConnection" = strawberry.field(
        resolver=resolve_relations, description="A page of the relations of this item, oldest first by default."
    )
    sources: list["Event"] = strawberry.field(
        resolver=resolve_loaded,
        description="The events from which it was derived, directly or indirectly, in the order of recording.",
        directives=[Cost(weight=3, assumed_size=5)],
    )
    provenance: "Provenance" = strawberry.field(
        resolver=resolve_loaded, description="Who recorded this version, by which command, and from what."
    )
    retirement: "Change | None" = strawberry.field(
        resolver=resolve_loaded, description="The change that replaced or retired this version; null if it is current."
    )
    lineage: "Lineage" = strawberry.field(
        resolver=resolve_lineage,
        description="What it was derived from, what that was derived from, and so on, with the passage of each source.",
        directives=[Cost(weight=3, multipliers=["first"], assumed_size=DEFAULT_LINEAGE_NODES)],
    )
    derived_items: list["Item"] = strawberry.field(
        resolver=resolve_derived_items,
        description="The items that were derived from it directly, such as the memory and the facts of an event, in "
        "the order of recording. `validTo` says whether they are still true; forgotten ones are left out.",
        directives=[Cost(weight=2, assumed_size=5)],
    )
    restatements: list["Item"] = strawberry.field(
        resolver=resolve_loaded,
        description="Memories and facts that may tell the same, since they come from the same sentence, in the order "
        "of recording. If the item is forgotten, searches still find these.",
        directives=[Cost(weight=3, assumed_size=5)],
    )
    echoes: list["Item"] = strawberry.field(
        resolver=resolve_loaded,
        description="Of a user's message, its memory or a fact from it: the memories in which the assistant or another "
        "person repeats it in the same conversation. `forgetItem` can take these sentences along.",
        directives=[Cost(weight=200, assumed_size=5)],
    )
    answers: Annotated["AnswerList", strawberry.lazy("server.graphql.types.answers")] = strawberry.field(
        resolver=resolve_answers,
        description="The answers that cite any version of it, and those that were given one and cite nothing.",
        directives=[Cost(weight=3, multipliers=["first"], assumed_size=DEFAULT_ANSWERS)],
    )
    usage: "Usage" = strawberry.field(
        resolver=resolve_loaded, description="How much the item is used, by all callers until now."
    )
    relation_counts: list["RelationCount"] = strawberry.field(
        resolver=resolve_loaded,
        description="The numbers of its relations in groups, largest first: what `relations` would return.",
        directives=[Cost(weight=2, assumed_size=5)],
    )


@strawberry.type(description="How often searches found an item, and answers cited it. Counts appear after a minute.")
class Usage:
    search_count: int = field("Number of searches that returned the item.")
    last_found_at: Timestamp | None = field("When a search last returned it; null if none has.")
    cite_count: int = field("Number of answers that cite the item.")
    helpful_count: int = field("Number of these answers that were rated helpful.")
    wrong_count: int = field("Number of these answers that were rated wrong.")
    activation: float = field(
        "Grows by 0.1 with each search, by 1 with each citation, and by 1 or -1 with feedback. It halves in "
        "`limits.activation_half_life_days`."
    )


@strawberry.type(description="The number of an item's relations of one kind to items of one kind.")
class RelationCount:
    kind: str = field("Name of the relation kind.")
    direction: Direction = field("`OUT` if the relations start at the item, `IN` if they lead to it.")
    other_kind: str = field("Kind of the items at the other end.")
    count: int = field("Number of relations.")


@strawberry.type(description="A part of a text, of some sentences.")
class Passage:
    text: str = field("The passage.")
    start: int = field("Its first character in the text of the item, counted from 0 in Unicode code points.")
    end: int = field("The character after its last.")


@strawberry.type(description="A source in a lineage, and the relation that leads to it.")
class LineageNode:
    item: Item = shared_field("The source in its last version, also if it was retired or erased.")
    relation: "Relation" = field("The DERIVED_FROM relation that leads to it.")
    parent: int | None = field(
        "Index in `nodes` of what was derived from it; null if that is the item whose lineage this is."
    )
    depth: int = field("Number of relations from the item, from 1.")
    repeated: bool = field(
        "Whether an earlier node has the same item. What the item was derived from follows only there."
    )
    passage: Passage | None = strawberry.field(
        resolver=resolve_loaded,
        description="The part of the source's text that was used, in the version that was read; the entire text if no "
        "part is known. Null if the source has no text or was erased.",
        directives=[Cost(weight=1)],
    )
    loaded_fields: Private[Mapping[Path, Any]]


@strawberry.type(description="The sources of an item as a tree.")
class Lineage:
    nodes: list[LineageNode] = strawberry.field(
        description="The sources, nearer ones first.", directives=[Cost(weight=0)]
    )
    total_count: int = field("Number of all sources in the tree.")


@strawberry.type(description="The journal's record of a change to an item or relation.")
class Change:
    actor: str = field("Who made the change. Only the staff sees the IDs of others.")
    command: str = field("The mutation that made the change, such as `remember`, `recordEvents` or `correctItem`.")
    reason: str | None = field("The reason that was given for the change; null if none was.")
    recorded_at: Timestamp = field("When the change was recorded.")
    position: Position = field("Journal position of the change.")


@strawberry.type(description="How many facts were left out for one reason.")
class RejectedFacts:
    reason: str = field(f"One of {', '.join(f'`{reason}`' for reason in REJECTION_REASONS)}. More may be added.")
    description: str = field("The reason in words.")
    count: int = field("Number of facts; for `unread`, of texts.")


def list_rejected_facts(counts: Mapping[str, float]) -> list[RejectedFacts]:
    """Return the reasons that have a count."""
    return [
        RejectedFacts(reason=reason, description=description, count=int(counts[reason]))
        for reason, description in REJECTION_REASONS.items()
        if counts.get(reason)
    ]


@strawberry.type(description="What a run of consolidation has done so far.")
class RunCounts:
    events: int = field("Events that were read.")
    memories: int = field("Memories that were made.")
    facts: int = field("Facts that were found.")
    model_calls: int = field("Calls of a language model.")
    input_tokens: int = field("Tokens that were sent to the model.")
    output_tokens: int = field("Tokens that the model returned.")
    rejected_facts: list[RejectedFacts] = strawberry.field(
        description="Facts that were left out, by reason. Reasons without any are omitted.", directives=[Cost(weight=0)]
    )


@strawberry.type(
    description="How consolidation makes memories and facts. A new run starts when this changes, or by hand."
)
class ConsolidationRun(Item):
    method: str | None = property_field("How facts are found, such as `rules 1`; null if erased.")
    embedder: str | None = property_field("The embedding model; `none` if there is none, null if erased.")
    steps_version: int | None = property_field("Version of the steps of consolidation; null if erased.")
    counts: RunCounts = strawberry.field(resolver=resolve_loaded, description="What the run has done so far.")


@strawberry.type(description="Where a version of an item comes from.")
class Provenance(Change):
    run: ConsolidationRun | None = field(
        "The run of consolidation that recorded this version; null if somebody else did. Only administrators see it."
    )
    derived_from: list[Item] = strawberry.field(
        description="The items from which it was derived: the targets of its DERIVED_FROM relations.",
        directives=[Cost(weight=2, assumed_size=3)],
    )


@strawberry.type(description="The events of one session, in order.")
class Stream(Item):
    name: str | None = property_field("Name of the stream for people; by default its external key. Null if erased.")
    consolidate: bool = property_field(
        "False if its new events are only part of the transcript.", lambda value: value is not False
    )
    fiction: bool = property_field(
        "True if nothing is derived from it, and only its own contexts quote it.", lambda value: value is True
    )
    event_count: int = strawberry.field(resolver=resolve_loaded, description="Number of its events.")
    first_event_at: Timestamp | None = strawberry.field(
        resolver=resolve_loaded, description="When its first event happened; null if it has none."
    )
    last_event_at: Timestamp | None = strawberry.field(
        resolver=resolve_loaded, description="When its last event happened; null if it has none."
    )
    calls: _CallPage = strawberry.field(
        resolver=resolve_page, description="A page of the calls of tools in it, oldest first."
    )


@strawberry.type(description="Something that was said or done, as it was received. Events are never changed.")
class Event(Item):
    content: str | None = property_field("What was said or done; null if erased.")
    role: str | None = property_field("Role of the author: user, assistant, tool and so on; null if unknown.")
    author: str | None = property_field("Who said or did it; null if unknown.")
    importance: float | None = property_field("Importance, from 0 to 1; null if not set.")
    payload: str | None = property_field("The payload that it was recorded with; null if it has none.", to_text)
    consolidate: bool = property_field(
        "False if it was recorded only as a part of the transcript.", lambda value: value is not False
    )
    utc_offset: int | None = property_field(
        "Seconds by which the local time of its `occurredAt` was ahead of UTC; null if it was written in UTC."
    )
    message_id: str | None = property_field("The ID that all versions of its message have; null if it has none.")
    stream: Stream = strawberry.field(resolver=resolve_loaded, description="The stream of the event.", metadata=SHARED)
    reply_to: "Event | None" = strawberry.field(
        resolver=resolve_loaded,
        description="The event that it replies to; null if it is no reply, or if you can't see it.",
    )
    context: list["Event"] = strawberry.field(
        resolver=resolve_context,
        description="The events before and after it in its stream, in the order of recording, with itself between "
        "them.",
        directives=[Cost(weight=5, multipliers=["distance"], assumed_size=2 * DEFAULT_DISTANCE + 1)],
    )
    calls: _CallPage = strawberry.field(
        resolver=resolve_event_calls,
        description="A page of the calls of tools that it has asked for, makes or answers, oldest first.",
    )


@strawberry.type(description="One version of a directed, weighted relation between two items.")
class Relation(Node):
    state: Private[RelationState]
    loaded_fields: Private[Mapping[Path, Any]]

    kind: str = state_field("Name of the kind: a built-in one such as MENTIONS, or one that the tenant declared.")
    version: int = state_field("Version number, from 1; each change adds one.")
    weight: float = state_field("Weight of the relation: a finite number, usually from 0 to 1.")
    source: Item = shared_field("The item at which the relation starts.")
    target: Item = shared_field("The item to which the relation leads.")
    read_version: int | None = computed_field(
        "For DERIVED_FROM and ANSWERED_FROM, the version of the target that was used; otherwise null.",
        lambda relation: relation.state.read_version or None,
    )
    valid_from: Timestamp = state_field("From when it is true in the world.")
    valid_to: Timestamp | None = computed_field(
        "Until when it is true, exclusive; null if no end is known.", read_valid_to
    )
    recorded_at: Timestamp = state_field("When this version was recorded.")
    retired_at: Timestamp | None = computed_field(
        "When this version was replaced or retired; null if it is current.", read_retired_at
    )
    properties: JSON = computed_field("All properties by name. Times are ISO 8601 text.", read_properties)

    history: list["Relation"] = strawberry.field(
        resolver=resolve_loaded,
        description="All versions that had been recorded at the position of this read, oldest first.",
        directives=[Cost(weight=2, assumed_size=5)],
    )
    provenance: Change = strawberry.field(
        resolver=resolve_loaded, description="Who recorded this version, and by which command."
    )
    retirement: Change | None = strawberry.field(
        resolver=resolve_loaded, description="The change that replaced or retired this version; null if it is current."
    )


@strawberry.type(description="A relation of an item, with its cursor.")
class RelationEdge:
    cursor: str = field("Cursor of this relation, for `after` and `before`.")
    node: Relation = field("The relation.")
    other: Item = shared_field("The item at the other end of the relation.")


@strawberry.type(description="A page of an item's relations.")
class RelationConnection:
    edges: list[RelationEdge] = field("The relations of the page, with their cursors and other ends.")
    nodes: list[Relation] = field("The relations of the page.")
    page_info: PageInfo = field("Cursors of the page, and whether there are more pages.")
    total_count: int = field("Number of relations on all pages.")
