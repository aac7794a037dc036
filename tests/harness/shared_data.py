"""Data directories that take long to build, and that several processes of pytest need."""

import fcntl
import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest


def copy_shared_data(tmp_path_factory: pytest.TempPathFactory, name: str, build: Callable[[Path], None]) -> Path:
    """Return a new copy of the directory that `build` fills. Only the first caller of a run builds it; others wait."""
    base = tmp_path_factory.getbasetemp()
    run_folder = base.parent if "PYTEST_XDIST_WORKER" in os.environ else base
    original = run_folder / f"shared-{name}"

    with original.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not original.exists():
            # A build that fails leaves nothing that others would take for complete.
            data = tmp_path_factory.mktemp(f"building-{name}") / "data"
            build(data)
            data.rename(original)

    return shutil.copytree(original, tmp_path_factory.mktemp(name) / "data")
