"""The types with which a node lists the memories that name it."""

import strawberry

from engine.model.state import ItemState
from server.graphql.app.classes import FREE
from server.graphql.types.paging import PageInfo
from server.graphql.types.scalars import Domain, Position, Timestamp

MEMORIES = "memories"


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


def build_memory(state: ItemState, source: ItemState | None) -> Memory:
    def read(item: ItemState | None, name: str) -> str | None:
        return value if item and isinstance(value := item.properties.get(name), str) else None

    return Memory(
        id=strawberry.ID(state.id), text=read(state, "text") or "", author=read(state, "author"),
        role=read(state, "role"), source=read(source, "name"), valid_from=Timestamp(state.valid_from),
        owner=state.owner, domain=Domain(state.domain),
    )  # fmt: skip
