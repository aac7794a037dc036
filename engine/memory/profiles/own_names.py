"""Find the names under which an owner has spoken, and the entities that these stand for: one user is one person."""

from collections.abc import Callable, Sequence

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.read.read_view import ReadView
from engine.text.gazetteer import BLOCKED, EntityRef, fold_for_lookup
from engine.text.speakers import THE_USER, find_speaker, is_from_owner, is_unnamed_speaker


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
