"""The command `memql export`: write all that the caller may see as JSON lines, or a graph as GraphML."""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, BinaryIO, Literal

import orjson
import typer

from engine.runtime.durable_files import replace_file
from server.cli.data_directory import show_progress
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import abbreviate_home, print_note

if TYPE_CHECKING:
    from server.cli.connection import Client

EXPORT_QUERY = """
    query ($history: Boolean!, $vectors: Boolean!, $after: String) {
        export(history: $history, vectors: $vectors, after: $after) { lines position lastPosition endCursor }
    }
"""


def export(
    connection: ConnectionOptions,
    file: Annotated[str, typer.Argument(metavar="FILE", help="File to write; - is standard output.")] = "-",
    current: Annotated[
        bool, typer.Option("--current", help="Only the current items and relations, without their history.")
    ] = False,
    vectors: Annotated[
        bool, typer.Option("--vectors", help="Include embeddings. Without them, the next server computes them.")
    ] = False,
    file_format: Annotated[
        Literal["jsonl", "graphml"] | None,
        typer.Option("--to", help="Format of the file. Default: graphml if its name ends in .graphml, else jsonl."),
    ] = None,
    labels: Annotated[
        list[str] | None,
        typer.Option("--label", metavar="NAME", help="For GraphML: only nodes with this label or kind. Repeatable."),
    ] = None,
) -> None:
    """Export a tenant as lines of JSON, in an open format, or your own graph as GraphML.

    Each line is one change: who made it, when, and the version of the item or relation that it created.

      {"position": 7, "recordedAt": "2026-03-14T09:26:53Z", "actor": "ada", "command": "remember",
       "item": {"id": "mem_…", "kind": "Memory", "version": 1, "properties": {"text": "…"}, …}}

    [bold]memql import[/bold] makes a tenant from the file, with the same ids, times and history. Only an administrator
    gets everything, and can import it; others get what they may see. Erased content is never exported. API keys and
    settings are not part of a tenant.

    A file is written completely or not at all. docs/guides/export.md describes the format.

    GraphML has the current plain nodes and those of your own kinds, or those of each --label, with the relations
    between them. Gephi, yEd, networkx and Neo4j read it.

    [bold]memql export tea.jsonl --tenant demo[/bold]

    [bold]memql export --current | jq 'select(.item.kind == "Memory").item.properties.text'[/bold]
    """
    if file_format == "graphml" or (not file_format and file.lower().endswith(".graphml")):
        if vectors:
            raise typer.BadParameter("GraphML has no embeddings: export JSONL", param_hint="--vectors")
        connection.run("export", lambda client: _write_graph(client, file, set(labels or ())))
        return
    if labels:
        raise typer.BadParameter("it needs --to graphml", param_hint="--label")

    async def write_lines(client: Client) -> dict[str, Any]:
        with _open_output(file) as output:
            return await _read_export(
                client, file, lambda line: output.write(orjson.dumps(line, option=orjson.OPT_APPEND_NEWLINE)),
                history=not current, vectors=vectors,
            )  # fmt: skip

    header = connection.run("export", write_lines)
    if file != "-":
        print_note(f"{abbreviate_home(Path(file))} has {header['contents']}, up to position {header['position']}.")
    if not header["complete"]:
        print_note("It has only a part of the tenant, and can't be imported.")


async def _read_export(
    client: Client, file: str, on_line: Callable[[dict[str, Any]], object], *, history: bool, vectors: bool
) -> dict[str, Any]:
    """Pass each line of an export to `on_line`, and return the first. Exit if the export is refused."""
    from memql.errors import Refusal
    from server.graphql_calls import PARTITION_REQUIRED

    header: dict[str, Any] = {}
    cursor, is_divided = None, False
    is_visible = file == "-" and sys.stdout.isatty()
    with nullcontext(lambda position, end: None) if is_visible else show_progress("exporting") as on_progress:
        while not header or cursor:
            response = await client.execute(EXPORT_QUERY, history=history, vectors=vectors, after=cursor)
            if isinstance(response, Refusal) and response.problems[0].code == PARTITION_REQUIRED and not is_divided:
                is_divided = True  # The caller may see items of any partition. The home says how many there are.
                client.select_partition("home")
                continue
            if isinstance(response, Refusal):
                exit_with_problems(response.problems)
            part = response["export"]
            header, cursor = header or part["lines"][0], part["endCursor"]
            if is_divided:
                break
            for line in part["lines"]:
                on_line(line)
            on_progress(part["position"], part["lastPosition"])
        else:
            return header

    from server.cli.partitioned_export import read_all_journals

    async def read_journal(partition: int | str, on_own_line: Callable[[dict[str, Any]], object]) -> None:
        client.select_partition(partition)
        await _read_export(client, file, on_own_line, history=history, vectors=vectors)

    return await read_all_journals(header, read_journal, on_line, vectors=vectors)


async def _write_graph(client: Client, file: str, labels: set[str]) -> None:
    from engine.runtime.clock import SystemClock
    from server.graphml.writer import GraphSelection, write_graphml

    selection = GraphSelection(labels, SystemClock().now())
    with _open_output(file) as output:
        await _read_export(client, file, selection.add_line, history=False, vectors=False)
        nodes, relations = list(selection.nodes.values()), selection.list_relations()
        output.writelines(write_graphml(nodes, relations))
    name = "The export" if file == "-" else abbreviate_home(Path(file))
    hint = "" if nodes else " Select labels or kinds with --label, such as --label Entity --label Fact."
    print_note(f"{name} has {len(nodes):,} nodes and {len(relations):,} relations.{hint}")


@contextmanager
def _open_output(file: str) -> Iterator[BinaryIO]:
    """Open a file for writing. It appears, or replaces an older one, when the block has ended without an error."""
    path = Path(file).resolve()
    if file == "-":
        yield sys.stdout.buffer
        sys.stdout.buffer.flush()
        return
    try:
        if path.exists() and not path.is_file():  # such as a pipe
            with path.open("wb") as output:
                yield output
            return
        with replace_file(path) as output:
            yield output
    except OSError as error:
        exit_with_problems([f"{file} can't be written: {os.strerror(error.errno or 0).lower()}"], ExitCode.FAILED)
