"""Locks and HTTP connections that a forked process doesn't share with its parent, nor an event loop with another.

A fork is noticed by the ID of the process, since servers that fork in C, such as uWSGI, may not run Python's hooks.
"""

import asyncio
import copy
import os
import threading
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import suppress
from typing import Any, cast

import httpx

_inherited: list[object] = []
"""Clients and pools of a parent. To close or collect one could end a TLS session of the parent, or change its event
loop."""

spawn_lock = threading.RLock()
"""Held while a program is started, and during a fork. `subprocess.Popen` waits until a pipe is closed, and a child that
another thread forks just then would keep that pipe open."""
if hasattr(os, "register_at_fork"):  # Windows has no fork.
    os.register_at_fork(
        before=spawn_lock.acquire, after_in_parent=spawn_lock.release, after_in_child=spawn_lock.release
    )


class ProcessLock:
    """A lock between the threads of one process. A child finds it free, even if a thread held it at the fork."""

    def __init__(self) -> None:
        self._locks: dict[int, threading.Lock] = {}

    def __enter__(self) -> None:
        self._locks.setdefault(os.getpid(), threading.Lock()).acquire()

    def __exit__(self, *_: object) -> None:
        self._locks[os.getpid()].release()


class ProcessHttp[HttpClient: (httpx.Client, httpx.AsyncClient)]:
    """An HTTP client with other connections in each process. On a shared one, each would read the other's responses.

    `source` is a function that creates a client for each process, or a caller's client, whose connections are replaced.
    """

    def __init__(self, source: HttpClient | Callable[[], HttpClient]) -> None:
        self._source: HttpClient | Callable[[], HttpClient] = source
        self._client: HttpClient = source() if callable(source) else source
        self._pid = os.getpid()
        self._lock = ProcessLock()
        self._loops = self._create_loops()

    @property
    def client(self) -> HttpClient:
        with self._lock:
            if self._pid != os.getpid():
                self._leave_parent()
                self._pid = os.getpid()
            return cast(Any, self._loops.select()) if self._loops else self._client

    def _create_loops(self) -> _LoopClients | None:
        client: object = self._client
        create = cast(Any, self._source) if callable(self._source) else None
        return _LoopClients(client, create) if isinstance(client, httpx.AsyncClient) else None

    def _leave_parent(self) -> None:
        cookies = httpx.Cookies(self._client.cookies)  # Their jar has a lock too.
        if not callable(self._source):
            _inherited.extend(_replace_pools(vars(self._client).values(), set()))
        elif not (self._loops or self._client).is_closed:
            _inherited.append(self._client)
            self._client = self._source()
        self._client.cookies = cookies
        _inherited.append(self._loops)
        self._loops = self._create_loops()


class _LoopClients:
    """An asynchronous client for each event loop: a connection works only in the loop that has opened it.

    Without a function to `create` clients, one loop after the other gets the `first`, each with new connections.
    """

    def __init__(self, first: httpx.AsyncClient, create: Callable[[], httpx.AsyncClient] | None) -> None:
        self._latest, self._create, self._pid = first, create, os.getpid()
        self._last_loop: asyncio.AbstractEventLoop | None = None
        self._clients: dict[asyncio.AbstractEventLoop, tuple[httpx.AsyncClient, AsyncGenerator[None]]] = {}
        self._closed_client = first if first.is_closed else None

    @property
    def is_closed(self) -> bool:
        """Whether the program has closed a client, and not only ended its loop."""
        return self._find_closed() is not None

    def select(self) -> httpx.AsyncClient:
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            return self._latest
        previous, self._last_loop = self._last_loop, loop
        if self._create is None:
            if previous not in (None, loop):
                _replace_pools(vars(self._latest).values(), set())
            return self._latest
        if loop not in self._clients:
            if closed := self._find_closed():
                return closed
            for ended in [each for each in list(self._clients) if each.is_closed()]:
                del self._clients[ended]
            if previous is not None:
                cookies, self._latest = self._latest.cookies, self._create()
                self._latest.cookies = cookies
            closer = self._close_with_loop(loop, self._latest)
            self._clients[loop] = self._latest, closer
            with suppress(StopIteration):
                closer.asend(None).send(None)
        return self._clients[loop][0]

    def _find_closed(self) -> httpx.AsyncClient | None:
        return next((client for client, _ in list(self._clients.values()) if client.is_closed), self._closed_client)

    async def _close_with_loop(
        self, loop: asyncio.AbstractEventLoop, client: httpx.AsyncClient
    ) -> AsyncGenerator[None]:
        """A loop has no hook for its end, but `asyncio.run` closes the generators that were started in it."""
        try:
            yield
        finally:
            self._clients.pop(loop, None)
            if client.is_closed:
                self._closed_client = client
            elif self._pid == os.getpid() and not loop.is_closed():
                await client.aclose()


def _replace_pools(values: Iterable[Any], visited: set[int]) -> list[object]:
    """Give an empty pool to each transport among the values, also to those for proxies and those that others wrap.
    Return the former pools.

    This uses a private attribute. httpx has no public way to copy a client with its certificates, proxies and limits.
    Only the clients of callers need it.
    """
    pools: list[object] = []
    for value in values:
        if id(value) in visited:
            continue
        visited.add(id(value))
        if isinstance(value, httpx.HTTPTransport):
            pools.append(value._pool)
            value._pool = _copy_settings(value._pool, httpx.HTTPTransport(verify=False)._pool)
        elif isinstance(value, httpx.AsyncHTTPTransport):
            pools.append(value._pool)
            value._pool = _copy_settings(value._pool, httpx.AsyncHTTPTransport(verify=False)._pool)
        elif isinstance(value, httpx.BaseTransport | httpx.AsyncBaseTransport):
            pools += _replace_pools(vars(value).values(), visited)
        elif isinstance(value, dict):
            pools += _replace_pools(value.values(), visited)
    return pools


def _copy_settings(pool: Any, empty_pool: Any) -> Any:
    """Return a pool with all settings of `pool`, those of TLS too, and the lists and the lock of `empty_pool`."""
    own_pool = copy.copy(pool)
    for name, value in vars(empty_pool).items():
        if isinstance(value, list) or name.endswith("_lock"):
            setattr(own_pool, name, value)
    return own_pool
