"""Find the goals and tasks that have come due between two moments.

A reminder is a goal or task with one of its times, so what is postponed is due again. What has come due is the
difference between the reminders of two cursors. It includes tasks that were written after their time, and it is the
same whenever it is computed. A tracked item that was long overdue when it was derived is history, and no reminder.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from engine.database.live.delivery_queue import Cursor
from engine.database.projections.columns.version_columns import isin_codes
from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.database.tenant_interface import TenantInterface
from engine.model.principal import Principal
from engine.model.tracked_items import is_key_of_tracked_work
from engine.runtime.refusals import unwrap
from engine.text.time_expressions import DAY
from memql.catalog.kinds import WORK_KINDS
from memql.types.values import FOREVER, micros

_QUERY = """
    MATCH (w:Goal|Task)
    WHERE NOT w.status IN ['done', 'abandoned'] AND (w.due_at IS NOT NULL OR w.remind_at IS NOT NULL)
      AND (NOT $skips_copies OR w.domain <> 'organization')
    RETURN w.id, w.due_at, w.remind_at, w.assignee, w.external_key, w.is_reminder, w.recorded_at
"""
_MAX_DELAY = DAY
"""How long after its time a tracked item may be recorded, and still come due: some chats are sent when they end."""
_MAX_AGE = 30_000_000
"""Microseconds after which the reminders are read again although no goal or task has changed: they may have become
valid or invalid."""


class Reminder(NamedTuple):
    """A time at which to remind of an item, in microseconds. `is_due`: the item is due then."""

    time: int
    id: str
    is_due: bool


@dataclass(frozen=True, slots=True)
class Agenda:
    """All reminders of the unfinished goals and tasks at a cursor, past and future. They were read at `read_at`."""

    cursor: Cursor
    reminders: frozenset[Reminder]
    read_at: int

    @property
    def next_time(self) -> int:
        """Return the time of the next reminder."""
        return min((each.time for each in self.reminders if each.time > self.cursor.at), default=FOREVER)


@dataclass(frozen=True, slots=True)
class ReminderFilter:
    """Tracked items count only with `includes_tracked`, or once somebody has given them a `remind_at`: programs act on
    reminders. With `includes_requested`, those count of which the user has asked to be reminded. With
    `skips_copies`, a partition leaves the organization's items to its home."""

    assignee: str | None = None
    includes_tracked: bool = False
    includes_requested: bool = False
    skips_copies: bool = False

    def includes(self, *, is_requested: bool) -> bool:
        """Return whether a tracked item without a `remind_at` counts."""
        return self.includes_tracked or (self.includes_requested and is_requested)


def read_agenda(tenant: TenantInterface, principal: Principal, wanted: ReminderFilter, cursor: Cursor) -> Agenda:
    """Return the reminders that the principal sees at a cursor. Raise `RefusedError` if the read is refused."""
    options = ReadOptions(as_of=cursor.position, now=cursor.at)
    parameters = {"skips_copies": wanted.skips_copies and tenant.columns.has_copies}
    result = unwrap(run(tenant, _QUERY, parameters, principal, options))
    reminders = {
        Reminder(micros(time), id_, is_due)
        for id_, due_at, remind_at, assignee, key, is_reminder, _ in result.rows
        if wanted.assignee in (None, assignee)
        if remind_at is not None or not is_key_of_tracked_work(key) or wanted.includes(is_requested=is_reminder is True)
        for time, is_due in ((due_at, True), (remind_at, False))
        if time is not None
    }
    late = {
        id_: due_at
        for id_, due_at, _, _, key, _, recorded_at in result.rows
        if due_at and is_key_of_tracked_work(key) and micros(due_at) + _MAX_DELAY < micros(recorded_at)
    }
    with tenant.read_view(principal, options) as view:
        for id_, due_at in late.items():  # A later version may only have changed the title.
            since = min(
                (it.recorded_at for it in view.history(id_) if it.properties.get("due_at") == due_at), default=0
            )
            if micros(due_at) + _MAX_DELAY < since:
                reminders.discard(Reminder(micros(due_at), id_, is_due=True))
    return Agenda(cursor, frozenset(reminders), cursor.at)


def update_agenda(
    tenant: TenantInterface, principal: Principal, wanted: ReminderFilter, agenda: Agenda, cursor: Cursor
) -> Agenda:
    """Return the reminders at a later cursor. They are only read if a goal or task may have changed."""
    columns = tenant.columns
    born, died = columns.column("born"), columns.column("died")
    codes = columns.find_codes(WORK_KINDS)
    since, until = agenda.cursor.position, cursor.position
    has_changed = ((born > since) & (born <= until)) | ((died > since) & (died <= until))
    if cursor.at - agenda.read_at < _MAX_AGE and not np.any(has_changed & isin_codes(columns.column("kind"), codes)):
        return replace(agenda, cursor=cursor)
    return read_agenda(tenant, principal, wanted, cursor)


def find_new_reminders(before: Agenda, after: Agenda) -> Sequence[Reminder]:
    """Return what has come due between two cursors, in the order of the times."""
    earlier, current = (
        {each for each in agenda.reminders if each.time <= agenda.cursor.at} for agenda in (before, after)
    )
    return sorted(current - earlier)
