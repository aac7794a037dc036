"""List the users of a tenant: the owners of private items of any kind.

The list is counted from the columns. Only names need items to be read: one event for each author.
"""

from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.read.read_view import ReadView
from engine.memory.profiles.own_profile import find_authored_events, find_human_authors, find_own_names
from engine.model.references import DOMAINS
from engine.text.speakers import is_from_person, is_unnamed_speaker

_SERVER_PREFIX = "memql:"
"""Begins the IDs of the server's own principals. One of them owns the language model's instructions, but is no user."""


@dataclass(frozen=True, slots=True)
class User:
    """An owner and the numbers of their current private items. `last_recorded_at` is in microseconds."""

    id: str
    name: str | None
    event_count: int
    fact_count: int
    last_recorded_at: int


def list_users(view: ReadView, search: str, first: int) -> tuple[list[User], int]:
    """Return the `first` users whose ID or name contains `search`, and the number of all that match. One with exactly
    that ID comes first, then those with the newest items."""
    columns = view.scope.columns
    items = _find_private_items(view.scope)
    owners, kinds = columns.column("owner")[items], columns.column("kind")[items]
    is_event, is_fact = (kinds == columns.codes.get(kind, -1) for kind in ("Event", "Fact"))
    newest = np.zeros(owners.max(initial=0) + 1, np.int64)
    np.maximum.at(newest, owners, items)
    codes = owners[newest[owners] == items][::-1].tolist()
    codes = [code for code in codes if not columns.names[code].startswith(_SERVER_PREFIX)]
    if search:
        folded = search.casefold()
        named = set(columns.column("owner")[_find_spoken_by(view, items[is_event], folded)].tolist())
        codes = [code for code in codes if code in named or folded in columns.names[code].casefold()]
        codes.sort(key=lambda code: columns.names[code] != search)
    event_counts, fact_counts = (np.bincount(owners[mask], minlength=len(newest)) for mask in (is_event, is_fact))
    users = [
        User(
            id=columns.names[code],
            name=_find_name(view, columns.names[code]),
            event_count=int(event_counts[code]),
            fact_count=int(fact_counts[code]),
            last_recorded_at=int(columns.column("recorded_at")[newest[code]]),
        )
        for code in codes[:first]
    ]
    return users, len(codes)


def _find_private_items(scope: Scope) -> Numbers:
    """Return the private items of those for whom the principal acts. A grant shows items, but not their owner."""
    columns, principal = scope.columns, scope.principal
    items: Numbers = np.flatnonzero(scope.visible_mask)
    is_listed = columns.column("domain")[items] != DOMAINS.index("organization")
    if not principal.admin:
        own_codes = [columns.codes.get(owner, -1) for owner in (principal.id, *principal.owners)]
        is_listed &= np.isin(columns.column("owner")[items], own_codes)
    return items[np.flatnonzero(is_listed)]


def _find_spoken_by(view: ReadView, events: Numbers, folded_text: str) -> Numbers:
    """Return the events of people whose name contains the text, of at most `limits.read_rows` names. The name of an
    assistant would match all users."""
    columns = view.scope.columns
    authors = columns.column("author")[events]
    codes, rows = np.unique(authors, return_index=True)
    is_match = np.array([folded_text in columns.names.get(code, "").casefold() for code in codes.tolist()], bool)
    samples = view.items(events[rows[is_match][: view.limits.read_rows]].tolist())
    people = columns.column("author")[[event.dense for event in samples if is_from_person(event)]]
    return events[np.isin(authors, people)]


def _find_name(view: ReadView, owner: str) -> str | None:
    """Return the latest name of an owner, or else that of the only person who wrote their events."""
    events = find_authored_events(view, owner)
    names = find_own_names(view, events)[:1] or find_human_authors(view, events)
    return names[0] if len(names) == 1 and not is_unnamed_speaker(names[0]) else None
