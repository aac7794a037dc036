"""The values of a tracked item that stay although its messages don't give them: what a person has set, and an ending
whose report can't be read any more."""

from collections.abc import Sequence

import numpy as np

from engine.database.journal.provenance import read_creations, read_endings
from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.tracking.derived_item import DerivedItem
from engine.memory.lifecycle.tracking.predecessors import Predecessor
from engine.memory.reads.overrides import INHERITED, find_overrides
from engine.model.commands import RETENTION_ID
from engine.model.events import SAME_STATEMENT
from engine.model.state import ItemState
from engine.text.speakers import is_from_person
from memql.catalog.catalog import FINISHED_STATUSES
from memql.types.values import Value


def inherit_values(view: ReadView, old: Predecessor, item: DerivedItem) -> dict[str, Value]:
    """Return the properties that a new item takes from its retired predecessor."""
    names = find_overrides(view, old.item) - {"external_key"}
    if not old.is_origin:  # A corrected title may repeat the first message, which is forgotten.
        names &= {"status"}
    if item.properties.get("status") == "open" and old.link.memory != item.sources[0].turn.sequence:
        # The report may not be read as such after an edit: a model's reply names the earlier memory.
        reports = [each for each in _read_report(view, old.item)[:1] if each.root != old.link.memory]
        if any(each.born < old.item.died and (not each.retired or _has_expired(view, each)) for each in reports):
            names.add("status")
    values = {name: old.item.properties.get(name) for name in names}
    metadata = own if isinstance(own := values.get("metadata"), dict) else {}
    return values | {"metadata": {**metadata, INHERITED: [*sorted(names)]}} if names else {}


def find_expired_report(view: ReadView, item: ItemState) -> ItemState | None:
    """Return the memory that finished a task or goal, if a retention rule has forgotten it, or its sentence went with a
    fact. Unlike a person who forgets a report, neither means that it was wrong."""
    return next((each for each in _read_report(view, item) if _has_expired(view, each)), None)


def _read_report(view: ReadView, item: ItemState) -> Sequence[ItemState]:
    """Return the later message that finished an item, with the reply that confirmed it, even if they are forgotten."""
    if item.properties.get("status") not in FINISHED_STATUSES:
        return ()
    rows = view.adjacency.find_current(np.array([item.root]), "out", "DERIVED_FROM", view.position)
    last = view.last_known_items(sort_memories(view, view.adjacency.column("target")[rows])[1:][-2:].tolist())
    return last[-1:] if all(map(is_from_person, last[-1:])) else last


def _has_expired(view: ReadView, memory: ItemState) -> bool:
    memory = memory if memory.retired else view.find_last_revision(memory)
    if memory.erased or (memory.version == 1 and not memory.retired):
        return False
    change = (read_endings if memory.retired else read_creations)(view.index.db, [memory])[memory.dense]
    return change.actor == RETENTION_ID or change.reason == SAME_STATEMENT
