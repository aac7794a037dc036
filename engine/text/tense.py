"""The tense of an English clause, from its auxiliary verbs and past forms. There is no dictionary of all verbs: a
clause without a familiar form has no tense."""

import re
from typing import Literal, TypeAlias

from engine.text.english.grammar import CLAUSE_START
from engine.text.english.times import TENSE_CUE

Tense: TypeAlias = Literal["past", "perfect", "present", "future"]

_SENTENCE_END = re.compile(r"[.!?;\n](?!\w)")
_MAX_DISTANCE = 200
"""Characters on each side of a phrase that are searched for a verb."""


def find_tense(text: str, start: int, end: int) -> Tense | None:
    """Return the tense of the verb that a phrase of the text belongs to. The text must be in lower case. This is the
    last verb before the phrase in its sentence, or the first one after it if the phrase begins a clause."""
    before, after = split_sentence(text, start, end)
    verb = next(reversed(list(TENSE_CUE.finditer(before))), None)
    if verb is None or CLAUSE_START.search(before, verb.end()):
        following = TENSE_CUE.search(after)
        if following and (verb is None or not CLAUSE_START.search(after, 0, following.start())):
            verb = following
    return verb.lastgroup if verb else None  # type: ignore[return-value]


def split_sentence(text: str, start: int, end: int) -> tuple[str, str]:
    """Return the rest of the sentence before and after a phrase."""
    before = _SENTENCE_END.split(text[max(0, start - _MAX_DISTANCE) : start])[-1]
    after = _SENTENCE_END.split(text[end : end + _MAX_DISTANCE], maxsplit=1)[0]
    return before.replace("’", "'"), after.replace("’", "'")
