"""Test whether the versions in a row were known at the same time, for all rows at once from the in-memory columns.

Positions are compared instead of recording times: both increase together.
"""

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Column, Nodes, RelationChains, list_relations, row_numbers
from engine.database.read.read_view import ReadView
from engine.model.state import NEVER
from memql import ir
from memql.catalog.kinds import LASTING


def overlap_mask(view: ReadView, condition: ir.VersionOverlap, batch: Batch) -> Mask:
    """Return the rows whose versions were all known at some moment, and are valid at the requested time."""
    items, relations = view.scope.columns, view.adjacency
    known_from, known_until = np.zeros(batch.size, np.int64), np.full(batch.size, NEVER, np.int64)
    is_valid = np.ones(batch.size, np.bool_)
    for version in condition.versions:
        column = batch.columns[_variable(version)]
        if isinstance(column, Nodes):
            is_bounded = ~_reached_mask(view, condition, version, batch)
            numbers = column.numbers
            born = items.column("born")[numbers]
            died = items.column("died")[numbers]
            later_start = np.maximum(known_from, born)
            earlier_end = np.minimum(known_until, died)
            known_from = np.where(is_bounded, later_start, known_from)
            known_until = np.where(is_bounded, earlier_end, known_until)
            valid = view.scope.matches_valid_time(
                items.column("exists_from")[numbers], items.column("valid_to")[numbers]
            )
            is_valid &= ~is_bounded | valid
        else:
            row_indexes, rows = list_relations(column)
            np.maximum.at(known_from, row_indexes, relations.column("born")[rows])
            np.minimum.at(known_until, row_indexes, relations.column("died")[rows])
    overlap: Mask = is_valid & (known_from < known_until)
    return overlap


def _variable(expression: ir.Expression) -> ir.Variable:
    assert isinstance(expression, ir.Local)
    return expression.variable


def _reached_mask(view: ReadView, condition: ir.VersionOverlap, node: ir.Expression, batch: Batch) -> Mask:
    """Return where a lasting relation leads to the node."""
    items, relations = view.scope.columns, view.adjacency
    roots = items.column("root")[batch.columns[_variable(node)].numbers]  # type: ignore[attr-defined]
    mask = np.zeros(batch.size, np.bool_)
    for reached_node, relation, index in condition.reaching_relations:
        if reached_node == node:
            relation_rows = _adjacent_relations(batch.columns[_variable(relation)], index)
            is_lasting = relations.are_of_kinds(relation_rows, LASTING) & (relation_rows > 0)
            mask |= is_lasting & (relations.column("target")[relation_rows] == roots)
    return mask


def _adjacent_relations(column: Column, index: int) -> Numbers:
    """Return the relation next to a node: of a list the one at that index; 0 if the list is empty."""
    if not isinstance(column, RelationChains):
        return row_numbers(column)
    return np.array([chain[index] if chain else 0 for chain in column.chains], np.int64)
