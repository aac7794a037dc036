"""Assemble the server, and close everything when it stops.

Requests must use one of the server's own host names, since a page of another site could reach the server through a name
that resolves to its address. Pages of other origins need permission.
"""

import asyncio
import ctypes
import os
import re
import resource
import sys
from collections.abc import AsyncIterator, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, nullcontext, suppress

import structlog
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import HTTPConnection, Request
from starlette.responses import Response
from starlette.routing import Route, WebSocketRoute
from starlette.types import ASGIApp, Message, Receive, Scope, Send
from starlette.websockets import WebSocket

from engine.database.projections.graph.allocator import CLEARING_ADVICE, UNCLEARED_MEMORY, is_new_memory_cleared
from engine.database.projections.machine import find_index_problem
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.runtime import tracing
from engine.runtime.clock import Clock, create_ulid
from engine.tenant.registry import TenantRegistry
from server.auth.authenticator import Authenticator
from server.auth.end_users import END_USER_HEADER, PRINCIPAL_HEADER
from server.auth.local_access import find_key_requirement
from server.auth.origins import is_origin_allowed
from server.auth.startup import open_key_store
from server.cluster.contract import Cluster
from server.config.attachment_reader_choice import create_attachment_readers
from server.config.auth_settings import split_list
from server.config.embedder_choice import create_reader, end_requests
from server.config.fact_extractor_choice import MISSING_PARSER_NOTICE, choose_fact_extractor, create_parser
from server.config.listener import accepted_hosts, is_host_accepted, normalize_base_path
from server.config.settings import LoadedSettings, Settings
from server.diagnosis.types import StoredErrorLog
from server.graphql.context_queue import LOCAL_CONCURRENCY, REMOTE_CONCURRENCY, ContextQueue
from server.graphql.executable_schema import INTERNAL_ERROR, Schema
from server.graphql.journal_calls.webhooks import create_handlers
from server.graphql.subscriptions.operation_stream import APP_PATH, MAIN_PATH
from server.graphql.subscriptions.webhook_batches import read_webhook_batch
from server.graphql.tenant_access import TenantAccess
from server.http.console import PAGE, Console
from server.http.forwarding import STALENESS_HEADER, TENANT_HEADER
from server.http.graphql_http import Endpoint
from server.http.health import livez, readyz
from server.http.mcp_http import McpEndpoint
from server.http.metrics import MetricsEndpoint, RequestStatistics
from server.http.peer_calls import PEERS_PATH, PeerCalls
from server.http.request_spans import TRACED_PATHS, trace_request
from server.http.resource_metadata import create_metadata_routes
from server.http.responses import error_response
from server.http.rest.mount import create_rest_routes
from server.http.rest.paths import find_prefix
from server.http.sign_in import create_sign_in_routes
from server.processes.server_process import ServerProcess
from server.routing.routes import PARTITION_HEADER
from server.typedefs.prompts import read_prompt_rules
from server.webhooks.dispatcher import WebhookDispatcher
from server.webhooks.outbox import Outbox
from server.webhooks.store import WebhookFiles

log = structlog.get_logger("memql")

CONCURRENT_IMPORTS = 2
"""Files of the console whose records one process holds in memory. Further ones wait."""

_REQUEST_ID = re.compile(r"[\w.:-]{1,100}\Z", re.ASCII)
_MONITORING_PATHS = frozenset({"/livez", "/readyz", "/metrics"})
"""Load balancers, Kubernetes and Prometheus request these by IP address, so any host name is accepted. A request for a
foreign name never has access without a key, and gets no more than the status."""


def make_app(
    settings: Settings,
    registry: TenantRegistry,
    clock: Clock,
    *,
    schema: Schema | None = None,
    in_process: bool = False,
    peers: Cluster | ServerProcess | None = None,
) -> Starlette:
    """Create the application for these tenants, and close them when it ends.

    `schema` is that of the settings, if it exists already: creating it takes a second. `in_process` is True if the
    application does not listen, but serves a single command. `peers` is the cluster of this server, or this process if
    the server has several.
    """
    process = peers if isinstance(peers, ServerProcess) else None
    cluster = None if isinstance(peers, ServerProcess) else peers
    keys = open_key_store(settings, clock, peers.credentials if peers else None)
    tenants = TenantAccess(
        registry, keys, default=settings.tenant, create_tenants=settings.create_tenants, import_limits=settings.imports
    )
    tenants.cluster, tenants.process = cluster, process
    if cluster:
        tenants.peers.find_version = lambda: cluster.call_version
    tenants.settings = LoadedSettings(settings, {})
    concurrency = REMOTE_CONCURRENCY if settings.embedder == "openai" else LOCAL_CONCURRENCY
    tenants.contexts = ContextQueue(registry.priorities, clock, settings.requests, concurrency)
    webhook_store = cluster.webhooks if cluster else WebhookFiles()
    outbox = Outbox(webhook_store, keys.database, settings.webhook_destinations, read_webhook_batch)
    tenants.webhooks = webhooks = WebhookDispatcher(outbox, registry)
    tenants.peers.handlers |= create_handlers(webhooks)
    key_requirement = find_key_requirement(settings, in_process=in_process)
    authenticator = Authenticator(settings.auth, keys, clock, key_requirement=key_requirement)
    endpoint = Endpoint(tenants, authenticator, settings.tenant, settings.requests, schema)

    peer_calls = PeerCalls(tenants.peers, endpoint.forwarder, keys.database)

    tenants.accounts = authenticator.accounts
    sign_in_routes = create_sign_in_routes(
        authenticator, endpoint.credentials, clock, settings, in_cluster=cluster is not None, in_process=in_process
    )

    statistics = RequestStatistics()
    metrics = MetricsEndpoint(statistics, tenants, endpoint.streams)

    import_slots = asyncio.Semaphore(CONCURRENT_IMPORTS)

    async def import_file(request: Request) -> Response:
        from server.http.imports import ImportEndpoint  # The readers and their libraries would delay every start.

        return await ImportEndpoint(endpoint, settings, import_slots).respond(request)

    @asynccontextmanager
    async def lifespan(app: Starlette) -> AsyncIterator[None]:
        # Reads that wait for a position occupy a thread each, more than Python's default pool has.
        executor = ThreadPoolExecutor(settings.requests.threads, thread_name_prefix="read")
        asyncio.get_running_loop().set_default_executor(executor)
        if not (in_process or is_new_memory_cleared()):
            log.warning(UNCLEARED_MEMORY, hint=CLEARING_ADVICE)
        if not in_process and (problem := find_index_problem()):
            log.warning(problem.message, hint=problem.hint)
        if settings.webhook_destinations and not in_process:
            webhooks.start()
        tenants.copier.start()
        try:
            yield
        finally:
            await webhooks.close()
            await endpoint.streams.close(0)
            await tenants.copier.close()
            await tenants.peers.close()
            await endpoint.forwarder.close()
            end_requests(registry.embedder, registry.extractor, *registry.attachment_readers)
            if app.state.closed_tenants:
                await asyncio.to_thread(app.state.closed_tenants.close)
            await asyncio.to_thread(registry.close)
            await asyncio.to_thread(keys.close)

    app = Starlette(
        routes=[
            *(route(path, endpoint) for path in (MAIN_PATH, APP_PATH) for route in (Route, WebSocketRoute)),
            Route("/mcp", McpEndpoint(endpoint, settings), methods=["POST"]),
            *create_metadata_routes(settings),
            Route(PEERS_PATH, peer_calls.respond, methods=["POST"]),
            Route("/livez", livez),
            Route("/readyz", readyz),
            Route("/metrics", metrics.respond),
            *sign_in_routes,
            Route("/imports", import_file, methods=["POST"]),
            *create_rest_routes(endpoint),
        ],
        exception_handlers={HTTPException: _respond_to_error},
        lifespan=lifespan,
    )
    app.state.tenants, app.state.settings, app.state.authenticate = tenants, settings, authenticator
    app.state.streams, app.state.metrics = endpoint.streams, metrics
    app.state.tracer = app.state.closed_tenants = None
    app.state.console = None if in_process else Console(settings.console, clock)
    origins = split_list(settings.auth.origins)
    if origins:
        # Credentials of the browser are not allowed: such a page must send its own key, and can't use the session of
        # this server's pages.
        app.add_middleware(
            CORSMiddleware, allow_origins=origins, allow_methods=["GET", "POST", "PUT", "DELETE"],
            allow_headers=[
                "authorization", "content-type", "x-request-id", TENANT_HEADER, PRINCIPAL_HEADER, STALENESS_HEADER,
                END_USER_HEADER, "mcp-protocol-version", "mcp-method", "mcp-name", "traceparent", "tracestate",
                "x-api-key", "mem0-user-id", "x-mem0-client", "x-mem0-source", PARTITION_HEADER,
            ],
            expose_headers=["x-request-id", "retry-after", "www-authenticate"],
        )  # fmt: skip
    app.add_middleware(
        RequestMiddleware, clock=clock, names=accepted_hosts(settings), origins=frozenset(origins),
        base_path=normalize_base_path(settings.base_path), statistics=statistics,
    )  # fmt: skip
    return app


def has_console(settings: Settings) -> bool:
    """Return whether a web console is built and enabled."""
    return settings.console is not None and (settings.console / PAGE).is_file()


class RequestMiddleware:
    """Middleware that gives each request an id and logs it.

    It refuses requests with a foreign host name, and those from pages of origins that are not allowed. Paths may begin
    with `base_path` or not, since some proxies remove it.
    """

    def __init__(
        self,
        app: ASGIApp,
        clock: Clock,
        names: Collection[str] = (),
        origins: Collection[str] = (),
        base_path: str = "",
        statistics: RequestStatistics | None = None,
    ) -> None:
        self._app = app
        self._clock = clock
        self._names = names
        self._origins = origins
        self._base_path = base_path
        self._statistics = statistics or RequestStatistics()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return
        scope["root_path"] = self._base_path
        connection = HTTPConnection(scope)
        client_id = connection.headers.get("x-request-id", "")
        request_id = client_id if _REQUEST_ID.match(client_id) else create_ulid(self._clock)
        connection.state.request_id = request_id
        started_at, status = self._clock.monotonic(), 0

        async def send_response(message: Message) -> None:
            nonlocal status
            match message["type"]:
                case "http.response.start" | "websocket.http.response.start":
                    status = message["status"]
                case "websocket.accept":
                    status = 101
                case "websocket.close":
                    status = message["code"]
            if message["type"] in ("http.response.start", "websocket.http.response.start", "websocket.accept"):
                message["headers"] = [*message.get("headers", ()), (b"x-request-id", request_id.encode())]
            await send(message)

        with _bind_request(request_id, connection.headers.get(TENANT_HEADER)), self._trace(connection):
            try:
                await self._select_app(connection)(scope, receive, send_response)
            except Exception as error:
                log.error("a request failed", exc_info=error)
                if not status:
                    await _refusing_app(error_response(500, "INTERNAL", INTERNAL_ERROR, request_id))(
                        scope, receive, send_response
                    )
                elif scope["type"] == "websocket" and status == 101:
                    with suppress(RuntimeError):
                        await send_response({"type": "websocket.close", "code": 1011, "reason": INTERNAL_ERROR})
            if getattr(connection.state, "is_passed_on", False):
                tracing.annotate({"memql.passed_on": True})
                return  # Another process responds, and logs it.
            seconds, is_websocket = self._clock.monotonic() - started_at, scope["type"] == "websocket"
            self._statistics.add(
                scope["path"].removeprefix(self._base_path), status, seconds, is_websocket=is_websocket
            )
            tracing.annotate({"http.response.status_code": status})
            if status >= 500:
                tracing.mark_failure(str(status))
            log.info(
                "request",
                method=scope.get("method", "WEBSOCKET"),
                path=scope["path"],
                status=status,
                ms=round(seconds * 1000, 1),
            )

    def _trace(self, connection: HTTPConnection) -> AbstractContextManager[None]:
        tracer = getattr(connection.app.state, "tracer", None)
        if tracer is None or connection.scope["type"] != "http":
            return nullcontext()
        path = connection.scope["path"]
        route = path if path in TRACED_PATHS else path.removeprefix(self._base_path)
        if prefix := find_prefix(route):  # The rest may have the ID of a user.
            return trace_request(tracer, connection, prefix, self._base_path + prefix)
        return trace_request(tracer, connection, route, path) if route in TRACED_PATHS else nullcontext()

    def _select_app(self, connection: HTTPConnection) -> ASGIApp:
        problem = self._refusal(connection)
        return _refusing_app(error_response(*problem, connection.state.request_id)) if problem else self._app

    def _refusal(self, connection: HTTPConnection) -> tuple[int, str, str] | None:
        """Return why the request is refused: status, code and message; None to accept it."""
        path = connection.scope["path"]
        is_monitoring = path in _MONITORING_PATHS or path.removeprefix(self._base_path) in _MONITORING_PATHS
        if not is_monitoring and not is_host_accepted(connection.headers.get("host", ""), self._names):
            accepted = "the names in `hosts`" if self._names else "names of this machine, such as localhost"
            return 421, "WRONG_HOST", f"this server only accepts requests for {accepted}"
        if not is_origin_allowed(connection.headers, self._origins):
            return 403, "WRONG_ORIGIN", "requests from pages of this origin are not allowed: see `auth.origins`"
        return None


@contextmanager
def _bind_request(request_id: str, tenant: str | None) -> Iterator[None]:
    """Add the id of a request to the lines of the log during the block, and what becomes known about it meanwhile."""
    structlog.contextvars.bind_contextvars(request_id=request_id, tenant=tenant)
    try:
        yield
    finally:
        structlog.contextvars.unbind_contextvars("request_id", "tenant", "principal", "operation", "trace_id")


def _refusing_app(response: Response) -> ASGIApp:
    """Return an application that sends this response, also in place of a WebSocket."""

    async def respond(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await WebSocket(scope, receive, send).send_denial_response(response)
        else:
            await response(scope, receive, send)

    return respond


async def _respond_to_error(request: Request, error: Exception) -> Response:
    """Return the console's response if no route matches, or an error."""
    assert isinstance(error, HTTPException)
    console: Console | None = request.app.state.console
    if error.status_code == 404 and console and (response := await console.respond(request)):
        return response
    message = {404: "not found; GraphQL is at /graphql", 405: "method not allowed"}.get(error.status_code)
    return error_response(error.status_code, "NOT_HERE", message or "bad request", request.state.request_id)


_M_ARENA_MAX = -8
_ARENAS = 2


def limit_malloc_arenas() -> None:
    """Limit glibc's allocator to two arenas.

    By default it has eight per processor, and each keeps its peak size. Every commit of texts allocates 15 MB on
    another thread, so that 130 MB stayed allocated, and 24 MB with two arenas. An arena limit in the environment takes
    precedence; other allocators have no such setting.
    """
    if "MALLOC_ARENA_MAX" not in os.environ and hasattr(libc := ctypes.CDLL(None), "mallopt"):
        libc.mallopt(_M_ARENA_MAX, _ARENAS)


def make_app_from_settings(
    settings: Settings,
    clock: Clock,
    embedder: Embedder | None,
    *,
    schema: Schema | None = None,
    in_process: bool = False,
    peers: Cluster | ServerProcess | None = None,
) -> Starlette:
    """Create the application for the data directory of these settings. The caller must have locked the directory."""
    limit_malloc_arenas()
    # A thread that computes passes the interpreter on after this time. A short request needs it several times, so with
    # Python's default of 5 ms it would wait for 30 ms while a long query runs.
    sys.setswitchinterval(0.001)
    # Each open tenant uses about twenty files. The default limit of 1,024 exists for programs that use select().
    _, maximum = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (maximum, maximum))
    parser = create_parser(settings)
    registry = TenantRegistry(
        settings.data,
        Environment(
            clock,
            settings.limits,
            engine=settings.graph_engine,
            embedder=embedder,
            consolidate=True,
            extractor=choose_fact_extractor(settings, clock, parser),
            parser=parser,
            reader=create_reader(settings, embedder),
            mask_stored_secrets=settings.mask_stored_secrets,
            attachment_readers=create_attachment_readers(settings, clock),
            read_prompt_rules=read_prompt_rules,
        ),
        peers.tenants if peers else None,
        is_shared=isinstance(peers, ServerProcess),
    )
    registry.open_listeners.append(StoredErrorLog().notice_open)
    app = make_app(settings, registry, clock, schema=schema, in_process=in_process, peers=peers)
    if parser is None and settings.fact_extractor == "auto" and not settings.has_language_model:
        app.state.tenants.notices = (MISSING_PARSER_NOTICE,)
    return app
