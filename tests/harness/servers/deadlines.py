"""Give the servers and tenants of tests long deadlines, so that no result depends on the speed of the machine.

A test of a deadline sets it itself, and that value wins.
"""

import os
from collections.abc import Mapping
from functools import cache

from pydantic import BaseModel

from server.config.settings import Settings
from tests.harness.waiting import MAX_SECONDS

VARIABLE = "TEST_LONG_DEADLINES"
"""Tells a fork server to do the same. Benchmarks and soak tests don't set it, so they keep the real defaults."""

_MAX_MS = MAX_SECONDS * 1_000
LONG_DEADLINES = {
    "limits": {"read_ms": _MAX_MS, "wait_ms": _MAX_MS, "memory_wait_ms": _MAX_MS, "recent_memory_wait_ms": _MAX_MS},
    "requests": {
        "deadline_ms": _MAX_MS,
        "context_queue_ms": _MAX_MS,
        "request_seconds": float(MAX_SECONDS),
        "connection_init_seconds": float(MAX_SECONDS),
    },
    "embedding": {"read_seconds": float(MAX_SECONDS)},
    "llm": {"search_seconds": float(MAX_SECONDS)},
}


@cache
def lengthen_deadlines() -> None:
    """Replace the defaults in this process, and in the fork servers that it starts."""
    os.environ[VARIABLE] = "1"

    sections = {}
    for name, deadlines in LONG_DEADLINES.items():
        model = Settings.model_fields[name].annotation
        _replace_defaults(model, deadlines)
        sections[name] = model()
    _replace_defaults(Settings, sections)


def _replace_defaults(model: type[BaseModel], defaults: Mapping[str, object]) -> None:
    """Give new instances these defaults. The declarations stay, since the manual is generated from them."""
    fields = model.model_fields
    declared_defaults = {name: fields[name].default for name in defaults}

    for name, value in defaults.items():
        fields[name].default = value
    model.model_rebuild(force=True)

    for name, value in declared_defaults.items():
        fields[name].default = value
