"""Measure what calls of tools cost the server, and whether a huge turn holds up another user.

    python -m bench.calls [--turns 300]

The same turns are recorded in a tenant that reads calls and in one that doesn't, so the difference is the cost of the
items alone. A result is JSON of about 1 kB. Linux only.
"""

import argparse
import json
import multiprocessing
import random
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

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


class Cost(NamedTuple):
    cpu_ms: float
    disk_bytes: float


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


def measure_turns(turn_count: int, call_count: int) -> tuple[Cost, Cost]:
    """Return the cost of a turn where calls aren't read, and where they are. The two servers take turns, so that other
    load on the machine slows both alike."""
    generator = random.Random(0)
    with temporary_directory() as directory:
        paths = directory / "unread", directory / "read"
        with open_database(paths[0], reads_calls=False) as unread, open_database(paths[1], reads_calls=True) as read:
            starts = {db: read_server_cpu_seconds(db) for db in (unread, read)}
            for number in range(turn_count):
                messages = create_turn(number, [create_result(generator) for _ in range(call_count)])
                for db in starts:
                    user = db.user(f"user{number % USERS}")
                    user.add(messages)
                    user.memories(limit=1)
            time.sleep(QUIET_SECONDS)
            seconds = [read_server_cpu_seconds(db) - start for db, start in starts.items()]

        sizes = [sum(file.stat().st_size for file in path.glob("tenants/**/*") if file.is_file()) for path in paths]
    costs = [Cost(1e3 * cpu / turn_count, size / turn_count) for cpu, size in zip(seconds, sizes, strict=True)]
    return costs[0], costs[1]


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


def record_turns(path: Path, name: str, results: Sequence[str]) -> None:
    """This runs in a process of its own, since a client that prepares megabytes would hold up the timed one."""
    with memql.open(path, timeout=600) as db:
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
    pool = ProcessPoolExecutor(1, multiprocessing.get_context("spawn"))
    with pool, temporary_directory() as path, open_database(path, reads_calls=True) as db:
        pool.submit(record_turns, path, "warm", []).result()
        usual = statistics.median(time_chat(db, lambda count: count == 30))
        print_line(f"another user's turn alone: {usual:.0f} ms")
        for name, results in loads.items():
            load = pool.submit(record_turns, path, name, results)
            durations = time_chat(db, lambda count: count > 0 and load.done())  # noqa: B023
            load.result()
            median = statistics.median(durations)
            print_line(f"  beside {name}: {median / usual:.1f}x, and at most {max(durations):.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--turns", type=int, default=300)
    turn_count = parser.parse_args().turns

    plain, ready = measure_turns(turn_count, 0)
    unread, read = measure_turns(turn_count, CALLS_PER_TURN)

    report_ratio("a turn without calls, where they are read", ready.cpu_ms, plain.cpu_ms, MAX_RATIO, "ms")
    for name, more, less in (("the two events of a call", unread, plain), ("its item", read, unread)):
        cpu_ms = (more.cpu_ms - less.cpu_ms) / CALLS_PER_TURN
        kilobytes = (more.disk_bytes - less.disk_bytes) / CALLS_PER_TURN / 1e3
        print_line(f"  {name}: {cpu_ms:.2f} ms of CPU, {kilobytes:.1f} kB of disk")
    measure_neighbour()


if __name__ == "__main__":
    main()
