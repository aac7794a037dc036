# Generated from connection.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous requests of a database and its users, whose reads see what any of them has written."""

import copy
import math
import ssl
from collections.abc import Callable, Generator
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Self

import httpx

from . import operations
from .core.errors import ClientError, ConnectError, ForbiddenError, NotFoundError, OperationError, ResponseTimeoutError
from .core.protocol import Document, Retries, RetryState
from .core.transport_sync import SyncTransport
from .deadlines import OVERLOADED, remaining_seconds
from .local_server import Address, LocalServer, fetch_missing_models
from .shared_state import SharedState
from .variables import add_arguments

_UNCONSOLIDATED_CODES = ("NOT_CONSOLIDATED", "CONSOLIDATION_WAITS", "CONSOLIDATION_OFF")
_PARTITION_HEADER = "x-memql-partition"
_DATED_OPERATIONS = (
    "RecordEvents", "Search", "Context", "ExplainedContext", "ContextForModel", "Agenda", "Ask", "Recap",
)  # fmt: skip
"""Those that depend on the user's time zone. Other reads don't store it, so that an erased user stays empty."""


class Connection(SyncTransport):
    """A transport to the server at a URL, or to that of a directory, which is started again if it has ended."""

    def __init__(
        self,
        server: str | LocalServer,
        key: str | Callable[[], str] | None = None,
        tenant: str | None = None,
        timeout: float = 60.0,
        retries: Retries | None = None,
        http: httpx.Client | None = None,
    ) -> None:
        self.state = state = SharedState()
        self.local_server = server if isinstance(server, LocalServer) else None
        self.principal: str | None = None
        self.after_start: list[Callable[[], Any]] = []
        """Called once the server of the directory is found, also by the copies of this connection for users."""
        self.unsent_time_zone: str | None = None
        """The principal's time zone, until the server has it."""
        self._url_suffix = ""
        url = server if isinstance(server, str) else "http://127.0.0.1"
        token = (lambda: state.key or "") if self.local_server else key
        super().__init__(url, token=token, tenant=tenant, timeout=timeout, retries=retries, http=http)

    def _configure_http(self) -> Callable[[], httpx.Client]:
        if not all(map(_is_local, self._urls)):
            return super()._configure_http()
        # A proxy can't reach this machine's own addresses. Without TLS, the time to load certificates is saved.
        verify = True if self.local_server else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        return partial(httpx.Client, trust_env=False, verify=verify)

    @property
    def position(self) -> int:
        return self.state.position

    @position.setter
    def position(self, position: int) -> None:
        self.state.position = max(self.state.position, position)  # Threads may finish in any order.

    @property
    def _urls(self) -> list[str]:
        return [url + self._url_suffix for url in self.state.urls]

    @_urls.setter
    def _urls(self, urls: list[str]) -> None:
        self.state.urls = [url.removesuffix(self._url_suffix) for url in urls]

    @property
    def _timeout(self) -> float:
        """The time for the next response. Raise `ResponseTimeoutError` if a deadline has passed."""
        if (remaining := remaining_seconds()) <= 0:
            raise ResponseTimeoutError(f"no response from {self.url} in time")
        return self._own_timeout if remaining == math.inf else remaining

    @_timeout.setter
    def _timeout(self, seconds: float) -> None:
        self._own_timeout = seconds

    @property
    def url(self) -> str:
        return self.state.urls[0].removesuffix("/graphql")

    def acting_for(self, principal: str) -> Self:
        connection = super().acting_for(principal)
        connection.principal = principal
        # This is the server's default, but a user's rights must not depend on which server answers.
        connection._identity_headers["x-memql-end-user"] = "true"
        connection._identity_headers.pop(_PARTITION_HEADER, None)  # A user's requests go to their own partition.
        return connection

    def in_partition(self, journal: str) -> Self:
        connection = copy.copy(self)
        connection._identity_headers = {**self._identity_headers, _PARTITION_HEADER: journal}
        return connection

    def to_typed_api(self) -> Self:
        """Return this connection for the API of the tenant's type definitions."""
        connection = copy.copy(self)
        connection._url_suffix = "/app"
        return connection

    def start(self) -> None:
        """Find or start the server of the directory, if that has not been done."""
        if self.state.key is None:
            self._find_local_server()
            for call in self.after_start:
                call()

    def warn_of_missing_models(self) -> None:
        """Say what isn't installed before the program adds messages, from which less would be derived."""
        fetch = partial(fetch_missing_models, Address(self.url, self.state.key or ""))
        self.state.note_missing_models(fetch())

    def warn_of_unread_messages(self) -> None:
        """Say what the language model hasn't read: nobody sees the log of a directory's server."""
        with suppress(ClientError):  # The program's own requests will meet the same problem.
            backlog = (self._execute(operations.MODEL_BACKLOG, {}, lambda data: data))["result"]["modelBacklog"]
            if backlog and backlog["notice"]:
                self.state.warn_once(backlog["notice"])

    def close(self) -> None:
        super().close()
        if self.local_server:
            self.local_server.close()

    def execute(self, document: Document, variables: dict[str, Any]) -> Any:
        """Run an operation, and return its data."""
        self.start()
        if (time_zone := self.unsent_time_zone) is not None and document.name in _DATED_OPERATIONS:
            self._send_time_zone(time_zone)
        return self._execute(document, variables, lambda data: data)

    def subscribe(self, document: Document, variables: dict[str, Any]) -> Generator[Any]:
        self.start()
        with closing(self._subscribe(document, variables, lambda data: data)) as messages:
            yield from messages

    def read(self, document: Document, variables: dict[str, Any]) -> Any:
        """Run a query, and return its `result`. It includes the memories and facts of the events that were added."""
        position = self.state.unread_events.get(self.principal)
        data = None
        if position is not None:
            try:
                waiting = replace(document, awaits_own_events=True)
                # Such a wait is asked for again by the next read, so it must not extend to later events.
                limit = {"atLeast": position} if document.may_skip_wait else {}
                data = self.execute(waiting, add_arguments(variables, waitForMemories=True, **limit))
            except OperationError as error:
                if error.code not in _UNCONSOLIDATED_CODES:
                    raise
                self.state.warn_once(f"not all messages are memories yet, so results may lack some ({error.code})")
            if data is None or not document.may_skip_wait:
                self.state.note_read(self.principal, position)
        result = (data or self.execute(document, variables))["result"]
        reported = self.state.missing_models
        for notice in (result or {}).get("notices", ()):
            if notice.startswith("there is no embedder") and "embedder" in result and "embedder" not in reported:
                self.state.warn_once(
                    "the server has no embedding model and searches by words alone: `memql embedder install`"
                )
            lacks_parser = notice.startswith("the server has no parser") and "parser" not in reported
            if lacks_parser or notice.startswith("the embedding model can't read"):
                self.state.warn_once(notice)
        return result

    def read_filtered(self, document: Document, variables: dict[str, Any]) -> Any:
        """Like `read`, but a filter that names a conversation which has not begun matches nothing."""
        try:
            return self.read(document, variables)
        except NotFoundError as error:
            if not error.problems[0].place.endswith("where.stream"):
                raise
        return self.read(document, add_arguments(variables, where={"id": {"in": []}}))

    def _send_time_zone(self, name: str) -> None:
        try:
            self.execute(operations.SET_TIME_ZONE, {"input": {"timeZone": name}})
        except ForbiddenError:
            self.state.warn_once("`time_zone` is ignored, since this key may not write: the stored zone counts")
        self.unsent_time_zone = None

    def _wait_before_retry(self, state: RetryState, error: ClientError, is_repeatable: bool, url: str) -> None:
        # A read that has waited for memories in vain would wait as long again with each retry.
        is_waiting = isinstance(error, OperationError) and error.code in _UNCONSOLIDATED_CODES
        if is_repeatable and not is_waiting and (remaining := remaining_seconds()) < math.inf:
            if isinstance(error, OperationError) and error.code == OVERLOADED:
                raise error
            if replace(state).delay_after(error, is_repeatable) >= remaining:
                raise ResponseTimeoutError(f"no response from {url} in time: {error}")
        super()._wait_before_retry(state, error, is_repeatable and not is_waiting, url)
        if isinstance(error, ConnectError):
            self._find_local_server()

    def _find_local_server(self) -> None:
        if self.local_server:
            address = self.local_server.find()
            self._urls, self.state.key, self._token = [f"{address.url}/graphql"], address.key, None


def _is_local(url: str) -> bool:
    return url.strip().startswith("http://") and httpx.URL(url.strip()).host in ("localhost", "127.0.0.1", "::1")
