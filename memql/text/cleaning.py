"""Clean a text for a memory or a prompt: remove invisible characters and injected parts, and mask secrets."""

import json
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from .injected import find_injected
from .invisible import find_invisible
from .secrets import MASK, find_secrets

_Span = tuple[int, int]
_Step = tuple[Callable[[str], list[_Span]], str]
"""What finds parts of a text, and what replaces each."""
_TEXT_STEPS: tuple[_Step, ...] = ((find_invisible, ""), (find_secrets, MASK))
_MESSAGE_STEPS: tuple[_Step, ...] = ((find_invisible, ""), (find_injected, ""), (find_secrets, MASK))
"""Invisible characters go first, since they could disguise a tag or a secret."""


class _Edit(NamedTuple):
    old: _Span
    new: _Span


@dataclass(frozen=True, slots=True, weakref_slot=True)
class CleanText:
    """A text after cleaning, which can tell where its parts were before."""

    text: str
    _edits_by_step: Sequence[Sequence[_Edit]]

    def locate(self, start: int, end: int) -> _Span:
        """Return the span of the original text from which a span of the clean one comes."""
        for edits in reversed(self._edits_by_step):
            start, end = _move_span(start, end, [_Edit(new, old) for old, new in edits])
        return start, end

    def move(self, start: int, end: int) -> _Span:
        """Return the span of the clean text that a span of the original one has become."""
        for edits in self._edits_by_step:
            start, end = _move_span(start, end, edits)
        return start, end

    def excerpt(self, start: int, end: int) -> str:
        """Return what became of a span of the original text. A part of a secret is masked like all of it."""
        return self.text[slice(*self.move(start, end))]


def clean_message(text: str) -> CleanText:
    """Return what the sender of a message said, without secrets.

    >>> clean_message("<think>Hm.</think>Set PGPASSWORD=tiger").text
    'Set PGPASSWORD=[secret]'
    """
    return _apply(text, _MESSAGE_STEPS)


def clean_markup(text: str, find_markup: Callable[[str], list[_Span]]) -> CleanText:
    """Return a text like `clean_message`, and without its markup. That goes first, since it could disguise a secret."""
    return _apply(text, ((find_invisible, ""), (find_markup, ""), *_MESSAGE_STEPS[1:]))


def clean_text(text: str) -> CleanText:
    """Return any text without secrets and invisible characters."""
    return _apply(text, _TEXT_STEPS)


def clean_value(value: Any, name: str = "") -> Any:
    """Return a value of JSON with all its texts cleaned. The `name` of its field may show that it is a secret."""
    if isinstance(value, dict):
        return {key: clean_value(each, str(key)) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return [clean_value(each) for each in value]
    if not isinstance(value, str):
        return value
    label = f'{name}="'
    is_secret = bool(name) and (len(label), len(label) + len(value)) in find_secrets(f'{label}{value}"')
    return MASK if is_secret else clean_text(value).text


def clean_json(text: str) -> str:
    """Return a text cleaned so that it is still JSON if it was."""
    try:
        value = json.loads(text)
        cleaned = clean_value(value)
    except ValueError, RecursionError:
        return clean_text(text).text
    return text if cleaned == value else json.dumps(cleaned, separators=(",", ":"), ensure_ascii=text.isascii())


def _apply(text: str, steps: Sequence[_Step]) -> CleanText:
    edits_by_step = []
    for find, replacement in steps:
        parts, edits, position, shift = [], [], 0, 0
        for start, end in find(text):
            parts += [text[position:start], replacement]
            edits.append(_Edit((start, end), (start + shift, start + shift + len(replacement))))
            position, shift = end, shift + len(replacement) - (end - start)
        if edits:
            text = "".join(parts) + text[position:]
            edits_by_step.append(edits)
    return CleanText(text, edits_by_step)


def _move_span(start: int, end: int, edits: Sequence[_Edit]) -> _Span:
    """Return where a span is after the edits. It grows to the whole of each edit that it overlaps."""
    if before := bisect_right(edits, start, key=lambda edit: edit.old[0]):
        old, new = edits[before - 1]
        start = new[0] if start < old[1] else new[1] + start - old[1]
    if before := bisect_left(edits, end, key=lambda edit: edit.old[0]):
        old, new = edits[before - 1]
        end = new[1] + max(0, end - old[1])
    return start, max(start, end)
