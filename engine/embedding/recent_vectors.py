"""The vectors of recent questions and messages. In a chat each text is both, in either order, and is embedded once."""

import hashlib
import threading
from typing import Protocol
from weakref import WeakKeyDictionary

from cachetools import LRUCache

MAX_TEXTS = 16
"""Texts of a search or a batch up to which it uses the cache. An import would only replace what others need."""
MAX_TENANT_BYTES = 2**19
"""340 vectors of MiniLM. One is needed again as soon as its question is answered."""


class TenantColumns(Protocol):
    """The columns of an open tenant, which stand for it here."""

    erasure_count: int


_caches: WeakKeyDictionary[TenantColumns, LRUCache[tuple[str, bytes], bytes]] = WeakKeyDictionary()
_lock = threading.Lock()


class RecentVectors:
    """Access to the vectors of the open tenant with these columns. Create it before the texts are read: it adds nothing
    after a later erasure.

    Each owner has their own vectors, since the time of a response would otherwise show what somebody else has said.
    """

    def __init__(self, columns: TenantColumns) -> None:
        self._columns, self._erasure_count = columns, columns.erasure_count

    def find(self, owner: str, text: str) -> bytes | None:
        key = owner, _digest(text)
        with _lock:
            cache = _caches.get(self._columns)
            return cache.get(key) if cache else None

    def add(self, owner: str, text: str, vector: bytes) -> None:
        key = owner, _digest(text)
        with _lock:
            if self._erasure_count == self._columns.erasure_count and len(vector) <= MAX_TENANT_BYTES:
                _caches.setdefault(self._columns, LRUCache(MAX_TENANT_BYTES, len))[key] = vector

    def clear(self) -> None:
        """Remove the vectors of all owners, after an erasure: anybody may have searched for the erased text."""
        with _lock:
            _caches.pop(self._columns, None)


def _digest(text: str) -> bytes:
    return hashlib.sha256(text.encode(errors="surrogatepass")).digest()
