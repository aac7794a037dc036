"""Draft the last updating clauses of a statement in bulk, if nothing reads what they create.

The result is that of running the rows one by one. Wherever that is not certain, and at any error, nothing is drafted.
"""

from collections.abc import Iterable, Sequence, Set
from dataclasses import replace

import numpy as np

from engine.database.query.batch import Batch, Nodes, Values, concat_batches
from engine.database.query.draft import Draft, find_ids
from engine.database.query.execution import QueryExecution
from engine.database.query.updates import values
from engine.database.query.updates.bulk.clauses import BulkRunner, Target
from engine.database.query.updates.bulk.properties import NeedsSingleRowsError, require
from engine.database.query.updates.clauses import Findings
from engine.database.query.updates.defaults import may_need_defaults
from engine.database.query.updates.draft_graph import DraftGraph, Entity
from engine.model.bulk_rows import BulkRows, NewNode, NewRow
from engine.runtime.refusals import RefusedError
from memql import ir
from memql.compiler import CompiledQuery
from memql.functions.function import UndefinedResultError
from memql.interpreter import EvaluationError
from memql.ir import Variable, updates, visitor
from memql.planner import operators, traversal
from memql.planner.required_columns import used_variables
from memql.types.graph_values import Node, Relation
from memql.types.plain_nodes import PLAIN_KIND

MIN_BULK_ROWS = 17
"""Rows, and new nodes and relations, from which a statement runs in bulk. Fewer new nodes are embedded at once."""
_RESULT_OPERATORS = (operators.Project, operators.Aggregate, operators.Page)


def draft_in_bulk(
    execution: QueryExecution, graph: DraftGraph, compiled: CompiledQuery, batches: Sequence[Batch], draft: Draft
) -> Findings | None:
    """Run the last operator that writes for these rows. Return None, and change nothing, if that isn't possible."""
    if graph.is_repeated or sum(batch.size for batch in batches) < MIN_BULK_ROWS:
        return None

    batch = concat_batches(batches)
    operator = compiled.write_operators[-1]
    assert isinstance(operator, operators.Update)
    attempt = replace(execution, notices=[])  # The steps of a failed attempt don't count.
    runner = BulkRunner(attempt, graph, batch)
    draw_count = graph.random.draw_count
    try:
        principal = graph.stored.scope.principal
        require(graph.stored.limits.allows_plain_nodes(is_admin=principal.admin) and not principal.receives_grants)
        _check_result(compiled, operator)
        runner.run(operator.clauses)
        require(not may_need_defaults(graph.stored.prompt_rules.defaults, runner.rows))
        require(len(runner.rows) >= MIN_BULK_ROWS or not any(isinstance(row, NewNode) for row in runner.rows))
        # A repeated request runs row by row, which would give the same random numbers to other properties.
        require(compiled.plan is operator or not runner.assignments or graph.random.draw_count == draw_count)
        read_ids, read_versions = _list_reads(graph, runner, batch.select(used_variables(operator)))
    except NeedsSingleRowsError, RefusedError, EvaluationError, UndefinedResultError:
        graph.random.draw_count = draw_count
        return None

    for notice in attempt.notices:
        execution.add_notice(notice)
    for entity, properties, clause in runner.assignments:
        graph.check()
        values.set_properties(graph, entity, properties, clause.span, replaces=clause.replaces)

    ids = graph.generate_ids(["item" if type(row) is NewNode else "rel" for row in runner.rows])
    draft.bulk = BulkRows(runner.rows, ids, runner.labels, runner.relation_kinds, read_versions)
    draft.spans += runner.spans
    draft.read_ids |= read_ids
    draft.rows = batch if compiled.plan is operator else _bind_variables(graph, batch, runner, ids)
    return runner.findings


def _check_result(compiled: CompiledQuery, update: operators.Update) -> None:
    """Accept a RETURN that only counts what the clauses bind, or takes its ids."""
    variables = {variable for clause in update.clauses for variable in updates.new_variables(clause)}
    operator = compiled.plan
    while operator is not update:
        if not isinstance(operator, _RESULT_OPERATORS):
            raise NeedsSingleRowsError
        require(variables.isdisjoint(compiled.columns))
        require(not any(_reads_content(expression, variables) for expression in traversal.expressions(operator)))
        operator = operator.source


def _reads_content(expression: ir.Expression, variables: Set[Variable]) -> bool:
    match expression:
        case ir.Call("id" | "elementId", (ir.Local(),)) | ir.AggregateCall("count", ir.Local()):
            return False
        case ir.Local(variable):
            return variable in variables
    return any(_reads_content(child, variables) for child in visitor.children(expression))


def _list_reads(graph: DraftGraph, runner: BulkRunner, batch: Batch) -> tuple[set[str], list[int]]:
    """Return the ids of what the clauses have read; for nodes that they only connect or change, the dense ids."""
    ids: set[str] = set()
    matched = [np.empty(0, np.int64)]
    for variable, column in batch.columns.items():
        if variable not in runner.evaluated_variables and isinstance(column, Nodes):
            require(variable in runner.matched_variables)
            matched.append(column.numbers)
        else:
            ids.update(find_ids(column.datums(graph)))
    require(not (ids and runner.assignments))  # An expression may have read what an assignment changes.

    numbers = np.sort(np.concatenate(matched))
    versions = numbers[np.diff(numbers, prepend=0) > 0].tolist()  # `np.unique` hashes, which takes far longer.
    if graph.stored.catalog.partitions:  # The ids decide to which partition the statement belongs.
        ids.update(item.id for item in graph.stored.items(versions))
    return ids, versions


def _bind_variables(graph: DraftGraph, batch: Batch, runner: BulkRunner, ids: Iterable[str]) -> Batch:
    """Return the rows with the variables of the clauses. New nodes and relations have no state yet."""
    entities: dict[Target, Entity] = dict(
        zip(runner.rows, map(_create_entity, runner.rows, ids, strict=False), strict=True)
    )
    columns = {
        variable: Values([entities.get(target, target) for target in targets])
        for variable, targets in runner.bindings.items()
    }
    if not runner.assignments:
        return batch.with_columns(columns)

    # The stored columns of properties lack the assignments, so RETURN must read the nodes themselves.
    matched = {variable: Values(list(column.datums(graph))) for variable, column in batch.columns.items()}
    return Batch(batch.size, matched | columns)


def _create_entity(row: NewRow, id_: str) -> Entity:
    if isinstance(row, NewNode):
        return Node(id_, PLAIN_KIND, row.labels, row.properties, None)
    return Relation(id_, row.kind, row.weight, row.properties, None, is_plain=True)
