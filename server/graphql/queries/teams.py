"""The field `teams`: all teams with their members, for a service or an administrator."""

from typing import Annotated

import strawberry

from engine.tenant.tenant import Tenant
from memql.catalog.access_rules import to_team_name, to_team_owner
from memql.errors import Refusal, forbidden, over_limit
from server.graphql.context import ResolverInfo
from server.graphql.queries.arguments import read_options
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field


@strawberry.type(description="A group of users who read the same documents, memories and nodes.")
class Team:
    name: str = field("The name of the team.")
    owner: strawberry.ID = field("The `owner` of its items, in writes and in filters.")
    members: list[strawberry.ID] = field(
        "The users whom `changeTeam` has added, in order, without those who are members by their tokens."
    )


TeamName = Annotated[str | None, strawberry.argument(description="Only the team with this name.")]


async def read_teams(info: ResolverInfo, name: TeamName = None) -> list[Team]:
    context = info.context
    if not (context.principal.admin or context.principal.is_service):
        message = "only a service or an administrator lists teams"
        raise RefusalError(forbidden("FORBIDDEN", message, "", "use such a key, without acting for a user"))

    def read(tenant: Tenant) -> list[Team] | Refusal:
        teams = tenant.rights.teams
        with tenant.read_view(context.principal, read_options(context, None, None, None, False)) as view:
            context.show_position(view.position)
            names = view.catalog.types.teams.union(map(to_team_name, teams.list_all()))

        result = [
            Team(
                name=team,
                owner=strawberry.ID(to_team_owner(team)),
                members=sorted(map(strawberry.ID, teams.list_members(team))),
            )
            for team in sorted(names if name is None else names & {name})
        ]
        if len(result) > tenant.limits.read_rows:
            return over_limit("read_rows", tenant.limits.read_rows, len(result), "name")
        return result

    result = await context.run_on_tenant(read)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result
