"""Divide the records of a journal without partitions among a home and its partitions.

Every record keeps its position and time in each journal, and is empty in those that get none of its events. So `AS OF`,
undo and the cursors of webhooks mean what they meant. Versions get new dense ids, in their order.
"""

from array import array
from bisect import bisect_right
from collections.abc import Iterator, Set
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from engine.database.backup.workspace import place_journal
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import read_last_record
from engine.database.journal.recovery import ProgressCallback
from engine.database.write.copies.decision import COPIED_STATE
from engine.database.write.recorded_vectors import VECTOR_POSITION
from engine.memory.lifecycle.runs import ANNOTATED_STATE
from engine.model import events as ev
from engine.model.home_records import COPIER
from engine.model.partitions import FURTHER_SPLIT_COMMAND, SPLIT_COMMAND, Renumbering
from engine.model.principal import CONSOLIDATION_ID
from engine.model.record_format import Record
from engine.runtime.clock import Clock
from engine.tenant.partitions.journals import create_uid
from engine.tenant.partitions.split.new_journal import NewJournal, read_journal_state, read_records, renumber_state
from engine.tenant.partitions.split.places import NOWHERE, RUNS, SHARED
from engine.tenant.partitions.split.plan import SplitPlan
from memql.catalog.partitions import HOME, Partition

_ITEM_EVENTS = (ev.ItemRecorded, ev.ItemRetired, ev.ItemErased, ev.VersionsErased, ev.VectorRecorded)


def divide_journal(
    index: ItemIndex, plan: SplitPlan, draft: Path, clock: Clock, progress: ProgressCallback, *, is_joined: bool
) -> int:
    """Write the journals of a draft. Return how many statements have lost their text: one that wrote to several
    journals may quote something that is later erased in only one."""
    (end, last_time, _), dropped_count = read_last_record(index.db), 0
    with ExitStack() as stack:
        targets = [
            stack.enter_context(closing(_Target(plan, each, draft, clock))) for each in plan.partitions.partitions
        ]
        for record in read_records(index):
            places = {place for event in record.events for place in _find_places(plan, event)}
            if (len(places) > 1 or NOWHERE in places) and record.actor != CONSOLIDATION_ID:
                statements = [it for it in record.events if isinstance(it, ev.StatementExecuted) and it.statement]
                dropped_count += len(statements)
                for event in statements:
                    event.statement = event.seed = ""
                    event.now = 0
            for target in targets:
                # A request that changed nothing is found again by its key, wherever it is repeated.
                target.add(record, places - {NOWHERE} or {SHARED})
            progress(record.position, end)
        command = FURTHER_SPLIT_COMMAND if is_joined else SPLIT_COMMAND
        last = Record(end + 1, max(clock.now(), last_time + 1), COPIER.id, command, ())
        state = read_journal_state(index)
        for target in targets:
            target.add_last(last, state)
    return dropped_count


def _find_places(plan: SplitPlan, event: ev.Event) -> Iterator[int]:
    if isinstance(event, _ITEM_EVENTS):
        yield plan.item_places[event.root]
    elif isinstance(event, ev.RelationRecorded | ev.RelationRetired):
        yield plan.row_places[event.root]
    elif isinstance(event, ev.RelationsErased):
        yield from (plan.row_places[root] for root in event.roots)
    elif isinstance(event, ev.StateFolded):
        yield from (plan.item_places[root] for it in (*event.set.values(), *event.add.values()) for root, _ in it)
    elif isinstance(event, (*ev.DECLARATION_EVENTS, ev.LossAccepted)):
        yield SHARED


class _Target(NewJournal):
    """One of the new journals. It remembers the old numbers of what it has: the index of each is its new number."""

    def __init__(self, plan: SplitPlan, partition: Partition, draft: Path, clock: Clock) -> None:
        uid = create_uid(plan.partitions, partition, clock)
        super().__init__(place_journal(draft, partition), uid, clock, is_marked=plan.is_marked)
        self._plan, self._partition = plan, partition
        self._places = {SHARED, RUNS} | (set() if partition == HOME else {partition})
        self._versions, self._rows = array("q"), array("q")
        self._numbers = Renumbering(self._find_version, lambda row: bisect_right(self._rows, row), int)

    def _find_version(self, dense: int) -> int:
        return self._find_last_version(dense) if self._plan.item_places[dense] in self._places else 0

    def _find_last_version(self, dense: int) -> int:
        return bisect_right(self._versions, dense)

    def add(self, record: Record, places: Set[int]) -> None:
        """Add this journal's part of a record, whose events belong to these places."""
        if self._places.isdisjoint(places):
            self._append(Record(record.position, record.recorded_at, COPIER.id, SPLIT_COMMAND, ()), is_copy=False)
            return
        for event in record.events:
            if isinstance(event, ev.ItemRecorded) and self._plan.item_places[event.root] in self._places:
                self._versions.append(event.dense)
            elif isinstance(event, ev.RelationRecorded) and self._plan.row_places[event.root] in self._places:
                self._rows.append(event.row)
        events = tuple(each for event in record.events for each in self._select(event))
        self._append(replace(record, events=events), is_copy=min(places) < 0)

    def add_last(self, record: Record, state: dict[str, float]) -> None:
        """End the journal with the record of the split, from which the copying continues."""
        if ANNOTATED_STATE in state:
            state = state | {ANNOTATED_STATE: self._find_last_version(int(state[ANNOTATED_STATE]))}
        self._append(replace(record, events=self.plan_journal_state(state)), is_copy=True)
        self.finish()

    def _append(self, record: Record, *, is_copy: bool) -> None:
        # With the map in the first record, no restore takes a journal for the whole tenant.
        marks: list[ev.Event] = [] if self.position else [ev.declare_partition(self._plan.partitions, self._partition)]
        marks += [ev.RecordCopied(record.position)] if is_copy and self._partition != HOME else []
        self.append(replace(record, events=(*record.events, *marks)) if marks else record)

    def _select(self, event: ev.Event) -> Iterator[ev.Event]:
        if isinstance(event, ev.StateFolded):
            yield from renumber_state(event, self._numbers, self._find_last_version, self._keeps_state)
        elif isinstance(event, ev.RelationsErased):
            roots = tuple(root for root in event.roots if self._plan.row_places[root] in self._places)
            yield from [self._numbers.apply(replace(event, roots=roots))] if roots else ()
        elif self._places.issuperset(_find_places(self._plan, event)):
            yield self._numbers.apply(event)

    def _keeps_state(self, name: str, root: int) -> bool:
        """The counts of the runs stay at home, so that their sum is the same."""
        place = self._plan.item_places[root]
        if self._partition != HOME and place < 0:
            return place == SHARED and (name in COPIED_STATE or name == VECTOR_POSITION)
        return place in self._places
