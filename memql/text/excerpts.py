"""Mask and shorten the arguments or the result of a tool. JSON stays JSON, and loses from its longest parts first."""

import json
import re
from itertools import islice
from typing import Any, NamedTuple

from .cleaning import clean_text, clean_value

OMISSION = "…"
_MARGIN_CHARACTERS = 8_000
"""Characters beyond a cut that are masked too. A secret that is cut first might not be recognized."""
_MAX_DEPTH, _MAX_KEY_CHARACTERS = 12, 100
_CONTROL = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ud800-\udfff]")
_UNREADABLE = re.compile(r"[\x00-\x08\x0e-\x1a\x1c-\x1f\x7f-\x9f\ufffd\ud800-\udfff]")
_BASE64 = re.compile(r"(?:data:[^,]{0,200};base64,)?[A-Za-z0-9+/_\r\n-]{500,}=*")
_SAMPLE_CHARACTERS, _MAX_UNREADABLE_SHARE = 1_000, 0.1
_MIN_DATA_SYMBOLS = 32
"""Encoded data has most of its 64 symbols in a sample, unlike a list of numbers or a line of dashes."""


class _Size(NamedTuple):
    """How much is kept of each text, list and object of a value."""

    characters: int
    members: int
    fields: int


_SIZES = (
    _Size(2_000, 100, 200),
    _Size(500, 30, 100),
    _Size(200, 12, 60),
    _Size(200, 8, 60),
    _Size(120, 5, 40),
    _Size(80, 3, 30),
    _Size(60, 2, 20),
    _Size(40, 1, 8),
)


def create_excerpt(value: Any, max_characters: int) -> str:
    """Return a text, or the JSON of another value, with masked secrets and at most so many characters.

    >>> create_excerpt({"password": "Tr0ub4dor&3", "ids": list(range(900))}, 60)
    '{"password":"[secret]","ids":[0,1,2,3,4,"… 895 more"]}'
    """
    if isinstance(value, str):
        return _shorten_text(value, max_characters)

    for size in (_Size(max_characters, max_characters, max_characters), *_SIZES):
        # Masking takes most of the time, so it waits until the size is chosen.
        if len(_to_json(_reduce(value, size, masks=False))) > max_characters:
            continue
        text = _to_json(_reduce(value, size, masks=True))
        if len(text) <= max_characters:
            return text
    return _cut(_to_json(_reduce(value, _SIZES[-1], masks=True)), max_characters)


def _reduce(value: Any, size: _Size, *, masks: bool, name: str = "", depth: int = 0) -> Any:
    if isinstance(value, str):
        return _shorten_text(value, size.characters, name) if masks else _cut(_mark_data(value), size.characters)
    if isinstance(value, float) and value - value != 0:  # JSON has no NaN and no infinity.
        return None
    if not isinstance(value, dict | list):
        return value
    if depth == _MAX_DEPTH:
        return OMISSION

    if isinstance(value, list):
        members = [_reduce(each, size, masks=masks, depth=depth + 1) for each in value[: size.members]]
        return members if len(members) == len(value) else [*members, f"{OMISSION} {len(value) - len(members)} more"]

    fields = {}
    for key, each in islice(value.items(), size.fields):
        # A table may have addresses or tokens as its keys.
        shown_key = key[:_MAX_KEY_CHARACTERS] if not masks or _is_name(key) else _shorten_text(key, _MAX_KEY_CHARACTERS)
        fields[shown_key] = _reduce(each, size, masks=masks, name=key[:_MAX_KEY_CHARACTERS], depth=depth + 1)
    return fields if len(value) <= size.fields else {**fields, OMISSION: f"{len(value) - size.fields} more"}


def _is_name(key: str) -> bool:
    return len(key) <= _MAX_KEY_CHARACTERS and key.isascii() and key.replace("_", "").isalpha()


def _shorten_text(text: str, max_characters: int, name: str = "") -> str:
    text = _mark_data(text)
    reach = max_characters + _MARGIN_CHARACTERS
    if len(text) <= 2 * reach:
        return _cut(clean_value(_CONTROL.sub("", text), name), max_characters)

    ends = (clean_text(_CONTROL.sub("", end)).text for end in (text[:reach], text[-reach:]))
    return _cut(OMISSION.join(ends), max_characters)


def _mark_data(text: str) -> str:
    """Return a note in place of a text that isn't meant to be read."""
    sample = text[:_SAMPLE_CHARACTERS]
    is_binary = not sample.isprintable() and len(_UNREADABLE.findall(sample)) > _MAX_UNREADABLE_SHARE * len(sample)
    is_encoded = bool(_BASE64.fullmatch(sample)) and len(set(sample)) >= _MIN_DATA_SYMBOLS and sample.count("\n") < 20
    return f"[binary data, {len(text):,} characters]" if is_binary or is_encoded else text


def _cut(text: str, max_characters: int) -> str:
    """Keep both ends: an output begins with what was done, and ends with how that went."""
    if len(text) <= max_characters:
        return text
    head = max_characters // 2
    tail = max_characters - head - len(OMISSION)
    return f"{text[:head]}{OMISSION}{text[len(text) - tail :]}"


def _to_json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
