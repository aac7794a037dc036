"""Tell whether a statement keeps to a tenant's own graph, to which consolidation adds nothing."""

from collections.abc import Iterable

from memql import ir
from memql.binder.names import plain_kinds
from memql.catalog.catalog import Catalog
from memql.ir.clauses import ProcedureCall
from memql.ir.updates import NodeTemplate, RelationTemplate
from memql.ir.visitor import conjuncts, walk_ir
from memql.ir.write_steps import WriteClause, WriteStep
from memql.types.plain_nodes import PLAIN_KIND


def uses_only_own_graph(query: ir.Query, catalog: Catalog) -> bool:
    """Return whether each node is found by a label, a kind or a relation that isn't built in.

    That is so in `MATCH (:Lamp)-[:IN]->(room)`, but not in `MATCH (n)` or `MATCH (:Lamp)--(m:Memory)`.
    """
    return all(_is_own(node, catalog) for node in walk_ir(query))


def _is_own(node: object, catalog: Catalog) -> bool:
    match node:
        case ir.Search() | ir.StateValue() | ir.GroupStep() | ProcedureCall() | WriteClause() | WriteStep():
            return False
        case ir.RelationStep(kinds=kinds):
            return _are_own_names(kinds, catalog)
        case NodeTemplate(kind=kind) | RelationTemplate(kind=kind):
            return _are_own_names([kind], catalog)
        case ir.LabelTest(labels=labels):
            return _are_own_names(plain_kinds(labels), catalog)
        case ir.Pattern():
            return all(_is_own_node(variable, node, catalog) for variable in node.nodes)
    return True


def _is_own_node(node: ir.Variable, pattern: ir.Pattern, catalog: Catalog) -> bool:
    if node.type.kinds is not None:
        return _are_own_names(node.type.kinds, catalog)
    tests = (test for each in pattern.conditions for test in conjuncts(each) if isinstance(test, ir.LabelTest))
    steps = (step for step in pattern.steps if step.repetition is None or step.repetition.minimum)
    return (
        node in pattern.prior_variables
        or any(isinstance(test.operand, ir.Local) and test.operand.variable == node for test in tests)
        or any(node in (step.left, step.right) for step in steps)
    )


def _are_own_names(names: Iterable[str] | None, catalog: Catalog) -> bool:
    return names is not None and all(
        name == PLAIN_KIND or catalog.is_declared(name) or not (name in catalog.kinds or name in catalog.relations)
        for name in names
    )
