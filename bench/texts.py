"""Measure the extraction of times and facts from texts: how many are right, and what a sentence costs.

    python -m bench.texts [--all]

The sentences and the expected results are those of the tests, model-written and model-labelled. The conversations of
`facts_held_out.txt` were written after the rules, and those of `facts_traps.txt` have many sentences that only look
like facts. With --all, every error is listed.
"""

import argparse
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

from bench.harness.measure import print_line
from engine.text.facts import extract_facts
from engine.text.time_expressions import find_time_expressions
from tests.harness.text_cases import FACT_FILES, TEXTS, Scores, read_conversations, read_time_cases, score_facts

ROUNDS = 5


def score_times() -> Scores:
    scores = Scores()
    for case in read_time_cases():
        scores.add(case.text, list(map(str, case.times)), list(map(str, case.find_times())))
    return scores


def measure_median(function: Callable[..., Any], arguments: Sequence[Sequence[Any]]) -> float:
    """Return the CPU time of a call in microseconds, as the median over the arguments of the best of some rounds."""
    seconds = []
    for each in arguments:
        rounds = []
        for _ in range(ROUNDS):
            start = time.process_time_ns()
            function(*each)
            rounds.append(time.process_time_ns() - start)
        seconds.append(min(rounds) / 1e3)
    return statistics.median(seconds)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--all", action="store_true", help="list every error")
    show_errors = parser.parse_args().all
    results = {"time expressions": score_times()}
    results |= {name: score_facts(name) for name in FACT_FILES}
    for name, scores in results.items():
        print_line(f"{name:20} {scores if show_errors else str(scores).splitlines()[0]}")
    cases = [(case.text, case.moment) for case in read_time_cases()]
    speeches = [(message.speech,) for messages in read_conversations(TEXTS / "facts.txt") for message in messages]
    print_line(f"times of a sentence  {measure_median(find_time_expressions, cases):.0f} µs")
    print_line(f"facts of a sentence  {measure_median(extract_facts, speeches):.0f} µs")
    return 0


if __name__ == "__main__":
    sys.exit(main())
