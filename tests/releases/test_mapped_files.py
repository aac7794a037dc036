"""The first formats of the checkpoint and of the vector files are read. A change of either needs a new number, so that
older files are rebuilt instead of misread.

`mapped-files-1.tar.xz` is never written anew. It has four memories, of which the second is erased.
"""

from contextlib import closing

import numpy as np
import pytest

from engine.journal.salvage import JOURNAL_FILE, connect_read_only, read_uid, walk_records
from engine.model.record_format import GENESIS
from tests.laws.test_checkpoint_laws import check_opening
from tests.releases.release_files import FOLDER, unpack
from tests.stores.projections.test_vectors import open_index


@pytest.fixture
def directory(tmp_path):
    return unpack(FOLDER / "mapped-files-1.tar.xz", tmp_path)


def test_checkpoint_is_read(directory):
    assert check_opening(directory)


def test_vectors_are_read(directory):
    store = open_index(directory, tenant=read_uid(directory).hex())
    assert store.dump() == [(dense, "toy", np.eye(4, dtype="<f4")[dense - 1].tobytes()) for dense in (1, 3, 4)]


def test_packed_vectors_are_read_and_equal_those_of_the_journal(tmp_path):
    directory = unpack(FOLDER / "earlier_formats" / "record-5-journal-6" / "tenant.tar.xz", tmp_path) / "default"
    stored_rows = open_index(directory, tenant=read_uid(directory).hex()).dump()
    rebuilt = open_index(tmp_path / "rebuilt")
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        rebuilt.apply([record for _, record in walk_records(db, 0, GENESIS)])
    assert len(stored_rows) == 5
    assert stored_rows == rebuilt.dump()
