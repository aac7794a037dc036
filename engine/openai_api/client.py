"""Requests to any API that is compatible with OpenAI's. This is the only module that uses the package `openai`.

Texts leave this machine here and nowhere else. An API is used only if it is configured, and each request is limited in
seconds, attempts and bytes of the response. Requests that are refused for now, time out or break off are retried with a
backoff, unless the circuit breaker is open. The key is kept here and never shown, and the API's own messages are not
passed on.
"""

import re
import threading
from collections.abc import Callable, Mapping
from concurrent import futures
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

import orjson

from engine.openai_api.circuit_breaker import CircuitBreaker
from engine.openai_api.failure import ApiNames, Failure
from engine.runtime.clock import Clock
from engine.runtime.retry_after import parse_retry_after
from memql.errors import Reason, Refusal

if TYPE_CHECKING:
    from openai import APIResponse, OpenAI

T = TypeVar("T")

OPENAI_URL = "https://api.openai.com/v1"
MIN_BACKOFF_SECONDS = 0.5
"""Wait before the second attempt, doubled before each further one."""
MAX_PAUSE_SECONDS = 86_400.0
"""Longest wait that an API can ask for."""
_DAILY_QUOTA_PAUSE_SECONDS = 900.0
"""Gemini asks to wait less than a minute even if the quota of the day is spent."""
_CLOSING_INTERVAL = 0.05
"""Seconds between two checks whether the client was closed during a request."""
_ERROR_STATUSES = {
    "invalid_api_key": 401, "model_not_found": 404, "rate_limit_exceeded": 429, "context_length_exceeded": 400,
    "content_filter": 400, "invalid_request_error": 400,
}  # fmt: skip
"""The statuses of errors that have a name instead of a number. Others count as failures of the API."""
_BAD_KEY = re.compile(r"(?:\w+ ){0,4}(?:api[ _]key|auth key|authorization header)\b", re.IGNORECASE)
"""Gemini responds to a bad key with status 400, and says so only in words."""
_CONTEXT_ERRORS = (
    re.compile(r"request \((?P<tokens>\d{1,9}) tokens\) exceeds the available context size \((?P<size>\d{1,9})"),
    re.compile(r"This model's maximum context length is (?P<size>\d{1,9}) tokens\D{1,60}(?P<tokens>\d{1,9}) tokens"),
)
"""How the messages of llama.cpp, and of OpenAI and vLLM begin. Only their numbers are passed on."""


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

    @property
    def problem(self) -> Refusal | None:
        """Why no requests are sent at the moment, or None."""
        pause = self._breaker.pause()
        return pause.refusal if pause else None

    def load(self) -> "OpenAI | Failure":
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

    def retry(self, attempt: Callable[[], T | Failure]) -> T | Failure:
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

    # One request

    def request(
        self,
        send: Send,
        parse: Callable[[bytes], T | Failure],
        max_bytes: int,
        *,
        is_probe: bool = False,
        turns: int = 1,
    ) -> T | Failure:
        """Send one request, and return what `parse` finds in the response, which may have up to `max_bytes`.

        A probe has a harmless text, and follows a failure to find out whether the texts caused it. It is sent during a
        pause too: otherwise a text whose failures cause the pause would cause the next one as well, forever.

        The response may take `turns` times the timeout, which `send` has to allow too.
        """
        if not is_probe and (pause := self._breaker.check()):
            return pause
        result = self._await_response(send, max_bytes, turns)
        parsed = result if isinstance(result, Failure) else self._explain_error_body(result) or parse(result)
        if isinstance(parsed, Failure):
            self._breaker.record_failure(parsed)
        else:
            self._breaker.record_success()
        return parsed

    def _await_response(self, send: Send, max_bytes: int, turns: int) -> bytes | Failure:
        """Send a request from a thread of its own, since nothing can interrupt a thread that waits for a response, and
        the package reads that of an error however long it takes."""
        client = self.load()
        if isinstance(client, Failure):
            return client
        deadline = self._clock.monotonic() + self._options.timeout_seconds * turns
        future: futures.Future[bytes | Failure] = futures.Future()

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

    def _request(self, client: "OpenAI", send: Send, max_bytes: int, deadline: float) -> bytes | Failure:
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
            delay, is_day_spent = _read_quota_details(error.body)
            retry_after = max(retry_after, delay)
            if is_day_spent:
                what = f"the daily quota of the {self._names.title} is used up"
                problem = self._names.problem("QUOTA", what, "wait for the next day, or raise it with the provider")
                return Failure(problem, retry_after=max(retry_after, _DAILY_QUOTA_PAUSE_SECONDS))
            message = _read_message(error.body) if error.status_code == 400 else ""
            status = 401 if _BAD_KEY.match(message) else error.status_code
            return self._explain_context_error(message) or self._explain_status(status, error.code, retry_after)
        except openai.APITimeoutError:
            return self._timeout_failure()
        except openai.APIConnectionError:
            what = f"the {self._names.title} can't be reached"
            hint = f"check the network and `{self._names.table}.base_url`"
            return Failure(self._names.problem("UNREACHABLE", what, hint), can_retry=True)

    def _read_body(self, response: "APIResponse[Any]", max_bytes: int, deadline: float) -> bytes | Failure:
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

    def _explain_context_error(self, message: str) -> Failure | None:
        match = next(filter(None, (pattern.match(message) for pattern in _CONTEXT_ERRORS)), None)
        if match is None:
            return None
        names, tokens, size = self._names, int(match["tokens"]), int(match["size"])
        what = f"the {names.title} rejects a request of {tokens:,} tokens, since the model's context holds {size:,}"
        problem = names.problem("REFUSED", what, names.context_hint or names.rejection_hint)
        return Failure(problem, is_text_fault=True, exceeds_context=True)

    def _explain_error_body(self, body: bytes) -> Failure | None:
        """Return the failure that a response with status 200 reports, or None. Gateways such as OpenRouter send the
        status before the model has replied, and an error with its own status afterwards."""
        try:
            response = orjson.loads(body) if b'"error"' in body else None
        except orjson.JSONDecodeError:
            return None
        match response:
            case {"error": error} | {"choices": [{"error": error}, *_]} if error:
                details = error if isinstance(error, dict) else {}
            case {"choices": [{"finish_reason": "error"}, *_]}:
                details = {}
            case _:
                return None
        code = str(details.get("code"))
        if code.isascii() and code.isdigit() and len(code) == 3 and code >= "400":
            return self._explain_status(int(code), code)
        return self._explain_status(
            _ERROR_STATUSES.get(code) or _ERROR_STATUSES.get(str(details.get("type")), 502), code
        )

    def _explain_status(self, status: int, code: str | None, retry_after: float = 0.0) -> Failure:
        """Return the failure that an HTTP status stands for. `code` is that of the error in the response."""
        names = self._names
        if status in (401, 403):
            what = f"the {names.title} {'does not accept the key' if self._key else 'requires a key'}"
            return Failure(
                names.problem("KEY", what, f"set {names.key_variable} to a key of this API"), is_forbidden=status == 403
            )
        if status == 402 or code == "insufficient_quota":
            what, hint = f"the quota of the {names.title} is used up", "check your account with the provider"
            return Failure(names.problem("QUOTA", what, hint))
        if status == 404:
            what = f"the {names.title} has no model `{self._options.model}`, or there is no API at this address"
            hint = f"check `{names.table}.model` and `{names.table}.base_url`"
            return Failure(names.problem("MODEL", what, hint))
        if status in (408, 409, 425, 429) or status >= 500:
            what = f"the {names.title} {'is used too often' if status == 429 else f'fails with status {status}'}"
            hint = f"it asks to wait {retry_after:,.0f} seconds" if retry_after else "try again later"
            return Failure(names.problem("BUSY", what, hint), can_retry=True, retry_after=retry_after)
        what = f"the {names.title} rejects the request with status {status}"
        return Failure(names.problem("REFUSED", what, names.rejection_hint), is_text_fault=True)


def _read_quota_details(body: object) -> tuple[float, bool]:
    """Return the seconds of an error's `RetryInfo`, and whether its `QuotaFailure` names a daily quota. Google's APIs
    send these instead of `Retry-After`."""
    match body:
        case [inner] | {"error": inner}:
            return _read_quota_details(inner)
    details = body.get("details") if isinstance(body, dict) else None
    seconds, is_daily = 0.0, False
    for detail in details if isinstance(details, list) else ():
        match detail:
            case {"retryDelay": str(delay)} if re.fullmatch(r"[0-9]+(\.[0-9]+)?s", delay):
                seconds = min(float(delay[:-1]), MAX_PAUSE_SECONDS)
            case {"violations": list(violations)}:
                is_daily |= any("PerDay" in str(each.get("quotaId")) for each in violations if isinstance(each, dict))
    return seconds, is_daily


def _read_message(body: object) -> str:
    """Return the message of an error. Only its beginning is the API's own: further on, it may quote users' texts."""
    match body:
        case [inner] | {"error": inner} | {"message": inner}:
            return _read_message(inner)
    return body if isinstance(body, str) else ""
