"""Measure a sync of unchanged files against their first one.

    python -m bench.documents [--files 1000]

Each file has two paragraphs. The times are those of the whole command `memql import --sync FOLDER --wait`, with the
start of Python, against a running server with the default models.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import memql

PARAGRAPHS = 2


def write_policy(folder: Path, number: int) -> None:
    rules = (
        f"## Rule {rule}\n\nOrders of article {number} in region {rule} can be returned within {rule + 7} days. "
        "The customer keeps the receipt, and the shop refunds the price to the account from which it was paid."
        for rule in range(PARAGRAPHS)
    )
    (folder / f"policy-{number}.md").write_text("\n\n".join([f"# Policy {number}", *rules]))


def time_sync(folder: Path, data: str, outcome: str, count: int) -> float:
    """Return the seconds of a sync in which `count` files have this outcome."""
    command = [sys.executable, "-m", "memql", "import", "--sync", str(folder), "--wait", "--format", "json"]
    started_at = time.perf_counter()
    result = subprocess.run([*command, "--data", data], stdout=subprocess.PIPE, check=True)
    assert json.loads(result.stdout)[0][outcome] == count, result.stdout
    return time.perf_counter() - started_at


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", type=int, default=1_000)
    count = parser.parse_args().files
    with tempfile.TemporaryDirectory() as name, memql.open() as db:
        for number in range(count):
            write_policy(Path(name), number)
        first = time_sync(Path(name), str(db.path), "added", count)
        _, median, _ = sorted(time_sync(Path(name), str(db.path), "unchanged", count) for _ in range(3))
    print(f"{count:,} files: first {first:.1f} s, unchanged {median:.2f} s, ratio {median / first:.3f}")


if __name__ == "__main__":
    main()
