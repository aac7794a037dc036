"""What a statement that writes has read, also where it has found nothing.

The operators note their reads here while the statement is drafted. That only keeps their arrays: the work is left to
the committer, which compares them with the records that have come between (`decide/statement_conflicts.py`).
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

Numbers = NDArray[np.int64]
Direction = Literal["out", "in", "any"]

_MAX_UNSORTED = 2**20
"""Numbers that a set keeps with their duplicates. A traversal reaches the same nodes many times."""
_ARRAY_OVERHEAD = 16
"""The memory of an empty array, in numbers."""
_EMPTY = np.empty(0, np.int64)


class NumberSet:
    """A set of integers to which arrays are added in constant time. It is sorted when it is first searched."""

    def __init__(self) -> None:
        self._sorted = _EMPTY
        self._arrays: list[Numbers] = []
        self._singles: set[int] = set()
        self._unsorted_count = 0

    def add(self, number: int) -> None:
        self._singles.add(number)

    def add_all(self, numbers: Numbers) -> None:
        """Add the numbers of an array, which the caller must not change afterwards."""
        self._arrays.append(numbers)
        self._unsorted_count += len(numbers) + _ARRAY_OVERHEAD
        if self._unsorted_count > max(_MAX_UNSORTED, len(self._sorted)):
            self._sort()

    def __contains__(self, number: int) -> bool:
        if number in self._singles:
            return True
        if self._arrays:
            self._sort()

        place = int(self._sorted.searchsorted(number))
        return place < len(self._sorted) and int(self._sorted[place]) == number

    def _sort(self) -> None:
        numbers = np.sort(np.concatenate([self._sorted, *self._arrays]))
        is_first = np.ones(len(numbers), np.bool_)
        is_first[1:] = numbers[1:] != numbers[:-1]

        self._sorted = numbers[is_first]
        self._arrays = []
        self._unsorted_count = 0


class NodeLookup(NamedTuple):
    """Nodes that have all `labels`, or else one of the `kinds` (None: any), and are found by the properties `names`."""

    kinds: frozenset[str] | None = None
    labels: tuple[str, ...] = ()
    names: tuple[str, ...] = ()

    def includes(self, kind: str, labels: Sequence[str]) -> bool:
        """Return whether such a node may be found, whatever its properties are."""
        if self.labels:
            return all(label == kind or label in labels for label in self.labels)
        return self.kinds is None or kind in self.kinds


ANY_NODE = NodeLookup()


class Step(NamedTuple):
    """Relations of some kinds (None: any) in a direction, to the nodes of which a pattern keeps only those of `end`."""

    kinds: frozenset[str] | None
    direction: Direction
    end: NodeLookup = ANY_NODE


class StepReads:
    """Where one step was taken. All nodes are given by their roots."""

    def __init__(self) -> None:
        self.origins = NumberSet()
        """The nodes of which all such relations were read."""
        self.pairs = NumberSet()
        """The origins and ends between which alone they were read: see `pair_roots`."""
        self.ends = NumberSet()
        """The nodes that the relations led to."""
        self.end_keys = NumberSet()
        """The hashes of the keys that these must have, if the step names properties."""
        self.has_all_origins = False


class StatementReads:
    """The reads of one draft. From `first_draft_root` on, roots are those of its own new nodes."""

    def __init__(self, first_draft_root: int) -> None:
        self.first_draft_root = first_draft_root
        self.items = NumberSet()
        """The roots of items that were reached in another way, such as by their ids."""
        self.lookups: defaultdict[NodeLookup, NumberSet] = defaultdict(NumberSet)
        """The hashes of the keys that were looked for. A scan has no names, and needs none."""
        self.steps: defaultdict[Step, StepReads] = defaultdict(StepReads)
        self.is_empty = True
        self.is_across_users = False
        """Whether some of this was read in the nodes of all users."""

    def note_items(self, roots: Numbers) -> None:
        self.is_empty = False
        self.items.add_all(roots)

    def note_lookup(self, lookup: NodeLookup, key_hashes: Numbers = _EMPTY) -> None:
        self.is_empty = False
        self.lookups[lookup].add_all(key_hashes)

    def note_step(self, kinds: Iterable[str] | None, direction: Direction, end: NodeLookup = ANY_NODE) -> StepReads:
        """Return the reads of a step, to which the caller adds where it is taken."""
        self.is_empty = False
        return self.steps[Step(None if kinds is None else frozenset(kinds), direction, end)]

    def note_everything(self) -> None:
        self.note_lookup(ANY_NODE)
        self.note_step(None, "any").has_all_origins = True


def pair_roots(origins: Numbers, ends: Numbers) -> Numbers:
    """Return one number for each origin with its end."""
    return origins.astype(np.int64) << 32 | ends


def pair_root(origin: int, end: int) -> int:
    return origin << 32 | end
