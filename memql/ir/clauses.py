"""Clauses and patterns, and the query that they form."""

from dataclasses import dataclass, field
from typing import Literal

from memql.errors import Problem, Span
from memql.ir.expressions import AggregateCall, Expression, Variable
from memql.ir.updates import UpdateClause
from memql.ir.write_steps import WriteClause
from memql.syntax import ast
from memql.syntax.ast import Direction
from memql.types.expression_types import Type


@dataclass(frozen=True, slots=True)
class ReadTime:
    """The time at which a query or clause reads, the same for every row. `until` is the exclusive end of `during`;
    without it, `during` is a list or map of both ends. With `history` each known version is a row of its own."""

    as_of: Expression | None = None
    valid_at: Expression | None = None
    during: Expression | None = None
    until: Expression | None = None
    history: bool = False


# Patterns


@dataclass(frozen=True, slots=True)
class RelationStep:
    """A relation from `left` to `right`, as written. `kinds` is None for any kind. With a `repetition` it is a chain,
    `variable` is a list, and `element_condition` must hold for each `element` of it."""

    variable: Variable
    left: Variable
    right: Variable
    direction: Direction
    kinds: tuple[str, ...] | None
    repetition: ast.Repetition | None = None
    element: Variable | None = None
    element_condition: Expression | None = None
    acyclic: bool = False
    """Whether the chain may visit a node only once."""


@dataclass(frozen=True, slots=True)
class GroupStep:
    """`((a)-->(b)){1,3}`: a pattern repeated between `left` and `right`. Each repetition goes from `first_node` to
    `last_node`. `variable` is the list of all relations. `lists`: each named variable of the pattern, and the variable
    that holds the list of its values outside."""

    variable: Variable
    left: Variable
    right: Variable
    pattern: Pattern
    first_node: Variable
    last_node: Variable
    lists: tuple[tuple[Variable, Variable], ...]
    repetition: ast.Repetition
    acyclic: bool = False


type PatternStep = RelationStep | GroupStep


@dataclass(frozen=True, slots=True)
class BoundPath:
    """A path: its variable, its nodes, and the variables of its relations."""

    variable: Variable
    nodes: tuple[Variable, ...]
    relations: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class Selection:
    """A path selector such as `ANY SHORTEST`, applied to each pair of ends. `conditions` filter the candidates; the
    conditions of the pattern filter the selected paths."""

    selector: ast.Selector
    path: BoundPath
    conditions: tuple[Expression, ...]


@dataclass(frozen=True, slots=True)
class Pattern:
    """The pattern of a MATCH, with `nodes` in the order of the text. `prior_variables` were bound before. All
    conditions must hold; labels, property maps and WHERE are conditions too. `time` is None for the time of the
    query."""

    nodes: tuple[Variable, ...]
    steps: tuple[PatternStep, ...]
    paths: tuple[BoundPath, ...]
    conditions: tuple[Expression, ...]
    prior_variables: frozenset[Variable]
    acyclic_paths: tuple[BoundPath, ...] = ()
    """The paths that may visit a node only once."""
    selection: Selection | None = None
    time: ReadTime | None = None


# Clauses


@dataclass(frozen=True, slots=True)
class Match:
    pattern: Pattern
    optional: bool


@dataclass(frozen=True, slots=True)
class Unwind:
    source: Expression
    variable: Variable


@dataclass(frozen=True, slots=True)
class SearchSignal:
    """A signal of a SEARCH. `properties`: None for the text of each kind. `max_distance`: in relations, for `graph`."""

    method: Literal["meaning", "words", "graph"]
    query: Expression
    weight: Expression | None
    properties: tuple[str, ...] | None = None
    max_distance: Expression | None = None


@dataclass(frozen=True, slots=True)
class Fusion:
    """How the scores of several signals become one. `option` is `k` of `rrf` and `normalize` of `linear`. `boosts`
    has the weights of importance, recency and use, by name."""

    method: Literal["zsum", "rrf", "linear"] = "zsum"
    option: Expression | None = None
    boosts: tuple[tuple[str, Expression], ...] = ()


@dataclass(frozen=True, slots=True)
class Search:
    """SEARCH. If `is_bound`, an earlier clause bound the variable, and its rows are ranked. `score` has all scores."""

    variable: Variable
    is_bound: bool
    signals: tuple[SearchSignal, ...]
    fusion: Fusion
    conditions: tuple[Expression, ...]
    limit: Expression | None
    score: Variable
    total: Variable | None
    time: ReadTime | None = None


@dataclass(frozen=True, slots=True)
class Sort:
    expression: Expression
    descending: bool


@dataclass(frozen=True, slots=True)
class Project:
    """WITH or RETURN. Without aggregates, `items` are computed for each row; otherwise `keys` and `aggregates` for each
    group, then `items` from them."""

    items: tuple[tuple[Variable, Expression], ...]
    is_grouped: bool
    keys: tuple[tuple[Variable, Expression], ...]
    aggregates: tuple[tuple[Variable, AggregateCall], ...]
    distinct: bool
    order: tuple[Sort, ...]
    skip: Expression | None
    limit: Expression | None
    where: Expression | None


@dataclass(frozen=True, slots=True)
class Require:
    """REQUIRE: refuse the statement with `message` unless the condition is true for each row and, with `needs_row`,
    there is one. If `is_across_users`, the condition is a subquery, which sees the typed nodes of all users."""

    condition: Expression
    message: Expression
    needs_row: bool
    is_across_users: bool
    span: Span = field(compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Apply:
    """`CALL { … }`: a query that runs for each row. It reads `imports` from the row and adds `columns`. If `optional`,
    these are null where it returns no rows."""

    parts: tuple[Part, ...]
    union_all: tuple[bool, ...]
    imports: tuple[Variable, ...]
    columns: tuple[Variable, ...]
    optional: bool = False


@dataclass(frozen=True, slots=True)
class ProcedureCall:
    """`CALL name() YIELD …`. `outputs` are the columns that it yields, each with its variable."""

    name: str
    outputs: tuple[tuple[str, Variable], ...]
    conditions: tuple[Expression, ...]
    time: ReadTime | None = None
    arguments: tuple[Expression, ...] = ()


@dataclass(frozen=True, slots=True)
class SchemaChange:
    """CREATE or DROP of a constraint or an index. Its names are checked when it is committed."""

    clause: ast.SchemaClause


Clause = Match | Unwind | Search | Project | Require | Apply | ProcedureCall | SchemaChange | WriteClause | UpdateClause


@dataclass(frozen=True, slots=True)
class Part:
    clauses: tuple[Clause, ...]
    columns: tuple[Variable, ...]


@dataclass(frozen=True, slots=True)
class QueryParameter:
    """A parameter that the query takes. An `optional` one, written `$name::type?`, may be omitted."""

    name: str
    type: Type
    optional: bool


@dataclass(frozen=True, slots=True)
class Query:
    """A bound query. `union_all`: for each UNION, whether it keeps duplicates. `times`: all times that the query and
    its clauses name, including `time`, that of the whole query."""

    parts: tuple[Part, ...]
    union_all: tuple[bool, ...]
    time: ReadTime | None
    parameters: tuple[QueryParameter, ...]
    warnings: tuple[Problem, ...]
    times: tuple[ReadTime, ...] = ()
    writes: bool = False
    has_requirements: bool = False
