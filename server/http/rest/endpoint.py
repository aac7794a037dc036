"""Respond to the requests of the REST API: authenticate, find the route, read its fields, and call it."""

import json
from collections import Counter
from contextlib import suppress
from functools import cache
from typing import Any

from cross_web import HTTPException
from pydantic import ValidationError
from starlette.datastructures import MutableHeaders
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from memql.client.core.errors import OperationError, Problem
from memql.client.core.runtime import StatementError
from memql.errors import Refusal
from server import __version__
from server.auth.origins import may_be_forged
from server.http.graphql_http import Endpoint
from server.http.request_body import BodyLimitError, RequestBody
from server.http.responses import json_response, refusal_response
from server.http.rest import api, paths
from server.http.rest.call import Call
from server.http.rest.errors import RestError, from_operation, from_validation, refuse
from server.http.rest.fields import Input
from server.http.rest.mem0 import handlers as mem0
from server.http.rest.routes import Route

_DESCRIPTIONS = {paths.DESCRIPTION: api.routes, paths.MEM0_DESCRIPTION: mem0.routes}


async def respond(graphql: Endpoint, scope: Scope, receive: Receive, send: Send) -> None:
    body = RequestBody(receive, graphql.body_limiter)
    request = Request(_with_bearer(scope), body.receive)
    try:
        response = await _call_route(graphql, request, receive)
    except ClientDisconnect:
        return
    except RestError as error:
        response = error.to_response(request.state.request_id)
    finally:
        body.close()
    response.headers["cache-control"] = "no-store"
    await response(scope, receive, send)


def _with_bearer(scope: Scope) -> Scope:
    """Return the request with its key as other routes and nodes expect it. mem0 has two other ways to send one."""
    headers = MutableHeaders(raw=list(scope["headers"]))
    scheme, _, key = headers.get("authorization", "").strip().partition(" ")
    if scheme.lower() == "token":
        headers["authorization"] = f"Bearer {key}"
    elif not scheme and "x-api-key" in headers:
        headers["authorization"] = f"Bearer {headers['x-api-key']}"
    return {**scope, "headers": headers.raw, "state": dict(scope["state"])}


async def _call_route(graphql: Endpoint, request: Request, receive: Receive) -> Response:
    base_path = request.scope["root_path"]
    path = request.scope["path"]
    path = path.removeprefix(base_path) if path.startswith(f"{base_path}/") else path
    if path in _DESCRIPTIONS and request.method == "GET":  # Like the schema in the repository, they hold no secret.
        return json_response(_describe(path) | {"servers": [{"url": _read_origin(request) + base_path}]})
    caller = await graphql.identify(request, counts_once=True)
    if isinstance(caller, Refusal):
        raise _from_refusal(caller)
    route, path_fields = _find_route(request.method, path)
    if request.method == "GET" and may_be_forged(request.headers):
        message = "a link or a page of another site may have caused this request"
        raise refuse("GET_NOT_ALLOWED", "", message, "send it from a program", status=403)
    fields = await _read_fields(graphql, request, route, path_fields)
    call = Call(graphql, request, receive, caller[0], deletes=route.deletes)
    for problem in fields.find_ignored():
        call.report(problem)
    if request.method == "GET" and await _has_body(request):
        call.report(Problem("UNSUPPORTED", "the body of a GET request is not read", "", "put its fields into the URL"))
    try:
        result = await route.handler(call, fields)
    except OperationError as error:
        raise from_operation(error, route.places) from None
    except StatementError as error:
        raise RestError(400, error.problems) from None
    return Response(result.model_dump_json(), headers=call.headers, media_type="application/json")


@cache
def _describe(path: str) -> dict[str, Any]:
    return _DESCRIPTIONS[path].describe(__version__)


def _read_origin(request: Request) -> str:
    """Return the scheme and host by which the caller reached the server. Some readers of OpenAPI need them."""
    scheme, host = (
        request.headers.get(f"x-forwarded-{name}", "").partition(",")[0].strip() for name in ("proto", "host")
    )
    return f"{scheme or request.url.scheme}://{host or request.url.netloc}"


def _from_refusal(refusal: Refusal) -> RestError:
    response = refusal_response(refusal, "")
    headers = {name: response.headers[name] for name in ("www-authenticate", "retry-after") if name in response.headers}
    problems = [Problem(each.code, each.message, each.place, each.hint) for each in refusal.problems]
    return RestError(response.status_code, problems, headers)


def _find_route(method: str, path: str) -> tuple[Route, dict[str, str]]:
    """Return the route, and the fields in its path. A slash at the end is optional, except after the ID of a user,
    which may end in one."""
    other_path = path[:-1] if path.endswith("/") else f"{path}/"
    matches = [
        (route, match.groupdict())
        for route in (*api.routes.entries, *mem0.routes.entries)
        for candidate in ((path,) if "user_id" in route.pattern.groupindex else (path, other_path))
        if (match := route.pattern.fullmatch(candidate))
    ]
    if found := next((each for each in matches if each[0].method == method), None):
        return found
    if (method, path.rstrip("/")) == ("POST", "/v1/memories/search"):
        message = "MemQL doesn't support this route of mem0's earlier clients"
        raise refuse(
            "UNSUPPORTED", "", message, "upgrade to the Python client 1.0 or later, or use POST /v2/memories/search/"
        )
    if methods := ", ".join(dict.fromkeys(route.method for route, _ in matches)):
        raise RestError(405, [Problem("NOT_HERE", f"this route takes {methods}")], {"allow": methods})
    if path in _DESCRIPTIONS or (paths.find_prefix(path) == "/api" and not path.startswith("/api/v1/")):
        raise refuse("NOT_HERE", "", "there is no such route", f"GET {paths.DESCRIPTION} lists them", status=404)
    # Not 404, which mem0's clients report as a memory that doesn't exist.
    message = f"MemQL doesn't support mem0's route {method} {path[:200]}"
    raise refuse("UNSUPPORTED", "", message, f"GET {paths.MEM0_DESCRIPTION} lists those that it has")


async def _read_fields(graphql: Endpoint, request: Request, route: Route, path_fields: dict[str, str]) -> Input:
    has_body = route.has_body or (route.deletes and await _has_body(request))
    body = await _read_body(graphql, request) if has_body else {}
    for text in (await request.body(), *map(str.encode, request.query_params.values())) if route.deletes else ():
        with suppress(ValueError, RecursionError):
            json.loads(text, object_pairs_hook=_refuse_repeated_names)
    fields: dict[str, Any] = {}
    for name, value in (*body.items(), *request.query_params.multi_items(), *path_fields.items()):
        if fields.setdefault(name, value) != value and str(fields[name]) != value:
            raise refuse("INVALID_VALUE", name[:200], "this is given twice, with different values")
    try:
        return route.input.model_validate(fields, context={"deletes": route.deletes})
    except ValidationError as error:
        raise from_validation(error, list(route.input.model_fields)) from None


def _refuse_repeated_names(entries: list[tuple[str, Any]]) -> None:
    """A reader of JSON keeps only the last entry with a name, so a deletion would lose a condition."""
    for name, count in Counter(name for name, _ in entries).items():
        if count > 1:
            raise refuse("INVALID_VALUE", ascii(name[:200])[1:-1], "this is given twice", "give it once")


async def _has_body(request: Request) -> bool:
    """Some programs send an empty object with every request."""
    return (await _read_bytes(request)).strip() not in (b"", b"{}", b"null")


async def _read_bytes(request: Request) -> bytes:
    try:
        return await request.body()
    except BodyLimitError as error:
        raise refuse("LIMIT_EXCEEDED", "", error.message, status=error.status) from None


async def _read_body(graphql: Endpoint, request: Request) -> dict[str, Any]:
    # No page of another site can send this type without a preflight.
    is_json = request.headers.get("content-type", "").partition(";")[0].strip().lower() == "application/json"
    if not is_json or request.headers.get("content-encoding", "identity").lower() != "identity":
        hint = "send the header `Content-Type: application/json`"
        raise refuse("UNSUPPORTED_TYPE", "", "the body must be uncompressed JSON", hint, status=415)
    try:
        body = graphql.decode_json(await _read_bytes(request))
    except HTTPException as error:
        raise refuse("INVALID_JSON", "", error.reason) from None
    if not isinstance(body, dict):
        raise refuse("BAD_REQUEST", "", "the body must be an object of fields")
    return body
