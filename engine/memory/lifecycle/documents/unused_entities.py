"""End an entity that came from documents when nothing names it any more, and let it continue when something does again.

Its validity ends, and it isn't forgotten: the name of a forgotten entity is never recognized again.
"""

from collections.abc import Iterator

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.documents.relations import select_derived
from engine.memory.reads.overrides import is_untouched
from engine.model.commands import NO_END, ReviseItem
from engine.model.documents import is_section
from engine.model.state import ItemState
from memql.catalog.kinds import ANSWERED_FROM, CITED_WITH, RETRIEVED_WITH
from memql.types.values import FOREVER, instant

_NAMING_RELATIONS = ("MENTIONS", "ABOUT", "SUBJECT", "OBJECT")
_RECORDS_OF_USE = (ANSWERED_FROM, CITED_WITH, RETRIEVED_WITH)


def find_named_entities(view: ReadView, items: Numbers) -> Numbers:
    """Return the entities to which these items, or the facts from them, are or were related."""
    related = _find_related(view, items)
    related = np.union1d(related, _find_related(view, related[view.scope.columns.are_of_kinds(related, ["Fact"])]))
    entities: Numbers = related[view.scope.columns.are_of_kinds(related, ["Entity"])]
    return entities


def plan_validity(view: ReadView, roots: Numbers, *, may_end: bool) -> Iterator[ReviseItem]:
    """Yield the commands that end the unused ones of these entities, and continue those that are used again. One that
    a person has made or changed, that came from a message, or that was part of a merge, stays as it is."""
    for entity in view.last_known_items(roots):
        has_ended = entity.valid_to != FOREVER
        if not (has_ended or may_end) or _is_used(view, entity) != has_ended or not is_untouched(view, entity):
            continue
        sources = view.last_known_items(view.expand([entity.root], "out", ["DERIVED_FROM"]).ends)
        is_merged = len(view.expand([entity.root], "any", ["SUPERSEDES"]).ends) > 0
        if sources and all(is_section(each) or each.erased for each in sources) and not is_merged:
            end = NO_END if has_ended else instant(max(view.now, entity.valid_from + 1))
            reason = "a document names it again" if has_ended else "no document names it any more"
            yield ReviseItem(id=entity.id, if_version=entity.version, valid_to=end, reason=reason)


def _find_related(view: ReadView, roots: Numbers) -> Numbers:
    column, rows = view.adjacency.column, view.adjacency.rows_at(roots)
    rows = rows[column("born")[rows] <= view.position]
    return np.union1d(column("source")[rows], column("target")[rows])


def _is_used(view: ReadView, entity: ItemState) -> bool:
    """Return whether a current text or fact names an entity, or a person has related something to it."""
    adjacency, columns = view.adjacency, view.scope.columns
    rows = adjacency.rows_at(np.array([entity.root]))
    rows = rows[adjacency.is_current(view.scope, rows) & ~adjacency.are_of_kinds(rows, _RECORDS_OF_USE)]
    others = adjacency.column("source")[rows] + adjacency.column("target")[rows] - entity.root
    is_current = view.scope.visible_versions(others) > 0
    # The server's insights about an entity follow its memories.
    is_naming = adjacency.are_of_kinds(rows, _NAMING_RELATIONS) & ~columns.are_of_kinds(others, ["Insight"])
    if (is_current & is_naming).any():
        return True
    relations = view.relations(rows[is_current])
    return len(select_derived(view, relations)) < len(relations)
