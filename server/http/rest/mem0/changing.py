"""Correct and delete as mem0's users expect it: no search finds the old words any more, and the history stays."""

from collections.abc import Mapping, Sequence
from typing import Any

from memql.client.connection import AsyncConnection
from memql.client.conversation import WITHDRAWN
from memql.client.core.errors import ConflictError
from memql.client.core.protocol import Document
from memql.client.results import Item
from memql.client.variables import without_none
from memql.text.cleaning import clean_message
from server.http.rest.call import Call
from server.http.rest.errors import refuse
from server.http.rest.mem0.filters import Filter
from server.http.rest.mem0.memories import MEMORY_IDS, Target, create_list, read_all, reload_target, write_all
from server.http.rest.mem0.types import UpdateRequest, to_expiry

REASON = "deleted by a client of mem0"
_EVENTS = create_list("items", "id derivedItems { id kind }")
_ECHOES = Document("Echoes", "query Echoes($id: ID!) { result: item(id: $id) { echoes { id } } }")
_FORGOTTEN_AT_ONCE = 200
_UPDATE_ATTEMPTS = 20
"""Of several concurrent updates of a memory, at least one succeeds in each attempt."""


async def correct_memories(changes: Sequence[tuple[Target, UpdateRequest]]) -> None:
    """Write the changes of each user together."""
    for target, request in changes:
        if "expiration_date" in request.model_fields_set and not request.expiration_date and target.node["validTo"]:
            raise refuse(
                "UNSUPPORTED", "expiration_date", "MemQL can't remove the end of a memory", "pass a later date"
            )
    for user, connection in {target.user: target.connection for target, _ in changes}.items():
        own = [(target, request) for target, request in changes if target.user == user]
        for attempt in range(1, _UPDATE_ATTEMPTS + 1):
            try:
                await _write_corrections(connection, own)
                break
            except ConflictError as error:
                if error.code != "VERSION_CHANGED" or attempt == _UPDATE_ATTEMPTS:
                    raise
            own = [(await reload_target(target), request) for target, request in own]


async def _write_corrections(connection: AsyncConnection, changes: Sequence[tuple[Target, UpdateRequest]]) -> None:
    """Raise `ConflictError` if metadata was merged with that of a version which is no longer the latest."""
    corrections, echoes = [], set[str]()
    metadata: dict[str, Mapping[str, Any]] = {}
    merged_ids = {target.node["id"] for target, request in changes if request.metadata}
    for target, request in changes:
        memory = Item.parse(target.node)
        is_checked = memory.id in merged_ids and memory.id not in metadata  # A batch may name a memory twice.
        metadata[memory.id] = {**metadata.get(memory.id, memory.metadata), **(request.metadata or {})}
        correction = _to_correction(target, request, metadata[memory.id] if request.metadata else None)
        corrections.append({"correctItem": correction | ({"ifVersion": memory.version} if is_checked else {})})
        if correction.get("set", {}).get("text") not in (None, memory.text):
            item = (await connection.execute(_ECHOES, {"id": memory.id}))["result"]
            echoes.update(echo["id"] for echo in (item or {}).get("echoes", ()))
    forgotten = sorted(echoes - metadata.keys())
    writes = [{"forgetItem": {"id": id_, "reason": "it repeats what was corrected"}} for id_ in forgotten]
    await write_all(connection, [*writes, *corrections])


def _to_correction(target: Target, request: UpdateRequest, metadata: Mapping[str, Any] | None) -> dict[str, Any]:
    return without_none(
        id=target.node["id"],
        set=without_none(text=request.text and clean_message(request.text).text, metadata=metadata) or None,
        validFrom=request.timestamp,
        validTo=to_expiry(request.expiration_date),
    )


async def forget_memory(call: Call, target: Target) -> None:
    try:
        await call.user(target.user, "memory_id").forget(target.node["id"], reason=REASON, echoes=True)
    except ConflictError as error:
        if error.code != "RETIRED":  # An earlier memory of a batch may have taken this one along.
            raise


async def forget_all(connection: AsyncConnection, where: Filter) -> None:
    """Forget the memories that match, and their messages, which can then be added again."""
    matching = {node["id"] for node in await read_all(connection, MEMORY_IDS, where)}
    events = [
        event["id"]
        for event in await read_all(connection, _EVENTS, {**where, "kind": {"eq": "Event"}})
        # A memory that was given other metadata no longer matches, and would go with its message.
        if all(item["id"] in matching for item in event["derivedItems"] if item["kind"] == "Memory")
    ]
    await _forget_each(connection, events, WITHDRAWN)
    await _forget_each(connection, [node["id"] for node in await read_all(connection, MEMORY_IDS, where)], REASON)


async def _forget_each(connection: AsyncConnection, ids: list[str], reason: str) -> None:
    """A filter names all that goes, so replies that it doesn't match stay."""
    for start in range(0, len(ids), _FORGOTTEN_AT_ONCE):
        part = ids[start : start + _FORGOTTEN_AT_ONCE]
        await write_all(connection, [{"forgetItem": {"id": id_, "reason": reason, "echoes": False}} for id_ in part])
