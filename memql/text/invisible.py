"""Find characters that a model reads and a person doesn't see. They can hide an instruction, or reorder words."""

import re

_INVISIBLE_RUN = re.compile(
    "[\x80-\x84\x86-\x9f\xad\u034f\u061c\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200f\u202a-\u202e\u2060-\u206f"
    "\u3164\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffb\U0001bca0-\U0001bca3\U0001d173-\U0001d17a\U000e0000-\U000e0fff]+"
)
"""Unicode's default ignorable code points, and the controls above ASCII."""
_SPELLING = re.compile("[\ufe0e\ufe0f]?[\u200c\u200d]?|[\u180b-\u180f]")
"""What shapes the character before it: in emoji, and in Persian, Indic and Mongolian words."""
_FIRST_SHAPED_CHARACTER = "\u0600"
_KEYCAP = "\ufe0f\u20e3"
_FLAGS = frozenset(
    "\U0001f3f4" + "".join(chr(0xE0000 + ord(letter)) for letter in f"{region}\x7f")
    for region in ("gbeng", "gbsct", "gbwls")
)
"""The only emoji that are written with tag characters."""


def find_invisible(text: str) -> list[tuple[int, int]]:
    """Return the spans of invisible characters, except for those that belong to the spelling of a word or an emoji."""
    if text.isascii():
        return []
    return [run.span() for run in _INVISIBLE_RUN.finditer(text) if not _is_spelling(text, run)]


def _is_spelling(text: str, run: re.Match[str]) -> bool:
    previous = text[run.start() - 1] if run.start() else ""
    is_shaping = previous >= _FIRST_SHAPED_CHARACTER and _SPELLING.fullmatch(run[0]) is not None
    return is_shaping or text.startswith(_KEYCAP, run.start()) or previous + run[0] in _FLAGS
