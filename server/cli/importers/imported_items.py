"""Find the items that an earlier import of the same files created, to erase them.

Events are found by external key and stream, other items as when a file is imported again.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence

from engine.model import documents
from memql.errors import Refusal, invalid
from server.cli.connection import Client
from server.importers.lines import EventLine, ItemLine, Line
from server.importers.stored_items import find_by_keys, find_principal, find_stored_items

EVENT_COUNT_QUERY = """
    query ($stream: ItemReference!) {
        events: items(
            kinds: ["Event"], where: {stream: $stream}, lifecycle: [CURRENT, ENDED, UPCOMING, FORGOTTEN], first: 1
        ) { totalCount }
    }
"""


async def find_imported_items(
    client: Client, lines: Iterable[Line], owner: str | None, *, has_time_zone: bool
) -> list[str] | Refusal:
    """Return the IDs of the events and other items in these lines that belong to `owner` (default: you) or to the owner
    that the line names, and of the streams that have no other events. Without `has_time_zone`, times that name no zone
    were read in a guessed one: return a refusal if only they tell an item from that of a line."""
    principal = owner or await find_principal(client)
    if isinstance(principal, Refusal):
        return principal
    streams_by_key: dict[str, set[str]] = defaultdict(set)
    item_lines: list[ItemLine] = []
    for line in lines:
        if isinstance(line, EventLine):
            streams_by_key[line.event["externalKey"]].add(line.stream)
        elif isinstance(line, ItemLine):
            item_lines.append(line)
    if refusal := await _refuse_documents(client, set[str]().union(*streams_by_key.values()), principal):
        return refusal
    item_ids = await _find_items(client, item_lines, principal, has_time_zone)
    if isinstance(item_ids, Refusal):
        return item_ids
    event_ids = await _find_events(client, streams_by_key, principal)
    return event_ids if isinstance(event_ids, Refusal) else list(dict.fromkeys(event_ids + item_ids))


async def _refuse_documents(client: Client, stream_keys: set[str], owner: str) -> Refusal | None:
    """Return a refusal if one of these streams is a document. Its lines would select only the paragraphs that it has
    adopted, and its key alone doesn't prove that it comes from this file."""
    ids = []
    async for node in find_by_keys(client, "Stream", owner, sorted(stream_keys), "metadata"):
        match node:
            case Refusal():
                return node
            case {"id": id_, "metadata": {documents.DOCUMENT_KEY: {"version": _, "sections": _}}}:
                ids.append(id_)
    message, hint = "nothing was erased: some of these files are documents", f"erase them first: {' '.join(ids)}"
    return invalid("DOCUMENT_EXISTS", message, "--import", hint) if ids else None


async def _find_items(
    client: Client, lines: Sequence[ItemLine], owner: str, has_time_zone: bool
) -> list[str] | Refusal:
    items = await find_stored_items(client, lines, owner)
    if isinstance(items, Refusal):
        return items
    # A key that the line gives names its item, whatever the values are.
    ids = [
        item.id
        for line, item in zip(lines, items, strict=True)
        if item and not (line.distinct_key and item.differences)
    ]
    found_ids = set(ids)
    for line, item in zip(lines, items, strict=True):
        if item and item.id not in found_ids and not has_time_zone and line.local_times.keys() >= {*item.differences}:
            message = f"nothing was erased: {item.id} may come from this line, whose time names no time zone"
            return invalid("NO_TIME_ZONE", message, str(line.location), "give the --time-zone of the import, or UTC")
    return ids


async def _find_events(client: Client, streams_by_key: Mapping[str, set[str]], owner: str) -> list[str] | Refusal:
    ids: list[str] = []
    event_counts: Counter[str] = Counter()
    selection = "... on Event { stream { id externalKey } }"
    async for node in find_by_keys(client, "Event", owner, list(streams_by_key), selection):
        if isinstance(node, Refusal):
            return node
        stream = node["stream"]
        if stream and streams_by_key[node["externalKey"]] & {stream["id"], stream["externalKey"]}:
            ids.append(node["id"])
            event_counts[stream["id"]] += 1
    for stream_id, count in event_counts.items():
        response = await client.execute(EVENT_COUNT_QUERY, stream={"id": stream_id})
        if isinstance(response, Refusal):
            return response
        if response["events"]["totalCount"] == count:
            ids.append(stream_id)
    return ids
