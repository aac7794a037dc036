"""Run Schemathesis on tenants with little data, for `fuzz_graphql` and `fuzz_rest`.

Each round has a new tenant on one server with the default embedder and parser. The hooks of the fuzzers run in the
process of Schemathesis, and learn of the round from its environment.
"""

import itertools
import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.harness.little_data.states import (
    LittleTenant,
    State,
    find_logged_failures,
    open_server,
    open_state,
    read_log,
)
from tests.harness.repository import ROOT

CALLERS: list[dict[str, str]] = json.loads(os.environ.get("FUZZED_CALLERS", "[]"))
"""The headers of each caller of the round; none outside of a round."""
IDS = os.environ.get("FUZZED_IDS", "").split()

_EXAMPLES_PER_PASS = 10
"""Schemathesis repeats its pass over the operations until the time is over."""
_OUTCOMES_FILE = "outcomes.txt"
_caller_turns = itertools.cycle(CALLERS)


@dataclass(frozen=True)
class Round:
    """`list_arguments` returns the schema and the options for Schemathesis, and may write files into a folder. A round
    that `writes` leaves its state, and has no administrator, who could delete the tenant or add webhooks."""

    name: str
    state: State
    list_arguments: Callable[[LittleTenant, Path], list[str]]
    writes: bool = False


def next_headers() -> dict[str, str]:
    return dict(next(_caller_turns))


def count_outcome(outcome: str) -> None:
    """Note how a request of a round has ended."""
    if CALLERS:
        with Path(_OUTCOMES_FILE).open("a") as file:
            file.write(f"{outcome}\n")


def run_rounds(
    rounds: Sequence[Round], hooks: str, minutes: float, seed: int, settings: dict[str, object] | None = None
) -> bool:
    """Divide the `minutes` among the rounds, and print what each finds. Return whether all have passed."""
    seconds = max(1, round(minutes * 60 / len(rounds)))
    has_passed = True
    with open_server(settings) as server:
        for number, round_ in enumerate(rounds):
            log_start = len(read_log(server))
            with open_state(server, round_.state) as tenant:
                process, outcomes = _run_round(round_, tenant, hooks, seconds, seed + number)

            failures = find_logged_failures(read_log(server)[log_start:])
            print(
                f"{round_.name}, {round_.state}: {outcomes.total()} requests, {dict(outcomes.most_common())}",
                flush=True,
            )
            if process.returncode or failures or not outcomes:
                print(process.stdout, process.stderr, *failures, sep="\n", flush=True)
                has_passed = False
    return has_passed


def _run_round(
    round_: Round, tenant: LittleTenant, hooks: str, seconds: int, seed: int
) -> tuple[subprocess.CompletedProcess[str], Counter[str]]:
    callers = [each for each in tenant.callers if not (round_.writes and each.name == "administrator")]
    variables = {
        "SCHEMATHESIS_HOOKS": hooks,
        "FUZZED_CALLERS": json.dumps([tenant.headers_of(caller) for caller in callers]),
        "FUZZED_IDS": " ".join(tenant.ids),
        "PYTHONPATH": str(ROOT),
    }
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        command = [
            sys.executable, "-m", "schemathesis.cli", "run", *round_.list_arguments(tenant, folder),
            "--seed", str(seed), "--max-time", str(seconds), "--max-examples", str(_EXAMPLES_PER_PASS), "--no-shrink",
            "--continue-on-failure", "--phases", "fuzzing", "--no-color", "--suppress-health-check", "all",
            "--generation-database", "none", "--request-timeout", "60",
        ]  # fmt: skip
        (folder / _OUTCOMES_FILE).touch()
        process = subprocess.run(
            command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=False
        )
        return process, Counter((folder / _OUTCOMES_FILE).read_text().splitlines())
