"""Control glibc's allocator for the graph's engine. `is_new_memory_cleared` tells whether that has an effect."""

import ctypes
import platform
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from threading import Lock

_glibc = ctypes.CDLL(None) if platform.libc_ver()[0] == "glibc" else None
_M_PERTURB = -6
"""The option of `mallopt` that fills freed memory with a byte, and new memory with its complement. 0 turns it off."""
_PAGE_BYTES, _PROBE_PAGES, _MARK = 4_096, 256, b"freed by a probe"

UNCLEARED_MEMORY = (
    "this process's allocator doesn't clear new memory, so a graph's file may get fragments of erased texts"
)
CLEARING_ADVICE = (
    "use glibc's own allocator, or start with MALLOC_CONF=junk:alloc for jemalloc or MallocScribble=1 on macOS; "
    "then stop the server and delete tenants/*/graph.*"
)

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


@cache
def is_new_memory_cleared() -> bool:
    """Return whether pages that are allocated within `zero_new_memory` have lost their earlier content.

    The name of the C library doesn't tell: a preloaded allocator ignores `mallopt`, and others clear memory if a
    variable tells them to.
    """
    library = ctypes.CDLL(None)
    library.malloc.restype, library.malloc.argtypes = ctypes.c_void_p, [ctypes.c_size_t]
    library.free.argtypes = [ctypes.c_void_p]
    pages = [library.malloc(_PAGE_BYTES) for _ in range(2 * _PROBE_PAGES)]
    content = _MARK * (_PAGE_BYTES // len(_MARK))
    for page in pages[::2]:  # The others keep these from going back to the operating system, which would clear them.
        ctypes.memmove(page, content, _PAGE_BYTES)
        library.free(page)
    with zero_new_memory():
        pages[::2] = [library.malloc(_PAGE_BYTES) for _ in range(_PROBE_PAGES)]
    is_cleared = not any(_MARK in ctypes.string_at(page, _PAGE_BYTES) for page in pages[::2])
    for page in pages:
        library.free(page)
    return is_cleared


def _count_zeroing(change: int) -> None:
    global _zeroing_count  # noqa: PLW0603
    with _lock:
        _zeroing_count += change
        if _glibc:
            _glibc.mallopt(_M_PERTURB, 0xFF if _zeroing_count else 0)
