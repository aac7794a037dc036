"""Requests to any API that is compatible with OpenAI's. This is the only module that uses the package `openai`.

Texts leave this machine here and nowhere else. An API is used only if it is configured, and each request is limited in
seconds, attempts and bytes of the response. Requests that are refused for now, time out or break off are retried with a
backoff, unless the circuit breaker is open. The key is kept here and never shown. The API's own messages reach no
caller, and the log only if the request had no text of anybody.
"""

import threading
from collections.abc import Callable, Mapping
from concurrent import futures
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import structlog

from engine.openai_api.circuit_breaker import CircuitBreaker
from engine.openai_api.failure import ApiNames, Failure
from engine.openai_api.service_errors import (
    MAX_PAUSE_SECONDS,
    ServiceError,
    explain_error,
    find_error_in_body,
    read_details,
)
from engine.runtime.clock import Clock
from engine.runtime.retry_after import parse_retry_after
from memql.errors import Reason, Refusal

if TYPE_CHECKING:
    from openai import APIResponse, OpenAI

log = structlog.get_logger(__name__)


OPENAI_URL = "https://api.openai.com/v1"
MIN_BACKOFF_SECONDS = 0.5
"""Wait before the second attempt, doubled before each further one."""
REASON_SECONDS = 600.0
"""Time after which the API's own reason for a kind of failure is asked for and logged again."""
OUTAGE_SECONDS = 120.0
"""Time for which an API may be busy or failing before it is asked for its reason."""
_CLOSING_INTERVAL = 0.05
"""Seconds between two checks whether the client was closed during a request."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiOptions:
    """The address of an API, the requested model, and the limits of their use. The fields have the names of the
    settings in the API's table, which describe them."""

    base_url: str
    model: str
    timeout_seconds: float
    attempts: int
    wait_seconds: float
    breaker_failures: int
    rest_seconds: float


Send = Callable[["OpenAI", Mapping[str, Any]], AbstractContextManager["APIResponse[Any]"]]
"""Sends a request with the given headers, and returns its response as a stream."""


class ApiClient:
    """An API at one address. Cheap to create: it imports and requests nothing until it is used. Safe to use from any
    thread."""

    def __init__(
        self,
        names: ApiNames,
        options: ApiOptions,
        clock: Clock,
        key: str,
        sleep: Callable[[float], object] | None = None,
    ) -> None:
        self._names, self._options, self._clock, self._key = names, options, clock, key.strip()
        self._closing = threading.Event()
        self._sleep = sleep or self._closing.wait
        self._client_lock = threading.Lock()
        self._openai: OpenAI | None = None
        self._breaker = CircuitBreaker(
            names, clock, options.breaker_failures, options.rest_seconds, options.wait_seconds
        )
        self._failing_since: float | None = None
        self._next_inquiries: dict[str, float] = {}
        """When the reason for each code of failures may be asked for again."""
        self._next_reasons: dict[int, float] = {}
        """When an error with each status may be logged again."""

    @property
    def problem(self) -> Refusal | None:
        """Why no requests are sent at the moment, or None."""
        pause = self._breaker.pause()
        return pause.refusal if pause else None

    def load(self) -> OpenAI | Failure:
        """Load the package and return its client. This sends no request."""
        if not (self._key.isascii() and self._key.isprintable()):
            what = f"the key of the {self._names.title} has a character that can't be sent"
            hint = f"set {self._names.key_variable} to the key alone"
            return Failure(self._names.problem("KEY", what, hint), is_sent=False)
        with self._client_lock:
            if self._openai is None:
                try:
                    import openai

                    self._openai = openai.OpenAI(
                        base_url=self._options.base_url,
                        api_key=self._key or "none",
                        timeout=self._options.timeout_seconds,
                        max_retries=0,
                    )
                except Exception:  # without a client the cause doesn't matter
                    what = f"the client of the {self._names.title} can't be created"
                    hint = f"check that `{self._names.table}.base_url` is an address"
                    return Failure(self._names.problem("UNSUPPORTED", what, hint), is_sent=False)
            return self._openai

    def close(self) -> None:
        """Abandon all requests, so that nobody has to wait for them, and refuse further ones."""
        self._closing.set()
        if self._openai:
            self._openai.close()

    def retry[T](self, attempt: Callable[[], T | Failure]) -> T | Failure:
        """Call `attempt` until it succeeds, and return the last failure if it doesn't. An attempt sends one request,
        unless a limit of the caller doesn't allow it."""
        failure: Failure | None = None
        for number in range(1, self._options.attempts + 1):
            result = attempt()
            if not isinstance(result, Failure):
                return result
            if failure and result.reason is Reason.LIMIT:
                return failure  # the cause of the further attempt
            failure = result
            wait = max(result.retry_after, self._backoff(number))
            if (
                not result.can_retry
                or self._breaker.pause()
                or number == self._options.attempts
                or wait > self._options.wait_seconds
            ):
                return result
            self._sleep(wait)
        raise AssertionError("the last attempt returns a result")

    def _backoff(self, attempt: int) -> float:
        """Return the wait after an attempt: doubled each time, and shortened at random by up to a half, so that clients
        that failed at the same time don't retry at the same time."""
        jitter = int.from_bytes(self._clock.entropy(2), "big") / 65_536
        return min(MIN_BACKOFF_SECONDS * 2.0 ** (attempt - 1), self._options.wait_seconds) * (1 - jitter / 2)

    def should_ask_reason(self, failure: Failure) -> bool:
        """Return whether a blank probe should follow a failure, so that the log gets the API's own reason. A failure
        that may pass by itself must have lasted for a while."""
        now = self._clock.monotonic()
        failing_since = self._failing_since
        is_lasting = failing_since is not None and now >= failing_since + OUTAGE_SECONDS
        if not failure.is_unexplained or (failure.can_retry and not is_lasting):
            return False

        if now < self._next_inquiries.get(failure.problem.code, now):
            return False
        self._next_inquiries[failure.problem.code] = now + REASON_SECONDS
        return True

    # One request

    def request[T](
        self,
        send: Send,
        parse: Callable[[bytes], T | Failure],
        max_bytes: int,
        *,
        is_probe: bool = False,
        is_blank: bool = False,
        turns: int = 1,
    ) -> T | Failure:
        """Send one request, and return what `parse` finds in the response, which may have up to `max_bytes`.

        A probe has a harmless text, and follows a failure to find out whether the texts caused it. It is sent during a
        pause too: otherwise a text whose failures cause the pause would cause the next one as well, forever. A
        blank request has nothing that a user or a tenant has written, so its error is logged in the API's own words.

        The response may take `turns` times the timeout, which `send` has to allow too.
        """
        if not is_probe and (pause := self._breaker.check()):
            return pause

        result = self._await_response(send, max_bytes, turns)
        if isinstance(result, bytes):
            result = find_error_in_body(result) or result
        if isinstance(result, ServiceError):
            result = self._explain(result, is_blank=is_blank)

        parsed = result if isinstance(result, Failure) else parse(result)
        if isinstance(parsed, Failure):
            self._breaker.record_failure(parsed)
            if self._failing_since is None and parsed.can_retry:
                self._failing_since = self._clock.monotonic()
        else:
            self._failing_since = None
            self._breaker.record_success()
        return parsed

    def _explain(self, error: ServiceError, *, is_blank: bool) -> Failure:
        failure = explain_error(error, self._names, self._options.model, has_key=bool(self._key))

        now = self._clock.monotonic()
        if is_blank and failure.is_unexplained and now >= self._next_reasons.get(error.status, now):
            self._next_reasons[error.status] = now + REASON_SECONDS
            log.warning("probe refused", api=self._names.table, status=error.status, reason=error.quote(self._key))
        return failure

    def _await_response(self, send: Send, max_bytes: int, turns: int) -> bytes | ServiceError | Failure:
        """Send a request from a thread of its own, since nothing can interrupt a thread that waits for a response, and
        the package reads that of an error however long it takes."""
        client = self.load()
        if isinstance(client, Failure):
            return client
        deadline = self._clock.monotonic() + self._options.timeout_seconds * turns
        future: futures.Future[bytes | ServiceError | Failure] = futures.Future()

        def run() -> None:
            try:
                future.set_result(self._request(client, send, max_bytes, deadline))
            except BaseException as error:
                future.set_exception(error)

        if not self._closing.is_set():
            threading.Thread(target=run, name="api request", daemon=True).start()
        while not self._closing.is_set():
            if futures.wait([future], _CLOSING_INTERVAL).done:
                return future.result()
            if self._clock.monotonic() > deadline:
                return self._timeout_failure()
        what = f"the {self._names.title} is no longer used, since the process ends"
        return Failure(self._names.problem("CLOSED", what, "repeat the request after the next start"), is_billed=True)

    def _request(self, client: OpenAI, send: Send, max_bytes: int, deadline: float) -> bytes | ServiceError | Failure:
        import openai

        # Without a key there is no Authorization header, and OpenAI's settings in the environment go to OpenAI only.
        omitted_headers = [] if self._key else ["Authorization"]
        omitted_headers += (
            [] if self._options.base_url.rstrip("/") == OPENAI_URL else ["OpenAI-Organization", "OpenAI-Project"]
        )
        try:
            with send(client, dict.fromkeys(omitted_headers, openai.omit)) as response:
                return self._read_body(response, max_bytes, deadline)
        except openai.APIStatusError as error:
            retry_after = parse_retry_after(
                error.response.headers.get("retry-after", ""), self._clock, MAX_PAUSE_SECONDS
            )
            return ServiceError(error.status_code, read_details(error.body), retry_after)
        except openai.APITimeoutError:
            return self._timeout_failure()
        except openai.APIConnectionError:
            what = f"the {self._names.title} can't be reached"
            hint = f"check the network and `{self._names.table}.base_url`"
            return Failure(self._names.problem("UNREACHABLE", what, hint), can_retry=True)

    def _read_body(self, response: APIResponse[Any], max_bytes: int, deadline: float) -> bytes | Failure:
        """Return the complete response, or a failure if it is too long or takes too long."""
        body = bytearray()
        try:
            for chunk in response.iter_bytes():
                body += chunk
                if len(body) > max_bytes:
                    what = f"the response of the {self._names.title} has more than {max_bytes:,} bytes"
                    hint = f"check `{self._names.table}.base_url`"
                    return Failure(self._names.problem("ANSWER", what, hint), is_billed=True)
                if self._clock.monotonic() > deadline:
                    return self._timeout_failure()
        except Exception:  # the HTTP client beneath raises its own exceptions if the connection breaks
            what = f"the {self._names.title} broke off its response"
            return Failure(self._names.problem("ANSWER", what, "try again later"), can_retry=True, is_billed=True)
        return bytes(body)

    def _timeout_failure(self) -> Failure:
        setting = f"`{self._names.table}.timeout_seconds` ({self._options.timeout_seconds:g})"
        what = f"the {self._names.title} did not respond within {setting}"
        return Failure(
            self._names.problem("LATE", what, "try again later, or raise the timeout"), can_retry=True, is_billed=True
        )
