"""The command `memql evaluate`, and the explanations of `memql search` and `memql context`."""

import json
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner, Result

import memql
from server.cli.main import app
from server.cli.options import ExitCode
from tests.harness.chat_api import chat_response, read_data
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.partitions import name_users, open_tenant
from tests.harness.servers.opened_directory import SETTINGS, forked_program

EVENTS = [
    {"externalKey": "k/1", "author": "Ada", "content": "I drink green tea in the morning."},
    {"externalKey": "k/2", "stream": "shed", "author": "Ben", "content": "The roof of the shed needs slate."},
    {"externalKey": "k/3", "author": "Ada", "content": "The tea in the cellar is for guests."},
]
QUESTIONS = [
    {"question": "green tea", "expected": ["k/1", "k/3"]},
    {"question": "tea", "expected": [{"key": "k/2", "owner": "local"}]},
    {"question": "slate for the shed", "expected": ["k/2"], "where": {"author": {"eq": "Ada"}}},
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with a data directory and a file of questions."""
    folder = tmp_path_factory.mktemp("evaluate")
    for name, lines in (("talk", EVENTS), ("questions", QUESTIONS)):
        (folder / f"{name}.jsonl").write_text("\n".join(map(json.dumps, lines)), "utf-8")
    result = run(folder, "import", str(folder / "talk.jsonl"), "--wait")
    assert result.exit_code == ExitCode.OK, result.output
    return folder


def run(folder: Path, *arguments: str, stdin: str | None = None) -> Result:
    settings = ("--data", str(folder / "data"), "--set", "embedder=none")
    return CliRunner().invoke(app, [*arguments, *settings], input=stdin)


def evaluate(folder: Path, *options: str) -> Any:
    result = run(folder, "evaluate", str(folder / "questions.jsonl"), *options)
    assert result.exit_code == ExitCode.OK, result.output
    return result


@pytest.mark.slow
def test_recall_is_the_share_of_expected_memories(folder: Path) -> None:
    result = json.loads(evaluate(folder, "--format", "json").stdout)
    assert [(row["rank"], row["expected"]) for row in result["results"]] == [
        (1, "k/1"), (2, "k/3"), (None, "k/2"), (None, "k/2"),
    ]  # fmt: skip
    assert result["results"][3]["reason"] == "it doesn't match where.author"
    assert (result["memories"], result["recall"]["1"], result["recall"]["3"]) == (4, 0.25, 0.5)
    table = evaluate(folder, "--first", "1").stdout
    assert "k/3" in table
    assert "k/1" not in table


@pytest.mark.slow
def test_results_are_compared_with_earlier_ones(folder: Path) -> None:
    before = folder / "before.json"
    before.write_text(evaluate(folder, "--format", "json").stdout, "utf-8")
    assert "green tea" not in evaluate(folder, "--compare", str(before)).stdout
    result = evaluate(folder, "--min-relevance", "0.9", "--compare", str(before)).stdout
    assert "its relevance is too low" in result
    assert "50.0 %" in result


def test_a_search_says_why_an_item_is_missing(folder: Path) -> None:
    result = run(folder, "search", "green tea", "--expect", "k/2", "--expect", "k/9")
    assert "there is no such item, or you may not see it" in result.stdout


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ('{"question": "x", "expeted": ["a"]}', "did you mean `expected`?"),
        ('{"question": "x", "expected": []}', "`expected` must be a list"),
        ('{"question": "x", "evidence": "tea"}', "`evidence` must be a list"),
        ('{"question": "x", "evidence": ["tea"], "now": "soon"}', "stdin:1"),
        ('{"question": "x", "records": ["1001"]}', "`records` must have the keys for each type"),
        ('{"question": "x", "sections": ["a"], "user": 5}', "`user` must be"),
        ("", "there are no questions"),
        ("{", "stdin:1"),
        ('{"question": "x", "expected": ["a"], "where": {"autor": {"eq": "Ada"}}}', "stdin:1"),
    ],
)
def test_errors_name_their_line(folder: Path, line: str, problem: str) -> None:
    result = run(folder, "evaluate", "-", stdin=line)
    assert result.exit_code == ExitCode.FAILED
    assert problem in result.stderr


def test_a_context_explains_itself(folder: Path) -> None:
    options = ("--explain", "--expect", "k/1", "--expect", "k/9", "--now", "2031-03-04T09:00:00Z")
    output = run(folder, "context", "green tea", *options).stdout
    for part in ("2031-03-04", "[1] matches the request: ", "k/1: it is line [1]", "k/9: There is no such item"):
        assert part in output


@pytest.mark.slow
def test_contexts_are_scored_at_each_budget(folder: Path) -> None:
    lines = [
        {"question": "green tea", "expected": ["k/1"], "evidence": ["Green  tea"]},
        {"question": "and why?", "recentTurns": ["the shed"], "evidence": ["slate", "thatch"]},
    ]
    command, text = ("evaluate", "-", "--max-tokens=1", "--max-tokens=300"), "\n".join(map(json.dumps, lines))
    before = folder / "contexts.json"
    before.write_text(run(folder, *command, "--format=json", stdin=text).stdout, "utf-8")
    scores = json.loads(before.read_text("utf-8"))["contexts"]
    assert [(each["evidence"], each["complete"]) for each in scores.values()] == [(0, 0), (0.75, 0.5)]
    assert [each["expected"] for each in scores["300"]["results"][1]["missing"]] == ["thatch"]
    table = run(folder, *command, "--compare", str(before), stdin=text.replace("slate", "straw")).stdout
    assert ("50.0 % (before: 75.0 %)" in table, "straw" in table, "thatch" in table) == (True, True, False)


@pytest.mark.slow
def test_records_and_sections_are_counted_for_users_of_several_partitions(tmp_path: Path) -> None:
    ann, bob = name_users(2)
    with (
        memql.open(tmp_path / "data", settings=SETTINGS, program=forked_program()) as server,
        open_tenant(server, 2) as db,
    ):
        tenant = f"--tenant={db.tenant_name}"
        db.apply_typedefs("type Order @node @context { number: Int! @unique  status: String }")
        db.put_document("policy", "# Policy\n\n## Returns\n\nSend a kettle back.", domain="organization", always=True)
        db.user(ann).execute("CREATE (:Order {number: 1001, status: 'sent'})")
        question = {"question": "Send back order 1001", "records": {"Order": [1001]}, "sections": ["policy#Returns"]}
        text = "\n".join(json.dumps(question | {"user": user}) for user in (ann, bob))

        result = json.loads(run(tmp_path, "evaluate", "-", tenant, "--format=json", stdin=text).stdout)
        score = result["contexts"]["1000"]
        assert (score["records"], score["sections"], score["complete"]) == (0.5, 1, 0.5)
        output = run(tmp_path, "evaluate", "-", tenant, stdin=text).stdout
        assert "Order 1001: not_found\n    There is no such item" in output
        output = run(tmp_path, "context", "order 1001", tenant, f"--as={ann}", "--expect-record=Order:1001").stdout
        assert "Order 1001: it is line [S1]" in output


@pytest.mark.slow
def test_a_model_answers_and_judges_until_it_fails(folder: Path) -> None:
    """The model is scripted, so this tests only the protocol."""
    text = '{"question": "What does the shed need?", "answer": "Stone tiles"}\n' * 3
    with serve_api(status_response(401)) as api:
        command = ("evaluate", "-", "--answers", "--format=json", f"--set=llm.base_url={api.url}")
        assert "--set language_model=openai" in run(folder, *command, "--set=llm.model=m", stdin=text).stderr
        assert not api.requests
        for is_correct in (True, False):
            api.script += map(chat_response, ({"answer": "Slate [1]"}, {"reason": "So.", "is_correct": is_correct}))
        result = run(folder, *command, "--set=language_model=openai:m", stdin=text)
    score = json.loads(result.stdout)["contexts"]["1000"]
    assert (score["answered"], score["correct"], score["complete"]) == (2, 0.5, None)
    assert (result.exit_code, "stdin:3" in result.stderr) == (ExitCode.FAILED, True)
    question, judgment = map(read_data, api.requests[:2])
    assert ("slate" in question["context"], "Stone tiles" in str(question)) == (True, False)
    assert (judgment["reference"], judgment["answer"]) == ("Stone tiles", "Slate [1]")
