"""Read and write MemQL's items as mem0's memories, and find the item and the user of a memory's ID.

mem0's clients send only an ID to read, change or delete a memory, but a service's key sees nothing unless it names a
user. So the IDs have the user in them. That grants nothing: the request is checked like any other for that user.
"""

import base64
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from memql.client.connection import AsyncConnection
from memql.client.core.errors import InvalidInputError
from memql.client.core.protocol import Document
from memql.client.results import Item
from server.auth.end_users import check_name
from server.http.rest.call import Call
from server.http.rest.errors import RestError, refuse
from server.http.rest.mem0.filters import Filter
from server.http.rest.mem0.types import ITEM_ID, SCOPES

Node = Mapping[str, Any]

PROFILE, STATE = "profile", "state"
"""The IDs of the results of a search that sum up several items."""
FIELDS = "id kind owner version validFrom validTo recordedAt retiredAt properties"
_PAGE_SIZE = 500
_ITEM = Document(
    "Item",
    f"query Item($id: ID!) {{ result: node(id: $id) {{ ... on Item {{ {FIELDS} history {{ {FIELDS} }} }} }} }}",
)
_WRITE = Document(
    "Write",
    "mutation Write($writes: [WriteInput!]!) { result: writeBatch(input: {writes: $writes, atomic: true}) "
    "{ ... on WriteBatchPayload { results { ... on Receipt { ids } } } } }",
)


def create_list(field: str, selection: str = FIELDS) -> Document:
    """Return the query for a page of `memories` or `items`, the newest first."""
    return Document(
        "List",
        "query List($where: ItemFilter, $first: Int!, $after: String, $waitForMemories: Boolean! = false) { "
        f"result: {field}(where: $where, first: $first, after: $after, waitForMemories: $waitForMemories, "
        f"orderBy: [{{field: VALID_FROM, direction: DESC}}]) "
        f"{{ totalCount nodes {{ {selection} }} pageInfo {{ hasNextPage endCursor }} }} }}",
    )


MEMORIES, ITEMS = create_list("memories"), create_list("items")
MEMORY_IDS = create_list("memories", "id")


async def read_pages(
    connection: AsyncConnection, document: Document, where: Filter, count: int | None = None, after: str | None = None
) -> AsyncIterator[Node]:
    """Yield the pages of a list, at least one, until they have `count` items together."""
    while True:
        size = _PAGE_SIZE if count is None else min(_PAGE_SIZE, count)
        page = await connection.read(document, {"where": where, "first": size, "after": after})
        yield page
        count, after = count and count - size, page["pageInfo"]["endCursor"]
        if count == 0 or not page["pageInfo"]["hasNextPage"]:
            return


async def read_all(connection: AsyncConnection, document: Document, where: Filter) -> list[Node]:
    return [node async for page in read_pages(connection, document, where) for node in page["nodes"]]


async def write_all(connection: AsyncConnection, writes: Sequence[dict[str, Any]]) -> list[str]:
    """Write all or none, and return the IDs."""
    results = (await connection.execute(_WRITE, {"writes": writes}))["result"]["results"] if writes else []
    return [id_ for result in results for id_ in result["ids"][:1]]


def select_own(user: str, item_filter: Filter) -> Filter:
    """Return the filter for those of a user's private items that match. Documents aren't memories to mem0."""
    roles = [{"role": {"isNull": True}}, {"role": {"ne": "document"}}]
    own = {"owner": {"eq": user}, "domain": {"ne": "ORGANIZATION"}, "or": roles}
    return {"and": [own, item_filter]}


def format_id(item_id: str, user: str) -> str:
    return f"{item_id}.{base64.urlsafe_b64encode(user.encode()).decode().rstrip('=')}"


def to_memory(node: Node, user: str) -> dict[str, Any]:
    """Return the fields of `Memory`."""
    item = Item.parse(node)
    return {
        "id": format_id(item.id, user), "memory": item.text, "role": item.role,
        **{name: item.metadata.get(name) for name in SCOPES}, "user_id": user,
        "metadata": {name: value for name, value in item.metadata.items() if name not in SCOPES},
        "categories": item.properties.get("tags") or [], "created_at": item.valid_from, "updated_at": item.recorded_at,
        "expiration_date": item.valid_to and item.valid_to.date(),
    }  # fmt: skip


@dataclass(frozen=True, slots=True)
class Target:
    """The latest version of an item, and the user who asks for it."""

    user: str
    connection: AsyncConnection
    node: Node


async def find_memory(call: Call, memory_id: str, *, may_be_deleted: bool = False) -> Target:
    """Find what an ID names. A plain ID of MemQL, or one of mem0 that was imported, needs a key that sees the item."""
    item_id, _, encoded_user = memory_id.partition(".")
    if item_id in (PROFILE, STATE):
        message = "this result of a search sums up several memories"
        raise refuse("UNSUPPORTED", "memory_id", message, "search for the one that you mean, or list them")
    user, node = _decode_user(encoded_user), None
    connection = call.connect(user, "memory_id") if user else call.connection
    if ITEM_ID.fullmatch(item_id) and bool(user) == bool(encoded_user):
        with suppress(InvalidInputError):
            node = (await connection.execute(_ITEM, {"id": item_id}))["result"]
    else:
        where = {"externalKey": {"eq": memory_id}}
        nodes = (await call.connection.execute(MEMORY_IDS, {"where": where, "first": 2}))["result"]["nodes"]
        if len(nodes) == 1:
            return await find_memory(call, nodes[0]["id"])
    if not node or not node.get("properties") or (node["retiredAt"] and not may_be_deleted):
        raise _not_found()
    user = user or node["owner"]
    return Target(user, call.connect(user, "memory_id"), node)


async def reload_target(target: Target) -> Target:
    node = (await target.connection.execute(_ITEM, {"id": target.node["id"]}))["result"]
    if not node or not node.get("properties") or node["retiredAt"]:
        raise _not_found()
    return Target(target.user, target.connection, node)


def _decode_user(encoded: str) -> str | None:
    try:
        return check_name(base64.urlsafe_b64decode(f"{encoded}==").decode())
    except ValueError:
        return None


def _not_found() -> RestError:
    hint = "pass an ID as these routes return it"
    return refuse("NOT_FOUND", "memory_id", "there is no such memory, or this key may not see it", hint, status=404)
