"""Pages of items, and the aggregates over all items of a connection."""

from collections.abc import Mapping
from enum import Enum
from typing import Annotated, Any

import strawberry
from strawberry import Private

from server.graphql.execution.field_access import read_as
from server.graphql.execution.selection import Path, path_of
from server.graphql.policy.cost import Cost
from server.graphql.types.fields import ResolverInfo, field, read_loaded_field, resolve_loaded
from server.graphql.types.nodes import Item
from server.graphql.types.paging import PageInfo
from server.graphql.types.scalars import Position, Timestamp, member


@strawberry.enum(
    description="What items are grouped by. An item with several tags, labels or entities is in a group for each."
)
class GroupBy(Enum):
    KIND = member("kind", "The kind.")
    OWNER = member("owner", "The owner.")
    DOMAIN = member("domain", "The domain, by its name in `Domain`.")
    AUTHOR = member("author", "The author.")
    CATEGORY = member("category", "The category of a memory, insight or entity.")
    STATUS = member("status", "The status of a goal or task, by its name in `Status`.")
    TAG = member("tags", "Each tag. Items without tags are in no group.")
    LABEL = member("labels", "Each label. Items without labels are in no group.")
    STREAM = member("stream", "The stream of an event, of a memory that quotes one or of a call, by ID.")
    ENTITY = member("entity", "Each entity that the item mentions, by ID.")
    VALID_DAY = member("valid_from day", "The day of `validFrom` in UTC, such as 2026-03-14.")
    VALID_WEEK = member("valid_from week", "The week of `validFrom`, by the date of its Monday.")
    VALID_MONTH = member("valid_from month", "The month of `validFrom`, by the date of its first day.")
    RECORDED_DAY = member("recorded_at day", "The day of `recordedAt` in UTC.")
    RECORDED_WEEK = member("recorded_at week", "The week of `recordedAt`, by the date of its Monday.")
    RECORDED_MONTH = member("recorded_at month", "The month of `recordedAt`, by the date of its first day.")
    TOOL = member("tool", "The tool of a call.")


@strawberry.type(description="Aggregates of a number. Items without a value are not counted.")
class NumberAggregate:
    avg: float | None = field("The mean; null if no item has a value.")
    min: float | None = field("The smallest value; null if no item has one.")
    max: float | None = field("The largest value; null if no item has one.")
    sum: float = field("The sum; 0 if no item has a value.")
    count: Private[int] = 0


@strawberry.type(description="The range of a time.")
class TimeAggregate:
    min: Timestamp | None = field("The earliest value; null if no item has one.")
    max: Timestamp | None = field("The latest value; null if no item has one.")


PropertyName = Annotated[str, strawberry.argument(description="Name of a numeric property in the catalog.")]


@read_as(read_loaded_field)
def resolve_property(root: Any, info: ResolverInfo, name: PropertyName) -> Any:
    """Return the aggregates that were computed for this property."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.interface(description="Aggregates over a set of items.")
class AggregateFields:
    count: int = field("Number of items.")
    importance: NumberAggregate = field("Aggregates of the importance.")
    confidence: NumberAggregate = field("Aggregates of the confidence.")
    priority: NumberAggregate = field("Aggregates of the priority of goals and tasks.")
    progress: NumberAggregate = field("Aggregates of the progress of goals and tasks.")
    valid_from: TimeAggregate = field("The range of `validFrom`.")
    recorded_at: TimeAggregate = field("The range of `recordedAt`.")
    loaded_fields: Private[Mapping[Path, Any]]
    property: NumberAggregate = strawberry.field(
        resolver=resolve_property, description="Aggregates of any numeric property."
    )


@strawberry.type(description="One key of a group.")
class GroupKey:
    by: GroupBy = field("What the key is, as requested in `by`.")
    value: str | None = field("The key; null for the items without one.")
    loaded_fields: Private[Mapping[Path, Any]]
    node: Item | None = strawberry.field(
        resolver=resolve_loaded, description="The stream or entity that the key identifies; null for other keys."
    )


@strawberry.type(description="The items that have the same keys, with their aggregates.")
class ItemGroup(AggregateFields):
    keys: list[GroupKey] = strawberry.field(
        description="The keys, in the order of `by`.", directives=[Cost(weight=0, assumed_size=2)]
    )


@strawberry.type(description="Groups of items, largest first.")
class ItemGroups:
    nodes: list[ItemGroup] = strawberry.field(description="The groups.", directives=[Cost(weight=0)])
    total_count: int = field("Number of all groups, including those beyond `first`.")
    first: Private[int] = 0


GroupKeysArgument = Annotated[
    list[GroupBy], strawberry.argument(description="What to group by; at most `requests.group_keys` keys.")
]
FirstGroups = Annotated[
    int, strawberry.argument(description="Maximum number of groups, largest first; at most `requests.groups`.")
]


@read_as(read_loaded_field)
def resolve_groups(root: Any, info: ResolverInfo, by: GroupKeysArgument, first: FirstGroups = 50) -> Any:
    """Return the groups that were computed with these arguments."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.type(description="Counts, sums and groups over all items of a connection, ignoring paging.")
class Aggregate(AggregateFields):
    groups: ItemGroups = strawberry.field(
        resolver=resolve_groups,
        description="The items in groups, with aggregates for each.",
        directives=[Cost(weight=20, multipliers=["first"], assumed_size=50)],
    )


@strawberry.type(description="An item of a page, with its cursor.")
class Edge[T: Item]:
    cursor: str = field("Cursor of this item, for `after` and `before`.")
    node: T = field("The item.")


@strawberry.type(description="A page of items.")
class Connection[T: Item]:
    edges: list[Edge[T]] = field("The items of the page with their cursors.")
    nodes: list[T] = field("The items of the page.")
    page_info: PageInfo = field("Cursors of the page, and whether there are more pages.")
    total_count: int = field("Number of items on all pages.")
    position: Position = field("Journal position at which the page was read; further pages are read at the same one.")
    loaded_fields: Private[Mapping[Path, Any]]
    aggregate: Aggregate = strawberry.field(
        resolver=resolve_loaded,
        description="Aggregates over the items of all pages, at the same position.",
        directives=[Cost(weight=20)],
    )


@strawberry.type(description="A page of items of any kind.")
class ItemConnection(Connection[Item]):
    pass
