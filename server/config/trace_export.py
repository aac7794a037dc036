"""Create the tracer of OpenTelemetry that its standard variables ask for."""

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING

from memql.errors import Problem
from server import __version__
from server.config.auth_settings import split_list
from server.installation import find_missing_extra

if TYPE_CHECKING:
    from opentelemetry.sdk.trace import TracerProvider

_ENDPOINTS = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT")
_PROTOCOLS = ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL")
_PROPAGATORS = "OTEL_PROPAGATORS"
_HTTP = "http/protobuf"


def find_exporter(environ: Mapping[str, str] = os.environ) -> str | None:
    """Return the name of the exporter that the variables select; None if they select none."""
    default = "otlp" if any(environ.get(name) for name in _ENDPOINTS) else "none"
    exporter = environ.get("OTEL_TRACES_EXPORTER", "").strip().lower() or default
    return None if exporter == "none" or environ.get("OTEL_SDK_DISABLED", "").strip().lower() == "true" else exporter


def find_tracing_problem(environ: Mapping[str, str] = os.environ) -> Problem | None:
    """Return why the traces that the variables ask for can't be sent. Platforms set them for all their programs, so
    that must not keep a server from starting."""
    exporter = find_exporter(environ)
    if exporter is None:
        return None
    if exporter not in ("otlp", "console"):
        return Problem("TRACING", f"there is no exporter `{exporter}`", "OTEL_TRACES_EXPORTER", "otlp, console or none")
    variable = next((name for name in _PROTOCOLS if environ.get(name)), None)
    if exporter == "otlp" and variable and environ[variable] != _HTTP:
        hint = f"set it to {_HTTP}, and use the collector's port for HTTP, usually 4318"
        return Problem("TRACING", f"traces are not sent by {environ[variable]}", variable, hint)
    return find_missing_extra("otel", "tracing")


def find_propagator_problem(environ: Mapping[str, str] = os.environ) -> Problem | None:
    """Return which of the propagators that the variables name are not installed, if traces are sent."""
    if not find_exporter(environ) or find_tracing_problem(environ) or not (missing := _split_propagators(environ)[1]):
        return None
    message = f"the trace headers of {', '.join(missing)} are ignored, since no such propagator is installed"
    hint = "install its package, such as opentelemetry-propagator-b3, or remove the name"
    return Problem("TRACING", message, _PROPAGATORS, hint)


def remove_missing_propagators() -> None:
    """Leave only installed propagators in the variable of this process; without any, the default applies.

    Otherwise `opentelemetry.propagate` can't be imported, which the SDK of MCP does even if no traces are sent.
    """
    if _PROPAGATORS in os.environ:
        os.environ[_PROPAGATORS] = ",".join(_split_propagators(os.environ)[0]) or "tracecontext,baggage"


def _split_propagators(environ: Mapping[str, str]) -> tuple[list[str], list[str]]:
    """Return the names of the installed propagators in the variable, and those of the others."""
    from importlib.metadata import entry_points

    installed = {name.lower(): name for name in ("none", *entry_points(group="opentelemetry_propagator").names)}
    names = split_list(environ.get(_PROPAGATORS, "").lower())
    return [installed[name] for name in names if name in installed], [name for name in names if name not in installed]


def create_tracer_provider() -> TracerProvider:
    """Create the provider for variables without a `find_tracing_problem`. Its thread doesn't survive a fork.

    It doesn't become the global one: libraries would add spans of their own, which may have texts of users.
    """
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.resources import OTELResourceDetector, Resource
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor, ConsoleSpanExporter

    defaults = Resource.create({"service.name": "memql", "service.version": __version__})
    provider = TracerProvider(resource=defaults.merge(OTELResourceDetector().detect()), shutdown_on_exit=False)
    provider.add_span_processor(
        BatchSpanProcessor(OTLPSpanExporter() if find_exporter() == "otlp" else ConsoleSpanExporter())
    )
    return provider
