"""The command `memql undo`."""

import json

import pytest

from server.cli.options import ExitCode
from tests.harness.clients.command_line import CommandLine, memql

__all__ = ["memql"]


@pytest.mark.slow
def test_statement_is_undone_by_its_position(memql: CommandLine) -> None:
    """After a dry run, which changes nothing."""
    written = memql.run("query", "REMEMBER (m:Memory {text: 'tea'})-[:ABOUT]->(e:Entity {name: 'Ada'})")
    assert written.exit_code == ExitCode.OK, written.output
    position = written.output.split("position ")[1].split()[0]
    dry_run = memql.run("undo", position, "--dry-run", "--format", "json")
    assert dry_run.exit_code == ExitCode.OK, dry_run.output
    changes = [(row["outcome"], row["kind"]) for row in json.loads(dry_run.stdout)]
    assert sorted(changes) == [("forgotten", "ABOUT"), ("forgotten", "Entity"), ("forgotten", "Memory")]
    undone = memql.run("undo", position)
    assert f"undone at position {int(position) + 1}" in undone.output
    count = memql.run("query", "MATCH (m:Memory|Entity) RETURN count(*)", "--format", "json")
    assert json.loads(count.stdout)["rows"] == [{"count(*)": 0}]
    assert "this has been undone before" in memql.run("undo", position).output


def test_unknown_position_is_refused(memql: CommandLine) -> None:
    result = memql.run("undo", "1000000")
    assert result.exit_code == ExitCode.FAILED
    assert "no record `1000000`" in result.output
