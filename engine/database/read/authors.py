"""Tell only the staff who has made a change, and why. Others learn that of their own changes and of the server's.

A record doesn't have the role of its actor, so that of an employee is hidden like that of another user.
"""

from collections.abc import Sequence
from dataclasses import replace

from engine.database.journal import provenance
from engine.database.journal.provenance import VersionChange, VersionState
from engine.database.read.read_view import ReadView
from engine.model.principal import INTERNAL_PREFIX
from engine.model.record_format import Record


def read_creations(view: ReadView, states: Sequence[VersionState]) -> dict[int, VersionChange]:
    """Like `provenance.read_creations`, for what the principal is shown."""
    return _hide_actors(view, provenance.read_creations(view.index.db, states))


def read_endings(view: ReadView, states: Sequence[VersionState]) -> dict[int, VersionChange]:
    return _hide_actors(view, provenance.read_endings(view.index.db, states))


def find_actor(view: ReadView, record: Record) -> str:
    """Return who wrote a record; an empty name if the principal may not know that, and so not its reasons either."""
    return record.actor if _is_shown(view, record.actor) else ""


def _hide_actors(view: ReadView, changes: dict[int, VersionChange]) -> dict[int, VersionChange]:
    return {
        number: change if _is_shown(view, change.actor) else replace(change, actor="", reason="")
        for number, change in changes.items()
    }


def _is_shown(view: ReadView, actor: str) -> bool:
    principal = view.scope.principal
    return principal.admin or principal.is_staff or principal.owns(actor) or actor.startswith(INTERNAL_PREFIX)
