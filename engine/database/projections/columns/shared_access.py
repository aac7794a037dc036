"""What grants and rules let one principal see: the part of a `Scope` that doesn't follow from owners and domains."""

from dataclasses import dataclass, field, replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from memql.types.values import FOREVER


def _create_empty() -> NDArray[np.int64]:
    return np.empty(0, np.int64)


@dataclass(frozen=True, eq=False)
class SharedAccess:
    """Versions by ascending dense id. It is the same object as long as they are the same, so caches use it as a key.

    `granted` are the private versions of other owners that the principal may read: what the grants in force select, and
    the grants that were ever made to it. `withheld` are answers that it would see, but that were given a version which
    it may not read now, and in a view for a language model what is hidden. `owners` have grants in force, of which the
    first ends at `expires_at`. Nothing has changed since the position `since_position` and the time `since_time`.
    """

    granted: NDArray[np.int64] = field(default_factory=_create_empty)
    withheld: NDArray[np.int64] = field(default_factory=_create_empty)
    owners: frozenset[str] = frozenset()
    expires_at: int = FOREVER
    since_position: int = 0
    since_time: int = 0
    nodes: NDArray[np.int64] = field(default_factory=_create_empty)
    """The part of `granted` that it reads by the rules of types."""
    node_owners: frozenset[str] = frozenset()

    @cached_property
    def all_owners(self) -> frozenset[str]:
        return self.owners | self.node_owners if self.owners else self.node_owners

    @cached_property
    def without_grants(self) -> SharedAccess:
        """The access of a read whose results will be changed or exported."""
        return replace(self, granted=self.nodes, owners=frozenset()) if len(self.granted) else self

    def is_equivalent(self, other: SharedAccess) -> bool:
        has_same_versions = np.array_equal(self.granted, other.granted) and np.array_equal(
            self.withheld, other.withheld
        )
        return has_same_versions and (self.owners, self.expires_at) == (other.owners, other.expires_at)


NO_SHARED_ACCESS = SharedAccess()


def isin_sorted(numbers: NDArray[np.int64], ascending: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return which of the numbers are in an ascending array."""
    if len(ascending) < 2:
        return np.equal(numbers, ascending[0]) if len(ascending) else np.zeros(np.shape(numbers), np.bool_)
    is_included: NDArray[np.bool_] = ascending.take(ascending.searchsorted(numbers), mode="clip") == numbers
    return is_included


def unite(*parts: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the distinct dense ids, ascending. For some hundred, `np.unique` takes several times as long."""
    dense_ids = np.concatenate(parts)
    dense_ids.sort()
    is_first = np.ones(len(dense_ids), np.bool_)
    is_first[1:] = dense_ids[1:] != dense_ids[:-1]
    return dense_ids[is_first]
