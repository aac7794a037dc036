r"""The commands of the shell: a backslash, a name, and arguments. `\?` lists them."""

import asyncio
import os
import shlex
import subprocess
import tempfile
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import NamedTuple, get_args

import typer

from memql.errors import suggest_name
from memql.functions import AGGREGATES, FUNCTIONS
from memql.language_service.property_docs import properties_of
from memql.types.expression_types import Type
from memql.types.values import iso
from server.cli.options import parse_parameter
from server.cli.output import OutputFormat, print_json, print_note, print_rows, replace_control_characters
from server.cli.query_files import SCRIPT_SUFFIXES
from server.cli.shell.screen import page_output, print_error, print_refusal
from server.cli.shell.script import split_statements
from server.cli.shell.session import Session
from server.cli.statement_results import EXPLAIN_PREFIX
from server.text_files import read_text

FORMATS = get_args(OutputFormat)
MAX_FILE_DEPTH = 8
"""Maximum depth of files that run one another; it ends a file that runs itself."""
MIN_WATCH_SECONDS = 0.1
"""Minimum seconds between two runs of a watched query, to limit the load on the server."""

CommandFunction = Callable[[Session, str], Awaitable[bool]]


class Command(NamedTuple):
    usage: str
    description: str
    run: CommandFunction


async def run_command(session: Session, line: str) -> bool:
    """Run a command of the shell. Return whether it succeeded."""
    word, _, arguments = line.strip().removeprefix("\\").partition(" ")
    command = COMMANDS.get(word)
    if command is None:
        hint = suggest_name(word, COMMANDS).replace("`", "\\", 1).replace("`", "") or "\\? lists all"
        print_error(f"unknown command \\{word}: {hint}")
        return False
    return await command.run(session, arguments.strip().removesuffix(";").strip())


async def run_statement(session: Session, statement: str) -> bool:
    """Run a query or a command. Return whether it succeeded."""
    return await (run_command(session, statement) if statement.startswith("\\") else session.run_query(statement))


# The catalog


async def _describe(session: Session, name: str) -> bool:
    if refusal := await session.refresh_catalog(force=True):
        print_refusal(refusal)
        return False
    return await (_describe_kind(session, name) if name else _describe_catalog(session))


async def _describe_catalog(session: Session) -> bool:
    nodes = await session.fetch_rows("MATCH (n) RETURN kind(n) AS kind, count(*) AS items")
    relations = await session.fetch_rows("MATCH ()-[r]->() RETURN type(r) AS kind, count(*) AS relations")
    if nodes is None or relations is None:
        return False
    counts: dict[str, int] = {row[0]: row[1] for row in (*nodes, *relations)}
    catalog = session.catalog
    kinds = [
        {"kind": kind.name, "layer": kind.layer, "items": counts.get(kind.name, 0), "description": kind.description}
        for kind in catalog.kinds.values()
    ]
    relation_kinds = [
        {"relation": kind.name, "count": counts.get(kind.name, 0), "description": kind.description}
        for kind in catalog.relations.values()
    ]
    with page_output(session.is_interactive):
        if session.output_format == "json":
            print_json({"kinds": kinds, "relations": relation_kinds, "labels": sorted(catalog.labels)})
            return True
        print_rows(kinds, session.output_format, ("kind", "layer", "items", "description"))
        typer.echo()
        print_rows(relation_kinds, session.output_format, ("relation", "count", "description"))
        if catalog.labels and session.output_format == "table":
            typer.echo(replace_control_characters(f"\nlabels: {', '.join(sorted(catalog.labels))}"))
    return True


async def _describe_kind(session: Session, name: str) -> bool:
    catalog = session.catalog
    names = {each.lower(): each for each in (*catalog.relations, *catalog.kinds)}
    kind = names.get(name.lower())
    if kind is None:
        hint = suggest_name(name, names.values()) or "\\d lists all"
        print_error(f"there is no kind `{name}`: {hint}")
        return False
    type_ = Type("node" if kind in catalog.kinds else "relation", kinds=frozenset({kind}))
    rows = [
        {"property": each.name, "type": each.type, "of": each.origin, "description": each.description}
        for each in properties_of(catalog, type_)
    ]
    description = (catalog.kinds.get(kind) or catalog.relations[kind]).description
    with page_output(session.is_interactive):
        if session.output_format == "table":
            typer.echo(replace_control_characters(f"{kind}: {description}" if description else kind))
        print_rows(rows, session.output_format, ("property", "type", "of", "description"))
    return True


async def _functions(session: Session, name: str) -> bool:
    functions = {each.name: (each.signature(), each.doc) for each in FUNCTIONS.values()}
    functions |= {each.name: (each.signature(), each.doc) for each in AGGREGATES.values()}
    matches = sorted((each for each in functions if name.lower() in each.lower()), key=str.lower)
    if not matches:
        hint = suggest_name(name, functions) or "\\df lists all"
        print_error(f"there is no function `{name}`: {hint}")
        return False
    rows = [{"function": functions[each][0], "description": functions[each][1]} for each in matches]
    with page_output(session.is_interactive):
        print_rows(rows, session.output_format, ("function", "description"))
    return True


# Settings of the session


async def _timing(session: Session, argument: str) -> bool:
    if argument not in ("", "on", "off"):
        return _print_usage("timing")
    session.shows_timing = not session.shows_timing if not argument else argument == "on"
    print_note(f"timing is {'on' if session.shows_timing else 'off'}")
    return True


async def _format(session: Session, argument: str) -> bool:
    if argument and argument not in FORMATS:
        return _print_usage("format")
    if argument:
        session.output_format = argument  # type: ignore[assignment]
    print_note(f"output format: {session.output_format}")
    return True


async def _set(session: Session, arguments: str) -> bool:
    name, _, value = arguments.partition(" ")
    if not name:
        return await _params(session, "")
    if not value.strip():
        return _print_usage("set")
    session.params[name.removeprefix("$")] = parse_parameter(value.strip())
    return True


async def _unset(session: Session, name: str) -> bool:
    if not name:
        return _print_usage("unset")
    if name.removeprefix("$") not in session.params:
        print_error(f"there is no parameter `{name}`: \\params lists them")
        return False
    del session.params[name.removeprefix("$")]
    return True


async def _params(session: Session, arguments: str) -> bool:
    if session.output_format == "json":
        print_json(session.params)
        return True
    if not session.params:
        print_note("no parameters: \\set NAME VALUE")
    rows = [{"parameter": f"${name}", "value": value} for name, value in session.params.items()]
    print_rows(rows, session.output_format, ("parameter", "value"))
    return True


async def _tenant(session: Session, name: str) -> bool:
    if not name:
        print_note(f"using {session.client.tenant or 'the default tenant'}")
        return True
    previous = session.client.tenant
    session.client.select_tenant(name)
    if refusal := await session.refresh_catalog(force=True):
        session.client.select_tenant(previous)
        print_refusal(refusal)
        return False
    print_note(f"using {name}")
    return True


# Queries


async def _explain(session: Session, text: str) -> bool:
    query = text or session.last_query
    if not query:
        print_error("no query was run yet: \\explain QUERY")
        return False
    return await session.run_query(query if EXPLAIN_PREFIX.match(query) else f"EXPLAIN {query}", remember=False)


async def _watch(session: Session, arguments: str) -> bool:
    """Run the last query repeatedly until Ctrl-C, an error, or the given number of times."""
    seconds, _, times = arguments.partition(" ")
    try:
        interval, remaining = float(seconds or 2), int(times) if times else -1
    except ValueError:
        return _print_usage("watch")
    if not interval >= MIN_WATCH_SECONDS or not interval < 1e6:
        print_error(f"the shortest interval is {MIN_WATCH_SECONDS} seconds")
        return False
    if not session.last_query:
        print_error("no query was run yet: run one, then \\watch")
        return False
    while remaining:
        print_note(f"{iso(session.clock.now() // 1_000_000 * 1_000_000)}, every {interval:g} s, Ctrl-C ends it")
        if not await session.run_query(session.last_query):
            return False
        remaining -= 1
        if remaining and await session.run_interruptible(_pause(interval)) is None:
            break
    return True


async def _pause(seconds: float) -> bool:
    await asyncio.sleep(seconds)
    return True


async def _edit(session: Session, query: str) -> bool:
    """Open the last query in an editor, and put the result at the prompt."""
    if not session.is_interactive:
        print_error("\\e needs a terminal")
        return False
    text = await asyncio.to_thread(_edit_text, (query or session.last_query) + "\n")
    if text is None:
        return False
    session.draft = text
    return True


def _edit_text(text: str) -> str | None:
    """Return the text as changed in the user's editor; None if that failed, after printing why."""
    editor = os.environ.get("VISUAL") or os.environ.get("EDITOR") or "vi"
    with tempfile.TemporaryDirectory(prefix="memql-") as folder:
        file = Path(folder, "query.memql")
        file.write_text(text, "utf-8")
        try:
            process = subprocess.run([*shlex.split(editor), str(file)], check=False)
            text = read_text(file).strip()
        except OSError, ValueError:
            print_error(f"the editor `{editor}` can't be used: set EDITOR")
            return None
    if process.returncode:
        print_error(f"the editor failed with exit code {process.returncode}: nothing was changed")
        return None
    return text


async def _include(session: Session, file: str) -> bool:
    if not file:
        return _print_usage("i")
    if session.file_depth >= MAX_FILE_DEPTH:
        print_error(f"files can run each other {MAX_FILE_DEPTH} deep at most")
        return False
    try:
        path = _parse_path(file)
        text = await asyncio.to_thread(read_text, path)
    except OSError, UnicodeDecodeError, RuntimeError:
        print_error(f"{file} can't be read")
        return False
    if path.suffix.lower() in SCRIPT_SUFFIXES:
        return await session.run_script(text, str(path))
    session.file_depth += 1
    try:
        return await run_all(session, split_statements(text))
    finally:
        session.file_depth -= 1


def _parse_path(file: str) -> Path:
    is_quoted = file[0] == file[-1] and file[0] in "'\""  # A path with a space needs no quotes, but may have them.
    return Path(file[1:-1] if is_quoted else file).expanduser()


async def run_all(session: Session, lines: list[str]) -> bool:
    """Run statements in order until one fails, or all of them if the session keeps going. Return whether all
    succeeded."""
    succeeded = True
    for statement in lines:
        if session.is_ended or session.is_interrupted:
            break
        succeeded = await run_statement(session, statement) and succeeded
        if not succeeded and not session.keep_going:
            break
    return succeeded


# The shell itself


async def _help(session: Session, arguments: str) -> bool:
    width = max(len(command.usage) for command in COMMANDS.values())
    lines = [f"  {command.usage.ljust(width)}  {command.description}" for command in dict.fromkeys(COMMANDS.values())]
    keys = "Enter runs a complete query, or one that ends with ; or an empty line. Alt-Enter starts a new line."
    with page_output(session.is_interactive):
        typer.echo("\n".join(lines))
        typer.echo(f"\n{keys}\nTab completes. Ctrl-C cancels a running query. Ctrl-R searches the history.")
    return True


async def _quit(session: Session, arguments: str) -> bool:
    session.is_ended = True
    return True


def _print_usage(word: str) -> bool:
    print_error(f"write {COMMANDS[word].usage}")
    return False


COMMANDS: dict[str, Command] = {
    "d": Command("\\d [NAME]", "list kinds and relation kinds with their counts, or the properties of one", _describe),
    "df": Command("\\df [NAME]", "list functions, or those whose name contains NAME", _functions),
    "set": Command("\\set NAME VALUE", "set a parameter for queries; the value is JSON or else text", _set),
    "unset": Command("\\unset NAME", "remove a parameter", _unset),
    "params": Command("\\params", "list the parameters", _params),
    "format": Command("\\format table|json|csv|raw-csv", "set the output format", _format),
    "timing": Command("\\timing [on|off]", "print how long each query takes", _timing),
    "explain": Command("\\explain [QUERY]", "show the plan of a query, by default the last one", _explain),
    "watch": Command("\\watch [SECONDS] [TIMES]", "run the last query repeatedly, until Ctrl-C", _watch),
    "e": Command("\\e [QUERY]", "open a query in $EDITOR, by default the last one", _edit),
    "i": Command("\\i FILE", "run the queries and commands in a file", _include),
    "tenant": Command("\\tenant [NAME]", "switch to another tenant, or print the current one", _tenant),
    "?": Command("\\?", "list the commands", _help),
    "q": Command("\\q", "leave the shell; Ctrl-D does too", _quit),
}
