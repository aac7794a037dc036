"""The types of grants: what an owner lets others read."""

from typing import Annotated, Any

import strawberry

from server.graphql.execution.field_access import read_as
from server.graphql.execution.selection import path_of
from server.graphql.policy.cost import Cost
from server.graphql.types.fields import ResolverInfo, field, read_loaded_field, resolve_loaded
from server.graphql.types.nodes import Item, Stream
from server.graphql.types.version_fields import property_field

DEFAULT_SHARED_ITEMS = 20
ItemCount = Annotated[
    int, strawberry.argument(name="first", description="Maximum number of items; at most `limits.read_rows`.")
]


@read_as(read_loaded_field)
def resolve_shared_items(root: Any, info: ResolverInfo, first: ItemCount = DEFAULT_SHARED_ITEMS) -> Any:
    """Return the items that were loaded with this argument."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.type(description="The newest of the items that a grant shares.")
class SharedItemList:
    nodes: list[Item] = strawberry.field(description="Memories and facts, newest first.", directives=[Cost(weight=0)])
    total_count: int = field("Number of all.")


@strawberry.type(
    description="Lets a principal or the organization read some private memories and facts of its owner, until its "
    "`validTo` or until it is revoked. It can't be changed, and its recipients see it also after its end."
)
class AccessGrant(Item):
    name: str | None = property_field("What it is for; null if it has no name.")
    recipient: str | None = property_field("The user or agent that may read; null if the organization may.")
    organization: bool = property_field("Whether everybody in the tenant may read.", bool)
    stream_id: strawberry.ID | None = property_field("Only items from this stream are shared; null for any.")
    shared_stream: Stream | None = strawberry.field(
        resolver=resolve_loaded, description="That stream; null if there is none, or if you may not see it."
    )
    shared_labels: list[str] = property_field(
        "Only items with one of these labels are shared; empty for any.", lambda value: value or []
    )
    shared_kinds: list[str] = property_field(
        "Only items of these kinds are shared; empty for memories and facts.", lambda value: value or []
    )
    item_ids: list[strawberry.ID] = property_field(
        "Only these items are shared; empty if it selects them otherwise.", lambda value: value or []
    )
    includes_sources: bool = property_field(
        "Whether the events from which the items come are shared too, with the names of their streams.", bool
    )
    awaits_acceptance: bool = strawberry.field(
        resolver=resolve_loaded,
        description="Whether it shares nothing with you until you call `acceptGrant`; see `limits.grant_acceptance`. "
        "Always false for its owner.",
    )
    shared_items: SharedItemList = strawberry.field(
        resolver=resolve_shared_items,
        description="What it shares now; nothing after its end.",
        directives=[Cost(weight=10, multipliers=["first"], assumed_size=DEFAULT_SHARED_ITEMS)],
    )


@strawberry.type(
    description="Accepts a grant to its owner, or blocks all grants of another owner, until it is forgotten. The "
    "sharer doesn't see it."
)
class GrantResponse(Item):
    accepted_grant: strawberry.ID | None = property_field("The grant that it accepts; null if it blocks.")
    blocked_owner: str | None = property_field("Whose grants it blocks; null if it accepts one.")
