"""Measure what the Python client and the hook add: to the start of a program, to a call, and to a prompt.

    python -m bench.client [--runs 5]

Each line has the median wall time, and that of the least that could do the same. The server uses the models that are
installed.
"""

import argparse
import http.client
import json
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from urllib.parse import urlsplit

import memql
from bench.harness.measure import print_line
from memql.client import Database, operations

CALLS_PER_RUN = 100
FIRST_ANSWER = """
import time, memql
start = time.perf_counter()
with memql.open(settings={settings}) as db:
    opened = time.perf_counter()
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


def measure_start(runs: int) -> None:
    # With the client alone there are no rich and click, which httpx imports if it can.
    alone = "import sys; sys.modules['httpx._main'] = None; "
    for name, prefix in (("client alone", alone), ("full package", "")):
        code = f"{prefix}import memql; memql.open"
        compare(
            f"import, {name}", lambda code=code: run_python("-c", code), "Python", lambda: run_python("-c", ""), runs
        )
    for name, settings in (("with models", {}), ("without", {"embedder": "none", "fact_extractor": "rules"})):
        results = [map(float, run_python("-c", FIRST_ANSWER.format(settings=settings)).split()) for _ in range(runs)]
        opened, answered, closed = map(statistics.median, zip(*results, strict=True))
        print_line(f"open, {name}: {opened:.2f} s; to the first answer {answered:.2f} s; close {closed:.2f} s")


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
    runs = parser.parse_args().runs
    measure_start(runs)
    with memql.open() as db:
        measure_calls(db, runs)
        measure_hook(db, runs)


if __name__ == "__main__":
    main()
