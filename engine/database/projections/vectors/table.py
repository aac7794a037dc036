"""A Lance table with an index (IVF_SQ), which finds the nearest of many vectors. The only module that uses LanceDB.

A table never changes, and its rows are known by their numbers, so that Lance's query language (its `where` takes SQL
text) is never used. It only selects candidates, for which half precision is enough.
"""

import importlib.util
import sys
from collections.abc import Iterable
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np

from engine.database.projections.machine import find_index_problem
from engine.database.projections.vectors.nearest import Offsets, Query, UnitVectors

FORMAT = "lance 0.40, 3"
REWRITTEN_FILE = "latest_version_hint.json"
"""The only file of a table that Lance changes in place."""

_METRIC = "l2"
"""For unit vectors it ranks like the dot product. An index by `dot` takes twice the time, and its clustering can
collapse: of 79 requested partitions, 4 were created."""
LANCE_ERRORS = (RuntimeError, OSError, ValueError)


def import_libraries() -> tuple[Any, Any]:
    """Import LanceDB and Arrow on first use: they take a second and 80 MB."""
    if problem := find_index_problem():  # The data directory may have an index from another machine.
        raise RuntimeError(problem.message)
    _defer_package("lance_namespace_urllib3_client")
    import lancedb
    import pyarrow

    return lancedb, pyarrow


class _DeferredPackage(ModuleType):
    """A package whose `__init__.py` runs only when one of its names is used. Its submodules are imported as usual."""

    def __getattr__(self, name: str) -> Any:
        self.__class__ = ModuleType  # type: ignore[assignment]
        if self.__spec__ and self.__spec__.loader:
            self.__spec__.loader.exec_module(self)
        return getattr(self, name)


def _defer_package(name: str) -> None:
    """Defer the REST client of LanceDB's cloud, which would double the time of importing LanceDB. MemQL never uses it,
    and LanceDB itself only a submodule."""
    if name not in sys.modules and (spec := importlib.util.find_spec(name)):
        package = importlib.util.module_from_spec(spec)
        package.__class__ = _DeferredPackage
        sys.modules[name] = package


class Table:
    """The table in the directory `path`, whose name ends in `.lance`."""

    def __init__(self, path: Path) -> None:
        lancedb, _ = import_libraries()
        self._lance: Any = lancedb.connect(path.parent).open_table(path.stem)

    @classmethod
    def create(cls, path: Path, width: int, batches: Iterable[UnitVectors]) -> Table:
        """Create and index a table of these vectors."""
        lancedb, pa = import_libraries()
        columns = [pa.FixedSizeListArray.from_arrays(batch.astype(np.float16).ravel(), width) for batch in batches]
        rows = pa.table({"vector": pa.chunked_array(columns)})
        reader = pa.RecordBatchReader.from_batches(rows.schema, rows.to_batches())
        table = lancedb.connect(path.parent).create_table(path.stem, data=reader)
        if len(list((path / "data").iterdir())) != 1:
            raise ValueError("the ids of rows are their numbers only in a table of one fragment")
        # More partitions are hardly faster at the same recall. Training is short, since a purge may wait for it.
        partitions = max(int(len(rows) ** 0.5 / 4), 1)
        config = lancedb.index.IvfSq(
            distance_type=_METRIC, num_partitions=partitions, max_iterations=15, sample_rate=64
        )
        table.create_index("vector", config=config)
        return cls(path)

    def search(self, query: Query, limit: int, probes: int) -> Offsets:
        """Return the numbers of the rows nearest to the query, in the `probes` nearest partitions of the index."""
        search = self._lance.search(query.astype(np.float32), vector_column_name="vector").distance_type(_METRIC)
        # Without a column of the table, only the index is read.
        rows = search.nprobes(probes).fast_search().with_row_id(True).select(["_distance"]).limit(limit).to_arrow()
        return np.array(rows["_rowid"].to_pylist(), np.intp)
