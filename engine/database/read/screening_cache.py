"""Remember which characters of each version have a withheld label, so that each text is classified once."""

import threading
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from enum import IntEnum

import numpy as np
from cachetools import LRUCache
from numpy.typing import NDArray

from engine.text.passages import Span

_MAX_LABELLED_TEXTS = 100_000


class Verdict(IntEnum):
    UNSCREENED = 0
    CLEAN = 1
    PARTLY_WITHHELD = 2
    WITHHELD = 3


@dataclass(slots=True)
class Screening:
    """The results for one list of labels. It has no texts: terms are hashes. Writers hold the `lock`."""

    verdicts: NDArray[np.int8] = field(default_factory=lambda: np.zeros(0, np.int8))
    """The `Verdict` of each version."""
    spans: dict[int, Sequence[Span]] = field(default_factory=dict)
    """What is withheld of the versions that aren't clean. For an event, these are characters of its content."""
    telling_terms: defaultdict[tuple[str, bool], dict[int, int]] = field(default_factory=lambda: defaultdict(dict))
    """The terms that would give away something withheld, each with the root of the item that first had it. They are by
    owner, and by whether they are so sure that they count in a person's own words too."""
    echoes: defaultdict[int, set[int]] = field(default_factory=lambda: defaultdict(set))
    """For each of these roots, those of the items that repeat its terms."""
    last_turns: dict[int, tuple[Verdict, frozenset[int]]] = field(default_factory=dict)
    """For each stream whose last message of a person isn't clean, its verdict and its withheld terms."""
    labelled_texts: LRUCache[int, bool] = field(default_factory=lambda: LRUCache(_MAX_LABELLED_TEXTS))
    """Whether the text of a relation has one of the labels, by its hash."""
    lock: threading.Lock = field(default_factory=threading.Lock)


class ScreeningCache:
    """The screening of one tenant. `wait_for_vectors` returns when the vectors up to a position can be read."""

    def __init__(self, wait_for_vectors: Callable[[int], object]) -> None:
        self.wait_for_vectors = wait_for_vectors
        self._entry: tuple[object, Screening] = None, Screening()

    def find(self, key: object) -> Screening:
        """Return the screening, or an empty one if the last call had another key."""
        entry = self._entry
        if entry[0] != key:
            entry = self._entry = key, Screening()
        return entry[1]
