"""Convert the inputs that sort items and relations to the order of their rows."""

from collections.abc import Sequence

import numpy as np
from strawberry import UNSET

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.item_queries.conditions import SortKey
from engine.database.read.read_view import ReadView
from memql.catalog.catalog import Catalog
from memql.errors import Refusal, invalid, suggest_name
from server.graphql.connections.filter_compiler import Subject, request_limit_refusal
from server.graphql.types.order_inputs import (
    ItemOrder,
    ItemOrderField,
    Nulls,
    RelationOrder,
    RelationOrderField,
    SortDirection,
)


def item_order(
    orders: Sequence[ItemOrder], kinds: Sequence[str], catalog: Catalog, maximum: int
) -> list[SortKey] | Refusal:  # fmt: skip
    """Return the sort keys for items of these kinds."""
    if len(orders) > maximum:
        return request_limit_refusal("orders", maximum, len(orders), "orderBy")
    subject = Subject.of_items(kinds, catalog)
    sort_keys = []
    for index, order in enumerate(orders):
        place = f"orderBy[{index}]"
        field = None if order.field is UNSET else order.field
        name = None if order.property is UNSET else order.property
        if (field is None) == (name is None):
            return invalid("INVALID_VALUE", "a sort key is either a field or a property", place, "give one of them")
        if name is not None and not subject.has_property(name):
            return invalid(
                "UNKNOWN_PROPERTY",
                f"no property `{name[:80]}`",
                f"{place}.property",
                suggest_name(name, subject.property_names()),
            )
        descending, nulls_last = order.direction is SortDirection.DESC, order.nulls is Nulls.LAST
        if field in _ACTIVITY_FIELDS:
            sort_keys.append(SortKey(None, descending, nulls_last, field.value))
            continue
        expression = subject.property_expression(field.value) if field else subject.read_property(str(name))
        sort_keys.append(SortKey(expression, descending, nulls_last))
    return sort_keys


_ACTIVITY_FIELDS = (ItemOrderField.EVENT_COUNT, ItemOrderField.FIRST_EVENT_AT, ItemOrderField.LAST_EVENT_AT)


def relation_order(view: ReadView, orders: Sequence[RelationOrder], rows: Numbers) -> Numbers:
    """Return the indexes that sort these rows of relations. Equal ones stay in the order of their row numbers, which is
    that of recording."""
    adjacency = view.adjacency
    sort_columns = [rows]
    for order in reversed(orders):
        values = adjacency.column(_COLUMNS[order.field])[rows]
        sort_columns.append(-values if order.direction is SortDirection.DESC else values)
    indexes: Numbers = np.lexsort(sort_columns)
    return indexes


_COLUMNS = {
    RelationOrderField.RECORDED_AT: "born",
    RelationOrderField.WEIGHT: "weight",
    RelationOrderField.VALID_FROM: "valid_from",
}
"""The column of each field. `born` is the journal position of a version, which rises with the time of recording."""
