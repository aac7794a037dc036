"""Add messages as mem0 does: the response has the memories that they have become."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import groupby

from memql.client import AsyncConversation
from memql.client.connection import AsyncConnection
from memql.client.messages import Message, read_messages
from memql.client.results import Item
from memql.client.variables import without_none
from memql.text.cleaning import clean_message
from server.http.rest.call import Call
from server.http.rest.errors import refuse
from server.http.rest.mem0.conversations import find_conversation, identify_messages
from server.http.rest.mem0.memories import FIELDS, ITEMS, Node, create_list, read_all, write_all
from server.http.rest.mem0.types import SCOPES, AddRequest, to_expiry

_DERIVED = create_list("items", f"id derivedItems {{ {FIELDS} }}")
_EVENTS_PER_READ = 100
_PLUGIN_WITH_PROMPTS = "OPENCLAW"
"""It sends its own prompts for mem0's model with every addition, and has no setting against that."""


async def add_memories(call: Call, user: str, request: AddRequest) -> list[Node]:
    _check_prompts(call, request)
    scopes = {name: value for name in SCOPES if (value := getattr(request, name))}
    metadata = {**(request.metadata or {}), **scopes, "user_id": user}
    connection = call.connect(user, "user_id")
    warn = connection.state.warn_once
    given = read_messages(request.messages, warn)
    messages = [each for each in given if each.role != "system"]
    if len(messages) < len(given):
        warn("system messages are left out")
    conversation, is_consolidated = await find_conversation(connection, scopes)
    if request.consolidate_conversation is not None:
        await conversation.set_consolidation(is_consolidated := request.consolidate_conversation)
    if not is_consolidated:
        warn("this conversation is kept out of memory; `consolidate_conversation: true` ends that")
    if request.infer is False:
        nodes = await _store_texts(connection, request, messages, metadata) if is_consolidated else []
    else:
        nodes = await _record_messages(connection, conversation, request, messages, metadata)
    for name, value in (request.metadata or {}).items():
        if str(metadata[name]) != str(value):
            warn(f"`metadata.{name}` is replaced by the field `{name}`")
        elif value is not None and any(name not in Item.parse(node).metadata for node in nodes):
            warn(f"`metadata.{name[:100]}` is kept only with the message: see `limits.inherited_metadata_bytes`")
    return nodes


async def _record_messages(
    connection: AsyncConnection,
    conversation: AsyncConversation,
    request: AddRequest,
    messages: list[Message],
    metadata: Node,
) -> list[Node]:
    expires = to_expiry(request.expiration_date)
    identified = await identify_messages(connection, conversation, messages, request)
    add = partial(conversation.add, identified, metadata=metadata, expires=expires, consolidate=request.consolidate)
    added = await add()
    if not added.ids and await _withdraw_deleted(connection, conversation, identified):
        added = await add()
    if known_count := len(messages) - len(added.ids):
        connection.state.warn_once(f"the conversation had {known_count} of these messages already")
    return await _read_memories(connection, added.ids)


async def _store_texts(
    connection: AsyncConnection, request: AddRequest, messages: list[Message], metadata: Node
) -> list[Node]:
    """Store each message as a memory. There is no transcript, so one that is kept out of memory isn't stored."""
    allowed = list(_without_kept_out(messages)) if request.consolidate else []
    entries = [
        without_none(
            text=each.text, author=each.author, properties={"role": each.role}, validFrom=each.time or each.other_time
        )
        for each in allowed
    ]
    if len(allowed) < len(messages) or not request.consolidate:
        connection.state.warn_once(
            "without `infer`, what is kept out of memory isn't stored, nor are `deduced_memories` beside it"
        )
    elif request.deduced_memories:
        entries = [{"text": text} for text in request.deduced_memories]
    common = without_none(metadata=metadata, validFrom=request.timestamp, validTo=to_expiry(request.expiration_date))
    memories = [
        common | each | {"text": text} for each in entries if (text := clean_message(each["text"]).text).strip()
    ]
    if len(memories) < len(entries):
        connection.state.warn_once(f"{len(entries) - len(memories)} of these messages have no words of their speaker")
    ids = await write_all(connection, [{"remember": memory} for memory in memories])
    return sorted(await read_all(connection, ITEMS, {"id": {"in": ids}}), key=lambda node: ids.index(node["id"]))


def _without_kept_out(messages: Sequence[Message]) -> Iterator[Message]:
    """Leave out the messages whose `consolidate` is false, and the replies to those of the user."""
    is_kept_out = False
    for is_user, group in groupby(messages, lambda each: each.role == "user"):
        turn = list(group)
        yield from (each for each in turn if (not is_kept_out if each.consolidate is None else each.consolidate))
        is_kept_out = is_user and any(each.consolidate is False for each in turn)


def _check_prompts(call: Call, request: AddRequest) -> None:
    for name in ("custom_instructions", "custom_categories"):
        if not getattr(request, name):
            continue
        if request.source != _PLUGIN_WITH_PROMPTS:
            message = "MemQL doesn't support this field: it keeps what was said, and selects when it searches"
            raise refuse("UNSUPPORTED", name, message, "leave it out")
        call.connection.state.warn_once(f"`{name}` has no effect")
    if request.deduced_memories and request.infer is not False:
        raise refuse("UNSUPPORTED", "deduced_memories", "MemQL supports this field only if `infer` is false")


async def _withdraw_deleted(
    connection: AsyncConnection, conversation: AsyncConversation, messages: Sequence[Message]
) -> bool:
    """Take back the last turn if it is added again after its memory was deleted, so that it counts as new. A longer
    history is different: programs send that again with each turn, and what was deleted must stay so."""
    if sum(each.role == "user" for each in messages) != 1:
        return False
    events = await conversation.events(len(messages))
    if [event.role for event in events] != [each.role for each in messages]:
        return False
    if not all((event.key or "").startswith(each.digest) for event, each in zip(events, messages, strict=True)):
        return False  # The turn was erased, and this is the one before it.
    if any(event.role == "user" and event.properties.get("consolidate") is False for event in events):
        return False  # It never had a memory.
    if await _read_memories(connection, [event.id for event in events if event.role == "user"]):
        return False
    for _ in events:
        await conversation.pop()
    return True


async def _read_memories(connection: AsyncConnection, event_ids: Sequence[str]) -> list[Node]:
    """Wait for the memories of these events, and return them."""
    memories: dict[str, Node] = {}
    for start in range(0, len(event_ids), _EVENTS_PER_READ):
        where = {"id": {"in": event_ids[start : start + _EVENTS_PER_READ]}}
        page = await connection.read(_DERIVED, {"where": where, "first": _EVENTS_PER_READ})
        events = sorted(page["nodes"], key=lambda event: event_ids.index(event["id"], start))
        items = (item for event in events for item in event["derivedItems"])
        memories |= {item["id"]: item for item in items if item["kind"] == "Memory"}
    return list(memories.values())
