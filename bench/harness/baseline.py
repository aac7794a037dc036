"""Kùzu as the baseline of benchmarks. Not every installation has it."""

import sys
from typing import Any


def import_kuzu() -> Any:
    """Return the module, or end the benchmark with the reason."""
    if "ladybug" in sys.modules:
        sys.exit("Kùzu and Ladybug cannot be loaded in one process")
    try:
        import kuzu
    except ModuleNotFoundError:
        sys.exit("This part of the benchmark needs Kùzu, which is not installed. Use Linux.")
    return kuzu
