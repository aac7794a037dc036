"""A checkpoint changes no answer, whatever has happened to it, and keeps nothing that was erased."""

import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.journal.recovery import accept_loss, rebuild_index
from engine.database.projections.columns.array_file import map_arrays
from engine.database.projections.columns.checkpoint import FILE_NAME
from engine.database.projections.columns.end_index import EndIndex
from engine.database.read.read_options import ReadOptions
from engine.model.commands import EraseItem, Remember
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from tests.harness.repository import ROOT
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.commands import ADMIN, PEOPLE, STEPS, CommandGenerator
from tests.harness.worlds.law_tenant import (
    check_opening,
    laws,
    open_tenant,
    read_everything,
    read_stores,
    write_step,
)


def read_answers(tenant):
    assert tenant.wait_for_stores(MAX_SECONDS)
    options = ReadOptions(stores=("vectors", "texts"))
    answers = [tenant.read_sync(read_everything, principal, options) for principal in (ADMIN, *PEOPLE)]
    for answer in answers:  # Recent relations come last.
        answer["steps"], answer["relations"] = sorted(answer["steps"]), sorted(map(repr, answer["relations"]))
    return answers


def write_randomly(tenant, seed, count, world=None):
    rng, world = random.Random(seed), world or CommandGenerator()
    for _ in range(count):
        write_step(tenant, world, (rng.randrange(100), rng.randrange(3), rng.randrange(10_000), rng.randrange(10_000)))


@laws
@given(STEPS, STEPS, STEPS)
@pytest.mark.slow
def test_answers_are_equal_with_and_without(before, replayed, mapped):
    """For any commands before the checkpoint, after it, and on the mapped columns."""
    with tempfile.TemporaryDirectory() as folder:
        directory, world = Path(folder), CommandGenerator()
        with open_tenant(directory) as tenant:
            tenant.write_sync(Remember(text="first"), ADMIN)
            for step in before:
                write_step(tenant, world, step)
            tenant.checkpoint_writer.write()
            for step in replayed:
                write_step(tenant, world, step)
        assert check_opening(directory)
        with open_tenant(directory) as tenant:
            for step in mapped:
                write_step(tenant, world, step)
            answers = read_answers(tenant)
            tenant.checkpoint_writer.write()
        assert check_opening(directory)
        (directory / FILE_NAME).unlink()
        with open_tenant(directory) as tenant:
            assert read_answers(tenant) == answers


@given(st.lists(st.tuples(st.lists(st.integers(1, 30), max_size=20), st.integers(0, 2))), st.sets(st.integers(0, 40)))
def test_end_index_finds_the_rows_of_roots(steps, roots):
    """Whether they are compressed, recent or unsorted."""
    column = np.zeros(1, np.int64)
    index = EndIndex.build(column)
    for ends, depth in steps:
        column = np.append(column, np.array(ends, np.int64))
        index = (index, index.extend(column), index.extend(column).merge())[depth]
        expected = [row for row in range(1, len(column)) if column[row] in roots]
        assert sorted(index.find(column, np.array([*roots], np.int64))) == expected


@pytest.fixture
def directory(tmp_path):
    with open_tenant(tmp_path / "t") as tenant:
        write_randomly(tenant, 1, 60)
        tenant.checkpoint_writer.write()
    return tmp_path / "t"


@pytest.mark.slow
def test_damaged_or_torn_checkpoint_is_not_used(directory):
    content, rng = (directory / FILE_NAME).read_bytes(), random.Random(2)
    used_places = [place for place, byte in enumerate(content) if byte not in b"\0 "]
    places = [*rng.sample(used_places, 25), *rng.sample(range(len(content)), 10)]
    variants = [content[:place] + bytes([content[place] ^ 4]) + content[place + 1 :] for place in places]
    variants += [content[:size] for size in (0, 100, 16_384, len(content) // 2, len(content) - 1)]
    for variant in (*variants, content[:16_384].ljust(len(content), b"\0")):
        (directory / FILE_NAME).write_bytes(variant)
        assert not check_opening(directory)


@pytest.mark.parametrize(("is_copy", "own_count"), [(False, 60), (True, 0), (True, 60)])
@pytest.mark.slow
def test_checkpoint_of_another_history_is_not_used(directory, tmp_path, is_copy, own_count):
    """That of another tenant, of a later state, and of a copy that went another way."""
    other = shutil.copytree(directory, tmp_path / "other") if is_copy else tmp_path / "other"
    with open_tenant(other) as tenant:
        write_randomly(tenant, 3, 20)
        tenant.checkpoint_writer.write()
    with open_tenant(directory) as tenant:
        write_randomly(tenant, 4, own_count)
    shutil.copy(other / FILE_NAME, directory)
    assert not check_opening(directory)


def test_checkpoint_from_before_a_loss_is_not_used(directory):
    accept_loss(directory, SystemClock(), "operator")
    assert not check_opening(directory)


def test_owners_keep_their_items_when_the_index_numbers_them_anew(tmp_path):
    with open_tenant(tmp_path) as tenant:
        (id_,) = tenant.write_sync(Remember(text="tea", author="Zoe"), ADMIN).ids
        for owner in ("ann", "bob"):
            tenant.write_sync(Remember(text=owner), Principal(owner))
        tenant.write_sync(EraseItem(id=id_), ADMIN)
        tenant.checkpoint_writer.write()
    assert rebuild_index(tmp_path) is None
    assert not check_opening(tmp_path)


@pytest.mark.parametrize("is_interrupted", [False, True])
@pytest.mark.slow
def test_erased_versions_lose_their_authors(tmp_path, is_interrupted):
    """Also if the process ends before its purge. The checkpoint stays valid."""
    path = tmp_path / FILE_NAME
    with open_tenant(tmp_path) as tenant:
        ids = [tenant.write_sync(Remember(text="oolong", author="Zoe"), ADMIN).ids[0] for _ in range(2)]
        tenant.checkpoint_writer.write()
        content, code = path.read_bytes(), tenant.columns.codes["Zoe"]
        tenant.write_sync(EraseItem(id=ids[0]), ADMIN)
        assert tenant.wait_until_purged()
        assert map_arrays(path)[1]["items.author"][1:3].tolist() == [0, code]
    assert not any(text in content for text in (b"Zoe", b"oolong"))
    if is_interrupted:
        path.write_bytes(content)
    assert check_opening(tmp_path)
    assert map_arrays(path)[1]["items.author"][1:3].tolist() == [0, code]


@pytest.mark.slow
def test_checkpoint_is_written_as_the_tenant_grows_and_when_it_closes(tmp_path, monkeypatch):
    """The mapped columns grow beyond their capacity meanwhile."""
    for delay in (0, 600):
        monkeypatch.setattr("engine.database.projections.columns.checkpoint._DELAY_SECONDS", delay)
        with open_tenant(tmp_path) as tenant:
            for _ in range(11):
                tenant.write_batch([(Remember(text="tea"), None)] * 200, ADMIN)
            wait_until((tmp_path / FILE_NAME).exists)
    assert map_arrays(tmp_path / FILE_NAME)[0]["position"] == 4_400
    assert check_opening(tmp_path)


def test_log_of_the_journal_shrinks_in_the_pause_after_an_import(tmp_path, monkeypatch):
    monkeypatch.setattr("engine.database.projections.columns.checkpoint._DELAY_SECONDS", 0.05)
    with open_tenant(tmp_path) as tenant:
        tenant.write_batch([(Remember(text="tea"), None)] * 200, ADMIN)

        wait_until(lambda: (tmp_path / "journal.db-wal").stat().st_size == 0)
        tenant.write_sync(Remember(text="coffee"), ADMIN)
        assert tenant.journal.db.execute("PRAGMA busy_timeout").fetchone() == (10_000,)

    with open_tenant(tmp_path) as tenant:
        assert tenant.position == 201


def test_import_causes_one_checkpoint(tmp_path, monkeypatch):
    monkeypatch.setattr("engine.database.projections.columns.checkpoint.MIN_GROWTH", 10)
    batch = [(Remember(text="tea"), None)] * 10
    with open_tenant(tmp_path) as tenant:
        had_file = []

        def continue_import(_seconds):
            had_file.append((tmp_path / FILE_NAME).exists())
            if len(had_file) <= 3:
                tenant.write_batch(batch, ADMIN)
            return len(had_file) <= 4

        monkeypatch.setattr(tenant.checkpoint_writer, "_sleep", continue_import)
        tenant.write_batch(batch, ADMIN)
        wait_until((tmp_path / FILE_NAME).exists)
        assert had_file == [False] * 4
        assert map_arrays(tmp_path / FILE_NAME)[0]["position"] == 40


KILLED_PROGRAM = """
import os, signal, sys, zlib
from pathlib import Path
from engine.database.projections.columns import array_file
from tests.laws.test_checkpoint_laws import CommandGenerator, open_tenant, write_randomly

class FatalChecksums:
    remaining = int(sys.argv[2])
    def crc32(self, *arguments):
        self.remaining -= 1
        return zlib.crc32(*arguments) if self.remaining else os.kill(os.getpid(), signal.SIGKILL)

with open_tenant(Path(sys.argv[1])) as tenant:
    array_file.zlib, world = FatalChecksums(), CommandGenerator()
    while True:
        write_randomly(tenant, tenant.position, 20, world)
        tenant.checkpoint_writer.write()
        tenant.columns.erasure_count += 1
        tenant.checkpoint_writer.purge()
"""


@pytest.mark.slow
def test_kills_while_a_checkpoint_is_written_or_purged(directory):
    """A checksum precedes the write of each of the 32 arrays and of the header; a purge computes three more."""
    for checksum_count in (12, 33, 36, 50):
        program = [sys.executable, "-c", KILLED_PROGRAM, str(directory), str(checksum_count)]
        result = subprocess.run(program, env={**os.environ, "PYTHONPATH": str(ROOT)}, check=False)
        assert result.returncode == -signal.SIGKILL
        check_opening(directory)
        with open_tenant(directory) as tenant:
            assert not (directory / f"{FILE_NAME}.staged").exists()
            contents = read_stores(tenant)
            tenant.rebuild()
            assert read_stores(tenant) == contents
