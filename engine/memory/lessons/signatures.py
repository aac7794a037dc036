"""Reduce the error of a call to what stays the same when it recurs."""

import re
from collections.abc import Iterable
from dataclasses import dataclass

from memql.text.call_outcomes import find_unavailable_program

GAP = "…"
ADDRESS = re.compile(r"\w+://(?!localhost\b|127\.0\.0\.1\b)\S+|[\w.+-]+@[\w-]+\.[a-z]\S*|\bwww\.\S+")
IDENTIFIER = re.compile(r"[\w-]*\d{3}[\w-]*")
_PATH = re.compile(r"(?<![\w.~-])[\w.~-]*(?:[/\\][\w.~-]+)*[/\\](?=[\w.])")
_NUMBER = re.compile(r"(?<![\w.])\d+(?:\.\d+)*")
_WORD = re.compile(r"[^\W\d_]+")
_QUOTED = re.compile(r"(?<!\w)['\"`‘“]([^'\"`’”]{1,80})['\"`’”](?!\w)")
_MIN_SHARED_WORDS = 0.7
_MIN_VALUE_CHARACTERS = 3


@dataclass(frozen=True, slots=True)
class Signature:
    """`names` are the words that the error quotes. `program` is the one that couldn't be started, which shells and
    launchers say in many ways."""

    words: frozenset[str]
    names: frozenset[str]
    program: str | None

    def compare(self, other: Signature) -> float:
        """Return 1 for the same error, less for a similar one, and 0 for another."""
        if self.program or other.program:
            return float(self.program == other.program)
        if not self.words or (self.names and other.names and self.names.isdisjoint(other.names)):
            return 0

        share = len(self.words & other.words) / len(self.words | other.words)
        return share if share >= _MIN_SHARED_WORDS else 0


def generalize_error(error: str, values: Iterable[str] = ()) -> str:
    """Return an error without the `values` of its call's arguments, and without addresses, folders and numbers.

    >>> generalize_error("src/app/db.py: order A-10293 has 2 open claims")
    'db.py: order … has … open claims'
    """
    error = ADDRESS.sub(GAP, " ".join(error.split()))
    for value in sorted(values, key=len, reverse=True):
        if len(value) >= _MIN_VALUE_CHARACTERS and value in error:
            error = re.sub(rf"(?<!\w){re.escape(value)}(?!\w)", GAP, error)

    error = _PATH.sub("", error)
    return _NUMBER.sub(GAP, IDENTIFIER.sub(GAP, error))


def read_signature(general_error: str) -> Signature:
    names = " ".join(_QUOTED.findall(general_error))
    return Signature(_find_words(general_error), _find_words(names), find_unavailable_program(general_error))


def list_quoted_names(error: str) -> list[str]:
    return _QUOTED.findall(error)


def _find_words(text: str) -> frozenset[str]:
    return frozenset(_WORD.findall(text.lower()))
