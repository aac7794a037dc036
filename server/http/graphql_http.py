"""The GraphQL endpoints: one operation per HTTP request, as the GraphQL-over-HTTP specification defines it, any number
over a WebSocket, and operations with many results as server-sent events.

Oversized requests are refused before they are read, and error messages of Python and of libraries are never exposed.
Mutations require POST with a JSON body, which no page of another site can send without a CORS preflight.
Queries may also be sent by GET, unless such a page can have caused the request.
"""

import asyncio
import hashlib
from collections.abc import AsyncGenerator, Iterator, Mapping
from contextlib import aclosing, contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

import orjson
import structlog
from cross_web import HTTPException
from starlette.datastructures import Headers
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send
from starlette.websockets import WebSocket
from strawberry.asgi import GraphQL
from strawberry.exceptions import MissingQueryError
from strawberry.schema.exceptions import CannotGetOperationTypeError, InvalidOperationTypeError
from strawberry.subscriptions import GRAPHQL_TRANSPORT_WS_PROTOCOL
from strawberry.types import ExecutionResult
from strawberry.types.execution import PreExecutionError
from strawberry.types.graphql import OperationType

from engine.runtime import tracing
from engine.runtime.cancellation import Cancellation, current_cancellation
from engine.runtime.refusals import unwrap
from engine.tenant.partitions.journals import parse_journal_name
from engine.tenant.tenant_source import check_tenant_name
from memql.catalog.partitions import HOME
from memql.errors import Problem, Reason, Refusal
from server.auth.credential_expiry import CredentialMonitor, EndReason
from server.auth.end_users import END_USER_HEADER, PRINCIPAL_HEADER, act_as, read_principal, read_socket_principal
from server.auth.identity import FORBIDDEN, AuthenticationFunction, Identity
from server.auth.origins import may_be_forged
from server.config.request_limits import RequestLimits
from server.graphql.admission import is_rate_limited, is_subscription
from server.graphql.app.schemas import AppSchemas
from server.graphql.connections.ranking_cache import RankingCache
from server.graphql.context import Context
from server.graphql.context_queue import OVERLOADED
from server.graphql.executable_schema import NO_SUCH_OPERATION, Schema, format_errors
from server.graphql.execution.documents import resolve_document_id
from server.graphql.journal_calls.answers import find_outdated_here
from server.graphql.journal_calls.calls import list_relation_names_here
from server.graphql.journal_calls.change_cursors import find_end, find_split
from server.graphql.journal_calls.extraction_cost import estimate_claims_here
from server.graphql.merging.dispatch import prepare_dispatch
from server.graphql.merging.home_checks import check_statement_here, check_undo_here, list_undone_here
from server.graphql.merging.merges import count_events
from server.graphql.merging.parts import answer_call
from server.graphql.merging.places import has_request_here, locate_here
from server.graphql.merging.typed_fields import check_reads_here, find_keys_here
from server.graphql.mutations.divided_proposals import write_proposed
from server.graphql.policy.cost_rates import WINDOW_SECONDS
from server.graphql.schema import make_schema
from server.graphql.subscriptions.cluster import watches_cluster
from server.graphql.subscriptions.operation_stream import (
    APP_PATH,
    Caller,
    Operation,
    OperationStreams,
    OwnerLostError,
    StreamMessage,
)
from server.graphql.tenant_access import TenantAccess
from server.graphql.types.errors import RefusalError
from server.http.forwarding import (
    AFTER_HEADER,
    NODE_HEADER,
    TENANT_HEADER,
    RequestForwarder,
    create_caller_headers,
    find_endpoint,
    read_messages,
    wait_unless_closing,
)
from server.http.graphql_sse import EventStream, read_accepted_responses, wait_for_disconnect
from server.http.graphql_ws import Connection
from server.http.request_body import BodyLimiter, BodyLimitError, RequestBody
from server.http.responses import InvalidRequestError, error_response, refusal_response
from server.json_errors import find_json_problem
from server.routing.routes import PARTITION_HEADER, Route, choose_route

GRAPHQL_JSON = "application/graphql-response+json"
_MOVE_SECONDS = 0.02
"""Time between two attempts while a tenant moves to another node."""
DISCONNECT_WATCH_SECONDS = 0.02
"""Time from which a running operation is cancelled if its client disconnects."""


class Endpoint(GraphQL[Context, None]):
    """Both GraphQL endpoints of a server, for all transports."""

    schema: Schema

    def __init__(
        self,
        tenants: TenantAccess,
        authenticate: AuthenticationFunction,
        tenant: str,
        limits: RequestLimits,
        schema: Schema | None = None,
    ) -> None:
        """`tenant` is the default for callers that name none and are not bound to one. `schema` is that of these
        limits, if it exists already."""
        super().__init__(
            schema or make_schema(limits), graphql_ide=None, subscription_protocols=(GRAPHQL_TRANSPORT_WS_PROTOCOL,)
        )
        self._tenants = tenants
        self._authenticate = authenticate
        self._default_tenant = tenant
        self._limits = limits
        self._rankings = RankingCache(limits.rankings)
        self.body_limiter = BodyLimiter(limits)
        self.credentials = CredentialMonitor(tenants.keys, tenants.registry.clock, limits.recheck_seconds)
        self.forwarder = RequestForwarder(tenants, self.schema.documents, tenants.registry.clock)
        self.streams = OperationStreams(
            self._find_schema, self._format_result, tenants, limits, self._rankings, self.run_in_journal
        )
        self._app_schemas = AppSchemas(limits, self.schema.rates)
        tenants.list_app_documents = self._app_schemas.list_documents
        tenants.find_app_schema = self._app_schemas.find
        tenants.prepare_dispatch = prepare_dispatch
        tenants.peers.handlers |= {
            "field": partial(answer_call, self._create_part_context, self._execute_part),
            "find_keys": partial(answer_call, self._create_part_context, self._execute_part, inspect=find_keys_here),
            "check_reads": check_reads_here,
            "check_statement": check_statement_here,
            "check_undo": check_undo_here,
            "list_undone": list_undone_here,
            "has_request": has_request_here,
            "locate": locate_here,
            "list_relation_names": list_relation_names_here,
            "find_end": find_end,
            "find_split": find_split,
            "find_outdated": find_outdated_here,
            "count_events": count_events,
            "estimate_claims": estimate_claims_here,
            "write_proposed": partial(write_proposed, tenants.copier),
        }

    def _create_part_context(self, identity: Identity, route: Route) -> Context:
        return Context(self._tenants, route.tenant, identity, self._limits, self._rankings, None, route)

    async def _execute_part(self, context: Context, call: Mapping[str, Any]) -> tuple[Any, list[dict[str, Any]]]:
        schema = unwrap(await self._find_schema(context, call["path"]))
        result = await schema.execute(
            call["document"], call["variables"], context, operation_name=call["name"],
            operation_extensions=call["extensions"],
        )  # fmt: skip
        return result.data, list(format_errors(result.errors or (), self._limits, call["request_id"]))

    async def _find_schema(self, context: Context, path: str) -> Schema | Refusal:
        """Return the schema of an endpoint. That of the typed API depends on the tenant."""
        if path != APP_PATH:
            return self.schema
        tenant = await context.get_tenant()
        return tenant if isinstance(tenant, Refusal) else await self._app_schemas.find(tenant)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await self._serve_websocket(WebSocket(scope, receive, send))
            return
        body = RequestBody(receive, self.body_limiter)
        request = Request(scope, body.receive)
        request_id = request.state.request_id
        try:
            with Cancellation().activate() as cancellation, _watch_client(receive, body.is_complete, cancellation):
                response = await self._respond(request)
        except ClientDisconnect:
            return
        except BodyLimitError as error:
            response = error_response(error.status, "LIMIT_EXCEEDED", error.message, request_id)
        except HTTPException as error:
            status, code = error.status_code, getattr(error, "code", "BAD_REQUEST")
            response = error_response(status, code, error.reason, request_id)
            if status == 405:
                response.headers["allow"] = "POST"
            if code == "UNSUPPORTED_ENCODING":
                response.headers["accept-encoding"] = "identity"
        finally:
            body.close()
        await response(scope, receive, send)

    async def identify(self, request: Request, *, counts_once: bool = False) -> tuple[Identity, str] | Refusal:
        """Return who sends a request, and the tenant that it is for. With `counts_once`, its inner requests aren't
        authenticated again, so that the limit of requests can't end it halfway."""
        identity = getattr(request.state, "identity", None) or await self._authenticate(request, None)
        if isinstance(identity, Refusal):
            return identity
        if counts_once:
            request.state.identity = identity
        tenant = self._resolve_tenant(identity, request.headers.get(TENANT_HEADER))
        if isinstance(tenant, Refusal):
            return tenant
        identity = await act_as(identity, read_principal(request.headers), request.headers, tenant, self._tenants.keys)
        return identity if isinstance(identity, Refusal) else (identity, tenant)

    async def _respond(self, request: Request) -> Response:
        caller = await self.identify(request)
        if isinstance(caller, Refusal):
            return refusal_response(caller, request.state.request_id)
        identity, tenant = caller
        # Refused rather than supported: a compressed body can be a thousand times as long as its limit.
        if (encoding := request.headers.get("content-encoding", "identity").lower()) != "identity":
            message = f"a body with the Content-Encoding {encoding[:40]} is not supported; send it uncompressed"
            raise InvalidRequestError(415, "UNSUPPORTED_ENCODING", message)
        route = await self._find_route(identity, tenant, _read_partition(request.headers))
        if isinstance(route, Refusal):
            if route.reason is Reason.INVALID:
                raise InvalidRequestError(400, route.problems[0].code, str(route))
            return refusal_response(route, request.state.request_id)
        if await self.forwarder.pass_connection(request, route):
            request.state.is_passed_on = True
            raise ClientDisconnect
        addressee = request.headers.get(NODE_HEADER)
        if request.method == "GET" and may_be_forged(request.headers) and not await self._is_trusted_query(request):
            message = "a link or a page of another site may have caused this request; send it by POST"
            raise InvalidRequestError(405, "GET_NOT_ALLOWED", message)
        if not addressee and await self._expects_events(request, identity):
            return await self._stream_events(request, identity, tenant)
        replica = self.forwarder.acquire_replica(request, route.journal)
        while replica or (response := await self.forwarder.forward(request, identity, route, addressee)) is None:
            if not replica and await self._expects_events(request, identity):
                return await self._stream_events(request, identity, tenant)
            context = Context(self._tenants, tenant, identity, self._limits, self._rankings, replica, route)
            try:
                response = await self._run_operation(request, context)
            except asyncio.CancelledError:
                current_cancellation().cancel()
                raise
            finally:
                context.count_request()
                await context.close()
            if not context.is_misplaced or addressee == "local":
                self._add_quota_headers(response, identity)
                if request.method == "GET":
                    return _add_cache_headers(request, response, is_trusted=await self._is_trusted_query(request))
                return response
            if context.next_route != route:  # Whichever node has sent the request here, this one sends it on.
                route, addressee = context.next_route, None
            elif not replica:
                await asyncio.sleep(_MOVE_SECONDS)
            replica = None
        return response

    async def _find_route(self, identity: Identity, tenant: str, partition: str | None) -> Route | Refusal:
        partitions = await self._tenants.find_partitions(tenant)
        if isinstance(partitions, Refusal):
            return partitions
        return choose_route(tenant, partitions, identity.principal, partition)

    def _resolve_tenant(self, identity: Identity, requested: str | None) -> str | Refusal:
        """Return the requested tenant, else that of the caller, else the default.

        Refuses a tenant that the caller may not access.
        """
        tenant = requested or identity.tenant or self._default_tenant
        structlog.contextvars.bind_contextvars(principal=identity.principal.id, tenant=tenant)
        if identity.tenant not in (None, tenant):
            return _WRONG_TENANT
        if parse_journal_name(tenant)[1] != HOME and (refusal := check_tenant_name(tenant)):
            return refusal
        tracing.annotate({"memql.tenant": tenant})
        return tenant

    async def _is_trusted_query(self, request: Request) -> bool:
        document = self.schema.documents.find_trusted((await self._parse_operation(request)).document or "")
        return document is not None and document.is_read_only

    # Streams

    async def _expects_events(self, request: Request, identity: Identity) -> bool:
        """Return whether to respond with events. Clients that also accept a single response get events only for
        subscriptions."""
        accepts_events, accepts_single_response = read_accepted_responses(request)
        if not (accepts_events and accepts_single_response):
            return accepts_events
        if request.method != "POST":
            return False
        operation, schema = await self._parse_operation(request), self.schema
        return is_subscription(operation, identity, schema.documents, self._limits, schema.rate_limiter)

    async def _stream_events(self, request: Request, identity: Identity, tenant: str) -> Response:
        if request.method != "POST":
            # A page of another site can open an event stream by GET without a CORS preflight.
            raise HTTPException(405, "event streams are requested by POST")
        operation, is_node = await self._parse_operation(request), NODE_HEADER in request.headers
        headers = create_caller_headers(identity, request.headers.get("authorization"), read_principal(request.headers))
        partition = _read_partition(request.headers)
        caller = Caller(identity, tenant, request.state.request_id, headers, is_node, find_endpoint(request), partition)
        if is_node and self.forwarder.peer_key and await self.forwarder.peer_key.is_peer(request):
            caller = replace(caller, is_part=True)
        after = request.headers.get(AFTER_HEADER) if is_node else None
        messages = self.run_operation(operation, caller, after)

        def end_message(reason: EndReason) -> str:
            extensions = {"code": reason.code, "requestId": caller.request_id}
            return self.encode_json_string({"errors": [{"message": reason.message, "extensions": extensions}]})

        watch = partial(self.credentials.watch, caller.identity)
        return EventStream(messages, self._limits.keepalive_seconds, watch, end_message, for_node=is_node)

    async def _serve_websocket(self, socket: WebSocket) -> None:
        request_id = socket.state.request_id
        if len(self.streams.connections) >= (maximum := self._limits.connections):
            message = f"more WebSockets than `requests.connections` allows ({maximum:,}); try again later"
            await socket.send_denial_response(error_response(503, "LIMIT_EXCEEDED", message, request_id))
            return
        protocol = await self.pick_websocket_subprotocol(socket)
        await socket.accept(protocol)
        if protocol is None:
            await socket.close(4406, "the subprotocol must be graphql-transport-ws")
            return
        await Connection(self, socket, self.streams, socket.headers.get(TENANT_HEADER)).handle()

    async def authenticate_socket(
        self, socket: WebSocket, payload: Mapping[str, Any], header_tenant: str | None
    ) -> Caller | Refusal:
        """Authenticate a WebSocket by the payload of connection_init.

        The payload may contain `authorization` ("Bearer …"), `tenant`, `principal` and `partition`. Missing values are
        taken from the HTTP headers.
        """
        credentials = {str(name).lower(): value for name, value in payload.items() if isinstance(value, str)}
        principal = read_socket_principal(socket.headers, payload)
        if isinstance(principal, Refusal):
            return principal
        identity = await self._authenticate(socket, credentials.get("authorization"))
        if isinstance(identity, Refusal):
            return identity
        tenant = self._resolve_tenant(
            identity, credentials.get("tenant", credentials.get(TENANT_HEADER.lower(), header_tenant))
        )
        if isinstance(tenant, Refusal):
            return tenant
        identity = await act_as(identity, principal, socket.headers, tenant, self._tenants.keys)
        if isinstance(identity, Refusal):
            return identity
        authorization = credentials.get("authorization", socket.headers.get("authorization"))
        headers = create_caller_headers(identity, authorization, principal)
        partition = credentials.get("partition", _read_partition(socket.headers))
        return Caller(identity, tenant, socket.state.request_id, headers, False, find_endpoint(socket), partition)

    async def run_operation(
        self, operation: Operation, caller: Caller, after: str | None = None
    ) -> AsyncGenerator[StreamMessage]:
        """Yield the messages of an operation, for which a subscription may resume at `after`. Raises `OwnerLostError`
        if the node with its tenant is lost, and no other can go on."""
        route = await self._find_route(caller.identity, caller.tenant, caller.partition)
        if isinstance(route, Refusal):
            yield self._create_refusal_message(route, caller)
            return
        async with aclosing(self.run_in_journal(operation, replace(caller, chosen_route=route), after)) as messages:
            async for message in messages:
                yield message

    def _create_refusal_message(self, refusal: Refusal, caller: Caller) -> StreamMessage:
        body = self._format_result(PreExecutionError(None, [RefusalError(refusal)]), caller.request_id)
        return StreamMessage(orjson.dumps(body).decode(), orjson.dumps(body["errors"]).decode())

    async def run_in_journal(
        self, operation: Operation, caller: Caller, after: str | None = None
    ) -> AsyncGenerator[StreamMessage]:
        """Yield the messages of an operation from the node that has the journal of the caller's route. If another node
        takes over, a subscription goes on there behind the last message. For a caller that is a node, the operation
        runs here, and that node sees to it."""
        is_local = caller.path != APP_PATH and watches_cluster(operation, caller, self.schema.documents)
        while True:
            response, closing = None, self.streams.closing
            if not (is_local or caller.is_node):
                opening = self.forwarder.open_stream(operation, caller, after)
                # When all processes stop, the one with the journal may do so first, and then never responds.
                response = await (wait_unless_closing(opening, closing) if after else opening)
                if response is None and after and closing.is_set():
                    async for message in self.streams.end(operation, caller, after, "closing"):
                        yield message
                    return
            is_remote = response is not None
            messages = read_messages(response, closing) if response else self.streams.run(operation, caller, after)
            try:
                async with aclosing(messages):
                    async for message in messages:
                        after = message.cursor or after
                        if message.next_route not in (None, caller.route):
                            caller = replace(caller, chosen_route=message.next_route, is_node=False)
                            break
                        if message.is_moving and not caller.is_node:
                            break
                        if message.text or caller.is_node:
                            yield message
                    else:
                        if is_remote and after and closing.is_set():
                            async for message in self.streams.end(operation, caller, after, "closing"):
                                yield message
                        return
            except OwnerLostError:
                if after is None:
                    raise
            await asyncio.sleep(_MOVE_SECONDS)

    def _format_result(self, result: ExecutionResult, request_id: str) -> Mapping[str, Any]:
        """Format one result in the same way as an HTTP response."""
        body: dict[str, Any] = {} if isinstance(result, PreExecutionError) else {"data": result.data}
        if result.errors:
            body["errors"] = list(format_errors(result.errors, self._limits, request_id))
        if result.extensions:
            body["extensions"] = result.extensions
        return body

    # Single responses

    async def _parse_operation(self, request: Request) -> Operation:
        """Parse a request: one operation, given by its text or by the id of a trusted document."""
        if request.method == "GET":
            data = self._parse_query_params(request.query_params)
        else:
            if request.headers.get("content-type", "").partition(";")[0].strip().lower() != "application/json":
                message = "the body must be JSON (Content-Type: application/json)"
                raise InvalidRequestError(415, "UNSUPPORTED_TYPE", message)
            data = self._parse_body(await request.body())
        for name, (type_, type_name) in _FIELD_TYPES.items():
            if not isinstance(data.get(name), type_):
                raise InvalidRequestError(400, "BAD_REQUEST", f"`{name}` must be {type_name}")
        return Operation(data.get("query"), data.get("variables"), data.get("operationName"), data.get("extensions"))

    def _parse_body(self, body: bytes) -> dict[str, Any]:
        operation = self.decode_json(body)
        if isinstance(operation, list):
            raise InvalidRequestError(
                400, "BATCHING_OFF", "send one operation per request: fields of one operation are read together"
            )
        if not isinstance(operation, dict):
            raise InvalidRequestError(400, "BAD_REQUEST", 'the body must be a map, such as {"query": "{ position }"}')
        return _resolve_document(operation)

    def decode_json(self, data: str | bytes, name: str = "the body") -> object:
        try:
            return orjson.loads(data)
        except orjson.JSONDecodeError as error:
            message = f"{name} is not valid JSON {find_json_problem(data, error)}"
            raise InvalidRequestError(400, "INVALID_JSON", message) from None

    def _parse_query_params(self, params: Mapping[str, str | None]) -> dict[str, Any]:
        """Parse a GET request. Whether its operation is a query is checked when it runs."""
        fields: dict[str, Any] = dict(params)
        for name in ("variables", "extensions"):
            if text := fields.pop(name, None):
                fields[name] = self.decode_json(text, f"`{name}`")
        operation = _resolve_document(fields)
        if not operation.get("query"):
            raise InvalidRequestError(405, "GET_NOT_ALLOWED", _QUERIES_ONLY)
        return operation

    def encode_json(self, data: object) -> bytes:
        return orjson.dumps(data)

    async def _run_operation(self, request: Request, context: Context) -> Response:
        """Run the operation of a request that expects a single response."""
        if request.method not in ("GET", "POST"):
            raise HTTPException(405, "send operations by POST, or queries by GET")
        operation = await self._parse_operation(request)
        schema = await self._find_schema(context, find_endpoint(request))
        if isinstance(schema, Refusal):
            context.needs_owner(is_read_only=False)  # A replica may lack the types only because it is behind.
            return self._create_response(request, PreExecutionError(None, [RefusalError(schema)]))
        try:
            result = await schema.execute(
                operation.document,
                operation.variables,
                context,
                operation_name=operation.name,
                operation_extensions=operation.extensions,
                allowed_operation_types={OperationType.QUERY} if request.method == "GET" else None,
            )
        except InvalidOperationTypeError as error:
            raise InvalidRequestError(405, "GET_NOT_ALLOWED", _QUERIES_ONLY) from error
        except CannotGetOperationTypeError as error:
            raise HTTPException(400, NO_SUCH_OPERATION) from error
        except MissingQueryError as error:
            raise HTTPException(400, "the request has no operation: send `query` or `documentId`") from error
        return self._create_response(request, result)

    def _create_response(self, request: Request, result: ExecutionResult) -> Response:
        """Create the response for a result.

        If an operation could not be executed at all the body has no `data`. Clients that accept the GraphQL media type
        then get status 4xx; others get 200 for every well-formed response.
        """
        has_graphql_type = GRAPHQL_JSON in request.headers.get("accept", "").lower()
        media_type = f"{GRAPHQL_JSON}; charset=utf-8" if has_graphql_type else "application/json"
        body: dict[str, Any] = {"data": result.data}
        status, headers = 200, {}
        if result.errors:
            errors = body["errors"] = list(format_errors(result.errors, self._limits, request.state.request_id))
            # A field that is overloaded takes all data with it, since it can't be null.
            is_overloaded = all(error["extensions"]["code"] == OVERLOADED for error in errors)
            if result.data is None and (is_overloaded or not any(error.path for error in result.errors)):
                del body["data"]
                if wait := max((error["extensions"].get("retryAfterMs", 0) for error in errors), default=0):
                    status, headers = 429, {"retry-after": str(-(-wait // 1_000))}
                elif has_graphql_type:
                    status = 403 if FORBIDDEN in {error["extensions"]["code"] for error in errors} else 400
        if result.extensions:
            body["extensions"] = result.extensions
        return Response(orjson.dumps(body), status, headers, media_type)

    def _add_quota_headers(self, response: Response, identity: Identity) -> None:
        """Add headers with the remaining cost of the current minute, for callers with a quota."""
        rates = self.schema.rate_limiter
        if rates.cost_per_minute and is_rate_limited(identity, self._limits):
            response.headers["ratelimit-policy"] = f'"cost";q={rates.cost_per_minute};w={WINDOW_SECONDS}'
            response.headers["ratelimit"] = f'"cost";r={rates.remaining(identity.key)};t={WINDOW_SECONDS}'


_QUERIES_ONLY = "GET is only for a query, in the parameter `query` or `documentId`; send other operations by POST"
_WRONG_TENANT = Refusal(
    Reason.FORBIDDEN, (Problem("WRONG_TENANT", "these credentials belong to another tenant", TENANT_HEADER),)
)


_FIELD_TYPES = {
    "query": (str | None, "text"), "variables": (dict | None, "a map"), "extensions": (dict | None, "a map"),
    "operationName": (str | None, "text"),
}  # fmt: skip
"""The fields of a request, with their types and the names of these in errors."""


def _read_partition(headers: Headers) -> str | None:
    """Return the value of `PARTITION_HEADER`, which may have a user's ID in UTF-8."""
    value = headers.get(PARTITION_HEADER)
    return value and value.encode("latin-1").decode(errors="replace")


def _resolve_document(operation: dict[str, Any]) -> dict[str, Any]:
    resolved = resolve_document_id(operation)
    if isinstance(resolved, str):
        raise InvalidRequestError(400, "BAD_REQUEST", resolved)
    return {**resolved, "operationName": None} if resolved.get("operationName") == "" else resolved


def _add_cache_headers(request: Request, response: Response, *, is_trusted: bool) -> Response:
    """Allow the browser to cache the response to a trusted document for its user, with revalidation on each use.

    Other queries come by GET only because that is a client's default, which should leave no memories on a disk.
    """
    varying = "Accept", "Authorization", TENANT_HEADER, PRINCIPAL_HEADER, END_USER_HEADER, PARTITION_HEADER
    response.headers["vary"] = ", ".join(varying)
    response.headers["cache-control"] = "private, no-cache"
    if not is_trusted or response.status_code != 200 or b'"errors":' in bytes(response.body):
        response.headers["cache-control"] = "no-store"
        return response
    tag = f'"{hashlib.sha256(response.body).hexdigest()[:32]}"'
    if tag in request.headers.get("if-none-match", ""):
        headers = {name: response.headers[name] for name in ("vary", "cache-control")}
        return Response(status_code=304, headers={**headers, "etag": tag})
    response.headers["etag"] = tag
    return response


@contextmanager
def _watch_client(receive: Receive, received_all: asyncio.Event, cancellation: Cancellation) -> Iterator[None]:
    """Cancel the reads of a client that disconnects before the response. Writes are completed.

    Waiting for that takes a task, which costs as much as a short operation. It starts when an operation takes longer.
    """
    tasks: list[asyncio.Future[None]] = []

    async def watch() -> None:
        await received_all.wait()
        await wait_for_disconnect(receive)
        cancellation.cancel()

    timer = asyncio.get_running_loop().call_later(
        DISCONNECT_WATCH_SECONDS, lambda: tasks.append(asyncio.ensure_future(watch()))
    )
    try:
        yield
    finally:
        timer.cancel()
        for task in tasks:
            task.cancel()
