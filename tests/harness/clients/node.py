"""Find Node for tests that run JavaScript, and install the packages of a lock file."""

import fcntl
import os
import shutil
import subprocess
from pathlib import Path

import pytest


def find_node(folder: Path, consequence: str) -> str:
    """Return the path of node, after installing the packages of the folder if necessary. If that is impossible, the
    test is skipped with `consequence`, which says what is not tested; in CI it fails."""
    fail_or_skip = pytest.fail if os.environ.get("CI") else pytest.skip
    node, npm = shutil.which("node"), shutil.which("npm")
    if node is None or npm is None:
        fail_or_skip(f"node or npm is not installed: {consequence}")

    # Tests in other processes need the same packages, and a second `npm ci` would delete those of the first.
    with (folder / "package-lock.json").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        # npm writes this file last.
        if not (folder / "node_modules" / ".package-lock.json").exists():
            command = [npm, "ci", "--no-audit", "--no-fund"]
            result = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=300, check=False)
            if result.returncode:
                fail_or_skip(f"npm ci failed: {consequence}: {result.stderr[-200:]}")
    return node
