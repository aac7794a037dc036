"""Find what a text doesn't mean as said: clauses that it takes back, and what it makes up. Read the results from
`AnnotatedText`.

The `find_` functions are certain enough to prevent a fact. The `may_` functions also accept words that are often meant
otherwise, for readers whose mistake costs only a review or a longer quotation.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from engine.text.english import sincerity as words

_MAX_CLAUSE_CHARACTERS = 400


@dataclass(frozen=True, slots=True)
class Retraction:
    """The words from `start` to `end`, which take back those from `statement_start` up to them. `is_ending`: the
    statement was true once, as before "not any more"."""

    statement_start: int
    start: int
    end: int
    is_ending: bool


def find_retractions(text: str) -> Iterator[Retraction]:
    """Yield the retractions in their order. Each is about one clause, not about the whole text."""
    previous_end = 0
    for match in words.RETRACTION.finditer(text):
        start, end = match.span()
        first = max(previous_end, start - _MAX_CLAUSE_CHARACTERS)
        starts = [first, *(each.end() for each in words.STATEMENT_START.finditer(text, first, start))]
        first = next((each for each in reversed(starts) if words.CONTENT.search(text, each, start)), start)
        yield Retraction(first, start, end, words.NO_LONGER.search(match[0]) is not None)
        previous_end = end


def find_made_up_start(text: str) -> int | None:
    """Return the character from which a text is role play, or written for somebody else; None if it isn't."""
    match = words.MADE_UP.search(text)
    return match.start() + (not match[0][0].isalpha()) if match else None


def may_correct(sentence: str) -> bool:
    """Return whether a sentence begins like a retraction or a correction: "Actually, …"."""
    return words.CORRECTION.match(sentence) is not None


def may_open_fiction(sentence: str) -> bool:
    """Return whether what follows a sentence may be made up: "I had a dream."."""
    return words.FICTION.search(sentence) is not None


def may_be_ironic(sentence: str) -> bool:
    """Return whether a liking in a sentence may mean the opposite."""
    return words.IRONY.search(sentence) is not None
