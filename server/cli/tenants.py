"""The commands `memql tenants`: list, create and delete tenants. They call a server like any client."""

from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

TenantName = Annotated[str, typer.Argument(metavar="NAME", help="Name of the tenant.")]
PARTITIONS_HELP = "Divide the users among N partitions, so that as many cores can serve them."
GroupSeparator = Annotated[
    str | None,
    typer.Option(
        "--group-separator",
        metavar="CHARACTER",
        help="Users whose IDs are equal up to this character live in one partition, and can share with each other.",
    ),
]
Groups = Annotated[
    list[str] | None,
    typer.Option("--group", metavar="NAME=USER,…", help="Put these users into one such group. Can be repeated."),
]


def parse_groups(options: list[str] | None) -> list[tuple[str, list[str]]]:
    """Return the name and the users of each `--group`. Exit if one lacks either."""
    groups = []
    for option in options or ():
        name, _, users = option.partition("=")
        groups.append((name.strip(), [each.strip() for each in users.split(",") if each.strip()]))
        if not all(groups[-1]):
            message = f"--group needs a name and users, such as --group family=ada,ben, but got {option!r}"
            exit_with_problems([message], ExitCode.USAGE)
    return groups


def list_tenants(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the tenants with the position of their last journal record and their size on disk in bytes.

    [bold]memql tenants list --format csv[/bold]
    """

    async def request(client: Client) -> list[dict[str, Any]] | Refusal:
        response = await client.execute("{ tenants { tenant: name position bytes partitions } }")
        return response["tenants"] if isinstance(response, dict) else response

    rows = connection.run("tenants list", request)
    has_partitions = any(row["partitions"] for row in rows)
    for row in rows:
        row["bytes"] = int(row["bytes"])
        if not has_partitions:
            del row["partitions"]
    print_rows(rows, output_format)


def create_tenant(
    connection: ConnectionOptions,
    name: TenantName,
    partitions: Annotated[int | None, typer.Option("--partitions", metavar="N", help=PARTITIONS_HELP)] = None,
    group_separator: GroupSeparator = None,
    groups: Groups = None,
) -> None:
    """Create an empty tenant.

    Only the default tenant exists from the beginning. To create others when something is written to them, set
    create_tenants.

    [bold]memql tenants create team[/bold]
    [bold]memql tenants create shop --partitions 8[/bold]
    """
    selection = "... on CreateTenantPayload { created }"
    named_groups = [{"name": group, "users": users} for group, users in parse_groups(groups)]
    fields = {"name": name, "partitions": partitions, "groupSeparator": group_separator, "groups": named_groups or None}
    input_ = {field: value for field, value in fields.items() if value is not None}
    payload = connection.run("tenants create", lambda client: client.mutate("createTenant", selection, input_))
    typer.echo(f"{name} is created" if payload["created"] else f"{name} exists already")


def delete_tenant(
    connection: ConnectionOptions,
    name: TenantName,
    yes: Annotated[bool, typer.Option("--yes", help="Confirm that all data of the tenant will be deleted.")] = False,
) -> None:
    """Delete a tenant with all of its data.

    This includes its journal, stores, API keys and evidence of damage, and can't be undone. Backups are not changed.

    [bold]memql tenants delete demo --yes[/bold]
    """
    if not yes:
        exit_with_problems([f"this permanently deletes all data of `{name}`; confirm with --yes"], ExitCode.USAGE)
    connection.run("tenants delete", lambda client: client.mutate("deleteTenant", "", {"name": name}))
    typer.echo(f"{name} is deleted")
