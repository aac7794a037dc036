"""The variables that each operator of a plan requires from the operators below it."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import is_dataclass
from typing import Any

from memql.errors import Span
from memql.ir import Variable
from memql.planner.operators import Aggregate, Operator, Project, Search, Union
from memql.planner.traversal import field_names, inputs, walk_operators
from memql.types.expression_types import Type


def used_variables(operator: Operator) -> frozenset[Variable]:
    """Return the variables that the operator itself names, without those of the operators below it."""
    variables: set[Variable] = set()
    for name in field_names(operator):
        _collect_variables(getattr(operator, name), variables)
    return frozenset(variables)


def _collect_variables(value: Any, variables: set[Variable]) -> None:
    if isinstance(value, Variable):
        variables.add(value)
    elif isinstance(value, tuple):
        for member in value:
            _collect_variables(member, variables)
    elif is_dataclass(value) and not isinstance(value, Operator | Type | Span):
        for name in field_names(value):
            _collect_variables(getattr(value, name), variables)


def required_variables(
    operator: Operator, required_above: frozenset[Variable]
) -> Iterator[tuple[int, frozenset[Variable]]]:
    """Yield, for each operator by its `id()`, the variables that its sources must provide.

    These are the variables that it uses, and those of its rows that operators above it read (`required_above`). All
    others can be dropped.
    """
    required = used_variables(operator)
    if not isinstance(operator, Aggregate | Union) and not (isinstance(operator, Project) and not operator.keeps_input):
        required |= required_above
    for field_name, child in inputs(operator):
        if field_name not in ("source", "parts"):
            # A nested plan can read any variable that it names from the rows of this operator.
            required = required.union(*map(used_variables, walk_operators(child)))
    yield id(operator), required
    for _, child in inputs(operator):
        yield from required_variables(child, required)


def find_unread_scores(plan: Operator, columns: frozenset[Variable]) -> frozenset[Variable]:
    """Return the scores of searches that no other operator names, and that are none of the result's `columns`."""
    counts = Counter(variable for operator in walk_operators(plan) for variable in used_variables(operator))
    scores = (operator.score for operator in walk_operators(plan) if isinstance(operator, Search))
    return frozenset(score for score in scores if counts[score] == 1) - columns
