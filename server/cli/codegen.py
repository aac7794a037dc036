"""The commands for query files: check, format and describe them, and generate typed functions and GraphQL clients."""

import difflib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from server.cli.catalog import CatalogFile, load_catalog
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_json, print_rows, replace_control_characters
from server.cli.query_files import is_query_file, read_text_or_exit
from server.cli.typedefs import generate_schema
from server.text_files import read_text

if TYPE_CHECKING:
    from memql.catalog.catalog import Catalog
    from memql.errors import Problem
    from server.codegen.generator import GeneratedCode, Language

Files = Annotated[list[str], typer.Argument(metavar="FILE.memql…", help="Files of queries.")]
PACKAGE_FILE = "__init__.py"
"""Both kinds of generated code have this file; that of a client also exports its names."""
MAX_DIFF_LINES = 20
"""Lines of a difference to show for each file."""


def check(
    connection: ConnectionOptions,
    files: Files,
    catalog_file: CatalogFile = None,
) -> None:
    """Check the queries in the files: their names exist, their types match, and they return as many rows as their
    headings say.

    Separate queries by a line [bold]---[/bold] or by a semicolon. A heading is a comment above a query with its name
    and :one, :many or :live, such as [bold]// search :many — what it is for[/bold].

    Exit codes: 0 no errors, perhaps warnings · 1 there are errors · 2 a file can't be read.

    [bold]memql check queries/*.memql --catalog catalog.json[/bold]
    """
    from memql.statement_files.statements import check_statements, split_statements

    texts = _read_files(files)
    catalog = load_catalog(catalog_file, connection)
    statement_count, problem_count = 0, 0
    for name, text in texts.items():
        checked_statements, problems = check_statements(split_statements(text), catalog, needs_heading=False)
        warnings = [each for statement in checked_statements for each in statement.description.warnings]
        _print_problems([*problems, *warnings], name, text)
        statement_count, problem_count = statement_count + len(checked_statements), problem_count + len(problems)
    if problem_count:
        typer.echo(f"{_format_count(problem_count, 'problem')} in {_format_count(len(texts), 'file')}", err=True)
        raise typer.Exit(ExitCode.FAILED)
    typer.echo(f"{_format_count(statement_count, 'statement')} in {_format_count(len(texts), 'file')}: no problems")


def fmt(
    files: Files,
    check_only: Annotated[
        bool, typer.Option("--check", help="Write nothing; list the files that are not formatted.")
    ] = False,
) -> None:
    """Format query files: one clause per line, long clauses wrapped, comments in their place.

    A file stays as it is, with a message, if one of its queries has a syntax error or a comment inside a clause.

    Exit codes: 0 done · 1 a file stayed as it is, or with --check, is not formatted · 2 a file can't be read.

    [bold]memql fmt queries/*.memql[/bold]
    """
    from memql.statement_files.formatter import format_statements

    has_failures = False
    for name, text in _read_files(files).items():
        formatted_text = format_statements(text)
        if isinstance(formatted_text, list):
            _print_problems(formatted_text, name, text)
            typer.echo(f"{name}: left as it is", err=True)
            has_failures = True
        elif formatted_text != text and check_only:
            typer.echo(f"{name}: not formatted")
            has_failures = True
        elif formatted_text != text:
            _write_file(Path(name), formatted_text)
            typer.echo(f"{name}: formatted")
    if has_failures:
        raise typer.Exit(ExitCode.FAILED)


def codegen(
    connection: ConnectionOptions,
    files: Annotated[
        list[str], typer.Argument(metavar="FILE…", help="Files with queries (.memql) and operations (.graphql).")
    ],
    out: Annotated[str, typer.Option(metavar="DIR", help="Directory for the generated code.")],
    lang: Annotated[Literal["python", "ts"], typer.Option(help="Language of the generated code.")] = "python",
    check_only: Annotated[
        bool, typer.Option("--check", help="Write nothing; fail if the generated code is not up to date.")
    ] = False,
    schema_file: Annotated[
        str | None,
        typer.Option("--schema", metavar="FILE", help="GraphQL schema to use. Default: that of this release."),
    ] = None,
    trusted: Annotated[
        bool, typer.Option("--trusted", help="Make the client send the IDs of operations instead of their texts.")
    ] = False,
    catalog_file: CatalogFile = None,
    typedefs_file: Annotated[
        str | None,
        typer.Option("--typedefs", metavar="FILE", help="Your type definitions: the client is for /graphql/app then."),
    ] = None,
) -> None:
    """Generate typed code: functions from .memql files, a client from .graphql files. One command may take both, into
    one directory.

    [bold].graphql[/bold]: write operations as for any GraphQL tool.

      # The best matches for a question.
      query Search($text: String!) {
        search(input: {text: $text}) { nodes { id ... on Memory { text } } }
      }

    This becomes [bold]await client.search(text="tea")[/bold], and in TypeScript [bold]client.search({ text: "tea"
    })[/bold]. A fragment becomes one type, wherever it is used. The client retries what failed if that is safe:
    mutations under an idempotency key, subscriptions from their last cursor. documents.json lists the operations, for a
    server that accepts no others; with --trusted the client sends only their IDs. This needs no server.

    [bold].memql[/bold]: give each query a heading, [bold]// search :many — what it is for[/bold]. :one returns one row
    or none, :many a list, :live the rows and then their changes. The types are those of the tenant's catalog.

    Python code has an async and a sync variant. Clients need pydantic and httpx; functions need nothing, or httpx for
    [bold]http_executor.py[/bold]. TypeScript code needs only fetch.

    Exit codes: 0 done, or up to date · 1 a file has errors, or --check found a difference · 2 a file can't be read.

    [bold]memql codegen queries/*.graphql --lang ts --out src/memory[/bold]

    [bold]memql codegen app/*.graphql --typedefs shop.graphql --lang ts --out src/shop[/bold]

    [bold]memql codegen queries/* --out app/memory --catalog catalog.json --check[/bold]
    """
    if schema_file and typedefs_file:
        raise typer.BadParameter("give either --schema or --typedefs")
    # A pattern such as *.graphql may include the definitions.
    texts = _read_files(
        [it for it in files if not typedefs_file or Path(it).resolve() != Path(typedefs_file).resolve()]
    )
    if not texts:
        raise typer.BadParameter("give at least one file of operations, beside the type definitions")
    operations = {name: text for name, text in texts.items() if name.lower().endswith((".graphql", ".gql"))}
    queries = {name: text for name, text in texts.items() if name not in operations}
    client = _generate_client(operations, lang, schema_file, typedefs_file, trusted) if operations else {}
    functions: Mapping[str, str] = {}
    if queries:
        functions = _generate_functions(queries, lang, load_catalog(catalog_file, connection))
    shared_names = client.keys() & functions.keys() - {PACKAGE_FILE}
    if conflicts := sorted(name for name in shared_names if client[name] != functions[name]):
        hint = "the client needs a file of this name too; rename the query file"
        exit_with_problems([f"GRAPHQL_NAME: {name}: {hint}" for name in conflicts])
    generated_files = {**functions, **client}
    folder = Path(out)
    outdated = [name for name, text in generated_files.items() if _read_if_exists(folder / name) != text]
    if check_only:
        for name in outdated:
            _print_difference(folder / name, generated_files[name])
        if outdated:
            raise typer.Exit(ExitCode.FAILED)
        typer.echo(f"{_format_count(len(generated_files), 'file')} in {out}: up to date")
        return
    for name in outdated:
        _write_file(folder / name, generated_files[name])
    typer.echo(
        f"{_format_count(len(outdated), 'file')} written, {len(generated_files) - len(outdated)} up to date, in {out}"
    )


def _generate_functions(texts: Mapping[str, str], lang: Language, catalog: Catalog) -> Mapping[str, str]:
    """Generate functions from queries."""
    from server.codegen.generator import generate_functions

    return _files_or_exit(generate_functions(texts, catalog, lang), texts)


def _generate_client(
    texts: dict[str, str], lang: Language, schema_file: str | None, typedefs_file: str | None, trusted: bool
) -> Mapping[str, str]:
    """Generate a client from operations."""
    from server.codegen.generator import generate_client
    from server.codegen.graphql_clients.operations import parse_schema

    if typedefs_file:
        text = generate_schema(typedefs_file)
    elif schema_file is None:
        from server.graphql.schema import schema_text

        text = schema_text()
    else:
        text = read_text_or_exit(schema_file)
    schema = parse_schema(text)
    if isinstance(schema, list):
        _print_problems(schema, schema_file or "", text)
        raise typer.Exit(ExitCode.FAILED)
    return _files_or_exit(generate_client(texts, schema, lang, trusted), texts)


def _files_or_exit(code: GeneratedCode, texts: Mapping[str, str]) -> Mapping[str, str]:
    """Return the generated files. Exit with all problems if there are any."""
    for name, problems in code.problems.items():
        _print_problems(problems, name, texts[name])
    if code.problems:
        raise typer.Exit(ExitCode.FAILED)
    return code.files


def describe(
    connection: ConnectionOptions,
    text: Annotated[str, typer.Argument(metavar="QUERY|FILE.memql", help="The query, or a file with one query.")],
    catalog_file: CatalogFile = None,
    output_format: FormatOption = "table",
) -> None:
    """Show the signature of a query without running it: its parameters, its columns with their types, how many rows it
    returns, and what it reads.

    A type with ? may be null; a parameter with ? may be omitted.

    Exit codes: 0 done · 1 the query has an error · 2 a file can't be read.

    [bold]memql describe 'MATCH (m:Memory {id: $id}) RETURN m.text AS text'[/bold]
    """
    from memql.errors import Refusal
    from memql.explain.signature import as_data, describe_query

    file = text if is_query_file(text) else ""
    query = read_text_or_exit(file) if file else text
    description = describe_query(query, load_catalog(catalog_file, connection))
    if isinstance(description, Refusal):
        _print_problems(description.problems, file, query)
        raise typer.Exit(ExitCode.FAILED)
    data = as_data(description)
    if output_format == "json":
        print_json(data)
    else:
        print_rows(_to_rows(data), output_format, ("what", "name", "type"))
    _print_problems(description.warnings, file, query)


def _to_rows(description: Mapping[str, Any]) -> list[dict[str, str]]:
    rows = [
        {"what": "parameter", "name": f"${each['name']}", "type": each["type"] + " (inferred)" * each["inferred"]}
        for each in description["parameters"]
    ]
    rows += [{"what": "column", "name": each["name"], "type": each["type"]} for each in description["columns"]]
    rows.append({"what": "rows", "name": description["rows"], "type": description["does"]})
    for section, names in description["reads"].items():
        if names is None or names:
            rows.append({"what": "reads", "name": section, "type": "any" if names is None else ", ".join(names)})
    return rows


# Files


def _read_files(files: list[str]) -> dict[str, str]:
    """Read the files. Return their texts by name; a file that is named twice is read once."""
    return {name: read_text_or_exit(name) for name in dict.fromkeys(files)}


def _read_if_exists(path: Path) -> str | None:
    try:
        return read_text(path)
    except OSError, UnicodeDecodeError:
        return None


def _write_file(path: Path, text: str) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8", newline="\n")
    except OSError:
        exit_with_problems([f"NOT_WRITTEN: {path} can't be written"])


def _print_problems(problems: Sequence[Problem], name: str, text: str) -> None:
    from memql.errors import render_problem

    for problem in problems:
        typer.echo(replace_control_characters(render_problem(problem, text, name)), err=True)


def _print_difference(path: Path, text: str) -> None:
    current = _read_if_exists(path)
    if current is None:
        typer.echo(f"{path}: does not exist", err=True)
        return
    lines = list(difflib.unified_diff(current.splitlines(), text.splitlines(), "current", "generated", lineterm=""))
    changed_lines = [line for line in lines[2:] if line[:1] in "+-"]
    typer.echo(f"{path}: not up to date, {_format_count(len(changed_lines), 'line')} of difference", err=True)
    for line in lines[2 : 2 + MAX_DIFF_LINES]:
        typer.echo(f"  {replace_control_characters(line)}", err=True)


def _format_count(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"
