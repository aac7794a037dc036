"""The command `memql insights update`."""

import json

from server.cli.options import ExitCode
from tests.harness.clients.command_line import CommandLine, memql
from tests.harness.worlds.village import SUBJECTS, tell_stories

__all__ = ["memql"]


def test_themes_are_shown_then_written(memql: CommandLine) -> None:
    lines = [
        {"content": text, "author": author, "stream": "fence", "occurredAt": time.isoformat()}
        for author, text, time in tell_stories()
    ]
    options = ("--set", "embedder=none")
    assert memql.run("import", memql.write_file("talk.jsonl", *lines), *options).exit_code == ExitCode.OK
    updates = []
    for arguments in (("--dry-run",), (), ()):
        result = memql.run("insights", "update", *arguments, "--format", "json", *options)
        assert result.exit_code == ExitCode.OK, result.output
        updates.append(json.loads(result.stdout or "[]"))
    preview, written, unchanged = updates
    assert [(row["action"], row["text"]) for row in preview] == [(row["action"], row["text"]) for row in written]
    assert {row["action"] for row in written} == {"created"}
    assert len(written) == len(SUBJECTS)
    assert any("Greenhouse" in row["title"] for row in written)
    assert unchanged == []
