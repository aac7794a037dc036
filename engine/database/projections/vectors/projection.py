"""The vector index of one tenant: nearest neighbours by cosine similarity.

Each version with an embedding is one row: dense id, root and unit vector, so that a dot product is the cosine. A long
text has a row for each of its passages, and its cosine is that of the nearest one.

The vectors of one model and width form a space, which is stored in a mapped file. The rows of a space ascend by dense
id. Vectors that were added to older versions are therefore in a space of their own, and reads combine the two. The
vectors of single sentences, which only contexts read, have two more. A partition gets added vectors from its home as
well as from its own worker, each in their order: those that don't ascend in one such space go to a further one.

Few qualifying rows are all compared. Among many, Lance's index selects candidates. Scores are always exact: the index
only decides which rows are scored.
"""

import shutil
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import compress
from pathlib import Path

import numpy as np
import orjson
from numpy.typing import NDArray

from engine.database.journal.store_seal import StoreSeal
from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Rows
from engine.database.projections.contract import Projection, StoreDamagedError
from engine.database.projections.vectors.index_builder import IndexBuilder
from engine.database.projections.vectors.nearest import (
    NO_HITS,
    DenseIds,
    Hits,
    Mask,
    Offsets,
    Query,
    Scores,
    UnitVectors,
    merge_hits,
    merge_similar,
)
from engine.database.projections.vectors.sentence_vectors import SentenceVectors
from engine.database.projections.vectors.snapshot import ALL_ROWS, PassageRows, SearchPlan, SpaceSnapshot
from engine.database.projections.vectors.space import Space
from engine.database.projections.vectors.vector_file import EARLIER_FORMATS, FORMAT, FileState
from engine.limits import Limits
from engine.model.events import ItemErased, ItemRecorded, VectorRecorded, VersionsErased
from engine.model.record_format import Record
from memql.errors import Refusal, invalid


def _select_ascending(
    events: Sequence[ItemRecorded | VectorRecorded], last_dense: int
) -> list[ItemRecorded | VectorRecorded]:
    """Return the events whose versions come after all before them."""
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
_MAX_ADDED_SPACES = 16
"""Spaces that vectors fill which are added out of order by choice: each search reads all of them."""
_STATE_FILE = "spaces.json"
_PURGE_STEP_SECONDS = 0.02
_BACKLOG_VECTORS = 250
"""New vectors in one step from which more are probably waiting."""


class VectorIndex(Projection):
    """The vectors of one tenant, in `vectors/` of the tenant's folder, sealed by `vectors.seal`."""

    name = "vectors"
    flush_delay_ms = 100
    """Nothing is buffered, but few small writes have a reader that waits for their vectors. With this delay, the thread
    wakes once for many of them."""

    def __init__(self, folder: Path, *, tenant: str, limits: Limits) -> None:
        self._folder = folder / "vectors"
        self._limits = limits
        self._tenant = tenant
        # The seal has the state of the spaces, by which each checks its own files.
        self._seal = StoreSeal(
            folder / "vectors.seal", tenant=tenant, file_format=FORMAT, base=self._folder, pattern=_STATE_FILE,
            copied_files=(_STATE_FILE,), earlier_formats=EARLIER_FORMATS,
        )  # fmt: skip
        # Replaced instead of changed when a space is added, since reads run concurrently.
        self._spaces: Mapping[tuple[str, int], Space] = {}
        self.position = 0
        self._is_consistent = True
        self._is_loaded = False
        self._builder = IndexBuilder()

    def load(self) -> None:
        """Map the vectors. Those that fit in memory are checked now, and the others when they are read."""
        try:
            if (position := self._seal.restore()) is None:
                raise StoreDamagedError("vectors")
            path = self._folder / _STATE_FILE
            for state in orjson.loads(path.read_bytes()) if path.exists() else ():
                self._add_space(FileState(**state))
            self._remove_unused_files()
            self._limit_memory()
            for space in self._spaces.values():
                if space.is_resident:
                    space.snapshot.check_rows()
        except FileNotFoundError, StoreDamagedError:
            self.clear()
        else:
            self.position, self._is_loaded = position, True

    def _remove_unused_files(self) -> None:
        used_paths = {self._folder / _STATE_FILE}
        used_paths.update(path for space in self._spaces.values() if space.file.state.row_count for path in space.paths)
        for path in set(self._folder.glob("*")) - used_paths:
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()

    def _add_space(self, state: FileState) -> Space:
        space = Space(self._folder, self._tenant, state, self._limits.vector_index_rows)
        self._spaces = {**self._spaces, (space.model, space.width): space}
        return space

    @property
    def has_files(self) -> bool:
        return self._folder.exists()

    @property
    def has_stale_bytes(self) -> bool:
        return any(space.has_unpurged_rows for space in self._spaces.values())

    def _extend_spaces(self, model: str, width: int, events: list[ItemRecorded | VectorRecorded]) -> None:
        """Add vectors to a space. Of added ones, leave out those that it has, and put the rest where they ascend."""
        while events:
            # A vector that adds the sentences repeats the passages.
            for space in self._combined_spaces(model.replace(ADDED, ""), width) if model.endswith(ADDED) else ():
                is_new = ~isin_sorted(np.array([event.dense for event in events], np.int64), space.dense_ids)
                events = list(compress(events, is_new))
            if events:
                space = self._spaces.get((model, width)) or self._add_space(FileState(model, width, is_packed=True))
                if ascending_events := _select_ascending(events, space.last_dense):
                    space.extend(ascending_events)
                is_done = len(ascending_events) == len(events) or not model.endswith(ADDED)
                model, events = model + ADDED, [] if is_done else events

    def apply(self, records: Sequence[Record]) -> None:
        new_events: dict[tuple[str, int], list[ItemRecorded | VectorRecorded]] = defaultdict(list)
        erased_roots: set[int] = set()
        erased_versions: set[int] = set()
        position = self.position
        for record in records:
            if record.position <= position:
                continue
            embedded_items = [item for item in record.item_events if item.vector]
            for event in (*embedded_items, *record.other_events):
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
        if any(space.file.is_damaged for space in self._spaces.values()):
            raise StoreDamagedError("vectors")
        for (model, width), events in sorted(new_events.items()):
            remaining_events = [
                event for event in events if event.root not in erased_roots and event.dense not in erased_versions
            ]
            self._extend_spaces(model, width, remaining_events)
        for space in self._spaces.values() if erased_roots or erased_versions else ():
            space.erase(np.array(sorted(erased_roots), np.int64), np.array(sorted(erased_versions), np.int64))
        self.position = position
        self._builder.has_backlog = sum(map(len, new_events.values())) >= _BACKLOG_VECTORS
        if full_spaces := [space for space in self._spaces.values() if space.has_full_batch]:
            self._store(full_spaces)
        self._is_consistent = True

    def _store(self, spaces: Iterable[Space]) -> None:
        """Append the new rows of these spaces to their files, and begin to index them if that is due."""
        grown_spaces = [space for space in spaces if len(space.snapshot.vectors)]
        for space in grown_spaces:
            space.store()
        self._limit_memory()
        if grown_spaces:
            self._builder.has_failed = False
            self._builder.start(self._spaces.values())

    def _limit_memory(self) -> None:
        """Let the smallest spaces stay in memory, and the others share the rest of it."""
        spaces, room = sorted(self._spaces.values(), key=lambda space: space.size), self._limits.vector_memory
        while spaces and spaces[0].size <= room:
            room -= spaces[0].size
            spaces.pop(0).file.max_bytes = None
        for space in spaces:
            space.file.max_bytes = room // len(spaces)

    def settle(self) -> None:
        """Begin to index what a backlog has delayed. Rows are visible as soon as they are applied."""
        if self._builder.has_backlog:
            self._builder.has_backlog = False
            self._builder.start(self._spaces.values())

    def seal(self) -> None:
        """Seal the store, unless a purge is due, which ends with a seal. Until then the last one holds: the files don't
        say which rows are erased, so the erasure must be applied again after a crash."""
        if self.has_stale_bytes:
            return
        self._is_consistent = False
        self._store(self._spaces.values())
        for space in self._spaces.values():
            space.file.sync()  # Otherwise a power failure could cause a rebuild days later, when a row is first read.
        if self.has_files:
            states = [space.file.state for space in self._spaces.values()]
            (self._folder / _STATE_FILE).write_bytes(orjson.dumps(states))
        self._seal.write(self.position)
        self._is_consistent = True

    def purge(self) -> bool:
        """Overwrite the erased rows, or wait a moment for a part of the index that is being built with them."""
        if not self._builder.pause(_PURGE_STEP_SECONDS):
            return False
        self._is_consistent = False
        for space in self._spaces.values():
            if space.has_unpurged_rows:
                space.purge()
        self.seal()
        self._remove_unused_files()
        self._builder.resume()
        return True

    def clear(self) -> None:
        self._builder.pause(None)
        self._spaces, self._builder = {}, IndexBuilder()
        self.position = 0
        self._is_consistent = self._is_loaded = True
        self._seal.remove()
        shutil.rmtree(self._folder, ignore_errors=True)

    def close(self) -> None:
        # After an interrupted record, or if never loaded, the last seal stays, and opening restores that state.
        try:
            if self._is_consistent and self._is_loaded:
                while self.has_stale_bytes:
                    self.purge()
                self.seal()
                self.settle()
                self._builder.wait(None)
        finally:
            self._builder.pause(None)
            self._spaces = {}

    # Reads

    def spaces(self) -> dict[tuple[str, int], int]:
        """Return the number of rows of each model and width."""
        counts: dict[tuple[str, int], int] = defaultdict(int)
        for (name, width), space in sorted(self._spaces.items()):
            if SENTENCES not in name:
                counts[name.replace(ADDED, ""), width] += space.remaining_count
        return dict(counts)

    def find_missing(self, model: str, dense_ids: DenseIds) -> DenseIds:
        """Return which of these versions, in ascending order, have no vector of the model."""
        for (name, _), space in self._spaces.items():
            if name.replace(ADDED, "") == model:
                dense_ids = dense_ids[~isin_sorted(dense_ids, space.dense_ids)]
        return dense_ids

    def find_order_bound(self, model: str, width: int) -> int:
        """Return the version after which vectors may be added out of order, without making too many spaces. One space
        stays free for those that are added in order."""
        space = self._spaces.get((model + (_MAX_ADDED_SPACES - 1) * ADDED, width))
        return space.last_dense if space else 0

    def count_added(self, model: str, are_left_out: Callable[[DenseIds], Mask]) -> int:
        """Return the number of vectors of a model that were added to older versions. Each call must leave out the same
        versions."""
        prefixes = model + ADDED, model + SENTENCES + ADDED
        spaces = (space for (name, _), space in self._spaces.items() if name.startswith(prefixes))
        return sum(space.count_without(are_left_out) for space in spaces)

    def count_by_model(self, mask: Mask) -> dict[str, int]:
        """Return how many of the versions in the mask have a vector of each model."""
        has_vector: dict[str, Mask] = {}
        for (name, _), space in self._spaces.items():
            dense_ids = space.dense_ids
            own_mask = has_vector.setdefault(name.replace(ADDED, ""), np.zeros(len(mask), np.bool_))
            own_mask[dense_ids[dense_ids < len(mask)]] = True
        return {
            model: int(np.count_nonzero(own_mask & mask))
            for model, own_mask in has_vector.items()
            if SENTENCES not in model
        }

    def _combined_spaces(self, model: str, width: int) -> list[Space]:
        """Return the spaces that have vectors of a model and width. No version is in two of them."""
        spaces, keys = self._spaces, [(model, width)]
        while (key := (keys[-1][0] + ADDED, width)) in spaces:
            keys.append(key)
        return [spaces[key] for key in keys if key in spaces]

    def search(
        self, model: str, query: NDArray[np.float32], *, mask: Mask | None, limit: int, within: Rows = ALL_ROWS
    ) -> Hits | Refusal:
        """Return the `limit` versions nearest to the query, among the dense ids for which `mask` is true. Without a
        mask, search all. Return no hits if the tenant has no vector of that model. `within` are the `rows` of the
        mask's scope."""
        spaces_and_query = self._resolve_query(model, query)
        if isinstance(spaces_and_query, Refusal):
            return spaces_and_query
        spaces, direction = spaces_and_query
        hits = NO_HITS
        for space in spaces if limit > 0 else ():
            snapshot = space.snapshot
            plan = self._plan_indexed(space, snapshot, mask, within)
            hits = merge_hits(hits, snapshot.search(direction, plan, limit), limit)
        return hits

    def _plan_indexed(self, space: Space, snapshot: SpaceSnapshot, mask: Mask | None, within: Rows) -> SearchPlan:
        """Plan a search, and begin to build the parts of the index that it misses."""
        builder, plan = self._builder, snapshot.plan_search(mask, space.min_indexed_rows, within)
        if len(plan.exact_offsets) >= space.min_indexed_rows and not space.file.is_damaged:
            space.needs_index, builder.has_backlog = True, False
            builder.start(self._spaces.values())
        return plan

    def plan_search(self, model: str, width: int, mask: Mask | None) -> list[SearchPlan]:
        """Return how `search` would search each space."""
        return [
            space.snapshot.plan_search(mask, space.min_indexed_rows) for space in self._combined_spaces(model, width)
        ]

    def find_similar(
        self,
        model: str,
        queries: UnitVectors,
        *,
        mask: Mask | None,
        min_cosine: float,
        limit: int,
        within: Rows = ALL_ROWS,
    ) -> list[Hits]:
        """Return, for each query (a unit vector), the `limit` versions with the highest cosine above `min_cosine`.
        Cosines are rounded to four decimals, and equal ones are ordered newest first."""
        spaces = self._combined_spaces(model, queries.shape[1])
        hits_by_space = []
        for space in spaces:
            snapshot = space.snapshot
            if space.is_resident:  # One product for all queries costs less than the index for each.
                plan = snapshot.plan_search(mask, np.inf, within)
            else:
                plan = self._plan_indexed(space, snapshot, mask, within)
            hits_by_space.append(snapshot.find_similar(queries, plan, min_cosine, limit))
        if len(spaces) < 2:
            return hits_by_space[0] if spaces else [NO_HITS for _ in queries]
        return merge_similar(hits_by_space, min_cosine, limit)

    def scores(self, model: str, query: NDArray[np.float32], dense_ids: DenseIds) -> Scores | Refusal:
        """Return the cosine of each of these versions with the query, in their order; 0 for those without a vector of
        the model."""
        spaces_and_query = self._resolve_query(model, query)
        if isinstance(spaces_and_query, Refusal):
            return spaces_and_query
        spaces, direction = spaces_and_query
        scores = np.zeros(len(dense_ids), np.float32)
        for space in spaces:
            scores += space.snapshot.cosines(direction, dense_ids)
        return scores

    def unit_vectors(
        self, model: str, width: int, dense_ids: DenseIds, query: NDArray[np.float32] | None = None
    ) -> UnitVectors:
        """Return the unit vectors of these versions, in their order, as an array of shape (versions, width); zeros for
        those without one. For a long text, it is that of the passage nearest to the query, or the mean of all passages
        without a query."""
        precise_query = None if query is None else query.astype(np.float64)
        parts = [
            space.snapshot.read_vectors(dense_ids, precise_query, width)
            for space in self._combined_spaces(model, width)
        ]
        if not parts:
            return np.zeros((len(dense_ids), width), np.float32)
        return sum(parts[1:], parts[0])

    def passage_cosines(self, model: str, query: NDArray[np.float32], dense: int) -> tuple[Offsets, Scores]:
        """Return the first character of each passage of a version, and its cosine with the query (a unit vector). A
        text that was embedded as a whole is one passage."""
        for space in self._combined_spaces(model, len(query)):
            passages = space.snapshot.passage_cosines(query.astype(np.float64), dense)
            if len(passages[0]):
                return passages
        return np.empty(0, np.intp), np.empty(0, np.float32)

    def passage_rows(self, model: str, width: int, dense_ids: DenseIds) -> PassageRows:
        """Return the vectors of all passages of these versions."""
        parts = [space.snapshot.read_passage_rows(dense_ids) for space in self._combined_spaces(model, width)]
        if not parts:
            return PassageRows(np.empty(0, np.intp), np.empty(0, np.intp), np.empty((0, width), np.float32))
        return parts[0] if len(parts) == 1 else PassageRows(*map(np.concatenate, zip(*parts, strict=True)))

    def locate_sentences(self, model: str, width: int, dense_ids: DenseIds, starts: Offsets) -> SentenceVectors:
        """Return the vectors of the sentences that begin at a character of each version."""
        sentence_spaces = [space.snapshot for space in self._combined_spaces(model + SENTENCES, width)]
        passage_spaces = [space.snapshot for space in self._combined_spaces(model, width)]
        return SentenceVectors(sentence_spaces, passage_spaces, width, dense_ids, starts)

    def dump(self) -> list[tuple[int, str, bytes]]:
        """Return dense id, model and bytes of every row, sorted. Tests compare a store with its rebuilt copy by it."""
        snapshots = [(space.model, space.snapshot) for space in self._spaces.values()]
        return sorted(
            (dense, model, vector.tobytes())
            for model, snapshot in snapshots
            for offsets, vectors in snapshot.read_rows()
            for dense, vector in zip(snapshot.dense_ids[offsets].tolist(), vectors, strict=True)
        )

    def _resolve_query(self, model: str, query: NDArray[np.float32]) -> tuple[list[Space], Query] | Refusal:
        """Return the spaces for the query, and the query as a unit vector."""
        vector = query.astype(np.float64)
        length = float(np.sqrt(vector @ vector))
        if not 0 < length < np.inf:
            return invalid("NO_DIRECTION", "the query vector is zero or not finite", "vector")
        spaces = self._combined_spaces(model, len(vector))
        if not spaces and (widths := [width for name, width in self.spaces() if name == model]):
            expected = " or ".join(map(str, widths))
            message = f"the query vector has {len(vector)} numbers; those of `{model}` have {expected}"
            return invalid("WRONG_WIDTH", message, "vector", "embed the query with the same model")
        return spaces, vector / length
