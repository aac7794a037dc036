"""What the models have made of recent requests and messages. In a chat each text is both, in either order, and passes
through a model once."""

import hashlib
import threading
from typing import Protocol
from weakref import WeakKeyDictionary

from cachetools import LRUCache

from engine.text.annotation import Annotation

MAX_TEXTS = 16
"""Texts of a search or a batch up to which it uses the cache. An import would only replace what others need."""
MAX_TENANT_BYTES = 2**21
"""About 1,000 results. One is needed again as soon as its request is answered."""
_SENTENCE_BYTES = 1_000
"""Memory of the annotation of one sentence."""


class TenantColumns(Protocol):
    """The columns of an open tenant, which stand for it here."""

    erasure_count: int


_caches: WeakKeyDictionary[TenantColumns, LRUCache[tuple[type, str, bytes], bytes | Annotation]] = WeakKeyDictionary()
_lock = threading.Lock()


class RecentResults:
    """Access to the results of the open tenant with these columns: vectors as bytes, and annotations of texts that were
    read without surroundings. Create it before the texts are read: it adds nothing after a later erasure.

    Each owner has their own results, since the time of a response would otherwise show what somebody else has said.
    """

    def __init__(self, columns: TenantColumns) -> None:
        self._columns, self._erasure_count = columns, columns.erasure_count

    def find_vector(self, owner: str, text: str) -> bytes | None:
        return result if isinstance(result := self._find(bytes, owner, text), bytes) else None

    def find_annotation(self, owner: str, text: str) -> Annotation | None:
        return result if isinstance(result := self._find(Annotation, owner, text), Annotation) else None

    def _find(self, kind: type, owner: str, text: str) -> object:
        key = _create_key(kind, owner, text)
        with _lock:
            cache = _caches.get(self._columns)
            return cache.get(key) if cache else None

    def add(self, owner: str, text: str, result: bytes | Annotation) -> None:
        key = _create_key(type(result), owner, text)
        with _lock:
            if self._erasure_count == self._columns.erasure_count and _measure(result) <= MAX_TENANT_BYTES:
                _caches.setdefault(self._columns, LRUCache(MAX_TENANT_BYTES, _measure))[key] = result

    def clear(self) -> None:
        """Remove the results of all owners, after an erasure: anybody may have searched for the erased text."""
        with _lock:
            _caches.pop(self._columns, None)


def _measure(result: bytes | Annotation) -> int:
    return len(result) if isinstance(result, bytes) else _SENTENCE_BYTES * (1 + len(result.sentences))


def _create_key(kind: type, owner: str, text: str) -> tuple[type, str, bytes]:
    """A search joins the lines of its text. That changes the characters of an annotation, but hardly a vector."""
    text = " ".join(text.split()) if kind is bytes else text
    return kind, owner, hashlib.sha256(text.encode(errors="surrogatepass")).digest()
