"""Measure and report: process CPU time, medians, and ratios to a baseline that was measured in the same run."""

import os

# Threads of OpenBLAS wait by spinning, which would count as work on a busy machine.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import shutil
import statistics
import sys
import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import numpy as np

from engine.environment import Environment
from engine.limits import Limits
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant

ME = Principal("usr_bench")
CLOCK = SystemClock()
WORDS = [f"word{n}" for n in range(5_000)]


def print_line(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def report_ratio(name: str, measured: float, baseline: float, max_ratio: float, unit: str) -> None:
    """Print a measurement, its ratio to the baseline, and whether the ratio is at most `max_ratio`."""
    ratio = measured / baseline
    status = "ok" if ratio <= max_ratio else "OVER"
    print_line(
        f"  {name}: {measured:.3f} {unit} against {baseline:.3f} {unit} = {ratio:.2f}x (at most {max_ratio}x) {status}"
    )


@contextmanager
def temporary_directory() -> Iterator[Path]:
    path = Path(tempfile.mkdtemp(prefix="bench-"))
    try:
        yield path
    finally:
        shutil.rmtree(path)


def open_tenant(path: Path, limits: Limits | None = None) -> Tenant:
    tenant = Tenant.open("bench", path, Environment(CLOCK, limits or Limits()))
    assert isinstance(tenant, Tenant), tenant
    return tenant


def create_embedder() -> Any:
    """Return the embedder that the settings of this directory and environment choose."""
    from engine.runtime.clock import SystemClock
    from server.config.embedder_choice import create_embedder
    from server.config.settings import LoadedSettings, load_settings

    loaded = load_settings({}, os.environ, Path.cwd())
    assert isinstance(loaded, LoadedSettings)
    return create_embedder(loaded.settings, SystemClock())


def median_cpu_ms(function: Callable[[], object], runs: int) -> float:
    """Run a function this many times, and return the median of its CPU time in milliseconds."""
    seconds = []
    for _ in range(runs):
        start_time = time.process_time()
        function()
        seconds.append(time.process_time() - start_time)
    return statistics.median(seconds) * 1e3


def random_text(rng: np.random.Generator, word_count: int = 16) -> str:
    return " ".join(WORDS[n] for n in rng.zipf(1.3, word_count) % len(WORDS))


def thread_cpu_ms() -> dict[str, float]:
    """Return the CPU time of all threads in milliseconds, by name. Threads of libraries are called "native"."""
    names = {thread.native_id: thread.name.rstrip("0123456789_") for thread in threading.enumerate()}
    milliseconds: dict[str, float] = defaultdict(float)
    for task in Path("/proc/self/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):  # A thread has ended meanwhile.
            milliseconds[names.get(int(task.name), "native")] += int((task / "schedstat").read_text().split()[0]) / 1e6
    return milliseconds
