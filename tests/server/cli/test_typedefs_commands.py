"""The commands `memql typedefs`, and that backups and exports keep the definitions."""

import shlex

import pytest
from typer.testing import CliRunner

from server.cli.main import app
from server.cli.options import ExitCode
from tests.harness.clients.command_line import memql
from tests.harness.clients.typed_api import LIBRARY, TYPES

__all__ = ["memql"]

FILE = LIBRARY / "types.graphql"


def run(memql, *arguments):
    result = memql.run(*arguments)
    assert result.exit_code == ExitCode.OK, result.output
    return result


def refuse(memql, *arguments):
    result = memql.run(*arguments)
    assert result.exit_code == ExitCode.FAILED, result.output
    return result.stderr


@pytest.mark.slow
def test_types_are_inferred_previewed_changed_and_undone(memql):
    run(memql, "query", LIBRARY / "data.cypher")
    assert "NO_TYPEDEFS" in refuse(memql, "typedefs", "show")
    inferred = memql.write_file("inferred.graphql", run(memql, "typedefs", "infer").stdout)
    assert "  Shelf\n" in run(memql, "typedefs", "apply", inferred).stdout
    assert "--force" in refuse(memql, "typedefs", "apply", FILE)
    preview = run(memql, "typedefs", "apply", FILE, "--preview")
    assert "Tool.deposit_eur was removed" in preview.stdout
    assert "will be refused" in preview.stderr
    undo = run(memql, "typedefs", "apply", FILE, "--force").stderr.partition("To take it back: memql ")[2]
    assert "already" in run(memql, "typedefs", "apply", FILE).stdout
    assert CliRunner().invoke(app, shlex.split(undo)).exit_code == ExitCode.OK
    assert run(memql, "typedefs", "show").stdout == inferred.read_text("utf-8")
    run(memql, "typedefs", "remove", "--force")
    assert "NO_TYPEDEFS" in refuse(memql, "typedefs", "schema")


def test_mistake_is_shown_in_its_line(memql):
    file = memql.write_file("types.graphql", "type Boat @node {", "  name: String @authorization", "}")
    errors = refuse(memql, "typedefs", "schema", file)
    assert "`@authorization` is not supported" in errors
    assert "types.graphql:2:17" in errors


@pytest.mark.slow
def test_backup_and_export_keep_the_types(memql):
    run(memql, "query", LIBRARY / "data.cypher")
    run(memql, "typedefs", "apply", FILE)
    run(memql, "backup", memql.folder / "backup")
    run(memql, "restore", memql.folder / "backup", "--tenant", "default", "--to", "restored")
    run(memql, "export", memql.folder / "all.jsonl")
    run(memql, "import", memql.folder / "all.jsonl", "--tenant", "imported")
    for tenant in ("restored", "imported"):
        assert run(memql, "typedefs", "show", "--tenant", tenant).stdout == TYPES
        assert "NOT_UNIQUE" in refuse(memql, "query", "CREATE (:Shelf {name: 'Garden'})", "--tenant", tenant)
        assert "TYPE_VIOLATION" in refuse(memql, "query", "CREATE (:Shelf {name: 1})", "--tenant", tenant)
