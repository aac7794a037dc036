"""The names by which the server knows users and teams."""

from numbers import Integral
from uuid import UUID


def to_user_id(id: str | int | UUID) -> str:
    if isinstance(id, bool) or not isinstance(id, str | int | Integral | UUID):
        raise TypeError(f"the ID of a user is a string, an integer or a UUID, not {type(id).__name__}")
    text = id if isinstance(id, str) else str(id)
    if not text or text != text.strip() or not text.isprintable():
        raise ValueError(f"{id!r} can't be the ID of a user: use printable characters, without spaces at the ends")
    return text


def to_team_owner(team: str) -> str:
    if not isinstance(team, str):
        raise TypeError(f"the name of a team is a string, not {type(team).__name__}")
    if not team or team != team.strip() or not team.isprintable():
        raise ValueError(f"{team!r} can't be the name of a team: use printable characters, without spaces at the ends")
    return f"memql:team:{team}"


def find_owner(team: str | None) -> str | None:
    """Return the owner of a team's items; None for the caller's own."""
    return None if team is None else to_team_owner(team)
