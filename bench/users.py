"""Benchmark what one user's search and erasure cost in tenants with few and with many users, and a small tenant.

    python -m bench.users [--users 100 1000] [--data DIRECTORY]

Each user has thirty messages of random words and an author's name of their own. There is no embedder, whose constant
cost would hide what grows. With `--data`, the tenants are created once, and each run uses copies of them.
"""

import argparse
import gc
import shutil
import statistics
import sys
import threading
import time
from collections import Counter
from pathlib import Path

import numpy as np

from bench.harness.measure import CLOCK, median_cpu_ms, print_line, random_text, report_ratio, temporary_directory
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.search.search import SearchSession, question_signals
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem, EventInput, RecordEvents
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

MESSAGES = 30
ERASURES = 5
KINDS = ("Memory", "Fact", "Insight", "Goal", "Task")
SEARCH_OPTIONS = ReadOptions(stores=("vectors", "texts"), session_position=0)
ADMIN = Principal("usr_admin", admin=True)


def user(number: int) -> Principal:
    return Principal(f"usr_{number}", is_end_user=True)


def open_tenant(path: Path) -> Tenant:
    tenant = Tenant.open("bench", path, Environment(CLOCK, Limits(memory_wait_ms=3_600_000), consolidate=True))
    assert isinstance(tenant, Tenant), tenant
    return tenant


def record_messages(tenant: Tenant, number: int, count: int, rng: np.random.Generator) -> None:
    author = "".join(chr(ord("a") + int(digit)) for digit in f"{number:05}").title()
    events = tuple(EventInput(content=random_text(rng, int(rng.integers(6, 30))), author=author) for _ in range(count))
    assert isinstance(tenant.write_sync(RecordEvents(stream="chat", events=events), user(number)), Receipt)


def wait_for_memories(tenant: Tenant) -> None:
    assert not isinstance(tenant.read_sync(lambda view: None, ADMIN, ReadOptions(wait_for_memories=True)), Refusal)


def create_tenant(path: Path, user_count: int) -> None:
    tenant, rng = open_tenant(path), np.random.default_rng(7)
    for number in range(user_count):
        record_messages(tenant, number, MESSAGES, rng)
    wait_for_memories(tenant)
    tenant.close()


def search_as(tenant: Tenant, principal: Principal, question: str) -> object:
    def read_hits(view: ReadView) -> object:
        ranking = SearchSession(view).search(question_signals(question), view.scope.visible_of_kinds(*KINDS))
        return view.items(ranking.dense_ids[:10])

    return tenant.read_sync(read_hits, principal, SEARCH_OPTIONS)


def measure_search_ms(tenant: Tenant, user_count: int) -> float:
    """Return the CPU time of a search. Each is of another user than the one before."""
    rng = np.random.default_rng(11)

    def search_once() -> None:
        hits = search_as(tenant, user(int(rng.integers(user_count))), random_text(rng, 6))
        assert not isinstance(hits, Refusal), hits

    return median_cpu_ms(search_once, 300)


class OtherUsers(threading.Thread):
    """Users who search, and who write a message before every tenth search, which then has to show it."""

    def __init__(self, tenant: Tenant, first_user: int, user_count: int) -> None:
        super().__init__()
        self._tenant, self._users = tenant, (first_user, user_count)
        self.is_done = threading.Event()
        self.milliseconds: list[float] = []
        self.refusals: Counter[str] = Counter()

    def run(self) -> None:
        rng = np.random.default_rng(13)
        while not self.is_done.wait(0.02):
            number = int(rng.integers(*self._users))
            if len(self.milliseconds) % 10 == 0:
                record_messages(self._tenant, number, 1, rng)
            start = time.perf_counter()
            hits = search_as(self._tenant, user(number), random_text(rng, 6))
            self.milliseconds.append(1e3 * (time.perf_counter() - start))
            if isinstance(hits, Refusal):
                self.refusals[hits.problems[0].code] += 1

    def report(self, name: str) -> None:
        self.is_done.set()
        self.join()
        median, p99, longest = np.percentile(self.milliseconds, [50, 99, 100])
        print_line(
            f"  {len(self.milliseconds):,} searches of others {name}: median {median:.0f}, p99 {p99:.0f}, "
            f"longest {longest:.0f} ms; refused: {dict(self.refusals) or 0}"
        )


def erase_and_purge(tenant: Tenant, number: int) -> tuple[float, float]:
    """Erase a user. Return the milliseconds until that is acknowledged, and until no file has the content."""
    start = time.perf_counter()
    receipt = tenant.write_sync(EraseItem(owner=user(number).id), ADMIN)
    acknowledged_ms = 1e3 * (time.perf_counter() - start)
    assert isinstance(receipt, Receipt), receipt
    while not tenant.wait_until_purged():
        pass
    return acknowledged_ms, 1e3 * (time.perf_counter() - start)


def measure_tenant(path: Path, user_count: int) -> tuple[float, float]:
    """Print the costs in one tenant. Return those of a search, and of an erasure until it is acknowledged."""
    print_line(f"{user_count:,} users")
    tenant = open_tenant(path)
    assert tenant.wait_for_stores(600)
    record_messages(tenant, user_count - 1, 1, np.random.default_rng(5))
    wait_for_memories(tenant)
    search_ms = measure_search_ms(tenant, user_count)
    print_line(f"  a user's search: {search_ms:.2f} ms of CPU")
    others = OtherUsers(tenant, ERASURES, user_count)
    others.start()
    time.sleep(3)
    others.report("before")
    others = OtherUsers(tenant, ERASURES, user_count)
    others.start()
    durations = [erase_and_purge(tenant, number) for number in range(ERASURES)]
    acknowledged_ms, purged_ms = (statistics.median(each) for each in zip(*durations, strict=True))
    print_line(f"  erasing a user: acknowledged after {acknowledged_ms:.0f} ms, purged after {purged_ms:,.0f} ms")
    others.report("meanwhile")
    tenant.close()
    return search_ms, acknowledged_ms


def measure_small_tenant(path: Path) -> None:
    create_tenant(path, 1)
    megabytes = sum(file.stat().st_size for file in path.rglob("*") if file.is_file()) / 1e6
    durations = []
    for _ in range(15):
        start = time.perf_counter()
        tenant = open_tenant(path)
        assert not isinstance(search_as(tenant, user(0), "word1 word2 word3"), Refusal)
        durations.append(1e3 * (time.perf_counter() - start))
        tenant.close()
    print_line(f"one user: {megabytes:.2f} MB; opened and searched in {statistics.median(durations):.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--users", type=int, nargs="*", default=[100, 1_000])
    parser.add_argument("--data", type=Path, help="directory in which the tenants are kept for later runs")
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    sys.setswitchinterval(0.001)  # likewise
    costs = {}
    with temporary_directory() as path:
        measure_small_tenant(path / "small")
        for count in options.users:
            original = (options.data or path) / f"{count}-users"
            if not original.exists():
                create_tenant(original, count)
            costs[count] = measure_tenant(shutil.copytree(original, path / f"copy-{count}"), count)
    for count in sorted(costs)[1:]:
        print_line(f"{count:,} users against {min(costs):,}")
        report_ratio("search", costs[count][0], costs[min(costs)][0], 1.3, "ms")
        report_ratio("erasure until it is acknowledged", costs[count][1], costs[min(costs)][1], 2, "ms")


if __name__ == "__main__":
    main()
