"""The teams of a read view."""

from engine.database.read.read_view import ReadView
from memql.catalog.access_rules import to_team_name


def list_teams(view: ReadView) -> frozenset[str]:
    """Return the teams whose items the principal reads."""
    return frozenset(map(to_team_name, view.scope.principal.reach.team_owners))
