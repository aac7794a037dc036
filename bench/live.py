"""Benchmark the cost of live queries for each commit: for commits that do not affect them, and for commits that do.

    python -m bench.live [--queries 50] [--commits 400]

Prints CPU microseconds per commit: for the write alone, for all live queries in addition, and for each of them.
"""

import argparse
import asyncio
import tempfile
import time
from collections.abc import Callable
from contextlib import aclosing
from pathlib import Path

from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AddTask, Command, Principal, Relate, Remember, ReviseItem, SetGoal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant

ME = Principal("usr_me")
QUERY = "LIVE MATCH (t:Task {status: 'open'})-[:PART_OF]->(g:Goal {id: $goal}) RETURN t.id, t.title"


async def measure_commits(tenant: Tenant, commits: int, command: Callable[[int], Command]) -> float:
    """Return the CPU microseconds per commit, including all work that it causes."""
    start_time = time.process_time()
    for n in range(commits):
        assert isinstance(await asyncio.to_thread(tenant.write_sync, command(n), ME), Receipt)
    await asyncio.to_thread(wait_until_idle, tenant)
    return (time.process_time() - start_time) / commits * 1e6


def wait_until_idle(tenant: Tenant) -> None:
    """Wait until every store and every live query has processed the whole journal."""
    assert tenant.wait_for_stores(60)
    while tenant.live_queries.subscriber_count and not tenant.live_queries.is_idle:
        time.sleep(0.01)


async def subscribe(tenant: Tenant, goal: str, deliveries: list[str], first_delivery: asyncio.Semaphore) -> None:
    async with aclosing(tenant.live_queries.listen(QUERY, {"goal": goal}, ME)) as live:
        async for _ in live:
            if goal not in deliveries:
                first_delivery.release()
            deliveries.append(goal)


def write_command(tenant: Tenant, command: Command) -> str:
    """Write a command that must succeed, and return the id of its item or relation."""
    receipt = tenant.write_sync(command, ME)
    assert isinstance(receipt, Receipt)
    return receipt.ids[0]


async def run_benchmark(query_count: int, commit_count: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        tenant = Tenant.open("t", Path(folder) / "t", Environment(SystemClock(), Limits()))
        assert isinstance(tenant, Tenant)
        goals = [write_command(tenant, SetGoal(title=f"goal {n}")) for n in range(query_count)]
        for goal in goals:
            for n in range(20):
                task = write_command(tenant, AddTask(title=f"task {n}"))
                write_command(tenant, Relate(source=task, kind="PART_OF", target=goal))
        assert await asyncio.to_thread(tenant.wait_for_stores, 60)
        commands_by_name: dict[str, Callable[[int], Command]] = {
            "new memory, read by no query": lambda n: Remember(text=f"note {n}"),
            "new description of a goal, read by no query": lambda n: ReviseItem(
                id=goals[0], set={"description": f"{n}"}
            ),
            "new title of a task, read by one query": lambda n: ReviseItem(id=task, set={"title": f"{n}"}),
        }
        baseline = {
            name: await measure_commits(tenant, commit_count, command) for name, command in commands_by_name.items()
        }
        deliveries: list[str] = []
        first_delivery = asyncio.Semaphore(0)
        subscriptions = [asyncio.create_task(subscribe(tenant, goal, deliveries, first_delivery)) for goal in goals]
        for _ in goals:
            await first_delivery.acquire()
        print(f"{query_count} live queries, {commit_count} sequential commits; CPU in µs per commit")
        for name, command in commands_by_name.items():
            cost = await measure_commits(tenant, commit_count, command)
            live_cost = cost - baseline[name]
            print(
                f"  {name:45} {baseline[name]:8.0f} without live queries, {live_cost:8.0f} for live queries, "
                f"{live_cost / query_count:6.1f} for each of them"
            )
        print(f"  {len(deliveries)} messages delivered")
        await asyncio.to_thread(tenant.close)
        await asyncio.gather(*subscriptions)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--queries", type=int, default=50)
    parser.add_argument("--commits", type=int, default=400)
    options = parser.parse_args()
    asyncio.run(run_benchmark(options.queries, options.commits))
