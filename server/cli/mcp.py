"""The command `memql mcp`: give a language model access to the memory, by the Model Context Protocol."""

import asyncio
import importlib
import os
import signal
from contextlib import AsyncExitStack, closing
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems

if TYPE_CHECKING:
    from memql.client.local_server import LocalServer
    from memql.errors import Refusal
    from server.cli.connection import Client


def serve_mcp(
    connection: ConnectionOptions,
    results: Annotated[
        Literal["text", "structured"] | None,
        typer.Option(
            help="Whether results are text alone, for a model, or also structured, for a program. "
            "Default: text for Claude Code, VS Code and Codex."
        ),
    ] = None,
) -> None:
    """Give a language model access to the memory, by the Model Context Protocol (MCP).

    Applications such as Claude Desktop, Cursor and VS Code start this command and talk to it by standard input and
    output. Add it to their settings as an MCP server, with the absolute path of this program:

    [bold]{"mcpServers": {"memql": {"command": "/path/to/memql", "args": ["mcp", "--results", "text"]}}}[/bold]

    In the file mcp.json of VS Code, the outer key is "servers" instead.

    It uses the server of the data directory, or the one at --url. If none is running, it starts one, which ends with
    its last user. A server offers the same tools at /mcp.
    """
    from server.config.trace_export import remove_missing_propagators
    from server.installation import find_missing_extra

    if problem := find_missing_extra("mcp", "`memql mcp`"):
        exit_with_problems([problem])
    import anyio

    remove_missing_propagators()
    # The application ends this process by closing its input, or by a signal.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        refusal = anyio.run(_serve, connection, results)
    except KeyboardInterrupt:
        return
    if refusal:
        exit_with_problems(refusal.problems)


async def _serve(connection: ConnectionOptions, result_form: str | None) -> Refusal | None:
    async with AsyncExitStack() as stack:
        session = _Session(connection, stack)
        if refusal := await session.connect():
            return refusal
        from server.mcp.tools import create_mcp_server

        server = create_mcp_server(session.execute, result_form, has_own_tools=True)
        serving = asyncio.create_task(server.run_stdio_async())
        stop = asyncio.Event()
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            asyncio.get_running_loop().add_signal_handler(number, stop.set)
        serving.add_done_callback(lambda _: stop.set())
        await stop.wait()
        is_signalled = serving.cancel()
    if is_signalled:
        # The SDK reads the input on a thread that can't be interrupted. Its task, and the interpreter when it exits,
        # would wait for the next line. Everything of ours is closed by now.
        os._exit(ExitCode.OK)
    serving.result()
    return None


class _Session:
    """The connection to a server, which is replaced if that server has ended."""

    def __init__(self, connection: ConnectionOptions, stack: AsyncExitStack) -> None:
        self._connection = connection
        self._stack = stack
        self._client: Client | None = None
        self._server = None if connection.url else stack.enter_context(closing(_use_local_server(connection)))

    async def connect(self) -> Refusal | None:
        from memql.client import UnavailableError
        from memql.errors import Refusal, unavailable
        from server.cli.connection import connect

        options = self._connection
        if self._server:
            try:
                self._server.find(while_starting=lambda: importlib.import_module("server.mcp.tools"))
            except UnavailableError as error:
                return unavailable(error.code, error.problems[0].message, error.problems[0].hint)
        client = await self._stack.enter_async_context(
            connect(options.loaded_settings, "mcp", options.url, options.tenant, options.request_headers)
        )
        if isinstance(client, Refusal):
            return client
        self._client = client
        return None

    async def execute(self, document: str, **variables: Any) -> dict[str, Any] | Refusal:
        from memql.errors import Refusal

        assert self._client
        result = await self._client.execute(document, **variables)
        # Nothing was sent in this case, so that the request can be repeated.
        if isinstance(result, Refusal) and result.problems[0].code == "UNREACHABLE" and self._connection.url is None:
            return await self.connect() or await self._client.execute(document, **variables)
        return result


def _use_local_server(options: ConnectionOptions) -> LocalServer:
    """Return this command's use of the server of the data directory. One that it starts is like `memql serve`."""
    from memql.client.local_server import LocalServer
    from memql.errors import Problem
    from server.config.listener import open_listener

    settings = options.settings
    server_options = [f"--config={options.config}"] if options.config else []
    listener = open_listener(settings.host, settings.port)
    if isinstance(listener, Problem):  # A server with another data directory may have this port.
        server_options.append("--port=0")
    else:
        listener.close()

    # A running server must have these settings too. Its port doesn't matter, since its directory names it.
    overrides = dict(override.partition("=")[::2] for override in options.overrides or ())
    if "port" in overrides:
        server_options.append(f"--set=port={overrides.pop('port')}")
    return LocalServer(settings.data, server_options, settings=overrides)
