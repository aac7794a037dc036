"""How far a language model has read each stream, by state values of the stream that are dense ids of its events.

- The events after `facts_read`, up to `consolidated`, are **waiting**: the worker will read them.
- Those after `unread_after`, up to `unread_through`, are **unread**: they were consolidated without a model, and only a
  backfill reads them. In a stream without `facts_read`, this range ends at `consolidated`.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence, Set
from itertools import groupby

import numpy as np

from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.database.projections.columns.visibility import Scope
from engine.model.references import DOMAINS
from engine.text.gazetteer import ORGANIZATION

Ranges = Mapping[int, tuple[int, int]]
"""By the root of a stream, the dense id after which some events begin, and the one with which they end."""


def read_state(columns: Columns, name: str, stream: int) -> int:
    return int(columns.state.get(name, {}).get(stream, 0))


def find_waiting_ranges(columns: Columns) -> Ranges:
    ends, starts = dict(columns.state.get("consolidated", {})), dict(columns.state.get("facts_read", {}))
    return {root: (int(after), int(ends[root])) for root, after in starts.items() if after < ends.get(root, 0)}


def find_unread_ranges(columns: Columns) -> Ranges:
    streams = columns.remove_copies(np.array(list(columns.state.get("consolidated", {})), np.int64))
    ranges = ((root, _find_unread_range(columns, root)) for root in streams.tolist())
    return {root: (after, end) for root, (after, end) in ranges if after < end}


def _find_unread_range(columns: Columns, stream: int) -> tuple[int, int]:
    end = "unread_through" if stream in columns.state.get("facts_read", {}) else "consolidated"
    return read_state(columns, "unread_after", stream), read_state(columns, end, stream)


def group_by_owner(columns: Columns, ranges: Ranges) -> Mapping[str, Ranges]:
    groups: defaultdict[str, dict[int, tuple[int, int]]] = defaultdict(dict)
    for stream, owner in zip(ranges, columns.column("owner")[list(ranges)].tolist(), strict=True):
        groups[columns.names[owner]][stream] = ranges[stream]
    return dict(groups)


def split_segments(columns: Columns, events: Iterable[int]) -> list[list[int]]:
    """Divide the ascending dense ids of events into segments, in the order of their first events.

    A segment is a series of one owner's events in one stream, with none of that owner's other events between them. The
    worker and a backfill alike write each before they read the owner's next one, so a call of the language model sees
    the same findings whenever it is made.
    """
    owners, streams = columns.column("owner"), columns.column("stream")
    return sorted(list(segment) for _, segment in groupby(sorted(events, key=owners.item), key=streams.item))


def group_documents(columns: Columns, segments: Sequence[list[int]]) -> list[list[list[int]]]:
    """Divide the segments of one owner into those that are read together: documents in a row, or else a single one."""
    groups: list[list[list[int]]] = []
    for are_sections, own in groupby(segments, lambda each: bool(columns.are_put_sections(np.array(each)).all())):
        members = list(own)
        groups += [members] if are_sections else [[segment] for segment in members]
    return groups


def find_lock_keys(columns: Columns, items: Iterable[int]) -> Set[Hashable]:
    """Return the keys of `model_locks` for reading these events or streams: their owners, and the organization for
    those in its domain. Two owners who named the same new entity of the organization at once would each create it."""
    rows = list(items)
    keys: set[Hashable] = {("owner", code) for code in columns.column("owner")[rows].tolist()}
    return keys | {ORGANIZATION} if DOMAINS.index(ORGANIZATION) in columns.column("domain")[rows] else keys


def list_events(scope: Scope, ranges: Ranges) -> Numbers:
    """Return the visible events in these ranges, in the order of their recording."""
    if not ranges:
        return np.empty(0, np.int64)
    column, streams = scope.columns.column, sorted(ranges)
    versions = scope.columns.by_stream.find(streams, scope.count)
    versions = versions[column("kind")[versions] == scope.columns.codes.get("Event", -1)]
    starts, ends = np.array([ranges[each] for each in streams])[np.searchsorted(streams, column("stream")[versions])].T
    versions = versions[(starts < versions) & (versions <= ends)]
    is_visible: Mask = scope.visible_versions(column("root")[versions]) == versions
    visible: Numbers = np.sort(versions[is_visible])
    return visible


def is_read(columns: Columns, event: int) -> bool:
    """Return whether the event with this dense id is consolidated, and neither waiting nor unread."""
    stream = int(columns.column("stream")[event])
    after, end = _find_unread_range(columns, stream)
    return event <= columns.state.get("facts_read", {}).get(stream, after) and not after < event <= end


def plan_waiting(columns: Columns, stream: int, first: int) -> dict[str, int]:
    """Return the state values by which the events of a stream wait for the model, from `first` on."""
    if stream in columns.state.get("facts_read", {}):
        return {"facts_read": first - 1} if read_state(columns, "facts_read", stream) >= first else {}
    end = read_state(columns, "consolidated", stream)
    return ({"unread_through": end} if end else {}) | {"facts_read": first - 1}


def plan_unread(columns: Columns, stream: int, last: int) -> dict[str, int]:
    """Return the state values of a stream that is consolidated up to `last` without a model."""
    if stream not in columns.state.get("facts_read", {}):
        return {}
    (after, end), progress = _find_unread_range(columns, stream), read_state(columns, "facts_read", stream)
    after = min(after, progress) if after < end else progress
    return {"unread_after": after, "unread_through": last, "facts_read": last}


def plan_read(scope: Scope, stream: int, events: Sequence[int]) -> dict[str, int]:
    """Return the state values after the model has read consecutive events. No value passes an earlier event that is
    yet to be read, as after a change of labels during the call."""
    after, end = _find_unread_range(scope.columns, stream)
    cursors = {"unread_after": after} if after < end else {}
    if stream in scope.columns.state.get("facts_read", {}):
        cursors["facts_read"] = read_state(scope.columns, "facts_read", stream)
    return {
        name: events[-1]
        for name, cursor in cursors.items()
        if cursor < events[-1] and not len(list_events(scope, {stream: (cursor, events[0] - 1)}))
    }
