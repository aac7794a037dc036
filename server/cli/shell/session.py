"""The state of one session of the shell: its connection, parameters, output format and last query."""

import asyncio
from collections.abc import Awaitable
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from engine.runtime.clock import Clock
from memql.catalog.catalog import Catalog
from memql.catalog.catalog_json import catalog_from_json
from memql.errors import Refusal
from server.cli.catalog import fetch_catalog
from server.cli.connection import Client
from server.cli.options import ConnectionOptions
from server.cli.output import OutputFormat, print_note
from server.cli.scripts.csv_files import ImportDirectory
from server.cli.scripts.preparation import StartPoint, prepare_script
from server.cli.scripts.requests import RequestSender
from server.cli.scripts.runner import ScriptRun
from server.cli.scripts.source import ScriptError, SourceText
from server.cli.scripts.splitting import is_script
from server.cli.shell.screen import page_output, print_query_error, print_refusal
from server.cli.statement_results import print_result, run_statement

CATALOG_SECONDS = 30.0
"""How long to use the tenant's catalog before loading it again: others may change it meanwhile."""
GRACE_SECONDS = 0.2
"""How long to wait for a cancelled query: it may be on a thread, which ends by itself."""


@dataclass(slots=True)
class Session:
    """A session of the shell.

    - `is_interactive`: the input and output are a terminal.
    - `last_query`: the last query that was run.
    - `draft`: the initial text of the next prompt.
    - `file_depth`: how many files are being run, each from the one before.
    """

    client: Client
    clock: Clock
    is_interactive: bool
    output_format: OutputFormat = "table"
    shows_timing: bool = False
    keep_going: bool = False
    connection: ConnectionOptions = field(default_factory=ConnectionOptions)
    params: dict[str, Any] = field(default_factory=dict)
    catalog: Catalog = field(default_factory=Catalog)
    last_query: str = ""
    draft: str = ""
    is_ended: bool = False
    file_depth: int = 0
    is_interrupted: bool = False
    _task: asyncio.Future[Any] | None = None
    _loaded_at: float = float("-inf")

    async def run_query(self, query: str, *, remember: bool = True) -> bool:
        """Run a query and print its result or its errors. Return whether it succeeded."""
        if remember:
            self.last_query = query
        if is_script(query):
            return await self.run_script(query)
        started_at = self.clock.monotonic()
        result = await self.run_interruptible(run_statement(self.client, query, self.params))
        seconds = self.clock.monotonic() - started_at
        if result is None:
            print_note("cancelled")
            return False
        if isinstance(result, Refusal):
            print_refusal(result)
            return False
        if result["__typename"] == "MemqlError":
            for problem_data in result["problems"]:
                print_query_error(problem_data["rendered"])
            return False
        with page_output(self.is_interactive):
            print_result(result, self.output_format)
            count = len(result["rows"])
            if self.is_interactive and self.output_format == "table" and count:
                print_note(f"{count:,} row{'' if count == 1 else 's'}")
        if self.shows_timing:
            print_note(f"{seconds * 1000:,.1f} ms")
        return True

    async def run_script(self, text: str, file: str = "") -> bool:
        """Run a Cypher script or a LOAD CSV as `memql query` does. Return whether it succeeded."""
        source, directory = SourceText(text, file), ImportDirectory(Path(file).parent)
        try:
            script = prepare_script(source, self.params, directory, StartPoint(), keeps_given_params=False)
        except ScriptError as error:
            print_query_error(str(error))
            return False
        self.params.update(script.params)
        sender = RequestSender(self.client, self.clock, lambda: self.is_interrupted)
        arguments = replace(self.connection, tenant=self.client.tenant).arguments
        return await ScriptRun(script, sender, self.output_format, arguments).execute()

    async def fetch_rows(self, query: str) -> list[list[Any]] | None:
        """Return the rows of a query of the shell itself; None if it was refused, after printing why."""
        result = await self.run_interruptible(run_statement(self.client, query, {}, wait_for_memories=False))
        if isinstance(result, Refusal):
            print_refusal(result)
            return None
        rows: list[list[Any]] | None = result.get("rows") if result else None
        return rows

    async def refresh_catalog(self, *, force: bool = False) -> Refusal | None:
        """Load the tenant's catalog again if it may have changed. If that fails, return the refusal and keep the
        catalog."""
        now = self.clock.monotonic()
        if not force and now - self._loaded_at < CATALOG_SECONDS:
            return None
        self._loaded_at = now
        response = await fetch_catalog(self.client)
        catalog = response if isinstance(response, Refusal) else catalog_from_json(response)
        if isinstance(catalog, Refusal):
            return catalog
        self.catalog = catalog
        return None

    async def run_interruptible[T](self, work: Awaitable[T]) -> T | None:
        """Return the result of `work`, or None if Ctrl-C interrupted it. Only the work is cancelled, not the shell."""
        task = asyncio.ensure_future(work)
        self._task = task
        while not task.done() and not self.is_interrupted:
            await asyncio.wait({task}, timeout=GRACE_SECONDS)
        if not self.is_interrupted:
            return task.result()
        task.cancel()
        await asyncio.wait({task}, timeout=GRACE_SECONDS)
        task.add_done_callback(_retrieve_exception)
        return None

    def interrupt(self) -> None:
        """Handle Ctrl-C: cancel what is running, and skip the statements after it."""
        self.is_interrupted = True
        if self._task:
            self._task.cancel()


def _retrieve_exception(task: asyncio.Future[Any]) -> None:
    """Retrieve the exception of a cancelled task that nobody awaits, so that asyncio doesn't log it."""
    if not task.cancelled():
        task.exception()
