"""Simulate a cluster with faults.

    python -m tests.soak.simulate_cluster --seeds 2000 [--first 1] [--processes 2] [--control NAME] [--verbose]

With a control, one rule of the protocol is switched off, and the checks must fail.
"""

import argparse
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, as_completed
from functools import partial

from tests.cluster.simulator.controls import CONTROLS
from tests.cluster.simulator.simulation import simulate

SEEDS_TOGETHER = 50
"""Seeds that a process simulates before it reports."""
PROGRESS_SECONDS = 10


def run_seeds(seeds: range, control: str | None, *, is_verbose: bool) -> tuple[int, list[str]]:
    """Simulate these seeds. Return how many have failed, and the lines to print."""
    failures, lines = 0, []
    for seed in seeds:
        try:
            simulation = simulate(seed, control)
            if is_verbose:
                lines.append(f"seed {seed}: {simulation}")
        except Exception as error:
            failures += 1
            lines.append(f"seed {seed}: {type(error).__name__}: {error}")
    return failures, lines


def split_seeds(first: int, count: int) -> Iterator[range]:
    end = first + count
    for start in range(first, end, SEEDS_TOGETHER):
        yield range(start, min(start + SEEDS_TOGETHER, end))


def main() -> int:
    parser = argparse.ArgumentParser(description="Simulate a cluster with faults.")
    parser.add_argument("--first", type=int, default=1)
    parser.add_argument("--seeds", type=int, default=100)
    parser.add_argument("--processes", type=int, default=1)
    parser.add_argument("--control", choices=CONTROLS, help="switch off this rule of the protocol")
    parser.add_argument("--verbose", action="store_true")
    options = parser.parse_args()
    failures, completed, started_at = 0, 0, time.monotonic()
    next_report = started_at + PROGRESS_SECONDS
    run = partial(run_seeds, control=options.control, is_verbose=options.verbose)
    with ProcessPoolExecutor(options.processes) as executor:
        futures = {executor.submit(run, seeds): len(seeds) for seeds in split_seeds(options.first, options.seeds)}
        for future in as_completed(futures):
            new_failures, lines = future.result()
            failures, completed = failures + new_failures, completed + futures[future]
            for line in lines:
                print(line, flush=True)
            if time.monotonic() > next_report:
                print(f"{completed:,} of {options.seeds:,} seeds, {failures} failed", file=sys.stderr, flush=True)
                next_report = time.monotonic() + PROGRESS_SECONDS
    print(f"{options.seeds:,} seeds, {failures} failed, {time.monotonic() - started_at:.0f} s")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
