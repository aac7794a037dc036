"""Say who speaks in an event. A person's message without a name is one of "the user": its owner."""

import json
import re

from engine.model.documents import (
    is_section,
)
from engine.model.state import ItemState
from engine.text.english import read_words
from engine.text.roles import ROLE_NAMES, read_role
from memql.text.attachments import read_fields

THE_USER = "the user"
"""The name of an owner's entity until they tell another one, and its alias afterwards."""

_GENERIC_AUTHORS = read_words("words.speakers.generic_authors") | {*ROLE_NAMES, THE_USER}
_MIN_ACCOUNT_DIGITS = 3
"""Digits from which an author in one word is an account number."""
_CLIENT_KEY = re.compile(r"[0-9a-f]{20}[-=][0-9a-f]{20}|own-[0-9a-f]{32}")
"""The external keys that the clients give to the messages of `db.user`: see memql/client/event_keys.py."""
_IS_USER_FIELD = "memql_is_user"
"""See memql/client/messages.py."""
_UNNAMED = re.compile(rf"{THE_USER}(?: \(.+\))?", re.IGNORECASE)


def find_author_name(event: ItemState) -> str | None:
    """Return the name of an event's author, unless it is a role or an account number."""
    author = "" if is_section(event) else _read_author(event)
    is_account = len(author.split()) == 1 and sum(map(str.isdigit, author)) >= _MIN_ACCOUNT_DIGITS
    return author if author and not is_account else None


def find_speaker(event: ItemState) -> str | None:
    """Return the name of whom "I" means in an event; None for a tool, or an assistant without a name.

    Where several users meet, in the organization or under account numbers, each is "the user" with that number or the
    owner's id."""
    if name := find_author_name(event):
        return name
    if not is_from_person(event):
        return None
    account = _read_author(event) or (event.owner if event.domain == "organization" else "")
    return f"{THE_USER} ({account})" if account else THE_USER


def is_from_person(event: ItemState) -> bool:
    """Return whether a person speaks in an event. Some applications put the role into the field of the author."""
    return read_role(event.properties.get("role") or event.properties.get("author")) == "user"


def is_from_owner(event: ItemState) -> bool:
    """Return whether the owner of a private event speaks in it: a person without a name, or with that of `db.user`.

    The clients use that name unless a message has its own, as in a group chat, and keep such a message as the payload.
    They have done so since 0.2.0, whose events are therefore recognized too. Later ones also note there whether the
    two names are the same."""
    if event.domain == "organization" or not is_from_person(event):
        return False
    if not _read_author(event):
        return True
    message = _read_message(event)
    if message is None or _IS_USER_FIELD in message:
        return bool(message and message[_IS_USER_FIELD] is True)
    fields = (message, read_fields(message))
    is_named = any(each.get("author") or each.get("name") for each in fields)
    return not is_named and _CLIENT_KEY.fullmatch(str(event.properties.get("external_key"))) is not None


def is_from_other(event: ItemState) -> bool:
    """Return whether a client has noted that somebody else than the owner speaks in an event. An application may put
    the user's ID or account number into the name of a message."""
    author = find_author_name(event)
    if author is None or author.casefold() == event.owner.casefold():
        return False
    return (_read_message(event) or {}).get(_IS_USER_FIELD) is False


def _read_message(event: ItemState) -> dict[str, object] | None:
    try:
        message = json.loads(str(event.properties.get("payload", "{}")))
    except (ValueError, RecursionError):
        return None
    return message if isinstance(message, dict) else None


def is_unnamed_speaker(name: str) -> bool:
    """Return whether this is a name that `find_speaker` makes for somebody without one."""
    return _UNNAMED.fullmatch(name) is not None


def _read_author(event: ItemState) -> str:
    author = event.properties.get("author")
    is_name = isinstance(author, str) and " ".join(author.casefold().split()) not in _GENERIC_AUTHORS
    return str(author) if is_name else ""
