"""Syntax nodes of procedure calls, and of the statements about constraints and indexes."""

from dataclasses import dataclass
from typing import Literal as OneOf

from memql.syntax.ast.expressions import Expression, Name, SyntaxNode


@dataclass(frozen=True, slots=True)
class YieldItem(SyntaxNode):
    """A column that a procedure returns, and the variable for it."""

    column: Name
    alias: Name | None = None


@dataclass(frozen=True, slots=True)
class ProcedureCall(SyntaxNode):
    """A procedure call `CALL name(arguments) YIELD columns`. `arguments` is None if there are no parentheses."""

    name: str
    arguments: tuple[Expression, ...] | None = None
    columns: tuple[YieldItem, ...] = ()
    star: bool = False
    where: Expression | None = None
    is_show: bool = False
    """Whether it is written as SHOW CONSTRAINTS or SHOW INDEXES, which call `db.constraints` and `db.indexes`."""


@dataclass(frozen=True, slots=True)
class CreateIndex(SyntaxNode):
    """CREATE INDEX, or with the type `unique` CREATE CONSTRAINT."""

    type: OneOf["unique", "range", "text"]
    label: str
    keys: tuple[str, ...]
    name: str | None = None
    if_not_exists: bool = False
    variable: str = "n"


@dataclass(frozen=True, slots=True)
class DropIndex(SyntaxNode):
    """DROP INDEX or DROP CONSTRAINT, by name or by the `definition` that created it."""

    name: str
    is_constraint: bool
    if_exists: bool = False
    definition: CreateIndex | None = None


SchemaClause = CreateIndex | DropIndex
