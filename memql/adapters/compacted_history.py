"""Store a compacted history as one further event, so that the earlier events keep their times and their memories.

That event has the new items, such as a summary. For the retained ones it refers to their events, and has no copy of
their words: a message that is erased or forgotten also leaves the compacted history.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from memql.client import Item
from memql.client.messages import Message, read_messages

_HISTORY_FIELD, _STRING_FIELD = "memql_history", "memql_string"


class Entry(NamedTuple):
    """An item of a history, and the event that recorded it. One that a compaction has written has none."""

    item: Mapping[str, Any]
    event: Item | None


def is_compaction(event: Item) -> bool:
    return event.role == "system" and _HISTORY_FIELD in event.message


def read_history(events: Sequence[Item]) -> list[Entry]:
    """Return the items of the last compaction among the events, and those after it."""
    by_id = {event.id: event for event in events}
    history: list[Entry] = []
    for event in events:
        if not is_compaction(event):
            history.append(Entry(event.message, event))
            continue
        history = []
        for id_, item in event.message[_HISTORY_FIELD]:
            if id_ is None:
                history.append(Entry(item, None))
            elif source := by_id.get(id_):
                history.append(Entry(_restore_strings(item, list(_list_strings(source.message))), source))
    return history


def to_compaction(items: Sequence[Mapping[str, Any]], events: Sequence[Item]) -> dict[str, Any]:
    """Return the message after which a conversation with these events has the `items` as its history."""
    sources: dict[object, list[Item]] = defaultdict(list)
    for event, message in zip(events, read_messages([event.message for event in events]), strict=True):
        if not is_compaction(event):
            sources[_identify(message)].append(event)
    entries: list[tuple[str | None, object]] = []
    for message in reversed(read_messages(items)):  # Of equal messages, the latest are retained.
        if candidates := sources[_identify(message)]:
            source = candidates.pop()
            entries.append((source.id, _replace_strings(message.original, list(_list_strings(source.message)))))
        else:
            entries.append((None, message.original))
    return {"role": "system", "content": "", _HISTORY_FIELD: entries[::-1]}


def _identify(message: Message) -> object:
    """A compaction returns a message in another form, and with another ID."""
    return message.digest if message.text or message.call_ids else (message.original.get("type"), message.id)


def _list_strings(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for member in value.values() if isinstance(value, dict) else value:
            yield from _list_strings(member)


def _replace_strings(value: object, strings: Sequence[str]) -> object:
    if isinstance(value, dict):
        return {name: _replace_strings(member, strings) for name, member in value.items()}
    if isinstance(value, list):
        return [_replace_strings(member, strings) for member in value]
    return {_STRING_FIELD: strings.index(value)} if value in strings else value


def _restore_strings(value: Any, strings: Sequence[str]) -> Any:
    if isinstance(value, list):
        return [_restore_strings(member, strings) for member in value]
    if not isinstance(value, dict):
        return value
    if _STRING_FIELD in value:
        return strings[value[_STRING_FIELD]]
    return {name: _restore_strings(member, strings) for name, member in value.items()}
