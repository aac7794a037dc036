"""Select paths: those that a selector takes of all paths between two nodes, and those that visit no node twice."""

from collections.abc import Callable, Iterator

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch, Column, RelationChains, concat_columns, relations_per_row
from engine.database.query.columns.row_comparison import find_group_starts
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.expand import roots_of
from memql.planner.operators import AcyclicFilter, PathSelection
from memql.syntax.ast import Selector

type SubplanRunner = Callable[[Batch], tuple[list[Batch], Numbers]]
"""Runs a subplan for the rows of a batch. Returns its batches, and the input row of each of their rows."""


def choose_paths(
    execution: QueryExecution, operator: PathSelection, batches: Iterator[Batch], run_subplan: SubplanRunner
) -> Iterator[Batch]:
    variables = {*operator.variables, *operator.ends, *operator.path.relations}
    for batch in batches:
        subplan_batches, rows = run_subplan(batch)
        execution.hold_rows(len(rows))
        if not len(rows):
            continue
        columns = {
            variable: concat_columns([part.columns[variable] for part in subplan_batches]) for variable in variables
        }
        lengths = np.zeros(len(rows), np.int64)
        for relation_variable in operator.path.relations:
            lengths += _relation_counts(columns[relation_variable])
        ends = [roots_of(execution, columns[end]) for end in operator.ends]
        selection = select_paths(operator.selector, lengths, rows, *ends)
        yield batch.take(rows[selection]).with_columns(
            {variable: columns[variable].take(selection) for variable in operator.variables}
        )


def _relation_counts(column: Column) -> Numbers:
    if isinstance(column, RelationChains):
        return np.fromiter((len(chain or ()) for chain in column.chains), np.int64, len(column))
    return np.ones(len(column), np.int64)


def select_paths(selector: Selector, lengths: Numbers, *ends: Numbers) -> Numbers:
    """Return the positions that the selector takes of each group of equal ends: shorter paths first, else in the given
    order."""
    order = np.lexsort((lengths, *reversed(ends)))
    group_starts = find_group_starts(ends, order)
    first = np.maximum.accumulate(np.where(group_starts, np.arange(len(order)), 0))
    count = np.arange(len(order))
    if selector.method == "lengths":
        count = np.cumsum(group_starts | find_group_starts((lengths,), order))
    rank = count - count[first]
    selection: Numbers = order[rank < selector.count]
    return selection


def filter_acyclic(execution: QueryExecution, operator: AcyclicFilter, batches: Iterator[Batch]) -> Iterator[Batch]:
    adjacency = execution.view.adjacency
    sources, targets = adjacency.column("source"), adjacency.column("target")
    for batch in batches:
        starts = roots_of(execution, batch.columns[operator.path.nodes[0]]).tolist()
        relations = [relations_per_row(batch.columns[variable]) for variable in operator.path.relations]
        mask = np.ones(batch.size, np.bool_)
        for row, start in enumerate(starts):
            node, visited = start, {start}
            for chains in relations:
                for relation in chains[row]:
                    source, target = int(sources[relation]), int(targets[relation])
                    node = target if source == node else source
                    mask[row] &= node not in visited
                    visited.add(node)
        yield batch.filter(mask)
