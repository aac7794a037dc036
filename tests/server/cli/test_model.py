"""The commands `memql model try`, `memql model measure`, the choice of the fact extractor, and their page."""

import json
import os
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from engine.openai_api.client import OPENAI_URL
from engine.runtime.clock import SystemClock
from server.cli.main import app
from server.cli.options import ExitCode
from server.config.fact_extractor_choice import create_fact_extractor
from server.config.settings import Settings
from tests.harness.chat_api import Data, chat_response, fact, fact_of_event, read_data, serve_model
from tests.harness.clients.command_line import try_model
from tests.harness.embedding_api import Api, status_response
from tests.harness.manual.pages import read_examples
from tests.harness.repository import ROOT


@pytest.fixture(autouse=True)
def clear_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove the variables that the commands would read from the environment of whoever runs the tests."""
    for name in [name for name in os.environ if name.startswith(("MEMQL_", "OPENAI_"))]:
        monkeypatch.delenv(name)


@pytest.fixture
def api() -> Iterator[Api]:
    def find_facts(data: Data) -> list[Data]:
        return [fact_of_event(event) for event in data["events"]]

    with serve_model(find_facts) as running_api:
        yield running_api


def test_page_shows_a_valid_file_and_the_output_of_the_command(
    api: Api, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the address of the model differs, and the number of tokens."""
    page = (ROOT / "docs/guides/language-model.md").read_text("utf-8")
    settings, command, output = re.findall(r"^```\w*\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)[:3]
    (tmp_path / "memql.toml").write_text(settings.replace("http://127.0.0.1:11434/v1", api.url), "utf-8")
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(app, shlex.split(command)[1:], env={"COLUMNS": "200"})
    assert result.exit_code == ExitCode.OK, result.output
    actual_lines, expected_lines = (
        [re.sub(r"(?<=tokens: )\d[\d,]*\d", "N", line).rstrip() for line in text.splitlines()]
        for text in (result.stdout + result.stderr, output)
    )
    assert actual_lines == expected_lines


def test_try_prints_the_exact_problem(api: Api) -> None:
    """Whether the API, the reply or one of the facts is the cause."""
    api.default = status_response(401)
    result = try_model(api, "I live in Porto.")
    assert result.exit_code == ExitCode.FAILED
    assert result.stderr == (
        "memql: LLM_KEY: the language model API requires a key (set MEMQL_LLM_KEY to a key of this API)\n"
    )
    api.default = chat_response({"facts": [{"event": "one"}]})
    result = try_model(api, "I live in Porto.")
    assert result.exit_code == ExitCode.FAILED
    assert "LLM_REPLY: the reply of the language model is invalid at `facts.0.quote`" in result.stderr
    api.default = chat_response({"facts": [fact("I live in Porto."), fact("I live in Lisbon.")]})
    result = try_model(api, "I live in Porto.")
    assert result.exit_code == ExitCode.FAILED
    assert "Ada lives in Porto." in result.stdout
    assert "LLM_CITATION" in result.stderr


def test_no_model_is_called_without_the_setting(api: Api) -> None:
    """Not even if its address and key are set."""
    result = CliRunner().invoke(app, ["model", "try", "I live in Porto.", "--set", f"llm.base_url={api.url}"])
    assert result.exit_code == ExitCode.FAILED
    assert "set `language_model` to openai" in result.stderr
    assert create_fact_extractor(Settings(), SystemClock(), {"MEMQL_LLM_KEY": "ours"}) is None
    assert not api.requests


@pytest.mark.parametrize(
    ("url", "environ", "key"),
    [
        (OPENAI_URL, {"OPENAI_API_KEY": "theirs"}, "theirs"),
        (OPENAI_URL, {"OPENAI_API_KEY": "theirs", "MEMQL_LLM_KEY": "ours"}, "ours"),
        ("http://127.0.0.1:9/v1", {"OPENAI_API_KEY": "theirs", "MEMQL_EMBEDDING_KEY": "other"}, ""),
        ("http://127.0.0.1:9/v1", {"MEMQL_LLM_KEY": "ours"}, "ours"),
    ],
)
def test_key_is_sent_only_to_its_api(url: str, environ: dict[str, str], key: str) -> None:
    settings = Settings.model_validate({"language_model": "openai", "llm": {"base_url": url, "model": "m"}})
    extractor = create_fact_extractor(settings, SystemClock(), environ)
    assert extractor
    assert extractor.method == "m, prompt 7"
    assert extractor.model._client._key == key


@pytest.mark.slow
def test_consolidate_stops_before_it_calls_the_model_too_often(api: Api, tmp_path: Path) -> None:
    """What was found until then is printed, with the command that continues."""
    events = [{"stream": place, "author": "Ada", "content": f"Ada wohnt in {place}."} for place in ("Porto", "Lyon")]
    file = tmp_path / "talk.jsonl"
    file.write_text("\n".join(map(json.dumps, events)), "utf-8")
    directory = ("--data", str(tmp_path / "data"), "--set", "embedder=none")
    model = ("--set", "language_model=openai", "--set", f"llm.base_url={api.url}", "--set", "llm.model=m")

    def run(*words: str, options: tuple[str, ...] = ()) -> Result:
        return CliRunner().invoke(app, [*words, *directory, *options], env={"COLUMNS": "200"})

    def list_sent_texts() -> list[list[str]]:
        # The two homes are a doubtful pair, about which a worker may ask before the command ends.
        batches = (data["events"] for data in map(read_data, api.requests) if "pairs" not in data)
        return [[event["text"] for event in batch] for batch in batches]

    assert run("import", str(file), "--wait").exit_code == ExitCode.OK
    small_batches = (*model, "--set", "limits.consolidation_events=1")
    result = run("consolidate", "--max-model-calls", "1", options=small_batches)
    assert (result.exit_code, list_sent_texts()) == (ExitCode.FAILED, [["Ada wohnt in Porto."]])
    assert "Ada wohnt in Porto." in result.stdout
    assert "1 events read, 1 facts recorded, 1 calls of the language model" in result.stderr
    (command,) = re.findall(r"^memql: to continue: memql (.*)$", result.stderr, re.MULTILINE)
    result = run(*shlex.split(command), options=small_batches)
    assert (result.exit_code, list_sent_texts()) == (ExitCode.OK, [["Ada wohnt in Porto."], ["Ada wohnt in Lyon."]])
    assert "Ada wohnt in Lyon." in result.stdout
    api.default = chat_response({"facts": [fact("Ada wohnt in Porto.", object="Oslo")]})
    result = run("consolidate", "--dry-run", options=model)
    assert "1 rejected as quotation: its quotation is in none of the events" in result.stderr
    assert "1 rejected as invented: " in result.stderr


def test_measure_compares_facts_with_labels(api: Api, monkeypatch: pytest.MonkeyPatch) -> None:
    """Of the first three messages, the model finds one labelled fact, a wrong one, and one that it misquotes."""
    monkeypatch.setattr("server.config.fact_extractor_choice.create_parser", lambda settings: None)
    replies = [
        fact("I'm allergic to shellfish.", subject="I", predicate="allergic_to", object="shellfish"),
        fact("I live in Nairobi.", subject="I", object="Nairobi"),
        fact("I work at Halden Marine as a welder.", subject="I", object="Halden Marine"),
    ]
    api.script.extend(chat_response({"facts": [reply]}) for reply in replies)
    options = ("--set", "language_model=openai", "--set", f"llm.base_url={api.url}", "--format", "json")
    _, *words = shlex.split(read_examples("guides/language-model.md", "sh")[1].replace("--first 15", "--first 3"))
    result = CliRunner().invoke(app, [*words, *options])
    assert result.exit_code == ExitCode.OK, result.output
    model, rules = json.loads(result.stdout)
    expected = {"messages": 3, "labels": 2, "found": 1, "facts": 2, "right": 1, "precision": 0.5, "rejected": 1}
    assert {name: model[name] for name in expected} == expected
    assert (rules["found"], rules["tokens"]) == (2, 0)
    assert "the user | lives_in | Halden Marine" in result.stderr
