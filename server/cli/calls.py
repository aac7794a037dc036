"""The commands `memql calls`: whether a tenant reads the calls of tools, and which tools it leaves out."""

from typing import Annotated, Any

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, print_json, print_note, print_rows

SETTINGS_QUERY = "{ catalog { settings { readCalls isReadCallsSet unreadTools } } }"


def show_settings(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """Show whether the tenant reads the calls of tools, and which tools it leaves out.

    [bold]memql calls show[/bold]
    """
    settings = connection.run("calls show", lambda client: client.execute(SETTINGS_QUERY))["catalog"]["settings"]
    if output_format == "json":
        print_json(settings)
        return

    is_read = "yes" if settings["readCalls"] else "no"
    rows = [
        {"setting": "read", "value": is_read if settings["isReadCallsSet"] else f"{is_read} (default)"},
        {"setting": "unread", "value": ",".join(settings["unreadTools"]) or "none"},
    ]
    print_rows(rows, output_format, ("setting", "value"))


def change_settings(
    connection: ConnectionOptions,
    read: Annotated[
        bool | None, typer.Option("--read/--no-read", help="Whether calls become items, and may reach prompts.")
    ] = None,
    unread: Annotated[str | None, typer.Option(metavar="TOOLS", help="Tools whose calls are left out.")] = None,
) -> None:
    """Set whether the tenant reads the calls of tools, and which tools it leaves out.

    --unread replaces the list. Separate the exact names with commas, and write [bold]none[/bold] for an empty list.

    [bold]memql calls set --read --unread get_salary,read_mail[/bold]
    """
    changes: dict[str, Any] = {}
    if read is not None:
        changes["readCalls"] = read
    if unread is not None:
        # An empty option is refused by the server: a shell variable that isn't set must not empty the list.
        changes["unreadTools"] = [] if unread == "none" else [name.strip() for name in unread.split(",")]
    if not changes:
        raise typer.BadParameter("give at least one of --read, --no-read and --unread")

    selection = "... on ConfigureTenantPayload { position }"
    connection.run("calls set", lambda client: client.mutate("configureTenant", selection, changes))
    show_settings(connection)
    if read:
        print_note("This holds for new events. `memql consolidate` also reads the calls in earlier ones.")
