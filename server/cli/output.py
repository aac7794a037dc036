"""Print results: rows as a table for people, or as JSON or CSV for programs; notes and progress on stderr.

On a terminal, or if COLUMNS gives a width, long texts are wrapped within their column. Otherwise each row is one line,
however long, for `grep` and `less`.
"""

import csv
import os
import re
import sys
from collections.abc import Mapping, Sequence
from itertools import compress
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Annotated, Any, Literal

import orjson
import typer

if TYPE_CHECKING:
    from rich.progress import Progress, ProgressColumn

_CONTROL_CHARACTERS = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Characters that a terminal executes, or that change the order in which it shows the others."""
_FORMULA = re.compile(r"\s*[=+\-@＝＋－＠]|[\t\r]")
"""The start of a text that a spreadsheet would run."""

SHORT_CELL = 24
"""Characters up to which a cell is not wrapped, and the least width of a column that is."""

OutputFormat = Literal["table", "json", "csv", "raw-csv"]
CSV_FORMATS = ("csv", "raw-csv")
FormatOption = Annotated[
    OutputFormat,
    typer.Option(
        "--format",
        help="Output format: table for people, csv for spreadsheets, json or raw-csv for programs. In csv, a text that "
        "could be a formula begins with an apostrophe, and control characters are replaced.",
    ),
]


def print_rows(rows: Sequence[Mapping[str, Any]], output_format: OutputFormat, columns: Sequence[str] = ()) -> None:
    """Print rows in a format. `columns` names the columns; by default they are the keys of the first row."""
    if output_format == "json":
        print_json(rows)
        return
    names = list(columns) or list(rows[0] if rows else ())
    if output_format in CSV_FORMATS:
        # With `color`, escape sequences in the texts are not removed on the way to a file.
        typer.echo(_format_csv(names, rows, is_raw=output_format == "raw-csv"), nl=False, color=True)
    elif rows:
        numbers = [all(_is_number(row.get(name)) for row in rows) for name in names]
        _print_table(
            [*map(_format_cell, names)], [[_format_cell(row.get(name)) for name in names] for row in rows], numbers
        )


def is_wrapped() -> bool:
    return sys.stdout.isatty() or "COLUMNS" in os.environ


def print_json(value: object) -> None:
    text = orjson.dumps(value, default=str, option=orjson.OPT_INDENT_2).decode()
    typer.echo(_CONTROL_CHARACTERS.sub(lambda match: f"\\u{ord(match[0]):04x}", text).encode())


def _format_csv(names: Sequence[str], rows: Sequence[Mapping[str, Any]], *, is_raw: bool) -> str:
    """Format rows by RFC 4180, but with plain line feeds. Values other than texts and numbers are written as JSON."""
    lines: list[str] = []
    # With another line ending, the writer would not quote a field that has a carriage return.
    writer = csv.writer(SimpleNamespace(write=lines.append), lineterminator="\r\n")
    for values in [names, *([row.get(name) for name in names] for row in rows)] if names else ():
        fields = map(_format_csv_field, values)
        writer.writerow(fields if is_raw else map(_protect_csv_field, fields))
    return "".join(line.removesuffix("\r\n") + "\n" for line in lines)


def _format_csv_field(value: object) -> object:
    if isinstance(value, bool | list | dict):
        return orjson.dumps(value, default=str).decode()
    return "" if value is None else value


def _protect_csv_field(field: object) -> object:
    """Keep a text a text in a spreadsheet and on a terminal: it may come from anybody."""
    if not isinstance(field, str):
        return field
    return ("'" if _FORMULA.match(field) else "") + replace_control_characters(field)


def _print_table(names: Sequence[str], cells: Sequence[Sequence[str]], numbers: Sequence[bool]) -> None:
    widths = [max(map(len, column)) for column in zip(names, *cells, strict=True)]
    if is_wrapped():
        _print_wrapped_table(names, cells, numbers)
        return
    for row in [names, *cells]:
        typer.echo("  ".join(_pad_cells(row, widths, numbers)).rstrip())


def _print_wrapped_table(names: Sequence[str], cells: Sequence[Sequence[str]], numbers: Sequence[bool]) -> None:
    from rich.console import Console
    from rich.padding import Padding
    from rich.table import Table
    from rich.text import Text

    console = Console(highlight=False)
    # Short cells are not wrapped: only texts are.
    are_short = [max(map(len, column)) <= SHORT_CELL for column in zip(*cells, strict=True)]
    widths = [max(map(len, column)) for column in zip(names, *cells, strict=True)]
    free_width = console.width - sum(width + 2 for width in compress(widths, are_short))
    if any(are_short) and 0 < free_width < SHORT_CELL * are_short.count(False):
        # Beside the other columns, a text would get a word or two a line, so it goes below them.
        for row in [names, *cells]:
            padded_cells = compress(_pad_cells(row, widths, numbers), are_short)
            console.print(Text("  ".join(padded_cells).rstrip(), style="bold" if row is names else ""))
            for cell, is_short in zip(row, are_short, strict=True):
                if not is_short and row is not names:
                    console.print(Padding(Text(cell), (0, 0, 0, 4), expand=False))
        return
    table = Table(box=None, pad_edge=False, header_style="bold", padding=(0, 2, 0, 0))
    for name, number, is_short in zip(names, numbers, are_short, strict=True):
        table.add_column(name, justify="right" if number else "left", no_wrap=is_short, overflow="fold")
    for row in cells:
        table.add_row(*map(Text, row))
    console.print(table)


def _pad_cells(row: Sequence[str], widths: Sequence[int], numbers: Sequence[bool]) -> list[str]:
    return [
        cell.rjust(width) if number else cell.ljust(width)
        for cell, width, number in zip(row, widths, numbers, strict=True)
    ]


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _format_cell(value: object) -> str:
    """Format a value in one line. Integers are not grouped, so that a position can be copied into the next command."""
    if value is None:
        return "-"
    if isinstance(value, float):
        return f"{value:.4g}"
    text = orjson.dumps(value, default=str).decode() if isinstance(value, bool | list | dict) else str(value)
    return replace_control_characters(" ".join(text.split()))


def replace_control_characters(text: str) -> str:
    """Replace each control character, which a terminal would execute, by its symbol, such as ␛, or else by �. Line
    breaks stay."""
    return _CONTROL_CHARACTERS.sub(_find_symbol, text.replace("\r\n", "\n"))


def _find_symbol(match: re.Match[str]) -> str:
    return chr(ord("␀") + ord(match[0])) if match[0] < " " else "�"


def print_note(text: str) -> None:
    """Print a note to stderr: standard output has the result only, for programs."""
    typer.echo(typer.style(replace_control_characters(text), dim=True), err=True)


def create_progress_bar(*columns: ProgressColumn) -> Progress:
    """Create a progress bar with these columns after its label. It is shown on a terminal only."""
    from rich import progress
    from rich.console import Console

    return progress.Progress(
        progress.TextColumn("{task.description}"), progress.BarColumn(), *columns,
        console=Console(stderr=True), transient=True, disable=not sys.stderr.isatty(),
    )  # fmt: skip


# Items and places


def summarize_item(item: Mapping[str, Any]) -> dict[str, Any]:
    """Summarize an item in one line: its text, its author, and from when it is valid."""
    properties = item["properties"]
    text = main_text(properties, item.get("captionProperty"))
    text = text or next((value for value in properties.values() if isinstance(value, str)), None)
    who = properties.get("author")
    if sharer := item.get("sharedBy"):
        who = f"shared by {sharer}: {who}" if who else f"shared by {sharer}"
    return {
        "kind": item["kind"],
        "id": item["id"],
        "when": format_time(item["validFrom"]),
        "who": who,
        "text": text,
        "key": properties.get("external_key") if item["kind"] == "Event" else None,
        "stream": (item.get("stream") or {}).get("name"),
    }


def main_text(properties: Mapping[str, Any], caption_property: str | None) -> Any:
    """Return the caption that the server has chosen for a node of the tenant's own, or else the whole text of an item;
    None if it has neither."""
    if caption_property is not None and caption_property in properties:
        return str(properties[caption_property])
    return next((properties[name] for name in ("content", "text", "title", "name") if properties.get(name)), None)


def format_time(moment: str | None) -> str | None:
    """Format a UTC time for people, to the second."""
    return moment[:19].replace("T", " ") if moment else None


def abbreviate_home(path: Path) -> str:
    """Abbreviate the home directory in a path to `~`."""
    home = Path.home()
    return f"~/{path.relative_to(home)}" if path.is_relative_to(home) else str(path)
