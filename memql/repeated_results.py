"""Compute what follows from a list once, if many rows have that same list, as in `[row IN $rows | row.id]`."""

from collections.abc import Callable, Mapping, Sequence
from operator import is_

from memql import ir
from memql.functions import FUNCTIONS
from memql.ir import Expression, Variable, visitor
from memql.types.graph_values import Datum, Node, Path, Relation

_Compute = Callable[[tuple[Datum, ...]], Datum]


def reuse_result(
    compute: _Compute, expression: Expression, slots: Mapping[Variable, int], *, is_read_only: bool
) -> _Compute:
    """Return a function like `compute` that repeats its last result while the expression's variables have the same
    values. Unless `is_read_only`, a node or a relation may change between two rows."""
    if isinstance(expression, ir.Constant | ir.Parameter | ir.Local | ir.Property):
        return compute
    if any(map(is_random, visitor.subexpressions(expression))):
        return compute
    places = [slots[variable] for variable in visitor.free_variables(expression)]

    last_inputs: Sequence[Datum] | None = None
    last_result: Datum = None
    may_change: bool | None = None

    def run(row: tuple[Datum, ...]) -> Datum:
        nonlocal last_inputs, last_result, may_change
        inputs = [row[place] for place in places]
        if last_inputs is None or not all(map(is_, inputs, last_inputs, strict=True)):
            last_result = compute(row)
            last_inputs = inputs
            may_change = None
            return last_result

        if may_change is None:
            may_change = not is_read_only and _contains_entity(inputs)
        return compute(row) if may_change else last_result

    return run


def is_random(part: Expression) -> bool:
    """Return whether an expression is the call of a function that returns another value each time."""
    function = FUNCTIONS.get(part.function.lower()) if isinstance(part, ir.Call) else None
    return function is not None and function.is_random


def _contains_entity(values: Sequence[Datum]) -> bool:
    pending = list(values)
    seen: set[int] = set()  # A value may contain one list many times.
    while pending:
        value = pending.pop()
        if isinstance(value, Node | Relation | Path):
            return True
        if isinstance(value, list | dict) and id(value) not in seen:
            seen.add(id(value))
            pending += value.values() if isinstance(value, dict) else value
    return False
