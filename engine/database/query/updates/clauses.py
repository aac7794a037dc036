"""Run updating clauses on a draft of the graph. A row is a dictionary of values by variable."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from engine.database.query.columns.distinct_inputs import LONG_VALUE_SIZE
from engine.database.query.errors import query_error
from engine.database.query.execution import QueryExecution
from engine.database.query.expression_traits import analyze_expression
from engine.database.query.updates import values
from engine.database.query.updates.defaults import DefaultFiller
from engine.database.query.updates.draft_graph import DraftGraph
from engine.database.query.updates.merge import Bindings, MergeInput, PatternMatcher
from engine.model.write_budget import WriteBudget
from memql.errors import Span
from memql.functions.function import describe_value
from memql.ir import Expression, updates
from memql.types.graph_values import Datum, Node, Path, Relation
from memql.types.plain_nodes import PLAIN_KIND


@dataclass(slots=True)
class Findings:
    """What the clauses have relied on, beside the rows that they were given."""

    merged_ids: set[str] = field(default_factory=set)
    """The nodes and relations that MERGE has matched."""
    detached_ids: set[str] = field(default_factory=set)
    """The nodes of DETACH DELETE."""


class ClauseRunner:
    def __init__(self, execution: QueryExecution, graph: DraftGraph, defaults: DefaultFiller) -> None:
        self._execution, self._graph = execution, graph
        self.defaults = defaults
        self.findings = Findings()
        self._key_budget = WriteBudget(graph.budget.maximum)
        """MERGE holds the keys of all rows before it writes the first."""
        self._functions: dict[int, Callable[[Bindings], Datum]] = {}
        self._matchers: dict[int, PatternMatcher] = {}

    def run(self, clauses: Iterable[updates.UpdateClause], rows: list[Bindings]) -> list[Bindings]:
        """Run each clause for all rows, and return the rows with the variables that were bound."""
        for clause in clauses if rows else ():
            self._execution.count(len(rows))
            match clause:
                case updates.Create():
                    for row in rows:
                        for path in clause.paths:
                            self._create_path(path, row)
                case updates.Merge():
                    rows = list(self._merge(clause, rows))
                case updates.Assign():
                    for row in rows:
                        self._assign(clause.assignments, row)
                case updates.Delete():
                    self._delete(clause, rows)
                case updates.Foreach():
                    for row in rows:
                        for member in self._evaluate(clause.source, row, list, "FOREACH takes a list") or ():
                            self.run(clause.clauses, [{**row, clause.variable: member}])
        return rows

    # Expressions

    def _evaluate(self, expression: Expression, row: Bindings, types: type | tuple[type, ...], rule: str) -> Datum:
        """Return the value of an expression, which must be null or have one of the types, as `rule` says."""
        if (function := self._functions.get(id(expression))) is None:
            function = self._functions[id(expression)] = self._compile(expression)
        value = function(row)
        if value is not None and not isinstance(value, types):
            raise query_error("Q213", f"{rule}, not {describe_value(value)}", expression.span)
        return value

    def _compile(self, expression: Expression) -> Callable[[Bindings], Datum]:
        execution = self._execution
        traits = analyze_expression(expression, execution.analysis_cache)
        compute = execution.evaluator.compile(expression, traits.positions)

        def evaluate(row: Bindings) -> Datum:
            execution.count(traits.steps)
            return compute(tuple([row[variable] for variable in traits.variables]))

        return evaluate

    def _evaluate_map(self, expression: Expression | None, row: Bindings) -> Mapping[str, Datum]:
        value = expression and self._evaluate(expression, row, (dict, Node, Relation), "properties are a map")
        return value.properties if isinstance(value, Node | Relation) else value or {}

    def _find_writable[E: (Node, Relation)](self, entity: E, span: Span) -> E:
        current = self._graph.find_current(entity)
        if current is None or current.is_deleted:
            raise query_error(
                "Q213", f"`{entity.id}` was deleted", span, "write it before DELETE, or leave its row out"
            )
        return current

    # CREATE and MERGE

    def _find_end(self, template: updates.NodeTemplate, row: Bindings) -> Node:
        node, name = row[template.variable], template.variable.name
        if not isinstance(node, Node):
            hint = f"WITH * WHERE {name} IS NOT NULL leaves out rows without a node"
            raise query_error(
                "Q213", f"`{name}` is {describe_value(node)}, and cannot have a relation", template.span, hint
            )
        return self._find_writable(node, template.span)

    def _create_path(self, path: updates.PathTemplate, row: Bindings, given: MergeInput | None = None) -> None:
        """Create what is not bound yet, and add it to the row. MERGE has evaluated the properties before."""
        graph, nodes = self._graph, []
        for position, node in enumerate(path.nodes):
            if node.kind:
                properties = given.node_values[position] if given else self._evaluate_map(node.properties, row)
                row[node.variable] = values.create_node(graph, node, properties)
                self.defaults.add_node(row[node.variable], node)
            nodes.append(row[node.variable] if node.kind else self._find_end(node, row))
        for position, relation in enumerate(path.relations):
            properties = given.relation_values[position] if given else self._evaluate_map(relation.properties, row)
            source, target = nodes[position : position + 2][:: -1 if relation.direction == "in" else 1]
            row[relation.variable] = graph.create_relation(source, relation.kind, target, relation.span)
            values.set_properties(graph, row[relation.variable], properties, relation.span)
            self.defaults.add_relation(row[relation.variable], source, target, relation)
        _bind_path(path, row)

    def _merge(self, clause: updates.Merge, rows: Sequence[Bindings]) -> Iterator[Bindings]:
        path, new_variables = clause.path, clause.path.new_variables
        if id(clause) not in self._matchers:
            self._matchers[id(clause)] = PatternMatcher(self._execution, self._graph, path)
        bound_nodes = [node for node in path.nodes if node.variable not in new_variables]
        inputs = [
            MergeInput(
                {node.variable: self._find_end(node, row) for node in bound_nodes},
                [self._evaluate_key(node, row) for node in path.nodes],
                [self._evaluate_key(relation, row) for relation in path.relations],
            )
            for row in rows
        ]
        for row, given, matches in zip(rows, inputs, self._matchers[id(clause)].match_rows(inputs), strict=True):
            if not matches:
                self._create_path(path, row, given)
                self._assign(clause.on_create, row)
                yield row
            self._execution.hold_rows(max(len(matches) - 1, 0))
            for match in matches:
                self.findings.merged_ids.update(match[variable].id for variable in match.keys() - given.bound.keys())
                _bind_path(path, match)
                self._assign(clause.on_match, result := row | match)
                yield result

    def _evaluate_key(
        self, template: updates.NodeTemplate | updates.RelationTemplate, row: Bindings
    ) -> Mapping[str, Datum]:
        """Return the properties that MERGE looks for, as they would be stored."""
        properties = self._evaluate_map(template.properties, row)
        for name, value in properties.items():
            if value is None or (type(value) is list and None in value):
                hint = "leave such rows out with WITH … WHERE, or set the property with SET"
                raise query_error("Q213", f"MERGE cannot look for `{name}` with null", template.span, hint)
        self._key_budget.spend(self._key_budget.measure([each for each in properties.values() if _is_long(each)]))
        if not properties or template.kind == PLAIN_KIND:
            return properties
        is_node = isinstance(template, updates.NodeTemplate)
        declarations = values.find_declarations(self._graph.stored.catalog, template.kind, is_node=is_node)
        return {name: values.convert_declared(name, value, declarations) for name, value in properties.items()}

    # SET, REMOVE and DELETE

    def _assign(self, assignments: Iterable[updates.Assignment], row: Bindings) -> None:
        for each in assignments:
            if isinstance(each, updates.SetLabels):
                if node := self._evaluate(each.target, row, Node, "only a node has labels"):
                    node = self._find_writable(node, each.span)
                    values.set_labels(self._graph, node, each)
                    self.defaults.add_labels(node, each)
            elif target := self._evaluate(each.target, row, (Node, Relation), "only a node or a relation is changed"):
                entity, properties = self._find_writable(target, each.span), self._evaluate_map(each.values, row)
                if each.replaces and not properties and self._evaluate(each.values, row, object, "") is None:
                    raise query_error(
                        "Q213", "properties are a map, not null", each.span, "SET n = {} removes them all"
                    )
                values.set_properties(self._graph, entity, properties, each.span, replaces=each.replaces)
                self.defaults.note_assignment(entity, properties)

    def _delete(self, clause: updates.Delete, rows: Sequence[Bindings]) -> None:
        entities: list[Datum] = []
        for row in rows:
            for target in clause.targets:
                value = self._evaluate(target, row, (Node, Relation, Path), "DELETE takes a node, a relation or a path")
                entities += [*value.relations, *value.nodes] if isinstance(value, Path) else filter(None, [value])
        # Provenance leads to items that were forgotten before.
        targets = [each for each in map(self._graph.find_current, entities) if each and not each.state.retired]
        for entity in targets:
            self._graph.delete(entity, clause.span)
        if clause.detach:
            self.findings.detached_ids.update(entity.id for entity in targets if isinstance(entity, Node))


def _is_long(value: Datum) -> bool:
    return type(value) in (list, dict) or (type(value) is str and len(value) > LONG_VALUE_SIZE)


def _bind_path(path: updates.PathTemplate, row: Bindings) -> None:
    if path.variable is not None:
        nodes, relations = (tuple(row[each.variable] for each in parts) for parts in (path.nodes, path.relations))
        row[path.variable] = Path(nodes, relations)
