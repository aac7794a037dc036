"""`memql teams`, and imports for a team."""

import json

import pytest

from server.cli.options import ExitCode
from tests.harness.clients.command_line import memql

__all__ = ["memql"]

pytestmark = pytest.mark.slow


def test_members_are_added_removed_and_listed(memql):
    assert "2 added" in memql.run("teams", "add", "hr", "hana", "omar").output
    assert "1 removed, 1 not in" in memql.run("teams", "remove", "hr", "omar", "bob").output
    assert json.loads(memql.run("teams", "list", "--format", "json").stdout) == [{"team": "hr", "member": "hana"}]


def test_folder_is_synced_for_a_team(memql):
    folder = memql.folder / "handbook"
    folder.mkdir()
    (folder / "leave.md").write_text("Everybody has thirty days of leave.")
    assert memql.run("import", folder, "--team", "hr", "--owner", "hana").exit_code == ExitCode.USAGE

    memql.import_files(folder, "--sync", "--team", "hr")
    assert [row["owner"] for row in json.loads(memql.run("streams", "--format", "json").stdout)] == ["memql:team:hr"]
