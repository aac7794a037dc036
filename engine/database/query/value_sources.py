"""Note from which nodes a statement computes values, so that a result can be kept from a reader who lacks them.

Conditions and counts are no values in this sense: they depend on nodes, but can't quote them.
"""

from collections.abc import Iterable, Iterator

import numpy as np

from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch, Floats, Ids, Nodes, PropertyValues
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from memql import ir
from memql.ir.visitor import children
from memql.types.graph_values import Datum, Node, Path, Relation


class ValueSources:
    """The sources of one statement's values. `add` is its `QueryExecution.observe`."""

    def __init__(self) -> None:
        self._properties: list[tuple[str, Numbers]] = []
        """A property, and the versions of which it was read."""
        self._roots: set[int] = set()
        """The nodes of which any property or version, or a relation, may have been read."""

    @property
    def is_empty(self) -> bool:
        return not (self._properties or self._roots)

    def add(self, graph: LazyGraph, expressions: Iterable[ir.Expression], batch: Batch) -> None:
        for variable, name in {read for expression in expressions for read in _list_reads(expression)}:
            column = batch.columns.get(variable)
            if column is None or isinstance(column, Floats | Ids | PropertyValues):
                continue
            if name and isinstance(column, Nodes):
                self._properties.append((name, column.numbers))
                continue

            for value in column.datums(graph):
                if name and isinstance(value, Node):
                    self._properties.append((name, np.array([value.state.dense])))
                else:
                    self._roots.update(_list_roots(value))

    def includes_withheld(self, view: ReadView) -> bool:
        """Return whether a value may quote what a view withholds. Of other authors, only the words count: their seat's
        number can't instruct a model."""
        scope = view.scope
        withheld = scope.shared.withheld
        if np.isin(scope.columns.column("root")[withheld], list(self._roots)).any():
            return True

        for name, read_versions in self._properties:
            versions = read_versions[isin_sorted(read_versions, withheld)]
            if not scope.are_by_others(versions).all():
                return True
            if any(isinstance(node.properties.get(name), str | list | dict) for node in view.items(versions)):
                return True
        return False


def _list_reads(expression: ir.Expression, *, is_passed_on: bool = True) -> Iterator[tuple[ir.Variable, str]]:
    """Yield the variables that an expression reads, each with its property; an empty name stands for any. A node that
    `is_passed_on` whole isn't read, since it can still be left out of the result."""
    match expression:
        case ir.Comparison() | ir.LabelTest() | ir.Call("size" | "IS NULL" | "IS NOT NULL"):
            pass
        case ir.AggregateCall("count" | "sum" | "avg"):
            pass
        case ir.Property(ir.Local(variable), name) | ir.Index(ir.Local(variable), ir.Constant(str(name))):
            yield variable, name
        case ir.Local(variable) if not is_passed_on:
            yield variable, ""
        case _:
            is_passed_on &= isinstance(expression, ir.AggregateCall | ir.ListLiteral | ir.MapLiteral | ir.Case)
            for child in children(expression):
                yield from _list_reads(child, is_passed_on=is_passed_on)


def _list_roots(value: Datum) -> Iterator[int]:
    match value:
        case Node():
            yield value.state.root
        case Relation():
            yield from (value.state.source, value.state.target)
        case Path():
            yield from _list_roots(list(value.nodes))
        case list() | dict():
            for member in value.values() if isinstance(value, dict) else value:
                yield from _list_roots(member)
