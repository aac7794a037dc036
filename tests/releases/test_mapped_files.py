"""The checkpoint, the vector files and the columns of properties are read in their numbered formats. A change of one
needs a new number, so that older files are rebuilt instead of misread.

The archives are never written anew. `mapped-files-1.tar.xz` has four memories, of which the second is erased.
`mapped-files-2.tar.xz` has three messages, with packed vectors (format 2) and columns of properties (format 3).
`mapped-files-3.tar.xz` has two plain nodes and a relation, with their columns (format 4) and shapes (format 1).
"""

from contextlib import closing

import numpy as np
import pytest

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.recovery import open_journal
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only, read_uid, walk_records
from engine.database.projections.columns import column_writer
from engine.database.projections.columns.array_file import map_arrays
from engine.database.projections.columns.column_file import ColumnFiles
from engine.database.projections.columns.version_columns import Columns
from engine.environment import Environment
from engine.limits import Limits
from engine.model.principal import Principal
from engine.model.record_format import GENESIS
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from tests.harness.worlds.law_tenant import check_opening
from tests.harness.worlds.vector_records import open_index
from tests.releases.release_files import FOLDER, unpack


@pytest.fixture
def directory(tmp_path):
    return unpack(FOLDER / "mapped-files-1.tar.xz", tmp_path)


def test_checkpoint_is_read(directory):
    assert check_opening(directory)


def test_vectors_are_read(directory):
    store = open_index(directory, tenant=read_uid(directory).hex())
    assert store.dump() == [(dense, "toy", np.eye(4, dtype="<f4")[dense - 1].tobytes()) for dense in (1, 3, 4)]


def test_unknown_format_of_vectors_is_not_read(directory):
    store = open_index(directory, tenant=read_uid(directory).hex())
    store._seal.file_format = "mapped vectors 3"
    store._seal.write(store.position)
    assert open_index(directory, tenant=read_uid(directory).hex()).dump() == []


def test_packed_vectors_are_read_and_equal_those_of_the_journal(tmp_path):
    directory = unpack(FOLDER / "mapped-files-2.tar.xz", tmp_path / "stored")
    stored_rows = open_index(directory, tenant=read_uid(directory).hex()).dump()
    rebuilt = open_index(tmp_path / "rebuilt")
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        rebuilt.apply([record for _, record in walk_records(db, 0, GENESIS)])
    assert len(stored_rows) == 5
    assert stored_rows == rebuilt.dump()


def test_earlier_columns_of_properties_are_replaced(tmp_path, monkeypatch):
    monkeypatch.setattr(column_writer, "MIN_NEW_VERSIONS", 1)
    directory = unpack(FOLDER / "mapped-files-2.tar.xz", tmp_path)
    journal, index = open_journal(directory, SystemClock())
    with closing(journal):
        columns = Columns(index, journal.position)
        files = ColumnFiles(directory, journal.uid.hex(), columns)
        assert not (directory / "properties.columns").exists()

        column_writer.ColumnWriter(journal, columns, files).close()
        assert files.read("object", 1).texts == ["new strings", "Porto"]
        assert files.read("confidence", 1).numbers[[7, 13]].tolist() == [0.8, 0.9]


def test_columns_of_properties_and_shapes_are_read(tmp_path, monkeypatch):
    directory = unpack(FOLDER / "mapped-files-3.tar.xz", tmp_path)
    with closing(Tenant.open("t", directory, Environment(SystemClock(), Limits()))) as tenant:
        assert tenant.column_files.read("year", 1).values(np.arange(2)) == [None, 1979]
        assert tenant.column_files.read("labels", 1).values(np.arange(2)) == [["Director"], ["Film"]]

        monkeypatch.delattr(ItemIndex, "relations")
        names = tenant.catalog_for(Principal("ana")).plain_names
        assert (names.labels, names.relation_properties) == ({"Director", "Film"}, {"fee"})


@pytest.mark.slow
def test_checkpoint_with_runs_is_read(tmp_path):
    directory = unpack(FOLDER / "earlier_formats" / "record-9-journal-10" / "tenant.tar.xz", tmp_path) / "default"
    metadata, _ = map_arrays(directory / "columns.checkpoint")
    assert {"items.born", "relations.born"} <= metadata["runs"].keys()
    assert check_opening(directory)
