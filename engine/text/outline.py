"""The outline of a long reply or of a tool's output, which is embedded in place of all its passages.

Most of a history is such text, and little of it is asked for again. Its words stay searchable, passage by passage.
"""

import re

from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.text.sentences import split_sentences
from engine.text.speakers import is_from_person
from memql.text.cleaning import clean_text

MIN_OUTLINED_CHARACTERS = 300
_OPENING_CHARACTERS, _OUTLINE_CHARACTERS, _MAX_LINES, _MIN_LINES = 100, 230, 7, 4
_MARKUP = re.compile(r"^\W*\d{1,3}[.)] |[*#`|]+")


def is_outlined(item: ItemState, text: str) -> bool:
    """Return whether the text of an event, or of its memory, gets one vector and no search for similar memories."""
    is_message = item.kind in ("Event", "Memory") and item.stream > 0 and not is_section(item)
    return is_message and len(text) >= MIN_OUTLINED_CHARACTERS and not is_from_person(item)


def write_outline(text: str) -> str:
    """Return the opening of a text with the first words of its lines, which name the items of a list."""
    text = clean_text(text).text  # A part of a secret wouldn't be recognized.
    parts = [each for each in text.splitlines() if each.strip()]
    parts = parts if len(parts) >= _MIN_LINES else split_sentences(text)
    opening, *rest = [line for each in parts if (line := _MARKUP.sub("", each).strip(" -"))] or [text]
    rest = rest[:: len(rest) // (_MAX_LINES + 1) + 1]
    opening = _shorten(opening, _OPENING_CHARACTERS if rest else _OUTLINE_CHARACTERS)
    return " ".join([opening, *(_shorten(each, (_OUTLINE_CHARACTERS - len(opening)) // len(rest)) for each in rest)])


def _shorten(text: str, characters: int) -> str:
    return text if len(text) <= characters else text[: characters + 1].rpartition(" ")[0] or text[:characters]
