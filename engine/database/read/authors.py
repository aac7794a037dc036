"""Keep the authors of shared nodes from other users, also where a record would name them as its actor."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from engine.database.journal import provenance
from engine.database.journal.provenance import VersionChange, VersionState
from engine.database.read.read_view import ReadView
from engine.model.events import ItemErased, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.principal import INTERNAL_PREFIX
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.model.state import ItemState


def read_creations(view: ReadView, states: Sequence[VersionState]) -> dict[int, VersionChange]:
    """Like `provenance.read_creations`, for what the principal is shown."""
    return _hide_actors(view, states, provenance.read_creations(view.index.db, states))


def read_endings(view: ReadView, states: Sequence[VersionState]) -> dict[int, VersionChange]:
    return _hide_actors(view, states, provenance.read_endings(view.index.db, states))


def find_actor(view: ReadView, record: Record) -> str:
    """Return who wrote a record; an empty name if the principal may not know."""
    return "" if _is_hidden(view, record.actor, _list_changed_roots(view, record)) else record.actor


def _hide_actors(
    view: ReadView, states: Sequence[VersionState], changes: dict[int, VersionChange]
) -> dict[int, VersionChange]:
    for state in states if view.scope.hides_authors else ():
        number, root = (state.dense, state.root) if isinstance(state, ItemState) else (state.row, state.source)
        if number in changes and _is_hidden(view, changes[number].actor, [root]):
            changes[number] = replace(changes[number], actor="", reason="")
    return changes


def _is_hidden(view: ReadView, actor: str, roots: Iterable[int]) -> bool:
    """This covers all shared nodes: the record that adds a review may also change its film."""
    scope = view.scope
    if not scope.hides_authors or scope.principal.owns(actor) or actor.startswith(INTERNAL_PREFIX):
        return False
    numbers = np.fromiter(roots, np.int64)
    shared = numbers[scope.columns.column("domain")[numbers] == DOMAINS.index("organization")]
    return bool(scope.columns.are_of_kinds(shared, view.catalog.list_own_kinds()).any())


def _list_changed_roots(view: ReadView, record: Record) -> Iterator[int]:
    for event in record.events:
        if isinstance(event, ItemRecorded | ItemRetired | ItemErased):
            yield event.root
        elif isinstance(event, RelationRecorded | RelationRetired):
            yield int(view.adjacency.column("source")[event.row])
