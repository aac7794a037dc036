"""The REST API among the server's routes. The first request imports its handlers, which would delay every start."""

import re

from starlette.routing import Route
from starlette.types import Receive, Scope, Send

from server.http.graphql_http import Endpoint
from server.http.rest.paths import DESCRIPTION, MEM0_DESCRIPTION, PREFIXES


class _LazyEndpoint:
    def __init__(self, graphql: Endpoint) -> None:
        self._graphql = graphql

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        from server.http.rest.endpoint import respond

        await respond(self._graphql, scope, receive, send)


def create_rest_routes(graphql: Endpoint) -> list[Route]:
    endpoint = _LazyEndpoint(graphql)
    paths = (DESCRIPTION, MEM0_DESCRIPTION, *PREFIXES, *(f"{prefix}/{{rest:path}}" for prefix in PREFIXES))
    routes = [Route(path, endpoint) for path in paths]

    # Starlette's patterns end at a line break. An ID with one would get an error that isn't in the API's format.
    for route in routes:
        route.path_regex = re.compile(route.path_regex.pattern, re.DOTALL)
    return routes
