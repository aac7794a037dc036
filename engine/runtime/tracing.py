"""Spans of OpenTelemetry beneath that of a request. Without a tracer, OpenTelemetry is not even imported.

Spans leave the machine and can't be erased. So their attributes are names and numbers, never texts of users, and of an
exception they have only its type.
"""

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from opentelemetry.trace import Span, Tracer

type Attributes = Mapping[str, str | int | float | bool]

_CURRENT: ContextVar[tuple[Tracer, Span] | None] = ContextVar("span", default=None)
_NO_SPAN = nullcontext()


def trace(name: str, attributes: Attributes | None = None, **options: Any) -> AbstractContextManager[None]:
    """Record the block as a span, if it is part of a request that is traced. `options` are those of `start_span`."""
    current = _CURRENT.get()
    # Of a request that is not sampled, the SDK would still create each span, and discard it.
    if current is None or not current[1].is_recording():
        return _NO_SPAN
    from opentelemetry.trace import set_span_in_context

    tracer, parent = current
    return activate(tracer, tracer.start_span(name, set_span_in_context(parent), attributes=attributes, **options))


def trace_model(
    operation: str, model: str, attributes: Attributes | None = None, *, is_remote: bool
) -> AbstractContextManager[None]:
    """Record the block as a call of a model, by OpenTelemetry's conventions for generative AI."""
    if current_span() is None:
        return _NO_SPAN
    from opentelemetry.trace import SpanKind

    # By these conventions, the provider may be that of the protocol, whoever serves it.
    provider, kind = ("openai", SpanKind.CLIENT) if is_remote else ("onnxruntime", SpanKind.INTERNAL)
    names = {"gen_ai.operation.name": operation, "gen_ai.provider.name": provider, "gen_ai.request.model": model}
    return trace(f"{operation} {model}", {**names, **(attributes or {})}, kind=kind)


@contextmanager
def activate(tracer: Tracer, span: Span) -> Iterator[None]:
    """Make a span the parent of those that the block records, and end it afterwards."""
    previous = _CURRENT.get()
    _CURRENT.set((tracer, span))
    try:
        yield
    except Exception as error:
        mark_failure(type(error).__name__)
        raise
    finally:
        _CURRENT.set(previous)
        span.end()


def current_span() -> Span | None:
    current = _CURRENT.get()
    return None if current is None else current[1]


def annotate(attributes: Attributes) -> None:
    """Add attributes to the current span, if there is one."""
    if span := current_span():
        span.set_attributes(attributes)


def mark_failure(code: str) -> None:
    """Mark the current span as failed, with the code or the type of an error."""
    if span := current_span():
        from opentelemetry.trace import StatusCode

        span.set_status(StatusCode.ERROR)
        span.set_attribute("error.type", code)
