"""Divide consolidated events among the calls of a language model, for the worker and for a backfill alike.

A segment is a series of one owner's events in one stream, with none of that owner's other events between them. Each is
written before the owner's next one is read, so a call sees the same findings whenever it is made.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from itertools import groupby

from engine.database.projections.columns.visibility import Columns
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.state import ConsolidationState
from engine.text.fact_extractor import FactExtractor


class ContextPool:
    """Lends each thread a context of its own, since their states aren't thread-safe. A state has the names of all
    entities, so no more are created than are in use at once."""

    def __init__(self, tenant: TenantInterface, extractor: FactExtractor) -> None:
        self._tenant, self._extractor = tenant, extractor
        self._idle: list[StepContext] = []

    @contextmanager
    def borrow(self) -> Iterator[StepContext]:
        try:
            context = self._idle.pop()
        except IndexError:
            context = StepContext(self._tenant, self._tenant.embedder, self._extractor, ConsolidationState())
        try:
            yield context
        finally:
            self._idle.append(context)


def split_segments(columns: Columns, events: Iterable[int]) -> list[list[int]]:
    """Divide the ascending dense ids of events into segments, in the order of their first events."""
    owners, streams = columns.column("owner"), columns.column("stream")
    return sorted(list(segment) for _, segment in groupby(sorted(events, key=owners.item), key=streams.item))
