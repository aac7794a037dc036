"""HTTP clients whose requests have a given identity."""

from typing import Any

import httpx
from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.routing import Route

from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from server.auth.identity import Identity, Scope
from server.config.request_limits import RequestLimits
from server.graphql.tenant_access import TenantAccess
from server.http.app import RequestMiddleware
from server.http.graphql_http import Endpoint
from tests.server.conftest import fixed_identity

READER = Identity(Principal("usr_reader"), frozenset({Scope.READ}), key="reader")
ADMIN = Identity(Principal("usr_admin"), frozenset(Scope), key="admin")


def client_as(caller: Any, identity: Identity, limits: RequestLimits | None = None) -> httpx.AsyncClient:
    """Return a client of the same tenants that is authenticated as `identity`, with other limits."""
    endpoint = Endpoint(TenantAccess(caller.tenants), fixed_identity(identity), "default", limits or RequestLimits())
    app = Starlette(
        routes=[Route("/graphql", endpoint)], middleware=[Middleware(RequestMiddleware, clock=SystemClock())]
    )
    return httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost")
