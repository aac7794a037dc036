"""Measure how long another user's writes wait while a large document is put, changed and removed.

    python -m bench.large_document [--sections 5000]

The server has the default models. The other user remembers a sentence ten times a second; the longest of these calls
is compared with their median on the idle server. Each step begins while the one before is still being consolidated.
"""

import argparse
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import memql
from memql.client import User


def create_manual(count: int, days: int) -> str:
    rules = (
        f"## Rule {number}\n\nArticle {number} can be returned to Ghent within {days} days." for number in range(count)
    )
    return "\n\n".join(["# Manual", *rules])


def time_writes(user: User, work: Callable[[], object]) -> list[float]:
    """Return the seconds of each write that a user makes while `work` runs."""
    times: list[float] = []
    with ThreadPoolExecutor(1) as executor:
        future = executor.submit(work)
        while not (times and future.done()):
            started_at = time.perf_counter()
            user.remember(f"The meter shows {started_at}.")
            times.append(time.perf_counter() - started_at)
            time.sleep(0.1)
        future.result()
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--sections", type=int, default=5_000)
    count = parser.parse_args().sections
    with memql.open(timeout=600) as db:
        ann, bob = db.user("ann"), db.user("bob")
        bob.add("I live in Porto.")
        bob.facts()  # The models are loaded.
        idle = statistics.median(time_writes(bob, lambda: time.sleep(2)))
        steps: dict[str, Callable[[], object]] = {
            "first version": lambda: ann.put_document("manual", create_manual(count, 30)),
            "one section changed": lambda: ann.put_document("manual", create_manual(count, 30) + " Or later."),
            "moved": lambda: ann.put_document("manual", create_manual(count, 30), source="shop/manual.md"),
            "all sections changed": lambda: ann.put_document("manual", create_manual(count, 14)),
            "removed": lambda: ann.remove_document("manual"),
        }
        for name, work in steps.items():
            started_at = time.perf_counter()
            longest = max(time_writes(bob, work))
            seconds = time.perf_counter() - started_at
            print(
                f"{name}: {seconds:.1f} s; longest other write {longest:.2f} s, {longest / idle:.0f} times an idle one"
            )


if __name__ == "__main__":
    main()
