# Generated from team.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous access to the members of a team."""

from uuid import UUID

from . import operations
from .connection_sync import Connection
from .owners import to_team_owner, to_user_id


class Team:
    """A team, whose members read its documents, memories and nodes. Its calls need the key of a service or of an
    administrator. `owner` stands for it in queries and filters."""

    def __init__(self, connection: Connection, name: str) -> None:
        self._connection = connection
        self.name = name
        self.owner = to_team_owner(name)

    def add(self, *users: str | int | UUID) -> list[str]:
        """Make these `users` members, and return those who were none before.

        >>> db.team("hr").add("hana")
        """
        fields = {"team": self.name, "add": list(map(to_user_id, users))}
        added: list[str] = (self._connection.execute(operations.CHANGE_TEAM, {"input": fields}))["result"]["added"]
        return added

    def remove(self, *users: str | int | UUID) -> list[str]:
        """Remove these `users` at once, also for reads of the past, and return those who were members."""
        fields = {"team": self.name, "remove": list(map(to_user_id, users))}
        payload = (self._connection.execute(operations.CHANGE_TEAM, {"input": fields}))["result"]
        removed: list[str] = payload["removed"]
        return removed

    def members(self) -> list[str]:
        """Return the IDs of the users who were added, in order. Members by a claim of their tokens aren't known."""
        teams = (self._connection.execute(operations.TEAM_MEMBERS, {"name": self.name}))["result"]
        return [member for team in teams for member in team["members"]]

    def __repr__(self) -> str:
        return f"<Team {self.name!r}>"
