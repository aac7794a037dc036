"""Write the reference of the command line from the commands and their help texts."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Literal, get_args, get_origin

import typer
from typer.core import TyperArgument, TyperCommand, TyperGroup, TyperOption

from server.cli.main import app
from server.cli.options import PANEL
from tests.harness.manual.pages import escape_text, format_table

Parameter = TyperArgument | TyperOption
_EXAMPLE = re.compile(r"\[bold\]((?:(?!\[/bold\]).)*memql(?:(?!\[/bold\]).)*)\[/bold\]")
"""A paragraph of a help text that is one command in bold."""


def format_commands() -> str:
    """Return the options that commands share, then all commands in the panels and the order of `--help`."""
    program = typer.main.get_command(app)
    assert isinstance(program, TyperGroup)
    panels: dict[str, dict[str, TyperCommand]] = {}
    for word, entry in program.commands.items():
        assert isinstance(entry, TyperCommand | TyperGroup)
        panels.setdefault(entry.rich_help_panel or "Other commands", {}).update(_list_commands(f"memql {word}", entry))
    shared_rows = _find_shared_rows([command for commands in panels.values() for command in commands.values()])
    parts = [_format_help(program.help), "## Shared options\n", format_table(("option", "description"), shared_rows)]
    for panel, commands in panels.items():
        parts.append(f"## {panel}\n")
        for name, command in commands.items():
            parts += _format_command(name, command, shared_rows)
    return "\n".join(parts)


def _list_commands(name: str, entry: object) -> Iterator[tuple[str, TyperCommand]]:
    if isinstance(entry, TyperGroup):
        for word, member in entry.commands.items():
            yield from _list_commands(f"{name} {word}", member)
    elif isinstance(entry, TyperCommand) and not entry.hidden:
        yield name, entry


def _list_parameters(command: TyperCommand) -> list[Parameter]:
    return [each for each in command.params if isinstance(each, TyperArgument | TyperOption) and not each.hidden]


def _find_shared_rows(commands: Sequence[TyperCommand]) -> list[tuple[str, str]]:
    """Return the options of the shared panel, and those that a quarter of all commands have in the same form."""
    parameters = [parameter for command in commands for parameter in _list_parameters(command)]
    counts = Counter(map(_format_parameter, parameters))
    in_panel = {_format_parameter(each) for each in parameters if each.rich_help_panel == PANEL}
    return sorted(row for row, count in counts.items() if row in in_panel or count >= len(commands) / 4)


def _format_command(name: str, command: TyperCommand, shared_rows: Sequence[tuple[str, str]]) -> Iterator[str]:
    yield f"### {name}\n"
    yield _format_help(command.help)
    rows = [_format_parameter(parameter) for parameter in _list_parameters(command)]
    if own_rows := [row for row in rows if row not in shared_rows]:
        yield format_table(("argument", "description"), own_rows)
    names = {row: f"`{row[0].strip('`').split()[0]}`" for row in shared_rows}
    present = [name for row, name in names.items() if row in rows]
    absent = [name for name in names.values() if name not in present]
    if len(present) > len(absent):
        yield f"All [shared options](#shared-options){' except ' if absent else ''}{', '.join(absent)}.\n"
    elif present:
        yield f"[Shared options](#shared-options): {', '.join(present)}.\n"


def _format_help(text: str | None) -> str:
    """Convert a help text from Rich's markup. Indented paragraphs and example commands become blocks of code."""
    paragraphs: list[str] = []
    for paragraph in (text or "").split("\n\n"):
        if example := _EXAMPLE.fullmatch(paragraph):
            earlier = paragraphs.pop()[:-4] if paragraphs and paragraphs[-1].startswith("```sh") else "```sh\n"
            paragraphs.append(f"{earlier}{_replace_markup(example[1], '')}\n```\n")
        elif paragraph.startswith(" "):
            paragraphs.append(f"```text\n{_replace_markup(paragraph, '')}\n```\n")
        else:
            paragraphs.append(f"{escape_text(_replace_markup(paragraph, '`'))}\n")
    return "\n".join(paragraphs)


def _replace_markup(text: str, delimiter: str) -> str:
    return re.sub(r"\[/?bold\]", delimiter, text).replace("\\[", "[")


def _format_parameter(parameter: Parameter) -> tuple[str, str]:
    """Return how an argument or option is written, and its description with the default."""
    value = parameter.metavar or "|".join(_list_choices(parameter.type_descriptor.annotation))
    description = escape_text(_replace_markup(parameter.help or "", "`"))
    if isinstance(parameter, TyperArgument):
        usage = value or str(parameter.name).upper()
        usage = usage if parameter.required or usage.startswith("[") else f"[{usage}]"
    else:
        usage = ", ".join([*parameter.opts, *parameter.secondary_opts])
        usage += "" if parameter.is_flag else f" {value or 'VALUE'}"
        description += " Required." if parameter.required else ""
    if parameter.default is True and parameter.secondary_opts:
        description += f" Default: `{parameter.opts[0]}`."
    elif parameter.default not in (None, "") and not isinstance(parameter.default, bool):
        description += f" Default: `{parameter.default}`."
    return f"`{usage}`", description


def _list_choices(annotation: Any) -> list[str]:
    if get_origin(annotation) is Literal:
        return list(map(str, get_args(annotation)))
    return [choice for argument in get_args(annotation) for choice in _list_choices(argument)]
