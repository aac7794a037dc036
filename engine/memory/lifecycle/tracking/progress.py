"""Find from which message on the tracked items of an owner and domain have to be derived again.

A group is up to date to the highest `tracked_position` of its streams. All else follows from the columns, so nothing
is lost in a crash, and data without this state simply begins at 0.
"""

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Columns, Numbers
from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import find_linked_memories
from engine.memory.lifecycle.insights.groups import GroupKey, number_groups
from engine.memory.lifecycle.tracking.stored_readings import find_read_memories
from engine.model.commands import StateInput
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.model.tracked_items import TRACKED_KINDS, is_tracked, read_sort
from engine.text.time_expressions import DAY
from memql.catalog.kinds import CALL_KIND, POSSIBLY_OUTDATED_BY
from memql.types.values import FOREVER

POSITION_STATE = "tracked_position"
CHECKED_STATE = "guesses_checked"
MIN_LATER_MESSAGES = 10


@dataclass(frozen=True, slots=True)
class Window:
    """The memories that have to be read, as versions in the order in which they were said. `new_count` of them were
    recorded since the last update. `has_changes`: earlier ones were corrected, forgotten, erased or restored,
    or read by a language model. `changed_series` are the roots of the repeating tasks that have got a new version.
    `progress` records that the group is up to date.

    `today` is the start of the day in UTC that the group's messages have reached. `has_new_day`: tasks may have expired
    since the last update. `has_new_calls`: the agent may have carried one out. `is_checked` is false if the stored
    items are from before the classifier of assertions."""

    versions: Numbers
    new_count: int
    has_changes: bool
    changed_series: frozenset[int]
    progress: tuple[StateInput, ...]
    today: int
    has_new_day: bool
    has_new_calls: bool
    is_checked: bool


def find_window(view: ReadView, key: GroupKey, *, reads_all: bool = False) -> Window:
    """Return the window of a group in a view that has all valid times."""
    column, memories = view.scope.columns.column, _list_all_versions(view, key, "Memory")
    streams, positions = np.unique(column("stream")[memories]), view.scope.columns.state.get(POSITION_STATE, {})
    position = 0 if reads_all else int(max((positions.get(stream, 0) for stream in streams.tolist()), default=0))
    current, items = _select_lasting(view, memories), _list_all_versions(view, key, *TRACKED_KINDS)
    new = current[column("born")[current] > position]
    # An item is also erased with a source that was forgotten long before.
    erased_items = items[column("erased")[items]]
    ends = column("died")[np.concatenate([memories, erased_items])]
    ends = ends[(ends > position) & (ends <= view.position)]
    affected = _find_affected_items(view, items, ends, current) if len(ends) else new[:0]
    read = current[np.isin(column("root")[current], find_read_memories(view, key.owner, position))]
    has_changes = bool(reads_all or len(ends) or len(read) or (column("version")[new] > 1).any())

    times = column("valid_from")
    first_affected_time = times[affected].min(initial=FOREVER)
    is_later = times[current] >= first_affected_time
    later = current[is_later]
    due = np.concatenate([new, read, later])
    versions = _select_from(view, current, due) if len(due) else due
    revised = items[(column("born")[items] > position) & (column("version")[items] > 1)]
    series = frozenset(item.root for item in view.items(revised.tolist()) if "recurrence" in item.properties)

    today = _find_today(view, current)
    has_mark = not view.scope.columns.state.get(CHECKED_STATE, {}).keys().isdisjoint(streams.tolist())
    return Window(
        versions[-view.limits.tracked_memories :],
        len(new),
        has_changes,
        series,
        _mark_progress(view, streams, has_mark=has_mark),
        today,
        has_new_day=today != _find_today(view, current[column("born")[current] <= position]),
        has_new_calls=bool((column("born")[_list_all_versions(view, key, CALL_KIND)] > position).any()),
        is_checked=has_mark or not len(items),
    )


def _find_today(view: ReadView, memories: Numbers) -> int:
    """Return the start of the latest day since which there are `MIN_LATER_MESSAGES`; 0 if there is none. So neither the
    first words after a long absence nor a few wrong dates end all tasks."""
    if len(memories) < MIN_LATER_MESSAGES:
        return 0
    times = np.partition(view.scope.columns.column("valid_from")[memories], -MIN_LATER_MESSAGES)
    return min(int(times[-MIN_LATER_MESSAGES]), view.now) // DAY * DAY


def _select_from(view: ReadView, memories: Numbers, due: Numbers) -> Numbers:
    """Return the memories in order, from the one before the first that is due. That one may be the reply to it, and
    tell what it meant."""
    times = view.scope.columns.column("valid_from")
    earlier = times[memories][times[memories] < times[due].min()]
    ordered = sort_memories(view, memories[times[memories] >= earlier.max()] if len(earlier) else memories)
    return ordered[max(0, int(np.isin(ordered, due).argmax()) - 1) :]


def _mark_progress(view: ReadView, streams: Numbers, *, has_mark: bool) -> tuple[StateInput, ...]:
    versions = view.scope.visible_versions(streams)
    last = view.items(versions[versions > 0][-1:].tolist())
    values = {POSITION_STATE: view.position} | ({} if has_mark else {CHECKED_STATE: 1})
    return tuple(StateInput(id=stream.id, set=values) for stream in last)


def find_unchecked_streams(columns: Columns) -> list[int]:
    """Return a stream of each group whose tracked items are from before the classifier of assertions."""
    streams = columns.column("stream", columns.count)
    is_current = columns.column("died", columns.count) > columns.position
    versions = np.flatnonzero((streams > 0) & is_current)
    versions = versions[columns.are_of_kinds(versions, TRACKED_KINDS)]

    groups, firsts = np.unique(number_groups(columns, versions), return_index=True)
    checked = number_groups(columns, np.array([*columns.state.get(CHECKED_STATE, {})], np.int64))
    unchecked: list[int] = streams[versions[firsts[~np.isin(groups, checked)]]].tolist()
    return unchecked


def list_lasting_memories(view: ReadView, key: GroupKey) -> Numbers:
    """Return the versions of a group's memories that are tracked."""
    return _select_lasting(view, _list_all_versions(view, key, "Memory"))


def _select_lasting(view: ReadView, versions: Numbers) -> Numbers:
    """Leave out what has an end too: a task would outlast it."""
    column = view.scope.columns.column
    is_current = (column("died")[versions] > view.position) & ~column("erased")[versions]
    lasting: Numbers = versions[is_current & (column("valid_to")[versions] == FOREVER)]
    return lasting


def _list_all_versions(view: ReadView, key: GroupKey, *kinds: str) -> Numbers:
    """Return the versions in a group's streams, also those that have ended."""
    scope, columns = view.scope.for_owner(key.owner), view.scope.columns
    versions = scope.list_versions(scope.of_kinds(scope.accessible_mask, *kinds))
    is_included = columns.column("owner")[versions] == columns.codes.get(key.owner, -1)
    is_included &= columns.column("domain")[versions] == DOMAINS.index(key.domain)
    included: Numbers = versions[is_included & (columns.column("stream")[versions] > 0)]
    return included


def select_unreplaced(view: ReadView, items: Iterable[ItemState]) -> list[ItemState]:
    """Return the statements that have ended, although the message that replaced them is gone."""
    ended = [item for item in items if item.valid_to != FOREVER and read_sort(item) == "statement"]
    replaced = set(view.expand([item.root for item in ended], "out", [POSSIBLY_OUTDATED_BY]).origins.tolist())
    return [item for item in ended if item.root not in replaced]


def _find_affected_items(view: ReadView, versions: Numbers, positions: Numbers, memories: Numbers) -> Numbers:
    """Return those versions of tracked items that ended at these positions, or are linked to a memory that isn't among
    the current `memories`."""
    column = view.scope.columns.column
    items = list(filter(is_tracked, view.items(versions[column("died")[versions] > view.position].tolist())))
    links, roots = find_linked_memories(view, items), set(column("root")[memories].tolist())
    stale = [item.dense for item in items if not roots.issuperset(links.get(item.root, ()))]
    stale += (item.dense for item in select_unreplaced(view, items))

    has_ended = np.isin(column("died")[versions], positions)
    ended = versions[has_ended]
    return np.concatenate([ended, np.array(stale, np.int64)])
