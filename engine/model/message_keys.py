"""The external keys that the clients give to messages: see memql/client/event_keys.py."""

import re

_CLIENT_KEY = re.compile(r"[0-9a-f]{20}(?:-(?P<predecessor>[0-9a-f]{20})|=[0-9a-f]{20})|own-[0-9a-f]{32}")


def is_client_key(key: object) -> bool:
    return _CLIENT_KEY.fullmatch(str(key)) is not None


def read_predecessor(key: object) -> str | None:
    """Return the digest of the messages before one that has neither an ID nor a time; None for any other key."""
    match = _CLIENT_KEY.fullmatch(str(key))
    return match["predecessor"] if match else None
