"""Run SEARCH: rank items by relevance, with the score of each signal.

Rows with the same signals share one search, and the texts of many rows are embedded in one call.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Column, Floats, Values, concat_batches, dense_ids_of
from engine.database.query.errors import limit_error
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.search_operands import SignalOperands, resolve_fusion
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import MAX_CANDIDATES, Ranking, ScorePart
from engine.database.search.search import SearchSession, SearchSignal
from engine.database.search.signals import SIGNAL_NAMES
from engine.database.search.ways import DescribedWay, describe_way
from memql.ir import Variable
from memql.planner.operators import Search
from memql.types.graph_values import Datum

DEFAULT_LIMIT = 10
"""Rows of a SEARCH without LIMIT."""
EMBEDDING_BATCH_ROWS = 128
"""Rows whose texts are embedded together. A LIMIT of an outer operator should not wait for thousands of them."""
MAX_CACHED_RANKINGS = 256
"""Rankings cached for rows with the same signals; about ten megabytes."""
MAX_LISTED_CALLS = 10
"""Calls that PROFILE lists for a SEARCH: each row may have its own words."""

RowFilter = Callable[[Batch], Iterator[Batch]]
"""Filters rows that are joined with candidate items by the conditions that depend on the row."""


def search_rows(
    execution: QueryExecution,
    operator: Search,
    batches: Iterator[Batch],
    candidates: Iterator[Batch] | None,
    row_filter: RowFilter | None,
) -> Iterator[Batch]:
    search = execution.operator_state(operator, lambda: _SearchRun(execution, operator))
    if operator.ranks_rows:
        yield from _rank_rows(search, list(batches))
        return
    assert candidates is not None
    mask = search.candidate_mask(candidates)
    for batch in batches:
        for start in range(0, batch.size, EMBEDDING_BATCH_ROWS):
            chunk = batch.take(np.arange(start, min(start + EMBEDDING_BATCH_ROWS, batch.size)))
            yield from _search_batch(search, chunk, mask, row_filter)


def _search_batch(search: _SearchRun, batch: Batch, mask: Mask, row_filter: RowFilter | None) -> Iterator[Batch]:
    """Join each row with the items found for it."""
    variable = search.operator.variable
    signals, execution = search.signals(batch), search.execution
    for row in range(batch.size):
        row_mask = mask if row_filter is None else _filter_for_row(search, batch, row, mask, row_filter)
        ranking = search.rank(signals[row], row_mask, shared=row_filter is None)
        dense_ids = ranking.dense_ids[: search.limit]
        search.execution.count(len(dense_ids))
        if len(dense_ids):
            repeated = batch.take(np.full(len(dense_ids), row, np.int64))
            nodes = execution.nodes(dense_ids, search.operator.time)
            yield repeated.with_columns({variable: nodes, **_score_columns(search, ranking, len(dense_ids))})


def _filter_for_row(search: _SearchRun, batch: Batch, row: int, mask: Mask, row_filter: RowFilter) -> Mask:
    """Return which of the candidates qualify for this row."""
    execution, variable = search.execution, search.operator.variable
    dense_ids = np.flatnonzero(mask)
    execution.count(len(dense_ids))
    nodes = execution.nodes(dense_ids, search.operator.time)
    joined = batch.take(np.full(len(dense_ids), row, np.int64)).with_columns({variable: nodes})
    return _mask(execution, [dense_ids_of(part.columns[variable]) for part in row_filter(joined)])


def _rank_rows(search: _SearchRun, batches: Sequence[Batch]) -> Iterator[Batch]:
    """Rank rows that are already joined with an item, and keep those of the best items within the limit.

    Rows with the same signals are ranked together.
    """
    if not batches:
        return
    rows_batch = concat_batches(batches)
    search.execution.hold_rows(rows_batch.size)
    dense_ids = dense_ids_of(rows_batch.columns[search.operator.variable])
    if search.shared_signals is not None:
        yield from _rank_group(search, search.shared_signals, rows_batch, dense_ids)
        return
    groups: dict[object, tuple[Sequence[SearchSignal], list[int]]] = {}
    for row, signals in enumerate(search.signals(rows_batch)):
        groups.setdefault(_signals_key(signals), (signals, []))[1].append(row)
    for signals, rows in groups.values():
        group = rows_batch.take(np.array(rows, np.int64))
        yield from _rank_group(search, signals, group, dense_ids[rows])


def _rank_group(
    search: _SearchRun, signals: Sequence[SearchSignal], rows: Batch, dense_ids: Numbers
) -> Iterator[Batch]:
    ranking = search.rank(signals, _mask(search.execution, [dense_ids]), shared=False)
    rank_by_id = np.full(search.execution.view.scope.count, search.limit, np.int64)
    best = ranking.dense_ids[: search.limit]
    rank_by_id[best] = np.arange(len(best))
    ranks = rank_by_id[dense_ids]
    order = np.argsort(ranks, kind="stable")
    order = order[ranks[order] < search.limit]
    if len(order):
        scores = _score_columns(search, ranking, len(best))
        yield rows.take(order).with_columns(
            {variable: column.take(ranks[order]) for variable, column in scores.items()}
        )


def _mask(execution: QueryExecution, dense_ids: Sequence[Numbers]) -> Mask:
    mask = np.zeros(execution.view.scope.count, np.bool_)
    for part in dense_ids:
        mask[part[part > 0]] = True
    return mask


class _SearchRun:
    """One SEARCH operator, with its limit, fusion and signals. Rows differ only in the operands of the signals."""

    def __init__(self, execution: QueryExecution, operator: Search) -> None:
        self.execution = execution
        self.operator = operator
        self.limit = execution.constant_count(operator.limit, "LIMIT") if operator.limit is not None else DEFAULT_LIMIT
        max_rows = execution.view.limits.search_rows
        if self.limit > max_rows:
            message = f"a SEARCH returns at most {max_rows:,} rows"
            raise limit_error("search_rows", message, "ask for fewer")
        self._fusion = resolve_fusion(execution, operator.fusion)
        self._searches = SearchSession(execution.view_at(operator.time))
        self._operands = SignalOperands(execution, operator.signals, self._searches)
        self.shared_signals = self._operands.shared_signals
        self._rankings: dict[object, Ranking] = {}
        self._candidate_mask: Mask | None = None

    def candidate_mask(self, candidates: Iterator[Batch]) -> Mask:
        """Return the items that the filter admits for every row."""
        if self._candidate_mask is None:
            dense_ids = [dense_ids_of(batch.columns[self.operator.variable]) for batch in candidates]
            self._candidate_mask = _mask(self.execution, dense_ids)
        return self._candidate_mask

    def signals(self, batch: Batch) -> list[Sequence[SearchSignal]]:
        """Return the signals of each row."""
        if self.shared_signals is not None:
            return [self.shared_signals] * batch.size
        signals_per_row = self._operands.signals(batch)
        unique = {_signals_key(signals): signals for signals in signals_per_row}
        self._searches.prepare(list(unique.values()), self._fusion)
        return signals_per_row

    def rank(self, signals: Sequence[SearchSignal], mask: Mask, *, shared: bool) -> Ranking:
        """Return the ranking for these signals. With `shared`, all rows have the same filter and the ranking is
        cached."""
        key = _signals_key(signals)
        if shared and (cached := self._rankings.get(key)) is not None:
            return cached
        execution = self.execution
        execution.graph.check()
        if execution.monotonic is not None and len(execution.store_calls.get(id(self.operator), ())) < MAX_LISTED_CALLS:
            for call in self._searches.describe(
                [each for each in signals if each.query is not None], mask, self._fusion
            ):
                execution.record_call(self.operator, call)
        ranking = self._searches.search(
            signals, mask, max_candidates=max(self.limit, MAX_CANDIDATES), fusion=self._fusion
        )
        execution.count(len(ranking.dense_ids))
        for notice in ranking.notices:
            execution.add_notice(notice)
        if shared:
            if len(self._rankings) >= MAX_CACHED_RANKINGS:
                self._rankings.clear()
            self._rankings[key] = ranking
        return ranking


def _signals_key(signals: Sequence[SearchSignal]) -> object:
    """Return the cache key of signals. Between the rows of one SEARCH only the operands differ."""
    return tuple(
        signal.query if isinstance(signal.query, str) or signal.query is None else signal.query.tobytes()
        for signal in signals
    )


def _score_columns(search: _SearchRun, ranking: Ranking, count: int) -> Mapping[Variable, Column]:
    """Return the score columns of the hits."""
    operator = search.operator
    is_read = operator.score not in search.execution.unread_scores
    scores = _scores(search.execution.view, ranking, count) if is_read else [None] * count
    columns: dict[Variable, Column] = {operator.score: Values(scores)}
    if operator.total is not None:
        columns[operator.total] = Floats.of(ranking.totals[:count])
    return columns


def _scores(view: ReadView, ranking: Ranking, count: int) -> list[Datum]:
    """Return the score of each hit.

    A score has the total, the rank, the relevance, the raw score of each type of signal (the highest, if there are
    several of it), every part of the total, and the way by which the graph leads to the hit.
    """
    raw = {"words": np.zeros(count), "meaning": np.zeros(count), "graph": np.zeros(count)}
    signal_names: set[str] = set()
    for part in ranking.parts:
        if part.name in raw:
            part_values = part.raw[:count].astype(np.float64)
            raw[part.name] = np.maximum(raw[part.name], part_values) if part.name in signal_names else part_values
            signal_names.add(part.name)
    parts = [_part_scores(part, count) for part in ranking.parts]
    totals, relevances = ranking.totals[:count].tolist(), ranking.relevances[:count].tolist()
    signals = list(zip(*(column.tolist() for column in raw.values()), strict=True))
    return [
        {
            "total": total,
            "rank": index + 1,
            "relevance": relevances[index],
            **dict(zip(raw, signals[index], strict=True)),
            "parts": [scores_by_hit[index] for scores_by_hit in parts],
            "way": _way_map(describe_way(view, ranking, index)),
        }
        for index, total in enumerate(totals)
    ]


def _way_map(way: DescribedWay | None) -> Datum:
    if way is None:
        return None
    ids = {"origin_id": way.origin.id, "bridge_id": way.bridge.id if way.bridge else None}
    return {"text": way.text, **ids, "relation": way.relation, "sentence": way.sentence}


def _part_scores(part: ScorePart, count: int) -> list[Datum]:
    """Return what one part contributed to the total of each hit."""
    columns = (part.raw, part.rank, part.normalized, part.share)
    return [
        {
            "signal": SIGNAL_NAMES[part.name],
            "weight": part.weight,
            "raw": raw,
            "rank": rank or None,
            "normalized": normalized,
            "share": share,
        }
        for raw, rank, normalized, share in zip(*(column[:count].tolist() for column in columns), strict=True)
    ]
