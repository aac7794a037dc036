"""Write a journal from the records of others, and give state values its numbers."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from itertools import chain
from pathlib import Path

from engine.database.journal.commit_witness import CommitWitness
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import create_journal, insert_records, require_intact
from engine.database.journal.salvage import JOURNAL_FILE, WITNESS_FILE, walk_batches
from engine.database.write.recorded_vectors import VECTOR_POSITION
from engine.memory.lifecycle.runs import ANNOTATED_STATE
from engine.memory.lifecycle.tracking.progress import POSITION_STATE
from engine.memory.reads.profile_items import STATEMENTS_STATE
from engine.model.events import StateFolded
from engine.model.partitions import Renumbering
from engine.model.pleas import OFF_RECORD_STATE
from engine.model.record_format import GENESIS, Record, encode_record
from engine.runtime.clock import Clock
from engine.runtime.durable_files import create_directory
from memql.catalog.kinds import FILLED_STATE, LINKED_STATE, MENTION_STATE

_DENSE_STATE = frozenset(
    {"consolidated", "facts_read", "unread_after", "unread_through", "reread_through", "community", OFF_RECORD_STATE}
)
_POSITION_STATE = frozenset({VECTOR_POSITION, LINKED_STATE, POSITION_STATE, STATEMENTS_STATE, "revised_position"})
_JOURNAL_STATE = (ANNOTATED_STATE, FILLED_STATE, *MENTION_STATE)
"""The progress of a worker through a whole journal, whichever item has these values."""
_FIRST_ITEM = "SELECT dense FROM items WHERE version = 1 AND body IS NOT NULL ORDER BY dense LIMIT 1"
"""The item at which the mention worker looks for them."""
_TRANSACTION_BYTES = 2_000_000


class NewJournal:
    """A journal that is written in one go. It is complete after `finish`. `is_marked` says whether its source has
    the mark in its first record."""

    def __init__(self, directory: Path, uid: bytes, clock: Clock, *, is_marked: bool) -> None:
        create_directory(directory)
        self._is_marked = is_marked
        self._directory, self._uid, self._clock = directory, uid, clock
        self.index = ItemIndex(create_journal(directory / JOURNAL_FILE, uid))
        self.position, self.recorded_at, self._hash, self._pending_bytes = 0, 0, GENESIS, 0
        self.index.db.execute("BEGIN IMMEDIATE")

    def append(self, record: Record) -> None:
        stored = encode_record(record, self._hash, self._clock.entropy, is_marked=self._is_marked)
        if record.events or record.key:
            self.index.apply(record, stored)
        insert_records(self.index.db, [stored])
        self.position, self.recorded_at, self._hash = record.position, record.recorded_at, stored.hash
        self._pending_bytes += len(stored.header) + len(stored.frames)
        if self._pending_bytes > _TRANSACTION_BYTES:
            self.index.db.execute("COMMIT")
            self.index.db.execute("BEGIN IMMEDIATE")
            self._pending_bytes = 0

    def plan_journal_state(self, state: Mapping[str, float]) -> tuple[StateFolded, ...]:
        """Return the events that record what `read_journal_state` returns."""
        holder = self.index.db.execute(_FIRST_ITEM).fetchone()
        values = {name: ((holder[0], float(value)),) for name, value in state.items() if holder}
        return (StateFolded(values, {}),) if values else ()

    def finish(self) -> None:
        self.index.db.execute("COMMIT")
        with closing(CommitWitness(self._directory / WITNESS_FILE, self._uid)) as witness:
            witness.advance(self.position, self.recorded_at, self._hash)

    def close(self) -> None:
        self.index.db.close()


def read_records(index: ItemIndex) -> Iterator[Record]:
    """Yield all records of a journal. Raise `JournalError` at one that is damaged."""
    return (require_intact(entry)[1] for entry in chain.from_iterable(walk_batches(index.db)))


def read_journal_state(index: ItemIndex) -> dict[str, float]:
    """Return how far the workers have gone through a journal. `renumber_state` leaves these values out."""
    query = f"SELECT max(value) FROM state WHERE name = ? AND (? OR root = ({_FIRST_ITEM}))"
    rows = ((it, index.db.execute(query, (index.find_code(it), it == ANNOTATED_STATE))) for it in _JOURNAL_STATE)
    return {name: value for name, row in rows if (value := row.fetchone()[0]) is not None}


def renumber_state(
    event: StateFolded, numbers: Renumbering, last_version: Callable[[int], int], keeps: Callable[[str, int], bool]
) -> list[StateFolded]:
    """Return the values that `keeps` selects by name and root, with new numbers; nothing if there are none. A value may
    mean "up to this version", so `last_version` returns the last one up to it that the new journal has."""

    def convert(name: str, value: float) -> float:
        if name in _DENSE_STATE or name in _POSITION_STATE:
            return float((last_version if name in _DENSE_STATE else numbers.position)(int(value)))
        return value

    def select(values: Mapping[str, Sequence[tuple[int, float]]]) -> dict[str, tuple[tuple[int, float], ...]]:
        selected = {
            name: tuple((numbers.version(root), convert(name, value)) for root, value in pairs if keeps(name, root))
            for name, pairs in values.items()
            if name not in _JOURNAL_STATE
        }
        return {name: pairs for name, pairs in selected.items() if pairs}

    result = StateFolded(select(event.set), select(event.add))
    return [result] if result.set or result.add else []
