"""The demonstration: it prints what its commands really return, and a second start records nothing."""

import asyncio
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx
import pytest

import memql
from server.cli import demo
from server.cli.demo import quote_word
from server.cli.demo_dates import move_to_present
from server.cli.demo_shop import RETURNS_CONVERSATION, find_outdated_answer, load_shop
from server.config.auth_settings import ADMIN_KEY
from server.config.settings import Settings
from server.importers.lines import EventLine, Location
from tests.harness.clients.typed_api import codes, pluck
from tests.harness.film_shop import create_holder, open_http
from tests.harness.repository import ROOT
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS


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
            if "are ready too" in line or (line.startswith("demo: ") and "are in the tenant" not in line):
                break
        yield lines
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=MAX_SECONDS)


def run_command(environ: dict[str, str], *words: str) -> str:
    command = shared_fork_server().start("server.cli", *words, env=environ, stdout=subprocess.PIPE)
    output = command.communicate()[0]
    assert command.returncode == 0
    return output


def run_query(url: str, query: str, tenant: str, key: str = "") -> Any:
    headers = {"x-memql-tenant": tenant} | ({"authorization": f"Bearer {key}"} if key else {})
    return httpx.post(f"{url}/graphql", json={"query": query}, headers=headers, timeout=MAX_SECONDS).json()


@pytest.mark.slow
def test_printed_commands_return_the_printed_output(
    tmp_path: Path, environ: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A second start prints the same commands, and records only a tenant that is missing. If requests from this machine
    need a key too, the printed request sends one."""
    # On a slow machine, the timers for insights and for the use of items would end within this test.
    environ["MEMQL_LIMITS__THEME_QUIET_MS"] = "3600000"
    environ["MEMQL_LIMITS__USAGE_GATHER_MS"] = "3600000"
    with run_demo(tmp_path / "data", environ) as lines:
        assert sum(line.startswith("demo: ") for line in lines) == 3
        command_indexes = [n for n, line in enumerate(lines) if line.startswith("  ") and "/run " in line]
        assert [shlex.split(lines[n])[1] for n in command_indexes] == ["search", "query", "show"]
        for n in command_indexes:
            printed = run_command(environ, *shlex.split(lines[n])[1:])
            output = [f"    {line}".rstrip() for line in printed.strip().splitlines()]
            assert lines[n + 2 : n + 2 + len(output)] == output
        text = "\n".join(lines)
        assert re.search(r"Brennmark Metal +Ember Stove +My Ember Stove smells of gas", text)
        assert re.search(r"outdated, since it relied on\n +\[1\] .* within 30 days of delivery.”, now ", text)
        url = lines[0].rpartition(" ")[2].removesuffix("/graphql")
        tenants = ("demo-shop", "demo")
        positions = {tenant: run_query(url, "{ position }", tenant)["data"]["position"] for tenant in tenants}
        assert run_query(url, "{ position }", "default") == {"data": {"position": 0}}
        in_shop, in_chats = (("--url", url, "--tenant", tenant) for tenant in ("demo-shop", "demo-chats"))
        orders = ("query", "MATCH (o:Order {number: 1041})-[:CONTAINS]->(p) RETURN p", *in_shop)
        assert re.search(r"Product item_\w+ Ridge Tent", run_command(environ, *orders))
        assert "Ridge Tent" not in run_command(environ, *orders, "--as", "tom")

        in_demo = ("--url", url, "--tenant", "demo")
        question = "What is on the tank grille every morning, but not on Sundays?"
        assert "it's the gull??" in run_command(environ, "search", question, "--first", "3", *in_demo)
        pump = "MATCH (m:Memory {author: 'Mina'})-[:MENTIONS]->(:Entity {name: 'Pump Two'}) RETURN m.text"
        rows = run_command(environ, "query", pump, *in_demo)
        starts = ("Decision 3:", "Saw P2", "Nobody runs the old pump", "Decision 10,", "Decision 15:", "P2 has been")
        assert [start for start in starts if start not in rows] == []

        prompt = run_command(environ, "context", "Draft my weekly update", "--profile", "--as", "ravi", *in_chats)
        assert prompt.startswith("Profile of Ravi\n")
        assert "Nora" not in prompt
        question = "How much have I spent on coffee?"
        prompt = run_command(environ, "context", question, "--profile", "--as", "tess", "--explain", *in_chats)
        assert "[S1] coffee: £46.50 in 10 amounts" in prompt
        assert "\n[S1] is computed: MATCH (a:Insight {category: 'amount', unit: 'GBP'})" in prompt
        streams = run_query(url, "{ streams(first: 100) { nodes { owner } } }", "demo-chats")["data"]["streams"]
        assert {stream["owner"] for stream in streams["nodes"]} == {"nora", "ravi", "tess"}
        for tenant in ("demo-shop", "demo", "demo-chats"):
            answers = run_query(url, "{ answers { nodes { outdated } } }", tenant)["data"]["answers"]
            current = [{"outdated": False}] if tenant == "demo-shop" else []  # That of the conversation with calls.
            assert answers["nodes"] == [{"outdated": True}, *current]
        next_month = datetime.now(UTC) + timedelta(days=30)
        monkeypatch.setattr(demo, "instant", lambda _: next_month)
        assert asyncio.run(demo.import_chats(ROOT / "examples", url, "")) == []
        run_command(environ, "tenants", "delete", "demo-chats", "--yes", "--url", url)

    with run_demo(tmp_path / "data", environ | {"MEMQL_AUTH__LOCAL": "false"}) as second_lines:
        (message,) = (line for line in second_lines if line.startswith("demo: "))
        assert message.endswith("are in the tenant `demo-chats`")
        assert [line for line in second_lines if "/run " in line] == [line for line in lines if "/run " in line]
        (request,) = (line for line in second_lines if "/graphql/app" in line)
        process = subprocess.run(["sh", "-c", request], capture_output=True, text=True, timeout=MAX_SECONDS, check=True)
        products = json.loads(process.stdout)["data"]["products"]["nodes"]
        assert {product["supplier"]["node"]["name"] for product in products} == {"Eiderholm", "Luzerna"}
        url = second_lines[0].rpartition(" ")[2].removesuffix("/graphql")
        key = (tmp_path / "data" / ADMIN_KEY).read_text("ascii").strip()
        for tenant, position in positions.items():
            audit = run_query(url, "{ audit(first: 100) { nodes { position command } } }", tenant, key)["data"]["audit"]
            # Only the searches above were counted since.
            assert {entry["command"] for entry in audit["nodes"] if entry["position"] > position} <= {"foldState"}


@pytest.mark.slow
def test_an_interrupted_start_is_completed_by_the_next(tmp_path: Path) -> None:
    shop = shutil.copytree(ROOT / "examples" / "shop", tmp_path / "shop")
    chats = (shop / "chats.jsonl").read_text("utf-8")
    (shop / "chats.jsonl").write_text(chats + "{", "utf-8")
    count = "MATCH (n:Product|Order|Event) WHERE n.role IS NULL OR n.role <> 'document' RETURN count(n) AS count"
    with run_server(tmp_path / "data") as url, memql.connect(url) as db:
        with pytest.raises(ValueError, match="unexpected"):
            load_shop(db, shop, datetime.now(UTC))
        before = list(db.query(count))
        (shop / "chats.jsonl").write_text(chats, "utf-8")
        assert load_shop(db, shop, datetime.now(UTC) + timedelta(days=1))
        last_turn = db.user("jonas").conversation(RETURNS_CONVERSATION).messages()
        assert [row["count"] for row in db.query(count)] == [before[0]["count"] + len(last_turn)]
        assert not load_shop(db, shop, datetime.now(UTC))


@pytest.mark.slow
def test_changes_of_the_shop_stay_at_the_next_start(tmp_path: Path) -> None:
    shop = ROOT / "examples" / "shop"
    with run_server(tmp_path / "data") as url, memql.connect(url) as db:
        load_shop(db, shop, datetime.now(UTC))
        with open_http(db) as http:
            elin = create_holder(db, http, "elin")
            assert pluck(elin.ask("{ orders { nodes { number } } }"), "number") == [1045, 1049]
            assert not codes(elin.mutate('updateOrder(number: 1049, input: {note: "Ring twice"})'))
            assert codes(elin.mutate("deleteOrder(number: 1049)")) == ["ACCESS_DENIED"]
        db.user("elin").erase()
        db.remove_document("care", domain="organization")
        assert find_outdated_answer(db) is None
        assert not load_shop(db, shop, datetime.now(UTC))
        assert "care" not in [document.key for document in db.documents()]


@pytest.mark.slow
def test_a_refused_shop_is_reported_without_ending_the_demo(tmp_path: Path) -> None:
    with run_server(tmp_path / "data") as url:
        examples = shutil.copytree(ROOT / "examples" / "shop", tmp_path / "shop")
        (examples / "types.graphql").write_text("type {")
        (message,) = demo._show_shop(examples, Settings(data=tmp_path / "data"), url.removesuffix("/graphql"), "")
        assert message.startswith("demo: the shop could not be loaded into `demo-shop`: ")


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
    (tmp_path / "examples" / "shop").mkdir()
    (message,) = demo.run_demo(settings, url)
    assert message.startswith("demo: UNREACHABLE")


@pytest.mark.parametrize("word", ["plain", "two words", "it's", 'say "it\'s"', "$HOME's", "a\\b's", "`x`'s", "!1's"])
def test_shell_reads_quoted_words_unchanged(word: str) -> None:
    process = subprocess.run(["sh", "-c", f"printf %s {quote_word(word)}"], capture_output=True, text=True, check=True)
    assert process.stdout == word
