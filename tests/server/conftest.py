"""Fixtures of the server tests: the real application with real tenants in a temporary folder, called over HTTP in
memory.

With TEST_FORWARDED=1, all requests go to a second node of the cluster, which owns no tenant and forwards them. With
TEST_FORWARDED=copy, that node answers queries from its replicas. With TEST_FORWARDED=process, requests go to a second
process of the server, which has no tenant and passes the connections on.
"""

import asyncio
import os
import socket
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest
import uvicorn
from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.requests import HTTPConnection
from starlette.routing import Route

from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.model.principal import Principal
from engine.runtime.clock import Clock, SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant_source import LocalTenants
from engine.text.annotation import Reader
from engine.text.fact_extractor import FactExtractor
from engine.text.parsing.parser import Parser
from server.auth.api_keys import KeyStore
from server.auth.identity import AuthenticationFunction, Identity, Scope
from server.config.request_limits import RequestLimits
from server.config.settings import Settings
from server.graphql.context_queue import ContextQueue
from server.graphql.executable_schema import Schema
from server.graphql.subscriptions.operation_stream import OperationStreams
from server.graphql.tenant_access import TenantAccess
from server.http.app import RequestMiddleware, make_app
from server.http.graphql_http import Endpoint
from server.http.http_protocol import WebSocketProtocol
from server.typedefs.prompts import read_prompt_rules
from tests.harness.rule_extractor import commands_use_rules
from tests.harness.servers.process_pair import run_process_pair
from tests.harness.servers.replica_pair import STALENESS, run_replica_pair
from tests.harness.stored_kinds import DeclareKind, store_kind_in
from tests.harness.waiting import MAX_SECONDS

__all__ = ["commands_use_rules"]

IS_FORWARDED = bool(os.environ.get("TEST_FORWARDED"))
PROCESSES = 2 if os.environ.get("TEST_FORWARDED") == "process" else 1
HAS_REPLICAS = os.environ.get("TEST_FORWARDED") == "copy"
needs_single_journal = pytest.mark.skipif(HAS_REPLICAS, reason="changes a journal of which others have replicas")
needs_owner = pytest.mark.skipif(IS_FORWARDED, reason="looks at the node that owns the tenant")


def pytest_itemcollected(item: pytest.Function) -> None:
    """With TEST_FORWARDED, don't repeat the tests whose server ignores that variable."""
    if IS_FORWARDED and "memql_server" in item.fixturenames and "open_server" not in item.fixturenames:
        item.add_marker(pytest.mark.skip(reason="its server is the same without TEST_FORWARDED"))


def fixed_identity(identity: Identity) -> AuthenticationFunction:
    """Return an authentication function that accepts every connection as this identity."""

    async def identify(connection: HTTPConnection, credentials: str | None) -> Identity:
        return identity

    return identify


@asynccontextmanager
async def listen(app: Starlette) -> AsyncIterator[str]:
    """Serve an application on a socket, and yield its URL."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = uvicorn.Server(uvicorn.Config(app, log_config=None, ws=WebSocketProtocol, lifespan="off"))
        serve_task = asyncio.create_task(server.serve([listener]))
        try:
            yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        finally:
            server.should_exit = True
            await serve_task


class ForeignTenants(LocalTenants):
    """The tenants of a node that owns none."""

    def __init__(self, root: Path, owner: str) -> None:
        super().__init__(root)
        self._owner = owner

    def find_owner(self, name: str) -> str:  # type: ignore[override]
        return self._owner


class Caller:
    """A GraphQL client of one server that runs in this process."""

    def __init__(
        self,
        http: httpx.AsyncClient,
        tenants: TenantRegistry,
        app: Starlette | None = None,
        entry: Starlette | None = None,
    ) -> None:
        """`entry` is the application that receives the requests, if that is not `app`."""
        self.http = http
        self.tenants = tenants
        self._app = app
        self._entry = entry or app

    @asynccontextmanager
    async def listening(self) -> AsyncIterator[str]:
        """Serve on a socket too, as WebSockets and server-sent events need it, and yield the URL."""
        assert self._entry is not None
        async with listen(self._entry) as url:
            try:
                yield f"{url}/graphql"
            finally:
                await self.streams.close(1)
                await self._entry.state.streams.close(1)

    def acting_as(self, principal: Principal, scopes: frozenset[Scope] = frozenset(Scope)) -> Caller:
        """Return a client of the same tenants that is authenticated as `principal`."""
        identity = Identity(principal, scopes)
        endpoint = Endpoint(TenantAccess(self.tenants), fixed_identity(identity), "default", RequestLimits())
        app = Starlette(
            routes=[Route("/graphql", endpoint), Route("/graphql/app", endpoint)],
            middleware=[Middleware(RequestMiddleware, clock=SystemClock())],
        )
        transport = httpx.ASGITransport(app, raise_app_exceptions=False)
        return Caller(httpx.AsyncClient(transport=transport, base_url="http://localhost"), self.tenants)

    @property
    def streams(self) -> OperationStreams:
        assert self._app is not None
        streams: OperationStreams = self._app.state.streams
        return streams

    @property
    def contexts(self) -> ContextQueue:
        assert self._app is not None
        tenants: TenantAccess = self._app.state.tenants
        return tenants.contexts

    @property
    def keys(self) -> KeyStore:
        assert self._app is not None
        tenants: TenantAccess = self._app.state.tenants
        assert tenants.keys is not None
        return tenants.keys

    async def post(self, query: str, tenant: str | None = None, /, **variables: Any) -> httpx.Response:
        headers = {"x-memql-tenant": tenant} if tenant else {}
        return await self.http.post("/graphql", json={"query": query, "variables": variables}, headers=headers)

    async def ask(self, query: str, tenant: str | None = None, /, **variables: Any) -> dict[str, Any]:
        """Run an operation that must succeed, and return its data."""
        body = (await self.post(query, tenant, **variables)).json()
        assert "errors" not in body, body
        data: dict[str, Any] = body["data"]
        return data

    async def errors(self, query: str, tenant: str | None = None, /, **variables: Any) -> list[dict[str, Any]]:
        """Run an operation that must fail, and return its errors."""
        errors: list[dict[str, Any]] = (await self.post(query, tenant, **variables)).json()["errors"]
        return errors

    async def do(self, mutation: str, /, **input_: Any) -> dict[str, Any]:
        """Run a mutation that must succeed, and return its receipt."""
        type_name = f"{mutation[0].upper()}{mutation[1:]}Input"
        document = f"mutation ($input: {type_name}!) {{ answer: {mutation}(input: $input) {{ __typename {RECEIPT} }} }}"
        receipt: dict[str, Any] = (await self.ask(document, None, input=input_))["answer"]
        assert "ids" in receipt, receipt
        return receipt

    async def store_kind(self, name: str, properties: Mapping[str, str], **fields: str) -> None:
        """Give the default tenant a declared kind. `fields` are the others of `DeclareKind`."""
        await self.ask("{ position }")  # Of several processes, one then has the tenant.
        await store_kind_in(self.tenants, "default", DeclareKind(name=name, properties=properties, **fields))

    async def refused(self, mutation: str, /, **input_: Any) -> dict[str, Any]:
        """Run a mutation that must be refused, and return its error."""
        type_name = f"{mutation[0].upper()}{mutation[1:]}Input"
        document = f"mutation ($input: {type_name}!) {{ answer: {mutation}(input: $input) {{ __typename {RECEIPT} }} }}"
        error: dict[str, Any] = (await self.ask(document, None, input=input_))["answer"]
        assert "problems" in error, error
        return error


RECEIPT = """
    ... on Receipt { position recordedAt repeated ids }
    ... on Error { message problems { code message place hint } }
"""


@asynccontextmanager
async def run_server(
    data: Path,
    model: Embedder | None = None,
    consolidate: bool = False,
    clock: Clock | None = None,
    schema: Schema | None = None,
    extractor: FactExtractor | None = None,
    reader: Reader | None = None,
    parser: Parser | None = None,
    **settings: Any,
) -> AsyncIterator[Caller]:
    """Run a server on a data directory with these settings, and yield a client of it. Servers with the same `schema`
    share its documents, so that each is validated and compiled once."""
    server_clock = clock or SystemClock()
    server_settings = Settings(data=data, **{"console": None, "processes": PROCESSES, **settings})
    environment = Environment(
        server_clock,
        server_settings.limits,
        embedder=model,
        consolidate=consolidate,
        read_prompt_rules=read_prompt_rules,
    )
    environment = replace(environment, extractor=extractor or environment.extractor, reader=reader, parser=parser)
    if server_settings.processes > 1:
        async with (
            run_process_pair(server_settings, environment) as pair,
            httpx.AsyncClient(base_url=pair.url, timeout=MAX_SECONDS) as client,
        ):
            yield Caller(client, pair.tenants, pair.owner, pair.entry)
        return
    if HAS_REPLICAS:
        async with run_replica_pair(server_settings, environment, listen) as nodes:
            transport = httpx.ASGITransport(nodes.entry, raise_app_exceptions=False)
            headers = {"x-memql-max-staleness": STALENESS}
            async with httpx.AsyncClient(transport=transport, base_url="http://localhost", headers=headers) as client:
                yield Caller(client, nodes.tenants, nodes.owner, nodes.entry)
        return
    tenants = TenantRegistry(server_settings.data, environment)
    app = make_app(server_settings, tenants, server_clock, schema=schema)
    transport = httpx.ASGITransport(app, raise_app_exceptions=False)
    async with AsyncExitStack() as stack:
        await stack.enter_async_context(app.router.lifespan_context(app))
        entry = None
        if IS_FORWARDED:
            owner = await stack.enter_async_context(listen(app))
            source = ForeignTenants(data / "tenants", owner)
            entry_environment = Environment(server_clock, server_settings.limits)
            entry = make_app(server_settings, TenantRegistry(data / "entry", entry_environment, source), server_clock)
            await stack.enter_async_context(entry.router.lifespan_context(entry))
            transport = httpx.ASGITransport(entry, raise_app_exceptions=False)
        http = httpx.AsyncClient(transport=transport, base_url="http://localhost")
        yield Caller(await stack.enter_async_context(http), tenants, app, entry)


@pytest.fixture
def open_server(tmp_path: Path) -> Callable[..., Any]:
    """Return `run_server` for the test's own data directory."""
    return partial(run_server, tmp_path / "data")


@pytest.fixture
async def caller(open_server: Callable[..., Any]) -> AsyncIterator[Caller]:
    async with open_server() as server_caller:
        yield server_caller
