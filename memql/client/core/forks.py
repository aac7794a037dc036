"""Locks and HTTP connections that a forked process doesn't share with its parent.

A fork is noticed by the ID of the process, since servers that fork in C, such as uWSGI, may not run Python's hooks.
"""

from __future__ import annotations

import copy
import os
import threading
from collections.abc import Callable, Iterable
from typing import Any, Generic, TypeVar

import httpx

HttpClient = TypeVar("HttpClient", httpx.Client, httpx.AsyncClient)

_inherited: list[object] = []
"""Clients and pools of a parent. To close or collect one could end a TLS session of the parent, or change its event
loop."""


class ProcessLock:
    """A lock between the threads of one process. A child finds it free, even if a thread held it at the fork."""

    def __init__(self) -> None:
        self._locks: dict[int, threading.Lock] = {}

    def __enter__(self) -> None:
        self._locks.setdefault(os.getpid(), threading.Lock()).acquire()

    def __exit__(self, *_: object) -> None:
        self._locks[os.getpid()].release()


class ProcessHttp(Generic[HttpClient]):
    """An HTTP client with other connections in each process. On a shared one, each would read the other's responses.

    `source` is a function that creates a client for each process, or a caller's client, whose connections are replaced.
    """

    def __init__(self, source: HttpClient | Callable[[], HttpClient]) -> None:
        self._source: HttpClient | Callable[[], HttpClient] = source
        self._client: HttpClient = source() if callable(source) else source
        self._pid = os.getpid()
        self._lock = ProcessLock()

    @property
    def client(self) -> HttpClient:
        with self._lock:
            if self._pid != os.getpid():
                self._leave_parent()
                self._pid = os.getpid()
        return self._client

    def _leave_parent(self) -> None:
        cookies = httpx.Cookies(self._client.cookies)  # Their jar has a lock too.
        if not callable(self._source):
            _replace_pools(vars(self._client).values(), set())
        elif not self._client.is_closed:
            _inherited.append(self._client)
            self._client = self._source()
        self._client.cookies = cookies


def _replace_pools(values: Iterable[Any], visited: set[int]) -> None:
    """Give an empty pool to each transport among the values, also to those for proxies and those that others wrap.

    This uses a private attribute. httpx has no public way to copy a client with its certificates, proxies and limits.
    Only the clients of callers need it.
    """
    for value in values:
        if id(value) in visited:
            continue
        visited.add(id(value))
        if isinstance(value, httpx.HTTPTransport):
            value._pool = _copy_settings(value._pool, httpx.HTTPTransport(verify=False)._pool)
        elif isinstance(value, httpx.AsyncHTTPTransport):
            value._pool = _copy_settings(value._pool, httpx.AsyncHTTPTransport(verify=False)._pool)
        elif isinstance(value, httpx.BaseTransport | httpx.AsyncBaseTransport):
            _replace_pools(vars(value).values(), visited)
        elif isinstance(value, dict):
            _replace_pools(value.values(), visited)


def _copy_settings(pool: Any, empty_pool: Any) -> Any:
    """Return a pool with all settings of `pool`, those of TLS too, and the lists and the lock of `empty_pool`."""
    _inherited.append(pool)
    own_pool = copy.copy(pool)
    for name, value in vars(empty_pool).items():
        if isinstance(value, list) or name.endswith("_lock"):
            setattr(own_pool, name, value)
    return own_pool
