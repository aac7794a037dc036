"""One Lance table: the stored vectors of one model and width. The only module that uses LanceDB and Arrow for vectors.

Rows are stored in the order of their dense ids and passages, so that a row is found by its offset, and Lance's query
language (its `where` takes SQL text) is never used. Rows are only appended. To remove some, to compact the table or
to index it, it is rewritten under another name. Rows that Lance deletes stay in its files and in the bytes of its
index, and its `optimize` promises no order of rows and splits the partitions of an index.
"""

import hashlib
import importlib.util
import shutil
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray

from engine.projections.contract import ProjectionError
from engine.projections.vectors.nearest import DenseIds, Offsets, Passages, Query, UnitVectors

FORMAT = "lance 0.40, 2"
REWRITTEN_FILE = "latest_version_hint.json"
"""The only file of a table that Lance changes in place."""

_METRIC = "l2"
"""For unit vectors it ranks like the dot product. An index by `dot` takes twice the time, and its clustering can
collapse: of 79 requested partitions, 4 were created."""
_MAX_FRAGMENTS = 100
"""Fragments from which a table is compacted: each makes loading and scanning slower."""
_MAX_UNINDEXED_ROWS = 10_000
_MAX_UNINDEXED_SHARE = 0.05
"""Rows that are missing in the index are compared in memory, until they exceed this number and this share."""
BACKLOG_FACTOR = 8
"""How much later rows are appended and indexed while many records wait, as in a rebuild: the table would be outdated
again at once."""
ROWS_PER_BATCH = 8_192

Rows: TypeAlias = tuple[DenseIds, DenseIds, Passages, UnitVectors]
"""Dense ids, roots, passages and vectors."""
COLUMNS = ("dense", "root", "passage", "vector")


@contextmanager
def translate_errors(action: str) -> Iterator[None]:
    """Raise errors of Lance as `ProjectionError` with a message of ours. The original error is the cause, for the
    log."""
    try:
        yield
    except (RuntimeError, OSError, ValueError) as error:
        raise ProjectionError(f"the vectors on disk could not be {action}") from error


def import_libraries() -> tuple[Any, Any]:
    """Import LanceDB and Arrow on first use: they take a second and 80 MB."""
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
    """A table in `<digest of the model>_<width>_<generation>.lance`. The name of the model is in its schema. The index
    has its first `indexed_count` rows. Changes that another `Table` makes to the same files are not visible."""

    def __init__(self, folder: Path, name: str) -> None:
        lancedb, _ = import_libraries()
        self.path = folder / f"{name}.lance"
        self._lance: Any = lancedb.connect(folder).open_table(name)
        self.model: str = self._lance.schema.metadata[b"model"].decode()
        _, width, generation = name.split("_")
        self.width, self.generation = int(width), int(generation)
        self._read_index_state()

    def _read_index_state(self) -> None:
        names = [index.name for index in self._lance.list_indices()]
        self.indexed_count: int = sum(self._lance.index_stats(name).num_indexed_rows for name in names)

    @classmethod
    def create(cls, folder: Path, model: str, width: int, rows: Iterable[Rows], generation: int) -> "Table":
        """Create a table of these rows. `generation` distinguishes it from the table that it replaces."""
        lancedb, pa = import_libraries()
        name = f"{hashlib.sha256(model.encode()).hexdigest()[:16]}_{width}_{generation}"
        batches = (_batch(model, width, chunk) for chunk in rows)
        batch_reader = pa.RecordBatchReader.from_batches(_schema(model, width), batches)
        lancedb.connect(folder).create_table(name, data=batch_reader)
        return cls(folder, name)

    def count(self) -> int:
        return int(self._lance.count_rows())

    def append(self, rows: Rows) -> None:
        _, pa = import_libraries()
        self._lance.add(pa.Table.from_batches([_batch(self.model, self.width, rows)]))

    def scan(self, *columns: str, offset: int = 0, limit: int | None = None) -> Iterator[tuple[NDArray[Any], ...]]:
        """Yield these columns of the rows from `offset` on, in order, in batches of some thousand rows."""
        if limit == 0:
            return
        for batch in self._lance.search().select(list(columns)).offset(offset).limit(limit).to_batches(ROWS_PER_BATCH):
            yield tuple(self._column(batch, name) for name in columns)

    def read_rows(self, offsets: Offsets) -> tuple[DenseIds, UnitVectors]:
        """Return dense ids and vectors of the rows at these offsets, in the order of the table."""
        columns = ["dense", "passage", "vector"]
        rows = self._lance.take_offsets(offsets.tolist()).select(columns).to_arrow().combine_chunks()
        dense, passage, vector = (self._column(rows, name) for name in columns)
        order = np.lexsort((passage[:, 0], dense))
        return dense[order], vector[order]

    def search(self, query: Query, limit: int, probes: int) -> tuple[DenseIds, Passages]:
        """Return dense ids and passages of the rows nearest to the query. If there is an index, only its rows are
        searched: it reads `probes` of its partitions, and ranks by quantized vectors."""
        search = self._lance.search(query.astype(np.float32)).distance_type(_METRIC).nprobes(probes)
        if self.indexed_count:
            search = search.fast_search()
        # Lance prints a warning for each search without `_distance` among the columns.
        rows = search.select(["dense", "passage", "_distance"]).limit(limit).to_arrow().combine_chunks()
        return self._column(rows, "dense"), self._column(rows, "passage")

    def needs_optimization(self, count: int, *, needs_index: bool, has_backlog: bool) -> bool:
        """Return whether the table of `count` rows has fragments to compact, or an index to build or to extend."""
        if len(list((self.path / "data").iterdir())) >= _MAX_FRAGMENTS:
            return True
        if not self.indexed_count:
            return needs_index
        factor = BACKLOG_FACTOR if has_backlog else 1
        return count - self.indexed_count > factor * max(_MAX_UNINDEXED_ROWS, _MAX_UNINDEXED_SHARE * count)

    def create_index(self) -> None:
        lancedb, _ = import_libraries()
        # 79 partitions for 100,000 rows and 250 for a million: good values by measurement.
        config = lancedb.index.IvfSq(distance_type=_METRIC, num_partitions=max(int(self.count() ** 0.5 / 4), 1))
        self._lance.create_index("vector", config=config)
        self._read_index_state()

    def remove(self) -> None:
        shutil.rmtree(self.path)

    def _column(self, rows: Any, name: str) -> NDArray[Any]:
        """Return a column of an Arrow table with one chunk, or of a batch, as a numpy array."""
        column = rows[name]
        if hasattr(column, "combine_chunks"):
            column = column.combine_chunks()
        if name in ("vector", "passage"):
            numbers: NDArray[Any] = column.flatten().to_numpy(zero_copy_only=False)
            return numbers.reshape(len(column), -1)
        ids: NDArray[np.int64] = column.to_numpy(zero_copy_only=False)
        return ids


def _schema(model: str, width: int) -> Any:
    _, pa = import_libraries()
    types = pa.int64(), pa.int64(), pa.list_(pa.int32(), 2), pa.list_(pa.float32(), width)
    return pa.schema(list(zip(COLUMNS, types, strict=True)), metadata={"model": model})


def _batch(model: str, width: int, rows: Rows) -> Any:
    _, pa = import_libraries()
    columns = [
        pa.array(column)
        if column.ndim == 1
        else pa.FixedSizeListArray.from_arrays(pa.array(column.ravel()), column.shape[1])
        for column in rows
    ]
    return pa.record_batch(columns, schema=_schema(model, width))
