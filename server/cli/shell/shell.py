"""The command `memql shell`: run MemQL queries one after the other, typed at a terminal or read from a file."""

import asyncio
import signal
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from server import __version__
from server.cli.options import ConnectionOptions, ExitCode
from server.cli.output import FormatOption
from server.text_files import open_as_utf8

if TYPE_CHECKING:
    from server.cli.connection import Client
    from server.cli.shell.session import Session


def shell(
    connection: ConnectionOptions,
    keep_going: Annotated[
        bool, typer.Option("--keep-going", help="Continue after an error if the input is not a terminal.")
    ] = False,
    output_format: FormatOption = "table",
) -> None:
    """Run MemQL queries interactively.

    There is completion, highlighting and a history. Enter runs a complete query. \\? lists the commands of the shell,
    such as \\d for the kinds and properties that queries can use. Queries can also come from a file or a pipe; end each
    with ; or an empty line.

    Exit codes: 0 done · 1 a query has an error or was refused, or no server can be reached.

    [bold]memql shell --tenant demo[/bold]

    [bold]memql shell --format csv < report.memql[/bold]
    """

    async def run(client: Client) -> bool:
        from engine.runtime.clock import SystemClock
        from server.cli.shell.screen import is_terminal
        from server.cli.shell.session import Session

        session = Session(
            client,
            SystemClock(),
            is_terminal(),
            output_format=output_format,
            keep_going=keep_going,
            connection=connection,
        )
        return await (_run_interactive(session) if session.is_interactive else _run_input(session))

    if not connection.run("shell", run):
        raise typer.Exit(ExitCode.FAILED)


async def _run_interactive(session: Session) -> bool:
    """Read and run input until the user leaves. Errors are printed and don't make the shell fail."""
    from server.cli.shell.backslash_commands import run_all
    from server.cli.shell.editor import Editor
    from server.cli.shell.screen import print_refusal
    from server.cli.shell.script import split_statements

    editor = Editor(session, history_file())
    address = "" if session.client.is_in_process else f" at {session.client.url}"
    typer.echo(f"MemQL {__version__}{address}. \\? lists the commands, \\q leaves.")
    if refusal := await session.refresh_catalog(force=True):
        print_refusal(refusal)
    loop = asyncio.get_running_loop()
    while not session.is_ended:
        try:
            text = await editor.read()
        except KeyboardInterrupt:
            continue
        except EOFError:
            break
        finally:  # The prompt reads Ctrl-C as a key and removes our signal handler.
            session.is_interrupted = False
            loop.add_signal_handler(signal.SIGINT, session.interrupt)
        await session.refresh_catalog()
        await run_all(session, split_statements(text))
    return True


async def _run_input(session: Session) -> bool:
    """Run standard input line by line, as it arrives."""
    from server.cli.shell.backslash_commands import run_all
    from server.cli.shell.script import StatementSplitter

    splitter, succeeded = StatementSplitter(), True
    lines = open_as_utf8(sys.stdin.buffer)
    while not session.is_ended:
        line = (await asyncio.to_thread(lines.readline)).decode(errors="surrogateescape")
        complete_statements = list(splitter.add_line(line) if line else splitter.finish())
        succeeded = await run_all(session, complete_statements) and succeeded
        if not line or (not succeeded and not session.keep_going):
            break
    return succeeded


def history_file() -> Path:
    import platformdirs

    return Path(platformdirs.user_state_dir("memql", appauthor=False)) / "history.jsonl"
