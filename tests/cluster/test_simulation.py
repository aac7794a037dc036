"""A simulated cluster keeps its promises, whatever fails. `python -m tests.soak.simulate_cluster` runs more seeds."""

import re
from itertools import chain

import pytest

from tests.cluster.simulator.checked_etcd import Violation
from tests.cluster.simulator.controls import CONTROLS
from tests.cluster.simulator.simulation import simulate
from tests.harness.example_counts import list_seeds

SEEDS = 200
"""Each control below breaks a promise with its own seed, or within these. A seed takes a third of a second."""
STALE_READ = "a read at .* shows position"
LOST_WRITE = "was acknowledged at"
EXPECTED_VIOLATIONS = {
    "no-owner-condition": (2, "does not own the tenant"),
    "trim-while-unresolved": (7, "lacks a part"),
    "no-position-condition": (2, "a position of the log was written twice"),
    "no-trim-conditions": (134, LOST_WRITE),
    "key-deleted-too-early": (4, "the manifest lacks the key"),
    "old-keys-remain": (5, "are erased, and in etcd"),
    "old-replicas-remain": (4, "erased content is not removed"),
    "no-read-guard": (28, STALE_READ),
    "guard-from-response": (209, STALE_READ),
    "retry-at-new-position": (86, "written more than once"),
    "acknowledge-before-log": (92, LOST_WRITE),
    "journal-before-log": (2, "differs from the log"),
    "owner-reads-after-handover": (48, STALE_READ),
    "replicas-of-any-age": (1, STALE_READ),
    "owner-skips-tail": (6, STALE_READ),
}
"""For each control, a seed to try first, and the violation that its rule prevents."""


@pytest.mark.parametrize("seed", list_seeds(SEEDS))
@pytest.mark.slow
def test_simulated_cluster_keeps_its_promises(seed: int) -> None:
    """No acknowledged write is lost, none is applied twice, and no read is older than an acknowledged write."""
    simulate(seed)


def test_seed_determines_the_simulation() -> None:
    assert str(simulate(3)) == str(simulate(3))


@pytest.mark.parametrize("control", CONTROLS)
@pytest.mark.slow
def test_checks_notice_every_broken_rule(control: str) -> None:
    """Without one of its rules, the cluster must break the promise that the rule is for within the seeds, or the
    simulation proves little."""
    first_seed, expected = EXPECTED_VIOLATIONS[control]
    other_failures = set()
    for seed in chain([first_seed], range(1, SEEDS)):
        try:
            simulate(seed, control)
        except Exception as error:
            if isinstance(error, Violation) and re.search(expected, str(error)):
                return
            other_failures.add(f"{type(error).__name__}: {error}")  # It ended the run before the check could notice.
    pytest.fail("\n".join([f"no seed ends in `{expected}`; other failures:", *sorted(other_failures)]))
