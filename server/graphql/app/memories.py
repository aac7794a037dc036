"""The types with which a node lists the memories that name it, and is filtered by them."""

from typing import Any

import numpy as np
import strawberry

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from server.graphql.app.classes import FREE
from server.graphql.types.paging import PageInfo
from server.graphql.types.scalars import Domain, Position, Timestamp

MEMORIES = "memories"
MEMORIES_COUNT = "MEMORIES_COUNT"
FILTERED_FIELDS = {
    "text": ("text", "String", "Its text."),
    "author": ("author", "String", "Who said it."),
    "role": ("role", "String", "The role of the author, such as `user`."),
    "owner": ("owner", "String", "The principal to whom it belongs."),
    "valid_from": ("validFrom", "DateTime", "When it was said, or from when it holds."),
}
"""The fields of a filter of memories, by their properties: the name, the scalar and the description."""


@strawberry.type(description="A message, a note or a section of a document. The main API has the rest by its `id`.")
class Memory:
    id: strawberry.ID = strawberry.field(description="Its ID in the main API.")
    text: str = strawberry.field(description="Its text, without the sentences that were forgotten.")
    author: str | None = strawberry.field(description="Who said it; null if nobody is named.")
    role: str | None = strawberry.field(description="The role of the author, such as `user`; null without one.")
    source: str | None = strawberry.field(description="The name of its conversation or document; null without one.")
    valid_from: Timestamp = strawberry.field(description="When it was said, or from when it holds.")
    owner: str = strawberry.field(description="The principal to whom it belongs.")
    domain: Domain = strawberry.field(description="Who it is for.")


@strawberry.type(description="A memory at its place in a page.")
class MemoryEdge:
    cursor: str = strawberry.field(description="Cursor of this memory, for `after` and `before`.")
    node: Memory = strawberry.field(description="The memory.", directives=[FREE])


@strawberry.type(description="A page of the memories that name a node.")
class MemoryConnection:
    nodes: list[Memory] = strawberry.field(description="The memories of the page.", directives=[FREE])
    edges: list[MemoryEdge] = strawberry.field(description="The memories with their cursors.", directives=[FREE])
    page_info: PageInfo = strawberry.field(description="Cursors, and whether there are more pages.", directives=[FREE])
    total_count: int = strawberry.field(description="Their number on all pages.")
    position: Position = strawberry.field(description="Journal position at which this and further pages are read.")
    notices: list[str] = strawberry.field(description="Why memories may be missing, as during an import.")


def find_mentions(view: ReadView, roots: Numbers) -> Numbers:
    """Return two rows, with a column for each visible memory that names one of these distinct nodes: the index of the
    node, and the version of the memory."""
    steps = view.expand(roots, "in", ["MENTIONS"])
    steps = steps.take(view.scope.columns.are_of_kinds(steps.ends, ["Memory"]))
    by_root = np.argsort(roots)
    places = by_root[np.searchsorted(roots[by_root], steps.origins)]
    return np.unique(np.stack([places, view.scope.visible_versions(steps.ends)]), axis=1)


def count_memories(view: ReadView, versions: Numbers) -> list[Any]:
    """Return the `totalCount` of the memories of each node."""
    roots, places = np.unique(view.scope.columns.column("root")[versions], return_inverse=True)
    return list(np.bincount(find_mentions(view, roots)[0], minlength=len(roots))[places].tolist())


def build_memory(state: ItemState, source: ItemState | None) -> Memory:
    def read(item: ItemState | None, name: str) -> str | None:
        return value if item and isinstance(value := item.properties.get(name), str) else None

    return Memory(
        id=strawberry.ID(state.id), text=read(state, "text") or "", author=read(state, "author"),
        role=read(state, "role"), source=read(source, "name"), valid_from=Timestamp(state.valid_from),
        owner=state.owner, domain=Domain(state.domain),
    )  # fmt: skip
