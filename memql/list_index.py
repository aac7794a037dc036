"""Hash indexes of the long lists in which a query looks for many values, so that `f.id IN $ids` takes linear time."""

import math
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain

from memql.functions.function import measure_value
from memql.step_counter import StepCounter
from memql.types.comparison import Truth, as_time, group_key, is_equal
from memql.types.graph_values import Datum

MIN_INDEXED_MEMBERS = 32
_SCANS_BEFORE_INDEX = 2
"""An index costs several scans, and many lists are searched only once."""
_MAX_LISTS = 8


class ListIndex:
    """Finds the members of one list that equal a value. `is_equal` still decides: the index only selects candidates.

    >>> index = ListIndex([1, "a", None])
    >>> index.contains(1.0), index.contains("b"), index.find("a")
    (True, None, 1)
    """

    def __init__(self, members: Sequence[Datum]) -> None:
        self._members = members
        self._places: defaultdict[object, list[int]] = defaultdict(list)
        self._has_null = False
        self._incomplete: list[int] = []
        """The places of lists and maps with a null in them, which makes a comparison null unless the rest differs."""
        for place, member in enumerate(members):
            if member is None:
                self._has_null = True
            elif _contains_null(member):
                self._incomplete.append(place)
            else:
                self._places[_create_key(member)].append(place)

    def contains(self, value: Datum) -> Truth:
        """Return the result of `value IN members`."""
        if value is None:
            return None if self._members else False
        result: Truth = None if self._has_null else False
        for place in self._list_candidates(value):
            equality = is_equal(value, self._members[place])
            if equality:
                return True
            if equality is None:
                result = None
        return result

    def find(self, value: Datum) -> int:
        """Return the place of the first member that equals the value, or -1."""
        return next((place for place in self._list_candidates(value) if is_equal(value, self._members[place])), -1)

    def count_scanned(self, value: Datum) -> int:
        """Return with how many members a value is compared because of nulls, which no hash can select."""
        if not isinstance(value, list | dict):
            return 0
        return len(self._members if _contains_null(value) else self._incomplete)

    def _list_candidates(self, value: Datum) -> Iterable[int]:
        if not isinstance(value, list | dict):
            return self._places.get(_create_key(value), ())
        if _contains_null(value):
            return range(len(self._members))
        return chain(self._places.get(_create_key(value), ()), self._incomplete)


class RecentLists:
    """The long lists that a query has searched last. No list is changed in place, so identity tells them apart."""

    def __init__(self, steps: StepCounter) -> None:
        self._steps = steps
        self._entries: dict[int, tuple[list[Datum], int, ListIndex | None]] = {}

    def find_index(self, members: Datum, value: Datum) -> ListIndex | None:
        """Return the index in which to look for a value, or None to scan the list. Count the steps of either."""
        self._steps.count_argument(value)
        if type(members) is not list or len(members) < MIN_INDEXED_MEMBERS:
            return None
        _, scans, index = self._entries.pop(id(members), (members, 0, None))
        if index is None and scans >= _SCANS_BEFORE_INDEX:
            # Only nested lists can be larger than their memory, and only these have a limit when they are scanned.
            is_nested = not {list, dict}.isdisjoint(map(type, members))
            self._steps.count_comparison(measure_value(members) if is_nested else len(members))
            index = ListIndex(members)

        # The entry holds the list, so that no other gets its identity.
        self._entries[id(members)] = members, scans + 1, index
        if len(self._entries) > _MAX_LISTS:
            del self._entries[next(iter(self._entries))]

        if index is None:
            self._steps.count_argument(members)
        else:
            self._steps.count_comparison(measure_value(value) + index.count_scanned(value))
        return index


def _create_key(value: Datum) -> object:
    """Return a key that equal values share. A string equals the time that it spells."""
    if type(value) is int:
        return value
    if isinstance(value, list):
        return tuple(map(_create_key, value))
    if isinstance(value, dict):
        return frozenset((name, _create_key(member)) for name, member in value.items())
    if isinstance(value, float) and math.isnan(value):
        return object()  # It equals nothing.
    return group_key(as_time(value))


def _contains_null(value: Datum) -> bool:
    if isinstance(value, list | dict):
        return any(map(_contains_null, value.values() if isinstance(value, dict) else value))
    return value is None
