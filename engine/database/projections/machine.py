"""Find out whether this machine can run the stores. Their libraries don't check, and would fail much later."""

import os
import platform
import sys
from functools import cache
from importlib import metadata

import numpy as np

from memql.errors import Problem

_KUZU_PAGE_BYTES = 4096
_AVX2_NAMES = frozenset({"AVX2", "X86_V3"})
"""From version 2.4, NumPy names only the level of x86-64 that includes it."""


def find_index_problem() -> Problem | None:
    """Return a problem if importing LanceDB would kill the process with an illegal instruction."""
    extensions = np.show_config(mode="dicts").get("SIMD Extensions", {})
    has_avx2 = not _AVX2_NAMES.isdisjoint([*extensions.get("baseline", ()), *extensions.get("found", ())])
    if has_avx2 or platform.machine() != "x86_64" or _has_compatible_build():
        return None
    message = "this processor has no AVX2, so vectors get no index, and searches of large tenants are slower"
    hint = "give a virtual machine its host's processor type, or install `lancedb-compat` in place of `lancedb`"
    return Problem("MACHINE_UNSUPPORTED", message, "", hint)


@cache
def _has_compatible_build() -> bool:
    return bool(list(metadata.distributions(name="lancedb-compat")))


def find_page_size_problem(engine: str) -> Problem | None:
    """Return a problem if the graph engine frees memory in pieces that the kernel refuses. Its graph would soon be
    damaged, and erased content would stay in its file."""
    size = os.sysconf("SC_PAGE_SIZE")
    if engine != "kuzu" or sys.platform != "linux" or size <= _KUZU_PAGE_BYTES:
        return None
    message = f"Kùzu needs memory pages of 4 KB, but this kernel's have {size // 1024} KB"
    hint = 'set `graph_engine = "ladybug"`, or start a kernel with pages of 4 KB'
    return Problem("MACHINE_UNSUPPORTED", message, "graph_engine", hint)
