"""A program that was written against a release keeps working: names may be added, but not removed or renamed."""

import asyncio
import sys
from datetime import date

import pytest

from server.graphql.schema import schema_text
from server.graphql.schema_compatibility import find_breaks
from tests.releases import interfaces, record
from tests.releases.release_files import RELEASES


def check_no_breaks(release, subject, breaks):
    if breaks:
        pytest.fail(
            f"This breaks programs written for {release.name} ({subject}): {'; '.join(breaks)}\n"
            "Keep what was released working beside the new name. Don't change the record: see docs/guides/upgrade.md.",
            pytrace=False,
        )


def check_list(release, subject, current_lines):
    released_lines = (release / f"{subject}.txt").read_text("utf-8").splitlines()
    assert released_lines
    check_no_breaks(release, subject, interfaces.find_broken_names(released_lines, current_lines))


def test_first_release_is_recorded():
    """Without any, the other tests would be skipped."""
    assert "0.1.0" in [release.name for release in RELEASES]


def test_schema_has_what_was_released(release):
    """Not even a deprecation allows a removal: no date is before `date.min`."""
    breaks = find_breaks((release / "schema.graphql").read_text("utf-8"), schema_text(), date.min)
    check_no_breaks(release, "GraphQL", breaks)


@pytest.mark.parametrize("subject", interfaces.LISTS)
def test_released_names_exist(release, subject):
    check_list(release, subject, list(interfaces.LISTS[subject]()))


async def test_released_mcp_tools_exist(release):
    check_list(release, "mcp_tools", await interfaces.list_mcp_tools())


async def test_released_routes_respond(release, open_server):
    async with open_server() as caller:
        check_list(release, "routes", await interfaces.list_routes(caller))


async def test_released_client_runs(release, open_server):
    """It writes, searches, is refused and subscribes, in a process of its own."""
    async with open_server() as caller, caller.listening() as url:
        command = sys.executable, "-B", release / "client_program.py", url.removesuffix("/graphql")
        pipes = {"stdout": asyncio.subprocess.PIPE, "stderr": asyncio.subprocess.STDOUT}
        program = await asyncio.create_subprocess_exec(*command, **pipes)
        output, _ = await program.communicate()
    assert (program.returncode, output.decode()) == (0, "done\n")


RELEASED = ["show", "show: item (required)", "show: --depth", "undo"]


@pytest.mark.parametrize(
    ("current", "breaks"),
    [
        ([*RELEASED, "show: --wide", "erase", "erase: item (required)"], []),
        (["show", "show: item", "show: --depth", "undo"], []),
        (["undo"], ["`show` was removed or renamed"]),
        (["show", "show: item (required)", "show: --levels", "undo"], ["`show: --depth` was removed or renamed"]),
        ([*RELEASED, "undo: --reason (required)"], ["`undo: --reason` is now required"]),
        (["show", "show: item (required)", "show: --depth (required)", "undo"], ["`show: --depth` is now required"]),
    ],
    ids=["additions", "made optional", "removed", "renamed", "new and required", "made required"],
)
def test_only_breaking_changes_are_reported(current, breaks):
    assert interfaces.find_broken_names(RELEASED, current) == breaks


def test_recorded_release_is_not_overwritten(tmp_path, monkeypatch):
    monkeypatch.setattr(record, "FOLDER", tmp_path)
    (tmp_path / record.__version__).mkdir()
    with pytest.raises(SystemExit, match="a release is never rewritten"):
        record.main()
    assert not any((tmp_path / record.__version__).iterdir())
