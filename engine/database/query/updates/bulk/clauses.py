"""Run CREATE, MERGE and SET for all rows of a batch. A variable is a list, with a node or relation for each row.

The draft of the graph stays as it is, so that the statement can still run row by row. Assignments to stored nodes and
relations are therefore only collected.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain, repeat
from typing import NamedTuple, cast

import numpy as np

from engine.database.projections.columns.key_index import create_key
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch, Nodes
from engine.database.query.execution import QueryExecution
from engine.database.query.updates.bulk.properties import (
    NeedsSingleRowsError,
    Properties,
    PropertyReader,
    drop_nulls,
    require,
)
from engine.database.query.updates.clauses import Findings
from engine.database.query.updates.draft_graph import DraftGraph, Entity
from engine.database.query.updates.merge import find_stored_nodes
from engine.database.query.updates.values import choose_default_owner, find_default_domain
from engine.model.bulk_rows import End, NewNode, NewRelation, NewRow, has_own_rules
from engine.model.permissions import may_name_owner
from engine.model.references import DOMAINS
from engine.model.state import NEVER
from engine.model.statement_reads import pair_roots
from memql import ir
from memql.errors import Span
from memql.ir import Variable, updates, visitor
from memql.ir.predicates import is_variable
from memql.syntax.ast import Direction
from memql.types.comparison import is_equal
from memql.types.graph_values import Datum, Node, Relation, entity_property
from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND
from memql.types.values import FOREVER, is_identical

Target = NewRow | Entity
_KEY_TYPES = frozenset({str, int, float, bool})
"""Values of these types are stored as they are given."""


class StoredAssignment(NamedTuple):
    entity: Entity
    values: Properties
    clause: updates.SetProperties


class BulkRunner:
    """Its methods raise `NeedsSingleRowsError`."""

    def __init__(self, execution: QueryExecution, graph: DraftGraph, batch: Batch) -> None:
        self._execution = execution
        self._graph = graph
        self._view = graph.stored
        self._batch = batch
        self._properties = PropertyReader(execution)
        self.rows: list[NewRow] = []
        self.spans: list[Span] = []
        self.labels: set[str] = set()
        self.relation_kinds: set[str] = set()
        self.bindings: dict[Variable, Sequence[Target]] = {}
        self.assignments: list[StoredAssignment] = []
        self.evaluated_variables: set[Variable] = set()
        self.matched_variables: set[Variable] = set()
        self.findings = Findings()

    def run(self, clauses: Iterable[updates.UpdateClause]) -> None:
        for clause in clauses:
            self._execution.count(self._batch.size)
            match clause:
                case updates.Create():
                    self._create(clause)
                case updates.Merge():
                    self._merge(clause)
                case updates.Assign():
                    self._assign(clause.assignments, range(self._batch.size))
                case updates.Delete() | updates.Foreach():
                    raise NeedsSingleRowsError
            changed_count = len({assignment.entity.id for assignment in self.assignments})
            require(len(self.rows) + changed_count <= self._view.limits.curated_steps)
        self._properties.check_sizes(row.properties for row in self.rows)

    def _evaluate(
        self, expression: ir.Expression | None, batch: Batch, *, keeps_nulls: bool = False
    ) -> list[Properties]:
        variables = visitor.free_variables(expression) if expression else set()
        require(variables <= batch.columns.keys())
        self.evaluated_variables |= variables
        return self._properties.evaluate(expression, batch, keeps_nulls=keeps_nulls)

    # CREATE

    def _create(self, clause: updates.Create) -> None:
        require(len(updates.new_variables(clause)) * self._batch.size <= self._view.limits.curated_steps)
        columns: list[Sequence[NewRow]] = []
        spans: list[Span] = []
        for path in clause.paths:
            require(path.variable is None)
            for node in path.nodes:
                if node.kind:
                    columns.append(self._build_nodes(node, self._evaluate(node.properties, self._batch)))
                    spans.append(node.span)
                    self.bindings[node.variable] = columns[-1]
            for position, relation in enumerate(path.relations):
                columns.append(self._build_relations(path, position, self._evaluate(relation.properties, self._batch)))
                spans.append(relation.span)
                self.bindings[relation.variable] = columns[-1]

        # A repeated request runs row by row, and takes the ids of the record in this order.
        self.rows += columns[0] if len(columns) == 1 else chain.from_iterable(zip(*columns, strict=True))
        self.spans += spans * self._batch.size

    def _build_nodes(self, template: updates.NodeTemplate, maps: Iterable[Properties]) -> list[NewNode]:
        view = self._view
        labels = tuple(dict.fromkeys(template.labels))
        require(template.kind == PLAIN_KIND and len(template.labels) <= view.limits.list_members)
        require(not has_own_rules(view.catalog, labels, ()))
        self._properties.check_names(labels)
        self.labels.update(labels)

        principal = view.scope.principal
        default_domain = find_default_domain(view.catalog, template)
        default_owners = {domain: choose_default_owner(view, template, domain) for domain in DOMAINS}
        nodes = []
        for values in maps:
            domain = values.pop("domain", default_domain)
            require(domain in DOMAINS)
            nodes.append(NewNode(labels, values.pop("owner", default_owners[domain]), domain, values))

        require(all(type(node.owner) is str for node in nodes))
        owners = {node.owner for node in nodes}
        require(all(may_name_owner(principal, owner, PLAIN_KIND, labels) for owner in owners))
        self._properties.check_names(owners)
        self._check_maps(nodes)
        return nodes

    def _build_relations(
        self, path: updates.PathTemplate, position: int, maps: Iterable[Properties]
    ) -> list[NewRelation]:
        template = path.relations[position]
        require(not has_own_rules(self._view.catalog, (), [template.kind]))
        self._properties.check_names([template.kind])
        self.relation_kinds.add(template.kind)

        ends = [self._find_ends(node.variable) for node in path.nodes[position : position + 2]]
        sources, targets = reversed(ends) if template.direction == "in" else ends
        relations = list(map(NewRelation, repeat(template.kind), sources, targets, maps))
        self._check_maps(relations)
        return relations

    def _check_maps(self, rows: Iterable[NewRow]) -> None:
        if self._properties.has_maps:
            for row in rows:
                self._properties.check_maps(row, row.properties)

    def _find_ends(self, variable: Variable) -> list[End]:
        if variable not in self.bindings:
            roots: list[End] = self._view.scope.columns.column("root")[self._find_matched(variable).numbers].tolist()
            return roots
        nodes = cast(Sequence[NewNode | Node], self.bindings[variable])
        return [node.state.root if isinstance(node, Node) else node for node in nodes]

    def _find_matched(self, variable: Variable) -> Nodes:
        column = self._batch.columns[variable]
        if not isinstance(column, Nodes) or column.time:
            raise NeedsSingleRowsError
        self._require_plain(column.numbers)
        self.matched_variables.add(variable)
        return column

    def _require_plain(self, versions: Numbers) -> None:
        """Accept only current versions of plain nodes without an end of validity."""
        scope = self._view.scope
        column = scope.columns.column
        is_current = (column("died")[versions] == NEVER) & (column("valid_to")[versions] == FOREVER)
        is_visible = (scope.visible_versions(column("root")[versions]) == versions) & (versions > 0)
        is_plain = scope.columns.are_of_kinds(versions, [PLAIN_KIND]) & ~column("erased")[versions]
        require((is_current & is_visible & is_plain).all())

    # MERGE

    def _merge(self, clause: updates.Merge) -> None:
        path = clause.path
        require(len(path.new_variables) == 1)
        template = path.relations[0] if path.relations else path.nodes[0]
        keys = self._evaluate(template.properties, self._batch, keeps_nulls=True)
        require(_KEY_TYPES.issuperset(map(type, chain.from_iterable(map(dict.values, keys)))))
        require(len(set(map(tuple, keys))) == 1)

        first_new = len(self.rows)
        targets = self._merge_relations(path, keys) if path.relations else self._merge_nodes(path.nodes[0], keys)
        self.bindings[template.variable] = targets
        self.spans += [template.span] * (len(self.rows) - first_new)
        self.findings.merged_ids.update(target.id for target in targets if isinstance(target, Entity))

        if clause.on_create or clause.on_match:
            self._assign_merged(clause, template.variable, self.rows[first_new:], keys[0])
        require(not any(_changes_key(assignment, template, keys[0]) for assignment in self.assignments))

    def _assign_merged(
        self, clause: updates.Merge, variable: Variable, new_rows: Sequence[NewRow], key_names: Iterable[str]
    ) -> None:
        # Other variables would get the values of ON CREATE and of ON MATCH in the order of the rows.
        require(all(is_variable(part.target, variable) for part in (*clause.on_create, *clause.on_match)))
        unassigned: set[Target] = set(new_rows)
        created: list[int] = []
        matched: list[int] = []
        for number, target in enumerate(self.bindings[variable]):
            (created if target in unassigned else matched).append(number)
            unassigned.discard(target)
        self._assign(clause.on_create, created, key_names)
        self._assign(clause.on_match, matched, key_names)

    def _merge_nodes(self, template: updates.NodeTemplate, keys: Sequence[Properties]) -> list[Target]:
        names = tuple(sorted(keys[0]))
        require(names)
        new_nodes = self._build_nodes(template, map(dict, keys))
        values = [[key[name] for name in names] for key in keys]
        stored = find_stored_nodes(self._execution, self._graph, template.labels, names, values)

        written: defaultdict[tuple[object, ...], list[Target]] = defaultdict(list)
        for row in self.rows:
            if isinstance(row, NewNode) and set(template.labels).issubset(row.labels):
                written[create_key([_read_property(row, name) for name in names])].append(row)

        targets: list[Target] = []
        for key, index_key, node, stored_nodes in zip(keys, map(create_key, values), new_nodes, stored, strict=True):
            match = self._find_match([*stored_nodes, *written[index_key]], key)
            if match is None:
                self.rows.append(node)
                written[index_key].append(node)
            targets.append(match or node)
        self._require_plain(np.array([node.state.dense for node in targets if isinstance(node, Node)], np.int64))
        return targets

    def _merge_relations(self, path: updates.PathTemplate, keys: Sequence[Properties]) -> list[Target]:
        kind = path.relations[0].kind
        is_directed = path.relations[0].direction != "any"
        new_relations = self._build_relations(path, 0, map(dict, keys))
        by_ends = self._read_relations(kind, new_relations, is_directed=is_directed)

        def add(relation: NewRelation) -> None:
            by_ends[relation.source, relation.target].append(relation)
            if not is_directed and relation.source != relation.target:
                by_ends[relation.target, relation.source].append(relation)

        for row in self.rows:
            if isinstance(row, NewRelation) and row.kind == kind:
                add(row)

        targets: list[Target] = []
        for key, relation in zip(keys, new_relations, strict=True):
            match = self._find_match(by_ends[relation.source, relation.target], key)
            if match is None:
                self.rows.append(relation)
                add(relation)
            targets.append(match or relation)
        return targets

    def _read_relations(
        self, kind: str, wanted: Sequence[NewRelation], *, is_directed: bool
    ) -> defaultdict[tuple[End, End], list[Target]]:
        """Return the stored relations of a kind between the ends of the wanted ones."""
        by_ends: defaultdict[tuple[End, End], list[Target]] = defaultdict(list)
        pairs = {(row.source, row.target) for row in wanted if type(row.source) is int and type(row.target) is int}
        if not pairs:
            return by_ends

        ends_of_pairs = np.array(list(pairs), np.int64).T
        self._graph.reads.note_step([kind], "out" if is_directed else "any").pairs.add_all(pair_roots(*ends_of_pairs))

        sources, targets = map(np.unique, ends_of_pairs)
        is_forward = self._view.adjacency.count_at(sources) <= self._view.adjacency.count_at(targets)
        direction: Direction = "out" if is_forward else "in"
        steps = self._view.expand(sources if is_forward else targets, direction if is_directed else "any", [kind])
        self._execution.count(len(steps.rows))

        starts, ends = (steps.origins, steps.ends) if is_forward else (steps.ends, steps.origins)
        found_pairs = list(zip(starts.tolist(), ends.tolist(), strict=True))
        numbers = [number for number, pair in enumerate(found_pairs) if pair in pairs]
        for number, relation in zip(numbers, self._graph.relations(steps.rows[numbers]), strict=True):
            if relation:
                by_ends[found_pairs[number]].append(relation)
        return by_ends

    def _find_match(self, candidates: Sequence[Target], key: Properties) -> Target | None:
        if not candidates:
            return None
        self._execution.count(len(candidates))
        matches = [candidate for candidate in candidates if _has_values(candidate, key)]
        require(len(matches) < 2)  # Several would add rows.
        return matches[0] if matches else None

    # SET

    def _assign(
        self, assignments: Iterable[updates.Assignment], numbers: Sequence[int], key_names: Iterable[str] = ()
    ) -> None:
        """Run assignments for the rows with these numbers. They must not change `key_names`: a later row of a MERGE
        would match something else then."""
        if not numbers:
            return
        batch = self._batch.take(np.array(numbers, np.int64))
        columns = []
        for clause in assignments:
            if not isinstance(clause, updates.SetProperties) or not isinstance(clause.target, ir.Local):
                raise NeedsSingleRowsError
            variable = clause.target.variable
            targets = self.bindings.get(variable) or self._find_matched(variable).datums(self._graph)
            maps = self._evaluate(clause.values, batch, keeps_nulls=True)
            require(set(ACCESS_PROPERTIES).isdisjoint(chain.from_iterable(maps)))
            columns.append(zip(map(targets.__getitem__, numbers), maps, repeat(clause)))

        for target, values, clause in chain.from_iterable(zip(*columns, strict=True)):
            if isinstance(target, Entity):
                self.assignments.append(StoredAssignment(target, values, clause))
                continue
            if self._properties.has_maps:
                self._properties.check_maps(target, values)
            if key_names:
                require(not _changes_values(target, values, clause, key_names))
            properties = drop_nulls(values if clause.replaces else target.properties | values)
            # Equal properties keep their order, which is that of the node's text.
            if not (clause.replaces and is_identical(properties, target.properties)):
                target.properties = properties


def _read_property(target: Target, name: str) -> Datum:
    if isinstance(target, Entity):
        return entity_property(target, name)
    is_built_in = name in ACCESS_PROPERTIES and isinstance(target, NewNode)
    return getattr(target, name) if is_built_in else target.properties.get(name)


def _has_values(target: Target, values: Properties) -> bool:
    return all(is_equal(_read_property(target, name), value) for name, value in values.items())


def _changes_values(target: Target, values: Properties, clause: updates.SetProperties, names: Iterable[str]) -> bool:
    assigned_names = (name for name in names if clause.replaces or name in values)
    return not all(is_identical(values.get(name), _read_property(target, name)) for name in assigned_names)


def _changes_key(
    assignment: StoredAssignment, template: updates.NodeTemplate | updates.RelationTemplate, names: Iterable[str]
) -> bool:
    """Return whether an assignment changes what a MERGE with these properties finds among the stored graph."""
    entity = assignment.entity
    if isinstance(template, updates.NodeTemplate):
        may_match = isinstance(entity, Node) and set(template.labels).issubset(entity.labels)
    else:
        may_match = isinstance(entity, Relation) and entity.kind == template.kind
    return may_match and _changes_values(entity, assignment.values, assignment.clause, names)
