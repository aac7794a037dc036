"""Measure what calls of tools cost the server, and whether a huge turn holds up another user.

    python -m bench.calls [--turns 300]

The same turns are recorded in a tenant that reads calls and in one that doesn't, so the difference is the cost of the
items alone. A result is JSON of about 1 kB. Linux only.
"""

import argparse
import json
import random
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import memql
from bench.harness.measure import print_line, report_ratio, temporary_directory
from bench.harness.turns import read_server_cpu_seconds
from memql.client import Database

Messages = list[dict[str, Any]]

USERS, CALLS_PER_TURN, MANY_CALLS = 30, 10, 500
WORDS = ("kettle", "lamp", "parcel", "depot", "invoice", "refund", "courier", "window", "basket", "ladder")
MAX_RATIO = 1.1
QUIET_SECONDS = 2.0
"""The stores apply their last records within this time."""


def create_turn(number: int, results: Sequence[str]) -> Messages:
    messages: Messages = [{"role": "user", "content": f"Where is my {WORDS[number % len(WORDS)]} from order {number}?"}]
    for index, result in enumerate(results):
        id_ = f"call-{number}-{index}"
        function = {"name": "get_order", "arguments": json.dumps({"order_id": f"A-{number}-{index}"})}
        messages.append({"role": "assistant", "tool_calls": [{"id": id_, "type": "function", "function": function}]})
        messages.append({"role": "tool", "tool_call_id": id_, "content": result})
    return [*messages, {"role": "assistant", "content": f"Order {number} is on its way."}]


def create_result(generator: random.Random) -> str:
    lines = [
        {
            "item_id": f"I-{generator.randrange(10**6)}",
            "name": " ".join(generator.choices(WORDS, k=3)),
            "price": generator.randrange(10**4) / 100,
            "status": generator.choice(["shipped", "packed", "returned"]),
        }
        for _ in range(10)
    ]
    return json.dumps({"customer": f"C-{generator.randrange(10**6)}", "items": lines})


@contextmanager
def open_database(path: Path, *, reads_calls: bool) -> Iterator[Database]:
    with memql.open(path, timeout=600) as db:
        configure = "mutation ($on: Boolean) { configureTenant(input: {readCalls: $on}) { __typename } }"
        db.graphql(configure, {"on": reads_calls})
        db.user("first").add("I would like to load the models.")
        db.user("first").context("What would I like?")
        yield db


def measure_turns(turn_count: int, call_count: int, *, reads_calls: bool) -> tuple[float, float]:
    """Return the server's CPU time in milliseconds, and the bytes on its disk, for each turn."""
    generator = random.Random(0)
    with temporary_directory() as path:
        with open_database(path, reads_calls=reads_calls) as db:
            start = read_server_cpu_seconds(db)
            for number in range(turn_count):
                user = db.user(f"user{number % USERS}")
                user.add(create_turn(number, [create_result(generator) for _ in range(call_count)]))
                user.memories(limit=1)
            time.sleep(QUIET_SECONDS)
            seconds = read_server_cpu_seconds(db) - start
        size = sum(file.stat().st_size for file in (path / "tenants").rglob("*") if file.is_file())
    return 1e3 * seconds / turn_count, size / turn_count


def time_chat(db: Database, is_over: Callable[[int], bool]) -> list[float]:
    """Return the milliseconds of each turn of a user who chats until `is_over` says so for their number."""
    user = db.user("chatter")
    durations: list[float] = []
    while not is_over(len(durations)):
        start = time.perf_counter()
        user.add(create_turn(time.monotonic_ns() % 10**6, []))
        user.context("Where is my parcel?")
        durations.append(1e3 * (time.perf_counter() - start))
    return durations


def record_turns(db: Database, name: str, results: Sequence[str]) -> None:
    for number in range(5):
        db.user(name).add(create_turn(number, results), conversation=str(number))
        db.user(name).memories(limit=1)


def measure_neighbour() -> None:
    generator = random.Random(0)
    loads = {
        "a result of 5 MB": [json.dumps([create_result(generator) for _ in range(4_500)])],
        "1 MB of binary output": [generator.randbytes(10**6).decode(errors="replace")],
        f"{MANY_CALLS} calls": [create_result(generator) for _ in range(MANY_CALLS)],
    }
    with temporary_directory() as path, open_database(path, reads_calls=True) as db, ThreadPoolExecutor(1) as pool:
        usual = statistics.median(time_chat(db, lambda count: count == 30))
        print_line(f"another user's turn alone: {usual:.0f} ms")
        for name, results in loads.items():
            load = pool.submit(record_turns, db, name, results)
            durations = time_chat(db, lambda count: count > 0 and load.done())  # noqa: B023
            load.result()
            median = statistics.median(durations)
            print_line(f"  beside {name}: {median / usual:.1f}x, and at most {max(durations):.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--turns", type=int, default=300)
    turn_count = parser.parse_args().turns

    plain_cpu, plain_bytes = measure_turns(turn_count, 0, reads_calls=False)
    ready_cpu, _ = measure_turns(turn_count, 0, reads_calls=True)
    unread_cpu, unread_bytes = measure_turns(turn_count, CALLS_PER_TURN, reads_calls=False)
    read_cpu, read_bytes = measure_turns(turn_count, CALLS_PER_TURN, reads_calls=True)

    report_ratio("a turn without calls, where they are read", ready_cpu, plain_cpu, MAX_RATIO, "ms")
    for name, cpu, size in (
        ("the two events of a call", unread_cpu - plain_cpu, unread_bytes - plain_bytes),
        ("its item", read_cpu - unread_cpu, read_bytes - unread_bytes),
    ):
        print_line(f"  {name}: {cpu / CALLS_PER_TURN:.2f} ms of CPU, {size / CALLS_PER_TURN / 1e3:.1f} kB of disk")
    measure_neighbour()


if __name__ == "__main__":
    main()
