"""The vector index of one tenant: nearest neighbours by cosine similarity.

Each version with an embedding is one row: dense id, root and unit vector, so that a dot product is the cosine. A long
text has a row for each of its passages, and its cosine is that of the nearest one.

The vectors of one model and width form a space, and each space is stored in a Lance table. The rows of a space ascend
by dense id. Vectors that were added to older versions are therefore in a space of their own, and reads combine the two.
The vectors of single sentences, which only contexts read, have two more.
As long as a tenant's vectors fit `limits.vector_memory` they are also in memory; of larger spaces only the newest rows
are. Few qualifying rows are all compared. Among many, Lance's index (IVF_SQ) selects candidates. Scores are always
exact: the index only decides which rows are scored.

Tables are compacted, indexed and purged by a thread of their own, since that takes seconds. Meanwhile the old files
answer, and new rows stay in memory.
"""

import shutil
import threading
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import replace
from functools import partial
from itertools import compress
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from engine.journal.store_seal import StoreSeal
from engine.limits import Limits
from engine.model.events import ItemErased, ItemRecorded, VectorRecorded, VersionsErased
from engine.model.record_format import Record
from engine.projections.vectors.nearest import (
    NO_HITS,
    DenseIds,
    Hits,
    Mask,
    Offsets,
    Query,
    Scores,
    UnitVectors,
    merge_hits,
    rank_newest_first,
)
from engine.projections.vectors.snapshot import PassageRows, SearchPlan, read_passage_rows
from engine.projections.vectors.space import Space
from engine.projections.vectors.table import FORMAT, REWRITTEN_FILE, Table, translate_errors
from memql.errors import Refusal, invalid


def _select_ascending(
    events: Sequence[ItemRecorded | VectorRecorded], last_dense: int
) -> list[ItemRecorded | VectorRecorded]:
    """Return the events whose versions come after all before them. Others would be vectors that were added twice."""
    ascending_events = []
    for event in events:
        if event.dense > last_dense:
            ascending_events.append(event)
            last_dense = event.dense
    return ascending_events


ADDED = "\0added"
"""Suffix of the model's name for the space of vectors that were added later."""
SENTENCES = "\0sentences"
"""Suffix of the model's name under which the vectors of single sentences are read."""
MAX_UNSTORED_ROWS = 50_000
"""New rows of a space that wait in memory during maintenance. Further records wait until it is complete."""
_PURGE_STEP_SECONDS = 0.02
_BACKLOG_VECTORS = 250
"""New vectors in one step from which more are probably waiting."""


class VectorIndex:
    """The vectors of one tenant, in `vectors/` of the tenant's folder, sealed by `vectors.seal`."""

    name = "vectors"
    flush_delay_ms = unread_delay_ms = 100
    """Nothing is buffered, but few small writes have a reader that waits for their vectors. With this delay, the thread
    wakes once for many of them."""
    idle_delay_ms: int | None = None
    load_delay_ms = 0
    needs_seal = False

    def __init__(self, folder: Path, *, tenant: str, limits: Limits) -> None:
        self._folder = folder / "vectors"
        self._limits = limits
        self._seal = StoreSeal(
            folder / "vectors.seal",
            tenant=tenant,
            file_format=FORMAT,
            base=folder,
            pattern="vectors/**/*",
            copied_files=(REWRITTEN_FILE,),
        )
        # Replaced instead of changed when a space is added, since reads run concurrently.
        self._spaces: Mapping[tuple[str, int], Space] = {}
        self._position = 0
        self._is_consistent = True
        self._is_loaded = False
        self._has_backlog = False
        self._maintenance: Future[None] | None = None
        """The last maintenance, until its outcome was seen. No file is written by others while it runs."""
        self._is_purging = False
        """Whether that maintenance has all rows that were erased when the running purge began."""
        self._write_lock = threading.Lock()
        sealed_position = self._seal.restore()
        if sealed_position is None:
            self.clear()
        else:
            self._position = sealed_position

    def load(self) -> None:
        """Read the vectors. This is not done when the tenant is opened, because importing Lance takes two seconds."""
        if not self._is_loaded:
            with translate_errors("opened"):
                self._open()
            self._is_loaded = True

    def _open(self) -> None:
        for path in sorted(self._folder.glob("*.lance")):
            if any(path.glob("_versions/*.manifest")):
                table = Table(self._folder, path.stem)
                self._add_space(table.model, table.width, table)
            else:
                # Created after the seal: restoring it removed the files and left the folders.
                shutil.rmtree(path)
        room = self._limits.vector_memory
        for space in sorted(self._spaces.values(), key=lambda space: space.size):
            room -= space.size
            space.load(is_resident=room >= 0)

    def _add_space(self, model: str, width: int, table: Table | None = None) -> Space:
        space = Space(self._folder, model, width, self._limits.vector_index_rows, table)
        self._spaces = {**self._spaces, (space.model, space.width): space}
        return space

    @property
    def position(self) -> int:
        return self._position

    @property
    def has_files(self) -> bool:
        return self._folder.exists()

    @property
    def has_stale_bytes(self) -> bool:
        return self._is_purging or any(space.has_erased_rows for space in self._spaces.values())

    def apply(self, records: Sequence[Record]) -> None:
        new_events: dict[tuple[str, int], list[ItemRecorded | VectorRecorded]] = defaultdict(list)
        erased_roots: set[int] = set()
        erased_versions: set[int] = set()
        position = self._position
        for record in records:
            if record.position <= position:
                continue
            for event in record.events:
                if isinstance(event, ItemRecorded | VectorRecorded) and event.vector:
                    suffix = "" if isinstance(event, ItemRecorded) else ADDED
                    passages, sentences = event.vector.split_sentences()
                    model, width = passages.model, passages.width
                    new_events[model + suffix, width].append(replace(event, vector=passages) if sentences else event)
                    if sentences:
                        new_events[model + SENTENCES + suffix, width].append(replace(event, vector=sentences))
                elif isinstance(event, ItemErased):
                    erased_roots.add(event.root)
                elif isinstance(event, VersionsErased):
                    erased_versions.update(event.versions)
            position = record.position
        self._is_consistent = False
        with self._write_lock:
            for (model, width), events in sorted(new_events.items()):
                remaining_events = [
                    event for event in events if event.root not in erased_roots and event.dense not in erased_versions
                ]
                if model.endswith(ADDED) and (first := self._spaces.get((model.removesuffix(ADDED), width))):
                    # A vector that adds the sentences repeats the passages.
                    is_new = ~np.isin([event.dense for event in remaining_events], first.dense_ids)
                    remaining_events = list(compress(remaining_events, is_new))
                if remaining_events:
                    space = self._spaces.get((model, width)) or self._add_space(model, width)
                    space.extend(_select_ascending(remaining_events, space.last_dense))
            for space in self._spaces.values() if erased_roots or erased_versions else ():
                space.erase(np.array(sorted(erased_roots), np.int64), np.array(sorted(erased_versions), np.int64))
        self._position, self._has_backlog = position, sum(map(len, new_events.values())) >= _BACKLOG_VECTORS
        with translate_errors("written"):
            self._store_batches()
        self._is_consistent = True

    def _store_batches(self) -> None:
        """Append the rows of the spaces that have collected enough, and begin maintenance if that has become due."""
        if any(space.unstored_count >= MAX_UNSTORED_ROWS for space in self._spaces.values()):
            self._purge_completely()
        if not self._may_write():
            return
        full_spaces = [space for space in self._spaces.values() if space.has_full_batch(has_backlog=self._has_backlog)]
        for space in full_spaces:
            space.store()
        self._limit_memory()
        if any(self._needs_optimization(space) for space in full_spaces):
            self._start_maintenance()

    def _needs_optimization(self, space: Space) -> bool:
        return space.needs_optimization(has_backlog=self._has_backlog)

    def _limit_memory(self) -> None:
        """Unload the largest spaces to disk until the others fit in memory."""
        while True:
            resident = [space for space in self._spaces.values() if space.is_resident]
            if sum(space.size for space in resident) <= self._limits.vector_memory:
                return
            max(resident, key=lambda space: space.size).unload()

    def settle(self) -> None:
        """Begin maintenance that a backlog has delayed. Rows are visible as soon as they are applied."""
        had_backlog, self._has_backlog = self._has_backlog, False
        if had_backlog and any(map(self._needs_optimization, self._spaces.values())):
            self.seal()

    def seal(self) -> None:
        """Seal the store, unless maintenance or a purge is due, which ends with a seal. Until then the last one holds:
        the files don't say which rows are erased, so the erasure must be applied again after a crash."""
        with translate_errors("written"):
            if self._may_write():
                self._start_maintenance()

    def purge(self) -> bool:
        """Begin to rewrite the tables with erased rows, or wait a moment for the end of that."""
        with translate_errors("written"):
            if not self._finish_maintenance(_PURGE_STEP_SECONDS):
                return False
            if self._is_purging:
                self._is_purging = False
                return True
            for space in self._spaces.values():
                space.purge_memory()
            if self.has_stale_bytes:
                self._is_purging = True
                self._start_maintenance()
            return not self._is_purging

    def _purge_completely(self) -> None:
        self._finish_maintenance(None)
        while self.has_stale_bytes:
            self.purge()

    def _may_write(self) -> bool:
        return self._finish_maintenance(0) and not self.has_stale_bytes

    def _start_maintenance(self) -> None:
        """Bring all rows to disk and seal the store: at once, or in the background if a table needs maintenance."""
        for space in self._spaces.values():
            if not space.has_erased_rows:
                space.store()
        spaces = [space for space in self._spaces.values() if space.has_erased_rows or self._needs_optimization(space)]
        if not spaces:
            self._seal.write(self._position)
            return
        executor = ThreadPoolExecutor(1, "maintain-vectors")
        steps = [space.plan_maintenance(self._write_lock) for space in spaces]
        self._maintenance = executor.submit(self._maintain, steps, self._position)
        executor.shutdown(wait=False)

    def _maintain(self, steps: Sequence[Callable[[], None]], position: int) -> None:
        for step in steps:
            step()
        self._seal.write(position)

    def _finish_maintenance(self, seconds: float | None) -> bool:
        """Wait up to `seconds` for running maintenance, and raise its error. Return whether none is running."""
        if maintenance := self._maintenance:
            if not wait([maintenance], seconds).done:
                return False
            self._maintenance = None
            maintenance.result()
        return True

    def release_memory(self) -> None:
        """Do nothing: reads need the vectors in memory."""

    def clear(self) -> None:
        self._abandon_maintenance()
        self._spaces = {}
        self._position = 0
        self._is_consistent = self._is_loaded = True
        self._seal.remove()
        shutil.rmtree(self._folder, ignore_errors=True)

    def close(self) -> None:
        # After an interrupted record, or if never loaded, the last seal stays, and opening restores that state.
        try:
            if self._is_consistent and self._is_loaded:
                with translate_errors("written"):
                    self._purge_completely()
                    self._start_maintenance()
                    self._finish_maintenance(None)
        finally:
            self._abandon_maintenance()
            self._spaces = {}

    def _abandon_maintenance(self) -> None:
        """Wait for the end of running maintenance, whatever its outcome."""
        wait([self._maintenance] if self._maintenance else [])
        self._maintenance, self._is_purging = None, False

    # Reads

    def spaces(self) -> dict[tuple[str, int], int]:
        """Return the number of rows of each model and width."""
        counts: dict[tuple[str, int], int] = defaultdict(int)
        for (name, width), space in sorted(self._spaces.items()):
            if SENTENCES not in name:
                counts[name.removesuffix(ADDED), width] += space.remaining_count
        return dict(counts)

    def find_missing(self, model: str, dense_ids: DenseIds) -> DenseIds:
        """Return which of these versions, in ascending order, have no vector of the model and can still get one. They
        get it in this order, so those before the last added one are done."""
        for (name, _), space in self._spaces.items():
            if name == model:
                dense_ids = dense_ids[~np.isin(dense_ids, space.dense_ids)]
            elif name == model + ADDED:
                dense_ids = dense_ids[dense_ids > space.last_dense]
        return dense_ids

    def count_by_model(self, mask: Mask) -> dict[str, int]:
        """Return how many of the versions in the mask have a vector of each model."""
        has_vector: dict[str, Mask] = {}
        for (name, _), space in self._spaces.items():
            dense_ids = space.dense_ids
            own_mask = has_vector.setdefault(name.removesuffix(ADDED), np.zeros(len(mask), np.bool_))
            own_mask[dense_ids[dense_ids < len(mask)]] = True
        return {
            model: int(np.count_nonzero(own_mask & mask))
            for model, own_mask in has_vector.items()
            if SENTENCES not in model
        }

    def _combined_spaces(self, model: str, width: int) -> list[Space]:
        """Return the spaces that have vectors of a model and width: none, one or two. No version is in both."""
        spaces = self._spaces
        return [spaces[key] for key in ((model, width), (model + ADDED, width)) if key in spaces]

    def search(self, model: str, query: NDArray[np.float32], *, mask: Mask | None, limit: int) -> Hits | Refusal:
        """Return the `limit` versions nearest to the query, among the dense ids for which `mask` is true. Without a
        mask, search all. Return no hits if the tenant has no vector of that model."""
        spaces_and_query = self._resolve_query(model, query)
        if isinstance(spaces_and_query, Refusal):
            return spaces_and_query
        spaces, direction = spaces_and_query
        hits = NO_HITS
        for space in spaces if limit > 0 else ():
            hits = merge_hits(hits, space.search(direction, mask, limit), limit)
        return hits

    def plan_search(self, model: str, width: int, mask: Mask | None) -> list[SearchPlan]:
        """Return how `search` would search each space."""
        return [space.plan_search(mask) for space in self._combined_spaces(model, width)]

    def find_similar(
        self, model: str, queries: UnitVectors, *, mask: Mask | None, min_cosine: float, limit: int
    ) -> list[Hits]:
        """Return, for each query (a unit vector), the `limit` versions with the highest cosine above `min_cosine`.
        Cosines are rounded to four decimals, and equal ones are ordered newest first."""
        spaces = self._combined_spaces(model, queries.shape[1])
        hits_by_space = [space.find_similar(queries, mask, min_cosine, limit) for space in spaces]
        if len(spaces) < 2:
            return hits_by_space[0] if spaces else [NO_HITS for _ in queries]
        return [
            rank_newest_first(np.concatenate([one, other]), np.concatenate([scores, other_scores]), min_cosine, limit)
            for (one, scores), (other, other_scores) in zip(*hits_by_space, strict=True)
        ]

    def scores(self, model: str, query: NDArray[np.float32], dense_ids: DenseIds) -> Scores | Refusal:
        """Return the cosine of each of these versions with the query, in their order; 0 for those without a vector of
        the model."""
        spaces_and_query = self._resolve_query(model, query)
        if isinstance(spaces_and_query, Refusal):
            return spaces_and_query
        spaces, direction = spaces_and_query
        scores = np.zeros(len(dense_ids), np.float32)
        for space in spaces:
            scores += space.scores(direction, dense_ids)
        return scores

    def unit_vectors(
        self, model: str, width: int, dense_ids: DenseIds, query: NDArray[np.float32] | None = None
    ) -> UnitVectors:
        """Return the unit vectors of these versions, in their order, as an array of shape (versions, width); zeros for
        those without one. For a long text, it is that of the passage nearest to the query, or the mean of all passages
        without a query."""
        precise_query = None if query is None else query.astype(np.float64)
        parts = [space.unit_vectors(dense_ids, precise_query) for space in self._combined_spaces(model, width)]
        if not parts:
            return np.zeros((len(dense_ids), width), np.float32)
        return parts[0] if len(parts) == 1 else parts[0] + parts[1]

    def passage_cosines(self, model: str, query: NDArray[np.float32], dense: int) -> tuple[Offsets, Scores]:
        """Return the first character of each passage of a version, and its cosine with the query (a unit vector). A
        text that was embedded as a whole is one passage."""
        for space in self._combined_spaces(model, len(query)):
            passages = space.passage_cosines(query.astype(np.float64), dense)
            if len(passages[0]):
                return passages
        return np.empty(0, np.intp), np.empty(0, np.float32)

    def passage_rows(self, model: str, width: int, dense_ids: DenseIds) -> PassageRows:
        """Return the vectors of all passages of these versions."""
        read = partial(read_passage_rows, dense_ids=dense_ids, width=width)
        parts = [space.read(read) for space in self._combined_spaces(model, width)]
        if not parts:
            return PassageRows(np.empty(0, np.intp), np.empty(0, np.intp), np.empty((0, width), np.float32))
        return parts[0] if len(parts) == 1 else PassageRows(*map(np.concatenate, zip(*parts, strict=True)))

    def dump(self) -> list[tuple[int, str, bytes]]:
        """Return dense id, model and bytes of every row, sorted. Tests compare a store with its rebuilt copy by it."""
        return sorted(row for space in self._spaces.values() for row in space.dump())

    def _resolve_query(self, model: str, query: NDArray[np.float32]) -> tuple[list[Space], Query] | Refusal:
        """Return the spaces for the query, and the query as a unit vector."""
        vector = query.astype(np.float64)
        length = float(np.sqrt(vector @ vector))
        if not 0 < length < np.inf:
            return invalid("NO_DIRECTION", "the query vector is zero or not finite", "vector")
        spaces = self._combined_spaces(model, len(vector))
        widths = [width for name, width in self.spaces() if name == model]
        if not spaces and widths:
            expected = " or ".join(map(str, widths))
            message = f"the query vector has {len(vector)} numbers; those of `{model}` have {expected}"
            return invalid("WRONG_WIDTH", message, "vector", "embed the query with the same model")
        return spaces, vector / length
