"""Relations that are stored by column behave like those that have a structure, a frame and index rows each.

The same history is written twice, once without runs. Each copy of the journal with runs must have the same relations.
"""

import random
import sqlite3
from contextlib import closing
from dataclasses import replace

import pytest

from engine.database.journal import relation_blocks
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.provenance import read_creations, read_endings
from engine.database.journal.recovery import open_journal, rebuild_index, verify_journal
from engine.database.journal.replication import follow_log
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.model import record_format
from engine.model.commands import EraseItem, EventInput, RecordEvents, Undo
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.partitions.journals import read_index
from tests.harness.example_counts import list_seeds
from tests.harness.files import find_in_files
from tests.harness.journal_copies import export, open_copy
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, BO
from tests.harness.worlds.law_tenant import check_opening, open_tenant

pytestmark = pytest.mark.slow

PORTS = (
    "UNWIND range(0, 199) AS i CREATE (:Port {id: i, domain: CASE i % 3 WHEN 0 THEN 'user' ELSE 'organization' END})"
)
ENDS = "UNWIND range($k, $k + $n - 1) AS i MATCH (a:Port {id: i % 200}), (b:Port {id: i / 40})"
LOADS = (
    f"{ENDS} CREATE (a)-[:ROUTE]->(b)",
    f"{ENDS} CREATE (a)-[:ROUTE {{weight: (i % 3) * -0.5, day: date('2026-03-14'), big: 4611686018427387905}}]->(b)",
    f"{ENDS} CREATE (a)-[:ROUTE {{note: CASE i WHEN $k THEN 'rare' END}}]->(:Buoy)<-[:MARKS]-(b)",
    f"{ENDS} MERGE (a)-[r:FERRY]->(b) SET r.seen = $k",
)
CHANGES = (
    "MATCH (:Port {id: $k})-[r]->() SET r.note = 'changed'",
    "MATCH (:Port {id: $k})-[r]->() DELETE r",
    "MATCH (p:Port {id: $k}) DETACH DELETE p",
)
READS = (
    "MATCH (a)-[r]->(b) RETURN a.id, type(r), properties(r), b.id",
    "MATCH ()-[r:ROUTE]->() RETURN r.note, count(*), sum(r.weight), max(r.big), min(r.day) ORDER BY r.note",
)


def ask(tenant, text, **parameters):
    return unwrap(run(tenant, text, parameters, ADA)).rows


def erase_port(tenant, number):
    for (id_,) in ask(tenant, "MATCH (p:Port {id: $k}) RETURN id(p)", k=number):
        unwrap(tenant.write_sync(EraseItem(id=id_), ADMIN))


def read_relations(index):
    """Return all versions with their provenance, after checking that their ids lead to them."""
    states = list(index.relations(range(index.last_numbers()[1] + 2)).values())
    newest = {state.id: state for state in states}
    assert all(index.relation(id_) == state for id_, state in newest.items())
    assert index.find_numbers(newest) == {id_: (state.root, state.row) for id_, state in newest.items()}

    changes = (read_creations(index.db, states), read_endings(index.db, states))
    causes = [{row: (change.position, change.actor, change.reason) for row, change in part.items()} for part in changes]
    return [repr(replace(state, id="", valid_from=0, recorded_at=0, retired_at=0)) for state in states], causes


def write_history(tenant, seed):
    """Return what users read afterwards."""
    rng = random.Random(seed)
    ask(tenant, PORTS)
    for text, count in zip(rng.sample(LOADS, 4), rng.sample((32, 65, 130, 1_060), 4), strict=True):
        first = rng.randrange(40, 200)
        ask(tenant, text, k=first, n=count)
        ask(tenant, rng.choice(CHANGES), k=first + 1)
        if rng.random() < 0.5:
            tenant.write_sync(Undo(position=tenant.position), ADA)
        erase_port(tenant, first)
    ask(tenant, LOADS[0], k=0, n=70)
    unwrap(tenant.write_sync(Undo(position=tenant.position), ADA))

    return [
        unwrap(run(tenant, text, {}, principal, ReadOptions(as_of=position))).rows
        for text in READS
        for principal in (ADA, BO)
        for position in (tenant.position // 2, None)
    ]


@pytest.mark.parametrize("seed", list_seeds(3))
def test_runs_equal_single_relations(tmp_path, monkeypatch, seed):
    for name in ("single", "runs", "follower"):
        (tmp_path / name).mkdir()
    with monkeypatch.context() as patch, open_tenant(tmp_path / "single") as tenant:
        patch.setattr(record_format, "MIN_RUN_ROWS", 10**9)
        expected_rows = write_history(tenant, seed)
    with read_index(tmp_path / "single") as index:
        assert not relation_blocks.count_block_rows(index.db)
        expected = read_relations(index)

    directory = tmp_path / "runs"
    with open_tenant(directory) as tenant:
        assert write_history(tenant, seed) == expected_rows
        tenant.checkpoint_writer.write()
        with tenant.journal.read_connection() as db:
            assert relation_blocks.count_block_rows(db)
            assert read_relations(ItemIndex(db)) == expected
            lines = export(tenant.journal, ItemIndex(db), vectors=False)

        follower, index = open_journal(tmp_path / "follower", SystemClock(), tenant.journal.uid)
        with closing(follower):
            follow_log(follower, tenant.journal.read_records(0, 1_000))
            assert read_relations(index) == expected

    with open_copy(lines) as (_, index):
        assert read_relations(index) == expected
    verification = verify_journal(directory)
    assert (verification.is_intact, verification.is_index_valid) == (True, True)
    assert check_opening(directory)
    assert rebuild_index(directory) is None
    with read_index(directory) as index:
        assert read_relations(index) == expected


@pytest.fixture
def tenant(tmp_path):
    """A tenant with three blocks."""
    with open_tenant(tmp_path) as new_tenant:
        ask(new_tenant, PORTS)
        ask(new_tenant, f"{ENDS} CREATE (a)-[:ROUTE {{note: 'Quillon' + toString(i)}}]->(b)", k=100, n=96)
        yield new_tenant


def test_an_erased_relation_is_in_no_file_and_its_neighbours_stay(tenant, tmp_path):
    ask(tenant, f"{ENDS} WHERE 'Zorblat' <> '' CREATE (a)-[:FERRY]->(b)", k=100, n=64)
    assert find_in_files(tmp_path, "Quillon140")
    assert find_in_files(tmp_path, "Zorblat")

    erase_port(tenant, 140)
    wait_until(lambda: not find_in_files(tmp_path, "Quillon140") and not find_in_files(tmp_path, "Zorblat"))
    assert ask(tenant, "MATCH ()-[r]->() RETURN count(r), count(r.note)") == [(158, 95)]


def test_a_type_outlives_an_erased_author_of_the_same_name(tenant):
    message = RecordEvents(stream="s", events=(EventInput(content="Hello", author="ROUTE"),))
    unwrap(tenant.write_sync(message, ADA))
    unwrap(tenant.write_sync(EraseItem(author="ROUTE"), ADA))
    with tenant.journal.read_connection() as db:
        assert ItemIndex(db).relations([1])[1].kind == "ROUTE"
    assert ask(tenant, "MATCH ()-[r:ROUTE]->() RETURN count(r)") == [(96,)]


@pytest.mark.parametrize("method", ["relations", "relation", "find_numbers"])
def test_a_reader_finds_a_relation_whose_block_is_unpacked_meanwhile(tenant, monkeypatch, method):
    ((id_,),) = ask(tenant, "MATCH (:Port {id: 100})-[r]->() RETURN id(r)")

    def unpack_first(_):
        monkeypatch.undo()
        ask(tenant, CHANGES[1], k=101)
        return True

    monkeypatch.setattr(relation_blocks, "_has_table", unpack_first)
    with tenant.journal.read_connection() as db:
        assert getattr(ItemIndex(db), method)({"relations": [1], "relation": id_, "find_numbers": [id_]}[method])
        assert relation_blocks.count_block_rows(db) == 64


@pytest.mark.parametrize(
    "damage",
    [
        "UPDATE relation_blocks SET body = CAST(replace(body, 'Quillon140', 'Quillon999') AS BLOB)",
        "UPDATE relation_blocks SET stem = 'rel_0' WHERE first_row = 33",
        "UPDATE relation_blocks SET first_row = 34 WHERE first_row = 33",
        "DELETE FROM relation_blocks WHERE first_row = 33",
    ],
)
def test_a_damaged_block_is_noticed_and_rebuilt(tenant, tmp_path, damage):
    rows = ask(tenant, READS[0])
    tenant.close()
    with closing(sqlite3.connect(tmp_path / "journal.db")) as db:
        db.executescript(damage)
        with pytest.raises(JournalError):
            Adjacency(ItemIndex(db), tenant.columns, tenant.position)

    assert not verify_journal(tmp_path).is_index_valid
    with open_tenant(tmp_path) as reopened:
        assert ask(reopened, READS[0]) == rows
