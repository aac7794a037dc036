# Generated from transport.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous requests over HTTP, with retries, and subscriptions that resume after a lost connection."""

import copy
import os
import time
from collections.abc import Callable, Generator
from functools import partial
from typing import Any, ClassVar, Self

import httpx

from .errors import AuthenticationError, ClientError, DisconnectedError, InvalidResponseError, OperationError
from .forks import ProcessHttp
from .protocol import (
    EVENT_STREAM,
    INVALID_REQUEST_CODE,
    JSON_TYPES,
    REQUEST_ID_HEADER,
    VERSION_PATH,
    Document,
    EventParser,
    Retries,
    RetryState,
    blame_old_server,
    check_request_id,
    choose_authorities,
    create_request_id,
    parse_json,
    parse_response,
    read_data,
    shown_position,
    to_client_error,
)


class SyncTransport:
    """Sends requests of one tenant to a server.

    `url` may have the URLs of several servers with the same tenants, separated by commas. If one fails, the next is
    used.
    `token` is an API key or a token, or a function that returns one; the function is called again when the token has
    expired. `timeout` is the maximum time for a response in seconds. An `http` client of your own can have further
    headers, certificates or a proxy. A forked process can go on using the client, and gets its own connections.
    """

    _default_max_reconnects: ClassVar[int] = 30
    _endpoint: ClassVar[str] = "/graphql"

    def __init__(
        self,
        url: str,
        *,
        token: str | Callable[[], str] | None = None,
        tenant: str | None = None,
        timeout: float = 60.0,
        retries: Retries | None = None,
        http: httpx.Client | None = None,
    ) -> None:
        servers = (each.strip().rstrip("/") for each in url.split(","))
        self._urls = [each.removesuffix("/graphql/app").removesuffix("/graphql") + self._endpoint for each in servers]
        if not all(each.startswith(("http://", "https://")) for each in self._urls):
            raise ValueError(f"`{url}` is not the URL of a server, such as http://127.0.0.1:8484")
        self._identity_headers = {"x-memql-tenant": tenant} if tenant else {}
        self._token_source = token if callable(token) else None
        self._token = _check_token(token) if isinstance(token, str) else None
        self._timeout = timeout
        self._retries = retries or Retries()
        self.position = 0
        """The highest journal position that this client has seen. Its reads show at least that one, and therefore its
        own writes. Set it to the position of another client to read what that one has written."""
        self.max_staleness = 0.0
        """How old the data of queries may be, in seconds. If it is not 0, any node of a cluster can read its copy of
        the data. Reads still show this client's own writes."""
        self._http = ProcessHttp[httpx.Client](http or self._configure_http())

    def _configure_http(self) -> Callable[[], httpx.Client]:
        """Return the function that creates the HTTP client of a process."""
        return partial(httpx.Client, verify=choose_authorities(self._urls))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._http.client.close()

    def acting_for(self, principal: str) -> Self:
        """Return a client with the rights of `principal` alone, one of the users for whom the token acts. Both use the
        same connections, until one of them is closed."""
        client = copy.copy(self)
        client._identity_headers = {**self._identity_headers, "x-memql-principal": principal}
        return client

    def _execute[T](self, document: Document, variables: dict[str, Any], parse: Callable[[Any], T]) -> T:
        """Send a query or a mutation. Return its parsed data."""
        document.add_keys(variables, self._retries.create_key)
        state = RetryState(self._retries, self._retries.max_retries, self._token_source is not None)
        while True:
            url = self._urls[0]
            try:
                headers, content = self._headers(JSON_TYPES), document.encode(variables, self.position)
                http, timeout = self._http.client, self._timeout
                with http.stream("POST", url, content=content, headers=headers, timeout=timeout) as response:
                    check_request_id(response)  # If the body is not read, the connection is not used again.
                    response.read()
                return parse(self._read_response(response))
            except (httpx.HTTPError, ClientError) as exception:
                error = to_client_error(exception, url)
            error = self._check_version(error, url)
            # If the response was lost, the server may have executed the request.
            is_repeatable = error.is_unsent or (document.is_repeatable and error.is_temporary)
            self._wait_before_retry(state, error, is_repeatable, url)

    def _subscribe[T](self, document: Document, variables: dict[str, Any], parse: Callable[[Any], T]) -> Generator[T]:
        """Start a subscription. Yield the parsed data of each message."""
        max_reconnects = self._retries.max_reconnects
        max_attempts = self._default_max_reconnects if max_reconnects is None else max_reconnects
        state = RetryState(self._retries, max_attempts, self._token_source is not None)
        timeout = httpx.Timeout(self._timeout, read=self._retries.stream_timeout)
        is_started = False
        while True:
            url = self._urls[0]
            try:
                headers, content = self._headers(EVENT_STREAM), document.encode(variables, self.position)
                http, pid = self._http.client, os.getpid()
                with http.stream("POST", url, content=content, headers=headers, timeout=timeout) as response:
                    check_request_id(response)
                    if not response.headers.get("content-type", "").startswith(EVENT_STREAM):
                        response.read()
                        self._read_response(response)
                        raise InvalidResponseError(f"the response from {url} is not an event stream")
                    is_started, events = True, EventParser()
                    for chunk in response.iter_bytes():
                        for text in events.feed(chunk):
                            data = self._read_body(parse_json(text, url), response.status_code)
                            if document.resume_after(variables, data):
                                raise DisconnectedError(f"{url} ended the stream")
                            state.reset()
                            if document.selects(data):
                                yield parse(data)
                            if os.getpid() != pid:
                                raise DisconnectedError("the stream belongs to the parent process; subscribe again")
                        if events.is_complete:
                            return
                raise DisconnectedError(f"{url} ended the stream")
            except (httpx.HTTPError, ClientError) as exception:
                error = to_client_error(exception, url, is_stream=True)
            error = self._check_version(error, url)
            # Without a cursor, messages could be missing after a reconnect.
            if is_started and document.resumption is None:
                raise error
            self._wait_before_retry(state, error, error.is_temporary, url)

    def _check_version(self, error: ClientError, url: str) -> ClientError:
        """Return the `error` of a request to `url`, or a `ServerTooOldError` if that explains it. The version isn't
        remembered, since the server may be upgraded at any time."""
        if not (isinstance(error, OperationError) and error.code == INVALID_REQUEST_CODE):
            return error

        server = url.removesuffix("/app").removesuffix("/graphql")
        try:
            response = self._http.client.get(server + VERSION_PATH, timeout=self._timeout)
            health = parse_json(response.content, server)
        except httpx.HTTPError, ClientError:
            return error  # A proxy may not pass this route on.
        return blame_old_server(error, health, server)

    def _read_response(self, response: httpx.Response) -> Any:
        """Return the data of a response, or raise its errors."""
        return self._read_body(parse_response(response), response.status_code, response.headers.get("retry-after"))

    def _read_body(self, body: Any, status: int, retry_after: str | None = None) -> Any:
        """Return the data of a parsed response, or raise its errors."""
        self.position = max(self.position, shown_position(body))
        return read_data(body, status, retry_after)

    def _headers(self, accept: str) -> httpx.Headers:
        if self._token is None and self._token_source is not None:
            token = self._token_source()
            self._token = _check_token(token)
        authorization = {"authorization": f"Bearer {self._token}"} if self._token else {}
        staleness = {"x-memql-max-staleness": str(self.max_staleness)} if self.max_staleness else {}
        own_headers = self._identity_headers | authorization | staleness
        if REQUEST_ID_HEADER not in self._http.client.headers:
            own_headers[REQUEST_ID_HEADER] = create_request_id()
        return httpx.Headers({"content-type": "application/json", "accept": accept, **own_headers}, "utf-8")

    def _wait_before_retry(self, state: RetryState, error: ClientError, is_repeatable: bool, url: str) -> None:
        """Wait until the next attempt, which uses another server than `url`. Raise the error if there must not be
        one."""
        if isinstance(error, AuthenticationError) and self._token_source is not None:
            self._token = None
        time.sleep(state.delay_after(error, is_repeatable))
        if url == self._urls[0]:
            self._urls = [*self._urls[1:], url]


def _check_token(token: str) -> str:
    """Return the token if a header can have it."""
    if token.isascii() and token.isprintable():
        return token
    raise ValueError("`token` has a character that no API key has; set it to the key alone, as it was created")
