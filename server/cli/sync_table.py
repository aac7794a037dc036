"""The command `memql sync-table`: keep the nodes of a type equal to the rows of a file."""

import re
from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated, Literal

import orjson
import typer

from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import replace_control_characters

if TYPE_CHECKING:
    from memql.client import TableChange
    from server.cli.connection import Client

_SHOWN_KEYS = 10
_CLIENT_OPTION = re.compile(r"(?<=the option `)\w+(?=`)")


def sync_table(
    connection: ConnectionOptions,
    type_name: Annotated[
        str,
        typer.Argument(
            metavar="TYPE",
            help="A type of the tenant's type definitions; for a link table, its field, such as Playlist.tracks.",
        ),
    ],
    file: Annotated[str, typer.Argument(metavar="FILE", help="The table, as CSV, TSV, XLSX or Parquet.")],
    key: Annotated[
        list[str] | None,
        typer.Option(
            metavar="FIELD",
            help="The field that identifies a row, or several with commas. May be repeated. Default: id, or the "
            "two ends of a relation.",
        ),
    ] = None,
    column: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME=FIELD", help="The field of a column; NAME= leaves it out. May be repeated."),
    ] = None,
    delete: Annotated[
        bool, typer.Option("--delete", help="Delete the nodes or relations that the table lacks.")
    ] = False,
    force: Annotated[bool, typer.Option("--force", help="Delete them even if they are most of all.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Show what would change, and write nothing.")] = False,
    owner: Annotated[
        str | None, typer.Option(metavar="NAME", help="Who has the nodes of private types. Default: yourself.")
    ] = None,
    owner_column: Annotated[
        str | None, typer.Option(metavar="NAME", help="The column with the user to whom each row's node belongs.")
    ] = None,
    decimal: Annotated[
        Literal[".", ","] | None, typer.Option(metavar="MARK", help="The decimal mark: a point or a comma.")
    ] = None,
    date_order: Annotated[
        Literal["dmy", "mdy"] | None, typer.Option(metavar="ORDER", help="How to read 01/02/2026: dmy or mdy.")
    ] = None,
    time_zone: Annotated[
        str | None, typer.Option(metavar="ZONE", help="The zone of times without one, such as Europe/Lisbon.")
    ] = None,
    encoding: Annotated[
        str | None, typer.Option(metavar="NAME", help="Encoding of a file that is not Unicode, such as cp1251.")
    ] = None,
    sheet: Annotated[
        str | None, typer.Option(metavar="NAME", help="The sheet of a workbook. Default: the one whose columns fit.")
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the keys of all changed rows as JSON.")] = False,
) -> None:
    """Keep the nodes of a type equal to the rows of a file.

    Values are converted by the type's fields, and foreign keys become relations. All rows are checked first, and only
    what differs is written.

    Exit codes: 0 done · 1 the table has an error or was refused · 4 it stopped after it had written.

    [bold]memql sync-table Film films.csv --key id --delete --dry-run[/bold]
    """
    from memql.client import AsyncDatabase, ClientError
    from server.cli.outdated_answers import print_outdated_answers

    columns = dict(map(_parse_column, column or ()))

    async def send(client: Client) -> TableChange | ClientError:
        database = AsyncDatabase.connect(client.url, tenant=client.tenant, http=client.http)
        try:
            change = await database.sync_table(
                type_name,
                file,
                key=key,
                columns=columns,
                delete=delete,
                force=force,
                preview=dry_run,
                owner=owner,
                owner_column=owner_column,
                decimal=decimal,
                date_order=date_order,
                time_zone=time_zone,
                encoding=encoding,
                sheet=sheet,
            )
        except ClientError as error:  # A server in this process must be closed in order.
            return error

        if not as_json:
            await print_outdated_answers(
                client, change.outdated_answers, "possibly outdated" if dry_run else "outdated"
            )
        return change

    result = connection.run("sync-table", send)
    if isinstance(result, ClientError):
        notes = getattr(result, "__notes__", [])
        lines = _spell_options(str(result)).splitlines()
        exit_with_problems([*lines, *notes], ExitCode.PARTLY if notes else ExitCode.FAILED)

    if as_json:
        typer.echo(orjson.dumps(asdict(result), default=str, option=orjson.OPT_PASSTHROUGH_DATETIME))
    elif dry_run:
        _print_preview(result)
    else:
        typer.echo(_spell_options(str(result)))


def _spell_options(text: str) -> str:
    """Turn the client's arguments in its hints into options of this command: `time_zone` into `--time-zone`."""
    return _CLIENT_OPTION.sub(lambda name: "--" + name[0].replace("_", "-"), text)


def _parse_column(assignment: str) -> tuple[str, str | None]:
    name, equals, field = assignment.rpartition("=")
    if not equals:
        raise typer.BadParameter(f"{assignment!r} has no field: write NAME=FIELD", param_hint="--column")
    return name, field or None


def _format_key(key: object) -> str:
    return f"({', '.join(map(str, key))})" if isinstance(key, tuple) else str(key)


def _print_preview(change: TableChange) -> None:
    typer.echo(_spell_options(f"would be {change}"))
    for name in ("created", "updated", "restored", "deleted", "missing"):
        if keys := getattr(change, name):
            rest = ", …" if len(keys) > _SHOWN_KEYS else ""
            typer.echo(replace_control_characters(f"  {name}: {', '.join(map(_format_key, keys[:_SHOWN_KEYS]))}{rest}"))
