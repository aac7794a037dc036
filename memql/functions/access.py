"""Read parts of values: properties, members of lists, and labels."""

from collections.abc import Sequence

from memql.functions.function import UndefinedResultError, describe_value, raise_type_error
from memql.functions.times import is_temporal, temporal_component
from memql.syntax import ast
from memql.types.comparison import as_text
from memql.types.graph_values import Datum, Node, Relation, entity_property
from memql.types.plain_nodes import PLAIN_KIND


def matches_labels(labels: ast.LabelExpression, kind: str, other_labels: Sequence[str]) -> bool:
    """Return whether something of that kind, with these other labels, matches a label expression."""
    match labels:
        case ast.Label(name=name):
            return name == kind or name in other_labels
        case ast.LabelNegation(operand=operand):
            return not matches_labels(operand, kind, other_labels)
        case ast.LabelOperation(operator="&", operands=operands):
            return all(matches_labels(each, kind, other_labels) for each in operands)
        case ast.LabelOperation(operands=operands):
            return any(matches_labels(each, kind, other_labels) for each in operands)
    return kind != PLAIN_KIND or bool(other_labels)


def check_not_deleted(entity: Node | Relation) -> None:
    if entity.is_deleted:
        raise UndefinedResultError("Q213", "this statement has deleted it", "read its values with WITH before DELETE")


def read_property(value: Datum, name: str) -> Datum:
    """Return the property of a node, a relation, a map, a date, a time or a duration."""
    match value:
        case None:
            return None
        case Node() | Relation():
            check_not_deleted(value)
            return entity_property(value, name)
        case dict():
            return value.get(name)
    if is_temporal(value):
        return temporal_component(value, name)
    hint = "only nodes, relations, maps, dates, times and durations have properties"
    raise UndefinedResultError("Q213", f"{describe_value(value)} has no property `{name}`", hint)


def is_integer(value: Datum) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


def read_member(value: Datum, index: Datum) -> Datum:
    """Return the member of a list at an index, or the property of any other value with that name."""
    if isinstance(value, list):
        if not is_integer(index):
            raise_type_error("[…]", "an integer", index)
        return value[index] if -len(value) <= index < len(value) else None
    if not isinstance(index := as_text(index), str):
        raise_type_error("[…]", "a list, or the name of a property", value if not isinstance(value, dict) else index)
    return read_property(value, index)


def read_slice(value: Datum, start: Datum, end: Datum) -> Datum:
    """Return the members of a list from the index `start` to before the index `end`."""
    if not isinstance(value, list):
        raise_type_error("[…..…]", "a list", value)
    for index in (start, end):
        if not is_integer(index):
            raise_type_error("[…..…]", "integers between its brackets", index)
    return value[start:end]
