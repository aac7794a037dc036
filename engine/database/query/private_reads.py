"""Find whether a query that runs in one journal of a partitioned tenant could match the private items of another.

No relation connects two partitions, so a match gets into one in only two ways: it begins there, or it follows a
relation from an item of the organization. Each such place in a query is an entry. It is tested with the conditions that
concern its own nodes, so the answer may be yes too often.
"""

import sys
from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.query.queries import matching_items
from engine.database.read.private_changes import are_private
from engine.database.read.read_view import ReadView
from memql import ir
from memql.binder.binder import Condition
from memql.binder.names import required_labels
from memql.catalog.type_constraints import TypeConstraints
from memql.errors import Refusal
from memql.ir import Expression, Variable, updates
from memql.ir.visitor import conjuncts, free_variables, subexpressions, walk_ir
from memql.ir.write_steps import WriteStep
from memql.syntax.ast import Direction
from memql.syntax.ast.expressions import OPPOSITE_DIRECTIONS


@dataclass(frozen=True, slots=True)
class NodeMatch:
    """The nodes that a variable can stand for; any without one."""

    variable: Variable | None = None
    conditions: tuple[Expression, ...] = ()

    @property
    def labels(self) -> set[str]:
        """Those that all of the nodes have."""
        kinds = self.variable.type.kinds if self.variable else None
        labels = set(kinds) if kinds and len(kinds) == 1 else set()
        for condition in self.conditions:
            if isinstance(condition, ir.LabelTest) and isinstance(condition.operand, ir.Local):
                labels.update(required_labels(condition.labels) or ())
        return labels


@dataclass(frozen=True, slots=True)
class Entry:
    """A private `node`. With a `neighbour`, it has a relation to that, in a `direction` and of one of the `kinds`
    (None: any). `is_from_shared` says that the neighbour is an item of the organization."""

    node: NodeMatch
    neighbour: NodeMatch | None = None
    direction: Direction = "any"
    kinds: tuple[str, ...] | None = None
    is_from_shared: bool = False


def list_entries(query: ir.Query, local_variables: Set[Variable] = frozenset()) -> list[Entry]:
    """Return the entries of a query. `local_variables` are meant to stand for the nodes of its own journal only."""
    return list(_EntryFinder(query, local_variables).find())


def find_written_variables(query: ir.Query) -> set[Variable]:
    """Return the nodes that a statement matches in order to change, delete or link them, or a relation of theirs."""
    targets: list[Variable | Expression] = []
    for part in walk_ir(query):
        match part:
            case updates.SetProperties() | updates.SetLabels():
                targets.append(part.target)
            case updates.Delete():
                targets += part.targets
            case updates.NodeTemplate():
                targets.append(part.variable)
            case WriteStep():
                targets += part.used_variables
    origins = find_origins(query)
    variables = (target.variable if isinstance(target, ir.Local) else target for target in targets)
    written = {origins.get(variable, variable) for variable in variables if isinstance(variable, Variable)}

    matched: set[Variable] = set()
    for clause in query.parts[0].clauses:
        if isinstance(clause, ir.Search):
            matched |= written & {clause.variable}
        # An optional match has a row even if its node is in another journal.
        elif isinstance(clause, ir.Match) and not clause.optional:
            matched |= written.intersection(clause.pattern.nodes)
            matched |= {step.left for step in clause.pattern.steps if step.variable in written}
    return matched


def find_origins(query: ir.Query) -> dict[Variable, Variable]:
    """Return the first variable for each that WITH or a subquery only passes on."""
    sources: dict[Variable, Variable] = {}
    for part in walk_ir(query):
        if isinstance(part, ir.Project | ir.Subquery):
            bindings = (*part.items, *part.keys) if isinstance(part, ir.Project) else part.imports
            sources |= {variable: value.variable for variable, value in bindings if isinstance(value, ir.Local)}
    origins: dict[Variable, Variable] = {}
    for variable in sorted(sources, key=lambda variable: variable.number):
        origins[variable] = origins.get(sources[variable], sources[variable])
    return origins


class _EntryFinder:
    def __init__(self, query: ir.Query, local_variables: Set[Variable]) -> None:
        self._parts = list(walk_ir(query))
        self._origins = find_origins(query)
        self._local_variables = local_variables
        self._followed: set[Variable] = set()
        self._matches: dict[Variable, NodeMatch] = {}
        for pattern in (part for part in self._parts if isinstance(part, ir.Pattern)):
            # The other conditions of a selected path apply only after the selection.
            conditions = (pattern.selection or pattern).conditions
            for node in set(pattern.nodes) - pattern.prior_variables:
                self._matches[node] = _match_node(node, conditions)

    def find(self) -> Iterator[Entry]:
        groups = {id(part.pattern) for part in self._parts if isinstance(part, ir.GroupStep)}
        for part in self._parts:
            match part:
                case ir.Pattern() if id(part) not in groups:
                    yield from self._enter_pattern(part, set(part.prior_variables))
                case ir.Search(is_bound=False) if part.variable not in self._local_variables:
                    yield Entry(_match_node(part.variable, part.conditions))
                case ir.ProcedureCall():
                    yield Entry(NodeMatch())

    def _enter_pattern(self, pattern: ir.Pattern, reached: set[Variable]) -> Iterator[Entry]:
        """Follow the steps from the nodes that are `reached`, and begin anew where none leads on."""
        while remaining := [node for node in pattern.nodes if node not in reached]:
            step = next((step for step in pattern.steps if (step.left in reached) != (step.right in reached)), None)
            if step:
                node = step.right if step.left in reached else step.left
                yield from self._enter_step(step, node)
            else:
                node = next((node for node in remaining if node in self._local_variables), remaining[0])
                if node not in self._local_variables:
                    yield self._begin_at(pattern, node)
            reached.add(node)

        # A chain between two nodes that are known may still lead through others.
        for step in pattern.steps:
            if step.repetition and step.variable not in self._followed:
                yield from self._enter_step(step, step.right)

    def _begin_at(self, pattern: ir.Pattern, node: Variable) -> Entry:
        for step in pattern.steps:
            if isinstance(step, ir.RelationStep) and not step.repetition and node in (step.left, step.right):
                return self._describe_end(step, node)
        return Entry(self._find_match(node))

    def _enter_step(self, step: ir.PatternStep, node: Variable) -> Iterator[Entry]:
        self._followed.add(step.variable)
        if isinstance(step, ir.GroupStep):
            yield from self._enter_pattern(step.pattern, {step.first_node if node == step.right else step.last_node})
            return
        entry = replace(self._describe_end(step, node), is_from_shared=True)
        yield replace(entry, node=NodeMatch(), neighbour=NodeMatch()) if step.repetition else entry

    def _describe_end(self, step: ir.RelationStep, node: Variable) -> Entry:
        if node == step.left:
            return Entry(self._find_match(node), self._find_match(step.right), step.direction, step.kinds)
        direction = OPPOSITE_DIRECTIONS[step.direction]
        return Entry(self._find_match(node), self._find_match(step.left), direction, step.kinds)

    def _find_match(self, variable: Variable) -> NodeMatch:
        return self._matches.get(self._origins.get(variable, variable), NodeMatch())


def _match_node(variable: Variable, conditions: Iterable[Expression]) -> NodeMatch:
    own_conditions = (
        condition
        for compound in conditions
        for condition in conjuncts(compound)
        if free_variables(condition) == {variable}
        if not any(isinstance(part, ir.PatternSubquery | ir.Subquery) for part in subexpressions(condition))
    )
    return NodeMatch(variable, tuple(own_conditions))


# Testing an entry


def has_private_match(view: ReadView, query: ir.Query, entry: Entry, params: Mapping[str, Any]) -> bool:
    """Return whether the view of a partition has an item for an entry of the query. Raise `RefusedError`."""
    scope = view.scope
    is_private = are_private(scope.columns, np.arange(scope.count))
    nodes = _select_nodes(view, query, entry.node, params, scope.visible_mask & is_private)
    if entry.neighbour is None or not nodes.any():
        return bool(nodes.any())

    roots = scope.columns.column("root", scope.count)
    steps = view.adjacency.expand(
        scope, np.unique(roots[nodes]), entry.direction, entry.kinds, max_relations=sys.maxsize
    )
    neighbours = scope.visible_mask & np.isin(roots, steps.ends)
    if entry.is_from_shared:
        neighbours &= ~is_private
    return bool(_select_nodes(view, query, entry.neighbour, params, neighbours).any())


def _select_nodes(view: ReadView, query: ir.Query, node: NodeMatch, params: Mapping[str, Any], mask: Mask) -> Mask:
    if node.variable is None:
        return mask
    kinds = node.variable.type.kinds or ()
    if kinds:
        mask = view.scope.of_kinds(mask, *kinds)
    for expression in node.conditions:
        view.check_deadline()
        names = {part.name for part in subexpressions(expression) if isinstance(part, ir.Parameter)}
        if not names <= params.keys():
            continue
        parameters = tuple(parameter for parameter in query.parameters if parameter.name in names)
        values = {name: params[name] for name in names}
        matches = matching_items(view, kinds, Condition(node.variable, expression, parameters), values, candidates=mask)
        # A condition may fail for items that the query would never test. It then rules out none.
        if not isinstance(matches, Refusal):
            mask = matches
    return mask


def allows_private_match(types: TypeConstraints, entry: Entry) -> bool:
    """Return whether an entry can have an item while all nodes are in the domains of their types."""
    shared_labels = {node.label for node in types.nodes if not node.is_private}
    if entry.node.labels & shared_labels:
        return False
    neighbour_labels = entry.neighbour.labels & types.by_label.keys() if entry.neighbour else set()
    if entry.is_from_shared and neighbour_labels - shared_labels:
        return False
    if not (neighbour_labels and entry.kinds and types.by_relation_type.keys() >= set(entry.kinds)):
        return True

    # The types say what such relations lead to.
    labels: set[str] = set()
    for relation in (relation for kind in entry.kinds for relation in types.by_relation_type[kind]):
        if entry.direction != "in" and relation.target in neighbour_labels:
            labels.add(relation.source)
        if entry.direction != "out" and relation.source in neighbour_labels:
            labels.add(relation.target)
    return not labels or not labels <= shared_labels
