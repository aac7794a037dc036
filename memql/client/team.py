"""Asynchronous access to the members of a team."""

from uuid import UUID

from . import operations
from .connection import AsyncConnection
from .owners import to_team_owner, to_user_id


class AsyncTeam:
    """A team, whose members read its documents, memories and nodes. Its calls need the key of a service or of an
    administrator. `owner` stands for it in queries and filters."""

    def __init__(self, connection: AsyncConnection, name: str) -> None:
        self._connection = connection
        self.name = name
        self.owner = to_team_owner(name)

    async def add(self, *users: str | int | UUID) -> list[str]:
        """Make these `users` members, and return those who were none before.

        >>> db.team("hr").add("hana")
        """
        fields = {"team": self.name, "add": list(map(to_user_id, users))}
        added: list[str] = (await self._connection.execute(operations.CHANGE_TEAM, {"input": fields}))["result"][
            "added"
        ]
        return added

    async def remove(self, *users: str | int | UUID) -> list[str]:
        """Remove these `users` at once, also for reads of the past, and return those who were members."""
        fields = {"team": self.name, "remove": list(map(to_user_id, users))}
        payload = (await self._connection.execute(operations.CHANGE_TEAM, {"input": fields}))["result"]
        removed: list[str] = payload["removed"]
        return removed

    async def members(self) -> list[str]:
        """Return the IDs of the users who were added, in order. Members by a claim of their tokens aren't known."""
        teams = (await self._connection.execute(operations.TEAM_MEMBERS, {"name": self.name}))["result"]
        return [member for team in teams for member in team["members"]]

    def __repr__(self) -> str:
        return f"<Team {self.name!r}>"
