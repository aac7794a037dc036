"""Report how many of a sync's changes are written."""

import sys
from collections.abc import Callable

ProgressCallback = Callable[[int, int], object]
_BAR_CHARACTERS = 30


def choose_callback(progress: ProgressCallback | bool | None) -> ProgressCallback:
    """Return the caller's function, or one that draws a bar: by default only on a terminal or in a notebook."""
    if callable(progress):
        return progress
    if progress is None:
        progress = "ipykernel" in sys.modules or (sys.stderr is not None and sys.stderr.isatty())
    return _draw_bar if progress else lambda written, total: None


def _draw_bar(written: int, total: int) -> None:
    bar = "#" * (_BAR_CHARACTERS * written // total)
    end = "\n" if written == total else ""
    sys.stderr.write(f"\r[{bar:{_BAR_CHARACTERS}}] {written:,} of {total:,} changes{end}")
    sys.stderr.flush()
