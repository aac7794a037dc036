"""Configure logging: one format for our own log lines and those of libraries, on stderr, readable on a terminal or as
JSON.

Logs contain no text of users: it belongs in the journal, where it can be erased.
"""

import logging
import sys
from collections.abc import Iterator, MutableMapping
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Literal, TextIO

import structlog

REDACTED_KEYS = frozenset({"text", "body", "content", "properties", "query", "variables", "arguments", "vector"})
"""Keys whose values may contain text of users. A log line shows only their size."""


_QUIET_TENANTS: set[str] = set()
"""Tenants whose successful requests are not logged."""


class _LineLogger(structlog.WriteLogger):
    """Writes the lines of one of our own loggers. Python's loggers would take twice the time of the rest of a line, and
    every request has one."""

    def __init__(self, stream: TextIO, name: str = "") -> None:
        super().__init__(stream)
        self.name = name

    def msg(self, message: str) -> None:
        """Write a line, or drop it if the stream fails, as on a full disk. The work that it reports must go on."""
        with suppress(OSError, ValueError):
            super().msg(message)

    log = debug = info = warn = warning = fatal = failure = err = error = critical = exception = msg


def configure_logging(log_format: Literal["auto", "console", "json"], level: str, stream: TextIO = sys.stderr) -> None:
    """Write the lines of all loggers of the process, structlog's and the standard library's, to `stream`.

    The values in `structlog.contextvars` (`request_id`, `tenant`, `principal`, `operation`, `trace_id`) are added
    to each line. May be called again.
    """
    on_terminal = stream.isatty()
    console = log_format == "console" or (log_format == "auto" and on_terminal)
    shared_processors: list[structlog.typing.Processor] = [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_log_level,
        structlog.stdlib.add_logger_name,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
        redact_texts,
    ]
    renderers: list[structlog.typing.Processor]
    if console:
        # The default traceback shows local variables, which contain texts of users.
        traceback_formatter = structlog.dev.plain_traceback
        renderers = [structlog.dev.ConsoleRenderer(colors=on_terminal, exception_formatter=traceback_formatter)]
    else:
        renderers = [structlog.processors.format_exc_info, structlog.processors.JSONRenderer()]

    structlog.configure(
        processors=[*shared_processors, _drop_quiet_request, *renderers],
        logger_factory=partial(_LineLogger, stream),
        wrapper_class=structlog.make_filtering_bound_logger(level),
    )
    handler = logging.StreamHandler(stream)
    handler.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            foreign_pre_chain=shared_processors,
            processors=[structlog.stdlib.ProcessorFormatter.remove_processors_meta, *renderers],
        )
    )
    handler.addFilter(_filter_uvicorn)
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(level.upper())
    for name in ("uvicorn", "uvicorn.error", "uvicorn.access", "py.warnings"):
        # uvicorn would add its own handlers; ours is enough.
        logging.getLogger(name).handlers.clear()
        logging.getLogger(name).propagate = True
    # Below WARNING, uvicorn only says that it starts and stops, between the lines in which `memql serve` says so.
    logging.getLogger("uvicorn.error").setLevel(
        logging.NOTSET if level == "debug" else max(root.level, logging.WARNING)
    )
    for name in ("openai", "httpx", "httpx2", "httpcore", "httpcore2", "websockets"):
        # Below WARNING these log request contents, hence texts of users, or repeat our own line for each connection.
        logging.getLogger(name).setLevel(logging.WARNING)
    logging.captureWarnings(True)


def redact_texts(_logger: Any, _method: str, line: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    """Replace texts of users by their size."""
    for key in REDACTED_KEYS & line.keys():
        value = line[key]
        line[key] = f"<{len(value)}>" if hasattr(value, "__len__") else "<hidden>"
    return line


def _filter_uvicorn(record: logging.LogRecord) -> bool:
    """Remove query strings from uvicorn's access log, since a GraphQL GET has its query there, and drop its lines for
    WebSockets, which we log ourselves."""
    if record.name == "uvicorn.error" and str(record.msg).startswith('%s - "WebSocket'):
        return False
    if record.name == "uvicorn.access" and isinstance(record.args, tuple) and len(record.args) == 5:
        client, method, path, version, status = record.args
        record.args = (client, method, str(path).partition("?")[0], version, status)
    return True


@contextmanager
def suppress_request_logs(tenant: str) -> Iterator[None]:
    """Suppress log lines for successful requests of a tenant while the block runs."""
    _QUIET_TENANTS.add(tenant)
    try:
        yield
    finally:
        _QUIET_TENANTS.discard(tenant)


def _drop_quiet_request(_logger: Any, _method: str, line: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    if line.get("tenant") in _QUIET_TENANTS and line["event"] == "request" and line.get("status") == 200:
        raise structlog.DropEvent
    return line
