"""The cost of `analytics` in a large tenant, compared with the aim of 200 ms and with a MemQL query for one figure.

python -m bench.analytics [--memories 100000] [--tenant DIRECTORY]

`--tenant` names a tenant that `bench.scale` has made; it is copied. Half of the memories get counts of use, and the
counts of searches are at their limit.
"""

import argparse
import asyncio
import shutil
import statistics
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import httpx

from bench.harness.measure import CLOCK, open_tenant, print_line, report_ratio, temporary_directory
from bench.scale import ADMIN, LIMITS, USER_MEMORIES, grow_tenant
from engine.database.read.search_counts import QUARTER_HOUR, SearchCount
from engine.environment import Environment
from engine.model.commands import FoldState, StateInput
from engine.runtime.refusals import unwrap
from engine.tenant.registry import TenantRegistry
from memql.client.analytics import ANALYTICS
from server.config.log_format import configure_logging
from server.config.settings import Settings
from server.http.app import make_app

AIM_MS = 200
RUNS = 7
OPEN_STORES = '{ search(input: {text: "roof"}) { position } }'
ONE_FIGURE = """{ memql(query: "MATCH (m:Memory) WHERE m.access_count = 0 RETURN count(m)") {
    ... on MemqlResult { rows } } }"""


def add_use(path: Path) -> int:
    """Record the use of every other memory, and as many counts of searches as are kept. Return the memories."""
    tenant = open_tenant(path, LIMITS)
    with tenant.read_view(ADMIN) as view:
        count = view.count("Memory")
        ids = list(view.index.item_ids(set(range(1, count, 2))).values())
    for start in range(0, len(ids), LIMITS.state_per_command):
        part = enumerate(ids[start : start + LIMITS.state_per_command])
        items = tuple(StateInput(id=id_, add={"access_count": 1 + number % 50}) for number, id_ in part)
        unwrap(tenant.write_sync(FoldState(items=items), ADMIN))
    now, user_count = CLOCK.now() // QUARTER_HOUR, max(7, count // USER_MEMORIES)
    rows = range(LIMITS.search_count_rows)
    tenant.search_counts.add_reported(SearchCount(now - n // 7, f"usr_{n % user_count}", 3, 1) for n in rows)
    tenant.search_counts.flush()
    tenant.close()
    return count


async def measure(http: httpx.AsyncClient, body: Mapping[str, Any], user: str = "") -> float:
    """Return the median CPU time of a request in milliseconds, after a first one."""
    milliseconds = []
    for _ in range(RUNS + 1):
        start = time.process_time()
        response = await http.post("/graphql", json=body, headers={"x-memql-principal": user} if user else {})
        milliseconds.append((time.process_time() - start) * 1e3)
        assert "errors" not in response.json(), response.text
    return statistics.median(milliseconds[1:])


async def report(data: Path) -> None:
    app = make_app(
        Settings(data=data, console=None, limits=LIMITS), TenantRegistry(data, Environment(CLOCK, LIMITS)), CLOCK
    )
    client = httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost")
    body = {"query": ANALYTICS.text, "variables": {"utcOffset": 3_600, "by": "VALID_FROM", "first": 10}}
    async with app.router.lifespan_context(app), client as http:
        await http.post("/graphql", json={"query": OPEN_STORES})
        start = time.process_time()
        await http.post("/graphql", json=body)
        print_line(f"  the first request, which loads the counts: {(time.process_time() - start) * 1e3:.0f} ms")
        all_figures = await measure(http, body)
        report_ratio("all figures, for an administrator, and the aim", all_figures, AIM_MS, 1, "ms")
        report_ratio("all figures, for one user, and the aim", await measure(http, body, "usr_3"), AIM_MS, 1, "ms")
        one_figure = await measure(http, {"query": ONE_FIGURE})
        print_line(f"  one figure in MemQL: {one_figure:.1f} ms; all figures take {all_figures / one_figure:.1f}x")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--memories", type=int, default=100_000)
    parser.add_argument("--tenant", type=Path)
    arguments = parser.parse_args()
    configure_logging("json", "warning")
    with temporary_directory() as data:
        path = data / "tenants" / "default"
        if arguments.tenant:
            shutil.copytree(arguments.tenant, path)
        else:
            path.mkdir(parents=True)
            grow_tenant(path, arguments.memories)
        print_line(f"{add_use(path):,} memories, {LIMITS.search_count_rows:,} counts of searches:")
        asyncio.run(report(data))


if __name__ == "__main__":
    main()
