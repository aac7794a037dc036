"""The command `memql schema --against`: which changes would break the clients of a saved schema."""

from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from server.cli.main import app
from server.cli.options import ExitCode
from server.graphql.schema import schema_text

pytestmark = pytest.mark.slow


def compare(file: Path, saved_schema: str) -> Result:
    file.write_text(saved_schema, "utf-8")
    return CliRunner().invoke(app, ["schema", "--against", str(file)])


@pytest.mark.parametrize("directive", ["", '@deprecated(reason: "removed after 2020-01-31; use `position`")'])
def test_removed_field_is_reported(tmp_path: Path, directive: str) -> None:
    """The exit code then stops a build."""
    saved_schema = schema_text().replace("type Query {", f"type Query {{\n  gone: Int {directive}\n")
    result = compare(tmp_path / "saved.graphql", saved_schema)
    assert (result.exit_code, result.output) == (ExitCode.PARTLY, "Field Query.gone was removed.\n")


def test_own_schema_breaks_nothing(tmp_path: Path) -> None:
    assert compare(tmp_path / "saved.graphql", schema_text()).exit_code == ExitCode.OK


@pytest.mark.parametrize("text", ["{", "type Query { a: Unknown }"])
def test_file_without_a_schema_is_refused(tmp_path: Path, text: str) -> None:
    assert "NO_SCHEMA" in compare(tmp_path / "saved.graphql", text).stderr


def test_missing_file_is_refused() -> None:
    assert "NOT_FOUND" in CliRunner().invoke(app, ["schema", "--against", "nowhere"]).stderr
