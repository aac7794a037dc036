"""The command `memql backup`: copy the journals of tenants to another place."""

from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.data_directory import TenantFilter, find_tenants, show_progress
from server.cli.options import DataOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from engine.backup.storage import BackupStorage
    from server.config.settings import Settings

Place = Annotated[
    str | None,
    typer.Argument(
        metavar="[PLACE]",
        help="A directory, or a bucket such as s3://bucket/folder, gs:// or az://. Default: the setting backup.target.",
    ),
]
SERVER_FOLDER = "server"
"""The folder of a backup with what belongs to no single tenant: the names of the tenants, and the API keys."""


def backup(
    options: DataOptions, place: Place = None, tenant: TenantFilter = None, output_format: FormatOption = "table"
) -> None:
    """Back up all tenants, the API keys and the accounts. A server may be running.

    The first backup to a place copies everything, later ones add only what is new. [bold]memql restore[/bold] can
    restore any earlier state from it. Content that was erased is removed from the backup, too.

    The settings and admin.key are not included. A bucket's credentials come from its usual variables, such as
    AWS_ACCESS_KEY_ID.

    Exit codes: 0 done · 1 refused or failed · 4 some tenants were not backed up.

    [bold]memql backup /mnt/backup/memql[/bold]
    """
    from engine.backup.backup_log import BackupEntry, log_backup
    from engine.backup.storage import open_storage
    from engine.backup.tenant_backup import back_up_tenant
    from engine.clock import SystemClock
    from engine.refusals import RefusedError
    from memql.errors import Refusal

    directories, clock, rows = find_tenants(options.settings, tenant), SystemClock(), []
    try:
        storage, started_at = open_storage(choose_place(place, options.settings)), clock.now()
        with storage.lock():
            for name, directory in directories.items():
                with show_progress(f"backing up {name}") as on_progress:
                    result = back_up_tenant(directory, storage, name, clock, on_progress)
                if isinstance(result, Refusal):
                    typer.echo(f"memql: {result}", err=True)
                else:
                    log_backup(directory, BackupEntry(str(storage), result.position, clock.now()))
                    rows.append({"tenant": name, "position": result.position, "new bytes": result.stored_bytes})
            _back_up_server(options.settings, storage)
    except RefusedError as error:
        exit_with_problems(error.refusal.problems)
    print_rows(rows, output_format)
    if len(rows) < len(directories):
        raise typer.Exit(ExitCode.PARTLY if rows else ExitCode.FAILED)
    if tenant is None:
        log_backup(options.settings.data, BackupEntry(str(storage), 0, started_at))
    print_note("The settings and admin.key are not part of the backup.")


def choose_place(place: str | None, settings: "Settings") -> str:
    if not (place or settings.backup.target):
        raise typer.BadParameter("name a directory or a bucket, or set backup.target", param_hint="PLACE")
    return place or settings.backup.target


def _back_up_server(settings: "Settings", storage: "BackupStorage") -> None:
    """Back up the names of the tenants and the API keys. Raises `RefusedError` if the place has those of another data
    directory: a backup keeps only their last version, which may be all that is left after the loss of a disk."""
    from engine.backup.manifest import read_document, write_document
    from engine.refusals import RefusedError
    from memql.errors import conflict
    from server.auth.credential_database import SECRET_FILE
    from server.auth.key_backup import read_key_files

    keys = read_key_files(settings.data)
    previous = read_document(storage, SERVER_FOLDER)
    if previous and previous[1]["keys"].get(SECRET_FILE) not in (None, keys.get(SECRET_FILE)):
        message = f"{storage} has the API keys and accounts of another data directory, so these were not backed up"
        hint = f"restore it to an empty data directory, use another place, or delete its folder `{SERVER_FOLDER}`"
        raise RefusedError(conflict("BACKUP_DIFFERS", message, "", hint))
    body = {"tenants": list(find_tenants(settings)), "keys": keys}
    write_document(storage, SERVER_FOLDER, previous[0] + 1 if previous else 1, body)
