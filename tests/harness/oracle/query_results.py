"""Print the results of random queries as text, to compare them between graph engines and before and after the stores
are rebuilt. Each graph engine needs its own process.

  python -m tests.harness.oracle.query_results DIRECTORY SEED ENGINE     print the results as JSON
"""

import json
import random
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import cast

from engine.database.query.operators import scan
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.graph_engines import GraphEngine
from engine.model.principal import Principal
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.oracle.comparison import compile_question, run_on_engine
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.queries import QuestionGenerator
from tests.harness.worlds.tenants import PRINCIPALS, open_tenant

QUESTION_COUNT = 60


def run_questions(
    tenant: Tenant, seed: int, principal: Principal = PRINCIPALS[-1], as_of: int | None = None
) -> list[str]:
    """Run the questions that the seed generates. Return each with its result, and leave out those that don't
    compile."""
    rng = random.Random(seed)
    results: list[str] = []

    def run_all(view: ReadView) -> None:
        for _ in range(QUESTION_COUNT):
            question = QuestionGenerator(rng).generate()
            query = compile_question(question.text, view.catalog)
            if not isinstance(query, Refusal):
                result = run_on_engine(view, query, question)
                rows = sorted(map(repr, result.items())) if isinstance(result, dict) else repr(result)
                results.append(f"{question.text}\n{rows}")

    tenant.read_sync(run_all, principal, ReadOptions(as_of=as_of))
    return results


@contextmanager
def always_use_graph() -> Iterator[None]:
    """Query the graph store even if there are few items."""
    previous, scan.MIN_GRAPH_SCAN_ITEMS = scan.MIN_GRAPH_SCAN_ITEMS, 0
    try:
        yield
    finally:
        scan.MIN_GRAPH_SCAN_ITEMS = previous


def main() -> None:
    directory, seed, engine = sys.argv[1:]
    with always_use_graph(), open_tenant(Path(directory), cast(GraphEngine, engine)) as tenant:
        assert tenant.wait_for_stores(MAX_SECONDS), tenant.statuses()
        print("ANSWERS " + json.dumps(run_questions(tenant, int(seed))))  # noqa: T201


if __name__ == "__main__":
    main()
