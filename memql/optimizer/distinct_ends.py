"""Look only for the ends of a chain where it doesn't matter how many chains lead to each.

Aggregate count(DISTINCT b)          Aggregate count(DISTINCT b)
  Expand (a)-[:NEEDS*]->(b)     →      Expand (a)-[:NEEDS*]->(b) distinct ends
"""

from collections.abc import Set
from dataclasses import replace

from memql import ir
from memql.catalog.kinds import LASTING
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.functions import FUNCTIONS
from memql.ir import Variable, visitor
from memql.optimizer.path_selectors import search_group_ends
from memql.planner import operators, traversal
from memql.planner.operators import Operator

MIN_LENGTH = 3
"""Chains with a lower maximum are listed, which costs no more and lets the graph store match them."""
_ROW_WISE = (
    operators.Filter, operators.Project, operators.Scan, operators.Expand, operators.Repeat, operators.Unwind,
    operators.VisibilityCheck, operators.PathConstruction, operators.OptionalMatch, operators.Apply, operators.Union,
    operators.SubqueryApply, operators.SemiJoin,
)  # fmt: skip
"""Operators for which a repeated row of an input only repeats rows of the result."""


def use_distinct_ends(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Mark the chains whose relations nothing reads, below DISTINCT, EXISTS, and aggregates that ignore duplicates."""
    parts = list(traversal.walk_operators(operator))
    if not any(map(_is_long_chain, parts)):
        return operator
    expressions = [each for part in parts for each in traversal.expressions(part)]
    read = set[Variable]().union(*map(visitor.free_variables, expressions))
    for part in parts:
        if isinstance(part, operators.PathConstruction) and part.path.variable in read:
            read.update(part.path.relations)
        elif isinstance(part, operators.TimeScope) and part.time.history:
            return operator  # Each chain is valid at times of its own.
    steps = [part for part in parts if isinstance(part, operators.Expand | operators.Repeat)]
    for later in steps:
        # A later step of the MATCH must not use the relations of the chain, so it matters which these are.
        earlier = (each.step for each in steps if each.step.variable in later.distinct_from)
        read.update(step.variable for step in earlier if _may_interfere(step, later.step))
    return _mark_chains(operator, read, False)


def _mark_chains(operator: Operator, read: Set[Variable], ignores_duplicates: bool) -> Operator:
    """`ignores_duplicates`: the result of the query is the same if the operator repeats a row."""
    is_marked = ignores_duplicates and _is_long_chain(operator)
    match operator:
        case operators.Distinct():
            ignores_duplicates = True
        case operators.Aggregate(aggregates=aggregates):
            ignores_duplicates = all(call.distinct or call.function in ("min", "max") for _, call in aggregates)
        case operators.Order(first=()):
            pass
        case _:
            ignores_duplicates &= isinstance(operator, _ROW_WISE)
    parts = (part for each in traversal.expressions(operator) for part in visitor.subexpressions(each))
    calls = (FUNCTIONS.get(part.function.lower()) for part in parts if isinstance(part, ir.Call))
    ignores_duplicates &= not any(function and function.is_random for function in calls)
    if isinstance(operator, operators.Union):
        return replace(operator, parts=tuple(_mark_chains(part, read, ignores_duplicates) for part in operator.parts))
    changes = {}
    for name, below in traversal.inputs(operator):
        is_tested = name == "matches" or (name == "inner" and getattr(operator, "operation", "") == "exists")
        is_joined = name == "source" or isinstance(operator, operators.OptionalMatch | operators.Apply)
        changes[name] = _mark_chains(below, read, is_tested or (is_joined and ignores_duplicates))
    operator = replace(operator, **changes) if changes else operator  # type: ignore[type-var]
    if is_marked and isinstance(operator, operators.Expand) and operator.step.variable not in read:
        return replace(operator, distinct_ends=True)
    if is_marked and isinstance(operator, operators.Repeat) and not operator.distinct_from:
        lists = {operator.step.variable, *(variable for _, variable in operator.step.lists)}
        if lists.isdisjoint(read) and not _is_lasting(_list_kinds(operator.step)):
            return search_group_ends(operator) or operator
    return operator


def _is_long_chain(operator: Operator) -> bool:
    if not isinstance(operator, operators.Expand | operators.Repeat) or (operator.time and operator.time.history):
        return False
    hops = operator.step.repetition
    return hops is not None and not hops.shortest and (hops.maximum is None or hops.maximum >= MIN_LENGTH)


def _may_interfere(first: ir.PatternStep, second: ir.PatternStep) -> bool:
    """Return whether two steps may match the same relation, or one may make a retired item of the other visible."""
    kinds, other_kinds = _list_kinds(first), _list_kinds(second)
    if kinds is None or other_kinds is None:
        return True
    return not kinds.isdisjoint(other_kinds) or (_is_lasting(kinds) and _is_lasting(other_kinds))


def _list_kinds(step: ir.PatternStep) -> set[str] | None:
    if isinstance(step, ir.RelationStep):
        return None if step.kinds is None else set(step.kinds)
    parts = [_list_kinds(each) for each in step.pattern.steps]
    return None if None in parts else {kind for part in parts for kind in part or ()}


def _is_lasting(kinds: set[str] | None) -> bool:
    return kinds is None or not LASTING.isdisjoint(kinds)
