"""HTTP responses: JSON, and errors in the format of GraphQL."""

from typing import Any

import orjson
from cross_web import HTTPException
from starlette.responses import Response

from memql.errors import Reason, Refusal
from server.auth.identity import UNAUTHENTICATED, RateLimitRefusal


class InvalidRequestError(HTTPException):
    """An invalid request, with its error code."""

    def __init__(self, status: int, code: str, message: str) -> None:
        super().__init__(status, message)
        self.code = code


def json_response(body: Any, status: int = 200) -> Response:
    return Response(orjson.dumps(body), status, media_type="application/json")


def error_response(status: int, code: str, message: str, request_id: str, *, place: str = "") -> Response:
    """Return the error response of a request that did not reach GraphQL. `place` is the field that is wrong."""
    extensions = {"code": code, "requestId": request_id} | ({"place": place} if place else {})
    return json_response({"errors": [{"message": message, "extensions": extensions}]}, status)


_STATUS = {Reason.LIMIT: 429, Reason.UNAVAILABLE: 503}


def refusal_response(refusal: Refusal, request_id: str) -> Response:
    """Return the response for a caller that is unauthenticated, not allowed, or refused for now."""
    problem = refusal.problems[0]
    status = 401 if problem.code == UNAUTHENTICATED else _STATUS.get(refusal.reason, 403)
    message = f"{problem.message}: {problem.hint}" if problem.hint else problem.message
    response = error_response(status, problem.code, message, request_id)
    if status == 401:
        response.headers["www-authenticate"] = "Bearer"
    if isinstance(refusal, RateLimitRefusal):
        response.headers["retry-after"] = str(refusal.seconds)
    return response
