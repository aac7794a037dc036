"""Measure how soon a knowledge base of real size answers, and what it costs, beside a plain text index.

    python -m bench.manuals CHECKOUT [--guides few|asked|all] [--half tuning|held-out] [--no-rest] [--chat]

CHECKOUT is a clone of github.com/siagholami/aws-documentation. The guides are three (8 MB), the fourteen that have a
question (21 MB), or all (162 MB). The questions are asked when `memql import --sync` returns, and again when all
vectors, entities and facts are there. CPU time is that of the server and the command together. Linux only.
"""

import argparse
import json
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path

import memql
from bench.harness.measure import print_line, temporary_directory
from bench.harness.turns import read_server_cpu_seconds
from bench.manuals.baseline import PlainIndex
from bench.manuals.guides import (
    HALVES,
    SELECTIONS,
    Question,
    choose_guides,
    copy_pages,
    read_questions,
    remove_markup,
)
from bench.passages import has_evidence
from memql.client import Database

MAX_TOKENS = 1_000
_TURN_SECONDS = 0.5
_USUAL_TURNS = 20
_TURNS_OF_A_USER = 10
_REST_SECONDS, _REST_LOAD = 20, 0.05
"""The server is at rest once it has used less than this share of a processor for so long."""
_SYNCED_CODES = (0, 4)
"""The second says that some files were refused."""


def measure_megabytes(folder: Path) -> float:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 1e6


def describe_answers(questions: Sequence[Question], write_context: Callable[[str], str]) -> str:
    answer_count = 0
    milliseconds = []
    for question in questions:
        start = time.perf_counter()
        context = write_context(question.text)
        milliseconds.append(1e3 * (time.perf_counter() - start))
        answer_count += has_evidence(remove_markup(context), [question.evidence])
    return f"answers {answer_count / len(questions):.2f}, a context {statistics.median(milliseconds):.0f} ms"


def measure_baseline(folder: Path, questions: Sequence[Question]) -> float:
    """Print the figures of the plain index, and return the CPU seconds that embedding its chunks would take."""
    size = measure_megabytes(folder)
    with temporary_directory() as directory:
        start = time.process_time()
        index = PlainIndex(folder, directory / "index")
        seconds = time.process_time() - start

        answers = describe_answers(questions, index.write_context)
        disk = measure_megabytes(directory) / size
        print_line(f"plain index: {seconds / size:.2f} s of CPU a MB, {answers}, disk {disk:.1f}x the text")

        embedding_seconds = index.estimate_embedding_seconds()
        print_line(f"embedding its chunks once: {embedding_seconds / size:.1f} s of CPU a MB")
    return embedding_seconds


def sync(db: Database, folder: Path) -> float:
    """Return the seconds that the command takes."""
    assert db.path
    command = [sys.executable, "-m", "memql", "import", "--sync", str(folder), "--domain", "organization"]
    environment = {**os.environ, "MEMQL_KEY": (db.path / "admin.key").read_text().strip()}

    start = time.perf_counter()
    result = subprocess.run([*command, "--url", db.url], env=environment, capture_output=True, text=True, check=False)
    if result.returncode not in _SYNCED_CODES:
        sys.exit(f"The sync has failed:\n{result.stderr[-2_000:]}")
    return time.perf_counter() - start


def read_cpu_seconds(db: Database) -> float:
    """Return the CPU time of the server, and of the commands that have ended."""
    times = os.times()
    return read_server_cpu_seconds(db) + times.children_user + times.children_system


def read_peak_megabytes(db: Database) -> float:
    assert db.path
    pid = json.loads((db.path / "lock").read_text())["pid"]
    (kilobytes,) = re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(kilobytes) / 1e3


def wait_for_rest(db: Database) -> None:
    while True:
        start = read_cpu_seconds(db)
        time.sleep(_REST_SECONDS)
        if read_cpu_seconds(db) - start < _REST_LOAD * _REST_SECONDS:
            return


def measure_memql(folder: Path, questions: Sequence[Question], embedding_seconds: float, *, has_rest: bool) -> None:
    size = measure_megabytes(folder)
    with temporary_directory() as directory:
        with memql.open(directory, timeout=600) as db:
            user = db.user("user")
            start = read_cpu_seconds(db)

            def report(stage: str) -> None:
                seconds = read_cpu_seconds(db) - start
                cpu = f"{seconds / size:.2f} s of CPU a MB = {seconds / embedding_seconds:.2f}x the embedding"
                answers = describe_answers(questions, lambda text: user.context(text, max_tokens=MAX_TOKENS).text)
                print_line(f"MemQL {stage}: {cpu}, {answers}")

            first_seconds = sync(db, folder)
            report(f"when the sync returns, after {first_seconds:.0f} s")
            if has_rest:
                wait_for_rest(db)
                report("at rest")

            second_seconds = sync(db, folder)
            print_line(f"a second sync: {second_seconds:.1f} s = {second_seconds / first_seconds:.3f}x the first")
            print_line(f"the server's peak memory: {read_peak_megabytes(db):,.0f} MB")
        print_line(f"disk: {measure_megabytes(directory) / size:.1f}x the text")


def measure_chat(folder: Path) -> None:
    """Print how long the contexts of a user's chat take before a sync, during it, and during the work that follows."""
    with temporary_directory() as directory, memql.open(directory, timeout=600) as db, ThreadPoolExecutor(1) as pool:
        numbers = count()

        def time_turn() -> float:
            number = next(numbers)
            # One user's history would grow from stage to stage, which slows her contexts without any sync.
            user = db.user(f"user{number // _TURNS_OF_A_USER}")
            text = f"I have planted {number} tomatoes in my garden. When should I water them?"
            start = time.perf_counter()
            user.context(text, max_tokens=MAX_TOKENS)
            milliseconds = 1e3 * (time.perf_counter() - start)
            user.add([{"role": "user", "content": text}, {"role": "assistant", "content": "In the morning."}])
            time.sleep(_TURN_SECONDS)
            return milliseconds

        def time_turns(goes_on: Callable[[], bool]) -> float:
            times = [time_turn()]
            while goes_on():
                times.append(time_turn())
            return statistics.median(times)

        def read_progress(name: str) -> bool:
            return bool(db.graphql(f"{{ documentProgress {{ {name} }} }}")["documentProgress"][name])

        before = statistics.median([time_turn() for _ in range(2 * _USUAL_TURNS)][_USUAL_TURNS:])
        syncing = pool.submit(sync, db, folder)
        stages = {"the sync": time_turns(lambda: not syncing.done())}
        syncing.result()
        stages["the embedding"] = time_turns(lambda: read_progress("sectionsWithoutVectors"))
        stages["the reading"] = time_turns(lambda: read_progress("unreadSections"))
        after = statistics.median(time_turn() for _ in range(_USUAL_TURNS))

    print_line(f"a chat's context: {before:.0f} ms before the sync, and {after:.0f} ms at rest")
    for name, milliseconds in stages.items():
        print_line(
            f"beside {name}: {milliseconds:.0f} ms = {milliseconds / before:.1f}x and {milliseconds / after:.1f}x"
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checkout", type=Path)
    parser.add_argument("--guides", choices=SELECTIONS, default=SELECTIONS[0])
    parser.add_argument("--half", choices=HALVES, default=HALVES[0])
    parser.add_argument("--no-rest", action="store_true", help="stop when the sync has returned")
    parser.add_argument("--chat", action="store_true", help="instead, time a user's contexts beside the sync")
    options = parser.parse_args()

    guides = choose_guides(options.checkout, options.guides)
    questions = list(read_questions(options.checkout, guides, options.half))
    with temporary_directory() as folder:
        copy_pages(options.checkout, guides, folder)
        print_line(f"{len(guides)} guides with {measure_megabytes(folder):.1f} MB, and {len(questions)} questions")

        if options.chat:
            measure_chat(folder)
            return

        embedding_seconds = measure_baseline(folder, questions)
        measure_memql(folder, questions, embedding_seconds, has_rest=not options.no_rest)


if __name__ == "__main__":
    main()
