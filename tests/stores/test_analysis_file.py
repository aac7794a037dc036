"""The file of analyses: it gives what would be computed, follows erasures, and is never needed."""

import shutil
import sqlite3
from contextlib import closing

import numpy as np
import pytest

from engine.database.projections.analysis_file import FILE_NAME, AnalysisKind
from engine.database.read.read_options import ReadOptions
from engine.memory.context import stored_analyses
from engine.memory.context.messages import Message, MessageReader
from engine.memory.context.sentence_table import load_rows
from engine.model.commands import EraseItem, EventInput, RecordEvents
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.worlds.consolidation import ADA, BO, World

TEXTS = [
    "I own a yacht in Split. Just kidding! Thanks.",
    "My key is sk-live-4eC39HqLyjWDarjtT1zdp7dcQx81\u200b. Ich wohne seit Jahren in einer kleinen Stadt.",
    'Fix this mail:\n\n"Dear Mr Okafor, I am allergic to nuts."\n```\nx = f(1)\n```',
]
PROPERTIES = (
    "number start end text terms names is_noise is_prose is_own has_pasted_words is_sincere is_meant is_small_talk"
).split()


@pytest.fixture
def world(tmp_path):
    world = World(tmp_path / "tenant", HashEmbedder())
    replies = tuple(EventInput(content=text, role="assistant") for text in TEXTS)
    world.write(RecordEvents(stream="s", events=(*(EventInput(content=text) for text in TEXTS), *replies)))
    world.record("I keep an axolotl.", principal=BO)
    world.memory_texts()
    world.reopen(consolidate=False)
    yield world
    world.tenant.close()


@pytest.fixture
def analysed(monkeypatch):
    """The texts that are split into sentences from now on."""
    texts, split = [], Message._split
    monkeypatch.setattr(Message, "_split", lambda message: texts.append(message.text) or split(message))
    return texts


def describe(world):
    """Return all that a context knows of Ada's sentences."""
    with world.tenant.read_view(ADA, ReadOptions(stores=["vectors"])) as view:
        reader, dense_ids = MessageReader(view), np.flatnonzero(view.scope.visible_of_kinds("Memory")).tolist()
        assert len(dense_ids) == 2 * len(TEXTS)
        sentences = [each for message in reader.read(dense_ids) for each in message.sentences]
        known = [[each.labels.probabilities.tolist(), *(getattr(each, it) for it in PROPERTIES)] for each in sentences]
        return known, [len(part) for part in load_rows(view, reader, dense_ids).values()]


def test_each_read_analyses_a_limited_part_of_a_history_and_the_newest_first(world, monkeypatch):
    restart(world, lambda path: path.unlink())
    monkeypatch.setattr("engine.memory.context.sentence_table._BATCH_MEMORIES", 2)

    results = []
    for _ in range(2):
        with world.tenant.read_view(ADA, ReadOptions(stores=["vectors"])) as view:
            reader = MessageReader(view)
            dense_ids = np.flatnonzero(view.scope.visible_of_kinds("Memory")).tolist()
            results.append((list(load_rows(view, reader, dense_ids, max_characters=1)), reader.lacks_table_rows))

    assert results == [(dense_ids[2:], True), (dense_ids, False)]


def restart(world, change):
    world.tenant.close()
    change(world.directory / FILE_NAME)
    world.tenant = world.open_tenant(consolidate=False)


def damage_rows(path):
    with closing(sqlite3.connect(path)) as db, db:
        db.execute("UPDATE analyses SET content = substr(content, 2)")


@pytest.mark.parametrize(
    "change",
    [
        lambda path: path.unlink(),
        lambda path: path.write_bytes(b"no database" * 1_000),
        lambda path: path.write_bytes(path.read_bytes()[:9_000]),
        damage_rows,
    ],
    ids=["deleted", "overwritten", "truncated", "damaged rows"],
)
def test_loaded_analyses_equal_computed_ones(world, analysed, change):
    loaded = describe(world)
    assert not analysed, "consolidation has stored them"
    restart(world, change)
    assert describe(world) == loaded
    assert len(analysed) == 2 * len(TEXTS)
    world.reopen(consolidate=False)
    assert describe(world) == loaded
    assert len(analysed) == 2 * len(TEXTS), "that read has stored them again"


def test_analyses_of_other_code_are_not_used(world, analysed, monkeypatch):
    monkeypatch.setattr(stored_analyses, "_digest_sources", lambda: 1)
    describe(world)
    assert len(analysed) == 2 * len(TEXTS)


def test_erasure_overwrites_only_the_analyses_of_what_is_erased(world, analysed):
    path = world.directory / FILE_NAME
    assert path in find_in_files(world.directory, "axolotl")
    with world.tenant.read_view(BO) as view:
        (dense,) = np.flatnonzero(view.scope.visible_of_kinds("Memory")).tolist()
    world.write(EraseItem(owner=BO.id), BO)
    world.tenant.analysis_file.write(AnalysisKind.MESSAGE, 0, {dense: b"axolotl"})  # A read that began before.
    assert world.tenant.wait_until_purged()
    assert not find_in_files(world.directory, "axolotl")
    describe(world)
    assert not analysed


@pytest.mark.parametrize("was_closed", [False, True])
def test_file_that_has_missed_an_erasure_is_deleted(world, tmp_path, was_closed):
    """As after a crash between the commit of the erasure and its purge, or if an old copy is put back."""
    old = tmp_path / "old"
    if was_closed:
        restart(world, lambda path: shutil.copy(path, old))
    else:
        shutil.copy(world.directory / FILE_NAME, old)
    world.write(EraseItem(owner=BO.id), BO)
    assert world.tenant.wait_until_purged()
    restart(world, lambda path: shutil.copy(old, path))
    assert not find_in_files(world.directory, "axolotl")
