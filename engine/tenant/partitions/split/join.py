"""Join the journals of a partitioned tenant into one without partitions, in the order of time.

Each partition must have all records of the home. Positions are given anew, and records that a split has divided become
one again. A record that has the time of the one before it gets the next microsecond.
"""

import heapq
from array import array
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from itertools import groupby, islice, repeat
from pathlib import Path

from engine.database.journal.catalog_loader import has_mark
from engine.database.journal.item_index import ItemIndex
from engine.memory.lifecycle.runs import ANNOTATED_STATE
from engine.model import events as ev
from engine.model.home_records import COPIER
from engine.model.partitions import SPLIT_COMMAND, Renumbering
from engine.model.record_format import Record
from engine.runtime.clock import Clock
from engine.tenant.partitions.journals import read_index
from engine.tenant.partitions.split.new_journal import NewJournal, read_journal_state, read_records, renumber_state

_MARKS = (ev.TenantPartitioned, ev.RecordCopied, ev.DependentsFollowed)


class JoinedSource:
    """The numbers that the versions, relations and records of one journal have in the joined one."""

    def __init__(self) -> None:
        self.versions, self.last_versions, self.rows = array("q", [0]), array("q", [0]), array("q", [0])
        self.old_positions, self.new_positions = array("q", [0]), array("q", [0])
        self.copied_roots, self.copied_rows = set[int](), set[int]()
        self.numbers = Renumbering(self.versions.__getitem__, self.rows.__getitem__, self._find_position)

    def _find_position(self, position: int) -> int:
        return position and max(1, self.new_positions[bisect_right(self.old_positions, position) - 1])

    def find_next_position(self, position: int) -> int | None:
        """Return the new position of the first record after an old one; None if there is none."""
        index = bisect_right(self.old_positions, position)
        return self.new_positions[index] if index < len(self.new_positions) else None

    def select_events(self, record: Record) -> Iterator[ev.Event]:
        """Yield the events of a record that the home doesn't have, with their new numbers."""
        for event in record.events:
            match event:
                case ev.ItemRecorded() | ev.ItemRetired() | ev.ItemErased() | ev.VersionsErased() | ev.VectorRecorded():
                    yield from () if event.root in self.copied_roots else [self.numbers.apply(event)]
                case ev.RelationRecorded() | ev.RelationRetired():
                    yield from () if event.root in self.copied_rows else [self.numbers.apply(event)]
                case ev.RelationsErased():
                    roots = tuple(root for root in event.roots if root not in self.copied_rows)
                    yield from [self.numbers.apply(replace(event, roots=roots))] if roots else ()
                case ev.StateFolded():  # Outside of its copies, a partition counts how its users use shared items.
                    copies = self.copied_roots if record.is_copy else frozenset[int]()
                    yield from renumber_state(
                        event,
                        self.numbers,
                        self.last_versions.__getitem__,
                        lambda _, root: root not in copies,  # noqa: B023
                    )
                case ev.LossAccepted():  # The new positions have no gap.
                    before = self.new_positions[-1] - 1
                    yield ev.LossAccepted(before, before, tuple(map(self._find_position, event.spoiled)))
                case _ if not (record.is_copy or isinstance(event, _MARKS)):
                    yield self.numbers.apply(event)


def join_journals(directories: Sequence[Path], target: Path, clock: Clock) -> list[JoinedSource]:
    """Write the joined journal to `target`. The home is the first of the directories. Raises `JOURNAL_READ_ERRORS`."""
    sources = [JoinedSource() for _ in directories]
    with ExitStack() as stack:
        indexes = [stack.enter_context(read_index(directory)) for directory in directories]
        is_marked = has_mark(indexes[0])
        journal = stack.enter_context(closing(NewJournal(target, clock.entropy(16), clock, is_marked=is_marked)))
        streams = (zip(repeat(source), read_records(index)) for source, index in zip(sources, indexes, strict=True))
        # No copy is older than its original, and of equal times the home's comes first.
        parts = heapq.merge(*streams, key=lambda part: part[1].recorded_at)
        joiner = _Joiner(journal)
        for _, group in groupby((part for part in parts if part[1].events or part[1].key), _identify_record):
            joiner.add(list(group))
        if events := journal.plan_journal_state(_join_progress(sources, indexes)):
            journal.append(Record(journal.position + 1, journal.recorded_at + 1, COPIER.id, SPLIT_COMMAND, events))
        journal.finish()
    return sources


def _join_progress(sources: Sequence[JoinedSource], indexes: Sequence[ItemIndex]) -> dict[str, float]:
    """Return up to where all journals have annotated the messages that lacked it. The mention worker needs no
    such value: it starts anew, and writes nothing twice."""
    marks = [int(read_journal_state(index).get(ANNOTATED_STATE, 0)) for index in indexes]
    ends = [max(source.last_versions[-1] for source in sources)]
    for source, index, mark in zip(sources, indexes, marks, strict=True):
        rows = index.db.execute(
            "SELECT dense FROM items WHERE dense > ? AND kind = ?", (mark, index.find_code("Event"))
        )
        ends += islice((source.versions[dense] - 1 for (dense,) in rows if dense not in source.copied_roots), 1)
    return {ANNOTATED_STATE: min(ends)} if any(marks) else {}


def _identify_record(part: tuple[JoinedSource, Record]) -> tuple[object, ...]:
    return part[1].recorded_at, part[1].actor, part[1].command, part[1].key


class _Joiner:
    def __init__(self, journal: NewJournal) -> None:
        self._journal, self._version_count, self._row_count = journal, 0, 0

    def add(self, parts: Sequence[tuple[JoinedSource, Record]]) -> None:
        """Add the record that consists of these parts, unless they only repeat an earlier one."""
        journal, first, events = self._journal, parts[0][1], list[ev.Event]()
        new_numbers: dict[tuple[str, int], int] = {}
        for source, record in parts:
            self._number_versions(source, record, new_numbers)
            source.old_positions.append(record.position)
            source.new_positions.append(journal.position + 1)
            own_events = list(source.select_events(record))
            if not own_events:
                del source.old_positions[-1], source.new_positions[-1]
            is_repeatable = ev.StatementExecuted | ev.RecordUndone
            events += [it for it in own_events if not (isinstance(it, is_repeatable) and it in events)]
        # Added vectors get back the order of their versions, in which the store needs the fewest files.
        events.sort(key=lambda event: event.dense if isinstance(event, ev.VectorRecorded) else 0)
        key, request = (b"", b"") if journal.index.find_request(first.key) else (first.key, first.request)
        if events or key:
            recorded_at = max(first.recorded_at, journal.recorded_at + 1)
            position, actor, command = journal.position + 1, first.actor, first.command
            journal.append(Record(position, recorded_at, actor, command, tuple(events), first.ids, key, request))

    def _number_versions(self, source: JoinedSource, record: Record, new_numbers: dict[tuple[str, int], int]) -> None:
        for event in record.events:
            if not isinstance(event, ev.ItemRecorded | ev.RelationRecorded):
                continue
            name = event.id, event.version
            original = record.is_copy and (new_numbers.get(name) or self._journal.index.find_version(*name))
            if isinstance(event, ev.ItemRecorded):
                self._version_count += not original
                source.versions.append(new_numbers.setdefault(name, original or self._version_count))
                source.last_versions.append(max(source.last_versions[-1], source.versions[-1]))
                source.copied_roots.update([event.root] if original else ())
            else:
                self._row_count += not original
                source.rows.append(new_numbers.setdefault(name, original or self._row_count))
                source.copied_rows.update([event.root] if original else ())
