"""Send requests whose tenant is on another node of the cluster to that node, and its response to the client. Processes
of one server do the same, where they can't pass on the connection itself.

A request waits while the tenant has no owner, which takes some seconds after a node has stopped. It is repeated only if
no node can have executed it, or if it only reads.
"""

import asyncio
import math
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from typing import TYPE_CHECKING, NamedTuple, Protocol

import orjson
import structlog
from graphql import OperationType
from starlette.requests import HTTPConnection, Request
from starlette.responses import Response

from engine.runtime.cancellation import Cancellation, current_cancellation
from engine.runtime.clock import Clock
from engine.tenant.partitions.journals import parse_journal_name
from engine.tenant.tenant import Tenant
from server.auth.end_users import END_USER_HEADER, PRINCIPAL_HEADER, read_principal
from server.auth.identity import Identity
from server.graphql.execution.documents import DocumentRegistry, resolve_document_id
from server.graphql.subscriptions.operation_stream import (
    APP_PATH,
    MAIN_PATH,
    Caller,
    Operation,
    OwnerLostError,
    StreamMessage,
)
from server.graphql.tenant_access import TenantAccess
from server.http.graphql_sse import EVENT_STREAM, MOVING, POSITION
from server.http.request_spans import create_trace_headers
from server.http.responses import InvalidRequestError, error_response
from server.routing.routes import Route

if TYPE_CHECKING:
    from server.http.http_protocol import HttpProtocol
    from server.http.node_client import NodeClient, NodeResponse


log = structlog.get_logger("memql")

TENANT_HEADER = "X-MemQL-Tenant"
NODE_HEADER = "X-MemQL-Node"
"""With the value `local`, the node that gets a request responds itself, even if another one has the tenant. Forwarded
requests have the value `owner`: they are refused if another node has the tenant."""
STALENESS_HEADER = "X-MemQL-Max-Staleness"
"""By how many seconds the data may be outdated that a query reads. A node with a replica that is recent enough responds
by itself; otherwise, and without the header, the node that has the tenant does."""
AFTER_HEADER = "X-MemQL-After"
"""The cursor from which a forwarded subscription resumes."""
_REQUEST_HEADERS = ("accept", "content-type", "if-none-match")
_RESPONSE_HEADERS = (
    "accept-encoding", "allow", "cache-control", "content-type", "etag", "ratelimit", "ratelimit-policy", "retry-after",
    "vary", "www-authenticate", "x-accel-buffering",
)  # fmt: skip

_MAX_SECONDS = 15
"""Longest time that a request waits for an owner of its tenant: some leases."""
_MIN_RETRY_SECONDS, _MAX_RETRY_SECONDS = 0.01, 0.1
"""Time between two attempts to reach the owner. It grows by a tenth of the time that the request has waited."""
_CHECK_SECONDS = 1.0
"""Time between two checks whether the node that has a request still owns the tenant."""


class _ForwardedRequest(NamedTuple):
    method: str
    headers: Mapping[str, str]
    query: bytes
    content: bytes
    path: str
    is_repeatable: bool = False


class PeerKey(Protocol):
    """Proves that a request comes from another process or node of this server."""

    async def create_headers(self) -> dict[str, str]: ...

    async def is_peer(self, request: Request) -> bool: ...


def find_endpoint(connection: HTTPConnection) -> str:
    """Return which of the GraphQL endpoints a request is for."""
    return APP_PATH if connection.scope["path"].endswith(APP_PATH) else MAIN_PATH


class RequestForwarder:
    """The connections to other nodes. `close` ends them."""

    def __init__(self, tenants: TenantAccess, documents: DocumentRegistry, clock: Clock) -> None:
        self._tenants = tenants
        self._documents = documents
        self._clock = clock
        self.peer_key: PeerKey | None = None
        # The first forwarded request should not have to wait for the imports.
        self._client = self._create_client() if tenants.cluster else None

    def _create_client(self) -> NodeClient:
        from server.http.node_client import NodeClient  # A server that is alone needs no aiohttp.

        return NodeClient(self._tenants.settings.settings.cluster.certificate_authority)

    async def pass_connection(self, request: Request, route: Route) -> bool:
        """Pass the connection of a request to the process of this server that has the tenant. Return False if that is
        this one, if the server has no others, or if the request has to be forwarded: the next one on the connection may
        be for a user of another partition."""
        connection: HttpProtocol | None = getattr(request.state, "connection", None)
        if connection is None or NODE_HEADER in request.headers or route.partitions:
            return False
        owner = await self._tenants.find_owner(route.tenant)
        return owner is not None and connection.pass_on(owner)

    def acquire_replica(self, request: Request, tenant: str) -> Tenant | None:
        """Return this node's replica of the tenant if it is recent enough for the request, whose context releases
        it."""
        try:
            max_staleness = float(request.headers.get(STALENESS_HEADER, 0))
        except ValueError:
            max_staleness = math.nan
        if not 0 <= max_staleness < math.inf:
            message = f"the header `{STALENESS_HEADER}` must be a number of seconds, such as 5"
            raise InvalidRequestError(400, "BAD_REQUEST", message)
        if not max_staleness or NODE_HEADER in request.headers:
            return None
        return self._tenants.acquire_replica(tenant, max_staleness)

    async def forward(
        self, request: Request, identity: Identity, route: Route, addressee: str | None
    ) -> Response | None:
        """Return the response of the node that has the journal; None if this one must respond. `addressee` is the value
        of `NODE_HEADER`."""
        request_id = request.state.request_id
        if addressee == "local" or (owner := await self._tenants.find_owner(route.journal)) is None:
            return None
        if addressee:
            self._tenants.refresh_owners()  # The other node may know more than this one.
            return error_response(421, "NOT_OWNER", "the tenant is on another node", request_id)
        headers = {name: request.headers[name] for name in _REQUEST_HEADERS if name in request.headers}
        headers |= create_caller_headers(
            identity, request.headers.get("authorization"), read_principal(request.headers)
        )
        headers |= {"x-request-id": request_id, **route.headers}
        query, content = request.scope["query_string"], await request.body()
        forwarded = _ForwardedRequest(request.method, headers, query, content, find_endpoint(request))
        try:
            response = await self._request_owner(route.journal, owner, forwarded)
        except TimeoutError:
            return error_response(503, "NOT_OWNER", "no node of the cluster has this tenant; retry later", request_id)
        except OwnerLostError:
            message = "the connection to the node with this tenant ended; retry with the same idempotency key"
            return error_response(503, "OUTCOME_UNKNOWN", message, request_id)
        return None if response is None else _create_response(response)

    async def open_stream(self, operation: Operation, caller: Caller, after: str | None) -> NodeResponse | None:
        """Run an operation with many messages on the node that has its tenant; None if it is this one. With `after`, it
        resumes there. Raises `OwnerLostError`."""
        if (owner := await self._tenants.find_owner(caller.route.journal)) is None:
            return None
        body = {
            "query": operation.document,
            "variables": operation.variables,
            "operationName": operation.name,
            "extensions": operation.extensions,
        }
        headers = {"accept": EVENT_STREAM, "content-type": "application/json", "x-request-id": caller.request_id}
        headers |= dict(caller.headers) | caller.route.headers | ({AFTER_HEADER: after} if after else {})
        if caller.is_part and self.peer_key:
            headers |= await self.peer_key.create_headers()
        content = orjson.dumps({name: value for name, value in body.items() if value is not None})
        request = _ForwardedRequest("POST", headers, b"", content, caller.path)
        try:
            return await self._request_owner(caller.route.journal, owner, request)
        except TimeoutError:
            raise OwnerLostError from None

    async def call_owner(
        self, journal: str, path: str, create_headers: Callable[[], Awaitable[Mapping[str, str]]], content: bytes,
        is_repeatable: bool,
    ) -> NodeResponse | None:  # fmt: skip
        """Send a request to the node that has a journal; None if it is this one. Raises `TimeoutError` if there is no
        owner, and `OwnerLostError` if a request that isn't repeatable may have been executed."""
        if (owner := await self._tenants.find_owner(journal)) is None:
            return None
        request = _ForwardedRequest("POST", await create_headers(), b"", content, path, is_repeatable)
        with Cancellation().activate():  # What a write has begun is completed after its client has gone.
            return await self._request_owner(journal, owner, request)

    async def _request_owner(self, tenant: str, owner: str | None, request: _ForwardedRequest) -> NodeResponse | None:
        """Send a request to the node that has the tenant, and repeat it if another one has it meanwhile. Return the
        response, completely unless it is an event stream; None if this node has the tenant. Raises `TimeoutError` if
        there is no owner, and `OwnerLostError` if a request that may write could have been executed."""
        headers = {**request.headers, **create_trace_headers(), NODE_HEADER: "owner"}
        request = request._replace(headers=headers | {TENANT_HEADER: parse_journal_name(tenant)[0]})
        deadline, delay, problem = self._clock.monotonic() + _MAX_SECONDS, _MIN_RETRY_SECONDS, ""
        while owner is not None:
            if owner:
                try:
                    response = await self._send(request, tenant, owner)
                    if response.status != 421:
                        return response
                except ConnectionRefusedError as error:
                    problem = str(error)
                except ConnectionResetError:
                    is_repeatable = request.is_repeatable or request.method == "GET"
                    if not (is_repeatable or reads_only(request.content, self._documents)):
                        raise OwnerLostError from None
            if self._clock.monotonic() > deadline:
                log.warning("no node responds for a tenant", tenant=tenant, owner=owner, problem=problem)
                raise TimeoutError
            self._tenants.refresh_owners()
            await asyncio.sleep(delay)
            delay, owner = min(1.1 * delay, _MAX_RETRY_SECONDS), await self._tenants.find_owner(tenant)
        return None

    async def _send(self, request: _ForwardedRequest, tenant: str, owner: str) -> NodeResponse:
        """Return the response of the owner. Raises what `NodeClient.send` does, also if the tenant gets another owner
        before that."""
        self._client = self._client or self._create_client()
        method, headers, query, content, path, _ = request
        task = asyncio.create_task(self._client.send(owner + path, method, headers, query, content))
        try:
            while not (await asyncio.wait([task], timeout=_CHECK_SECONDS))[0]:
                if current_cancellation().is_cancelled:
                    raise OwnerLostError  # The client has disconnected, so nobody waits for the response.
                if await self._tenants.find_owner(tenant) != owner:
                    raise ConnectionResetError("the tenant has another owner")
            return task.result()
        finally:
            task.cancel()

    async def close(self) -> None:
        if self._client:
            await self._client.close()


def reads_only(content: bytes, documents: DocumentRegistry) -> bool:
    """Return whether a request is certain not to write, so that it can be executed twice."""
    try:
        fields = resolve_document_id(orjson.loads(content))
        document = "" if isinstance(fields, str) else fields.get("query") or ""
        if trusted_document := documents.find_trusted(document):
            return OperationType.MUTATION not in {it.operation for it in trusted_document.operations.values()}
        return "{" in document and "mutation" not in document
    except ValueError, AttributeError, TypeError:
        return False  # It is invalid.


def create_caller_headers(identity: Identity, authorization: str | None, principal: str | None) -> dict[str, str]:
    """Return the headers that authenticate the same caller at another node. A session is replaced by its key or token,
    since its cookie is valid for the name and port of this node only."""
    if identity.credentials:
        authorization = f"Bearer {identity.credentials}"
    # The payload of a WebSocket may have line breaks where a header has spaces.
    headers = {"authorization": authorization and " ".join(authorization.split()), PRINCIPAL_HEADER: principal}
    if principal is not None:
        headers[END_USER_HEADER] = "true" if identity.principal.is_end_user else "false"
    return {name: value for name, value in headers.items() if value is not None}


def _create_response(response: NodeResponse) -> Response:
    """Return the response for the client."""
    headers = {name: response.headers[name] for name in _RESPONSE_HEADERS if name in response.headers}
    return Response(response.content, response.status, headers)


async def read_messages(response: NodeResponse, closing: asyncio.Event) -> AsyncGenerator[StreamMessage]:
    """Yield the messages of an operation that runs on another node, until this one is `closing`. Raises
    `OwnerLostError` if the connection is lost."""
    async with aclosing(_parse_messages(response)) as messages:
        while message := await wait_unless_closing(anext(messages, None), closing):
            yield message


async def wait_unless_closing[T](work: Awaitable[T], closing: asyncio.Event) -> T | None:
    """Return the result of `work`; None as soon as this node is `closing`."""
    task, closing_task = asyncio.ensure_future(work), asyncio.create_task(closing.wait())
    try:
        await asyncio.wait([task, closing_task], return_when=asyncio.FIRST_COMPLETED)
        return task.result() if task.done() else None
    finally:
        # A generator can't be closed before its task has ended.
        task.cancel()
        closing_task.cancel()
        await asyncio.gather(task, closing_task, return_exceptions=True)


async def _parse_messages(response: NodeResponse) -> AsyncGenerator[StreamMessage]:
    if response.chunks is None:
        yield _create_message(response.content)
        return
    buffer = b""
    async with aclosing(response.chunks) as chunks:
        async for chunk in chunks:
            *events, buffer = (buffer + chunk).split(b"\n\n")
            for event in events:
                fields = dict(line.split(b": ", 1) for line in event.split(b"\n") if b": " in line)
                cursor = fields[b"id"].decode() if b"id" in fields else None
                match fields.get(b"event", b"").decode():
                    case "next":
                        yield _create_message(fields[b"data"], cursor)
                    case "complete":
                        return
                    case kind if kind in (POSITION, MOVING):
                        yield StreamMessage("", cursor=cursor, is_moving=kind == MOVING)
    raise OwnerLostError


def _create_message(body: bytes, cursor: str | None = None) -> StreamMessage:
    """Return the message with this body. Without `data`, the operation was rejected."""
    result = {} if body.startswith(b'{"data"') else orjson.loads(body)
    errors = "" if "data" in result or not result else orjson.dumps(result["errors"]).decode()
    return StreamMessage(body.decode(), errors, cursor)
