"""Functions of lists and maps, tests for null, and the operators IN and ||."""

from collections.abc import Callable

from memql.functions.function import (
    ArgumentTypes,
    Function,
    UndefinedResultError,
    check_result_length,
    first_member_type,
    first_type,
    measure_value,
    raise_type_error,
)
from memql.limits import VALUE_DEPTH
from memql.types.comparison import Truth, as_text, as_time, group_key, is_equal, sort_key
from memql.types.expression_types import ANY, INTEGER, STRING, Type, common_type, list_of
from memql.types.graph_values import Datum, Node, Path, Relation
from memql.types.temporal import TEMPORAL_TYPES


def is_member(value: Datum, members: Datum) -> Truth:
    """Return whether `value` equals a member of the list; null if only a null could decide it."""
    if members is None:
        return None
    if isinstance(members, range):
        is_number = isinstance(value, int | float) and not isinstance(value, bool)
        return None if value is None and members else is_number and value == value // 1 and int(value) in members
    if not isinstance(members, list):
        raise_type_error("IN", "a list", members)
    if isinstance(value, list | dict):
        measure_value(value)
        measure_value(members)
    elif value is not None and value not in members and type(as_time(value)) not in TEMPORAL_TYPES:
        # Equal values of simple types are also equal in Python, apart from the forms of a time.
        return None if None in members else False
    result: Truth = False
    for member in members:
        equality = is_equal(value, member)
        if equality:
            return True
        result = None if equality is None else result
    return result


def size(value: Datum) -> int:
    if isinstance(value, range):
        return max(0, (value.stop - value.start - value.step // abs(value.step)) // value.step + 1)
    if not isinstance(value := as_text(value), list | str | dict):
        raise_type_error("size", "a list, a string or a map", value)
    return len(value)


def length(value: Datum) -> int:
    return len(value.relations) if isinstance(value, Path) else raise_type_error("length", "a path", value)


def _require_list(name: str, value: Datum) -> list[Datum]:
    return value if isinstance(value, list) else raise_type_error(name, "a list", value)


def integer_range(start: Datum, end: Datum, step: Datum = 1) -> range:
    """Return the integers from `start` to `end`, both included."""
    for value in (start, end, step):
        if isinstance(value, bool) or not isinstance(value, int):
            raise_type_error("range", "integers", value)
    if step == 0:
        raise UndefinedResultError("Q213", "the step of `range` cannot be 0")
    return range(start, end + (1 if step > 0 else -1), step)


_RANGE_PART = 50_000
"""Integers that `range` creates at once: about a millisecond."""


def _range(start: Datum, end: Datum, step: Datum = 1) -> list[int]:
    numbers = integer_range(start, end, step)
    check_result_length(size(numbers))
    result: list[int] = []
    # In parts, since no other thread runs while a list is created.
    for first in range(0, len(numbers), _RANGE_PART):
        result += numbers[first : first + _RANGE_PART]
    return result


def _coalesce(*values: Datum) -> Datum:
    return next((value for value in values if value is not None), None)


def _coalesce_type(argument_types: ArgumentTypes) -> Type:
    result = common_type(argument_types)
    return result if all(each.nullable for each in argument_types) else result.as_non_null()


def _null_if(value: Datum, other: Datum) -> Datum:
    return None if is_equal(value, other) else value


def _distinct(members: Datum) -> list[Datum]:
    first_members: dict[object, Datum] = {}
    for member in _require_list("coll.distinct", members):
        first_members.setdefault(group_key(member), member)
    return list(first_members.values())


def _flatten(members: Datum, depth: Datum = 1) -> list[Datum]:
    """Replace lists in the list by their members, `depth` times."""
    if not isinstance(depth, int) or isinstance(depth, bool) or not 0 <= depth <= VALUE_DEPTH.maximum:
        raise_type_error("coll.flatten", f"a depth from 0 to {VALUE_DEPTH.maximum}", depth)
    result = _require_list("coll.flatten", members)
    for _ in range(depth):
        if not any(isinstance(member, list) for member in result):
            break
        check_result_length(sum(len(member) if isinstance(member, list) else 1 for member in result))
        result = [each for member in result for each in (member if isinstance(member, list) else (member,))]
    return result


def find_member(members: Datum, value: Datum) -> int:
    return next((i for i, member in enumerate(_require_list("coll.indexOf", members)) if is_equal(member, value)), -1)


def _extreme(name: str, choose: Callable[..., Datum]) -> Callable[[Datum], Datum]:
    """Return the function that finds the first or last member in the order of ORDER BY, without nulls."""

    def implementation(members: Datum) -> Datum:
        present = (member for member in _require_list(name, members) if member is not None)
        return choose(present, key=sort_key, default=None)

    return implementation


def _keys(value: Datum) -> list[str]:
    match value:
        case dict():
            return list(value)
        case Node() | Relation():
            return sorted(value.properties)
    return raise_type_error("keys", "a map, a node or a relation", value)


def _is_empty(value: Datum) -> bool:
    if not isinstance(value, list | str | dict):
        raise_type_error("isEmpty", "a list, a string or a map", value)
    return not value


def _concatenate(left: Datum, right: Datum) -> Datum:
    left, right = as_text(left), as_text(right)
    if type(left) is not type(right) or not isinstance(left, str | list):
        raise_type_error("||", "two strings or two lists", right)
    check_result_length(len(left) + len(right))
    return left + right


OPERATORS = (
    Function("IN", ("any", "list"), "boolean", "whether the value is a member of the list", is_member,
             accepts_null=True, accepts_range=True),
    Function("IS NULL", ("any",), "boolean", "whether the value is null", lambda value: value is None,
             accepts_null=True, takes_constant_time=True),
    Function("IS NOT NULL", ("any",), "boolean", "whether the value is not null",
             lambda value: value is not None, accepts_null=True, takes_constant_time=True),
    Function("||", ("string|list", "string|list"), first_type, "the concatenation of two strings or two lists",
             _concatenate),
)  # fmt: skip

FUNCTIONS = (
    Function("size", ("list|string|map",), "integer", "the number of list members, characters or map entries", size,
             accepts_range=True, takes_constant_time=True),
    Function("length", ("path",), "integer", "the number of relations in a path", length),
    Function("head", ("list",), first_member_type, "the first member",
             lambda value: next(iter(_require_list("head", value)), None), takes_constant_time=True),
    Function("last", ("list",), first_member_type, "the last member",
             lambda value: next(reversed(_require_list("last", value)), None), takes_constant_time=True),
    Function("tail", ("list",), first_type, "all members except the first",
             lambda value: _require_list("tail", value)[1:]),
    Function("range", ("integer", "integer", "integer"), lambda arguments: list_of(INTEGER.as_non_null()),
             "the integers from the first to the second, both included; the third is the step", _range,
             optional_count=1),
    Function("coalesce", ("any",), _coalesce_type, "the first value that is not null", _coalesce, is_variadic=True,
             accepts_null=True, takes_constant_time=True),
    Function("keys", ("map|entity",), lambda arguments: list_of(STRING.as_non_null()), "the names of the properties",
             _keys),
    Function("isEmpty", ("list|string|map",), "boolean", "whether the list, string or map is empty", _is_empty,
             takes_constant_time=True),
    Function("nullIf", ("any", "any"), lambda arguments: arguments[0].as_nullable(),
             "null if both values are equal, else the first", _null_if, accepts_null=True),
    Function("coll.distinct", ("list",), first_type, "the list without duplicates", _distinct),
    Function("coll.flatten", ("list", "integer"), lambda arguments: list_of(ANY),
             "the list with the members of the lists in it; the second argument is the depth, 1 if omitted", _flatten,
             optional_count=1),
    Function("coll.indexOf", ("list", "any"), "integer", "the index of the first member that equals the value, or -1",
             find_member),
    Function("coll.max", ("list",), first_member_type, "the last member in the order of ORDER BY, without nulls",
             _extreme("coll.max", max)),
    Function("coll.min", ("list",), first_member_type, "the first member in the order of ORDER BY, without nulls",
             _extreme("coll.min", min)),
    Function("coll.sort", ("list",), first_type, "the members in the order of ORDER BY",
             lambda members: sorted(_require_list("coll.sort", members), key=sort_key)),
    Function("exists", ("any",), "boolean", "whether the value is not null, or a pattern such as (a)-->(b) has a match",
             lambda value: value is not None,
             accepts_null=True),
)  # fmt: skip
