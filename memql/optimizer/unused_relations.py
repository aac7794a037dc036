"""Carry no relations along that nothing needs.

Expand (b)-[:OWNS]->(c) distinct from r        Expand (b)-[:OWNS]->(c)
  Expand (a)-[r:KNOWS*1..2]->(b)          →      Expand (a)-[r:KNOWS*1..2]->(b)
"""

from collections import Counter
from dataclasses import replace

from memql.catalog.statistics import UNKNOWN, Statistics
from memql.planner import operators
from memql.planner.operators import Operator
from memql.planner.required_columns import used_variables
from memql.planner.traversal import transform_plan, walk_operators


def drop_unused_relations(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Don't test that relations of different types differ, and don't list the chains that then have no reader."""
    steps = [part.step for part in walk_operators(operator) if isinstance(part, operators.Expand)]
    if len(steps) > 1:
        operator = transform_plan(operator, _drop_tests)
    if not any(step.repetition for step in steps):
        return operator

    use_counts = Counter(variable for part in walk_operators(operator) for variable in used_variables(part))

    def drop_chain(part: Operator) -> Operator:
        if isinstance(part, operators.Expand) and part.step.repetition and use_counts[part.step.variable] == 1:
            return replace(part, drops_chain=True)
        return part

    return transform_plan(operator, drop_chain)


def _drop_tests(operator: Operator) -> Operator:
    if not isinstance(operator, operators.Expand) or operator.step.kinds is None or not operator.distinct_from:
        return operator
    kinds = set(operator.step.kinds)
    earlier_steps = (
        part.step for part in operators.pattern_parts(operator.source) if isinstance(part, operators.Expand)
    )
    others = {step.variable for step in earlier_steps if step.kinds is not None and kinds.isdisjoint(step.kinds)}
    return replace(operator, distinct_from=tuple(name for name in operator.distinct_from if name not in others))
