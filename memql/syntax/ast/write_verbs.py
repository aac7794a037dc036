"""Syntax nodes of the clauses that write: MemQL's verbs, and Cypher's updating clauses."""

from dataclasses import dataclass

from memql.syntax.ast.expressions import Expression, LabelExpression, Name, PathPattern, SyntaxNode

# Clauses of MemQL


@dataclass(frozen=True, slots=True)
class Details(SyntaxNode):
    """The options of a write clause: FROM, BECAUSE, and VALID … TO …"""

    sources: tuple[Expression, ...] = ()
    reason: Expression | None = None
    valid_from: Expression | None = None
    valid_to: Expression | None = None


@dataclass(frozen=True, slots=True)
class Setting(SyntaxNode):
    """An assignment `m.text = 'x'`, or with labels `m:Label`.

    With `keeps_others` it is `m += {…}`, which leaves other properties unchanged. Assigning to a variable with `=` is
    only valid in Cypher.
    """

    target: Expression
    value: Expression | None = None
    keeps_others: bool = False
    labels: LabelExpression | None = None


@dataclass(frozen=True, slots=True)
class Remember(SyntaxNode):
    paths: tuple[PathPattern, ...]
    details: Details


@dataclass(frozen=True, slots=True)
class Correct(SyntaxNode):
    variable: Name
    settings: tuple[Setting, ...]
    details: Details


@dataclass(frozen=True, slots=True)
class Supersede(SyntaxNode):
    old: Name
    new: Name
    details: Details


@dataclass(frozen=True, slots=True)
class Link(SyntaxNode):
    paths: tuple[PathPattern, ...]
    details: Details


@dataclass(frozen=True, slots=True)
class Forget(SyntaxNode):
    variables: tuple[Name, ...]
    details: Details


Verb = Remember | Correct | Supersede | Link | Forget
VERBS = (Remember, Correct, Supersede, Link, Forget)


# Clauses of Cypher


@dataclass(frozen=True, slots=True)
class Create(SyntaxNode):
    paths: tuple[PathPattern, ...]


@dataclass(frozen=True, slots=True)
class MergeAction(SyntaxNode):
    """An action of MERGE: `ON CREATE SET …` or `ON MATCH SET …`."""

    on_match: bool
    settings: tuple[Setting, ...]


@dataclass(frozen=True, slots=True)
class Merge(SyntaxNode):
    path: PathPattern
    actions: tuple[MergeAction, ...] = ()


@dataclass(frozen=True, slots=True)
class Set(SyntaxNode):
    settings: tuple[Setting, ...]


@dataclass(frozen=True, slots=True)
class Remove(SyntaxNode):
    """`REMOVE`. A setting with labels removes those, others a property."""

    settings: tuple[Setting, ...]


@dataclass(frozen=True, slots=True)
class Delete(SyntaxNode):
    targets: tuple[Expression, ...]
    detach: bool = False


@dataclass(frozen=True, slots=True)
class Foreach(SyntaxNode):
    variable: Name
    source: Expression
    clauses: tuple[UpdateClause, ...]


@dataclass(frozen=True, slots=True)
class Transactions(SyntaxNode):
    """`IN TRANSACTIONS OF rows ROWS` after a subquery. The binder makes it a clause before those of the subquery."""

    rows: Expression | None = None
    keeps_variables: bool = False
    """Set by the binder for `CALL (…)`: no WITH of the subquery drops the variables that this clause gets."""


@dataclass(frozen=True, slots=True)
class LoadCsv(SyntaxNode):
    source: Expression
    variable: Name
    headers: bool = False
    separator: Expression | None = None


UpdateClause = Create | Merge | Set | Remove | Delete | Foreach | Transactions
UnsupportedClause = LoadCsv
