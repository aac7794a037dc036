"""The tense of an English clause, from its auxiliary verbs and past forms. There is no dictionary of all verbs: a
clause without a familiar form has no tense."""

import re
from typing import Literal, TypeAlias

from engine.text.english import read_words

Tense: TypeAlias = Literal["past", "perfect", "present", "future"]

IRREGULAR_PASTS = read_words("words.tense.irregular_pasts")
PAST_PARTICIPLES = read_words("words.tense.past_participles")
_PERFECT = "|".join(sorted(PAST_PARTICIPLES, key=lambda word: (-len(word), word)))
_ADVERB = (
    r"(?:\s+(?:not|just|already|always|never|also|finally|really|recently|only|even|still|probably|now|all|\w{2,}ly))?"
)
_CUE = re.compile(
    rf"""
      (?P<future>\b(?:will|won't|shall|gonna|wanna|can|can't|cannot|could|may|might|should|must|would|let's|let|going\s+to
        |(?:need|needs|have|has|want|wants|plan|plans|planning|hope|hopes|hoping|like|about|due|supposed|got)\s+to)\b
        |'ll\b){_ADVERB}(?:\s+(?:be|have|get))?(?:\s+\w+)?
    | (?P<perfect>(?:(?:\b(?:have|has|haven't|hasn't)|'ve)\b{_ADVERB}\s+(?:{_PERFECT}|\w+[^e\W]ed)
        |(?:\b(?:he|she|it|that|there|who))?'s{_ADVERB}\s+(?:been|had|got|worked|lived|known|played))\b(?:\s+\w+(?:ed|ing)\b)?)
    | (?P<past>\b(?:couldn't|wouldn't|wasn't|weren't|didn't|hadn't|(?:{"|".join(sorted(IRREGULAR_PASTS))})
        |\w+(?:[^e\W]ed|greed|freed))\b)
    | (?P<present>(?:\b(?:am|is|are|isn't|aren't|do|does|don't|doesn't|(?:he|she|it|that|there|what|who|where)'s)
        |\b(?:i'm|you're|we're|they're|gets?))\b{_ADVERB}(?:\s+(?:getting|being))?(?:\s+\w+)?)
    """,
    re.VERBOSE,
)
_SENTENCE_END = re.compile(r"[.!?;\n](?!\w)")
_CLAUSE_START = re.compile(r",\s|\s(?:and|but|so|because|while|when|if)\s")
_MAX_DISTANCE = 200
"""Characters on each side of a phrase that are searched for a verb."""


def find_tense(text: str, start: int, end: int) -> Tense | None:
    """Return the tense of the verb that a phrase of the text belongs to. The text must be in lower case. This is the
    last verb before the phrase in its sentence, or the first one after it if the phrase begins a clause."""
    before, after = split_sentence(text, start, end)
    verb = next(reversed(list(_CUE.finditer(before))), None)
    if verb is None or _CLAUSE_START.search(before, verb.end()):
        following = _CUE.search(after)
        if following and (verb is None or not _CLAUSE_START.search(after, 0, following.start())):
            verb = following
    return verb.lastgroup if verb else None  # type: ignore[return-value]


def find_tenses(text: str) -> set[str | None]:
    """Return the tenses of all familiar verb forms in a text, which must be in lower case."""
    return {verb.lastgroup for verb in _CUE.finditer(text)}


def split_sentence(text: str, start: int, end: int) -> tuple[str, str]:
    """Return the rest of the sentence before and after a phrase."""
    before = _SENTENCE_END.split(text[max(0, start - _MAX_DISTANCE) : start])[-1]
    after = _SENTENCE_END.split(text[end : end + _MAX_DISTANCE], maxsplit=1)[0]
    return before.replace("’", "'"), after.replace("’", "'")
