"""A section takes little room, and its event and its memory can still be erased and verified one by one."""

import sqlite3
from contextlib import closing

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.record_rows import MAX_CHAINED_FRAMES, pack_record, unpack_record
from engine.database.journal.recovery import verify_journal
from engine.database.journal.salvage import check_records, rebuild_journal
from engine.database.projections.columns import checkpoint, column_writer
from engine.database.projections.columns.array_file import map_arrays
from engine.database.projections.columns.properties import read_properties
from engine.database.projections.texts.documents import open_index
from engine.database.query.queries import run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem
from engine.model.document_commands import PutDocument, SectionInput
from engine.model.erased_content import ErasedContent, erase_frames
from engine.model.record_format import GENESIS, RecordDamage, decode_record, mark_missing_content
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.document_writer import write_documents
from engine.tenant.tenant import Tenant
from tests.harness.example_counts import scale_examples
from tests.harness.files import find_in_files
from tests.harness.waiting import wait_until
from tests.harness.worlds.commands import ADMIN

pytestmark = pytest.mark.slow

TITLE = "The handbook of the harbour master"
SOURCE = "handbooks/harbour/moorings-and-fees.md"
TEXTS = [f'Berth quay{number}x takes "boats" of {number} metres.\n\nIts fee is due monthly.' for number in range(40)]
FIRST_EVENT, FIRST_MEMORY = 2, 3
"""Dense ids, after that of the stream."""


def open_tenant(directory):
    limits = Limits(small_tenant_items=5, graph_gather_ms=1, graph_delay_ms=1)
    return closing(Tenant.open("t", directory, Environment(SystemClock(), limits)))


def put(tenant, texts, key="handbook", headings=("Moorings for visiting boats",)):
    sections = tuple(SectionInput(text=text, headings=headings) for text in texts)
    command = PutDocument(key=key, title=TITLE, source=SOURCE, sections=sections)
    unwrap(*write_documents(tenant, [(command, None)], ADMIN))


def read_items(tenant):
    with tenant.journal.read_connection() as db:
        return ItemIndex(db).items(range(1, tenant.columns.count))


@pytest.fixture
def directory(tmp_path):
    with open_tenant(tmp_path) as tenant:
        put(tenant, TEXTS)
    return tmp_path


@pytest.fixture(scope="module")
def shared_tenant(tmp_path_factory):
    with open_tenant(tmp_path_factory.mktemp("sections")) as tenant:
        put(tenant, TEXTS)
        yield tenant


@pytest.fixture
def db(directory):
    with closing(sqlite3.connect(directory / "journal.db", isolation_level=None)) as db:
        yield db


@pytest.fixture(scope="module")
def record(shared_tenant):
    return shared_tenant.journal.read_records(0, 1)[0]


def test_text_is_whole_once_in_the_records_and_once_in_the_index(db):
    (frames,) = db.execute("SELECT frames FROM records").fetchone()
    bodies = b"".join(body for (body,) in db.execute("SELECT body FROM items"))
    text = rb"Berth quay7x takes \"boats\" of 7 metres.\n\nIts fee is due monthly."
    assert (frames.count(text), bodies.count(text)) == (1, 1)
    assert frames.count(SOURCE.encode()) < len(TEXTS) / 4


def test_derived_files_have_no_copy_of_the_texts(tmp_path, monkeypatch):
    monkeypatch.setattr(column_writer, "MIN_NEW_VERSIONS", 10)
    with open_tenant(tmp_path) as tenant:
        put(tenant, TEXTS)
    assert list((tmp_path / "properties").iterdir())
    copies = [path.name for path in tmp_path.rglob("*") if path.is_file() and b"Its fee is due" in path.read_bytes()]
    assert copies == ["journal.db"]
    assert not list(tmp_path.glob("graph.kuzu*"))

    pattern = "MATCH (m:Memory)-[:DERIVED_FROM]->(e:Event) WHERE m.text CONTAINS 'quay7x' RETURN e.content"
    with open_tenant(tmp_path) as tenant:
        assert list(map(list, unwrap(run(tenant, pattern, {}, ADMIN)).rows)) == [[TEXTS[7]]]
        tenant.rebuild(["graph"])
        wait_until(lambda: tenant.stores.graph.written_position == tenant.position)
        assert list(map(list, unwrap(run(tenant, pattern, {}, ADMIN)).rows)) == [[TEXTS[7]]]


def test_checkpoint_of_small_documents_has_runs_and_the_same_columns(tmp_path, monkeypatch):
    monkeypatch.setattr(checkpoint, "MIN_GROWTH", 10)
    with open_tenant(tmp_path) as tenant:
        for key in "abcd":
            put(tenant, TEXTS, key)
        columns = {name: values.tolist() for name, values in tenant.columns.snapshot().items()}
    metadata, _ = map_arrays(tmp_path / checkpoint.FILE_NAME)
    assert {"items.died", "relations.valid_to"} <= metadata["runs"].keys()

    with open_tenant(tmp_path) as tenant:
        assert {name: values.tolist() for name, values in tenant.columns.snapshot().items()} == columns
    assert (tmp_path / checkpoint.FILE_NAME).exists()


PARTS = st.sampled_from(["a phrase that is long enough", '","', "\n\n", " › ", '"metadata":', "\1", "\2", "\\", "ü"])
TRICKY_TEXTS = st.lists(PARTS, max_size=6).map(lambda parts: "x" + "".join(parts))


@settings(max_examples=scale_examples(60))
@given(st.lists(TRICKY_TEXTS, min_size=1, max_size=4), st.lists(TRICKY_TEXTS, max_size=2), st.uuids())
def test_any_section_is_read_as_it_was_written(shared_tenant, texts, headings, key):
    position = shared_tenant.position
    put(shared_tenant, texts, str(key), tuple(headings))

    for record in map(decode_record, shared_tenant.journal.read_records(position, 9)):
        events = record.item_events
        with shared_tenant.journal.read_connection() as db:
            index = ItemIndex(db)
            items = index.items(event.dense for event in events)
            assert [item.properties for item in items.values()] == [event.properties for event in events]
            assert index.item_ids(items) == {event.dense: event.id for event in events}
            assert len(read_properties(index, events[0].dense, len(events))) == len(events)


@given(st.sets(st.integers(1, 2 * len(TEXTS) + 1)))
def test_record_is_the_same_after_packing_whatever_is_erased(record, erased):
    rest = erase_frames(record, ErasedContent(items=erased))
    assert unpack_record(pack_record(rest)) == rest


@pytest.mark.parametrize("dense", [FIRST_EVENT, FIRST_MEMORY], ids=["event", "memory"])
def test_erasure_leaves_the_other_items_whole_and_no_word_in_a_file(directory, dense):
    with open_tenant(directory) as tenant:
        before = read_items(tenant)
        unwrap(tenant.write_sync(EraseItem(id=before[dense].id), ADMIN))
        after = read_items(tenant)
        assert after[dense].erased
        assert all(after[n].properties == item.properties for n, item in before.items() if not after[n].erased)
        assert {n for n, item in after.items() if item.erased} <= {FIRST_EVENT, FIRST_MEMORY}

        if not after[FIRST_EVENT].erased:
            unwrap(tenant.write_sync(EraseItem(id=before[FIRST_EVENT].id), ADMIN))
        assert tenant.wait_until_purged()

    dictionary = open_index(directory / "text").searcher()  # It counts deleted documents until they are purged.
    assert [bool(dictionary.doc_freq("words", word)) for word in ("quay0x", "quay1x")] == [False, True]
    assert not find_in_files(directory, "quay0x")
    assert find_in_files(directory, "quay1x")
    verification = verify_journal(directory)
    assert verification.is_intact
    assert verification.is_index_valid


def test_event_stays_whole_when_only_the_row_of_its_memory_is_erased(db):
    index = ItemIndex(db)
    event, memory = index.items([FIRST_EVENT, FIRST_MEMORY]).values()
    index._erase_versions(memory, [FIRST_MEMORY])
    assert index.items([FIRST_EVENT]) == {FIRST_EVENT: event}


@pytest.mark.parametrize("body", ["CAST(replace(body, 'quay', 'quaY') AS BLOB)", "NULL", "7"])
def test_damage_to_the_row_of_a_memory_is_reported_for_its_event_and_mended_by_a_rebuild(directory, db, body):
    db.execute(f"UPDATE items SET body = {body} WHERE dense = ?", (FIRST_MEMORY,))
    index = ItemIndex(db)
    for read in (index.items, index.item_ids, lambda _: read_properties(index, FIRST_EVENT, 1)):
        with pytest.raises(JournalError):
            read([FIRST_EVENT])
    db.close()

    rebuild_journal(directory, accept_loss=False)
    with open_tenant(directory) as tenant:
        assert read_items(tenant)[FIRST_EVENT].properties["content"] == TEXTS[0]


@given(st.integers(0, 10**6), st.integers(0, 7))
def test_flipped_bit_in_the_frames_is_detected_or_changes_nothing(record, place, bit):
    *first_columns, frames, hash_ = pack_record(record)
    damaged_frames = bytearray(frames)
    damaged_frames[place % len(frames)] ^= 1 << bit
    unpacked = unpack_record((*first_columns, bytes(damaged_frames), hash_))
    (entry,) = check_records([unpacked], 0, GENESIS)
    assert isinstance(entry, RecordDamage) or unpacked == record


@pytest.mark.parametrize(("word", "max_lost"), [(b"quay0x", 2), (b"Moorings", MAX_CHAINED_FRAMES)])
def test_damage_costs_only_the_frames_that_share_the_bytes(record, word, max_lost):
    *first_columns, frames, hash_ = pack_record(record)
    damaged = unpack_record((*first_columns, frames.replace(word, word.upper(), 1), hash_))
    events = decode_record(mark_missing_content(damaged, drop_damaged=True)).item_events
    assert 0 < sum(event.erased for event in events) <= max_lost
