"""Queries on plain nodes have the oracle's rows, whether arrays or the interpreter compute them: with private nodes, a
grant, erasures, nulls and large integers, now and as of earlier positions."""

import random
from contextlib import closing

import pytest

from engine.database.projections.columns import adjacency, statistics, typed_lists, visibility
from engine.database.query import execution, plan_runner
from engine.database.query.operators import aggregation, expand, groups, neighbours
from engine.database.read.read_options import ReadOptions
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from memql.optimizer import count_pushdown
from memql.optimizer.rules import OPTIMIZER_RULES
from tests.harness.example_counts import Draws, list_seeds
from tests.harness.oracle.comparison import REFUSAL, compile_question, run_on_engine, run_on_oracle
from tests.harness.store_calls import with_limits
from tests.harness.worlds.consolidation import ADA, ADMIN, BO
from tests.harness.worlds.harbour import Harbour
from tests.harness.worlds.own_graphs import SHARER, OwnGraphQuestions, grow_graph, share_memory

QUESTIONS_PER_VIEW = 25
ARRAYS = [(execution, "MIN_COLUMN_ROWS", 0), (visibility, "_MIN_TABLE_LOOKUPS", 0)]
SMALL_BATCHES = [
    (execution, "MIN_COLUMN_ROWS", 4),
    (plan_runner, "MIN_SHARED_COUNT_ROWS", 2),
    (neighbours, "MAX_PART_STEPS", 5),
    (expand, "_FIRST_CHAIN_ROWS", 1),
    (groups, "MAX_UNMERGED_GROUPS", 3),
    (aggregation, "_MIN_GROUP_ROWS", 1),
    (aggregation, "_MAX_RESULT_ROWS", 3),
]
ROW_BY_ROW = [(execution, "MIN_COLUMN_ROWS", 10**9), (typed_lists.TypedListCache, "get_lists", lambda *_: None)]


def check_questions(tenant, rng, principal, position):
    """Return how many of the questions had rows."""
    counts = tenant.statistics.statistics(principal, tenant.clock.now())
    # The oracle knows no grants.
    viewer = Principal(BO.id, owners=frozenset({SHARER.id})) if principal == BO else principal
    answered = 0
    for _ in range(QUESTIONS_PER_VIEW):
        question = OwnGraphQuestions(rng).generate()
        query = unwrap(compile_question(question.text, tenant.catalog_for(ADMIN), OPTIMIZER_RULES, counts))
        with tenant.read_view(principal, ReadOptions(as_of=position)) as view:
            expected = run_on_oracle(view, viewer, query, question)
            for settings in (ARRAYS, SMALL_BATCHES, ROW_BY_ROW):
                with pytest.MonkeyPatch.context() as patch:
                    for setting in settings:
                        patch.setattr(*setting)
                    rows = run_on_engine(with_limits(view, pattern_store="cache"), query, question)
                assert rows == expected, question.text
        answered += bool(expected) and expected != REFUSAL
    return answered


@pytest.mark.parametrize("seed", list_seeds(6))
@pytest.mark.slow
def test_arrays_and_oracle_return_the_same_rows(tmp_path, monkeypatch, seed):
    monkeypatch.setattr(count_pushdown, "MIN_ROWS", 0)
    monkeypatch.setattr(count_pushdown, "MIN_DEGREE", 0)
    monkeypatch.setattr(statistics, "_MIN_SHARED_ITEMS", 0)
    monkeypatch.setattr(adjacency, "BLOCK_ROWS", 8)
    rng, draws = random.Random(seed), Draws(1, answered=QUESTIONS_PER_VIEW + 1)
    harbour = Harbour(tmp_path, embedder=None)
    with closing(harbour.tenant) as tenant:
        grow_graph(harbour, rng, 0, 10)
        share_memory(harbour)
        draws.found["answered"] += check_questions(tenant, rng, rng.choice((ADA, BO, ADMIN)), None)

        # The lists, masks and columns from before must follow these writes.
        earlier_position = tenant.position
        grow_graph(harbour, rng, 10, 4)
        for _ in draws:
            draws.found["answered"] += check_questions(tenant, rng, BO, None)
            draws.found["answered"] += check_questions(tenant, rng, rng.choice((ADA, ADMIN)), None)
            draws.found["answered"] += check_questions(
                tenant, rng, rng.choice((ADA, BO, ADMIN)), rng.randint(earlier_position - 7, tenant.position)
            )
