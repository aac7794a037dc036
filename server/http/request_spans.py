"""The span of an HTTP request, which continues the trace of its caller, and the headers that pass a trace on."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import structlog
from starlette.requests import HTTPConnection

from engine.runtime import tracing

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer

TRACED_PATHS = frozenset({"/graphql", "/graphql/app", "/mcp", "/imports", "/session"})
"""Other paths are those of probes and of the console's pages, whose addresses may have what somebody searched for."""


@contextmanager
def trace_request(tracer: Tracer, connection: HTTPConnection, route: str, path: str) -> Iterator[None]:
    """Record the block as the span of a request, and add the id of its trace to the lines of the log."""
    from opentelemetry.context import Context
    from opentelemetry.propagate import extract
    from opentelemetry.trace import SpanKind, format_trace_id

    method = connection.scope["method"]
    attributes = {"http.request.method": method, "http.route": route, "memql.request_id": connection.state.request_id}
    attributes |= {"url.path": path, "url.scheme": connection.scope["scheme"]}
    span = tracer.start_span(f"{method} {route}", extract(connection.headers, Context()), SpanKind.SERVER, attributes)
    structlog.contextvars.bind_contextvars(trace_id=format_trace_id(span.get_span_context().trace_id))
    with tracing.activate(tracer, span):
        yield


def create_trace_headers() -> dict[str, str]:
    """Return the headers by which another node continues the current trace; none without one."""
    headers: dict[str, str] = {}
    if span := tracing.current_span():
        from opentelemetry.propagate import inject
        from opentelemetry.trace import set_span_in_context

        inject(headers, set_span_in_context(span))
    return headers
