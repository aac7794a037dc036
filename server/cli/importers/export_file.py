"""Import a file that `memql export` has written: it makes a tenant of its own, with the same ids, times and history."""

import asyncio
import sys
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, BinaryIO

import typer

from engine.database.backup.tenant_restore import RestoredJournal
from engine.database.export.journal_import import InvalidLineError, import_journal
from engine.database.journal.recovery import ProgressCallback
from engine.runtime.clock import SystemClock
from memql.errors import Refusal, conflict
from server.cli.connection import Client
from server.cli.data_directory import show_progress
from server.cli.importers.input_files import print_refused_line
from server.cli.options import ConnectionOptions, ExitCode
from server.cli.restore import describe_journal, install_tenant
from server.graphql.types.mutations import journal_command_name
from server.importers.json_objects import read_objects
from server.importers.lines import Location, RefusedLine
from server.importers.recorder import POLL_SECONDS

WORKERS_QUERY = "{ operations { workers { name lag } } }"
LINE_BYTES = 268_435_456
"""Maximum length of a line: more than the longest text takes with the largest embeddings of its passages."""


def import_export(connection: ConnectionOptions, file: str, *, dry_run: bool, wait: bool | None) -> dict[str, Any]:
    """Make a tenant from an export, or only check its lines. Return a row to print. Exit at the first line with an
    error: then nothing is imported. `wait` for the stores, by default if they would be built in this process only."""
    if connection.url:
        message = "an export is imported beside its server: run the command there, without --url"
        raise typer.BadParameter(message, param_hint="--url")
    name = "stdin" if file == "-" else file

    async def install(client: Client) -> dict[str, Any] | Refusal:
        tenant = client.tenant or connection.settings.tenant
        response = await client.execute("{ tenants { name position } }")
        if isinstance(response, Refusal):
            return response
        if any(each["name"] == tenant and each["position"] for each in response["tenants"]):
            hint = f"an export makes a tenant of its own: add a new name, such as --tenant {tenant}-2"
            return conflict("TENANT_EXISTS", f"tenant `{tenant}` has data", "", hint)
        with show_progress(f"importing {tenant}") as on_progress:
            write_journal = partial(_write_journal, source, name, on_progress)
            row = await install_tenant(client, connection.settings, tenant, tenant, write_journal)
        if isinstance(row, dict) and (client.is_in_process if wait is None else wait):
            client.select_tenant(tenant)
            await _wait_for_stores(client)
        return row

    try:
        with sys.stdin.buffer if file == "-" else Path(file).open("rb") as source:
            if not dry_run:
                return connection.run("import", install)
            with TemporaryDirectory() as folder, show_progress("checking") as on_progress:
                return describe_journal(None, _write_journal(source, name, on_progress, Path(folder)))
    except InvalidLineError as error:
        print_refused_line(RefusedLine(Location(name, error.line), error.problem))
        raise typer.Exit(ExitCode.FAILED) from None


async def _wait_for_stores(client: Client) -> None:
    """Wait until everything can be searched. A search would find out too, but it is recorded as a use of its hits."""
    while isinstance(response := await client.execute(WORKERS_QUERY), dict):
        lags = {worker["name"]: worker["lag"] for worker in response["operations"]["workers"]}
        if not lags["texts"] and not lags["vectors"]:
            return
        await asyncio.sleep(POLL_SECONDS)


def _write_journal(source: BinaryIO, name: str, on_progress: ProgressCallback, directory: Path) -> RestoredJournal:
    return import_journal(_read_lines(source, name), directory, SystemClock(), on_progress)


def _read_lines(source: BinaryIO, name: str) -> Iterator[tuple[int, Mapping[str, Any]]]:
    """Yield the lines with their numbers. Exit if one is no JSON object."""
    for line in read_objects(source, name, LINE_BYTES):
        if isinstance(line, RefusedLine):
            print_refused_line(line)
            raise typer.Exit(ExitCode.FAILED)
        if isinstance(command := line.data.get("command"), str):
            line.data["command"] = journal_command_name(command)
        yield line.location.line, line.data
