"""The command `memql backup`: copy the journals of tenants to another place."""

import signal
from contextlib import closing, suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import TYPE_CHECKING, Annotated, Any, NoReturn

import typer

from server.cli.data_directory import TenantFilter, find_tenants, show_progress
from server.cli.options import DataOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from engine.database.backup.storage import BackupStorage
    from server.config.settings import Settings

Place = Annotated[
    str | None,
    typer.Argument(
        metavar="[PLACE]",
        help="A directory, or a bucket such as s3://bucket/folder, gs:// or az://. Default: the setting backup.target.",
    ),
]
Every = Annotated[
    float | None,
    typer.Option(metavar="SECONDS", min=0.1, max=3_600, help="Keep running, and add what is new this often."),
]


def backup(
    options: DataOptions,
    place: Place = None,
    tenant: TenantFilter = None,
    every: Every = None,
    output_format: FormatOption = "table",
) -> None:
    """Back up all tenants, the API keys and the accounts. A server may be running.

    The first backup to a place copies everything, later ones add only what is new. [bold]memql restore[/bold] can
    restore any earlier state from it. Content that was erased is removed from the backup, too.

    The settings and admin.key are not included. A bucket's credentials come from its usual variables, such as
    AWS_ACCESS_KEY_ID.

    Exit codes: 0 done · 1 refused or failed · 4 some tenants were not backed up.

    [bold]memql backup /mnt/backup/memql[/bold]
    """
    from engine.database.backup.backup_log import BackupEntry, log_backup
    from engine.database.backup.storage import open_storage
    from engine.runtime.clock import SystemClock
    from engine.runtime.refusals import RefusedError
    from server.auth.key_backup import back_up_server

    if every and tenant:
        raise typer.BadParameter("it backs up all tenants, so leave out --tenant", param_hint="--every")
    directories = {} if every and options.settings.data.is_dir() else find_tenants(options.settings, tenant)
    clock, rows = SystemClock(), []
    try:
        storage, started_at = open_storage(choose_place(place, options.settings)), clock.now()
        if every:
            _back_up_continuously(options.settings, storage, every)
        with storage.lock():
            for name, directory in directories.items():
                row = _back_up_tenant(directory, storage, is_in_cluster=bool(options.settings.cluster.etcd))
                rows += [{"tenant": name} | row] if row else []
            back_up_server(options.settings.data, list(find_tenants(options.settings)), storage)
    except RefusedError as error:
        exit_with_problems(error.refusal.problems)
    print_rows(rows, output_format)
    if len(rows) < len(directories):
        raise typer.Exit(ExitCode.PARTLY if rows else ExitCode.FAILED)
    if tenant is None:
        log_backup(options.settings.data, BackupEntry(str(storage), 0, started_at))
    print_note("The settings and admin.key are not part of the backup.")


def _back_up_tenant(home: Path, storage: BackupStorage, *, is_in_cluster: bool) -> dict[str, Any] | None:
    """Back up the journals of a tenant. Return the fields of its row; None if a failure was printed."""
    from engine.database.backup.backup_log import BackupEntry, log_backup
    from engine.database.backup.tenant_backup import back_up_tenant
    from engine.runtime.clock import SystemClock
    from engine.tenant.partitions.backup import delete_retired_backups
    from engine.tenant.partitions.journals import find_journals
    from engine.tenant.partitions.recovery import find_missing_journals
    from memql.errors import Refusal

    journals, clock, stored_bytes, position = find_journals(home.parent, home.name), SystemClock(), 0, None
    is_partitioned, missing = list(journals) != [home.name], ", ".join(find_missing_journals(home.parent, home.name))
    if missing and not is_in_cluster:
        typer.echo(f"memql: `{home.name}` was not backed up: {home.parent} lacks {missing}", err=True)
        return None
    delete_retired_backups(home, storage)
    has_failed = False
    for name, directory in reversed(journals.items()):  # Backed up last, the home has all that the others have copied.
        with show_progress(f"backing up {name}") as on_progress:
            is_replica = is_in_cluster and is_partitioned
            result = back_up_tenant(directory, storage, name, clock, on_progress, may_be_behind=is_replica)
        if isinstance(result, Refusal):
            typer.echo(f"memql: {result}", err=True)
            has_failed = True
        else:
            log_backup(directory, BackupEntry(str(storage), result.position, clock.now()))
            stored_bytes, position = stored_bytes + result.stored_bytes, result.position if directory == home else None
    if is_in_cluster and is_partitioned:
        print_note(f"Other nodes may have {missing or 'more of ' + home.name}. Repeat this on each, the home's last.")
    return None if has_failed else {"position": position, "new bytes": stored_bytes}


def choose_place(place: str | None, settings: Settings) -> str:
    if not (place or settings.backup.target):
        raise typer.BadParameter("name a directory or a bucket, or set backup.target", param_hint="PLACE")
    return place or settings.backup.target


def _back_up_continuously(settings: Settings, storage: BackupStorage, seconds: float) -> NoReturn:
    """Begin a round every so many seconds, and a last one after SIGTERM. A failure is printed when it begins."""
    from engine.runtime.clock import SystemClock
    from server.backup.continuous import ContinuousBackup
    from server.processes.tied_process import is_orphaned

    clock, printed, signals = SystemClock(), set[str](), SimpleQueue[int]()
    signal.signal(signal.SIGTERM, lambda number, frame: signals.put(number))
    with closing(ContinuousBackup(settings.data, storage, clock, 60 * settings.backup.interval_minutes)) as rounds:
        is_last = False
        while not is_orphaned():  # The next server starts its own.
            next_round = clock.monotonic() + seconds
            failures = set(map(str, rounds.run_round()))
            for failure in sorted(failures - printed):
                typer.echo(f"memql: {failure}", err=True)
            printed = failures
            if is_last:
                raise typer.Exit(ExitCode.FAILED if failures else ExitCode.OK)
            with suppress(Empty):
                is_last = bool(signals.get(timeout=max(next_round - clock.monotonic(), 0)))
    raise typer.Exit(ExitCode.FAILED)
