"""The members of a tenant's teams now. Reads of the past use these too, so that leaving takes effect at once."""

import threading
from collections.abc import Iterable

from engine.database.journal.catalog_loader import read_declarations
from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.version_columns import Columns
from engine.model.events import MembersChanged
from engine.model.record_format import Record
from memql.catalog.access_rules import is_team_owner, to_team_owner


class Teams:
    """The committer's thread applies records, and any thread may read."""

    def __init__(self, index: ItemIndex, columns: Columns) -> None:
        self._lock = threading.Lock()
        self._members: dict[str, set[str]] = {}
        self._by_member: dict[str, set[str]] = {}
        self._columns = columns
        # The names include the authors of messages, which anybody chooses.
        names = filter(is_team_owner, columns.codes)
        columns.team_owners = frozenset(name for name in names if len(columns.find_versions("owner", name)))
        for record in read_declarations(index):
            self.apply(record)

    def apply(self, record: Record) -> None:
        owners = {event.owner for event in record.item_events}
        if new_owners := set(filter(is_team_owner, owners)) - self._columns.team_owners:
            self._columns.team_owners |= new_owners
        for event in record.other_events:
            if isinstance(event, MembersChanged):
                self._change_members(event)

    def _change_members(self, event: MembersChanged) -> None:
        with self._lock:
            members = self._members.setdefault(event.team, set())
            members.update(event.added)
            members.difference_update(event.removed)
            for member in event.added:
                self._by_member.setdefault(member, set()).add(event.team)
            for member in event.removed:
                self._by_member.get(member, set()).discard(event.team)

    def list_members(self, team: str) -> frozenset[str]:
        with self._lock:
            return frozenset(self._members.get(team, ()))

    def list_teams(self, users: Iterable[str]) -> set[str]:
        """Return the teams of which one of these users is a named member."""
        with self._lock:
            return {team for user in users for team in self._by_member.get(user, ())}

    def list_all(self) -> frozenset[str]:
        """Return the owners that stand for the teams with items or members."""
        with self._lock:
            return self._columns.team_owners | {
                to_team_owner(team) for team, members in self._members.items() if members
            }

    @property
    def are_used(self) -> bool:
        return bool(self._columns.team_owners or self._members)
