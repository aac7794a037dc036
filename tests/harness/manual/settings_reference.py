"""Write the reference of the settings from their declarations and docstrings."""

from collections.abc import Iterator
from pathlib import Path

from platformdirs import user_data_path
from pydantic.fields import FieldInfo

from server.config.setting_descriptions import setting_descriptions
from server.config.settings import describe_type, setting_fields
from tests.harness.manual.pages import escape_text, format_table
from tests.harness.repository import ROOT


def format_settings() -> str:
    """Return a section for each table of `memql.toml`, with the default, the valid values and the purpose of each
    setting."""
    tables: dict[str, list[tuple[str, str, str, str]]] = {}
    for name, declaration in setting_fields():
        description = escape_text(setting_descriptions()[name])
        row = (f"`{name}`", _format_default(declaration), describe_type(declaration), description)
        tables.setdefault(name.rpartition(".")[0], []).append(row)

    def format_sections() -> Iterator[str]:
        for table, rows in tables.items():
            yield f"## {table}\n\n{escape_text(setting_descriptions()[table])}\n" if table else "## General\n"
            yield format_table(("setting", "default", "values", "description"), rows)

    return "\n".join(format_sections())


def _format_default(declaration: FieldInfo) -> str:
    """Return the default as `memql.toml` has it. Paths are the same on every machine."""
    match declaration.get_default(call_default_factory=True):
        case None | "" | () | []:
            return "none"
        case bool() as flag:
            return f"`{str(flag).lower()}`"
        case int() as number if number >= 10_000:
            return f"`{number:_}`"
        case Path() as path if path.is_relative_to(user_data := user_data_path("memql", appauthor=False)):
            return f"`{'USER_DATA' / path.relative_to(user_data)}`"
        case Path() as path if path.is_relative_to(ROOT):
            return "that of the installation"
        case value:
            return f"`{value}`"
