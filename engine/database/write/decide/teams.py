"""Decide a change of the members of a team."""

from collections.abc import Set

from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.validation import Validator
from engine.model.catalog_commands import ChangeTeam
from engine.model.events import MembersChanged
from engine.model.principal import Principal, is_principal_name
from engine.runtime.refusals import RefusedError
from memql.catalog.access_rules import TEAM_NAME_RULE, is_team_name
from memql.errors import forbidden


def change_team(view: DecisionView, command: ChangeTeam, principal: Principal, members: Set[str]) -> Decision:
    """Record those additions and removals that change the present `members`."""
    if not (principal.admin or principal.is_service):
        message = "only a service or an administrator names the members of a team"
        raise RefusedError(forbidden("FORBIDDEN", message, "", "use such a key, without acting for a user"))

    validator = Validator(view.catalog, view.limits)
    if not is_team_name(command.team):
        validator.add_problem("INVALID_VALUE", TEAM_NAME_RULE, "team", "give such a name")
    for place, users in (("add", command.add), ("remove", command.remove)):
        validator.check_limit("list_members", len(users), place)
        for index, user in enumerate(users):
            if not is_principal_name(user) or user != user.strip():
                hint = "give the ID with which the user signs in; a team can't be a member"
                validator.add_problem("INVALID_VALUE", "this is not the ID of a user", f"{place}[{index}]", hint)
    if both := set(command.add).intersection(command.remove):
        validator.add_problem("GIVEN_TWICE", f"{min(both)[:80]!r} is added and removed", "remove", "name them once")
    validator.raise_problems()

    added = tuple(sorted(set(command.add) - members))
    removed = tuple(sorted(set(command.remove) & members))
    return Decision((MembersChanged(command.team, added, removed),) if added or removed else ())
