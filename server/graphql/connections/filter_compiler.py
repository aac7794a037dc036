"""Compile the filter inputs of GraphQL to filters of the engine, using the tenant's catalog."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields
from enum import Enum
from functools import partial
from typing import Any

from strawberry import UNSET
from strawberry.utils.str_converters import to_camel_case

from engine.database.query.columns.column_filters import COLUMN_PROPERTIES
from engine.database.query.item_queries.adopted_nodes import express_labels, find_adopting_kinds, match_adopted
from engine.database.query.item_queries.conditions import ITEM
from engine.database.query.item_queries.filters import (
    RELATION,
    And,
    ComputedFilter,
    DerivedFilter,
    ExpressionFilter,
    Filter,
    InheritedFilter,
    MentionFilter,
    MetadataValueFilter,
    Not,
    Or,
    OtherEndFilter,
    RelationQuantifier,
    StreamFilter,
    combine_conditions,
)
from engine.database.query.item_queries.metadata_values import Operator
from engine.database.query.item_queries.own_values import contain_texts
from engine.runtime.refusals import RefusedError
from memql.binder.binder import bind_item_condition, bind_relation_condition
from memql.catalog.adoption import list_declared_kinds
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import RESERVED, Kind, RelationKind
from memql.errors import Problem, Reason, Refusal, suggest_name
from memql.syntax import ast
from memql.types.graph_values import RELATION_PROPERTIES
from memql.types.plain_nodes import PLAIN_KIND, PlainNames
from memql.types.temporal import TEMPORAL_TYPES, type_name
from memql.types.values import MAX_NESTING, ValueMismatch, check_text, convert_value, iso, to_plain_json
from server.graphql.types.filter_inputs import (
    DateTimeFilter,
    ItemFilter,
    MetadataFilter,
    NameFilter,
    PropertyFilter,
    RelationFilter,
    RelationsFilter,
)
from server.graphql.types.references import read_reference


def compile_filter(
    filter_input: ItemFilter | RelationFilter, kinds: Sequence[str], catalog: Catalog, max_conditions: int
) -> Filter | Refusal:
    """Compile a filter of relations, or of items of these kinds. Return all problems if it is invalid."""
    compiler = FilterCompiler(kinds, catalog)
    compiled_filter = (
        compiler.compile_items(filter_input, "where", 0)
        if isinstance(filter_input, ItemFilter)
        else compiler.compile_relations(filter_input, "where", 0)
    )
    return compiler.finish(compiled_filter, max_conditions)


def request_limit_refusal(limit: str, maximum: int, actual: int, place: str) -> Refusal:
    """Return the refusal for a limit of `requests`; `limit` is the name of the setting."""
    message = f"{actual:,} is more than `requests.{limit}` allows ({maximum:,})"
    hint = f"request less at once, or raise `requests.{limit}`"
    return Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, place, hint),))


def check_names(noun: str, names: Sequence[str] | None, known_names: Iterable[str], is_open: bool) -> Refusal | None:
    """Return a refusal if one of the names is unknown. An open catalog accepts any name."""
    for name in names or ():
        if not is_open and name not in known_names:
            return Refusal(Reason.INVALID, (_unknown_name(noun, name, known_names, "kinds"),))
    return None


def _unknown_name(noun: str, name: str, known_names: Iterable[str], place: str) -> Problem:
    code = f"UNKNOWN_{noun.partition(' ')[0].upper()}"
    return Problem(code, f"no {noun} `{name[:80]}`", place, suggest_name(name, known_names))


MAX_DEPTH = 30
"""Levels of nested filters: more than people write, and far fewer than Python's stack allows."""

_COMPARISON_OPERATORS = {"eq": "=", "ne": "<>", "gt": ">", "gte": ">=", "lt": "<", "lte": "<="}
_STRING_OPERATORS = {"starts_with": "STARTS WITH", "contains": "CONTAINS"}
_METADATA_OPERATORS: Mapping[str, Operator] = {
    "eq": "=", "ne": "<>", "gt": ">", "gte": ">=", "lt": "<", "lte": "<=", "in_": "IN", "starts_with": "STARTS WITH",
    "contains": "CONTAINS", "contains_ignore_case": "CONTAINS IGNORING CASE", "is_null": "IS NULL",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Subject:
    """What a condition is about: items of these kinds, or relations. All of them have the `common_properties`.
    The plain nodes among them, or their relations, may have the `plain_properties` with values of any type."""

    variable: str
    kinds: Sequence[Kind | RelationKind]
    common_properties: frozenset[str]
    bind: Callable[[ast.Expression], object]
    is_open: bool
    plain_properties: frozenset[str] = frozenset()

    @classmethod
    def of_items(cls, kinds: Sequence[str], catalog: Catalog) -> Subject:
        """Return the subject for items of these kinds; an empty list stands for all kinds."""
        matching_kinds = [kind for kind in catalog.kinds.values() if not kinds or kind.name in kinds]
        names = [kind.name for kind in matching_kinds]
        has_plain_nodes = not kinds or PLAIN_KIND in kinds or find_adopting_kinds(catalog, kinds)
        return cls(
            ITEM,
            matching_kinds,
            RESERVED,
            lambda expression: bind_item_condition(expression, ITEM, names, catalog),
            catalog.open,
            catalog.plain_names.node_properties if catalog.plain_names and has_plain_nodes else frozenset(),
        )

    def has_property(self, name: str) -> bool:
        """Whether a condition may use the property."""
        is_undeclared = name in self.common_properties or name in self.plain_properties
        return self.is_open or is_undeclared or bool(self.declared_types(name))

    def property_names(self) -> list[str]:
        declared_names = (name for kind in self.kinds for name in kind.properties)
        return [*self.common_properties, *declared_names, *sorted(self.plain_properties)]

    def read_property(self, name: str) -> ast.Expression:
        """Return the MemQL expression for a property that the caller has named."""
        if name in self.plain_properties:  # Unlike `item.name`, this has no declared type and no built-in meaning.
            return ast.Index(ast.Name(self.variable), ast.Literal(name))
        return self._property_access(name)

    def declared_types(self, name: str) -> set[str]:
        """Return the types with which the kinds declare the property."""
        return {kind.properties[name].type for kind in self.kinds if name in kind.properties}

    def property_expression(self, name: str) -> ast.Expression:
        """Return the MemQL expression for a field of the input. It is null if no kind declares the property."""
        if name in self.common_properties:
            return self._property_access(name)
        texts = [kind.text for kind in self.kinds if isinstance(kind, Kind) and kind.text]
        names = list(dict.fromkeys(texts)) if name == "text" else [name]
        match [each for each in names if self.is_open or self.declared_types(each)]:
            case []:
                return ast.Literal(None)
            case [single_name]:
                return self._property_access(single_name)
            case several_names:
                return ast.Call("coalesce", tuple(map(self._property_access, several_names)))

    def _property_access(self, name: str) -> ast.Expression:
        return ast.Property(ast.Name(self.variable), name)


_OPERATOR_TYPES: Mapping[str, frozenset[str]] = {
    "string": frozenset({"string"}),
    "number": frozenset({"integer", "float"}),
    "time": frozenset({"datetime", "date"}),
    "boolean": frozenset({"boolean"}),
    "list_": frozenset({"string[]"}),
}
"""The types of properties that each group of operators applies to."""


class FilterCompiler:
    """The compilation of one input, with the problems found and the number of conditions."""

    _NULL_HINT = "leave it out, or ask for `isNull`"

    def __init__(self, kinds: Sequence[str], catalog: Catalog) -> None:
        self.problems: list[Problem] = []
        self.conditions = 0
        self._catalog = catalog
        self._items = Subject.of_items(kinds, catalog)
        relation_kinds = tuple(catalog.relations.values())
        self._relations = Subject(
            RELATION, relation_kinds, RELATION_PROPERTIES,
            lambda expression: bind_relation_condition(expression, RELATION, (), catalog), catalog.open,
            (catalog.plain_names or PlainNames()).relation_properties,
        )  # fmt: skip

    def compile_items(self, filter_input: ItemFilter, place: str, depth: int) -> Filter:
        return self._compile_all(filter_input, place, depth, self._compile_item_field)

    def finish(self, compiled_filter: Filter, max_conditions: int) -> Filter | Refusal:
        """Return the filter, or all problems that were found in it."""
        if self.conditions > max_conditions:
            return request_limit_refusal("conditions", max_conditions, self.conditions, "where")
        return Refusal(Reason.INVALID, tuple(self.problems)) if self.problems else compiled_filter

    def compile_relations(self, filter_input: RelationFilter, place: str, depth: int) -> Filter:
        return self._compile_all(filter_input, place, depth, self._compile_relation_field)

    def _compile_all(
        self, filter_input: Any, place: str, depth: int, compile_field: Callable[[str, Any, str, int], Iterator[Filter]]
    ) -> Filter:
        """Compile a filter whose fields must all match. `compile_field` compiles all but the boolean operators."""
        self.conditions += 1
        if depth > MAX_DEPTH:
            self._add_problem("TOO_DEEP", f"filters are nested deeper than {MAX_DEPTH}", place, "use fewer levels")
            return And(())
        parts: list[Filter] = []
        for name, value, path in self._given_fields(filter_input, place):
            match name:
                case "and_":
                    parts += [
                        self._compile_all(each, f"{path}[{n}]", depth + 1, compile_field)
                        for n, each in enumerate(value)
                    ]
                case "or_":
                    alternatives = (
                        self._compile_all(each, f"{path}[{n}]", depth + 1, compile_field)
                        for n, each in enumerate(value)
                    )
                    parts.append(Or(tuple(alternatives)))
                case "not_":
                    parts.append(Not(self._compile_all(value, path, depth + 1, compile_field)))
                case _:
                    parts += compile_field(name, value, path, depth)
        return And(tuple(parts))

    def _compile_item_field(self, name: str, value: Any, path: str, depth: int) -> Iterator[Filter]:
        match name:
            case "stream":
                try:
                    yield StreamFilter(read_reference(value, path), path)
                except RefusedError as error:
                    self.problems += error.refusal.problems
            case "mentions":
                yield from (MentionFilter(names) for names, _ in self._given_names(value, path))
            case "is_derived":
                self.conditions += 1
                yield DerivedFilter() if value else Not(DerivedFilter())
            case "values_contain":
                self.conditions += len(value)
                own_kinds = [PLAIN_KIND, *filter(self._catalog.is_declared, self._catalog.kinds)]
                is_own = _condition(self._items.property_expression("kind"), "in_", own_kinds, to_literal)
                yield ExpressionFilter(is_own, is_columnar=True)
                yield ComputedFilter(partial(contain_texts, value))
            case "role":
                subject = Subject.of_items((), self._catalog)  # Facts have no role, but their events do.
                conditions = self._compile_conditions(subject, subject.property_expression(name), value, path)
                yield InheritedFilter(name, And(tuple(map(ExpressionFilter, conditions))))
            case "metadata":
                parts = [part for n, each in enumerate(value) for part in self._compile_metadata(each, f"{path}[{n}]")]
                yield InheritedFilter(name, And(tuple(parts)))
            case "relations":
                yield from self._compile_relations_field(value, path, depth)
            case "properties":
                yield from self._compile_properties(self._items, value, path)
            case "kind":
                self._check_kind_filter("kind", value, path, self._catalog.kind_names)
                yield from self._compile_kinds(value, path)
            case "labels":
                names = [value.has or "", *(value.has_any or ()), *(value.has_all or ())]
                kinds = list_declared_kinds(self._catalog, names)
                operand = express_labels(kinds) if kinds else self._items.property_expression(name)
                yield from map(ExpressionFilter, self._compile_conditions(self._items, operand, value, path))
            case _:
                conditions = self._compile_conditions(self._items, self._items.property_expression(name), value, path)
                yield from (ExpressionFilter(each, name in COLUMN_PROPERTIES) for each in conditions)

    def _compile_kinds(self, filter_input: Any, place: str) -> Iterator[Filter]:
        """Compile the conditions on the kind, which the nodes that a kind has adopted meet like its other items."""
        conditions = self._compile_conditions(self._items, self._items.property_expression("kind"), filter_input, place)
        for condition, (name, value, _) in zip(conditions, self._given_fields(filter_input, place), strict=True):
            kinds = value if isinstance(value, list) else [value]
            if not kinds or not find_adopting_kinds(self._catalog, kinds):
                yield ExpressionFilter(condition, is_columnar=True)
                continue
            parts = ExpressionFilter(condition), ExpressionFilter(match_adopted(self._catalog, kinds))
            yield And((parts[0], Not(parts[1]))) if name == "ne" else Or(parts)

    def _compile_metadata(self, filter_input: MetadataFilter, place: str) -> Iterator[Filter]:
        keys = tuple(filter_input.path)
        if not 1 <= len(keys) <= MAX_NESTING or any(map(check_text, keys)):
            self._add_problem("INVALID_VALUE", f"a path has 1 to {MAX_NESTING} keys", f"{place}.path", '["project"]')
        if all(getattr(filter_input, name) is UNSET for name in _METADATA_OPERATORS):
            self._add_problem("MISSING", "the filter has no condition", place, "give one, such as `eq` or `isNull`")
        for name, value, path in self._given_fields(filter_input, place):
            if name not in _METADATA_OPERATORS:
                continue
            self.conditions += len(value) if name == "in_" else 1
            operand = convert_value(value, "any")
            if isinstance(operand, ValueMismatch):
                self._add_problem("INVALID_TYPE", operand.message, path + operand.place, "metadata has no such value")
            elif name in ("gt", "gte", "lt", "lte") and type(operand) not in (int, float, str):
                self._add_problem("INVALID_TYPE", "only numbers and texts have an order", path, "use `eq` or `in`")
            else:
                yield MetadataValueFilter(keys, _METADATA_OPERATORS[name], operand, filter_input.by_element is True)

    def _compile_relation_field(self, name: str, value: Any, path: str, depth: int) -> Iterator[Filter]:
        match name:
            case "other":
                yield self._compile_other_end(value, path, depth)
            case "properties":
                yield from self._compile_properties(self._relations, value, path)
            case _:
                if name == "kind":
                    self._check_kind_filter("relation kind", value, path, self._catalog.relation_names)
                conditions = self._compile_conditions(
                    self._relations, self._relations.property_expression(name), value, path
                )
                yield from map(ExpressionFilter, conditions)

    def _compile_other_end(self, value: ItemFilter, path: str, depth: int) -> Filter:
        """Compile the filter for the other end of a relation, which may be of any kind."""
        outer_subject, self._items = self._items, Subject.of_items((), self._catalog)
        compiled_filter = OtherEndFilter(self.compile_items(value, path, depth + 1))
        self._items = outer_subject
        return compiled_filter

    def _compile_relations_field(self, filter_input: RelationsFilter, path: str, depth: int) -> Iterator[Filter]:
        kinds: tuple[str, ...] | None = None
        has_condition = False
        for name, value, field_path in self._given_fields(filter_input, path):
            match name:
                case "kinds":
                    kinds = tuple(value)
                    self._check_names("relation kind", kinds, field_path, self._catalog.relation_names)
                case "some" | "every" | "none":
                    has_condition = True
                    yield RelationQuantifier(
                        name, filter_input.direction.value, kinds, self.compile_relations(value, field_path, depth + 1)
                    )
        if not has_condition:
            self._add_problem("MISSING", "the filter of relations is empty", path, "give `some`, `every` or `none`")

    def _compile_properties(self, subject: Subject, filters: Sequence[PropertyFilter], place: str) -> Iterator[Filter]:
        for index, filter_input in enumerate(filters):
            path = f"{place}[{index}]"
            types = subject.declared_types(filter_input.name)
            if not subject.has_property(filter_input.name):
                hint = suggest_name(filter_input.name, subject.property_names())
                self._add_problem("UNKNOWN_PROPERTY", f"no property `{filter_input.name[:80]}`", path, hint)
                continue
            for name, value, operators_path in self._given_fields(filter_input, path):
                if name == "name":
                    continue
                is_plain = filter_input.name in subject.plain_properties
                if types and not is_plain and not (types & (_OPERATOR_TYPES[name] | {"any"})):
                    message = f"`{filter_input.name}` is of type {' or '.join(sorted(types))}"
                    groups = [_input_name(word) for word, group_types in _OPERATOR_TYPES.items() if group_types & types]
                    self._add_problem("INVALID_TYPE", message, operators_path, f"use `{groups[0]}`" if groups else "")
                    continue
                operand, is_date = subject.read_property(filter_input.name), "date" in types
                if is_plain and (name == "list_" or getattr(value, "contains_ignore_case", UNSET) is not UNSET):
                    operand = select_values(operand, name)
                elif is_plain and name == "time" and not is_date:
                    operand = _convert_dates(operand)
                conditions = self._compile_conditions(subject, operand, value, operators_path, date=is_date)
                yield from map(ExpressionFilter, conditions)

    def _given_fields(self, filter_input: Any, place: str) -> Iterator[tuple[str, Any, str]]:
        """Yield the name, value and path of each field that was given. Null is rejected: it is no condition, and often
        a variable that was forgotten."""
        for field in fields(filter_input):
            value = getattr(filter_input, field.name)
            if value is UNSET:
                continue
            path = f"{place}.{getattr(field, 'graphql_name', None) or _input_name(field.name)}"
            if value is None:
                self._add_problem("INVALID_VALUE", "null is not a condition", path, self._NULL_HINT)
            else:
                yield field.name, value, path

    def _given_names(self, filter_input: NameFilter, place: str) -> Iterator[tuple[tuple[str, ...], str]]:
        for name, value, path in self._given_fields(filter_input, place):
            names = (value,) if name == "eq" else tuple(value)
            self.conditions += len(names)
            yield names, path

    def _compile_conditions(
        self, subject: Subject, operand: ast.Expression, filter_input: Any, place: str, *, date: bool = False
    ) -> Iterator[ast.Expression]:
        is_time = isinstance(filter_input, DateTimeFilter)
        convert = (_date_literal if date else _datetime_literal) if is_time else to_literal
        return self._compile_operators(subject, operand, filter_input, place, convert)

    def _compile_operators(
        self, subject: Subject, operand: ast.Expression, filter_input: Any, place: str,
        convert: Callable[[Any], ast.Expression],
    ) -> Iterator[ast.Expression]:  # fmt: skip
        for name, value, path in self._given_fields(filter_input, place):
            self.conditions += len(value) if isinstance(value, list) else 1
            condition = _condition(operand, name, value, convert)
            result = subject.bind(condition)
            for problem in result.problems if isinstance(result, Refusal) else ():
                self._add_problem(problem.code, problem.message, path, problem.hint)
            yield condition

    def _check_kind_filter(self, noun: str, filter_input: Any, place: str, known_names: Iterable[str]) -> None:
        for _, value, path in self._given_fields(filter_input, place):
            self._check_names(noun, value if isinstance(value, list) else [value], path, known_names)

    def _check_names(self, noun: str, names: Iterable[str], place: str, known_names: Iterable[str]) -> None:
        for name in names:
            if not self._catalog.open and name not in known_names:
                self._add(_unknown_name(noun, name, known_names, place))

    def _add_problem(self, code: str, message: str, place: str, hint: str) -> None:
        self._add(Problem(code, message, place, hint))

    def _add(self, problem: Problem) -> None:
        if problem not in self.problems:
            self.problems.append(problem)


def select_values(operand: ast.Expression, group: str) -> ast.Expression:
    """Return an expression that is null unless the operand is a `string`, a `number` or a `list_`. A property of plain
    nodes may have several types, and a value of another one must not fail the query."""
    tests: Mapping[str, ast.Expression] = {
        "string": ast.Binary("STARTS WITH", operand, ast.Literal("")),
        "number": ast.Unary("IS NOT NULL", ast.Comparison((">=",), (operand, ast.Literal(0)))),
        "list_": ast.Comparison((">=",), (operand, ast.ListLiteral(()))),
    }
    return ast.Case(None, (ast.Branch((tests[group],), operand),), None)


def _convert_dates(operand: ast.Expression) -> ast.Expression:
    """Return an expression in which a date is its midnight in UTC. The date itself would be before that time."""
    is_date = ast.Binary("=~", operand, ast.Literal(r"\d{4}-\d\d-\d\d"))
    midnight = ast.Binary("+", ast.Call("toString", (operand,)), ast.Literal("T00:00:00Z"))
    return ast.Case(None, (ast.Branch((is_date,), midnight),), operand)


def _condition(
    operand: ast.Expression, name: str, value: Any, convert: Callable[[Any], ast.Expression]
) -> ast.Expression:
    """Return the MemQL expression for one operator of an input."""
    match name:
        case "in_":
            return ast.Binary("IN", operand, ast.ListLiteral(tuple(map(convert, value))))
        case "starts_with" | "contains":
            return ast.Binary(_STRING_OPERATORS[name], operand, convert(value))
        case "contains_ignore_case":
            lower_case_text, part = (ast.Call("toLower", (text,)) for text in (operand, convert(value)))
            return ast.Binary("CONTAINS", lower_case_text, part)
        case "is_null":
            return ast.Unary("IS NULL" if value else "IS NOT NULL", operand)
        case "has":
            return ast.Binary("IN", convert(value), operand)
        case "has_any" | "has_all":
            return combine_conditions(
                [ast.Binary("IN", convert(each), operand) for each in value], "OR" if name == "has_any" else "AND"
            )
        case "is_empty":
            size = ast.Call("size", (operand,))
            is_empty = ast.BooleanOperation(
                "OR", (ast.Unary("IS NULL", operand), ast.Comparison(("=",), (size, ast.Literal(0))))
            )
            return is_empty if value else ast.Comparison((">",), (size, ast.Literal(0)))
    return ast.Comparison((_COMPARISON_OPERATORS[name],), (operand, convert(value)))


def to_literal(value: Any) -> ast.Expression:
    if type(value) in TEMPORAL_TYPES:
        return ast.TemporalLiteral(type_name(value), to_plain_json(value))  # type: ignore[arg-type]
    return ast.Literal(value.value if isinstance(value, Enum) else value)


def _datetime_literal(value: int) -> ast.Expression:
    return ast.TemporalLiteral("datetime", iso(value))


def _date_literal(value: int) -> ast.Expression:
    return ast.TemporalLiteral("date", iso(value)[:10])


def _input_name(name: str) -> str:
    """Return the name of a field in the GraphQL input."""
    return to_camel_case(name.strip("_"))
