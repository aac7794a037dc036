"""Find what a text doesn't mean as said: clauses that it takes back, and what it makes up. Read the results from
`AnnotatedText`."""

from collections.abc import Iterator
from dataclasses import dataclass

from engine.text.english.sincerity import CONTENT, MADE_UP, RETRACTION, STATEMENT_START

_MAX_CLAUSE_CHARACTERS = 400


@dataclass(frozen=True, slots=True)
class Retraction:
    """The words from `start` to `end`, which take back those from `statement_start` up to them."""

    statement_start: int
    start: int
    end: int


def find_retractions(text: str) -> Iterator[Retraction]:
    """Yield the retractions in their order. Each is about one clause, not about the whole text."""
    previous_end = 0
    for match in RETRACTION.finditer(text):
        start, end = match.span()
        first = max(previous_end, start - _MAX_CLAUSE_CHARACTERS)
        starts = [first, *(each.end() for each in STATEMENT_START.finditer(text, first, start))]
        first = next((each for each in reversed(starts) if CONTENT.search(text, each, start)), start)
        yield Retraction(first, start, end)
        previous_end = end


def find_made_up_start(text: str) -> int | None:
    """Return the character from which a text is role play, or written for somebody else; None if it isn't."""
    match = MADE_UP.search(text)
    return match.start() + (not match[0][0].isalpha()) if match else None
