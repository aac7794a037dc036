"""Find the conversation of an addition, and tell a history that is sent again from words that are said again.

mem0 has no conversations. Its programs send single turns or whole histories, with one `timestamp` for all messages.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

from memql.client import AsyncConversation
from memql.client.connection import AsyncConnection
from memql.client.conversation import PAGE_SIZE, TURN_EVENTS
from memql.client.core.protocol import Document
from memql.client.event_keys import assign_keys, count_overlap, has_other_metadata, is_one_turn
from memql.client.messages import Message, hash_values
from memql.client.results import Item
from server.http.rest.mem0.memories import FIELDS, create_list
from server.http.rest.mem0.types import SCOPES, AddRequest

_STREAMS, _ITEM_IDS = create_list("streams", "externalKey consolidate"), create_list("items", "id")
_FIRST_EVENTS = Document(
    "FirstEvents",
    "query FirstEvents($stream: ItemReference!, $first: Int!) "
    f"{{ result: events(stream: $stream, first: $first) {{ nodes {{ {FIELDS} }} }} }}",
)
_KEY_SCOPES = SCOPES[1:]


async def find_conversation(connection: AsyncConnection, scopes: Mapping[str, str]) -> tuple[AsyncConversation, bool]:
    """Return the conversation of an app, agent and run, and whether it is consolidated. Its key consists of their IDs.
    If other scopes have that key, as the agent `1` and the run `1` do, it gets a suffix."""
    ids = _read_ids(scopes)
    key = _to_key(ids)
    distinct_key = f"{key[:150]}~{hash_values(ids)[:8]}"
    where = {"owner": {"eq": connection.principal}, "externalKey": {"in": [key, distinct_key]}}
    page = (await connection.execute(_STREAMS, {"where": where, "first": 2}))["result"]
    streams = {node["externalKey"]: node["consolidate"] for node in page["nodes"]}
    if distinct_key in streams or (key in streams and await _is_taken(connection, key, ids)):
        key = distinct_key
    return AsyncConversation(connection, key, None), streams.get(key, True)


def _read_ids(scopes: Mapping[str, Any]) -> dict[str, Any]:
    return {name: scopes.get(name) for name in _KEY_SCOPES}


def _to_key(ids: Mapping[str, Any]) -> str:
    return "/".join(str(each) for each in ids.values() if each) or "default"


async def _is_taken(connection: AsyncConnection, key: str, ids: Mapping[str, Any]) -> bool:
    first_ids = (_read_ids(event.metadata) for event in await _read_first_events(connection, key, 1))
    if not any(each != ids and _to_key(each) == key for each in first_ids):
        return False
    # A stored conversation may have the events of several such IDs. These go on there, where their histories are known.
    conditions = [{"path": [name], **({"eq": id_} if id_ else {"isNull": True})} for name, id_ in ids.items()]
    where = {"stream": {"key": key}, "kind": {"eq": "Event"}, "metadata": conditions}
    return not (await connection.execute(_ITEM_IDS, {"where": where, "first": 1}))["result"]["nodes"]


async def identify_messages(
    connection: AsyncConnection, conversation: AsyncConversation, messages: list[Message], request: AddRequest
) -> list[Message]:
    """Return the messages to add, with the request's time. That is part of their keys only if they don't continue the
    conversation: a history comes again with a later time, but the same turn at another time is new."""
    moment = request.timestamp
    if not messages or not (moment or request.metadata):
        return messages
    time = moment.isoformat() if moment else None
    events = await conversation.events(len(messages) + TURN_EVENTS)
    messages = [replace(each, other_time=each.other_time or time) for each in _restore_times(messages, events)]
    if not events:
        return messages
    keys, from_start = [event.key for event in events], assign_keys(messages, None, [])
    overlap = count_overlap(messages, keys)
    first_events = await _read_first_events(connection, conversation.key, len(messages)) if moment else []
    first_keys = [event.key for event in first_events]
    if is_one_turn(messages) and overlap in (0, len(messages)):
        question = next(each for each in messages if each.role == "user")
        moment = moment and datetime.fromisoformat(str(question.other_time))
        questions = [event for event in (*first_events, *events) if (event.key or "").startswith(question.digest)]
        # The recorded questions that this one would be taken for. With other metadata, it needs keys of its own.
        twins = questions[-1:] if overlap else []
        twins = [each for each in questions if each.valid_from == moment] if moment else twins
        if twins and all(has_other_metadata(each.metadata, request.metadata) for each in twins):
            return [
                replace(each, id=each.id or hash_values(events[-1].id, n), is_distinct=True)
                for n, each in enumerate(messages)
            ]
        if not overlap and first_keys == from_start and first_events[0].valid_from == moment:
            return []  # The conversation's first turn, whose keys have no time.
        is_first_turn = keys[0] == from_start[0] and sum(event.role == "user" for event in events) == 1
        continues = bool(twins) and (overlap > 0 or is_first_turn)
    else:
        continues = overlap > 0 or not {*first_keys, *keys}.isdisjoint(from_start[1:])
    if continues or not time:
        return messages
    return [each if each.id else replace(each, time=each.time or time, is_distinct=True) for each in messages]


def _restore_times(messages: Sequence[Message], events: Sequence[Item]) -> list[Message]:
    """Give the messages with IDs the times that are part of the keys under which they are stored."""
    payloads = [event.message for event in events if event.properties.get("message_id")]
    times = {str(each.get("id")): each.get("time") for each in payloads}
    return [replace(each, time=times.get(each.id)) if each.id and not each.time else each for each in messages]


async def _read_first_events(connection: AsyncConnection, key: str, count: int) -> list[Item]:
    page = await connection.execute(_FIRST_EVENTS, {"stream": {"key": key}, "first": min(count, PAGE_SIZE)})
    return list(map(Item.parse, page["result"]["nodes"]))
