"""Say who speaks in an event. A person's message without a name is one of "the user": its owner."""

import json
import re
from collections.abc import Collection, Mapping
from enum import Enum, auto

from engine.model.documents import is_section
from engine.model.messages import is_client_key, is_transcript_only
from engine.model.state import ItemState
from engine.text.english import read_words
from engine.text.roles import ROLE_NAMES, read_message_role
from memql.text.attachments import read_fields
from memql.types.values import Value

THE_USER = "the user"
"""The name of an owner's entity until they tell another one, and its alias afterwards."""

_STRANGERS = read_words("words.speakers.strangers")
_GENERIC_AUTHORS = read_words("words.speakers.generic_authors") | _STRANGERS | {*ROLE_NAMES, THE_USER}
_MIN_ACCOUNT_DIGITS = 3
"""Digits from which an author in one word is an account number."""
_IS_USER_FIELD = "memql_is_user"
"""See memql/client/messages.py."""
GROUP_MEMBER_KEY = "memql_group_member"
"""The key in a message's metadata that says so: see engine/database/write/decide/earlier_events.py."""
_UNNAMED = re.compile(rf"{THE_USER}(?: \(.+\))?", re.IGNORECASE)


class Authorship(Enum):
    OWN = auto()
    OTHER = auto()
    """Another person, an assistant or a tool."""
    UNKNOWN = auto()
    """A person with a name, of whom nobody has said whether it is the user."""


def judge_authorship(message: ItemState, user_names: Collection[str] = ()) -> Authorship:
    """Return whether an event or its memory is its owner's own message. Profiles, contexts, tracking and requests to
    forget all ask this. `user_names` are those of `list_user_names`; without them, only the message itself counts."""
    if not is_from_person(message) or is_from_other(message):
        return Authorship.OTHER
    author = str(message.properties.get("author") or "")
    # A memory lacks the client's mark, by which "Guest" may be somebody else.
    is_marked = is_from_owner(message) if message.kind == "Event" else not author
    is_named = author.casefold() == message.owner.casefold() or author in user_names
    is_account = bool(_read_author(message)) and find_speaker(message) in user_names
    return Authorship.OWN if is_marked or is_named or is_account else Authorship.UNKNOWN


def list_user_names(entity: ItemState | None) -> list[str]:
    """Return the names of the entity that stands for a user."""
    aliases = entity.properties.get("aliases") if entity else None
    return (
        list(map(str, [entity.properties.get("name"), *(aliases if isinstance(aliases, list) else ())]))
        if entity
        else []
    )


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
    """Return whether a person speaks in an event."""
    return read_message_role(event.properties) == "user"


def is_kept_out(event: ItemState) -> bool:
    """Return whether an event has words of a person or an assistant, but is only part of the transcript."""
    role = read_message_role(event.properties)
    return role in ("user", "assistant") and is_transcript_only(event) and bool(event.properties.get("content"))


def is_by_product(event: ItemState) -> bool:
    """Return whether an event is the call of a tool, its result, or a discarded answer."""
    role = read_message_role(event.properties)
    return role in ("assistant", "tool") and (event.retired or is_transcript_only(event))


def is_from_owner(event: ItemState) -> bool:
    """Return whether the owner of a private event speaks in it: a person without a name, or with that of `db.user`.

    The clients use that name unless a message has its own, as in a group chat, and keep such a message as the payload.
    Stored events may have only that. Others also note there whether the two names are the same."""
    if event.domain == "organization" or not is_from_person(event):
        return False
    if not _read_author(event):
        return True
    message = _read_message(event.properties)
    if message is None or _IS_USER_FIELD in message:
        return bool(message and message[_IS_USER_FIELD] is True)
    fields = (message, read_fields(message))
    is_named = any(each.get("author") or each.get("name") for each in fields)
    return not is_named and is_client_key(event.properties.get("external_key"))


def is_from_other(event: ItemState) -> bool:
    """Return whether a client has noted that somebody else than the owner speaks in an event. An application may put
    the user's ID or account number into the name of a message."""
    author = find_author_name(event)
    if author is None or author.casefold() == event.owner.casefold():
        return False
    return _read_mark(event.properties) is False or _is_group_member(event)


def has_doubtful_name(properties: Mapping[str, Value]) -> bool:
    """Return whether a message has a name such as "Guest". Frameworks put the role there, just as they spell it."""
    is_generic = _fold_author(properties) in _GENERIC_AUTHORS and properties.get("author") not in ROLE_NAMES
    return is_generic and read_message_role(properties) == "user" and _read_mark(properties) is not True


def _is_group_member(message: ItemState) -> bool:
    metadata = message.properties.get("metadata")
    return isinstance(metadata, dict) and metadata.get(GROUP_MEMBER_KEY) is True


def _read_mark(properties: Mapping[str, Value]) -> object:
    return (_read_message(properties) or {}).get(_IS_USER_FIELD)


def _read_message(properties: Mapping[str, Value]) -> dict[str, object] | None:
    try:
        message = json.loads(str(properties.get("payload", "{}")))
    except ValueError, RecursionError:
        return None
    return message if isinstance(message, dict) else None


def is_unnamed_speaker(name: str) -> bool:
    """Return whether this is a name that `find_speaker` makes for somebody without one."""
    return _UNNAMED.fullmatch(name) is not None


def _read_author(event: ItemState) -> str:
    """Return the author, unless it is a word for the user. Nobody calls a user "Guest" whose name they know."""
    name = _fold_author(event.properties)
    is_stranger = name in _STRANGERS and _read_mark(event.properties) is False
    if name in _GENERIC_AUTHORS and not (is_stranger or _is_group_member(event)):
        return ""
    author = event.properties.get("author")
    return author if isinstance(author, str) else ""


def _fold_author(properties: Mapping[str, Value]) -> str:
    return " ".join(str(properties.get("author") or "").casefold().split())
