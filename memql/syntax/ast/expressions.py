"""Syntax nodes of expressions and patterns."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from typing import Literal as OneOf

from memql.errors import Span

if TYPE_CHECKING:
    from memql.syntax.ast.clauses import Query

NO_LOCATION = Span(1, 1, 1, 0)
"""The location of nodes that do not come from a text."""

Direction = OneOf["out", "in", "any"]
OPPOSITE_DIRECTIONS: dict[Direction, Direction] = {"out": "in", "in": "out", "any": "any"}
"""Each direction of a relation, as seen from the other end."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SyntaxNode:
    """Base class of all nodes: something with a location in the text."""

    span: Span = field(default=NO_LOCATION, compare=False, repr=False)


# Expressions


@dataclass(frozen=True, slots=True)
class Literal(SyntaxNode):
    value: bool | int | float | str | None


type TemporalTypeName = OneOf["date", "time", "localtime", "datetime", "localdatetime", "duration"]


@dataclass(frozen=True, slots=True)
class TemporalLiteral(SyntaxNode):
    """A date, time or duration such as `date'2026-03-14'` or `duration'P7D'`. The binder checks the text."""

    type: TemporalTypeName
    text: str


@dataclass(frozen=True, slots=True)
class Parameter(SyntaxNode):
    """A parameter `$name::type?`. `type` is empty if the query declares none."""

    name: str
    type: str = ""
    optional: bool = False


@dataclass(frozen=True, slots=True)
class Name(SyntaxNode):
    """The name of a variable."""

    name: str


@dataclass(frozen=True, slots=True)
class Property(SyntaxNode):
    """A property `m.text`."""

    operand: Expression
    name: str


@dataclass(frozen=True, slots=True)
class Index(SyntaxNode):
    """A list member or map entry `list[0]`."""

    operand: Expression
    index: Expression


@dataclass(frozen=True, slots=True)
class Slice(SyntaxNode):
    """A part of a list `list[1..3]`."""

    operand: Expression
    first: Expression | None
    last: Expression | None


@dataclass(frozen=True, slots=True)
class LabelTest(SyntaxNode):
    """A test of labels or kinds: `n:Memory|Insight`."""

    operand: Expression
    labels: LabelExpression


@dataclass(frozen=True, slots=True)
class Call(SyntaxNode):
    """A function call. `name` includes the qualifier, as in `score.text`."""

    name: str
    arguments: tuple[Expression, ...]
    distinct: bool = False


@dataclass(frozen=True, slots=True)
class CountAll(SyntaxNode):
    """The aggregate `count(*)`."""


@dataclass(frozen=True, slots=True)
class Unary(SyntaxNode):
    """An operation with one operand: `NOT`, `-`, `+`, `IS NULL` or `IS NOT NULL`."""

    operator: str
    operand: Expression


@dataclass(frozen=True, slots=True)
class Binary(SyntaxNode):
    """An operation with two operands, except comparisons and `AND`, `OR` and `XOR`."""

    operator: str
    left: Expression
    right: Expression


@dataclass(frozen=True, slots=True)
class BooleanOperation(SyntaxNode):
    """Two or more operands of `AND`, `OR` or `XOR`."""

    operator: OneOf["AND", "OR", "XOR"]
    operands: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class Comparison(SyntaxNode):
    """A chain of comparisons `a < b <= c`: each operand is compared with the next."""

    operators: tuple[str, ...]
    operands: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class Branch(SyntaxNode):
    """A branch of CASE: `WHEN a, b THEN c`."""

    when: tuple[Expression, ...]
    then: Expression


@dataclass(frozen=True, slots=True)
class Case(SyntaxNode):
    """A CASE expression, with a `subject` if the branches compare with it."""

    subject: Expression | None
    branches: tuple[Branch, ...]
    default: Expression | None


@dataclass(frozen=True, slots=True)
class ListLiteral(SyntaxNode):
    members: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class MapLiteral(SyntaxNode):
    """A map such as `{name: 'Ada'}`. `key_locations` are the locations of the keys."""

    entries: tuple[tuple[str, Expression], ...]
    key_locations: tuple[Span, ...] = field(default=(), compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class MapProjection(SyntaxNode):
    """A projection `m {.id, .*, score: s}`. An entry without expression selects the property of that name, `*` all
    properties."""

    operand: Name
    entries: tuple[tuple[str, Expression | None], ...]
    key_locations: tuple[Span, ...] = field(default=(), compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class ListComprehension(SyntaxNode):
    """A list comprehension `[x IN list WHERE condition | element]`."""

    variable: Name
    source: Expression
    where: Expression | None = None
    element: Expression | None = None


@dataclass(frozen=True, slots=True)
class Quantifier(SyntaxNode):
    """A test of `all`, `any`, `none` or `single` members of a list: `all(x IN list WHERE condition)`."""

    quantifier: str
    variable: Name
    source: Expression
    where: Expression


@dataclass(frozen=True, slots=True)
class Reduce(SyntaxNode):
    """A fold over a list: `reduce(sum = 0, x IN list | sum + x)`."""

    total: Name
    start: Expression
    variable: Name
    source: Expression
    step: Expression


@dataclass(frozen=True, slots=True)
class PatternSubquery(SyntaxNode):
    """A subquery of patterns alone: `EXISTS { … }` or `COUNT { … }`. It is `bare` if written without them, as in `WHERE
    (a)-->(b)`."""

    operation: OneOf["exists", "count"]
    paths: tuple[PathPattern, ...]
    where: Expression | None = None
    bare: bool = False
    times: ReadTimes | None = None


@dataclass(frozen=True, slots=True)
class PatternComprehension(SyntaxNode):
    """A pattern comprehension `[(a)-->(b) WHERE condition | element]`."""

    path: PathPattern
    where: Expression | None
    element: Expression


@dataclass(frozen=True, slots=True)
class Subquery(SyntaxNode):
    """A subquery with clauses: `EXISTS { … }`, `COUNT { … }` or `COLLECT { … }`."""

    operation: OneOf["exists", "count", "collect"]
    query: Query


@dataclass(frozen=True, slots=True)
class PathValue(SyntaxNode):
    """A shortest path as a value: `shortestPath((a)-[*]-(b))` is a path or null, `allShortestPaths` a list of paths."""

    path: PathPattern


Expression = (
    Literal | TemporalLiteral | Parameter | Name | Property | Index | Slice | LabelTest | Call | CountAll | Unary
    | Binary | BooleanOperation | Comparison | Case | ListLiteral | MapLiteral | MapProjection
    | ListComprehension | Quantifier | Reduce | PatternSubquery | PatternComprehension | Subquery | PathValue
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class ReadTimes(SyntaxNode):
    """The times that a query or one of its clauses reads: `AS OF t`, `VALID AT t`, `VALID DURING a TO b` and `WITH
    HISTORY`.

    Without `until`, the value of `during` has both ends of the period.
    """

    as_of: Expression | None = None
    valid_at: Expression | None = None
    during: Expression | None = None
    until: Expression | None = None
    history: bool = False


# Patterns


@dataclass(frozen=True, slots=True)
class Label(SyntaxNode):
    name: str


@dataclass(frozen=True, slots=True)
class AnyLabel(SyntaxNode):
    """The wildcard `%`."""


@dataclass(frozen=True, slots=True)
class LabelNegation(SyntaxNode):
    """The negation `!Label`."""

    operand: LabelExpression


@dataclass(frozen=True, slots=True)
class LabelOperation(SyntaxNode):
    """Labels combined by `&` or `|`."""

    operator: OneOf["&", "|"]
    operands: tuple[LabelExpression, ...]


type LabelExpression = Label | AnyLabel | LabelNegation | LabelOperation


@dataclass(frozen=True, slots=True)
class Repetition(SyntaxNode):
    """How often a relation or group is repeated: from `minimum` to `maximum` times, without limit if `maximum` is None.

    `star` is set for the notation `*1..3`. With `shortest`, only one shortest path between two nodes matches, or all of
    them.
    """

    minimum: int
    maximum: int | None
    star: bool = True
    shortest: OneOf["", "one", "all"] = ""


@dataclass(frozen=True, slots=True)
class NodePattern(SyntaxNode):
    """A node `(m:Memory {id: $id} WHERE condition)`."""

    variable: Name | None = None
    labels: LabelExpression | None = None
    properties: MapLiteral | Parameter | None = None
    where: Expression | None = None


@dataclass(frozen=True, slots=True)
class RelationPattern(SyntaxNode):
    """A relation `-[r:ABOUT*1..3 {weight: 1} WHERE condition]->`."""

    direction: Direction
    variable: Name | None = None
    kinds: LabelExpression | None = None
    repetition: Repetition | None = None
    properties: MapLiteral | Parameter | None = None
    where: Expression | None = None


@dataclass(frozen=True, slots=True)
class GroupPattern(SyntaxNode):
    """A repeated path `((a)-[r]->(b) WHERE condition){1,3}`. Each repetition starts at the node where the previous one
    ended."""

    path: PathPattern
    repetition: Repetition
    where: Expression | None = None


@dataclass(frozen=True, slots=True)
class Selector(SyntaxNode):
    """Which of the matching paths are selected, separately for each pair of end nodes.

    `any` selects `count` paths, `shortest` the `count` shortest, `lengths` all paths of the `count` smallest lengths,
    and `all` every path. If `acyclic`, a path cannot visit a node twice.
    """

    method: OneOf["all", "any", "shortest", "lengths"] = "all"
    count: int = 1
    acyclic: bool = False


@dataclass(frozen=True, slots=True)
class PathPattern(SyntaxNode):
    """A path: nodes, and a relation or group between each pair of neighbours.

    A node that is omitted beside a group is an empty `NodePattern`.
    """

    nodes: tuple[NodePattern, ...]
    relations: tuple[RelationPattern | GroupPattern, ...] = ()
    variable: Name | None = None
    selector: Selector | None = None
