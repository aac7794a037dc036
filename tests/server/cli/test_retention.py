"""The commands `memql retention`."""

import json

import pytest

from server.cli.options import ExitCode
from tests.harness.clients.command_line import CommandLine, memql

__all__ = ["memql"]

OPTIONS = ("--set", "embedder=none")


@pytest.mark.slow
def test_rule_is_added_applied_and_removed(memql: CommandLine) -> None:
    lines = [
        {"content": text, "author": "Ada", "stream": "s"} for text in ("The shed gets a tin roof.", "Slate broke.")
    ]
    assert memql.run("import", memql.write_file("talk.jsonl", *lines), "--wait", *OPTIONS).exit_code == ExitCode.OK
    query = "MATCH (m:Memory) WHERE m.text CONTAINS 'Slate' RETURN m"
    assert memql.run("retention", "add", "slate", query, *OPTIONS).exit_code == ExitCode.OK
    rules = json.loads(memql.run("retention", "list", "--format", "json", *OPTIONS).stdout)
    assert [(rule["name"], rule["query"]) for rule in rules] == [("slate", query)]
    for arguments, item_count in ((("--dry-run",), 1), ((), 1), ((), 0)):
        result = memql.run("retention", "apply", *arguments, "--format", "json", *OPTIONS)
        assert json.loads(result.stdout) == [{"rule": "slate", "items": item_count, "problem": None}]
    assert memql.run("retention", "remove", "slate", *OPTIONS).exit_code == ExitCode.OK
    assert memql.run("retention", "list", *OPTIONS).stdout == ""
    assert memql.run("retention", "remove", "slate", *OPTIONS).exit_code == ExitCode.FAILED


def test_ready_rule_is_previewed_and_added(memql: CommandLine) -> None:
    line = {"content": "The shed gets a tin roof.", "stream": "s", "occurredAt": "2020-01-01T10:00:00Z"}
    assert memql.run("import", memql.write_file("talk.jsonl", line), "--wait", *OPTIONS).exit_code == ExitCode.OK
    assert "--days 90 --threshold 0.05" in memql.run("retention", "templates", *OPTIONS).stdout
    preview = memql.run("retention", "preview", "--template", "old", "--days", "30", *OPTIONS)
    assert "tin roof" in preview.stdout
    assert "would forget 1 item now" in preview.stderr
    for arguments in ((), ("--template", "old", "--threshold", "nan"), ("--template", "olde")):
        assert memql.run("retention", "add", "rule", *arguments, *OPTIONS).exit_code != ExitCode.OK
    rule_options = "--template", "old", "--days", "30", "--erase-after", "7"
    assert memql.run("retention", "add", "rule", *rule_options, *OPTIONS).exit_code == ExitCode.OK
    days = memql.run("query", "MATCH (r:RetentionRule) RETURN r.erase_after_days AS days", "--format", "json", *OPTIONS)
    assert json.loads(days.stdout)["rows"] == [{"days": 7}]
    (rule,) = json.loads(memql.run("retention", "list", "--format", "json", *OPTIONS).stdout)
    assert "{days: 30}" in rule["query"]
    assert rule["query"] in preview.stderr
