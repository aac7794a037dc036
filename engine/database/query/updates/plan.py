"""Run a plan with updating clauses to its end, before anything is committed: a RETURN that fails writes nothing."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import dropwhile
from typing import NamedTuple

from engine.database.query.batch import UNIT, Batch, Values
from engine.database.query.draft import Draft, find_ids
from engine.database.query.errors import limit_error, query_error
from engine.database.query.execution import QueryExecution
from engine.database.query.plan_runner import collect_rows, run_operator
from engine.database.query.updates.bulk.statement import draft_in_bulk
from engine.database.query.updates.clauses import ClauseRunner, Findings
from engine.database.query.updates.commands import add_commands
from engine.database.query.updates.defaults import DefaultFiller
from engine.database.query.updates.draft_graph import DraftGraph
from engine.database.query.updates.merge import Bindings
from engine.database.query.updates.values import ACCESS_HINT
from engine.model.bulk_rows import NewNode
from memql.catalog.access_rules import is_team_owner
from memql.catalog.kinds import ANSWER_KIND, ANSWERED_FROM
from memql.compiler import CompiledQuery
from memql.ir import updates
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.planner.required_columns import used_variables
from memql.syntax import ast
from memql.types.graph_values import Node, Relation
from memql.types.plain_nodes import PLAIN_KIND

_ROW_OPERATORS = (
    operators.Argument, operators.Unit, operators.Project, operators.Filter, operators.Unwind, operators.Aggregate,
    operators.Distinct, operators.Order, operators.Page, operators.Union, operators.Apply, operators.OptionalMatch,
    operators.SubqueryApply, *operators.BARRIERS,
)  # fmt: skip
"""Operators that only read the values in their rows."""
_QUOTED_CHARACTERS = 1_000
"""Length up to which a hint repeats a statement."""


class RowBatch(NamedTuple):
    """Rows for the subquery of IN TRANSACTIONS, and the position at which they were read."""

    rows: list[Bindings]
    read_at: int

    def take(self, start: int, count: int) -> RowBatch:
        return RowBatch(self.rows[start : start + count], self.read_at)


def read_transaction_rows(execution: QueryExecution, compiled: CompiledQuery) -> tuple[RowBatch, int]:
    """Return the rows for which the subquery of IN TRANSACTIONS runs, and how many of them a transaction takes."""
    operator = compiled.write_operators[0]
    assert isinstance(operator, operators.Update)
    clause = operator.clauses[0]
    assert isinstance(clause, updates.Transactions)
    size = execution.constant(clause.rows)
    if type(size) is not int or size < 1:
        raise query_error("Q213", "a transaction has at least 1 row", clause.rows.span, "write OF 1000 ROWS")
    rows = _list_rows(execution, operator, _read_batches(execution, operator, UNIT), Draft(UNIT))
    return RowBatch(rows, execution.view.position), size


def draft_updates(
    execution: QueryExecution, graph: DraftGraph, compiled: CompiledQuery, batch: RowBatch | None = None
) -> Draft:
    """Return the commands of the statement, and the rows of its RETURN. A `batch` replaces the rows before the
    first write."""
    draft = Draft(UNIT, position=graph.stored.position)
    runner = ClauseRunner(execution, graph, DefaultFiller(graph, compiled.query))
    findings = runner.findings
    monotonic = execution.monotonic or float
    started_at = monotonic()
    for operator in compiled.write_operators:
        assert isinstance(operator, operators.Update)
        _show_edits(execution, graph, operator.source)
        if batch is not None and operator is compiled.write_operators[0]:
            rows = [
                {variable: graph.refresh(value, batch.read_at) for variable, value in row.items()} for row in batch.rows
            ]
            draft.read_ids.update(find_ids(value for row in rows for value in row.values()))
            batches = [_create_batch(rows)]
        else:
            batches = list(_read_batches(execution, operator, draft.rows))

        is_only_write = operator is compiled.write_operators[-1] and not (graph.edits or findings.merged_ids)
        if is_only_write and (bulk_findings := draft_in_bulk(execution, graph, compiled, batches, draft)):
            findings = bulk_findings
        else:
            draft.rows = _create_batch(runner.run(operator.clauses, _list_rows(execution, operator, batches, draft)))
        draft.has_rows |= draft.rows.size > 0
        execution.costs[id(operator)] = draft.rows.size, monotonic() - started_at
    runner.defaults.finish()
    if not isinstance(compiled.plan, operators.Update):
        _show_edits(execution, graph, compiled.plan)
        draft.result_rows = collect_rows(execution, compiled.plan, compiled.columns, draft.rows)
    if batch is None:
        _check_change_count(graph, findings)
    _detach_deleted_nodes(graph, findings)
    add_commands(draft, graph)
    draft.read_ids = draft.read_ids.union(findings.merged_ids, graph.edits).difference(draft.new_ids)
    draft.notices = (*execution.notices, *_describe_owners(graph, draft), *_describe_deletions(graph))
    return draft


def _read_batches(execution: QueryExecution, operator: operators.Update, argument: Batch) -> Iterator[Batch]:
    for batch in run_operator(execution, operator.source, argument):
        required = batch.select(execution.required_variables[id(operator)])
        execution.hold_rows(batch.size)
        execution.hold_values(required.columns.values())
        yield required


def _list_rows(
    execution: QueryExecution, operator: operators.Update, batches: Iterable[Batch], draft: Draft
) -> list[Bindings]:
    """Return the rows of the batches, and note in the draft what the operator reads of them."""
    read_variables = used_variables(operator)
    rows: list[Bindings] = []
    for batch in batches:
        values = {variable: column.datums(execution.graph) for variable, column in batch.columns.items()}
        for variable in read_variables & values.keys():
            draft.read_ids.update(find_ids(values[variable]))
        rows += ({variable: column[row] for variable, column in values.items()} for row in range(batch.size))
    return rows


def _create_batch(rows: Sequence[Bindings]) -> Batch:
    variables = rows[0] if rows else ()
    return Batch(len(rows), {variable: Values([row[variable] for row in rows]) for variable in variables})


def _show_edits(execution: QueryExecution, graph: DraftGraph, operator: Operator) -> None:
    """Let the operators down to the previous update see what was written, if they could match any of it."""
    if graph.edits and _may_match_edits(graph, operator):
        graph.show_edits()
        execution.view = graph.view


def _may_match_edits(graph: DraftGraph, operator: Operator) -> bool:
    if isinstance(operator, operators.Update):
        return False
    if isinstance(operator, operators.Scan):
        edits = (edit for edit in graph.edits.values() if isinstance(edit.entity, Node))
        shapes = {(each.kind, *each.labels) for edit in edits for each in (edit.entity.state, edit.before) if each}
        kinds, labels = operator.kinds, set(operator.labels)
        if graph.view is not graph.stored or any(
            (kinds is None or each[0] in kinds) and labels.issubset(each) for each in shapes
        ):
            return True
    elif not isinstance(operator, _ROW_OPERATORS):
        return True
    return any(_may_match_edits(graph, below) for _, below in traversal.inputs(operator))


def _check_change_count(graph: DraftGraph, findings: Findings) -> None:
    """Guard against a mistaken pattern. What MERGE has found is exempt, so that a load can be repeated."""
    count = sum(edit.before is not None and id_ not in findings.merged_ids for id_, edit in graph.edits.items())
    if count > (maximum := graph.stored.limits.curated_rows):
        message = f"the statement would change or delete more than {maximum:,} matched nodes and relations"
        raise limit_error("curated_rows", message, graph.suggest_batches())


def _detach_deleted_nodes(graph: DraftGraph, findings: Findings) -> None:
    """Delete the relations of plain nodes with DETACH, and refuse those that are left without it. Other items keep
    their relations out of sight, as with FORGET: provenance and the rules for derived items need them."""
    deleted = [edit.entity for edit in graph.edits.values() if isinstance(edit.entity, Node) and edit.entity.is_deleted]
    nodes = {
        node.state.root: node for node in deleted if node.kind == PLAIN_KIND or node.id not in findings.detached_ids
    }
    detached_roots = {node.state.root for node in deleted if node.id in findings.detached_ids}
    relations, principal = graph.relations_at(list(nodes.values())) if nodes else [], graph.stored.scope.principal
    relations = [each for each in relations if not _is_from_memory(graph, nodes, each)]
    _check_degrees(graph, nodes, relations)
    for relation, source in zip(relations, graph.nodes_by_root([each.state.source for each in relations]), strict=True):
        node = nodes.get(relation.state.source) or nodes[relation.state.target]
        span = graph.edits[node.id].span
        if detached_roots.isdisjoint((relation.state.source, relation.state.target)):
            raise query_error("Q213", f"`{node.id}` still has relations", span, "delete them too, or use DETACH DELETE")
        if source and principal.can_change(source.state.owner, source.state.domain):
            graph.delete(relation, span)


def _is_from_memory(graph: DraftGraph, nodes: Mapping[int, Node], relation: Relation) -> bool:
    """Return whether a memory or an entity names a typed node by this relation, or an answer was given that. Anybody's
    chat adds such relations, so they don't keep the node from being deleted, and stay out of sight."""
    view, state = graph.stored, relation.state
    if state.source >= view.scope.count or not (node := nodes.get(state.target)):
        return False
    columns, types, labels = view.scope.columns, view.catalog.types, (node.kind, *node.labels)
    source_kind = columns.names[int(columns.column("kind")[state.source])]
    if (source_kind, state.kind) in (("Memory", "MENTIONS"), ("Entity", "SAME_AS")):
        return types.has_names(labels)
    return (source_kind, state.kind) == (ANSWER_KIND, ANSWERED_FROM) and not types.by_label.keys().isdisjoint(labels)


def _check_degrees(graph: DraftGraph, nodes: Mapping[int, Node], relations: Sequence[Relation]) -> None:
    """Refuse to delete a node that doesn't fit into one record with its relations: no smaller batch would help."""
    degrees = Counter(end for each in relations for end in {each.state.source, each.state.target} if end in nodes)
    for root, degree in degrees.most_common(1):
        if degree >= graph.stored.limits.curated_steps:
            match = f"MATCH (n)-[r]-() WHERE id(n) = '{nodes[root].id}'"
            hint = f"delete them first: {match} CALL (r) {{ DELETE r }} IN TRANSACTIONS"
            raise limit_error("curated_steps", f"`{nodes[root].id}` has {degree:,} relations", hint)


def suggest_transactions(compiled: CompiledQuery) -> str:
    """Return what to do about a statement that writes too much: where that is possible, the statement to run."""
    if compiled.has_transactions:
        return "that is for one row: match more before CALL, and less in its subquery"
    clauses = [each for each in compiled.statement.query.parts[0].clauses if not isinstance(each, ast.Return)]
    body = list(dropwhile(lambda clause: not isinstance(clause, ast.UpdateClause), clauses))
    start, middle, end = clauses[0].span.start, body[0].span.start, body[-1].span.end
    if (
        start == middle
        or end - start > _QUOTED_CHARACTERS
        or not all(isinstance(each, ast.UpdateClause) for each in body)
    ):
        return "write them in several statements, or with CALL (…) { … } IN TRANSACTIONS"
    text = compiled.text
    return f"write them in batches: {text[start:middle]}CALL (*) {{ {text[middle:end]} }} IN TRANSACTIONS"


def _describe_owners(graph: DraftGraph, draft: Draft) -> Iterator[str]:
    """Yield a notice if plain nodes are given to somebody without items: the script may have meant a property."""
    scope = graph.stored.scope
    if not scope.principal.admin:  # Others must not learn who has items.
        return
    owners = {node.state.owner for node in graph.new_nodes.values() if node.kind == PLAIN_KIND}
    if draft.bulk:
        owners.update(row.owner for row in draft.bulk.rows if type(row) is NewNode)
    strangers = [
        each
        for each in owners
        if not (scope.principal.owns(each) or is_team_owner(each))
        and not len(scope.columns.find_versions("owner", each))
    ]
    if strangers:
        yield f"nodes were given to `{min(strangers)[:80]}`, who had no items: {ACCESS_HINT.format('owner')}"


def _describe_deletions(graph: DraftGraph) -> Iterator[str]:
    """Yield a notice if conversations are deleted: scripts for an empty database often begin by deleting all nodes."""
    count = sum(edit.entity.is_deleted and edit.entity.kind == "Event" for edit in graph.edits.values())
    if count:
        yield f"{count:,} of the deleted nodes are events of conversations; `memql undo` brings them back"
