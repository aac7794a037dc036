"""The demonstration: it prints what its commands really return, and a second start records nothing."""

import asyncio
import json
import os
import shlex
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx
import pytest

from server.cli import demo
from server.cli.demo import quote_word
from server.cli.demo_dates import move_to_present
from server.config.auth_settings import ADMIN_KEY
from server.config.settings import Settings
from server.importers.lines import EventLine, Location
from tests.harness.repository import ROOT
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.servers.serve_command import run_server


@pytest.fixture
def environ() -> dict[str, str]:
    variables = {key: value for key, value in os.environ.items() if not key.startswith(("MEMQL_", "COLUMNS"))}
    # Without `memql` on PATH, commands start with `./run`. The README's test has the demonstration with both models.
    return variables | {"MEMQL_EMBEDDER": "none", "MEMQL_FACT_EXTRACTOR": "rules", "PATH": os.defpath}


@contextmanager
def run_demo(data: Path, environ: dict[str, str]) -> Iterator[list[str]]:
    """Yield the lines that `memql serve --demo` prints, up to the last one of the demonstration. The server runs until
    the block ends."""
    process = shared_fork_server().start(
        "server.cli", "serve", "--demo", "--port", "0", "--data", str(data),
        env=environ, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
    )  # fmt: skip
    try:
        lines: list[str] = []
        while line := process.stdout.readline():
            lines.append(line.rstrip("\n"))
            if line.startswith("demo: ") and "are in the tenant" not in line:
                break
            if "x-memql-tenant: demo" in line:
                break
        yield lines
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=30)


def run_query(url: str, query: str, tenant: str, key: str = "") -> Any:
    headers = {"x-memql-tenant": tenant} | ({"authorization": f"Bearer {key}"} if key else {})
    return httpx.post(f"{url}/graphql", json={"query": query}, headers=headers, timeout=30).json()


@pytest.mark.slow
def test_printed_commands_return_the_printed_output(
    tmp_path: Path, environ: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A second start prints the same commands, and records only a tenant that is missing. If requests from this machine
    need a key too, the printed request sends one."""
    with run_demo(tmp_path / "data", environ) as lines:
        assert sum(line.startswith("demo: ") for line in lines) == 2
        command_indexes = [n for n, line in enumerate(lines) if line.startswith("  ") and "/run " in line]
        assert [shlex.split(lines[n])[1] for n in command_indexes] == ["search", "query", "show", "context", "context"]
        for n in command_indexes[:3]:
            words = shlex.split(lines[n])
            command = shared_fork_server().start("server.cli", *words[1:], env=environ, stdout=subprocess.PIPE)
            output = [f"    {line}".rstrip() for line in command.communicate()[0].strip().splitlines()]
            assert command.returncode == 0
            assert lines[n + 2 : n + 2 + len(output)] == output
        url = lines[0].rpartition(" ")[2].removesuffix("/graphql")
        position = run_query(url, "{ position }", "demo")["data"]["position"]
        assert run_query(url, "{ position }", "default") == {"data": {"position": 0}}
        examples = {
            example["as"]: example for example in json.loads((ROOT / "examples/questions.json").read_text())["try"]
        }
        text = "\n".join(lines)
        assert examples["search"]["answer"] in text
        for row in examples["memql"]["rows"]:
            assert row[1] in text

        words = shlex.split(lines[command_indexes[3]])
        command = shared_fork_server().start("server.cli", *words[1:], env=environ, stdout=subprocess.PIPE)
        prompt = command.communicate()[0]
        assert prompt.startswith("Profile of Ravi\n")
        assert "Nora" not in prompt
        words = shlex.split(lines[command_indexes[4]])
        command = shared_fork_server().start("server.cli", *words[1:], "--explain", env=environ, stdout=subprocess.PIPE)
        prompt = command.communicate()[0]
        assert "[S1] coffee: £46.50 in 10 amounts" in prompt
        assert "\n[S1] is computed: MATCH (a:Insight {category: 'amount', unit: 'GBP'})" in prompt
        streams = run_query(url, "{ streams(first: 100) { nodes { owner } } }", "demo-chats")["data"]["streams"]
        assert {stream["owner"] for stream in streams["nodes"]} == {"nora", "ravi", "tess"}
        for tenant in ("demo", "demo-chats"):
            answers = run_query(url, "{ answers { nodes { outdated } } }", tenant)["data"]["answers"]
            assert answers["nodes"] == [{"outdated": True}]
        next_month = datetime.now(UTC) + timedelta(days=30)
        monkeypatch.setattr(demo, "instant", lambda _: next_month)
        assert asyncio.run(demo.import_chats(ROOT / "examples", url, "")) == []
        words = ["tenants", "delete", "demo-chats", "--yes", "--url", url]
        assert shared_fork_server().start("server.cli", *words, env=environ, stdout=subprocess.DEVNULL).wait() == 0

    with run_demo(tmp_path / "data", environ | {"MEMQL_AUTH__LOCAL": "false"}) as second_lines:
        (message,) = (line for line in second_lines if line.startswith("demo: "))
        assert message.endswith("are in the tenant `demo-chats`")
        assert [line for line in second_lines if "/run " in line] == [line for line in lines if "/run " in line]
        process = subprocess.run(["sh", "-c", second_lines[-1]], capture_output=True, text=True, timeout=30, check=True)
        assert "errors" not in json.loads(process.stdout)
        url = second_lines[0].rpartition(" ")[2].removesuffix("/graphql")
        key = (tmp_path / "data" / ADMIN_KEY).read_text("ascii").strip()
        audit = run_query(url, "{ audit(first: 100) { nodes { position command } } }", "demo", key)["data"]["audit"]
        # Only the searches above were counted since.
        assert {entry["command"] for entry in audit["nodes"] if entry["position"] > position} <= {"foldState"}


@pytest.mark.slow
def test_examples_of_an_earlier_version_stay(tmp_path: Path) -> None:
    """One message says so, however many lines have changed."""
    file = tmp_path / "examples" / "cliff-lift" / "talk.jsonl"
    file.parent.mkdir(parents=True)
    with run_server(tmp_path / "data") as url:
        for word, expected_message in (
            ("tea", "demo: 2 lines of "),
            ("coffee", "has the examples of an earlier version"),
        ):
            lines = ({"externalKey": f"talk/{n}", "content": f"We sell {word}."} for n in range(2))
            file.write_text("\n".join(map(json.dumps, lines)), "utf-8")
            (message,) = asyncio.run(demo.import_examples(tmp_path / "examples", url.removesuffix("/graphql"), ""))
            assert expected_message in message


def test_chat_moves_to_the_present_with_the_dates_in_its_texts() -> None:
    event = {"occurredAt": "2026-09-01T08:00:00Z", "content": "It is due on 18 September, and I go in November."}
    (line,) = move_to_present([EventLine(Location("a"), "house", event, 0)], datetime(2027, 1, 1, tzinfo=UTC))
    assert line.event == {
        "occurredAt": "2026-12-29T08:00:00+00:00",
        "content": "It is due on 15 January, and I go in March.",
    }


def test_demo_reports_missing_examples(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It also reports incomplete examples and a server that does not respond."""
    monkeypatch.setattr(demo, "__file__", str(tmp_path / "server" / "demo.py"))
    settings, url = Settings(data=tmp_path), "http://127.0.0.1:9"
    (message,) = demo.run_demo(settings, url)
    assert "the examples are not part of this installation" in message
    (tmp_path / "examples" / "cliff-lift").mkdir(parents=True)
    (message,) = demo.run_demo(settings, url)
    assert "incomplete" in message
    (tmp_path / "examples" / "questions.json").write_text('{"try": []}')
    (tmp_path / "examples" / "cliff-lift" / "b.jsonl").write_text('{"content": "a"}')
    (message,) = demo.run_demo(settings, url)
    assert message.startswith("demo: UNREACHABLE")


@pytest.mark.parametrize("word", ["plain", "two words", "it's", 'say "it\'s"', "$HOME's", "a\\b's", "`x`'s", "!1's"])
def test_shell_reads_quoted_words_unchanged(word: str) -> None:
    process = subprocess.run(["sh", "-c", f"printf %s {quote_word(word)}"], capture_output=True, text=True, check=True)
    assert process.stdout == word
