"""Expressions with their types."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from memql.errors import Span
from memql.syntax import ast
from memql.syntax.ast import NO_LOCATION
from memql.types.expression_types import Type
from memql.types.values import Value

if TYPE_CHECKING:
    from memql.ir.clauses import Part, Pattern, ReadTime


@dataclass(frozen=True, slots=True)
class Variable:
    number: int
    name: str = field(compare=False)
    type: Type = field(compare=False)

    def __str__(self) -> str:
        return self.name


# Expressions


@dataclass(frozen=True, slots=True, kw_only=True)
class TypedExpression:
    type: Type
    span: Span = field(default=NO_LOCATION, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Constant(TypedExpression):
    value: Value


@dataclass(frozen=True, slots=True)
class Parameter(TypedExpression):
    name: str


@dataclass(frozen=True, slots=True)
class Local(TypedExpression):
    variable: Variable


@dataclass(frozen=True, slots=True)
class Property(TypedExpression):
    """A property of a node, relation, map, date or time. If the operand's type is node or relation, a name such as `id`
    means the built-in value. Where it may be that of a plain node, the binder uses `Index` instead."""

    operand: Expression
    name: str


@dataclass(frozen=True, slots=True)
class StateValue(TypedExpression):
    """A state value of a node, such as its rank: derived and not versioned, so always the current one."""

    operand: Expression
    name: str


@dataclass(frozen=True, slots=True)
class LabelTest(TypedExpression):
    """Test the labels or kinds of a node, or the kind of a relation."""

    operand: Expression
    labels: ast.LabelExpression


@dataclass(frozen=True, slots=True)
class Call(TypedExpression):
    """A call of a function or an operator. `function` is its name in the table of functions."""

    function: str
    arguments: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class Comparison(TypedExpression):
    """A comparison by `=`, `<>`, `<`, `<=`, `>` or `>=`."""

    operator: str
    left: Expression
    right: Expression


@dataclass(frozen=True, slots=True)
class BooleanOperation(TypedExpression):
    """`AND`, `OR` or `XOR` of several operands, or `NOT` of one."""

    operator: Literal["AND", "OR", "XOR", "NOT"]
    operands: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class AggregateCall(TypedExpression):
    """An aggregate over a group. `count(*)` has no operand. `second` is the second argument of a percentile."""

    function: str
    operand: Expression | None
    distinct: bool
    second: Expression | None = None


@dataclass(frozen=True, slots=True)
class Case(TypedExpression):
    branches: tuple[tuple[Expression, Expression], ...]
    default: Expression | None


@dataclass(frozen=True, slots=True)
class ListLiteral(TypedExpression):
    members: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class MapLiteral(TypedExpression):
    entries: tuple[tuple[str, Expression], ...]


@dataclass(frozen=True, slots=True)
class MapProjection(TypedExpression):
    """`m {.*, score: s}`: with `all_properties` those of the operand, then `entries`. Null for a null operand."""

    operand: Expression
    all_properties: bool
    entries: tuple[tuple[str, Expression], ...]


@dataclass(frozen=True, slots=True)
class Index(TypedExpression):
    operand: Expression
    index: Expression


@dataclass(frozen=True, slots=True)
class Slice(TypedExpression):
    operand: Expression
    first: Expression | None
    last: Expression | None


@dataclass(frozen=True, slots=True)
class ListComprehension(TypedExpression):
    variable: Variable
    source: Expression
    where: Expression | None
    element: Expression | None


@dataclass(frozen=True, slots=True)
class Quantifier(TypedExpression):
    quantifier: str
    variable: Variable
    source: Expression
    where: Expression


@dataclass(frozen=True, slots=True)
class Reduce(TypedExpression):
    total: Variable
    start: Expression
    variable: Variable
    source: Expression
    step: Expression


@dataclass(frozen=True, slots=True)
class PatternSubquery(TypedExpression):
    """`EXISTS { pattern }` or `COUNT { pattern }`. The variable `result` will hold its value."""

    operation: Literal["exists", "count"]
    pattern: Pattern
    result: Variable


@dataclass(frozen=True, slots=True)
class Subquery(TypedExpression):
    """`EXISTS`, `COUNT` or `COLLECT` of a query that runs for each row. `imports`: the variables that it reads from the
    row, each with its expression there. The variable `result` will hold the value."""

    operation: Literal["exists", "count", "collect"]
    parts: tuple[Part, ...]
    union_all: tuple[bool, ...]
    imports: tuple[tuple[Variable, Expression], ...]
    result: Variable


@dataclass(frozen=True, slots=True)
class VersionOverlap(TypedExpression):
    """Test whether all `versions` were known at one moment, and valid if `time` requires it. `reaching_relations` are
    nodes, each with a relation or chain that leads to it and the index in the chain. If that relation is of a lasting
    kind, the times of the node are ignored."""

    versions: tuple[Expression, ...]
    reaching_relations: tuple[tuple[Expression, Expression, int], ...]
    time: ReadTime | None


Expression = (
    Constant | Parameter | Local | Property | StateValue | LabelTest | Call | Comparison | BooleanOperation
    | AggregateCall | Case | ListLiteral | MapLiteral | MapProjection | Index | Slice | ListComprehension
    | Quantifier | Reduce | PatternSubquery | Subquery | VersionOverlap
)  # fmt: skip


def local(variable: Variable, span: Span = NO_LOCATION) -> Local:
    return Local(variable, type=variable.type, span=span)
