"""Scan: join each row with each visible item, found by id or key, through the graph store or by a full scan.

The graph store only narrows the candidates. It holds the current versions of its own position, which may be before or
after that of the read view. Versions that may differ between the two positions are therefore added, and every condition
is tested again on the items themselves. The rows do not depend on what the store returns.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

import numpy as np

from engine.database.projections.columns.end_index import concatenate_ranges
from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.graph.database import GraphError
from engine.database.query.batch import FIRST_BATCH_ROWS, MAX_BATCH_ROWS, Batch
from engine.database.query.columns.labels import find_label_mask
from engine.database.query.execution import MIN_COLUMN_ROWS, QueryExecution, kind_mask
from engine.database.query.graph.statements import Statement, scan_statement
from engine.database.query.graph.store_choice import may_test_values
from engine.database.query.key_lookup import Matches, find_by_columns, find_by_values
from engine.database.query.operators.required_keys import hash_required_keys
from engine.model.statement_reads import NodeLookup
from memql.explain.store_calls import StoreCall
from memql.interpreter import EvaluationError
from memql.planner.operators import Scan
from memql.types.comparison import as_time
from memql.types.graph_values import NODE_PROPERTIES, Datum
from memql.types.temporal import TEMPORAL_TYPES

FULL_BATCH_ROWS = 65_536
"""Rows of each batch if all rows are needed."""
MIN_GRAPH_SCAN_ITEMS = 400
"""Items below which reading them all is faster than a query of the graph store (about 3 ms)."""
GRAPH_QUERY_READS = 2_000
"""Items that can be read in the time of one query of the graph store."""
_SAMPLED_ITEMS = 20
_GRAPH_REASON = "the property has no column in memory yet"


def scan(execution: QueryExecution, operator: Scan, batches: Iterator[Batch]) -> Iterator[Batch]:
    ids = execution.prepare(operator.ids) if operator.ids is not None else None
    candidates: Numbers | None = None
    if operator.kinds is None and operator.labels:
        operator = replace(operator, kinds=execution.view.catalog.kinds_with_labels(operator.labels))
    for batch in batches:
        matches = _find_by_lists(execution, operator, batch) if operator.key_lists else None
        if matches is None and operator.keys:
            matches = _find_by_keys(execution, operator, batch)
        if matches is None or not len(matches.versions):
            execution.operator_state(operator, partial(_compare_times, execution, operator, batch), "times")
        if matches is not None:
            yield from _join_matches(execution, operator, batch, matches)
            continue
        if ids is not None:
            yield _scan_by_id(execution, operator, batch, ids.datums(batch))
            continue
        _note_scan(execution, operator, batch)
        if candidates is None:
            candidates = _visible_items(execution, operator)
            if operator.equals:
                candidates = _filter_by_graph(execution, operator, candidates)
        yield from _cross_join(execution, operator, batch, candidates)


def _compare_times(execution: QueryExecution, operator: Scan, batch: Batch) -> None:
    """Compare the times that are looked for with those of a few items. An index compares none, so nothing else would
    tell that a date is never equal to a stored datetime."""
    if execution.view.reads:  # Statements that write often look for what doesn't exist, and must stay quick.
        return

    for name, expression in (*operator.keys, *operator.equals, *operator.key_lists):
        try:
            (value,) = execution.prepare(expression).datums(batch.take(np.array([0])))
        except EvaluationError:
            continue  # The filter reports it.
        value = value[0] if isinstance(value, list) and value else value
        if type(as_time(value)) not in TEMPORAL_TYPES:
            continue

        versions = _visible_items(execution, operator)[-_SAMPLED_ITEMS:]
        for node in filter(None, execution.nodes(versions, operator.time).datums(execution.graph)):
            if {node.kind, *node.labels}.issuperset(operator.labels):
                execution.evaluator.note_times(node.properties.get(name), value, is_order=False)


def _note_scan(execution: QueryExecution, operator: Scan, batch: Batch) -> None:
    """Note that all items are tested. A filter above drops those without the keys, so their changes don't matter."""
    if reads := execution.view_at(operator.time).reads:
        names, key_hashes = hash_required_keys(execution, operator.keys or operator.equals, batch)
        reads.note_lookup(NodeLookup(operator.kinds, operator.labels, names), key_hashes)


def _scan_by_id(execution: QueryExecution, operator: Scan, batch: Batch, ids: list[Datum]) -> Batch:
    """Join each row with the items whose ids it lists, each once."""
    view = execution.view_at(operator.time)
    ids_per_row = [dict.fromkeys(id_ for id_ in row_ids or () if isinstance(id_, str)) for row_ids in ids]
    roots_by_id = view.roots_of({id_ for row_ids in ids_per_row for id_ in row_ids})
    pairs = [
        (row, roots_by_id[id_]) for row, row_ids in enumerate(ids_per_row) for id_ in row_ids if id_ in roots_by_id
    ]
    rows, roots = np.array(pairs, np.int64).reshape(-1, 2).T
    if view.reads:
        view.reads.note_items(roots)

    if view.scope.history:
        positions, dense_ids = view.scope.versions(roots, np.full(len(roots), operator.includes_retired))
        rows = rows[positions]
    else:
        dense_ids = (
            view.scope.last_known_versions(roots) if operator.includes_retired else view.scope.visible_versions(roots)
        )
    selection = np.flatnonzero((dense_ids > 0) & kind_mask(execution, dense_ids, operator.kinds))
    execution.count(len(selection))
    nodes = execution.nodes(dense_ids[selection], operator.time)
    return batch.take(rows[selection]).with_columns({operator.variable: nodes})


def _find_by_keys(execution: QueryExecution, operator: Scan, batch: Batch) -> Matches | None:
    """Return for each row the items that may have its keys; None if all items have to be tested."""
    view, names = execution.view_at(operator.time), tuple(name for name, _ in operator.keys)
    # An index of all kinds reads the whole tenant, which a single lookup without a label doesn't justify.
    if view.scope.history or not (operator.kinds or operator.labels or batch.size > 1 or "id" in names):
        return None
    try:
        columns = [execution.prepare(value).datums(batch) for _, value in operator.keys]
    except EvaluationError:
        return None  # The filter reports it, unless another condition rejects the row first.
    check = execution.graph.check
    matches = find_by_columns(
        view, operator.kinds, names, columns, check, includes_retired=operator.includes_retired, labels=operator.labels
    )

    # Tables often number their rows alike, so that each row would be copied once for each table.
    for label in operator.labels if batch.size >= MIN_COLUMN_ROWS else ():
        if (has_label := find_label_mask(view, label, len(matches.versions))) is not None:
            matches = matches.filter(has_label[matches.versions])
    return matches


def _find_by_lists(execution: QueryExecution, operator: Scan, batch: Batch) -> Matches | None:
    """Return for each row the items that may have a value of one of its lists; None if all items have to be tested."""
    view = execution.view_at(operator.time)
    if view.scope.history:
        return None
    matches: list[set[int]] = [set() for _ in range(batch.size)]
    for name, members in operator.key_lists:
        try:
            lists = execution.prepare(members).datums(batch)
        except EvaluationError:
            return None
        if not all(isinstance(values, list) for values in lists):
            return None  # The filter reports it.

        key_count = sum(map(len, lists))
        if key_count > batch.size * view.scope.count:
            return None
        execution.count(key_count)
        keys = [(row, value) for row, values in enumerate(lists) for value in values if value is not None]
        versions = find_by_values(
            view,
            operator.kinds,
            (name,),
            [(value,) for _, value in keys],
            execution.graph.check,
            includes_retired=operator.includes_retired,
            labels=operator.labels,
        )
        for (row, _), key_versions in zip(keys, versions, strict=True):
            execution.count(len(key_versions))
            matches[row].update(key_versions)
    return Matches.of([sorted(versions) for versions in matches])


def _join_matches(execution: QueryExecution, operator: Scan, batch: Batch, matches: Matches) -> Iterator[Batch]:
    lengths = matches.ends - matches.begins
    execution.count(int(lengths.sum()))
    rows = np.arange(batch.size).repeat(lengths)
    dense_ids = matches.versions[concatenate_ranges(matches.begins, matches.ends)]
    if batch.size and (lengths == 1).all():
        yield batch.with_columns({operator.variable: execution.nodes(dense_ids, operator.time)})
        return

    for start in range(0, len(rows), MAX_BATCH_ROWS):
        part = slice(start, start + MAX_BATCH_ROWS)
        yield batch.take(rows[part]).with_columns({operator.variable: execution.nodes(dense_ids[part], operator.time)})


def _cross_join(execution: QueryExecution, operator: Scan, batch: Batch, dense_ids: Numbers) -> Iterator[Batch]:
    """Join each row with each of these items."""
    size, max_size = (FULL_BATCH_ROWS,) * 2 if operator.reads_all else (FIRST_BATCH_ROWS, MAX_BATCH_ROWS)
    per_row = max(1, len(dense_ids))
    for start in range(0, batch.size, max(1, MAX_BATCH_ROWS // per_row)):
        rows = np.arange(start, min(batch.size, start + max(1, MAX_BATCH_ROWS // per_row)))
        offset = 0
        while offset < len(dense_ids):
            chunk = dense_ids[offset : offset + size] if len(rows) == 1 else dense_ids
            offset += len(chunk)
            size = min(max_size, size * 2)
            execution.count_array(len(rows) * len(chunk), passes=1 + len(batch.columns))
            if len(rows) == 1 and not batch.columns:
                yield Batch(len(chunk), {operator.variable: execution.nodes(chunk, operator.time)})
                continue
            repeated = batch.take(np.repeat(rows, len(chunk)))
            yield repeated.with_columns({operator.variable: execution.nodes(np.tile(chunk, len(rows)), operator.time)})


def _visible_items(execution: QueryExecution, operator: Scan) -> Numbers:
    """Return the dense ids of the items of the scan's kinds, in order."""
    view = execution.view_at(operator.time)
    scope = view.scope
    mask = scope.accessible_mask if operator.includes_retired else scope.visible_mask
    if operator.kinds is not None:
        mask = scope.of_kinds(mask, *operator.kinds)
    # The few items of one user are tested faster by the filter above.
    for label in operator.labels if isinstance(scope.rows, slice) else ():
        if (has_label := find_label_mask(view, label, int(np.count_nonzero(mask)))) is not None:
            mask = mask & has_label

    dense_ids = scope.list_versions(mask)
    if operator.includes_retired and not scope.history:
        dense_ids = dense_ids[scope.last_known_versions(scope.columns.column("root")[dense_ids]) == dense_ids]
    return dense_ids


def plan_scan_calls(execution: QueryExecution, operator: Scan) -> list[StoreCall]:
    """Return the calls that a scan by values would make now."""
    item_count = len(_visible_items(execution, replace(operator, time=None)))
    statement = _choose_statement(execution, operator, item_count, is_read=False)
    if statement is None or execution.view.stores.graph.unavailability:
        return [StoreCall("columns")]
    return [StoreCall("columns"), StoreCall("graph", _GRAPH_REASON, statement.text)]


def _choose_statement(execution: QueryExecution, operator: Scan, item_count: int, *, is_read: bool) -> Statement | None:
    """Return the statement that narrows so many items; None if the graph store is of no use. A column in memory finds
    them faster, and repeated scans cause it to be loaded."""
    view = execution.view
    if not operator.kinds or item_count <= MIN_GRAPH_SCAN_ITEMS or view.limits.pattern_store == "cache":
        return None
    for name in (name for name, _ in operator.equals if name not in NODE_PROPERTIES):
        count, check = view.scope.count, execution.graph.check
        if view.properties.get_column(name, count, GRAPH_QUERY_READS, view.index, check, is_read=is_read) is not None:
            return None
    statement = scan_statement(operator, execution.parameters)
    return statement if statement.conditions and may_test_values(view) else None


def _filter_by_graph(execution: QueryExecution, operator: Scan, dense_ids: Numbers) -> Numbers:
    """Return the items that may have the required values: all of them, unless the graph store narrows them."""
    graph, columns = execution.view.stores.graph, execution.view.scope.columns
    execution.record_call(operator, StoreCall("columns"))
    statement = _choose_statement(execution, operator, len(dense_ids), is_read=True)
    execution.wants_graph |= statement is not None
    if statement is None or graph.unavailability:
        return dense_ids
    execution.record_call(operator, StoreCall("graph", _GRAPH_REASON, statement.text))
    deadline_ms = execution.view.limits.graph_match_ms
    try:
        (matches,), position = graph.read_columns(statement.text, statement.parameters, deadline_ms=deadline_ms)
    except GraphError as error:
        execution.record_call(operator, StoreCall("columns", f"fallback: {error}"))
        return dense_ids
    is_undecided = (columns.column("born")[dense_ids] > position) | (columns.column("died")[dense_ids] <= position)
    return np.intersect1d(dense_ids, np.concatenate([matches, dense_ids[is_undecided]]))
