"""GraphQL over HTTP without the connection: documents, retries, and the parsing of responses and event streams."""

import json
import os
import random
import re
import ssl
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict, dataclass
from email.utils import parsedate_to_datetime
from typing import Any
from uuid import UUID

import httpx

from .client_version import CLIENT_VERSION
from .errors import (
    AuthenticationError,
    ClientError,
    ConflictError,
    ConnectError,
    DisconnectedError,
    ForbiddenError,
    GraphqlError,
    InvalidInputError,
    InvalidResponseError,
    LimitExceededError,
    NotFoundError,
    OperationError,
    Problem,
    RequirementError,
    ResponseTimeoutError,
    ServerBusyError,
    ServerTooOldError,
    UnavailableError,
)

JSON_TYPES = "application/graphql-response+json, application/json;q=0.9"
EVENT_STREAM = "text/event-stream"
REQUEST_ID_HEADER = "x-request-id"
VERSION_PATH = "/livez"
"""The route that has the server's version. It needs no key."""
INVALID_REQUEST_CODE = "GRAPHQL_INVALID"
"""The code of a request that doesn't match the server's schema, by a mistake or because the server is too old."""
BUSY_STATUSES = frozenset({429, 502, 503, 504})
EXPIRED_TOKEN_CODES = frozenset({"UNAUTHENTICATED", "TOKEN_EXPIRED", "EXPIRED"})
"""Codes of errors in a stream whose token has expired."""
ERRORS_BY_REASON: Mapping[str, type[OperationError]] = {
    "invalid": InvalidInputError,
    "not_found": NotFoundError,
    "conflict": ConflictError,
    "forbidden": ForbiddenError,
    "limit": LimitExceededError,
    "unavailable": UnavailableError,
}


# Retries


@dataclass(frozen=True, slots=True)
class Retries:
    """When to repeat a failed request. The delay doubles with each attempt; half of it is random."""

    max_retries: int = 6
    """With the other defaults, the attempts take 12 seconds at least, in which a server can restart."""
    max_reconnects: int | None = None
    """Attempts to resume a subscription between two messages. Default: 30; an `HttpExecutor` has no limit."""
    first_delay: float = 0.25
    max_delay: float = 10.0
    max_retry_after: float = 60.0
    """Longest delay that the server may ask for, in seconds. If it asks for more, the request fails."""
    stream_timeout: float = 60.0
    """Seconds without data after which a stream counts as disconnected. Servers send a heartbeat more often."""
    create_key: Callable[[], str] = lambda: str(uuid.uuid4())
    """Creates idempotency keys: under one key, the server executes a mutation only once."""
    jitter: Callable[[], float] = random.random
    """Returns numbers from 0 to 1: the random part of each delay."""


@dataclass(slots=True)
class RetryState:
    """The failed attempts of one request, or of a subscription since its last message."""

    retries: Retries
    max_attempts: int
    can_renew_token: bool
    attempts: int = 0
    is_token_renewed: bool = False

    def reset(self) -> None:
        self.attempts, self.is_token_renewed = 0, False

    def delay_after(self, error: ClientError, is_repeatable: bool) -> float:
        """Return the seconds to wait before the next attempt. Raise the error if there must not be one."""
        if isinstance(error, AuthenticationError) and self.can_renew_token and not self.is_token_renewed:
            self.is_token_renewed = True
            return 0.0
        retry_after = error.retry_after or 0.0
        if not is_repeatable or self.attempts == self.max_attempts or retry_after > self.retries.max_retry_after:
            raise error
        delay = min(self.retries.max_delay, self.retries.first_delay * 2.0 ** min(self.attempts, 30))
        self.attempts += 1
        return max(retry_after, delay * (0.5 + self.retries.jitter() / 2))


# Requests


@dataclass(frozen=True, slots=True)
class Resumption:
    """How a subscription resumes: `variable` takes the last cursor of the field `field`. A message of the type
    `end_type` says that the server ends the stream, and where to resume."""

    variable: str
    field: str
    end_type: str | None = None


@dataclass(frozen=True, slots=True)
class Document:
    """An operation. Without a text, the client sends its ID, which the server knows from `documents.json`."""

    name: str | None
    text: str | None
    id: str = ""
    key_paths: tuple[tuple[str, ...], ...] = ()
    """Where the variables have idempotency keys; `*` stands for each item of a list."""
    is_repeatable: bool = True
    """Whether sending the operation twice has the same effect as sending it once."""
    resumption: Resumption | None = None
    message_types: tuple[str, ...] = ()
    """The types of messages that the subscription selects; others are not yielded. Without any, all are."""
    awaits_own_events: bool = False
    """Whether `waitForMemories` waits for the caller's events alone."""
    may_skip_wait: bool = False
    """Whether a statement that reads nothing derived from events needn't wait for their memories."""

    def encode(self, variables: Mapping[str, Any], position: int) -> bytes:
        """Return the body of the request. Its reads show at least the state at `position`."""
        source = {"documentId": self.id} if self.text is None else {"query": self.text}
        extensions = {"atLeast": position, **({"waitFor": "own"} if self.awaits_own_events else {})}
        extensions |= {"maySkipWait": True} if self.may_skip_wait else {}
        body = {"operationName": self.name, "variables": variables, "extensions": extensions}
        return json.dumps({**source, **body}, ensure_ascii=False, default=_encode_uuid).encode()

    def selects(self, data: Mapping[str, Any]) -> bool:
        """Return whether the subscription selects this message."""
        message = next(iter(data.values()), None)
        return not self.message_types or (message or {}).get("__typename") in self.message_types

    def add_keys(self, variables: Mapping[str, Any], create_key: Callable[[], str]) -> None:
        """Add the idempotency keys that the caller has not set."""
        for path in self.key_paths:
            _add_key(variables, path, create_key)

    def resume_after(self, variables: dict[str, Any], data: Mapping[str, Any]) -> bool:
        """Set the variables to resume after this message. Return whether the server ends the stream with it."""
        if self.resumption is None:
            return False
        message = data.get(self.resumption.field) or {}
        is_end = self.resumption.end_type is not None and message.get("__typename") == self.resumption.end_type
        if is_end:
            variables[self.resumption.variable] = message.get("after")
        elif cursor := message.get("cursor"):
            variables[self.resumption.variable] = cursor
        return is_end


def _add_key(value: Any, path: tuple[str, ...], create_key: Callable[[], str]) -> None:
    step, *rest = path
    if step == "*":
        for item in value if isinstance(value, list) else ():
            _add_key(item, tuple(rest), create_key)
    elif isinstance(value, dict) and rest:
        _add_key(value.get(step), tuple(rest), create_key)
    elif isinstance(value, dict) and value.get(step) is None:
        value[step] = create_key()


def choose_authorities(urls: list[str]) -> ssl.SSLContext | bool:
    """Return `verify` for httpx. It trusts the authorities that a variable names, or else only certifi's, which lack a
    company's own: those of the system are added then."""
    has_variable = os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")
    if has_variable or not any(url.startswith("https://") for url in urls):
        return True
    context = httpx.create_ssl_context()
    context.load_default_certs()
    return context


def create_request_id() -> str:
    return f"memql-{uuid.uuid4().hex}"


# Responses


def check_request_id(response: httpx.Response) -> None:
    """Raise `InvalidResponseError` if a response has the ID of another request. A proxy may remove the ID or set its
    own, so only those count that a client has created."""
    ids = re.findall(r"memql-[0-9a-f]{32}", response.headers.get(REQUEST_ID_HEADER, ""))
    if any(each not in response.request.headers.get(REQUEST_ID_HEADER, "") for each in ids):
        raise InvalidResponseError(
            f"the response from {response.url} belongs to another request; "
            "check that no two processes share a connection, and that no proxy caches responses"
        )


def to_client_error(error: Exception, url: str, is_stream: bool = False) -> ClientError:
    """Convert an error of httpx. A timeout is temporary only for a stream: to repeat a request that is slow would
    make the server slower."""
    if isinstance(error, ClientError):
        return error
    if isinstance(error, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout):
        return ConnectError(f"can't connect to {url}")
    if isinstance(error, httpx.TimeoutException) and not is_stream:
        return ResponseTimeoutError(f"no response from {url} in time")
    if isinstance(error, httpx.TransportError):
        return DisconnectedError(f"the connection to {url} ended before the response")
    return InvalidResponseError(f"the request to {url} failed: {error}")


def parse_response(response: httpx.Response) -> Any:
    """Return the parsed body of a response."""
    try:
        return parse_json(response.content, str(response.url))
    except InvalidResponseError:
        # A proxy in front of the server may refuse a request in its own format.
        if response.status_code not in {401, 403} | BUSY_STATUSES:
            raise
        code = f"HTTP_{response.status_code}"
        return {"errors": [{"message": response.reason_phrase, "extensions": {"code": code}}]}


def parse_json(text: str | bytes, url: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        raise InvalidResponseError(f"the response from {url} is not GraphQL") from None


def read_data(body: Any, status: int, retry_after: str | None = None) -> Any:
    """Return the data of a parsed response, or raise its errors."""
    if not isinstance(body, dict) or (body.get("data") is None and not body.get("errors")):
        raise InvalidResponseError("the response has neither data nor errors")
    if not body.get("errors"):
        return body["data"]
    errors = [_parse_error(error) for error in body["errors"]]
    wait_ms = max(error.extensions.get("retryAfterMs", 0) for error in errors)
    error_type = ERRORS_BY_REASON.get(str(errors[0].extensions.get("reason")), OperationError)
    if status == 401 or any(error.code in EXPIRED_TOKEN_CODES for error in errors):
        error_type = AuthenticationError
    elif errors[0].code == "REQUIREMENT_FAILED":
        error_type = RequirementError
    elif status in BUSY_STATUSES or wait_ms:
        error_type = ServerBusyError
    elif status == 403 or errors[0].code == "FORBIDDEN":
        error_type = ForbiddenError
    raise error_type(errors, status, body.get("data"), _parse_retry_after(retry_after) or wait_ms / 1000 or None)


def shown_position(body: Any) -> int:
    """Return the journal position that a response shows; 0 if it does not say."""
    extensions = body.get("extensions") if isinstance(body, dict) else None
    position = extensions.get("position") if isinstance(extensions, dict) else None
    return position if isinstance(position, int) else 0


def _parse_error(error: Mapping[str, Any]) -> GraphqlError:
    extensions = error.get("extensions") or {}
    code, request_id = str(extensions.get("code", "REFUSED")), str(extensions.get("requestId", ""))
    return GraphqlError(str(error.get("message", "")), code, request_id, tuple(error.get("path") or ()), extensions)


def _parse_retry_after(value: str | None) -> float | None:
    """Return the seconds of a Retry-After header, which has seconds or a date."""
    if not value:
        return None
    try:
        return max(0.0, float(value))
    except ValueError:
        pass
    try:
        return max(0.0, parsedate_to_datetime(value).timestamp() - time.time())
    except ValueError:
        return None


def find_version_problem(health: Any, url: str, reason: str) -> Problem | None:
    """Return the problem to report if the server at `url` is older than this client. `health` is the parsed body of
    `VERSION_PATH`, and `reason` the server's message for a request that doesn't match its schema."""
    version = str(health.get("version")) if isinstance(health, dict) else ""
    release = _parse_release(version)
    if not release or release >= _parse_release(CLIENT_VERSION):
        return None

    message = (
        f"the server at {url} has version {version}, "
        f"and doesn't understand this request from a client of version {CLIENT_VERSION}: {reason.rstrip('.')}"
    )
    hint = f"upgrade the server to {CLIENT_VERSION}, or use a client of version {version}"
    return Problem("SERVER_TOO_OLD", message, hint=hint)


def blame_old_server(error: OperationError, health: Any, url: str) -> OperationError:
    """Return the `error` for an invalid request, or a `ServerTooOldError` if `health` shows an older server."""
    problem = find_version_problem(health, url, error.errors[0].message)
    if problem is None:
        return error

    details = GraphqlError(problem.message, problem.code, error.request_id, extensions={"problems": [asdict(problem)]})
    return ServerTooOldError([details], error.status)


def _parse_release(version: str) -> tuple[int, ...]:
    """Return the major and minor number, or nothing for another text. A patch release doesn't change the schema."""
    match = re.match(r"(\d+)\.(\d+)\.", version)
    return tuple(map(int, match.groups())) if match else ()


class EventParser:
    """Parses a stream of server-sent events. `is_complete` is true after the last one."""

    def __init__(self) -> None:
        self.is_complete = False
        self._rest, self._event, self._data = b"", "", list[str]()

    def feed(self, chunk: bytes) -> Iterator[str]:
        """Yield the data of the messages that end in this chunk."""
        *lines, self._rest = (self._rest + chunk).split(b"\n")
        for line in lines:
            name, _, value = line.rstrip(b"\r").decode("utf-8", "replace").partition(":")
            if name == "event":
                self._event = value.removeprefix(" ")
            elif name == "data":
                self._data.append(value.removeprefix(" "))
            elif not line.strip():
                event, text = self._event, "\n".join(self._data)
                self._event, self._data = "", []
                if event == "complete":
                    self.is_complete = True
                    return
                if event == "next":
                    yield text


def _encode_uuid(value: object) -> str:
    if isinstance(value, UUID):
        return str(value)
    raise TypeError(f"can't convert {type(value).__name__} to JSON")
