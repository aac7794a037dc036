"""`python -m bench.inputs`, on tiny model-written files in the formats of the public sources."""

import csv
import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from bench.changes import create_histories
from bench.facts import read_chats
from bench.harness.histories import Request, read_histories
from bench.inputs import bank, chunking, linked, memora, xquad
from bench.inputs.__main__ import main
from bench.inputs.files import SELECTIONS, read_entries
from bench.inputs.sources import INPUTS, compute_digest
from tests.harness.repository import ROOT

WHOLE_INPUTS = [name for name in INPUTS if not (SELECTIONS / f"{name}.json").exists()]
"""test_selected_inputs.py tests the others."""


def write_json(path: Path, value: Any) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(value))


def write_locomo(checkout: Path) -> None:
    (checkout / "data").mkdir()
    with ZipFile(checkout / "data/locomo10.zip", "w") as archive:
        archive.mkdir("talks")
        for number in range(19, 9, -1):
            fields = {
                "speaker_a": "Ann",
                "session_1_date_time": "2:30 pm on 4 May, 2024",
                "session_1": [{"speaker": "Ann", "dia_id": "D1:1", "text": f"I have {number} hens."}],
                "session_1_observation": {"Ann": [["Ann keeps hens.", "D1:1"]]},
                "session_1_summary": "Ann counts her hens.",
                "qa": [{"question": "How many hens?", "answer": number, "evidence": ["D1:1"], "category": 4}],
            }
            archive.writestr(f"talks/{number}.json", json.dumps(fields))


def write_beam(checkout: Path) -> None:
    turns = [
        [{"id": 0, "role": "user", "content": "My kiln is cold. ->-> 1,1", "time_anchor": "May-04-2024", "index": "1"}],
        [{"id": 1, "role": "assistant", "content": "Check the fuse.\n"}],
    ]
    questions = {
        "abstention": [{"question": "Who built it?"}],
        "knowledge_update": [{"question": "What is wrong?", "source_chat_ids": {"old": [1], "new": [[0, 1]]}}],
    }
    for number in range(1, 8):
        write_json(checkout / f"chats/100K/{number}/chat.json", [{"turns": turns}])
        write_json(checkout / f"chats/100K/{number}/probing_questions/probing_questions.json", questions)


def write_memora(checkout: Path) -> None:
    check = {"evaluation_question": "Is it rope?", "expected_answer": "yes", "evaluation_type": "memory_presence"}
    question = {
        "question": "What to buy?",
        "question_date": "2024-05-06",
        "evaluation": {"evaluation_questions": [check]},
    }
    messages = [{"speaker": "user_agent", "message": "I need rope."}, {"speaker": "ai_agent", "message": "Noted."}]
    for period, users in memora.USERS_BY_PERIOD.items():
        for user in users:
            folder = checkout / "data" / period / user
            write_json(folder / f"evaluation_questions_{user}.json", {"questions": {"remembering": [question]}})
            for number, date in enumerate(("2024-05-04", "2024-05-04", "2024-05-05"), 1):
                write_json(folder / f"conversations/session_{number:04}.json", {"date": date, "conversation": messages})


def write_chunking(checkout: Path) -> None:
    (checkout / chunking.FOLDER / "corpora").mkdir(parents=True)
    for name in chunking.CORPORA:
        (checkout / chunking.FOLDER / "corpora" / name).with_suffix(".md").write_text("Tea costs 3 €.", "utf-8")
    with (checkout / chunking.FOLDER / "questions_df.csv").open("w", encoding="utf-8", newline="") as file:
        rows = [(f"Price {number}?", '[{"content": "3 €"}]', "chatlogs") for number in range(200)]
        csv.writer(file).writerows([("question", "references", "corpus_id"), ("Other?", "[]", "finance"), *rows])


def write_linked(checkout: Path) -> None:
    context = [["Kiln", ["It is hot.", " Ada built it."]], ["Tea", ["It is green."]]]
    paragraphs = [{"idx": 0, "title": "Kiln", "paragraph_text": "It is hot. Ada built it."}]
    rows = {
        "context": {"context": context, "supporting_facts": [["Kiln", 1]]},
        "paragraphs": {
            "paragraphs": paragraphs,
            "question_decomposition": [{"paragraph_support_idx": 0, "answer": "Ada"}],
        },
    }
    for name, path in linked.FILES.items():
        write_json(checkout / path, {"question": "Who?", **rows["paragraphs" if name == "musique" else "context"]})


def write_xquad(checkout: Path) -> None:
    text = "\ufeffIt rained. J. Moor came on 18. May by boat. He left."
    answer = {"text": "boat", "answer_start": text.index("boat")}
    paragraphs = [{"context": text, "qas": [{"question": "How?", "answers": [answer]}]}, {"context": "End.", "qas": []}]
    for language in ("en", *xquad.OTHER_LANGUAGES):
        articles = [{"title": title, "paragraphs": paragraphs} for title in ("The_Visit", "Left_Out")]
        write_json(checkout / f"xquad.{language}.json", {"data": articles})


def write_years(checkout: Path) -> None:
    """JSON is YAML too."""
    session = {"id": "000010", "narrative_date": "2024-05-04T08:00:00-08:00", "messages": ["I am Mo.", "Use tin."]}
    facts = [
        {"id": "1", "statement": "The user is Mo.", "source_session_ids": ["000010"]},
        {"id": "2", "statement": "Mo wants tin.", "source_session_ids": ["000010"]},
    ]
    order = {"test": "Order the roof.", "narrative_anchor_date": "2024-06-01T00:00", "load_bearing_facts": ["1", "2"]}
    write_json(checkout / "registry/personas/morgan/life_sim.yaml", {"sessions": [session]})
    write_json(checkout / "registry/personas/morgan/facts.yaml", {"facts": facts})
    write_json(checkout / "tests/morgan/1.yaml", order)


def write_bank(checkout: Path) -> None:
    write_json(checkout / bank.FOLDER / "documents/fees.json", {"id": "fees", "title": "Fees", "content": "None."})
    for number in (1, 2, 3):
        instructions = f'Your name is "Mo". Say "Hello, I would like to know the fees of my card number {number}."'
        task = {"user_scenario": {"instructions": instructions}, "required_documents": ["fees"]}
        write_json(checkout / bank.FOLDER / f"tasks/task_{number:03}.json", task)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """A folder with the files of all sources."""
    (folder := tmp_path / "checkout").mkdir()
    writers = write_locomo, write_beam, write_memora, write_chunking, write_linked, write_xquad, write_years, write_bank
    for write in writers:
        write(folder)
    return folder


def build(name: str, checkout: Path, file_name: str = "input.json") -> Path:
    """Run the command as if the figures had been measured on this checkout."""
    measured = replace(INPUTS[name], digest=compute_digest(INPUTS[name].build(checkout)))
    main([name, str(checkout), str(checkout.parent / file_name)], {name: measured})
    return checkout.parent / file_name


@pytest.mark.parametrize("file_name", ["input.json", "input.json.gz"])
@pytest.mark.parametrize(("name", "first"), [("locomo-tuning", 10), ("locomo", 15)])
def test_locomo_is_split_into_halves(name: str, first: int, file_name: str, checkout: Path) -> None:
    file = build(name, checkout, file_name)
    assert [history.requests for history in read_histories(file)] == [
        [Request("How many hens?", "single", str(number), messages=frozenset({"D1:1"}))]
        for number in range(first, first + 5)
    ]
    assert next(read_chats(file)).observations == [{"D1:1"}]


def test_beam_has_six_chats_without_the_markers_of_their_plan(checkout: Path) -> None:
    first, *others = read_histories(build("beam", checkout))
    assert len(others) == 5
    assert [message["content"] for message in first.conversations[0]] == ["My kiln is cold.", "Check the fuse."]
    assert first.requests == [Request("What is wrong?", "knowledge_update", messages=frozenset({"0", "1"}))]


def test_diaries_keep_the_order_of_a_days_chats(checkout: Path) -> None:
    file = build("diaries", checkout)
    first, *others = read_histories(file)
    assert len(others) == 6
    times = [messages[0]["time"] for messages in first.conversations]
    assert times == ["2024-05-04T07:00:00Z", "2024-05-04T07:15:00Z", "2024-05-05T07:00:00Z"]
    assert [message["role"] for message in first.conversations[0]] == ["user", "assistant"]
    checks = [{"ask": "Is it rope?", "expect": "yes", "type": "memory_presence"}]
    assert read_entries(file)[0]["questions"] == [
        {"task": "remembering", "question": "What to buy?", "time": "2024-05-06T23:00:00", "checks": checks}
    ]


def test_seven_diaries_are_enough_for_all_cases_of_changes(checkout: Path) -> None:
    assert sum(len(cases) for _, cases in create_histories(build("diaries", checkout), "held-out")) == 60


def test_chunking_has_a_sample_of_the_questions_about_its_two_texts(checkout: Path) -> None:
    [entry] = read_entries(build("chunking", checkout))
    assert entry["documents"][0] == {"key": "chatlogs", "title": "chatlogs", "text": "Tea costs 3 €."}
    assert [question["evidence"] for question in entry["questions"]] == [["3 €"]] * 150


@pytest.mark.parametrize(("name", "languages"), [("xquad", ["en"]), ("xquad-languages", xquad.OTHER_LANGUAGES)])
def test_xquad_has_the_sentence_of_the_answer_as_evidence(name: str, languages: list[str], checkout: Path) -> None:
    sentence = "J. Moor came on 18. May by boat."
    assert read_entries(build(name, checkout)) == [
        {
            "documents": [
                {"key": "The_Visit", "title": "The Visit", "text": f"It rained. {sentence} He left.\n\nEnd."}
            ],
            "questions": [{"type": f"xquad-{language}", "question": "How?", "evidence": [sentence]}],
        }
        for language in languages
    ]


def test_linked_questions_have_their_documents_and_sentences(checkout: Path) -> None:
    entries = read_entries(build("linked", checkout))
    assert [len(each["documents"]) for each in entries] == [2, 2, 1]
    for entry in entries:
        [question], texts = entry["questions"], {each["key"]: each["text"] for each in entry["documents"]}
        assert question["evidence"] == ["Ada built it."]
        assert [texts[key] for key in question["supporting"]] == ["It is hot. Ada built it."]


def test_an_order_needs_its_facts_apart_from_the_name(checkout: Path) -> None:
    file = build("years", checkout)
    assert read_entries(file)[0]["orders"][0]["facts"] == [{"statement": "Mo wants tin.", "messages": ["000010"]}]
    assert read_histories(file)[0].requests == [Request("Order the roof.", "order", messages=frozenset({"000010"}))]


def test_the_bank_has_the_opening_message_of_every_second_task(checkout: Path) -> None:
    [entry] = read_entries(build("bank", checkout))
    assert [task["message"][-9:] for task in entry["tasks"]] == ["number 1.", "number 3."]


def assert_refused(name: str, folder: Path, problem: str) -> None:
    output = folder.parent / "input.json"
    [source] = INPUTS[name].sources
    with pytest.raises(SystemExit, match=f"^{problem}.*\nClone {source.url}, run `git checkout {source.commit}`"):
        main([name, str(folder), str(output)], INPUTS)
    assert not output.exists()


@pytest.mark.parametrize("name", WHOLE_INPUTS)
def test_a_wrong_folder_is_refused(name: str, tmp_path: Path) -> None:
    assert_refused(name, tmp_path / "clone", "NO_CHECKOUT: .*clone is not a folder")
    (tmp_path / "clone").mkdir()
    assert_refused(name, tmp_path / "clone", r"MISSING_FILE: can't read .*clone/.*\.\w+: No such file")


@pytest.mark.parametrize("content", [b"\xff cut off", b'{"data": [1]}'])
@pytest.mark.parametrize("name", WHOLE_INPUTS)
def test_a_damaged_file_is_refused(name: str, content: bytes, checkout: Path) -> None:
    for path in checkout.rglob("*.*"):
        path.write_bytes(content + b"\n" * 2 + content if path.suffix == ".csv" else content)
    assert_refused(name, checkout, "WRONG_FORMAT: ")


@pytest.mark.parametrize("name", WHOLE_INPUTS)
def test_other_data_than_was_measured_is_refused(name: str, checkout: Path) -> None:
    assert_refused(name, checkout, "OTHER_DATA: ")


def test_an_output_in_a_missing_folder_is_refused(checkout: Path) -> None:
    with pytest.raises(SystemExit, match=r"^CANNOT_WRITE: .*missing/input\.json"):
        build("beam", checkout, "missing/input.json")


def test_the_manual_has_the_source_of_every_input_and_names_no_other() -> None:
    """Its commands need the public data sets, so no test runs them."""
    page = (ROOT / "docs" / "reference/quality.md").read_text("utf-8")
    for name, each in INPUTS.items():
        for source in each.sources:
            assert re.search(rf"\| `{name}` \|.*\({source.url}\).*`{source.commit[:7]}`", page)
    for name, folder in re.findall(r"python -m bench\.inputs (\S+) \.\./(\S+)", page):
        assert [source.folder for source in INPUTS[name].sources] == [folder]
