"""Read the entries that a language model has left with messages."""

from contextlib import suppress

import numpy as np
from pydantic import ValidationError

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.context.model_notes import belongs_to, may_have_readings
from engine.memory.tracking.readings import Reading
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from memql.catalog.kinds import READING_KIND

_NO_READING = Reading()


def find_reading(view: ReadView, memory: ItemState) -> Reading:
    """Return the entries of a memory. Their item has its id as the external key."""
    root = view.index.root_by_key(item_scope(READING_KIND, memory.owner), memory.id) if may_have_readings(view) else 0
    dense = view.scope.visible_versions(np.array([root]))[0] if 0 < root < view.scope.count else 0
    if dense and belongs_to(item := view.items([dense])[0], memory):
        with suppress(ValidationError):  # Somebody may have changed the item.
            return Reading.model_validate_json(str(item.properties.get("entries")))
    return _NO_READING


def find_read_memories(view: ReadView, owner: str, position: int) -> Numbers:
    """Return the roots of an owner's memories that have got or lost a reading after a position."""
    if not may_have_readings(view):
        return np.empty(0, np.int64)
    scope, column = view.scope.for_owner(owner), view.scope.columns.column
    versions = scope.list_versions(scope.of_kinds(scope.accessible_mask, READING_KIND))
    born, died = column("born")[versions], column("died")[versions]
    roots = column("root")[versions[(born > position) | ((died > position) & (died <= view.position))]]
    # The column is read last, since the rows may include a relation that is committed meanwhile.
    rows = view.adjacency.rows_at(np.unique(roots))
    targets: Numbers = view.adjacency.column("target")[rows]
    return targets
