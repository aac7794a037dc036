"""Row operators: filter, project, unwind, page, sort, distinct, aggregate and union."""

import itertools
from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.query.batch import (
    Batch,
    Column,
    NodeLists,
    Values,
    concat_batches,
    concat_columns,
    count_characters,
    is_array,
)
from engine.database.query.columns.row_comparison import sort_rows
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.groups import GroupTable, merge_batches
from memql.functions import UndefinedResultError
from memql.functions.function import describe_value
from memql.interpreter import evaluation_error
from memql.ir import Local, Variable
from memql.planner.operators import Distinct, Filter, Order, Page, Project, Union, Unwind
from memql.types.graph_values import Datum


def filter_rows(execution: QueryExecution, operator: Filter, batches: Iterator[Batch]) -> Iterator[Batch]:
    conditions = [execution.prepare(condition) for condition in operator.conditions]
    for batch in batches:
        result = batch
        for condition in conditions:
            if not result.size:
                break
            result = result.filter(condition.mask(result))
        yield result


def project(execution: QueryExecution, operator: Project, batches: Iterator[Batch]) -> Iterator[Batch]:
    items = [(variable, execution.prepare(expression)) for variable, expression in operator.items]
    for batch in batches:
        columns = {variable: item.column(batch) for variable, item in items}
        yield batch.with_columns(columns) if operator.keeps_input else Batch(batch.size, columns)


def unwind(execution: QueryExecution, operator: Unwind, batches: Iterator[Batch]) -> Iterator[Batch]:
    list_expression = execution.prepare(operator.list)
    for batch in batches:
        if isinstance(operator.list, Local) and isinstance(lists := batch.columns[operator.list.variable], NodeLists):
            yield from _unwind_nodes(execution, operator, batch, lists)
            continue
        rows: list[int] = []
        members: list[Datum] = []
        for row, value in enumerate(list_expression.iterate_members(batch)):
            if value is None:
                continue
            if not isinstance(value, list | range):
                error = UndefinedResultError("Q213", f"UNWIND takes a list, not {describe_value(value)}")
                raise evaluation_error(error, operator.list.span)
            for start in itertools.count(0, UNWIND_BATCH_ROWS):
                if not (chunk := value[start : start + UNWIND_BATCH_ROWS]):
                    break
                execution.count(len(chunk))
                rows += [row] * len(chunk)
                members += chunk
                if len(rows) >= UNWIND_BATCH_ROWS:
                    yield _unwound_batch(operator, batch, rows, members)
                    rows, members = [], []
        if rows:
            yield _unwound_batch(operator, batch, rows, members)


UNWIND_BATCH_ROWS = 16_384
"""List members per batch."""


def _unwind_nodes(execution: QueryExecution, operator: Unwind, batch: Batch, column: NodeLists) -> Iterator[Batch]:
    """Unwind collected nodes without reading them."""
    totals = column.sizes.cumsum()
    offsets = column.lists.starts[column.numbers + 1] - totals
    count = int(totals[-1])
    for start in range(0, count, UNWIND_BATCH_ROWS):
        places = np.arange(start, min(start + UNWIND_BATCH_ROWS, count))
        rows = totals.searchsorted(places, "right")
        result = batch.take(rows).with_columns({operator.variable: column.lists.members.take(places + offsets[rows])})
        execution.count_batch(result)
        yield result


def _unwound_batch(operator: Unwind, batch: Batch, rows: list[int], members: list[Datum]) -> Batch:
    return batch.take(np.array(rows, np.int64)).with_columns({operator.variable: Values(members)})


def page(execution: QueryExecution, operator: Page, batches: Iterator[Batch]) -> Iterator[Batch]:
    skip = execution.constant_count(operator.skip, "SKIP") if operator.skip is not None else 0
    remaining = execution.constant_count(operator.limit, "LIMIT") if operator.limit is not None else 2**62
    if not remaining:
        return
    for batch in batches:
        start, skip = min(skip, batch.size), max(0, skip - batch.size)
        end = min(batch.size, start + remaining)
        if end > start:
            remaining -= end - start
            yield batch.take(np.arange(start, end))
        if not remaining:
            return


# Operators that need all rows


def order(execution: QueryExecution, operator: Order, batches: Iterator[Batch]) -> Iterator[Batch]:
    sort_keys = [execution.prepare(sort.expression) for sort in operator.keys]
    descending = [sort.descending for sort in operator.keys]
    first = sum(execution.constant_count(count, "LIMIT") for count in operator.first) if operator.first else None
    buffer: list[tuple[Batch, list[Column]]] = []
    buffered_rows = buffered_characters = 0
    for batch in batches:
        key_columns = [key.column(batch) for key in sort_keys]
        if all(map(is_array, key_columns)):
            execution.count_array(batch.size, passes=1 if first else 8)
        else:
            execution.count(batch.size)
        execution.hold_rows(batch.size)
        buffered_characters += execution.hold_values(batch.columns.values())
        buffer.append((batch, key_columns))
        buffered_rows += batch.size
        if first is not None and buffered_rows > max(4 * first, 20_000):
            buffer = [_sort(execution, buffer, descending, first)]
            remaining = buffer[0][0]
            execution.rows_held -= buffered_rows - remaining.size
            execution.characters_held -= buffered_characters - count_characters(remaining.columns.values())
            buffered_rows, buffered_characters = remaining.size, count_characters(remaining.columns.values())
    if buffer:
        yield _sort(execution, buffer, descending, first)[0]


def _sort(
    execution: QueryExecution,
    buffer: Sequence[tuple[Batch, list[Column]]],
    descending: Sequence[bool],
    first: int | None,
) -> tuple[Batch, list[Column]]:
    """Sort all rows, or return only the first ones. The sort is stable."""
    merged = concat_batches([batch for batch, _ in buffer])
    columns = [
        concat_columns([key_columns[position] for _, key_columns in buffer]) for position in range(len(descending))
    ]
    rows = sort_rows(columns, descending, execution.graph, first)
    return merged.take(rows), [column.take(rows) for column in columns]


def distinct(execution: QueryExecution, operator: Distinct, batches: Iterator[Batch]) -> Iterator[Batch]:
    groups = GroupTable(execution)
    for batch in merge_batches(batches, lambda: groups.count):
        _, new_rows = groups.assign([batch.columns[variable] for variable in operator.variables], batch.size)
        yield batch.take(new_rows)


def union(execution: QueryExecution, operator: Union, parts: Sequence[Iterator[Batch]]) -> Iterator[Batch]:
    """Concatenate the parts. Their columns become plain values, since a column may hold nodes in one part and texts in
    another."""
    for part_columns, batches in zip(operator.part_columns, parts, strict=True):
        for batch in batches:
            columns: dict[Variable, Column] = {
                column: Values(list(batch.columns[part_column].datums(execution.graph)))
                for column, part_column in zip(operator.columns, part_columns, strict=True)
            }
            yield Batch(batch.size, columns)
