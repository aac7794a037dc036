"""Optimizer rules. Each rule is a function from a plan to a better plan with the same rows; `OPTIMIZER_RULES` are
applied once, in order. A rule may use the statistics of the tenant, and must also work without them.

The examples in `tests/cases/rules.md` show plans before and after each rule. On random graphs, property tests
check that the optimized plan returns the rows of the plain one. A condition that can fail, such as a division, is never
moved: it must be evaluated for the same rows as before. Nothing is moved across the `BARRIERS` of REQUIRE.
"""

from collections.abc import Callable, Sequence

from memql.catalog.statistics import UNKNOWN, Statistics
from memql.optimizer.count_pushdown import push_down_counts
from memql.optimizer.distinct_ends import use_distinct_ends
from memql.optimizer.filter_pushdown import cannot_fail, push_down_filters
from memql.optimizer.graph_engine import use_graph_engine
from memql.optimizer.index_scans import push_down_kinds, use_id_lookups, use_property_lookups
from memql.optimizer.key_lookups import use_key_lookups
from memql.optimizer.paging import defer_projections, merge_projections, use_top_n_sorts
from memql.optimizer.path_selectors import use_path_search
from memql.optimizer.relation_scans import use_relation_scans
from memql.optimizer.semi_joins import use_semi_joins
from memql.optimizer.start_points import choose_start_points
from memql.optimizer.unused_relations import drop_unused_relations
from memql.planner.operators import Operator

__all__ = ["OPTIMIZER_RULES", "Rule", "cannot_fail", "optimize_plan", "use_id_lookups", "use_property_lookups"]

Rule = Callable[[Operator, Statistics], Operator]

OPTIMIZER_RULES: tuple[Rule, ...] = (
    choose_start_points,
    use_semi_joins,
    use_path_search,
    push_down_filters,
    push_down_kinds,
    use_id_lookups,
    use_property_lookups,
    use_key_lookups,
    use_relation_scans,
    use_distinct_ends,
    drop_unused_relations,
    push_down_counts,
    defer_projections,
    use_top_n_sorts,
    merge_projections,
    use_graph_engine,
)


def optimize_plan(operator: Operator, rules: Sequence[Rule], statistics: Statistics = UNKNOWN) -> Operator:
    """Apply `rules` to a plan in order. `statistics` describes the tenant that the plan is for."""
    for rule in rules:
        operator = rule(operator, statistics)
    return operator
