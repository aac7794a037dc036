"""Find out what the expressions of a statement stand for, in the terms of the type definitions.

The binder can't: to it, a plain node may have any property. A list has the shapes of its members.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from memql import ir
from memql.binder.names import plain_kinds, required_labels
from memql.catalog.catalog import Catalog
from memql.ir import updates
from memql.ir.visitor import conjuncts, walk_ir
from memql.syntax import ast
from memql.syntax.traversal import walk_syntax
from server.typedefs.definitions import ComputedField, NodeType, PropertiesType, PropertyField, TypeDefinitions


class RelationShape(NamedTuple):
    """Relations that a field declares."""

    source: NodeType
    type: str
    target: NodeType
    properties: PropertiesType | None


type Shape = NodeType | RelationShape | PropertyField | ir.MapLiteral | ir.Constant | None
"""One thing that a value may be. A `PropertyField` stands for the values of a field or an argument, and None for
anything."""

_UNKNOWN: tuple[Shape, ...] = (None,)
_SELECTING_FUNCTIONS = frozenset({"coalesce", "head", "last", "reverse", "tail"})
"""They return their arguments, or members of them."""


class _Step(NamedTuple):
    """A relation in a pattern. `types` is None for any type."""

    source: ir.Variable
    types: Sequence[str] | None
    target: ir.Variable
    is_directed: bool


class ValueShapes:
    """The shapes of the expressions in the statement of one field."""

    def __init__(self, types: TypeDefinitions, catalog: Catalog, field: ComputedField, query: ir.Query) -> None:
        self._types = types
        self._catalog = catalog
        self._arguments = {argument.name: argument for argument in field.arguments}
        self._by_label = {node.label: node for node in types.nodes.values()}
        self._relations = [
            RelationShape(source, relation.relation_type, target, types.find_properties(relation))
            for source, relation, target in types.list_relations()
        ]

        self._labelled: dict[ir.Variable, tuple[Shape, ...]] = {}
        self._tested: defaultdict[ir.Variable, list[Shape]] = defaultdict(list)
        """The types for which a variable is tested anywhere. It may have these too."""
        self._sources: defaultdict[ir.Variable, list[ir.Expression]] = defaultdict(list)
        self._steps: dict[ir.Variable, _Step] = {}
        self._pattern_nodes: set[ir.Variable] = set()
        self._results: dict[ir.Variable, tuple[Shape, ...]] = {}
        for part in walk_ir(query):
            self._note_pattern(part)
            self._note_sources(part)

    def find(self, expression: ir.Expression) -> tuple[Shape, ...]:
        """Return what an expression may be, unless it is null."""
        match expression:
            case ir.Local(variable):
                return self._find_variable(variable)
            case ir.Parameter(name):
                return (self._arguments.get(name),)
            case ir.Constant(value):
                return () if value is None else (expression,)
            case ir.MapLiteral():
                return (expression,)
            case ir.MapProjection(all_properties=False, entries=entries):
                return (ir.MapLiteral(entries, type=expression.type),)
            case ir.Property(operand, name) | ir.Index(operand, ir.Constant(str(name))):
                return _distinct(entry for shape in self.find(operand) for entry in self._find_entry(shape, name))
            case ir.Call("startNode" | "endNode" as function, (operand,)):
                ends = (_find_end(shape, is_start=function == "startNode") for shape in self.find(operand))
                return _distinct(ends)
        origins = _list_origins(expression)
        return _UNKNOWN if origins is None else self._unite(origins)

    def list_fields(self, shape: Shape) -> tuple[PropertyField, ...] | None:
        """Return the fields of a node, a relation or an input; None for anything else."""
        match shape:
            case NodeType():
                return shape.properties
            case RelationShape():
                return shape.properties.properties if shape.properties else ()
            case PropertyField() if shape.type.name in self._types.inputs:
                return self._types.inputs[shape.type.name].fields
        return None

    def list_sources(self, variable: ir.Variable) -> Sequence[ir.Expression]:
        """Return the expressions from which a variable has its values; none if a pattern binds it."""
        return self._sources.get(variable, ())

    def _unite(self, expressions: Iterable[ir.Expression]) -> tuple[Shape, ...]:
        return _distinct(shape for expression in expressions for shape in self.find(expression))

    def _find_entry(self, shape: Shape, name: str) -> tuple[Shape, ...]:
        if isinstance(shape, ir.MapLiteral):
            return self._unite(value for key, value in shape.entries if key == name)
        return (next((field for field in self.list_fields(shape) or () if field.property == name), None),)

    # Variables

    def _find_variable(self, variable: ir.Variable) -> tuple[Shape, ...]:
        if variable not in self._results:
            self._results[variable] = _UNKNOWN  # For a variable that leads back to itself.
            self._results[variable] = _distinct((*self._derive(variable), *self._tested[variable]))
        return self._results[variable]

    def _derive(self, variable: ir.Variable) -> tuple[Shape, ...]:
        if variable in self._labelled:
            return self._labelled[variable]
        if variable in self._sources:
            return self._unite(self._sources[variable])
        if variable in self._steps:
            return _distinct(relation for relation, _ in self._match(self._steps[variable])) or _UNKNOWN

        # A node without a label has the type at that end of its relation.
        for step in self._steps.values() if variable in self._pattern_nodes else ():
            if variable in (step.source, step.target) and (matches := self._match(step)):
                is_source = variable == step.source
                return _distinct(_find_end(shape, is_start=is_source != is_turned) for shape, is_turned in matches)
        return _UNKNOWN

    def _match(self, step: _Step) -> list[tuple[RelationShape, bool]]:
        """Return the declared relations that a step may follow, each with whether it goes against their direction.
        Return none if it may follow others too."""
        declared_types = {relation.type for relation in self._relations}
        if not step.types or not declared_types.issuperset(step.types):
            return []
        sources = self._find_given_types(step.source)
        targets = self._find_given_types(step.target)
        is_built_in = any(
            name in self._catalog.relations and not self._catalog.is_declared(name) for name in step.types
        )
        if is_built_in and not (sources and targets):  # Memories have such relations to typed nodes.
            return []

        matches = []
        for relation in (relation for relation in self._relations if relation.type in step.types):
            for is_turned in (False,) if step.is_directed else (False, True):
                near, far = (relation.target, relation.source) if is_turned else (relation.source, relation.target)
                if near in (sources or [near]) and far in (targets or [far]):
                    matches.append((relation, is_turned))
        return matches

    def _find_given_types(self, variable: ir.Variable) -> tuple[Shape, ...]:
        """Return the types that a node has apart from its relations; none if they aren't known."""
        is_given = variable in self._labelled or variable in self._sources
        shapes = self._find_variable(variable) if is_given else ()
        return () if None in shapes else shapes

    # Where variables are bound

    def _note_pattern(self, part: object) -> None:
        match part:
            case ir.Pattern():
                new_nodes = set(part.nodes) - part.prior_variables
                self._pattern_nodes |= new_nodes
                self._note_conditions(new_nodes, part.conditions)
            case ir.Search(is_bound=False):
                self._note_conditions({part.variable}, part.conditions)
            case ir.LabelTest(ir.Local(variable), labels):
                names = (label.name for label in walk_syntax(labels) if isinstance(label, ast.Label))
                self._tested[variable] += filter(None, map(self._by_label.get, names))
            case ir.RelationStep(repetition=None):
                self._note_step(part.variable, part.left, part.kinds, part.right, part.direction)
            case updates.PathTemplate():
                for left, relation, right in zip(part.nodes, part.relations, part.nodes[1:], strict=False):
                    types = (relation.kind,)
                    self._note_step(relation.variable, left.variable, types, right.variable, relation.direction)
            case updates.NodeTemplate() if part.kind:
                is_own = self._catalog.is_own_kind(part.kind)
                self._labelled[part.variable] = self._find_types((part.kind, *part.labels)) if is_own else _UNKNOWN

    def _note_conditions(self, variables: set[ir.Variable], conditions: Iterable[ir.Expression]) -> None:
        for conjunct in (part for condition in conditions for part in conjuncts(condition)):
            match conjunct:
                case ir.LabelTest(ir.Local(variable), labels) if variable in variables:
                    if names := required_labels(labels):
                        shapes = self._find_types(names)
                    else:
                        shapes = tuple(map(self._by_label.get, plain_kinds(labels) or ())) or _UNKNOWN
                    self._labelled.setdefault(variable, shapes)

    def _find_types(self, labels: Iterable[str]) -> tuple[Shape, ...]:
        return tuple(self._by_label[label] for label in labels if label in self._by_label) or _UNKNOWN

    def _note_step(
        self,
        variable: ir.Variable,
        left: ir.Variable,
        types: Sequence[str] | None,
        right: ir.Variable,
        direction: ast.Direction,
    ) -> None:
        source, target = (right, left) if direction == "in" else (left, right)
        self._steps[variable] = _Step(source, types, target, is_directed=direction != "any")

    def _note_sources(self, part: object) -> None:
        for variable, source in _list_bindings(part):
            if source != ir.local(variable):
                self._sources[variable].append(source)


def _list_bindings(part: object) -> Iterator[tuple[ir.Variable, ir.Expression]]:
    """Yield the variables that a clause or an expression binds, each with where its values come from."""
    match part:
        case ir.Project():
            yield from (*part.items, *part.keys, *part.aggregates)
        case ir.Unwind() | updates.Foreach() | ir.ListComprehension() | ir.Quantifier() | ir.Reduce():
            yield part.variable, part.source
        case ir.Subquery():
            yield from part.imports
        case ir.Apply():
            for branch in part.parts:
                yield from zip(part.columns, map(ir.local, branch.columns), strict=False)


def _list_origins(expression: ir.Expression) -> Sequence[ir.Expression] | None:
    """Return the expressions whose values this one passes on; None if it computes its own."""
    match expression:
        case ir.Index(operand, index) if operand.type.name == "list" or index.type.name == "integer":
            return [operand]
        case ir.Slice(operand) | ir.AggregateCall("collect", operand) if operand is not None:
            return [operand]
        case ir.ListLiteral(members):
            return members
        case ir.ListComprehension():
            return [expression.element or expression.source]
        case ir.Case(branches, default):
            return [*(result for _, result in branches), *filter(None, [default])]
        case ir.Call(function, arguments) if function in _SELECTING_FUNCTIONS:
            return arguments
        case ir.Subquery("collect", parts):
            return [ir.local(part.columns[0]) for part in parts]
    return None


def _find_end(shape: Shape, *, is_start: bool) -> Shape:
    if not isinstance(shape, RelationShape):
        return None
    return shape.source if is_start else shape.target


def _distinct(shapes: Iterable[Shape]) -> tuple[Shape, ...]:
    return tuple({id(shape): shape for shape in shapes}.values())
