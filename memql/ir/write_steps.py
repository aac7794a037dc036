"""The steps of a statement that writes. Each step is executed for all rows before the next one starts.

All expressions of the steps are evaluated on data read before the first write. The item or relation that a step creates
or changes is a variable of the row.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from typing import Literal

from memql.errors import Span
from memql.ir.expressions import Expression, Variable
from memql.syntax.ast import NO_LOCATION
from memql.types.expression_types import INTEGER

type WriteOperation = Literal["remember", "meet", "link", "correct", "supersede", "forget"]
"""What a step does. `meet` finds an entity by its name, or creates it."""

ALL_PROPERTIES = "*"
"""Stands for the name of a property where a map names several."""


@dataclass(frozen=True, slots=True)
class WriteStep:
    """One write. `subject` is the item or relation that it creates or changes, `ends` are the items that a new relation
    joins, `replacement` is the item that supersedes the subject. `values` are set in their order."""

    operation: WriteOperation
    subject: Variable
    kind: str = ""
    labels: tuple[str, ...] = ()
    ends: tuple[Variable, Variable] | None = None
    replacement: Variable | None = None
    values: tuple[tuple[str, Expression], ...] = ()
    sources: tuple[Expression, ...] = ()
    reason: Expression | None = None
    valid_from: Expression | None = None
    valid_to: Expression | None = None
    span: Span = field(default=NO_LOCATION, compare=False, repr=False)

    @property
    def creates_subject(self) -> bool:
        """Whether the step binds its subject: it creates or finds it."""
        return self.operation in ("remember", "meet", "link")

    @property
    def used_variables(self) -> tuple[Variable, ...]:
        """The variables that must be bound before the step."""
        subject = () if self.creates_subject else (self.subject,)
        return (*subject, *(self.ends or ()), *((self.replacement,) if self.replacement else ()))

    def expressions(self) -> Iterator[Expression]:
        """Yield all expressions of the step."""
        yield from (value for _, value in self.values)
        yield from self.sources
        yield from (
            expression for expression in (self.reason, self.valid_from, self.valid_to) if expression is not None
        )

    def rewrite(self, transform: Callable[[Expression], Expression]) -> WriteStep:
        """Return the step with each of its expressions transformed."""

        def optional(expression: Expression | None) -> Expression | None:
            return None if expression is None else transform(expression)

        return replace(
            self, values=tuple((name, transform(value)) for name, value in self.values),
            sources=tuple(map(transform, self.sources)), reason=optional(self.reason),
            valid_from=optional(self.valid_from), valid_to=optional(self.valid_to),
        )  # fmt: skip


@dataclass(frozen=True, slots=True)
class WriteClause:
    """The verbs of a statement, as one clause."""

    steps: tuple[WriteStep, ...]
    span: Span = field(default=NO_LOCATION, compare=False, repr=False)


SUMMARY_COLUMNS = ("remembered", "linked", "corrected", "superseded", "forgotten")
"""The columns of a statement without RETURN: the numbers of items and relations that were created, changed and
retired."""
COUNT_TYPE = INTEGER.as_non_null()
