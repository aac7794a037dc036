"""Tell the full stop of an abbreviation from the end of a sentence, by the words on both sides of it.

A following word in lower case doesn't suffice: people begin sentences so when they chat.
"""

import re

from engine.text.analyzer import STOP_WORDS
from engine.text.english import read_words
from engine.text.english.grammar import ONLY_CONSONANTS

IN_NAMES = read_words("words.abbreviations.in_names")
OF_MONTHS_AND_STATES = read_words("words.abbreviations.of_months_and_states")

_SHORT_WORD = re.compile(r"(?<![\w'’-])([A-Z][a-z]{1,5})\. \Z")
_SHORT_WORD_CHARACTERS = 8
_NUMBER = re.compile(r"\d++(?![.)] )")
"""It isn't that of an item in a list."""
_MAX_LABEL_LETTERS = 3
"""Of a word such as "No", "Fig" or "Vol" before its number."""
_WORD = re.compile(r"[^\W\d_]+")


def continues_sentence(text: str, start: int) -> bool:
    """Return whether the text from `start` on follows an abbreviation in the same sentence.

    >>> continues_sentence("Norda Inc. makes pumps.", 11), continues_sentence("Ask Norda Inc. They know.", 15)
    (True, False)
    """
    before = _SHORT_WORD.search(text, max(0, start - _SHORT_WORD_CHARACTERS), start)
    if before is None:
        return False

    word = before[1]
    is_in_name = word in IN_NAMES or ONLY_CONSONANTS.fullmatch(word) is not None
    is_abbreviation = is_in_name or word in OF_MONTHS_AND_STATES
    if _NUMBER.match(text, start):
        return is_abbreviation or len(word) <= _MAX_LABEL_LETTERS

    following = _WORD.match(text, start)
    if following is None:
        return is_abbreviation and text.startswith(("(", "&"), start)
    if following[0].islower():
        return is_abbreviation

    # After "Warner Bros.", "Pictures" goes on with the name, and "The" begins a sentence.
    return is_in_name and following[0].lower() not in STOP_WORDS
