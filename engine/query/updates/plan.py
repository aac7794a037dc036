"""Run a plan with updating clauses to its end, before anything is committed: a RETURN that fails writes nothing."""

from collections.abc import Iterator, Sequence

from engine.query.batch import UNIT, Batch, Values
from engine.query.draft import Draft, find_ids, query_error
from engine.query.execution import Cost, QueryExecution, limit_refusal
from engine.query.plan_runner import run_operator
from engine.query.run_result import collect_rows
from engine.query.updates.clauses import ClauseRunner, Findings
from engine.query.updates.commands import add_commands
from engine.query.updates.draft_graph import DraftGraph
from engine.query.updates.merge import Bindings
from engine.query.updates.values import ACCESS_HINT
from engine.refusals import RefusedError
from memql.compiler import CompiledQuery
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.planner.required_columns import used_variables
from memql.types.graph_values import Node
from memql.types.plain_nodes import PLAIN_KIND

_ROW_OPERATORS = (
    operators.Argument, operators.Unit, operators.Project, operators.Filter, operators.Unwind, operators.Aggregate,
    operators.Distinct, operators.Order, operators.Page, operators.Union, operators.Apply, operators.OptionalMatch,
    operators.SubqueryApply,
)  # fmt: skip
"""Operators that only read the values in their rows."""


def draft_updates(execution: QueryExecution, graph: DraftGraph, compiled: CompiledQuery) -> Draft:
    """Return the commands of the statement, and the rows of its RETURN."""
    draft, runner = Draft(UNIT, position=graph.stored.position), ClauseRunner(execution, graph)
    monotonic = execution.monotonic or float
    started_at = monotonic()
    for operator in compiled.write_operators:
        assert isinstance(operator, operators.Update)
        _show_edits(execution, graph, operator.source)
        rows = runner.run(operator.clauses, list(_read_rows(execution, operator, draft)))
        columns = {variable: Values([row[variable] for row in rows]) for variable in (rows[0] if rows else ())}
        draft.rows, draft.has_rows = Batch(len(rows), columns), draft.has_rows or bool(rows)
        execution.costs[id(operator)] = Cost(len(rows), monotonic() - started_at)
    if not isinstance(compiled.plan, operators.Update):
        _show_edits(execution, graph, compiled.plan)
        draft.result_rows = collect_rows(execution, compiled.plan, compiled.columns, draft.rows)
    findings = runner.findings
    _check_change_count(graph, findings)
    _detach_deleted_nodes(graph, findings)
    add_commands(draft, graph)
    draft.read_ids = draft.read_ids.union(findings.merged_ids, graph.edits).difference(draft.new_ids)
    draft.absences, draft.notices = (
        findings.absences,
        (*execution.notices, *_describe_owners(graph), *_describe_deletions(graph)),
    )
    return draft


def _read_rows(execution: QueryExecution, operator: operators.Update, draft: Draft) -> Iterator[Bindings]:
    read_variables = used_variables(operator)
    for batch in run_operator(execution, operator.source, draft.rows):
        columns = batch.select(execution.required_variables[id(operator)]).columns
        execution.hold_rows(batch.size)
        execution.hold_values(columns.values())
        values = {variable: column.datums(execution.graph) for variable, column in columns.items()}
        for variable in read_variables & values.keys():
            draft.read_ids.update(find_ids(values[variable]))
        yield from ({variable: column[row] for variable, column in values.items()} for row in range(batch.size))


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
        hint = f"write WITH … LIMIT {maximum} before the change, and repeat the statement"
        raise RefusedError(limit_refusal("curated_rows", message, hint))


def _detach_deleted_nodes(graph: DraftGraph, findings: Findings) -> None:
    """Delete the relations of plain nodes with DETACH, and refuse those that are left without it. Other items keep
    their relations out of sight, as with FORGET: provenance and the rules for derived items need them."""
    deleted = [edit.entity for edit in graph.edits.values() if isinstance(edit.entity, Node) and edit.entity.is_deleted]
    nodes = {
        node.state.root: node for node in deleted if node.kind == PLAIN_KIND or node.id not in findings.detached_ids
    }
    detached_roots = {node.state.root for node in deleted if node.id in findings.detached_ids}
    findings.absences.relations.update(("", frozenset({root})) for root in nodes.keys() - graph.new_nodes.keys())
    relations, principal = graph.relations_at(list(nodes.values())) if nodes else [], graph.stored.scope.principal
    for relation, source in zip(relations, graph.nodes_by_root([each.state.source for each in relations]), strict=True):
        node = nodes.get(relation.state.source) or nodes[relation.state.target]
        span = graph.edits[node.id].span
        if detached_roots.isdisjoint((relation.state.source, relation.state.target)):
            raise query_error("Q213", f"`{node.id}` still has relations", span, "delete them too, or use DETACH DELETE")
        if source and principal.can_change(source.state.owner, source.state.domain):
            graph.delete(relation, span)


def _describe_owners(graph: DraftGraph) -> Sequence[str]:
    """Return a notice if plain nodes are given to somebody without items: the script may have meant a property."""
    scope = graph.stored.scope
    owners = {node.state.owner for node in graph.new_nodes.values() if node.kind == PLAIN_KIND}
    strangers = [
        each
        for each in owners
        if not scope.principal.owns(each) and not len(scope.columns.find_versions("owner", each))
    ]
    return (
        [f"nodes were given to `{min(strangers)[:80]}`, who had no items: {ACCESS_HINT.format('owner')}"]
        if strangers
        else []
    )


def _describe_deletions(graph: DraftGraph) -> Sequence[str]:
    """Return a notice if conversations are deleted: scripts for an empty database often begin by deleting all nodes."""
    count = sum(edit.entity.is_deleted and edit.entity.kind == "Event" for edit in graph.edits.values())
    return (
        [f"{count:,} of the deleted nodes are events of conversations; `memql undo` brings them back"] if count else []
    )
