"""The commands `memql teams`: list the teams, and change their members. They call a server like any client."""

from typing import Annotated

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, print_rows

TeamName = Annotated[str, typer.Argument(metavar="TEAM", help="Name of the team.")]
Users = Annotated[list[str], typer.Argument(metavar="USER...", help="The IDs with which the users sign in.")]


def list_members(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the members of all teams. Members by a claim of their tokens aren't known.

    [bold]memql teams list[/bold]
    """
    response = connection.run("teams list", lambda client: client.execute("{ teams { name members } }"))
    rows = [{"team": team["name"], "member": member} for team in response["teams"] for member in team["members"]]
    print_rows(rows, output_format, ("team", "member"))


def add_members(connection: ConnectionOptions, team: TeamName, users: Users) -> None:
    """Let users read the documents, memories and nodes of a team. A team needs no registration.

    [bold]memql teams add support hana omar[/bold]
    """
    added = _change_team(connection, team, "add", users)["added"]
    typer.echo(f"{len(added)} added, {len(set(users)) - len(added)} in the team already")


def remove_members(connection: ConnectionOptions, team: TeamName, users: Users) -> None:
    """Remove users from a team at once, also for reads of the past.

    [bold]memql teams remove support omar[/bold]
    """
    removed = _change_team(connection, team, "remove", users)["removed"]
    typer.echo(f"{len(removed)} removed, {len(set(users)) - len(removed)} not in the team")


def _change_team(connection: ConnectionOptions, team: str, verb: str, users: list[str]) -> dict[str, list[str]]:
    selection = "... on ChangeTeamPayload { added removed }"
    input_ = {"team": team, verb: users}
    return connection.run(f"teams {verb}", lambda client: client.mutate("changeTeam", selection, input_))
