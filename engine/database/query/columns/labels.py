"""Test the labels of nodes by masks over all versions, which follow from the column of labels."""

from typing import cast

import numpy as np
import orjson

from engine.database.projections.columns.properties import LABELS, NOT_STORED, STRING_LIST, PropertyColumn
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.draft_view import DraftView
from engine.database.read.read_view import ReadView
from memql.syntax import ast

_MASK_ROWS_PER_ITEM = 1_024
"""Versions that are added to a mask in the time in which one item is read."""


def match_labels(view: ReadView, labels: ast.LabelExpression, dense_ids: Numbers) -> Mask | None:
    """Return which versions match a label expression, which null doesn't; None if they have to be read for that."""
    match labels:
        case ast.Label(name=name):
            mask = find_label_mask(view, name, len(dense_ids))
            return None if mask is None else mask.take(dense_ids)
        case ast.LabelNegation(operand=operand):
            mask = match_labels(view, operand, dense_ids)
            return None if mask is None else ~mask & (dense_ids > 0)
        case ast.LabelOperation(operator=operator, operands=operands):
            masks = [mask for operand in operands if (mask := match_labels(view, operand, dense_ids)) is not None]
            if len(masks) == len(operands):
                return cast(Mask, (np.logical_and if operator == "&" else np.logical_or).reduce(masks))
    return None


def find_label_mask(view: ReadView, label: str, rows: int) -> Mask | None:
    """Return which versions have a label or are of that kind, visible or not; None while reading `rows` items is
    cheaper."""
    if isinstance(view, DraftView):
        return None
    count = view.scope.count
    erasure_count = view.scope.columns.erasure_count
    view.item_cache.discard_erased()
    key = ("label", label)
    mask = cast(Mask | None, view.item_cache.find_analysis(key))
    if mask is None:
        mask = np.zeros(1, np.bool_)
    if len(mask) >= count:
        return mask[:count]

    if rows * _MASK_ROWS_PER_ITEM < count - len(mask):
        return None
    column = view.properties.get_column(LABELS, count, rows, view.index, view.check_deadline)
    if column is None:
        return None
    mask = np.concatenate([mask, _test_versions(view, column, label, np.arange(len(mask), count))])
    view.item_cache.add_analysis(key, mask, mask.nbytes, erasure_count)
    return mask


def _test_versions(view: ReadView, column: PropertyColumn, label: str, dense_ids: Numbers) -> Mask:
    mask = view.scope.columns.are_of_kinds(dense_ids, [label])
    type_codes = column.type_codes[dense_ids]

    labelled = np.flatnonzero(type_codes == STRING_LIST)
    indexes = column.numbers[dense_ids[labelled]].astype(np.int64)
    has_label = np.bincount(indexes) > 0
    for index in np.flatnonzero(has_label).tolist():
        has_label[index] = label in orjson.loads(column.texts[index])
    mask[labelled] |= has_label[indexes]

    # The column lacks very long lists of labels.
    for place in np.flatnonzero(type_codes == NOT_STORED).tolist():
        view.check_deadline()
        mask[place] |= label in view.items([dense_ids[place]])[0].labels
    return mask
