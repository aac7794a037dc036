"""Write the reference of the settings from their declarations and docstrings."""

from pathlib import Path

from annotated_types import Ge, Le, MinLen
from platformdirs import user_data_path
from pydantic.fields import FieldInfo

from server.config.setting_descriptions import setting_descriptions
from server.config.settings import describe_type, setting_fields
from tests.harness.manual.pages import escape_text, format_table
from tests.harness.repository import ROOT

MAIN_SETTINGS = (
    "data", "host", "port", "hosts", "base_path", "processes", "log_level",
    "tls.certificate", "tls.key", "auth.plain_http", "auth.trusted_proxies", "auth.local", "auth.public_url",
    "auth.metrics_token_file", "backup.target", "backup.interval_minutes", "backup.continuous_seconds",
    "webhook_destinations",
    "embedder", "language_model", "llm.calls_per_day", "mask_stored_secrets",
)  # fmt: skip
"""The settings that most operators need."""
_HEADER = ("setting", "default", "values", "description")


def format_settings() -> str:
    """Return the main settings, then a section with the others for each table of `memql.toml`."""
    descriptions = {name: escape_text(text) for name, text in setting_descriptions().items()}
    rows = {
        name: (f"`{name}`", _format_default(declaration), _format_values(declaration), descriptions[name])
        for name, declaration in setting_fields()
    }
    tables: dict[str, list[str]] = {}
    for name in rows:
        tables.setdefault(name.rpartition(".")[0], []).append(name)

    parts = ["## Main settings\n", format_table(_HEADER, (rows[name] for name in MAIN_SETTINGS))]
    for table, names in tables.items():
        parts.append(f"## {table}\n\n{descriptions[table]}\n" if table else "## General\n")
        if main_names := [f"`{name}`" for name in names if name in MAIN_SETTINGS]:
            parts.append(f"[Above](#main-settings): {', '.join(main_names)}.\n")
        if other_rows := [rows[name] for name in names if name not in MAIN_SETTINGS]:
            parts.append(format_table(_HEADER, other_rows))
    return "\n".join(parts)


def _format_values(declaration: FieldInfo) -> str:
    """Return the valid values; of a whole number, which most settings are, only the range."""
    match declaration.metadata:
        case [Ge(ge=minimum)] if declaration.annotation is int:
            return f"≥ {minimum}"
        case [Ge(ge=minimum), Le(le=maximum)] if declaration.annotation is int:
            return f"{minimum} to {maximum}"
        case [MinLen(min_length=1)]:
            return "non-empty text"
        case _:
            return describe_type(declaration)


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
