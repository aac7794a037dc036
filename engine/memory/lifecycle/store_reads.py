"""The reads that steps of consolidation share: of stores that may be behind, and of the events before a batch."""

from collections.abc import Callable, Iterator, Sequence

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.runtime.turns import InTurns
from memql.compiler import Store

_MAX_STORE_WAIT_MS = 500
"""Longest time that one turn waits for a store, so that closing doesn't wait longer."""
_EVENTS_PER_READ = 8


def read_when_ready[T](tenant: TenantInterface, stores: Sequence[Store], read: Callable[[ReadView], T]) -> InTurns[T]:
    """Return what `read` does with a view of all valid times, in which the stores have all records so far.

    A store applies no records while it opens or writes its files, which can take seconds. That is no failure, and to
    begin the batch again would repeat its embedding and parsing. So this waits as long as any read, in turns.
    """
    options = ReadOptions(valid_at=None, stores=stores, at_least=tenant.position, wait_ms=_MAX_STORE_WAIT_MS)
    remaining_turns = tenant.limits.wait_ms // _MAX_STORE_WAIT_MS
    while True:
        try:
            with tenant.read_view(WORKER, options) as view:
                return read(view)
        except RefusedError as error:
            if not remaining_turns or error.refusal.problems[0].code != "STORE_BEHIND":
                raise
        remaining_turns -= 1
        yield


def wait_for_texts(tenant: TenantInterface, owner: str, position: int) -> None:
    """Wait within `read_when_ready` until the text index has the documents of an owner up to a position. To wait for
    all records would make the index commit for each batch."""
    tenant.wait_for_store("texts", position, _MAX_STORE_WAIT_MS / 1000, {owner})


def read_earlier_events(view: ReadView, event: ItemState, *, backwards: bool) -> Iterator[ItemState]:
    """Yield the events before `event` in its stream. Each is read only shortly before it is needed."""
    columns = view.scope.columns
    versions = columns.by_stream.find([event.stream], event.dense)
    events = versions[columns.are_of_kinds(versions, ["Event"]) & (columns.column("died")[versions] > view.position)]
    events = events[::-1] if backwards else events
    for start in range(0, len(events), _EVENTS_PER_READ):
        yield from view.items(events[start : start + _EVENTS_PER_READ].tolist())
