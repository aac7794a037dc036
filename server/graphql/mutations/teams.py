"""The mutation `changeTeam`, which names the members of a team."""

import strawberry

from engine.model.catalog_commands import ChangeTeam
from engine.model.events import MembersChanged
from memql.errors import Refusal
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field
from server.graphql.types.scalars import Position


@strawberry.input(description="Users who join or leave a team.")
class ChangeTeamInput:
    team: str = field("Name of the team. It needs no registration.")
    add: list[strawberry.ID] | None = strawberry.field(default=None, description="IDs of the users who join.")
    remove: list[strawberry.ID] | None = strawberry.field(default=None, description="IDs of the users who leave.")


@strawberry.type(description="How the members of a team have changed.")
class ChangeTeamPayload:
    position: Position = field("Journal position of the change; the present one if nothing has changed.")
    added: list[strawberry.ID] = field("Those of `add` who were no members before.")
    removed: list[strawberry.ID] = field("Those of `remove` who were members before.")


async def _change_team(info: ResolverInfo, input_: ChangeTeamInput) -> ChangeTeamPayload | Refusal:
    command = ChangeTeam(team=input_.team, add=tuple(input_.add or ()), remove=tuple(input_.remove or ()))
    receipt = await info.context.write(command, None)
    if isinstance(receipt, Refusal):
        return receipt

    events = receipt.record.events if receipt.record else ()
    changes = [event for event in events if isinstance(event, MembersChanged)]
    return ChangeTeamPayload(
        position=Position(receipt.position),
        added=[strawberry.ID(user) for change in changes for user in change.added],
        removed=[strawberry.ID(user) for change in changes for user in change.removed],
    )


CHANGE_TEAM = create_mutation("changeTeam", ChangeTeamInput, ChangeTeamPayload, _change_team)
