"""Update the tracked items of one owner and domain: read the window, derive, and write what differs."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
import structlog

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import find_linked_memories, read_tracked_items
from engine.memory.lifecycle.batch import WORKER, StepContext, is_temporary
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.store_reads import read_when_ready, wait_for_texts
from engine.memory.lifecycle.tracking.derived_item import DerivedItem
from engine.memory.lifecycle.tracking.progress import Window, find_window, list_lasting_memories, select_unreplaced
from engine.memory.lifecycle.tracking.reconciliation import Reconciler
from engine.memory.lifecycle.tracking.task_endings import select_expiring, select_possible_orders
from engine.memory.lifecycle.tracking.trackers import STATEMENTS, TRACKERS, Tracker
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.memory.lifecycle.tracking.update import Update
from engine.memory.reads.profile_items import STATEMENTS_STATE, find_statements_start
from engine.memory.tracking.turns import Turn
from engine.model.commands import Command, StateInput
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.model.tracked_items import has_expired
from engine.runtime.refusals import RefusedError, describe_bug, describe_for_log
from engine.runtime.turns import InTurns
from engine.text.label_matching import is_ignored_item, read_labels
from memql.compiler import Store

log = structlog.get_logger(__name__)

_MEMORIES_PER_TURN = 400
"""They take about a fifth of a second to read."""
_COMMANDS_PER_TURN, _MAX_ATTEMPTS = 32, 3
_CHANGED_CODES = ("CHANGED", "VERSION_CHANGED", "EXTERNAL_KEY_TAKEN", "ERASED")
"""Refusals because somebody else has written meanwhile."""

type _Concerned = defaultdict[str, list[int]]
"""The versions of the memories that may concern each sort."""


@dataclass(frozen=True, slots=True)
class GroupUpdater:
    """Updates one group. Another may run at once, as for `memql consolidate`: what it has written is refused here."""

    context: StepContext
    reader: TurnReader
    key: GroupKey
    trackers: Sequence[Tracker] = TRACKERS

    def update(self, *, has_backlog: bool = False, reads_all: bool = False) -> InTurns[tuple[StateInput, ...]]:
        """Write the changes, and return the progress to record. With `has_backlog`, reading many older messages again
        is left to the last batch: an import may have its newest conversation first. With `reads_all`, even the
        messages that are up to date are read.

        Raise `RefusedError` if a store or the embedder isn't available."""
        for _ in range(_MAX_ATTEMPTS):
            with self.context.read_view() as view:
                window = find_window(view, self.key, reads_all=reads_all)
            if has_backlog and len(window.versions) > view.limits.consolidation_events + _MEMORIES_PER_TURN:
                break
            position = self.context.state.memory_position
            if (yield from self._apply(window)):
                is_idle = not len(window.versions) and position == self.context.state.memory_position
                if is_idle:  # Most of what is forgotten was no source.
                    return () if window.is_checked else window.progress
                return (yield from self._add_earlier_statements(window))
        return ()

    def _add_earlier_statements(self, window: Window) -> InTurns[tuple[StateInput, ...]]:
        """Derive once the statements of the messages that were tracked without them. Return the progress."""
        if find_statements_start(self.context.tenant.columns, self.key.owner, self.key.domain) is not None:
            return window.progress
        with self.context.read_view() as view:
            whole = find_window(view, self.key, reads_all=True)
        has_earlier = len(whole.versions) > len(window.versions)
        if has_earlier and not (yield from replace(self, trackers=[STATEMENTS])._apply(whole)):
            return window.progress
        start = {STATEMENTS_STATE: max(1, self.context.state.memory_position)}
        return tuple(StateInput(id=each.id, set={**each.set, **start}) for each in window.progress)

    def _apply(self, window: Window) -> InTurns[bool]:
        """Return False if somebody else has written meanwhile."""
        if len(window.versions) > window.new_count + 1 or window.has_changes:
            self.reader.clear()
        try:
            commands = yield from self._plan(window)
        except RefusedError:
            raise
        except Exception as error:  # A bug must cost neither the memory of a message nor all later updates.
            log.error("items not tracked", **describe_bug(error))
            return True
        is_complete = True
        for number, command in enumerate(commands, 1):
            is_complete &= self._write(command)
            if number % _COMMANDS_PER_TURN == 0:
                yield
        return is_complete

    def _plan(self, window: Window) -> InTurns[list[Command]]:
        vectors: list[Store] = ["vectors"] if self.context.embedder else []
        concerned: _Concerned = defaultdict(list)
        for first in range(0, len(window.versions), _MEMORIES_PER_TURN):
            if first:
                yield
            versions = window.versions[first : first + _MEMORIES_PER_TURN]
            yield from read_when_ready(self.context.tenant, vectors, partial(self._sort_turns, versions, concerned))
        if window.changed_series or window.has_new_day or window.has_new_calls:
            concerned.setdefault("task", [])
        for tracker in () if window.is_checked else self.trackers:
            concerned.setdefault(tracker.sort, [])
        if not (concerned or window.has_changes):
            return []
        return (yield from read_when_ready(self.context.tenant, vectors, partial(self._derive, window, concerned)))

    def _sort_turns(self, versions: Numbers, concerned: _Concerned, view: ReadView) -> None:
        with self.reader.use(view, self.key, partial(wait_for_texts, self.context.tenant)):
            for turn in self.reader.read(versions):
                for tracker in self.trackers:
                    if tracker.concerns(turn, self.reader.model):
                        concerned[tracker.sort].append(self.reader.read_memory(turn).dense)

    def _derive(self, window: Window, concerned: _Concerned, view: ReadView) -> list[Command]:
        with self.reader.use(view, self.key, partial(wait_for_texts, self.context.tenant)):
            return list(self._plan_commands(view, window, concerned))

    def _plan_commands(self, view: ReadView, window: Window, concerned: _Concerned) -> Iterator[Command]:
        column, stored = view.scope.columns.column, read_tracked_items(view, self.key.owner)
        start = int(column("valid_from")[window.versions[0]]) if len(window.versions) else view.now
        unchanged = set(column("root")[np.setdiff1d(list_lasting_memories(view, self.key), window.versions)].tolist())
        for tracker in (each for each in self.trackers if each.sort in concerned or window.has_changes):
            turns = self._group_turns(self.reader.read(np.array(concerned.get(tracker.sort, ()), np.int64)))
            items = _group_items([item for item in stored.get(tracker.sort, ()) if item.domain == self.key.domain])
            for speaker in sorted(turns.keys() | items.keys()):
                own = items.get(speaker, ())
                memories = find_linked_memories(view, own)
                own_turns = turns.get(speaker, ())
                update = Update(view, self.reader, speaker, start, window.today, unchanged, own_turns, own, memories)
                affected = _select_affected(tracker, update, window)
                if affected or update.turns:
                    selected = update.add_siblings([*affected, *tracker.select(update)])
                    results = list(tracker.derive(update, selected))
                    derived = [
                        each for each in results if isinstance(each, DerivedItem) and not _is_ignored(view, each)
                    ]
                    yield from Reconciler(view, self.key, speaker).plan_changes(derived, selected)
                    yield from (each for each in results if isinstance(each, Command))

    def _group_turns(self, turns: Sequence[Turn]) -> Mapping[str, Sequence[Turn]]:
        groups: defaultdict[str, list[Turn]] = defaultdict(list)
        for turn in turns:
            groups[self.reader.find_speaker(turn)].append(turn)
        return groups

    def _write(self, command: Command) -> bool:
        """Return False if the command has to be planned again, since something that it depends on has changed."""
        result, state = self.context.tenant.write_sync(command, WORKER), self.context.state
        if isinstance(result, Receipt):
            state.memory_position = max(state.memory_position, result.position)
            return True
        if is_temporary(result):
            raise RefusedError(result)
        if result.problems[0].code in _CHANGED_CODES:
            return False
        log.warning("tracked item not written", problem=describe_for_log(result))
        return True


def _select_affected(tracker: Tracker, update: Update, window: Window) -> list[ItemState]:
    """Return the stored items that may change even if no new message concerns them."""
    stored = update.stored
    if not window.is_checked and tracker.sort != "thread":
        return list(stored)

    affected = [item for item in stored if not update.earlier.issuperset(update.memories.get(item.root, ()))]
    affected += (item for item in stored if item.root in window.changed_series)
    if window.has_changes:
        affected += select_unreplaced(update.view, stored)
        affected += filter(has_expired, stored)  # The last messages may be gone.
    if tracker.sort == "task" and (window.has_new_day or window.has_changes):
        affected += select_expiring(update)
    if tracker.sort == "task" and window.has_new_calls:
        affected += select_possible_orders(update)
    return affected


def _is_ignored(view: ReadView, item: DerivedItem) -> bool:
    names, first = view.catalog.settings.ignored_labels, item.sources[0]
    span = first.start, first.end
    return bool(names) and is_ignored_item(item.sort, item.properties, first.turn.text, span, read_labels(names))


def _group_items(items: Sequence[ItemState]) -> Mapping[str, Sequence[ItemState]]:
    groups: defaultdict[str, list[ItemState]] = defaultdict(list)
    for item in items:
        groups[str(item.properties.get("speaker") or "")].append(item)
    return groups
