"""Estimate how long a pattern takes in the graph store and in its cache. `bench/patterns.py` compares the estimates
with measurements.

The cache starts at what the caller can see, and stops at a LIMIT. The store matches the pattern in the whole tenant.
"""

import itertools
from collections.abc import Collection, Sequence

from engine.database.projections.graph import cypher
from engine.database.query.batch import FIRST_BATCH_ROWS
from memql.catalog.statistics import Statistics
from memql.ir import Expression
from memql.optimizer.cardinality import count_nodes, count_scanned, estimate_degree, growth, selectivity
from memql.optimizer.graph_engine import step_lengths
from memql.planner.operators import Expand, Filter, GraphMatch

# All costs are in microseconds.
_CACHE_STEP, _CACHE_RELATION, _CACHE_SCANNED_RELATION, _CACHE_CHAIN = 300.0, 0.2, 0.04, 1.5
"""A step; a relation that it follows; one that it reads in the order of rows; a chain that it returns."""
_CONDITION = 0.05
"""A condition for one row, which is also the test of a relation's kind."""
_STATEMENT, _JOIN, _TABLE = 1_200.0, 1_200.0, 100.0
"""A statement of the store; each relation in it; each further table of a relation."""
_NODE, _FIRST_RELATION, _JOINED_RELATION, _RESULT = 0.18, 0.1, 0.5, 1.0
"""A node of the tenant, for each node of a statement; a relation that the store follows from the start; one that it
follows from there on; a row of its result, which is then checked and sorted."""


def estimate_cache_ms(operator: GraphMatch, statistics: Statistics, needed_rows: int | None) -> float:
    """Estimate the time in the cache. `needed_rows`: those after which the query stops; None for all."""
    rows = start_rows = count_scanned(operator.scan, statistics)
    fixed_cost = cost = 0.0
    for part in operator.parts:
        if isinstance(part, Filter):
            cost += rows * _CONDITION * len(part.conditions)
            rows *= selectivity(part.conditions, statistics)
        elif isinstance(part, Expand):
            degree = estimate_degree(part.step, part.origin, part.direction, statistics)
            max_length = step_lengths(part.step).stop - 1
            fixed_cost += _CACHE_STEP * max_length
            if part.reads_all:
                cost += _CACHE_SCANNED_RELATION * _relation_count(statistics)
            else:
                cost += _CONDITION * rows * statistics.average_degree(part.origin.type.kinds, None, part.direction)
                cost += _CACHE_RELATION * rows * sum(degree**length for length in range(1, max_length + 1))
            rows *= growth(part.step, part.origin, part.end, part.direction, statistics, closes=part.end_is_bound)
            cost += 0 if part.step.repetition is None else _CACHE_CHAIN * rows
    if needed_rows is not None and rows and start_rows:
        cost *= min(1.0, max(needed_rows / rows, FIRST_BATCH_ROWS / start_rows))
    return (fixed_cost + cost) / 1000


def estimate_graph_ms(
    operator: GraphMatch, statistics: Statistics, conditions: Collection[Expression], items: int, relations: int
) -> float:
    """Estimate the time in the graph store, which tests `conditions`. `statistics` has what the caller can see, of
    `items` and `relations` in the whole tenant."""
    scale = max(1.0, items / max(1.0, statistics.item_count()))
    # Counts are rounded to powers of two. What exceeds them by more may belong to few items, which `scale` misses.
    hidden_relations = max(0.0, relations - 1.5 * scale * _relation_count(statistics))
    cost = _STATEMENT
    for lengths in itertools.product(*(step_lengths(expand.step) for expand in operator.expands)):
        cost += _NODE * items * (sum(lengths) + 1) + _RESULT * hidden_relations * sum(lengths)
        cost += _variant_cost(operator, lengths, statistics, conditions, scale)
    return cost / 1000


def _variant_cost(
    operator: GraphMatch,
    lengths: Sequence[int],
    statistics: Statistics,
    conditions: Collection[Expression],
    scale: float,
) -> float:
    """Estimate the joins and the rows of a pattern whose steps have these lengths."""
    rows, cost, remaining_lengths = scale * statistics.item_count(operator.scan.kinds), 0.0, iter(lengths)
    relation_cost = _FIRST_RELATION
    for part in operator.parts:
        if isinstance(part, Filter):
            rows *= selectivity((each for each in part.conditions if each in conditions), statistics)
        elif isinstance(part, Expand):
            tables = {cypher.table_of(kind) for kind in part.step.kinds or ()} or cypher.TABLES
            for _ in range(next(remaining_lengths)):
                # The store knows no labels, so it starts at all nodes. Later ones are as the types imply.
                is_first = relation_cost == _FIRST_RELATION
                rows *= (
                    _degree(part, statistics)
                    if is_first
                    else estimate_degree(part.step, part.origin, part.direction, statistics)
                )
                cost += _JOIN + _TABLE * (len(tables) - 1) + relation_cost * rows
                relation_cost = _JOINED_RELATION
            if part.end_is_bound:
                rows /= max(1.0, count_nodes(part.end, statistics))
    return cost + _RESULT * rows


def _degree(expand: Expand, statistics: Statistics) -> float:
    return statistics.average_degree(expand.origin.type.kinds, expand.step.kinds, expand.direction)


def _relation_count(statistics: Statistics) -> float:
    return statistics.item_count() * statistics.average_degree(None, None, "out")
