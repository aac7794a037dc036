"""Syntax nodes of clauses, queries and statements."""

from dataclasses import dataclass
from typing import Literal as OneOf

from memql.syntax.ast.expressions import (
    Expression,
    LabelExpression,
    MapLiteral,
    Name,
    PathPattern,
    ReadTimes,
    SyntaxNode,
)
from memql.syntax.ast.schema import ProcedureCall, SchemaClause
from memql.syntax.ast.write_verbs import Transactions, UnsupportedClause, UpdateClause, Verb


@dataclass(frozen=True, slots=True)
class Match(SyntaxNode):
    """`MATCH` or `OPTIONAL MATCH`. With `ELSE message`, a row without a match refuses the statement."""

    paths: tuple[PathPattern, ...]
    where: Expression | None = None
    optional: bool = False
    times: ReadTimes | None = None
    message: Expression | None = None


@dataclass(frozen=True, slots=True)
class Unwind(SyntaxNode):
    """`UNWIND list AS variable`."""

    source: Expression
    variable: Name


@dataclass(frozen=True, slots=True)
class ProjectionItem(SyntaxNode):
    """A column of WITH or RETURN."""

    expression: Expression
    alias: Name | None = None


@dataclass(frozen=True, slots=True)
class Sort(SyntaxNode):
    """A sort key of ORDER BY. `nulls`: where NULLS FIRST or NULLS LAST puts them. By default they rank above all
    values."""

    expression: Expression
    descending: bool = False
    nulls: OneOf["", "first", "last"] = ""


@dataclass(frozen=True, slots=True)
class Projection(SyntaxNode):
    """The columns of WITH or RETURN, with DISTINCT, ORDER BY, SKIP and LIMIT."""

    items: tuple[ProjectionItem, ...]
    star: bool = False
    distinct: bool = False
    order: tuple[Sort, ...] = ()
    skip: Expression | None = None
    limit: Expression | None = None


@dataclass(frozen=True, slots=True)
class With(SyntaxNode):
    projection: Projection
    where: Expression | None = None


@dataclass(frozen=True, slots=True)
class Require(SyntaxNode):
    """`REQUIRE condition ELSE message`, with `ACROSS USERS` before the ELSE if `is_across_users`."""

    condition: Expression
    message: Expression
    is_across_users: bool = False


@dataclass(frozen=True, slots=True)
class Return(SyntaxNode):
    projection: Projection


@dataclass(frozen=True, slots=True)
class SearchSignal(SyntaxNode):
    """A signal by which SEARCH ranks items: semantic similarity, text match or distance in the graph.

    `properties` are the properties that are searched; `max_distance` is the maximum distance in relations.
    """

    method: OneOf["meaning", "words", "graph"]
    query: Expression
    weight: Expression | None = None
    properties: tuple[Name, ...] = ()
    max_distance: Expression | None = None


@dataclass(frozen=True, slots=True)
class Fusion(SyntaxNode):
    """The method that combines several signals into one score."""

    method: Name
    options: MapLiteral | None = None


@dataclass(frozen=True, slots=True)
class Search(SyntaxNode):
    """A SEARCH clause."""

    variable: Name
    labels: LabelExpression | None
    signals: tuple[SearchSignal, ...]
    fusion: Fusion | None = None
    where: Expression | None = None
    limit: Expression | None = None
    score: Name | None = None
    times: ReadTimes | None = None


@dataclass(frozen=True, slots=True)
class Apply(SyntaxNode):
    """A subquery for each row: `CALL (a) { … }`, or `CALL (*) { … }` with all variables (`imports_all`). Without
    `imports`, its first WITH names the variables that it imports. If `optional`, a row for which it returns nothing is
    kept, with nulls."""

    query: Query
    imports: tuple[Name, ...] | None = None
    imports_all: bool = False
    optional: bool = False
    transactions: Transactions | None = None


WritingClause = Verb | UpdateClause | SchemaClause
Clause = Match | Unwind | With | Require | Return | Search | Apply | ProcedureCall | WritingClause | UnsupportedClause


@dataclass(frozen=True, slots=True)
class Part(SyntaxNode):
    """The clauses of a query without UNION, or of one part of a UNION."""

    clauses: tuple[Clause, ...]


@dataclass(frozen=True, slots=True)
class Query(SyntaxNode):
    """One or more parts combined by UNION. `union_all` has an entry for each UNION: whether it is a UNION ALL."""

    parts: tuple[Part, ...]
    union_all: tuple[bool, ...] = ()
    times: ReadTimes | None = None


@dataclass(frozen=True, slots=True)
class Statement(SyntaxNode):
    """A query with its prefix: EXPLAIN returns the plan, PROFILE the rows and their cost, LIVE the rows whenever they
    change."""

    query: Query
    prefix: OneOf["", "explain", "profile", "live"] = ""
    stage: OneOf["", "AST", "BOUND", "PLAN", "LIVE"] = ""

    @property
    def is_live(self) -> bool:
        """Return whether the query must satisfy the restrictions of live queries."""
        return self.prefix == "live" or self.stage == "LIVE"
