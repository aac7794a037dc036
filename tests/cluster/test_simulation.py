"""A simulated cluster keeps its promises, whatever fails. `python -m tests.soak.simulate_cluster` runs more seeds."""

from itertools import chain

import pytest

from tests.cluster.simulator.controls import CONTROLS
from tests.cluster.simulator.simulation import simulate

SEEDS = 2_000
NOTICING_SEEDS = {"guard-from-response": 123}
"""Seeds to try first, where many others notice nothing."""


@pytest.mark.parametrize("first", range(1, SEEDS, 100))
def test_simulated_cluster_keeps_its_promises(first: int) -> None:
    """No acknowledged write is lost, none is applied twice, and no read is older than an acknowledged write."""
    for seed in range(first, first + 100):
        simulate(seed)


def test_seed_determines_the_simulation() -> None:
    assert str(simulate(3)) == str(simulate(3))


@pytest.mark.parametrize("control", CONTROLS)
def test_checks_notice_every_broken_rule(control: str) -> None:
    """Without one of its rules, the cluster must break a promise within 200 seeds, or the simulation proves little."""
    for seed in chain([NOTICING_SEEDS.get(control, 1)], range(1, 200)):
        try:
            simulate(seed, control)
        except Exception:
            return
    pytest.fail("no seed notices it")
