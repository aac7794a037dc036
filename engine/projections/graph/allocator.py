"""Control glibc's allocator for the graph's engine. With another C library, these functions do nothing."""

import ctypes
import platform
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Lock

_glibc = ctypes.CDLL(None) if platform.libc_ver()[0] == "glibc" else None
_M_PERTURB = -6
"""The option of `mallopt` that fills freed memory with a byte, and new memory with its complement. 0 turns it off."""

_lock = Lock()
_zeroing_count = 0
"""The number of running `zero_new_memory` blocks: the option holds for the whole process."""


def return_free_memory() -> None:
    """Return what a closed database has freed to the operating system. glibc would keep it for this process, since
    other data lies behind it."""
    if _glibc:
        _glibc.malloc_trim(0)


@contextmanager
def zero_new_memory() -> Iterator[None]:
    """Fill the memory that any thread allocates during the block with zeros.

    Kùzu and Ladybug write their header, catalog and metadata as whole pages, without clearing the rest of the last one.
    That would put some kilobytes of freed memory into the file, such as erased texts or those of another tenant.
    """
    _count_zeroing(1)
    try:
        yield
    finally:
        _count_zeroing(-1)


def _count_zeroing(change: int) -> None:
    global _zeroing_count  # noqa: PLW0603
    with _lock:
        _zeroing_count += change
        if _glibc:
            _glibc.mallopt(_M_PERTURB, 0xFF if _zeroing_count else 0)
