"""The rules of `@access` as the catalog has them, and the reserved owners that stand for teams."""

from dataclasses import dataclass
from typing import Literal

type Audience = Literal["user", "owner", "team", "staff"]
Operation = Literal["create", "update", "delete"]

TEAM_PREFIX = "memql:team:"
"""No principal's name begins with `memql:`, so nobody can sign in as a team."""
MAX_TEAM_CHARACTERS = 180
TEAM_NAME_RULE = f"a team's name has 1 to {MAX_TEAM_CHARACTERS} printable characters, without spaces at its ends"


@dataclass(frozen=True, slots=True)
class AccessRule:
    """Who may do what with the nodes of a type, or with a field. An empty tuple is no rule for that operation. `team`
    is the one that the audience "team" means."""

    read: tuple[Audience, ...] = ()
    create: tuple[Audience, ...] = ()
    update: tuple[Audience, ...] = ()
    delete: tuple[Audience, ...] = ()
    team: str = ""

    def get_audiences(self, operation: Operation) -> tuple[Audience, ...]:
        return {"create": self.create, "update": self.update, "delete": self.delete}[operation]

    def describe(self, operation: Operation) -> str:
        """Return who may do an operation that has a rule.

        >>> AccessRule(update=("owner",)).describe("update")
        'its owner and the staff'
        """
        names = {"user": "its author", "owner": "its owner", "team": f"the team `{self.team}`"}
        others = ", ".join(names[audience] for audience in self.get_audiences(operation) if audience != "staff")
        return f"{others} and the staff" if others else "the staff"

    @property
    def writers(self) -> set[Audience]:
        return {*self.create, *self.update, *self.delete}


NO_RULE = AccessRule()


def is_team_name(name: object) -> bool:
    is_line = isinstance(name, str) and name.isprintable() and name == name.strip()
    return is_line and 0 < len(str(name)) <= MAX_TEAM_CHARACTERS


def to_team_owner(team: str) -> str:
    """Return the owner of a team's items.

    >>> to_team_owner("hr")
    'memql:team:hr'
    """
    return TEAM_PREFIX + team


def is_team_owner(owner: str) -> bool:
    return owner.startswith(TEAM_PREFIX)


def to_team_name(owner: str) -> str:
    return owner.removeprefix(TEAM_PREFIX)
