"""The reference interpreter of expressions: it compiles each to a Python function of a row.

The function is created once and called for every row. A row is a tuple of values, and `slots` has the index of each
variable in it. Null, three-valued logic, order and overflow follow the definitions of the functions and of comparison.
"""

from collections.abc import Callable, Iterable, Mapping
from itertools import islice
from typing import Any

from memql import ir
from memql.errors import Problem, Span
from memql.functions import FUNCTIONS, OPERATORS, UndefinedResultError
from memql.functions.access import matches_labels, read_member, read_property, read_slice
from memql.functions.function import check_result_length, describe_value, measure_value
from memql.functions.lists import find_member, integer_range, is_member
from memql.functions.versions import is_lasting_end, versions_overlap
from memql.ir import Expression, Variable, visitor
from memql.limits import VALUE_LENGTH
from memql.list_index import MIN_INDEXED_MEMBERS, RecentLists
from memql.repeated_results import is_random, reuse_result
from memql.step_counter import StepCounter
from memql.types.comparison import (
    Truth,
    and_,
    compare,
    compare_times,
    evaluate_quantifier,
    is_equal,
    is_text_and_time,
    or_,
)
from memql.types.graph_values import Datum, GraphAccess, Node, Relation, node_property, relation_property
from memql.types.temporal import TEMPORAL_TYPES, Duration, type_name

Row = tuple[Datum, ...]
type Slots = Mapping[Variable, int]
"""The index of each variable in a row."""
type CompiledExpression = Callable[[Row], Datum]

_CONTAINER_TYPES = frozenset({"any", "list", "map"})
"""Types of expressions whose value may be a list or a map."""
_LONG_TYPES = frozenset({"any", "list", "map", "string"})
"""Types of arguments that a function may need long to read."""
_SEARCHED_ARGUMENTS = {"IN": 1, "coll.indexOf": 0}
"""The functions that look for a value in a list, with the place of that list."""
TEXT_AND_TIME_NOTICE = (
    "a string was compared with a date or time, which works only if it is in ISO 8601; "
    "convert it with date(…) or datetime(…)"
)
DIFFERENT_TIMES_NOTICE = (
    "dates or times of different types were compared, which are never equal, and ordered without regard to time zones; "
    "convert one with date(…) or datetime(…)"
)
DURATION_ORDER_NOTICE = "durations have no order; compare a component such as `.seconds`, or add them to a time"


class EvaluationError(Exception):
    """An expression has no result; `problem` has its location in the query."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.message)
        self.problem = problem


def evaluation_error(error: UndefinedResultError, span: Span) -> EvaluationError:
    place = f"line {span.line}, column {span.column}"
    return EvaluationError(Problem(error.code, error.message, place, error.hint, span))


class Evaluator:
    """Compiles expressions. `parameters` already have the types that the query declares.

    `charge` receives the number of steps since the last call: for each member of a list, one per part of the
    expressions that are evaluated for it. It may raise an error to stop the query. Notices on comparisons are added
    to `notices`, once each. With `is_read_only`, no node or relation changes meanwhile.
    """

    def __init__(
        self,
        graph: GraphAccess,
        parameters: Mapping[str, Datum],
        charge: Callable[[int], None] = lambda members: None,
        notices: list[str] | None = None,
        *,
        is_read_only: bool = False,
    ) -> None:
        self.graph = graph
        self.parameters = parameters
        self._steps = StepCounter(charge)
        self._lists = RecentLists(self._steps)
        self._is_read_only = is_read_only
        self._notices = [] if notices is None else notices

    def compile(self, expression: Expression, slots: Slots) -> CompiledExpression:
        """Return the function that computes the value of an expression for a row."""
        compute = _COMPILERS[type(expression)](self, expression, slots)
        if isinstance(expression, ir.Call) and expression.function.lower().startswith("coll."):
            return reuse_result(compute, expression, slots, is_read_only=self._is_read_only)
        return compute

    def evaluate_constant(self, expression: Expression) -> Datum:
        """Return the value of an expression that depends on no row."""
        return self.compile(expression, {})(())

    def compile_members(self, expression: Expression, slots: Slots) -> CompiledExpression:
        """Return the function that computes a list of which the members are read in their order. That of `range` is a
        Python range, so that its members exist only when they are read."""
        if isinstance(expression, ir.Call) and expression.function == "range":
            return self._call(expression, slots, integer_range)
        return self.compile(expression, slots)

    def _constant(self, expression: ir.Constant | ir.Parameter, slots: Slots) -> CompiledExpression:
        value = expression.value if isinstance(expression, ir.Constant) else self.parameters.get(expression.name)
        return lambda row: value

    def _local(self, expression: ir.Local, slots: Slots) -> CompiledExpression:
        slot = slots[expression.variable]
        return lambda row: row[slot]

    def _property(self, expression: ir.Property, slots: Slots) -> CompiledExpression:
        operand, name = self.compile(expression.operand, slots), expression.name
        is_entity = expression.operand.type.name in ("node", "relation")

        def run(row: Row) -> Datum:
            value = operand(row)
            if type(value) is dict:
                return value.get(name)
            if is_entity and value is not None and not value.is_deleted:
                return node_property(value, name) if type(value) is Node else relation_property(value, name)
            try:
                return read_property(value, name)
            except UndefinedResultError as error:
                raise evaluation_error(error, expression.span) from None

        return run

    def _state_value(self, expression: ir.StateValue, slots: Slots) -> CompiledExpression:
        operand, name, graph = self.compile(expression.operand, slots), expression.name, self.graph

        def run(row: Row) -> Datum:
            node = operand(row)
            try:
                return None if node is None else graph.state_value(node, name)
            except UndefinedResultError as error:
                raise evaluation_error(error, expression.span) from None

        return run

    def _label_test(self, expression: ir.LabelTest, slots: Slots) -> CompiledExpression:
        operand, labels = self.compile(expression.operand, slots), expression.labels

        def run(row: Row) -> Truth:
            value = operand(row)
            if value is None:
                return None
            if not isinstance(value, Node | Relation):
                message = f"only nodes and relations have labels, not {describe_value(value)}"
                raise evaluation_error(UndefinedResultError("Q213", message), expression.span)
            return matches_labels(labels, value.kind, value.labels if isinstance(value, Node) else ())

        return run

    def _index(self, expression: ir.Index, slots: Slots) -> CompiledExpression:
        operand, index = self.compile(expression.operand, slots), self.compile(expression.index, slots)

        def run(row: Row) -> Datum:
            value, position = operand(row), index(row)
            if value is None or position is None:
                return None
            try:
                return read_member(value, position)
            except UndefinedResultError as error:
                raise evaluation_error(error, expression.span) from None

        return run

    def _slice(self, expression: ir.Slice, slots: Slots) -> CompiledExpression:
        operand = self.compile(expression.operand, slots)
        first = self.compile(expression.first, slots) if expression.first is not None else lambda row: 0
        last = self.compile(expression.last, slots) if expression.last is not None else lambda row: 2**63

        def run(row: Row) -> Datum:
            value, start, end = operand(row), first(row), last(row)
            if value is None or start is None or end is None:
                return None
            try:
                return read_slice(value, start, end)
            except UndefinedResultError as error:
                raise evaluation_error(error, expression.span) from None

        return run

    def _version_overlap(self, expression: ir.VersionOverlap, slots: Slots) -> CompiledExpression:
        """Compile the test that all versions were known at one time. The engine itself checks valid time."""
        versions = [self.compile(version, slots) for version in expression.versions]
        targets = [
            (self.compile(node, slots), self.compile(relation, slots), i)
            for node, relation, i in expression.reaching_relations
        ]

        def run(row: Row) -> Truth:
            ignored = {id(node(row)) for node, relation, i in targets if is_lasting_end(node(row), relation(row), i)}
            return versions_overlap([value for version in versions if id(value := version(row)) not in ignored])

        return run

    def _call(
        self, expression: ir.Call, slots: Slots, implementation: Callable[..., Datum] | None = None
    ) -> CompiledExpression:
        function = FUNCTIONS.get(expression.function.lower()) or OPERATORS[expression.function]
        compile_argument = self.compile_members if function.accepts_range else self.compile
        arguments = [compile_argument(argument, slots) for argument in expression.arguments]
        if function.name in _SEARCHED_ARGUMENTS:
            place = _SEARCHED_ARGUMENTS[function.name]
            members = expression.arguments[place]
            arguments[place] = reuse_result(arguments[place], members, slots, is_read_only=self._is_read_only)
            search: Callable[..., Datum] = self._is_member if function.name == "IN" else self._find_member
            implementation = search
        else:
            arguments = [
                compute if function.takes_constant_time and _is_stored(argument) else self._charged(argument, compute)
                for argument, compute in zip(expression.arguments, arguments, strict=True)
            ]
            implementation = implementation or function.implementation

        accepts_null, span = function.accepts_null, expression.span
        context = (self.graph,) if function.needs_graph else ()
        if len(arguments) == 1 and not context:
            (argument_of,) = arguments

            def run_one(row: Row) -> Datum:
                value = argument_of(row)
                if value is None and not accepts_null:
                    return None
                try:
                    return implementation(value)
                except UndefinedResultError as error:
                    raise evaluation_error(error, span) from None

            return run_one

        def run(row: Row) -> Datum:
            values = [argument(row) for argument in arguments]
            if not accepts_null and any(value is None for value in values):
                return None
            try:
                return implementation(*context, *values)
            except UndefinedResultError as error:
                raise evaluation_error(error, span) from None

        return run

    def _charged(self, argument: Expression, compute: CompiledExpression) -> CompiledExpression:
        """Return the function with a charge for long results, which another function then reads."""
        if argument.type.name not in _LONG_TYPES or isinstance(argument, ir.Constant):
            return compute
        count_steps = self._steps.count_argument

        def run(row: Row) -> Datum:
            value = compute(row)
            count_steps(value)
            return value

        return run

    def _measured(self, compute: CompiledExpression, span: Span) -> CompiledExpression:
        """Return the function with a check that its result is small enough to be compared, and a charge for it."""

        def run(row: Row) -> Datum:
            value = compute(row)
            if isinstance(value, list | dict):
                try:
                    self._steps.count_comparison(measure_value(value))
                except UndefinedResultError as error:
                    raise evaluation_error(error, span) from None
            return value

        return run

    def _comparison(self, expression: ir.Comparison, slots: Slots) -> CompiledExpression:
        left, right = self.compile(expression.left, slots), self.compile(expression.right, slots)
        if {expression.left.type.name, expression.right.type.name} <= _CONTAINER_TYPES:
            left, right = (self._measured(operand, expression.span) for operand in (left, right))
        operator: Any = expression.operator
        is_order = operator not in ("=", "<>")
        # The binder warns of types that it knows. Others may be times that are stored as strings, or as values.
        is_untyped = "any" in (expression.left.type.name, expression.right.type.name)

        def run(row: Row) -> Truth:
            first, second = left(row), right(row)
            if is_untyped and (type(first) in TEMPORAL_TYPES or type(second) in TEMPORAL_TYPES):
                self.note_times(first, second, is_order=is_order)
                if is_order and type(first) in TEMPORAL_TYPES and type(second) in TEMPORAL_TYPES:
                    return compare_times(first, operator, second)
            if is_order:
                return compare(first, operator, second)
            return None if (equality := is_equal(first, second)) is None else equality == (operator == "=")

        return run

    def _is_member(self, value: Datum, members: Datum) -> Truth:
        if type(members) is list and members:  # Its ends stand for the list, to keep long ones fast.
            for member in (members[0], members[-1]):
                self.note_times(value, member, is_order=False)
        index = self._lists.find_index(members, value)
        return index.contains(value) if index else is_member(value, members)

    def _find_member(self, members: Datum, value: Datum) -> Datum:
        index = self._lists.find_index(members, value)
        return index.find(value) if index else find_member(members, value)

    def note_times(self, left: Datum, right: Datum, *, is_order: bool) -> None:
        """Add a notice if a comparison with a time may not do what its author expects."""
        notice = TEXT_AND_TIME_NOTICE if is_text_and_time(left, right) else ""
        if type(left) in TEMPORAL_TYPES and type(right) in TEMPORAL_TYPES:
            if type_name(left) != type_name(right):
                notice = DIFFERENT_TIMES_NOTICE
            elif is_order and type(left) is Duration:
                notice = DURATION_ORDER_NOTICE
        if notice and notice not in self._notices:
            self._notices.append(notice)

    def _boolean_operation(self, expression: ir.BooleanOperation, slots: Slots) -> CompiledExpression:
        operands = [self._compile_truth(operand, slots, expression.operator) for operand in expression.operands]
        match expression.operator:
            case "NOT":
                (negated_operand,) = operands
                return lambda row: None if (value := negated_operand(row)) is None else not value
            case "XOR":

                def exclusive(row: Row) -> Truth:
                    values = [operand(row) for operand in operands]
                    return None if None in values else sum(map(bool, values)) % 2 == 1

                return exclusive
        decisive, combine = (False, and_) if expression.operator == "AND" else (True, or_)

        def run(row: Row) -> Truth:
            values: list[Truth] = []
            for operand in operands:
                value = operand(row)
                if value is decisive:
                    return decisive
                values.append(value)
            return combine(values)

        return run

    def _compile_truth(self, operand: Expression, slots: Slots, operator: str) -> Callable[[Row], Truth]:
        """Compile an operand that must be true, false or null. An unknown type is checked at run time."""
        compute = self.compile(operand, slots)
        if operand.type.name in ("boolean", "null"):
            return compute

        def run(row: Row) -> Truth:
            value = compute(row)
            if value is not None and not isinstance(value, bool):
                error = UndefinedResultError("Q213", f"`{operator}` takes true or false, not {describe_value(value)}")
                raise evaluation_error(error, operand.span)
            return value

        return run

    def compile_condition(self, condition: Expression, slots: Slots) -> Callable[[Row], bool]:
        """Return the function that tests a condition on a row. Null counts as false."""
        truth = self._compile_truth(condition, slots, "WHERE")
        return lambda row: truth(row) is True

    def _case(self, expression: ir.Case, slots: Slots) -> CompiledExpression:
        branches = [
            (self.compile_condition(when, slots), self.compile(then, slots)) for when, then in expression.branches
        ]
        default = self.compile(expression.default, slots) if expression.default is not None else lambda row: None

        def run(row: Row) -> Datum:
            for when, then in branches:
                if when(row):
                    return then(row)
            return default(row)

        return run

    def _list_literal(self, expression: ir.ListLiteral, slots: Slots) -> CompiledExpression:
        members = [self.compile(member, slots) for member in expression.members]
        return lambda row: [member(row) for member in members]

    def _map_literal(self, expression: ir.MapLiteral, slots: Slots) -> CompiledExpression:
        entries = [(name, self.compile(value, slots)) for name, value in expression.entries]
        return lambda row: {name: value(row) for name, value in entries}

    def _map_projection(self, expression: ir.MapProjection, slots: Slots) -> CompiledExpression:
        operand = self.compile(expression.operand, slots)
        entries = [(name, self.compile(value, slots)) for name, value in expression.entries]

        def run(row: Row) -> Datum:
            value = operand(row)
            if value is None:
                return None
            if not isinstance(value, dict | Node | Relation):
                message = f"`{{ }}` takes a map, a node or a relation, not {describe_value(value)}"
                raise evaluation_error(UndefinedResultError("Q213", message), expression.span)
            base = value if isinstance(value, dict) else value.properties
            return {**(base if expression.all_properties else {}), **{name: entry(row) for name, entry in entries}}

        return run

    def _inner_slots(self, variables: tuple[Variable, ...], slots: Slots) -> Slots:
        first_free = max(slots.values(), default=-1) + 1
        return {**slots, **{variable: first_free + index for index, variable in enumerate(variables)}}

    def _compile_list(self, source: Expression, slots: Slots, *inner: Expression | None) -> Callable[[Row], Any]:
        """Compile the list of a loop, which evaluates the inner expressions for each member."""
        compute = self.compile_members(source, slots)
        steps = 1 + visitor.count_steps(*inner)

        def run(row: Row) -> Iterable[Datum] | None:
            value = compute(row)
            if value is not None and not isinstance(value, list | range):
                error = UndefinedResultError("Q213", f"`IN` takes a list, not {describe_value(value)}")
                raise evaluation_error(error, source.span)
            return self._steps.count_loop(value, steps) if value else value

        return run

    def _list_comprehension(self, expression: ir.ListComprehension, slots: Slots) -> CompiledExpression:
        source = self._compile_list(expression.source, slots, expression.where, expression.element)
        inner_slots = self._inner_slots((expression.variable,), slots)
        width = inner_slots[expression.variable]
        where = self.compile_condition(expression.where, inner_slots) if expression.where is not None else None
        element = self.compile(expression.element, inner_slots) if expression.element is not None else None

        def run(row: Row) -> Datum:
            members = source(row)
            if members is None:
                return None
            rows = ((*row[:width], member) for member in members)
            matches = rows if where is None else filter(where, rows)
            results = (inner[width] for inner in matches) if element is None else map(element, matches)
            value = list(islice(results, VALUE_LENGTH.maximum + 1))
            try:
                check_result_length(len(value))
            except UndefinedResultError as error:
                raise evaluation_error(error, expression.span) from None
            return value

        return run

    def _quantifier(self, expression: ir.Quantifier, slots: Slots) -> CompiledExpression:
        source = self._compile_list(expression.source, slots, expression.where)
        inner_slots = self._inner_slots((expression.variable,), slots)
        width, where = inner_slots[expression.variable], self._compile_truth(expression.where, inner_slots, "WHERE")

        def run(row: Row) -> Truth:
            members = source(row)
            if members is None:
                return None
            return evaluate_quantifier(expression.quantifier, [where((*row[:width], member)) for member in members])

        if (sought := _find_sought_value(expression)) is None:
            return run
        members_of = self.compile(expression.source, slots)
        value_of = self.compile(sought, slots)

        def look_up(row: Row) -> Truth:
            members = members_of(row)
            if type(members) is not list or len(members) < MIN_INDEXED_MEMBERS:
                return run(row)
            try:
                is_found = self._is_member(value_of(row), members)
            except UndefinedResultError as error:
                raise evaluation_error(error, expression.span) from None
            return None if is_found is None else is_found == (expression.quantifier == "any")

        return look_up

    def _reduce(self, expression: ir.Reduce, slots: Slots) -> CompiledExpression:
        start = self.compile(expression.start, slots)
        source = self._compile_list(expression.source, slots, expression.step)
        inner_slots = self._inner_slots((expression.total, expression.variable), slots)
        width, step = inner_slots[expression.total], self.compile(expression.step, inner_slots)

        def run(row: Row) -> Datum:
            members, total = source(row), start(row)
            if members is None:
                return None
            for member in members:
                total = step((*row[:width], total, member))
            return total

        return run


def _find_sought_value(quantifier: ir.Quantifier) -> Expression | None:
    """Return the value if a quantifier is IN or its negation in other words: `none(x IN $ids WHERE x = f.id)`."""
    test = quantifier.where
    operator = {"any": "=", "none": "=", "all": "<>"}.get(quantifier.quantifier)
    if not (isinstance(test, ir.Comparison) and test.operator == operator and _is_stored(quantifier.source)):
        return None
    for member, value in ((test.left, test.right), (test.right, test.left)):
        if isinstance(member, ir.Local) and member.variable == quantifier.variable:
            varies = member.variable in visitor.free_variables(value)
            return None if varies or any(map(is_random, visitor.subexpressions(value))) else value
    return None


def _is_stored(expression: Expression) -> bool:
    """Return whether an expression only reads a value. Any other may take long to create its result."""
    if isinstance(expression, ir.Property):
        return _is_stored(expression.operand)
    return isinstance(expression, ir.Local | ir.Parameter)


_COMPILERS: dict[type, Callable[[Evaluator, Any, Slots], CompiledExpression]] = {
    ir.Constant: Evaluator._constant,
    ir.Parameter: Evaluator._constant,
    ir.Local: Evaluator._local,
    ir.Property: Evaluator._property,
    ir.StateValue: Evaluator._state_value,
    ir.LabelTest: Evaluator._label_test,
    ir.Index: Evaluator._index,
    ir.Slice: Evaluator._slice,
    ir.Call: Evaluator._call,
    ir.Comparison: Evaluator._comparison,
    ir.BooleanOperation: Evaluator._boolean_operation,
    ir.Case: Evaluator._case,
    ir.ListLiteral: Evaluator._list_literal,
    ir.MapLiteral: Evaluator._map_literal,
    ir.MapProjection: Evaluator._map_projection,
    ir.ListComprehension: Evaluator._list_comprehension,
    ir.Quantifier: Evaluator._quantifier,
    ir.Reduce: Evaluator._reduce,
    ir.VersionOverlap: Evaluator._version_overlap,
}
