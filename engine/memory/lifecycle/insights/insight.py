"""An insight as it is derived, and the quotations in its text."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from engine.model.local_time import to_local

Category = Literal[
    "theme", "pattern", "change", "contradiction", "question", "summary", "conversation", "procedure", "thread"
]
SUCCESSOR_MARK = "~"
"""Separates the external key of an insight from a number, if an earlier one with the same key has ended."""
ActorLookup = Callable[[int], str]
"""Returns who wrote the record at a position."""


@dataclass(frozen=True, slots=True)
class DerivedInsight:
    """An insight that follows from the data of one owner and domain.

    `key` names it among the insights of its category, and stays the same as data is added. `sources` are the ids of
    items whose words its text repeats: it is erased with any of them. `evidence` has memories with their weights, from
    0 to 1; for a summary, facts. `about` is the id of the entity that it describes. `valid_from` is in
    microseconds; None means from when it is written.
    """

    key: str
    text: str
    confidence: float
    sources: Sequence[str]
    evidence: Mapping[str, float]
    tags: Sequence[str] = ()
    properties: Mapping[str, Any] = field(default_factory=dict)
    about: str | None = None
    valid_from: int | None = None


@dataclass(frozen=True, slots=True)
class Quote:
    """What somebody said, and when, in microseconds. `source` is the id of the item with these words. `memory` is that
    of the memory that quotes it, or None."""

    source: str
    author: str
    time: int
    sentence: str
    memory: str | None = None
    utc_offset: int = 0

    @property
    def day(self) -> str:
        """The speaker's day in words: "14 June 2026"."""
        moment = to_local(self.time, self.utc_offset)
        return f"{moment.day} {moment:%B %Y}"

    def __str__(self) -> str:
        speaker = f"{self.author}, " if self.author else ""
        return f"{speaker}{self.day}: “{self.sentence}”"
