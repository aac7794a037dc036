"""Infer more about a query's values than binding needs: fields of maps, members of lists, and what cannot be null.

Binding refuses only what can never work, and gives everything else the type `any` or a nullable type. Generated clients
need more precise column types: a property that WHERE compares is not null, for example. Nothing here changes the result
of a query.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from memql import ir
from memql.binder.names import declared_properties, property_type
from memql.binder.scope import BindingContext
from memql.catalog.catalog import Catalog
from memql.functions import AGGREGATES, FUNCTIONS, OPERATORS, Function
from memql.ir import Expression, Variable, visitor
from memql.types.expression_types import ANY, FLOAT, NULL, Type, common_type, list_of
from memql.types.values import SCALARS

NULLABLE_FUNCTIONS = frozenset(
    """tointeger tofloat toboolean head last startnode endnode similarity valid_to retired_at tx_to changed_by
    starts_with ends_with contains =~ coll.max coll.min""".split()
)
"""Functions that may return null for arguments that are not null. Those of strings do so only for arguments of other
types."""
_STRING_FUNCTIONS = frozenset({"starts_with", "ends_with", "contains", "=~"})
_NUMBER_TYPES = frozenset({"integer", "float"})


def resolve_function(call: ir.Call) -> Function | None:
    """Return the definition of the function or operator that is called."""
    return OPERATORS.get(call.function) or FUNCTIONS.get(call.function.lower())


class TypeInference:
    """The types of the variables at one place of a query, and the expressions that are not null there."""

    def __init__(self, catalog: Catalog, parameters: Mapping[str, Type]) -> None:
        self.catalog = catalog
        self.parameters = parameters
        self.types: dict[Variable, Type] = {}
        self.non_null: set[Expression] = set()

    def copy(self) -> TypeInference:
        """Return a copy, for a nested scope whose findings do not hold outside."""
        inference = TypeInference(self.catalog, self.parameters)
        inference.types, inference.non_null = dict(self.types), set(self.non_null)
        return inference

    def assume(self, conditions: Iterable[Expression]) -> None:
        """Record that these conditions are true from here on."""
        for condition in conditions:
            self.non_null |= non_null_expressions(condition)

    def infer_type(self, expression: Expression) -> Type:
        """Return the type of an expression at this place."""
        value_type = self._infer_type(expression)
        return value_type.as_non_null() if expression in self.non_null else value_type

    def _infer_type(self, expression: Expression) -> Type:
        match expression:
            case ir.Local(variable=variable):
                return self.types.get(variable, variable.type)
            case ir.Parameter(name=name):
                return self.parameters.get(name, expression.type)
            case ir.Property(operand=operand, name=name):
                return self._property_type(self.infer_type(operand), name, expression)
            case ir.LabelTest(operand=operand):
                return replace(expression.type, nullable=self.infer_type(operand).nullable)
            case ir.Call():
                return self._call_type(expression)
            case ir.Comparison(left=left, right=right):
                return replace(
                    expression.type, nullable=not _always_comparable(self.infer_type(left), self.infer_type(right))
                )
            case ir.BooleanOperation(operands=operands):
                return replace(expression.type, nullable=any(self.infer_type(member).nullable for member in operands))
            case ir.AggregateCall():
                return self.aggregate_type(expression, grouped=False)
            case ir.Case():
                return self._case_type(expression)
        return self._collection_type(expression)

    def _property_type(self, value_type: Type, name: str, expression: ir.Property) -> Type:
        if value_type.name == "map":
            return dict(value_type.fields or ()).get(name, expression.type)
        result = property_type(BindingContext(self.catalog, ""), value_type, name, expression.span) or ANY
        if result.name == "list" and result.member is not None and result.member.name in SCALARS:
            # A declared list of scalars has no null members.
            result = replace(result, member=result.member.as_non_null())
        return result.as_nullable() if value_type.nullable else result

    def _call_type(self, call: ir.Call) -> Type:
        function, types = resolve_function(call), [self.infer_type(argument) for argument in call.arguments]
        if function is None or call.function in ("IS NULL", "IS NOT NULL"):
            return call.type
        value_type = function.infer_type(types)
        name = call.function.lower().replace(" ", "_")
        if name == "in" and len(types) == 2:
            left, right = types
            never_null = right.member is not None and not right.nullable and _always_comparable(left, right.member)
            return value_type.as_non_null() if never_null else value_type
        only_strings = name in _STRING_FUNCTIONS and all(argument.name == "string" for argument in types)
        may_be_null = (name in NULLABLE_FUNCTIONS and not only_strings) or any(
            argument.name == "map" for argument in types if name in _MAP_CONSTRUCTORS
        )
        return value_type.as_nullable() if may_be_null else value_type

    def aggregate_type(self, call: ir.AggregateCall, *, grouped: bool) -> Type:
        """Return the type of an aggregate. `grouped`: the group has keys, so it has at least one row."""
        if call.operand is None:
            return call.type
        operand = self.infer_type(call.operand)
        aggregate_type = AGGREGATES[call.function.lower()].infer_type(operand)
        return aggregate_type.as_non_null() if grouped and not operand.nullable else aggregate_type

    def _case_type(self, case: ir.Case) -> Type:
        types: list[Type] = []
        remaining = self.copy()
        for when, then in case.branches:
            branch = remaining.copy()
            branch.assume([when])
            types.append(branch.infer_type(then))
            if isinstance(when, ir.Call) and when.function == "IS NULL":
                remaining.non_null |= _non_null_parts(when.arguments[0])
        return common_type([*types, remaining.infer_type(case.default) if case.default is not None else NULL])

    def _collection_type(self, expression: Expression) -> Type:
        match expression:
            case ir.ListLiteral(members=members):
                return list_of(common_type(map(self.infer_type, members)) if members else ANY).as_non_null()
            case ir.MapLiteral(entries=entries):
                return Type("map", False, fields=tuple((name, self.infer_type(element)) for name, element in entries))
            case ir.MapProjection():
                return self._map_projection_type(expression)
            case ir.Index(operand=operand, index=index):
                return self._index_type(self.infer_type(operand), index, expression.type)
            case ir.Slice(operand=operand, first=first, last=last):
                nullable = any(
                    self.infer_type(element).nullable for element in (operand, first, last) if element is not None
                )
                return replace(self.infer_type(operand), nullable=nullable)
            case ir.ListComprehension(variable=variable, source=source, where=where, element=element):
                source_type, inner = self.infer_type(source), self.copy()
                inner.types[variable] = source_type.member or ANY
                inner.assume([where] if where is not None else [])
                result_type = inner.infer_type(element if element is not None else ir.local(variable))
                return Type("list", source_type.nullable, result_type)
            case ir.Reduce(total=total, start=start, variable=variable, source=source, step=step):
                inner, start_type = self.copy(), self.infer_type(start)
                inner.types |= {total: start_type, variable: self.infer_type(source).member or ANY}
                result_type = common_type([start_type, inner.infer_type(step)])
                return (
                    result_type
                    if result_type.name == inner.types[total].name or result_type == FLOAT.as_non_null()
                    else ANY
                )
            case ir.Subquery(operation="collect", parts=parts, imports=imports):
                return list_of(self._column_type(parts[0], imports)).as_non_null()
        return expression.type

    def _map_projection_type(self, projection: ir.MapProjection) -> Type:
        value_type = self.infer_type(projection.operand)
        fields: dict[str, Type] = {}
        if projection.all_properties:
            properties = (
                value_type.fields if value_type.name == "map" else tuple(self.property_types(value_type).items())
            )
            if properties is None or (value_type.name != "map" and not value_type.kinds):
                return Type("map", value_type.nullable)
            fields.update(properties)
        inner = self.copy()
        inner.non_null.add(projection.operand)
        fields.update((name, inner.infer_type(value)) for name, value in projection.entries)
        return Type("map", value_type.nullable, fields=tuple(fields.items()))

    def _index_type(self, value_type: Type, index: Expression, default: Type) -> Type:
        if value_type.name == "map" and isinstance(index, ir.Constant):
            return dict(value_type.fields or ()).get(str(index.value), default)
        return (
            value_type.member.as_nullable() if value_type.name == "list" and value_type.member is not None else default
        )

    def _column_type(self, part: ir.Part, imports: Iterable[tuple[Variable, Expression]]) -> Type:
        """Return the type of the only column of a subquery's part."""
        inner = self.copy()
        for variable, expression in imports:
            inner.types[variable] = self.infer_type(expression)
        for clause in part.clauses:
            match clause:
                case ir.Match(pattern=pattern, optional=False):
                    inner.assume(pattern.conditions)
                case ir.Unwind(source=source, variable=variable):
                    inner.types[variable] = inner.infer_type(source).member or ANY
                case ir.Require(condition=condition):
                    inner.assume([condition])
                case ir.Project():
                    infer_projection(inner, clause)
        return inner.types.get(part.columns[0], part.columns[0].type) if part.columns else ANY

    def property_types(self, value_type: Type) -> dict[str, Type]:
        """Return the declared properties of nodes or relations of this type. Each may be absent."""
        names = set[str]().union(*declared_properties(self.catalog, value_type))
        local = ir.local(Variable(-1, "", value_type))
        return {
            name: self._property_type(value_type, name, ir.Property(local, name, type=ANY)).as_nullable()
            for name in sorted(names)
        }


_MAP_CONSTRUCTORS = frozenset({"date", "time", "localtime", "localdatetime", "datetime", "duration"})
"""Functions that construct a time from a map, whose entries may be null."""


def _always_comparable(left: Type, right: Type) -> bool:
    """Whether a comparison of such values is never null."""
    if left.nullable or right.nullable:
        return False
    return (left.name == right.name and left.name in (*SCALARS, "node", "relation")) or {
        left.name,
        right.name,
    } <= _NUMBER_TYPES


def infer_projection(inference: TypeInference, clause: ir.Project) -> None:
    """Update the inference for the rows after a WITH or RETURN: each column has what is known about its expression."""
    for variable, expression in clause.keys:
        inference.types[variable] = inference.infer_type(expression)
    for variable, call in clause.aggregates:
        inference.types[variable] = inference.aggregate_type(call, grouped=bool(clause.keys))
    if clause.where is not None:
        inference.assume([clause.where])
    types = {variable: inference.infer_type(expression) for variable, expression in clause.items}
    for variable, value_type in types.items():
        inference.types[variable] = value_type.as_non_null() if ir.local(variable) in inference.non_null else value_type
    renamed = {
        expression.variable: variable for variable, expression in clause.items if isinstance(expression, ir.Local)
    }

    def replace_renamed(part: Expression) -> Expression | None:
        new_variable = renamed.get(part.variable) if isinstance(part, ir.Local) else None
        return ir.local(new_variable) if new_variable is not None else None

    inference.non_null |= {visitor.rewrite_expression(expression, replace_renamed) for expression in inference.non_null}


# Expressions that are not null because a condition is true


def non_null_expressions(condition: Expression) -> set[Expression]:
    """Return the expressions that cannot be null if the condition is true."""
    match condition:
        case ir.BooleanOperation(operator="AND", operands=operands):
            return set[Expression]().union(*map(non_null_expressions, operands))
        case ir.BooleanOperation(operator="OR", operands=operands):
            first, *remaining = map(non_null_expressions, operands)
            return first.intersection(*remaining)
        case ir.BooleanOperation(operands=operands):
            return set[Expression]().union(*map(_non_null_parts, operands))
        case ir.Call(function="IS NULL"):
            return set()
        case ir.Call(function="IS NOT NULL" | "exists", arguments=(operand,)):
            return _non_null_parts(operand)
        case ir.Call(function="IN", arguments=(left, right)):
            return _non_null_parts(left) | _non_null_parts(right)
    return _non_null_parts(condition)


def _non_null_parts(expression: Expression) -> set[Expression]:
    """Return the expressions that are not null if this one is not null, including itself."""
    parts: tuple[Expression, ...] = ()
    match expression:
        case ir.Property(operand=operand) | ir.StateValue(operand=operand) | ir.LabelTest(operand=operand):
            parts = (operand,)
        case ir.Comparison(left=left, right=right):
            parts = (left, right)
        case ir.Index(operand=operand, index=index):
            parts = (operand, index)
        case ir.Call(arguments=arguments) if (function := resolve_function(expression)) and not function.accepts_null:
            parts = arguments
        case ir.BooleanOperation(operator="NOT" | "XOR", operands=operands):
            parts = operands
    return {expression}.union(*map(_non_null_parts, parts))
