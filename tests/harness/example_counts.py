"""How many random examples a law gets, and from which seeds.

The ordinary runs repeat the same examples, so that a failure comes from a change of the code. The full run draws new
ones. The choice is kept in variables of the environment, which the other processes of a run inherit.
"""

import math
import os
import secrets
from collections import Counter
from collections.abc import Iterator, Sequence

from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

QUICK_PERCENT = 20
ORDINARY_PERCENT = 33
FULL_PERCENT = 100

_PERCENT_VARIABLE = "TEST_PERCENT"
_SEED_VARIABLE = "TEST_SEED"
_DEFAULT_EXAMPLES = 100
"""What a property without a number of its own gets in the full run."""
_MAX_DRAW_FACTOR = 4
"""How many times its usual draws a law may take with a new seed."""
_SEEDS_PER_RUN = 10_000
"""The first seed of a run is a multiple of this, so the last digits of a seed are the same in each run."""


def configure_examples(percent: int, *, has_new_seeds: bool) -> None:
    """Set the share of the examples and their seeds, unless the process that started this one has done so."""
    os.environ.setdefault(_PERCENT_VARIABLE, str(percent))
    if has_new_seeds:
        os.environ.setdefault(_SEED_VARIABLE, str((1 + secrets.randbelow(99_999)) * _SEEDS_PER_RUN))

    is_fixed = read_first_seed() == 0
    settings.register_profile(
        "memql",
        max_examples=scale_examples(_DEFAULT_EXAMPLES),
        derandomize=is_fixed,
        database=None,
        print_blob=True,
        # How long an example takes says nothing on a busy machine.
        deadline=None,
        suppress_health_check=[HealthCheck.too_slow],
    )
    settings.load_profile("memql")

    if is_fixed:
        # Hypothesis also draws the constants of imported modules, which differ with the tests that ran before.
        providers.is_local_module_file = lambda path: False


def describe_examples() -> str:
    """Return a line for the header of a run."""
    first_seed = read_first_seed()
    seeds = f"new seeds; {_SEED_VARIABLE}={first_seed} repeats them" if first_seed else "fixed seeds"
    return f"random examples: {_read_percent()} % of the full counts, with {seeds}"


def is_full_run() -> bool:
    return _read_percent() == FULL_PERCENT


def read_first_seed() -> int:
    """Return 0, or the new seed of a full run."""
    return int(os.environ.get(_SEED_VARIABLE, "0"))


def list_seeds(full_count: int, failed: Sequence[int] = ()) -> list[int]:
    """Return the seeds of a law that draws `full_count` histories in the full run, unless MEMQL_EXAMPLES gives the
    number. `failed` are seeds that have found a fault in a full run: each run tries them."""
    share = math.ceil(full_count * _read_percent() / 100)
    count = int(os.environ.get("MEMQL_EXAMPLES", share))
    first_seed = read_first_seed()
    return list(dict.fromkeys([*range(first_seed, first_seed + count), *failed]))


def count_examples(full_count: int) -> int:
    """Return this run's share of `full_count`, unless MEMQL_EXAMPLES gives the number."""
    return int(os.environ.get("MEMQL_EXAMPLES", scale_examples(full_count)))


def scale_examples(full_count: int) -> int:
    """Return this run's share of `full_count`. Hypothesis begins with the simplest example, so fewer than three would
    say little."""
    return max(min(full_count, 3), full_count * _read_percent() // 100)


class Draws:
    """The loop of a law that needs enough examples of some kinds. The law counts them in `found`.

    A fixed seed must find them in `min_count` draws, so a generator that gets worse fails. A new seed may be unlucky,
    and gets more draws.
    """

    def __init__(self, min_count: int, **needed: int) -> None:
        self.found: Counter[str] = Counter()
        self._min_count = min_count
        self._needed = Counter(needed)

    def __iter__(self) -> Iterator[int]:
        max_count = self._min_count * (_MAX_DRAW_FACTOR if read_first_seed() else 1)
        count = 0
        while count < self._min_count or self._needed - self.found:
            assert count < max_count, f"after {count} draws, examples are missing: {dict(self._needed - self.found)}"
            yield count
            count += 1


def _read_percent() -> int:
    return int(os.environ.get(_PERCENT_VARIABLE, FULL_PERCENT))
