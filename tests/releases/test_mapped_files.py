"""The first formats of the checkpoint and of the vector files are read. A change of either needs a new number, so that
older files are rebuilt instead of misread.

`mapped-files-1.tar.xz` is never written anew. It has four memories, of which the second is erased.
"""

import numpy as np
import pytest

from engine.journal.salvage import read_uid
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
