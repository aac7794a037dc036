"""Plan the SAME_AS relations from entities to typed nodes.

An entity is a node if its texts mention that node under the entity's name, and no other. The relations follow from the
MENTIONS relations alone, and so from whatever changes those: renames, people's decisions, erasure and undo.
"""

from collections.abc import Iterator
from typing import Literal

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.node_names import ORGANIZATION, NameTable
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.mentions.changes import count_versions
from engine.memory.lifecycle.mentions.links import plan_differences, read_links
from engine.model.commands import Command
from engine.model.state import ItemState
from engine.text.names.features import YEAR
from engine.text.names.places import NamingText
from engine.text.names.words import create_key

ENTITY_RELATIONS = ("MENTIONS", "SUBJECT", "OBJECT")
"""The relations by which an entity gets its texts."""
_NAMESAKE_CATEGORIES = ("person", "animal", "place")
_MAX_COMPARED_TEXTS = 8


def list_changed_entities(view: ReadView, after: int, *, has_endings: bool) -> Numbers:
    """Return the roots of the entities whose names, texts or links have changed after a position. `has_endings`:
    something may have been deleted since, which takes a scan to find."""
    columns = view.scope.columns
    relations = view.adjacency.column
    versions = np.arange(count_versions(view, after), count_versions(view, view.position))
    rows = np.arange(*relations("born")[1:].searchsorted([after, view.position], "right") + 1)
    if has_endings:
        versions = np.union1d(versions, _find_ended(columns.column("died"), after, view.position))
        rows = np.union1d(rows, _find_ended(relations("died"), after, view.position))
        # The relations of an erased item don't end, but are only marked.
        erased = np.flatnonzero(relations("erased"))
        rows = np.union1d(rows, erased[np.isin(relations("source")[erased], columns.column("root")[versions])])
    rows = rows[view.adjacency.are_of_kinds(rows, ENTITY_RELATIONS)]
    roots = np.concatenate([columns.column("root")[versions], relations("source")[rows], relations("target")[rows]])

    memories = _select(view, roots, "Memory")
    facts = np.union1d(_select(view, roots, "Fact"), _find_siblings(view, memories, "Fact"))

    # The column is read last, since the rows may include a relation that is committed meanwhile.
    linking_rows = view.adjacency.rows_at(np.union1d(memories, facts))
    targets = relations("target")[linking_rows]
    return _select(view, np.concatenate([roots, targets]), "Entity")


def plan_identities(view: ReadView, table: NameTable, roots: Numbers) -> Iterator[Command]:
    """Yield the commands after which these entities lead to their nodes. The view is that of all owners."""
    versions = view.scope.visible_versions(roots)
    links = read_links(view, roots, "SAME_AS")
    for entity in view.items(view.scope.columns.remove_copies(versions[versions > 0])):
        if not entity.erased:
            nodes = list(_find_nodes(view, table, entity))
            yield from plan_differences(view, entity, "SAME_AS", links[entity.root], nodes if len(nodes) == 1 else [])


def _find_nodes(view: ReadView, table: NameTable, entity: ItemState) -> Iterator[int]:
    numbers = np.concatenate([np.empty(0, np.int64), *_find_names(table, entity)])
    if not len(numbers):
        return
    roots, _, _ = table.read_periods(numbers)
    memories = _list_texts(view, entity)
    rows = view.adjacency.find_current(memories, "out", "MENTIONS", view.position)
    targets = view.adjacency.column("target")[rows]
    for root in _keep_visible(view, np.intersect1d(targets, roots)).tolist():
        linked = view.adjacency.column("source")[rows[targets == root]]
        # One evening with the film "Paul" doesn't turn a brother into it.
        if entity.properties.get("category") in _NAMESAKE_CATEGORIES and 2 * len(linked) < len(memories):
            continue
        wholes = {next(iter(table.parse(table.read(number).text).parts)) for number in numbers[roots == root].tolist()}
        if _stands_for_whole(view, entity, wholes, linked):
            yield root


def _list_names(entity: ItemState) -> list[str]:
    aliases = entity.properties.get("aliases")
    names = [entity.properties.get("name"), *(aliases if isinstance(aliases, list) else ())]
    return [name for name in names if isinstance(name, str)]


def _find_names(table: NameTable, entity: ItemState) -> Iterator[Numbers]:
    """Yield the numbers of the names that an entity's may stand for. Whoever sees the entity sees their nodes."""
    audiences = [ORGANIZATION] if entity.domain == "organization" else [ORGANIZATION, entity.owner]
    for text in map(NamingText, _list_names(entity)):
        for index in filter(None, map(table.indexes.get, audiences)):
            for hit in index.find(text):
                rest = text.list_telling(0, hit.first) + text.list_telling(hit.end, len(text.words))
                # The parser may take the year of "Titanic (1997)" for a part of the name.
                if all(YEAR.fullmatch(text.keys[other]) for other in rest):
                    yield np.asarray(hit.numbers)


def _stands_for_whole(view: ReadView, entity: ItemState, wholes: set[str], memories: Numbers) -> bool:
    """Return whether the links are owed to the entity's name: Boston is not the Boston Chowder in the same text."""
    if any(whole in create_key(name) for name in _list_names(entity) for whole in wholes):
        return True
    items = view.items(view.scope.visible_versions(memories[:_MAX_COMPARED_TEXTS]))
    keys = (create_key(view.catalog.text_of(item.kind, item.properties)) for item in items)
    return any(not any(whole in key for whole in wholes) for key in keys)


def _list_texts(view: ReadView, entity: ItemState) -> Numbers:
    """Return the memories that mention an entity or have given its facts. Those that fewer people see than the entity
    say nothing about it."""
    sources = np.concatenate([_follow(view, np.array([entity.root]), "in", kind) for kind in ENTITY_RELATIONS])
    facts = _keep_visible(view, _select(view, sources, "Fact"))
    memories = _keep_visible(view, np.union1d(_select(view, sources, "Memory"), _find_siblings(view, facts, "Memory")))
    column = view.scope.columns.column("domain" if entity.domain == "organization" else "owner")
    own: Numbers = memories[column[memories] == column[entity.dense]]
    return own


def _find_siblings(view: ReadView, roots: Numbers, kind: str) -> Numbers:
    """Return the items of a kind that are derived from these or their events, or from which these are derived."""
    if not len(roots):
        return roots
    origins = _follow(view, roots, "out", "DERIVED_FROM")
    derived = _follow(view, np.union1d(roots, _select(view, origins, "Event")), "in", "DERIVED_FROM")
    return _select(view, np.concatenate([origins, derived]), kind)


def _follow(view: ReadView, roots: Numbers, direction: Literal["in", "out"], kind: str) -> Numbers:
    rows = view.adjacency.find_current(roots, direction, kind, view.position)
    ends: Numbers = view.adjacency.column("source" if direction == "in" else "target")[rows]
    return ends


def _select(view: ReadView, roots: Numbers, kind: str) -> Numbers:
    return np.unique(roots[(roots < view.scope.count) & view.scope.columns.are_of_kinds(roots, [kind])])


def _keep_visible(view: ReadView, roots: Numbers) -> Numbers:
    versions = view.scope.visible_versions(roots)
    visible: Numbers = roots[(versions > 0) & ~view.scope.columns.column("erased")[versions]]
    return visible


def _find_ended(died: Numbers, after: int, position: int) -> Numbers:
    return np.flatnonzero((died > after) & (died <= position))
