"""The properties that every item or relation has, such as its kind and its times, from the columns in memory."""

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.properties import (
    ABSENT,
    BOOLEAN,
    DATETIME,
    INTEGER,
    MAX_EXACT_INTEGER,
    STRING,
    PropertyColumn,
)
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Column, Floats, Ids, Nodes, PropertyValues, Relations, Values
from engine.database.query.lazy_values import LazyGraph, convert_state
from engine.database.read.activation import read_activation
from engine.database.read.draft_view import DraftView
from engine.model.references import DOMAINS
from memql.types.values import FOREVER

_MIN_ARRAY_VALUES = 32
"""Fewer values are sorted and compared faster as a list."""


def read_node_property(graph: LazyGraph, nodes: Nodes, name: str) -> Column | None:
    """Return a built-in property of nodes; None if they have to be read for it."""
    columns, is_null = graph.view.scope.columns, nodes.numbers == 0
    match name:
        case "id":
            return Ids(nodes.numbers, columns.column("root")[nodes.numbers])
        case "kind" | "owner":
            return _decode_names(graph.view.scope.read_column(name, nodes.numbers), is_null, columns.get_name)
        case "domain":
            return _decode_names(columns.column(name)[nodes.numbers], is_null, DOMAINS.__getitem__)
        case "version":
            return create_values(INTEGER, columns.column(name)[nodes.numbers], is_null)
        case "valid_from" | "valid_to" | "recorded_at":
            return _decode_times(columns.column(name)[nodes.numbers], is_null)
    return None


def read_relation_property(graph: LazyGraph, relations: Relations, name: str) -> Column | None:
    """Return a built-in property of relations; None if they have to be read for it."""
    view, is_null = graph.view, relations.numbers == 0
    if name not in ("weight", "kind", "valid_from", "valid_to"):
        return None
    values = view.adjacency.column(name).take(relations.numbers)
    if name == "kind":
        return _decode_names(values, is_null, view.scope.columns.names.__getitem__)
    return Floats(values, is_null) if name == "weight" else _decode_times(values, is_null)


def read_state(graph: LazyGraph, nodes: Nodes, name: str) -> Column | None:
    """Return a state value of nodes; None if it has to be evaluated for each, which is an error AS OF a time."""
    if graph.is_past(nodes.time) or isinstance(graph.view, DraftView):
        return None
    columns = graph.view.scope.columns
    numbers_by_root, roots = columns.state.get(name, {}), columns.column("root")[nodes.numbers].tolist()
    if name == "activation":
        return Floats(np.array([read_activation(graph.view, root) for root in roots], np.float64), nodes.numbers == 0)
    indexes: dict[float | None, int] = {}
    rows = np.array([indexes.setdefault(numbers_by_root.get(root), len(indexes)) for root in roots], np.int64)
    column = PropertyColumn.from_values([None, *(convert_state(name, number) for number in indexes)])
    return None if column is None else PropertyValues(column, np.where(nodes.numbers == 0, 0, rows + 1))


def create_values(type_code: int, numbers: NDArray[np.generic], is_null: Mask, *texts: str) -> PropertyValues:
    """Return values of one type, given their numbers as a `PropertyColumn` has them."""
    type_codes = np.where(is_null, np.int8(ABSENT), np.int8(type_code))
    return PropertyValues.of(PropertyColumn("", type_codes, np.where(is_null, 0.0, numbers), texts))


def create_column(values: Numbers | Mask) -> Column:
    """Return a column of integers or booleans without nulls."""
    if len(values) < _MIN_ARRAY_VALUES:
        return Values(values.tolist())
    return create_values(BOOLEAN if values.dtype == np.bool_ else INTEGER, values, np.zeros(len(values), np.bool_))


def _decode_names(codes: Numbers, is_null: Mask, name_of: Callable[[int], str]) -> PropertyValues:
    used_codes = np.flatnonzero(np.bincount(codes[~is_null]))
    return create_values(STRING, np.searchsorted(used_codes, codes), is_null, *map(name_of, used_codes.tolist()))


def _decode_times(microseconds: Numbers, is_null: Mask) -> PropertyValues | None:
    is_absent = is_null | (microseconds >= FOREVER)
    is_exact = is_absent | (np.abs(microseconds) <= MAX_EXACT_INTEGER)
    return create_values(DATETIME, microseconds, is_absent) if is_exact.all() else None
