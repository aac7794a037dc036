"""Measure what the Python client and the hook add: to the start of a program, to a call, and to a prompt.

    python -m bench.client [--runs 5] [--only-open]

Each line has the median wall time, and that of the least that could do the same. The server uses the models that are
installed.
"""

import argparse
import fcntl
import http.client
import json
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from urllib.parse import urlsplit

import memql
from bench.harness.measure import print_line, temporary_directory
from memql.client import Database, operations

CALLS_PER_RUN = 100
LINGER_SECONDS = 3
"""Long enough for the next program to begin."""
FIRST_ANSWER = """
import time, memql
start = time.perf_counter()
with memql.open({path!r}, settings={settings}, linger={linger}) as db:
    opened = time.perf_counter()
    if {is_new}:
        db.user("ann").add("I am allergic to peanuts.")
    assert "peanuts" in str(db.user("ann").context("What should I cook?"))
    answered = time.perf_counter()
print(opened - start, answered - start, time.perf_counter() - answered)
"""


def compare(
    name: str, function: Callable[[], object], baseline_name: str, baseline: Callable[[], object], runs: int
) -> None:
    """Run both in turn, so that the noise of the machine meets both."""
    seconds: tuple[list[float], list[float]] = ([], [])
    for _ in range(runs):
        for times, each in zip(seconds, (function, baseline), strict=True):
            start = time.perf_counter()
            each()
            times.append(time.perf_counter() - start)
    measured, least = (statistics.median(times) * 1000 for times in seconds)
    difference = f"+{measured - least:.1f} ms, {measured / least:.2f}x"
    print_line(f"{name}: {measured:.1f} ms; {baseline_name}: {least:.1f} ms; {difference}")


def run_python(*arguments: str, text: str = "") -> str:
    return subprocess.run([sys.executable, *arguments], input=text, capture_output=True, text=True, check=True).stdout


def measure_import(runs: int) -> None:
    # With the client alone there are no rich and click, which httpx imports if it can.
    alone = "import sys; sys.modules['httpx._main'] = None; "
    for name, prefix in (("client alone", alone), ("full package", "")):
        code = f"{prefix}import memql; memql.open"
        compare(
            f"import, {name}", lambda code=code: run_python("-c", code), "Python", lambda: run_python("-c", ""), runs
        )


def measure_open(name: str, settings: dict[str, str], runs: int) -> None:
    """Run a program that adds a message to a new directory and asks for a context, then one that only asks, and then
    that one again while the server of an earlier program lingers."""
    new, existing, lingering = [], [], []
    for _ in range(runs):
        with temporary_directory() as path:
            new.append(time_program(path, settings, is_new=True))
            existing.append(time_program(path, settings))

            time_program(path, settings, linger=LINGER_SECONDS)
            lingering.append(time_program(path, settings))
            wait_for_end_of_server(path)

    cases = {"new directory": new, "existing directory": existing, "second script with linger": lingering}
    for case, rows in cases.items():
        opened, answered, closed = map(statistics.median, zip(*rows, strict=True))
        times = f"{opened:.2f} s; to the first context {answered:.2f} s; close {closed:.2f} s"
        print_line(f"open, {name}, {case}: {times}")


def time_program(path: Path, settings: dict[str, str], *, is_new: bool = False, linger: float = 0) -> list[float]:
    """Return the seconds until the directory is open and until the first context, and those that closing takes."""
    program = FIRST_ANSWER.format(path=str(path), settings=settings, is_new=is_new, linger=linger)
    return [float(each) for each in run_python("-c", program).split()]


def wait_for_end_of_server(path: Path) -> None:
    """Wait until the server has released the directory, so that its end doesn't slow down the next run."""
    with (path / "lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)


def measure_calls(db: Database, runs: int) -> None:
    ann = db.user("ann", "Ann")
    ann.add([f"Note {number}: the kiln was fired to cone {number % 10}." for number in range(200)])
    ann.search("kiln")
    connection = http.client.HTTPConnection(urlsplit(db.url).netloc)
    key = (db.path / "admin.key").read_text().strip()
    headers = {"content-type": "application/json", "authorization": f"Bearer {key}", "x-memql-principal": "ann"}

    def post(text: str, variables: object) -> object:
        connection.request("POST", "/graphql", json.dumps({"query": text, "variables": variables}).encode(), headers)
        return json.loads(connection.getresponse().read())["data"]

    memory = ann.remember("Prefers aisle seats")
    for name, call, document, variables in (
        ("get", lambda: ann.get(memory.id), operations.ITEM, {"id": memory.id}),
        ("search", lambda: ann.search("kiln"), operations.SEARCH, {"input": {"text": "kiln"}, "first": 10}),
    ):
        baseline = lambda document=document, variables=variables: post(document.text, variables)  # noqa: E731
        compare(name, call, "the same request by http.client", baseline, runs * CALLS_PER_RUN)
    connection.close()


def measure_hook(db: Database, runs: int) -> None:
    event = json.dumps({"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "How hot was the kiln?"})

    def run_hook() -> None:
        output = run_python(
            "-m", "memql.adapters.coding_agents", f"--data={db.path}", "--as=ann", "--project=p", text=event
        )
        assert "systemMessage" not in output, output

    compare("hook before a prompt", run_hook, "Python", lambda: run_python("-c", ""), runs * 2)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--only-open", action="store_true", help="measure only `open`, with the models")
    options = parser.parse_args()
    runs = options.runs
    measure_open("with models", {}, runs)
    if options.only_open:
        return
    measure_open("without", {"embedder": "none", "fact_extractor": "rules"}, runs)
    measure_import(runs)
    with memql.open() as db:
        measure_calls(db, runs)
        measure_hook(db, runs)


if __name__ == "__main__":
    main()
