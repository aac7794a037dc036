"""The folder of the repository: list its files, report problems in them, and copy them."""

import os
import shutil
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]

TEXT_SUFFIXES = frozenset({"", *".py .md .toml .sh .lark .memql .yml .yaml .ts .tsx .conf .service .tpl".split()})
OUR_DOT_FOLDERS = frozenset({".ci", ".github"})
SKIPPED_FOLDERS = frozenset({"node_modules", "dist", "generated", "__pycache__"})
"""Each folder in it records a release and is never rewritten, so no rule applies to it."""


def copy_sources(folder: Path) -> None:
    """Copy all files that are not ignored by git, with their current content."""
    process = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT, capture_output=True, text=True, check=True,
    )  # fmt: skip
    for name in filter(None, process.stdout.split("\0")):
        if (ROOT / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, folder / name)


def files(folder: Path) -> Iterator[Path]:
    """Yield every file that is edited here. Folders of tools begin with a dot; of those only two are ours."""
    for directory, folders, names in os.walk(folder):
        folders[:] = sorted(
            name for name in folders if name not in SKIPPED_FOLDERS and (name in OUR_DOT_FOLDERS or name[0] != ".")
        )
        yield from (Path(directory, name) for name in sorted(names) if not name.startswith("."))


def report(problems: Iterable[str | None]) -> None:
    """Fail with all problems, one a line."""
    lines = sorted({problem.replace(f"{ROOT}/", "") for problem in problems if problem})
    assert not lines, "\n".join([f"{len(lines)} problems", *lines])
