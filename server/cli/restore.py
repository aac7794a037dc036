"""The command `memql restore`: restore tenants from a backup."""

import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.backup import Place, choose_place
from server.cli.data_directory import show_progress
from server.cli.options import DataOptions, ExitCode, exit_with_problems, parse_as_of, run_client
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from engine.database.backup.tenant_restore import RestoredJournal, RestoreSource
    from engine.database.journal.recovery import ProgressCallback
    from memql.errors import Refusal
    from server.cli.connection import Client
    from server.config.settings import LoadedSettings, Settings


def restore(
    options: DataOptions,
    place: Place = None,
    tenant: Annotated[
        str | None, typer.Option(metavar="NAME", help="Only this tenant. Default: all that existed at the last backup.")
    ] = None,
    to: Annotated[
        str | None, typer.Option(metavar="NAME", help="Restore the tenant under this name, beside the existing one.")
    ] = None,
    as_of: Annotated[
        str | None,
        typer.Option(metavar="TIME|POSITION", help="Restore the data as recorded at this time or journal position."),
    ] = None,
    replace: Annotated[
        bool, typer.Option("--replace", help="Replace tenants that have data. Only their webhooks stay.")
    ] = False,
    rehearse: Annotated[
        bool,
        typer.Option("--rehearse", help="Restore to a temporary directory, read the result, and delete it again."),
    ] = False,
    output_format: FormatOption = "table",
) -> None:
    """Restore tenants from a backup. A server may be running.

    Every record is checked. Each tenant is restored completely or not at all, and an interrupted command can be
    repeated. The API keys are restored with all tenants, if the data directory has none. In a cluster, tenants are
    restored that it does not have; run the command beside one of its nodes.

    Exit codes: 0 done · 1 refused or failed · 4 some tenants were not restored.

    [bold]memql restore /mnt/backup/memql[/bold]

    [bold]memql restore /mnt/backup/memql --rehearse[/bold]

    [bold]memql restore /mnt/backup/memql --tenant team --to team-in-may --as-of 2026-05-31[/bold]
    """
    from engine.database.backup.manifest import read_document
    from engine.database.backup.storage import open_storage
    from engine.database.backup.tenant_restore import RestoreSource
    from engine.runtime.refusals import RefusedError
    from engine.tenant.registry import refuse_replacement
    from engine.tenant.tenant_source import check_tenant_name
    from memql.errors import Refusal
    from server.auth.key_backup import SERVER_FOLDER

    if to and not tenant:
        raise typer.BadParameter("name the tenant to restore with --tenant", param_hint="--to")
    if rehearse and (to or replace):
        raise typer.BadParameter("it changes no tenant, so leave out --to and --replace", param_hint="--rehearse")
    if tenant and (refusal := check_tenant_name(tenant)):
        exit_with_problems(refusal.problems)
    end = _parse_end(as_of, is_single=tenant is not None)
    try:
        storage = open_storage(choose_place(place, options.settings))
        _, server = read_document(storage, SERVER_FOLDER) or (0, {"tenants": [], "keys": {}})
        sources = [RestoreSource(storage, name, **end) for name in ([tenant] if tenant else server["tenants"])]
        if not sources:
            exit_with_problems([f"there is no backup in {storage}"])
        if tenant is None and not rehearse:
            _restore_keys(options.settings, server["keys"])

        async def restore_all(client: Client) -> list[dict[str, Any]] | Refusal:
            response = await client.execute("{ tenants { name position } }")
            if isinstance(response, Refusal):
                return response
            tenants_with_data = {each["name"] for each in response["tenants"] if each["position"]}
            rows = []
            for source in sources:
                target = to or source.tenant
                result: dict[str, Any] | Refusal
                if target in tenants_with_data and not replace and not options.settings.cluster.etcd:
                    result = refuse_replacement(target)
                else:
                    with show_progress(f"restoring {target}") as on_progress:
                        write_journal = partial(_restore_tenant, options.settings, source, on_progress)
                        result = await install_tenant(
                            client, options.settings, target, source.tenant, write_journal, replace=replace
                        )
                if isinstance(result, Refusal):
                    typer.echo(f"memql: {result}", err=True)
                else:
                    rows.append(result)
            return rows

        if rehearse:
            rows = _rehearse(options.settings, sources, server["keys"])
        else:
            rows = run_client(_waive_key_if_empty(options.loaded_settings), "restore", restore_all)
            _print_missing_webhooks(options.settings, [row["tenant"] for row in rows])
    except RefusedError as error:
        exit_with_problems(error.refusal.problems)
    print_rows(rows, output_format)
    if len(rows) < len(sources):
        raise typer.Exit(ExitCode.PARTLY if rows else ExitCode.FAILED)


def _restore_keys(settings: Settings, keys: dict[str, str]) -> None:
    """Restore the API keys and accounts unless the data directory has its own, and say which apply."""
    from engine.runtime.refusals import RefusedError
    from memql.errors import unavailable
    from server.auth.key_backup import restore_key_files

    try:
        is_restored = restore_key_files(settings.data, keys)
    except OSError:
        hint = "check its permissions, or choose another directory with --data"
        raise RefusedError(unavailable("DATA_UNUSABLE", f"{settings.data} can't be used", hint)) from None
    if is_restored:
        print_note(
            "The API keys are those of the last backup. Revoke again what was revoked since then. "
            "So are the accounts and their passwords."
        )
    elif keys and not settings.cluster.etcd:
        print_note(
            "The API keys and accounts of the backup were not restored, since the data directory has its own. "
            "To get them, restore to an empty one."
        )


def _print_missing_webhooks(settings: Settings, tenants: Sequence[str]) -> None:
    """Name the restored tenants that have kept no webhooks. A backup doesn't tell whether they had any."""
    from server.webhooks.store import WEBHOOKS_FILE

    names = [name for name in tenants if not (settings.data / "tenants" / name / WEBHOOKS_FILE).exists()]
    if names:
        print_note(f"A backup has no webhooks. If there were any, create them again for: {', '.join(names)}.")


def _waive_key_if_empty(loaded: LoadedSettings) -> LoadedSettings:
    """Return settings with which this command needs no key if it opens a data directory without tenants: that has no
    `admin.key` yet, and nothing to protect. A running server decides by its own settings."""
    from server.backup.schedule import has_tenants
    from server.config.settings import LoadedSettings

    if has_tenants(loaded.settings.data):
        return loaded
    auth = loaded.settings.auth.model_copy(update={"local": True})
    return LoadedSettings(loaded.settings.model_copy(update={"auth": auth}), loaded.origins)


def _rehearse(settings: Settings, sources: Sequence[RestoreSource], keys: dict[str, str]) -> list[dict[str, Any]]:
    """Rehearse the restore of the keys, and of one tenant after the other. Return a row for each that succeeds."""
    import tempfile

    from engine.environment import Environment
    from engine.runtime.clock import SystemClock
    from engine.runtime.refusals import RefusedError
    from engine.tenant.restore_rehearsal import rehearse_restore
    from server.auth.key_backup import restore_key_files
    from server.config.log_format import configure_logging

    configure_logging(settings.log_format, "warning", sys.stderr)
    with tempfile.TemporaryDirectory(prefix="memql-rehearsal-") as folder:
        restore_key_files(Path(folder), keys)
    environment, rows = Environment(SystemClock(), settings.limits, engine=settings.graph_engine), []
    for source in sources:
        try:
            with show_progress(f"rehearsing {source.tenant}") as on_progress:
                rehearsal = rehearse_restore(source, environment, on_progress)
        except RefusedError as error:
            typer.echo(f"memql: {error.refusal}", err=True)
        else:
            counts = {"items": rehearsal.item_count, "seconds": round(rehearsal.seconds, 1)}
            rows.append(describe_journal(source.tenant, rehearsal.journal) | counts)
    return rows


def _parse_end(as_of: str | None, *, is_single: bool) -> dict[str, int]:
    """Return the last position or time to restore, as arguments of `RestoreSource`."""
    from memql.types.values import ValueMismatch, parse_instant

    if as_of is None:
        return {}
    if (position := parse_as_of(as_of).get("position")) is not None:
        if not is_single:
            raise typer.BadParameter("each tenant has its own positions: name one with --tenant", param_hint="--as-of")
        return {"last_position": position}
    time = parse_instant(as_of)
    if isinstance(time, ValueMismatch):
        raise typer.BadParameter(time.message, param_hint="--as-of")
    return {"last_time": time}


def _restore_tenant(
    settings: Settings, source: RestoreSource, on_progress: ProgressCallback, draft: Path
) -> RestoredJournal:
    from engine.environment import Environment
    from engine.runtime.clock import SystemClock
    from engine.tenant.partitions.restore import restore_tenant
    from server.auth.identity import LOCAL

    environment = Environment(SystemClock(), settings.limits)
    journal = restore_tenant(source, draft, environment, LOCAL.principal.id, on_progress)
    if journal.was_ahead:
        print_note(
            f"The backup of the home of {source.tenant} is older than that of some partitions, which end with it."
        )
    return journal


async def install_tenant(
    client: Client,
    settings: Settings,
    name: str,
    source: str,
    write_journal: Callable[[Path], RestoredJournal],
    *,
    replace: bool = False,
) -> dict[str, Any] | Refusal:
    """Make a tenant from the journal that `write_journal` writes to a directory, beside those in service, and put it in
    place in one step. `source` is its name where the journal comes from. Return a row to print."""
    from engine.database.backup.workspace import RestoreWorkspace
    from memql.errors import Refusal

    workspace = RestoreWorkspace(settings.data, name)
    with workspace.open() as draft:
        journal = write_journal(draft)
        if settings.cluster.etcd:
            from server.cluster.operations.tenant_import import import_tenant

            return import_tenant(settings, name, source, draft) or describe_journal(name, journal)
        workspace.complete()
        client.wait_without_limit()
        payload = await client.mutate("restoreTenant", "", {"name": name, "source": source, "replace": replace})
    return payload if isinstance(payload, Refusal) else describe_journal(name, journal)


def describe_journal(name: str | None, journal: RestoredJournal) -> dict[str, Any]:
    """Return the row to print for a restored tenant; without a name if it was only checked."""
    from memql.types.values import iso

    recorded = iso(journal.recorded_at) if journal.position else None
    return {"tenant": name, "position": journal.position, "recorded": recorded}
