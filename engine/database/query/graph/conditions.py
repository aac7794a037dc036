"""Conditions in Cypher, for those that the graph store evaluates as MemQL does.

The store's condition only narrows the candidates: MemQL tests the original again. So it must be true wherever the
original is, and whatever might not be stays outside: negations, null, lists and maps, the order of strings, integers
compared with floats, and properties that a tenant declared, which older items may have with any type. Values are passed
as parameters, and never null, which can crash the process.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from engine.database.projections.columns.properties import MAX_EXACT_INTEGER
from engine.database.projections.graph import cypher
from engine.database.query.columns.column_filters import MIRRORED_OPERATORS
from memql import ir
from memql.catalog.kinds import ADDED_PROPERTIES, KINDS
from memql.ir import Expression, Variable
from memql.syntax import ast
from memql.types.graph_values import Datum
from memql.types.values import check_text, micros

type EngineValue = bool | int | float | str | list[str]

_PROPERTY_TYPES = {
    kind.name: {
        definition.name: definition.type
        for definition in kind.graph_properties()
        if (kind.name, definition.name) not in ADDED_PROPERTIES
    }
    for kind in KINDS
}
"""The properties that every item of a kind has with this type, or not at all."""
_TEXT_OPERATORS = ("STARTS WITH", "ENDS WITH", "CONTAINS")
_MAX_LIST_MEMBERS = 32
"""The store compares each row with each member."""


@dataclass(frozen=True, slots=True)
class Element:
    """A node or relation of a statement: its name there, and the kinds that a node is known to have."""

    name: str
    is_node: bool
    kinds: frozenset[str] | None = None


@dataclass(slots=True)
class ConditionWriter:
    """Writes the conditions of one statement, and collects their `parameters`.

    `values` are those of the query's parameters. EXPLAIN may lack some; they are assumed to be of the right type.
    """

    values: Mapping[str, Datum]
    parameters: dict[str, EngineValue] = field(default_factory=dict)
    _names: dict[str, str] = field(default_factory=dict)

    def parameter(self, value: EngineValue, key: str = "") -> str:
        """Return the parameter that has this value. Those with different keys are different."""
        name = self._names.setdefault(key or repr(value), f"p{len(self._names)}")
        self.parameters[name] = value
        return f"${name}"

    def kind_test(self, name: str, kinds: frozenset[str] | set[str]) -> str:
        """Return the test whether an element has one of these kinds, of which there must be at least one."""
        if len(kinds) == 1:
            return f"{name}.kind = {self.parameter(*kinds)}"
        return f"{name}.kind IN {self.parameter(sorted(kinds))}"

    def write(self, condition: Expression, elements: Mapping[Variable, Element]) -> str | None:
        """Return a condition that is true wherever this one is; None if the store can't narrow the rows."""
        match condition:
            case ir.BooleanOperation(operator="AND", operands=operands):
                return " AND ".join(filter(None, (self.write(each, elements) for each in operands))) or None
            case ir.BooleanOperation(operator="OR", operands=operands):
                # Tried first, because the store refuses a parameter that the statement doesn't use.
                if all(ConditionWriter(self.values).write(each, elements) for each in operands):
                    return f"({' OR '.join(filter(None, (self.write(each, elements) for each in operands)))})"
            case ir.Comparison(operator=operator, left=left, right=right):
                comparison = self._compare(left, operator, right, elements)
                return comparison or self._compare(right, MIRRORED_OPERATORS[operator], left, elements)
            case ir.Call(function=function, arguments=(left, right)) if function in (*_TEXT_OPERATORS, "IN"):
                return self._compare(left, function, right, elements)
            case ir.Call(function="IS NOT NULL", arguments=(operand,)) if column := _find_column(operand, elements):
                return f"{column[0]} IS NOT NULL"
            case ir.LabelTest(operand=ir.Local(variable=variable), labels=ast.Label(name=label)):
                if (element := elements.get(variable)) and element.is_node:
                    parameter = self.parameter(label)
                    return f"({element.name}.kind = {parameter} OR list_contains({element.name}.labels, {parameter}))"
        return None

    def _compare(
        self, left: Expression, operator: str, right: Expression, elements: Mapping[Variable, Element]
    ) -> str | None:
        if (column := _find_column(left, elements)) is None:
            return None
        name, type_name = column
        if type_name in ("string", "boolean") and operator in ("<", "<=", ">", ">="):
            return None
        if operator not in MIRRORED_OPERATORS and type_name != "string":
            return None
        if isinstance(right, ir.Parameter) and right.name not in self.values:
            return f"{name} {operator} {self.parameter('', f'{type_name} ${right.name}')}"
        value = _to_engine_value(self._evaluate(right), operator, type_name)
        if value is None:
            return None
        key = f"{type_name} ${right.name}" if isinstance(right, ir.Parameter) else ""
        return f"{name} {operator} {self.parameter(value, key)}"

    def _evaluate(self, expression: Expression) -> Datum:
        """Return the value of a constant, a parameter, or a list of them; None for any other expression."""
        match expression:
            case ir.Constant(value=value):
                return value
            case ir.Parameter(name=name):
                return self.values.get(name, f"${name}")
            case ir.ListLiteral(members=members):
                return [self._evaluate(member) for member in members]
        return None


def _find_column(expression: Expression, elements: Mapping[Variable, Element]) -> tuple[str, str] | None:
    """Return the column that holds the value of an expression, and its type."""
    match expression:
        case ir.Property(operand=ir.Local(variable=variable), name=name) if element := elements.get(variable):
            if not element.is_node:
                return (f"{element.name}.weight", "float") if name == "weight" else None
            if name == "id":
                return f"{element.name}.id", "string"
            types = {_PROPERTY_TYPES.get(kind, {}).get(name) for kind in element.kinds or ()}
            if len(types) == 1 and (type_name := types.pop()):
                return f"{element.name}.{cypher.quote(cypher.column_name(name, type_name))}", type_name
    return None


def _to_engine_value(value: Datum, operator: str, type_name: str) -> EngineValue | None:
    """Return the value to compare a column with; None if the store might decide otherwise than MemQL."""
    if operator == "IN":
        is_short_list = isinstance(value, list) and 0 < len(value) <= _MAX_LIST_MEMBERS
        return list(value) if is_short_list and all(map(_is_plain_text, value)) else None
    match type_name, value:
        case "string", str() if _is_plain_text(value):
            return value
        case "boolean", bool():
            return value
        case _, bool():
            return None
        case "integer", int() if abs(value) <= MAX_EXACT_INTEGER:
            return value
        case "float", int() if abs(value) <= MAX_EXACT_INTEGER:
            return float(value)
        case "float", float() if math.isfinite(value):
            return value
        case "datetime", datetime() if value.tzinfo is not None:
            return micros(value)
    return None


def _is_plain_text(value: Datum) -> bool:
    """Return whether a value is a string that the store treats as MemQL does. For it, none contains the empty one."""
    return isinstance(value, str) and bool(value) and not check_text(value)
