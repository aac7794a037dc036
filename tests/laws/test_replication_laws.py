"""Copies of journals. One that follows the log of another has the same records and the same index, byte by byte. One
that is made from an export has the same changes, and its own export has the same lines."""

import sqlite3
import tempfile
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from engine.database.journal.journal import Journal
from engine.database.journal.recovery import JournalDamage, open_journal, rebuild_index, verify_journal
from engine.database.journal.replication import follow_log
from engine.limits import Limits
from engine.model.commands import CommandRequest, Embedding, RecordVectors, VectorInput
from engine.model.record_format import Receipt, Record, decode_record
from tests.harness.example_counts import count_examples
from tests.harness.journal_copies import export, open_copy
from tests.harness.ledger import Ledger, SteppingClock
from tests.harness.stored_kinds import write_requests
from tests.harness.worlds.commands import ADMIN, STEPS, CommandGenerator, Step

TABLES = (
    "meta",
    "records",
    "ids",
    "items",
    "relations",
    "codes",
    "keys",
    "externals",
    "names",
    "declarations",
    "state",
)


def laws(examples: int) -> settings:
    return settings(
        max_examples=count_examples(examples), deadline=None, print_blob=True,
        suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
    )  # fmt: skip


def read_tables(db: sqlite3.Connection) -> dict[str, list[object]]:
    return {table: sorted(db.execute(f"SELECT * FROM {table}").fetchall(), key=repr) for table in TABLES}


def write_groups(ledger: Ledger, steps: list[Step], group_length: int) -> Iterator[int]:
    """Write the commands of these steps, several in one transaction. Yield the position after each."""
    world = CommandGenerator()
    for start in range(0, len(steps), group_length):
        commands = [world.create_command(step) for step in steps[start : start + group_length]]
        requests = [CommandRequest(*command, f"k{start + n}" if n % 2 else None) for n, command in enumerate(commands)]
        for (command, _), result in zip(commands, write_requests(ledger.committer, requests), strict=True):
            if isinstance(result, Receipt):
                world.add_ids(command, result.ids)
        yield ledger.journal.position


@laws(40)
@given(STEPS, st.integers(1, 7), st.integers(1, 5))
@example([(0, 0, 1, 0), (92, 0, 0, 0), (0, 0, 2, 3)], 1, 1)
def test_following_journal_equals_that_of_the_writer(steps: list[Step], group_length: int, reads: int) -> None:
    """Also after erasures, however the records are grouped, and however far behind the follower is each time. A
    follower never sees an author's name that was erased before, so it numbers the names as a rebuilt index does."""
    with tempfile.TemporaryDirectory() as folder:
        for name in ("writer", "follower"):
            (Path(folder) / name).mkdir()
        ledger = Ledger(Path(folder) / "writer", SteppingClock(), Limits())
        follower = open_journal(Path(folder) / "follower", SteppingClock(), ledger.journal.uid)
        assert not isinstance(follower, JournalDamage)
        journal: Journal = follower[0]
        with closing(ledger.journal), closing(journal):
            positions = [0, *write_groups(ledger, steps, group_length)]
            for after, position in pairwise([*positions[::reads], positions[-1]]):
                follow_log(journal, ledger.journal.read_records(after, position - after))
            tables, expected = read_tables(journal.db), read_tables(ledger.journal.db)
        if any(name == "" for *_, name in expected["codes"]):
            assert verify_journal(Path(folder) / "writer").is_index_valid
            assert rebuild_index(Path(folder) / "writer") is None
            with closing(sqlite3.connect(Path(folder) / "writer" / "journal.db")) as db:
                expected = read_tables(db)
        assert tables == expected
        assert verify_journal(Path(folder) / "follower").is_intact


# Exports


def read_records(journal: Journal) -> list[Record]:
    """Return all records. The ids of a receipt are only needed if the request can be repeated."""
    records = [decode_record(stored_record) for stored_record in journal.read_records(0, 1_000)]
    return [replace(each, ids=each.ids if each.key else ()) for each in records if isinstance(each, Record)]


def add_vectors(ledger: Ledger) -> None:
    """Add vectors to the current versions of some items."""
    embedding = Embedding(model="toy", vector=(0.5, 1.0, 0.25, 3.0))
    items = ledger.index.items(range(1, ledger.columns.count, 3)).values()
    vectors = tuple(VectorInput(id=item.id, dense=item.dense, embedding=embedding) for item in items)
    ledger.committer.write(CommandRequest(RecordVectors(vectors=vectors), ADMIN))


@laws(25)
@given(STEPS)
def test_export_makes_the_same_journal(steps: list[Step]) -> None:
    """Also with erased content, repeated requests, and vectors that were added later."""
    with tempfile.TemporaryDirectory() as folder:
        ledger = Ledger(Path(folder), SteppingClock(), Limits())
        with closing(ledger.journal):
            for _ in write_groups(ledger, steps, 3):
                pass
            plain_lines = export(ledger.journal, ledger.index, vectors=False)
            add_vectors(ledger)
            assert export(ledger.journal, ledger.index, vectors=False) == plain_lines
            records = read_records(ledger.journal)
            lines = export(ledger.journal, ledger.index, vectors=True)
    with open_copy(lines) as (journal, index):
        assert read_records(journal) == records
        assert export(journal, index, vectors=True) == lines
    with open_copy(plain_lines) as (journal, index):
        assert export(journal, index, vectors=False) == plain_lines
