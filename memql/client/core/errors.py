"""Errors of requests.

ClientError
├─ ConnectError             the connection could not be established
├─ DisconnectedError        the connection ended before the response: the request may have been executed
├─ ResponseTimeoutError     no response arrived in time; the server may still be executing the request
├─ InvalidResponseError     the response is not GraphQL, or belongs to another request
├─ SchemaMismatchError      the response does not match the schema that this code was generated for
└─ OperationError           the server refused the operation, or a part of it; `problems` says why
   ├─ AuthenticationError   the token is missing, invalid or expired
   ├─ ForbiddenError        you don't have permission
   ├─ InvalidInputError     the input is invalid
   ├─ NotFoundError         something that the input names does not exist, or you may not see it
   ├─ ConflictError         the data has changed: read it again, and decide anew
   │  └─ RequirementError   a REQUIRE of the statement is not met; `message` is its author's
   ├─ LimitExceededError    a limit was exceeded: request less
   ├─ ServerTooOldError     the server is older than this client, and doesn't understand the request
   ├─ UnavailableError      the tenant, or a part of it, is unavailable at the moment
   └─ ServerBusyError       a rate limit or an overload; `retry_after` says how long to wait

If `is_temporary` is true, the same request may succeed later. The client has then retried it already, unless that could
have written something twice.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any


class ClientError(Exception):
    """A request failed."""

    is_unsent: bool = False
    """Whether the request certainly did not reach the server."""
    is_temporary: bool = False
    """Whether the same request may succeed later."""
    retry_after: float | None = None
    """Seconds that the server asks to wait before the next request."""

    def __reduce__(self) -> tuple[Any, ...]:
        # By default, pickle calls the constructor with the message. A `multiprocessing.Pool` hangs if that fails.
        return _restore_error, (type(self), self.args), vars(self)


def _restore_error(error_type: type[ClientError], arguments: tuple[Any, ...]) -> ClientError:
    return error_type.__new__(error_type, *arguments)


class ConnectError(ClientError):
    is_unsent = True
    is_temporary = True


class DisconnectedError(ClientError):
    is_temporary = True


class ResponseTimeoutError(ClientError):
    pass


class InvalidResponseError(ClientError):
    pass


class SchemaMismatchError(ClientError):
    pass


@dataclass(frozen=True, slots=True)
class Problem:
    """One problem of a request. `place` is the path in the input, or the line and column of a query; `rendered` shows
    that place in the text of the query."""

    code: str
    message: str
    place: str = ""
    hint: str = ""
    rendered: str = ""

    def __str__(self) -> str:
        place = f"{self.place}: " if self.place else ""
        hint = f" ({self.hint})" if self.hint else ""
        return f"{place}{self.message} [{self.code}]{hint}"


@dataclass(frozen=True, slots=True)
class GraphqlError:
    """One error of a response. `path` is the field with the error; the server's log has the same `request_id`."""

    message: str
    code: str
    request_id: str = ""
    path: tuple[str | int, ...] = ()
    extensions: Mapping[str, Any] = field(default_factory=dict)

    @property
    def problems(self) -> tuple[Problem, ...]:
        details = self.extensions.get("problems") or [{"code": self.code, "message": self.message}]
        names = ("code", "message", "place", "hint")
        return tuple(Problem(*(str(each.get(name) or "") for name in names)) for each in details)


class OperationError(ClientError):
    """The server returned errors. `data` is the part of the result that it returned in spite of them, as JSON: if a
    mutation has several fields, the others may have been executed."""

    def __init__(
        self, errors: Sequence[GraphqlError], status: int, data: Any = None, retry_after: float | None = None
    ) -> None:
        self.errors, self.status, self.data, self.retry_after = tuple(errors), status, data, retry_after
        self.problems = tuple(problem for error in errors for problem in error.problems)
        self.is_temporary = all(error.extensions.get("retryable") is True for error in errors)
        super().__init__("; ".join(map(str, self.problems)))

    @property
    def code(self) -> str:
        return self.errors[0].code

    @property
    def request_id(self) -> str:
        return self.errors[0].request_id


class AuthenticationError(OperationError):
    pass


class ForbiddenError(OperationError):
    pass


class InvalidInputError(OperationError):
    pass


class NotFoundError(OperationError):
    pass


class ConflictError(OperationError):
    pass


class RequirementError(ConflictError):
    @property
    def message(self) -> str:
        return self.problems[0].message


class LimitExceededError(OperationError):
    pass


class ServerTooOldError(OperationError):
    pass


class UnavailableError(OperationError):
    pass


class ServerBusyError(OperationError):
    def __init__(
        self, errors: Sequence[GraphqlError], status: int, data: Any = None, retry_after: float | None = None
    ) -> None:
        super().__init__(errors, status, data, retry_after)
        self.is_temporary = True
