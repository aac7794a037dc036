"""Find the names under which an owner has spoken and the entities that stand for them, and read their profile.

Parts of this profile go into every prompt, whatever the question. So it has only the principal's own facts, and no
alias that somebody else chose makes an entity the principal's: others could otherwise write into these prompts.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.lookup import find_entities
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions
from engine.memory.profiles.profile import Profile, read_profile
from engine.model.instruction_scope import RequestedScope
from engine.model.item_names import normalize_name
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.text.gazetteer import BLOCKED, EntityRef, fold_for_lookup, to_entity_ref
from engine.text.speakers import (
    THE_USER,
    find_speaker,
    is_from_other,
    is_from_owner,
    is_from_person,
    is_unnamed_speaker,
    list_user_names,
)

_UNNAMED_EVENTS = 40
"""The last events without an author among which another person is looked for. Most are the assistant's."""


def read_own_profile(view: ReadView, scope: RequestedScope | None = None) -> Profile | None:
    """Return the profile of the principal; None if no entity is known to stand for it."""
    entities = _find_user_entities(view)
    return read_profile(view, entities, owner=view.scope.principal.id, scope=scope) if entities else None


def find_user_names(view: ReadView, owner: str) -> list[str]:
    """Return the names by which the profile knows an owner, for `judge_authorship`."""
    own_view = replace(view, scope=replace(view.scope, principal=Principal(owner)))
    return [name for entity in _find_user_entities(own_view) for name in list_user_names(entity)]


def _find_user_entities(view: ReadView) -> list[ItemState]:
    principal = view.scope.principal.id
    # The second name is that of the same speaker in the organization's streams.
    unnamed = [*_find_own_entities(view, THE_USER), *_find_own_entities(view, f"{THE_USER} ({principal})")]
    events = find_authored_events(view, principal)
    own = {entity.root: entity for entity in (*_find_by_own_names(view, find_own_names(view, events)), *unnamed)}
    return list(own.values()) or _find_only_author(view, events) or _find_named_entities(view, principal)


def _find_by_own_names(view: ReadView, names: list[str]) -> list[ItemState]:
    """Return the entities of the names under which the principal has spoken, in each domain."""
    by_name = {name: _find_named_entities(view, name) for name in names}
    by_id = {entity.id: entity for entities in by_name.values() for entity in entities}
    chosen = []
    for domain in ("user", "agent", "organization"):
        in_domain = {name: [to_entity_ref(each) for each in by_name[name] if each.domain == domain] for name in names}
        chosen += [by_id[str(entity.id)] for entity in choose_own_entities(names, in_domain.__getitem__)]
    return chosen


def _find_own_entities(view: ReadView, name: str) -> list[ItemState]:
    """Return the principal's entities with that name or alias. It may have one in each domain."""
    return find_entities(view, name, owners=frozenset({view.scope.principal.id}))


def _find_named_entities(view: ReadView, name: str) -> list[ItemState]:
    """Return the principal's entities with that name or alias, and then the organization's with that name."""
    shared_entities = [
        entity
        for entity in find_entities(view, name, owners=frozenset(), includes_organization=True)
        if entity.owner != view.scope.principal.id
        and normalize_name(str(entity.properties.get("name"))) == normalize_name(name)
    ]
    return [*_find_own_entities(view, name), *shared_entities]


def _find_only_author(view: ReadView, events: Numbers) -> list[ItemState]:
    """Return the entities of the person who wrote the principal's events; none if several people did."""
    people: list[ItemState] = []
    for author in find_human_authors(view, events):
        entities = _find_named_entities(view, author)
        if not entities or (people and entities[0].root != people[0].root):
            return []
        people = entities
    return [] if people and _has_unnamed_person(view) else people


def _has_unnamed_person(view: ReadView) -> bool:
    events = list_own_versions(view.scope, view.scope.principal.id, "Event")
    unnamed = view.items(events[view.scope.columns.column("author")[events] == 0][-_UNNAMED_EVENTS:])
    return any(event.properties.get("role") and is_from_person(event) for event in unnamed)


def find_human_authors(view: ReadView, newest_first: Numbers) -> list[str]:
    """Return the authors of the principal's events whose last event has a person's role, apart from those who are known
    to be somebody else; none if there are more than `limits.profile_authors`. One event is read for each author."""
    _, indexes = np.unique(view.scope.columns.column("author")[newest_first], return_index=True)
    if len(indexes) > view.limits.profile_authors:
        return []
    events = view.items(newest_first[indexes].tolist())
    people = (event for event in events if is_from_person(event) and not is_from_other(event))
    return list(filter(None, map(find_speaker, people)))


def find_authored_events(view: ReadView, owner: str) -> Numbers:
    """Return the owner's events that have an author, the newest first."""
    scope, columns = view.scope, view.scope.columns
    own = columns.find_versions("owner", owner, scope.count)
    own = own[(columns.column("kind")[own] == columns.codes.get("Event", -1)) & (columns.column("author")[own] > 0)]
    events: Numbers = own[scope.visible_versions(columns.column("root")[own]) == own][::-1]
    return events


def find_own_names(view: ReadView, events: Numbers) -> list[str]:
    """Return the names of the owner of these authored events, from the latest to "the user"; none if they had no name.

    The first and the last event of each author are read. Of many authors, only the earliest and the latest count."""
    authors, limit = view.scope.columns.column("author")[events], view.limits.profile_authors
    last = events[np.sort(np.unique(authors, return_index=True)[1])[:limit]]
    first = events[::-1][np.sort(np.unique(authors[::-1], return_index=True)[1])[:limit]]
    speakers = [
        find_speaker(each) for each in view.items(np.union1d(first, last)[::-1].tolist()) if is_from_owner(each)
    ]
    names = [name for name in dict.fromkeys(speakers) if name and name != THE_USER]
    return [*names, THE_USER] if names else []


def choose_own_entities(names: Sequence[str], find_all: Callable[[str], Sequence[EntityRef]]) -> list[EntityRef]:
    """Return the entities that stand for an owner with these names, that of the latest name first. `find_all` returns
    the entities with a name or alias. The owner's sister, or a town, may have one of the names too."""
    relations = tuple(f"{name}'s " for name in names)
    namesakes = [
        (name, entity)
        for name in names
        for entity in find_all(name)
        if entity is not BLOCKED and not any(alias.startswith(relations) for alias in entity.aliases)
    ]
    chosen: dict[str, EntityRef] = {}
    for name, entity in namesakes:
        is_named_so = fold_for_lookup(entity.name) == fold_for_lookup(name) and entity.category in (None, "person")
        if is_named_so or is_unnamed_speaker(name):
            chosen.setdefault(name, entity)
    # An alias may be the first name of somebody else, so it counts only if nothing else does, as after a correction.
    return list(dict.fromkeys(chosen.values())) or [entity for _, entity in namesakes[-1:]]
