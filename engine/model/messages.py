"""The events that are messages: which are only part of a transcript, their keys, and the metadata that they pass on."""

import re

import orjson

from engine.model.state import ItemState
from memql.types.values import Value, to_json

_CLIENT_KEY = re.compile(r"[0-9a-f]{20}(?:-(?P<predecessor>[0-9a-f]{20})|=[0-9a-f]{20})|own-[0-9a-f]{32}")
"""The external keys that the clients give to messages: see memql/client/event_keys.py."""


def is_transcript_only(event: ItemState) -> bool:
    """Return whether an event was recorded with `consolidate` false, or with a payload and no content, as the call of
    a tool is. Nothing is derived from it."""
    properties = event.properties
    if properties.get("consolidate") is False:
        return True
    return "payload" in properties and not str(properties.get("content", "")).strip()


def is_client_key(key: object) -> bool:
    return _CLIENT_KEY.fullmatch(str(key)) is not None


def read_predecessor(key: object) -> str | None:
    """Return the digest of the messages before one that has neither an ID nor a time; None for any other key."""
    match = _CLIENT_KEY.fullmatch(str(key))
    return match["predecessor"] if match else None


def inherit_metadata(metadata: Value, max_bytes: int) -> dict[str, Value]:
    """Return the entries of `metadata` that an event takes from its stream, or a memory from its event: the shortest
    ones, up to `max_bytes` of JSON. Scopes such as a project are short, and a long value would be stored each time."""
    if not isinstance(metadata, dict):
        return {}
    sizes = {name: len(orjson.dumps([name, to_json(value)])) for name, value in metadata.items()}
    inherited: set[str] = set()
    for name in sorted(sizes, key=lambda name: (sizes[name], name)):
        max_bytes -= sizes[name]
        if max_bytes < 0:
            break
        inherited.add(name)
    return {name: value for name, value in metadata.items() if name in inherited}
