"""The inputs that are built from our selections, on tiny model-written files in the formats of the public sources."""

import csv
import io
import json
from dataclasses import replace
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from bench.inputs import agent_runs, files, shop
from bench.inputs.__main__ import main
from bench.inputs.files import Entry, read_entries, read_selection
from bench.inputs.sources import INPUTS, compute_digest, list_checkouts

STRANGER = "Who won the cup?"


def write(path: Path, content: Any) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content), "utf-8")


def format_table(*rows: tuple[str, ...], delimiter: str = ",") -> str:
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter).writerows(rows)
    return text.getvalue()


@pytest.fixture
def clones(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder for the clones, which also has the selections in the place of the real ones."""
    monkeypatch.setattr(files, "SELECTIONS", tmp_path)
    write(tmp_path / "URS/data/data_all.csv", format_table(("\ufeffquestion",), ("Hello",), (STRANGER,)))
    return tmp_path


def build(name: str, folder: Path, selection: Entry) -> list[Entry]:
    """Run the command as if the figures had been measured on these clones."""
    write(folder / f"{name}.json", selection)
    entries = INPUTS[name].build(*list_checkouts(INPUTS[name].sources, folder))
    measured = replace(INPUTS[name], digest=compute_digest(entries))
    main([name, str(folder), str(folder / "input.json")], {name: measured})
    return read_entries(folder / "input.json")


def write_knowledge_bases(clones: Path) -> None:
    samples = clones / "agent-release-gates/data/public"
    wix = {"id": "0123456789abcdef", "title": "Kilns", "text": "Kilns\nIt is hot.Close the\n  door."}
    write(
        samples / "wixqa_public_rag_sample.jsonl", {"id": "w", "question": "How?", "answer": "So.", "contexts": [wix]}
    )
    note = {"filename": "a.txt", "text": "Title: IBM Cold  kilns - United States\n\nText:\nCheck the fuse."}
    write(samples / "techqa_rag_eval_sample.jsonl", {"id": "t", "question": "Why?", "answer": "", "contexts": [note]})

    questions = format_table(("Question", "Answer_True", "Document_True"), ("How hot? ", "900", "kilns/heat.md"))
    write(clones / "aws-documentation/QA_true.csv", questions)
    page = '# Heat<a name="heat"></a>\n\nSee [limits](limits.md)\\. Up to 900\\.'
    write(clones / "aws-documentation/documents/kilns/doc_source/heat.md", page)

    task = {
        "task_id": "m",
        "input": [{"text": "Hi"}, {"text": "Hello"}, {"text": "When?"}],
        "targets": [{"text": "At nine."}],
        "contexts": [{"document_id": "p", "title": "Hours", "text": "Hours\nWe open\n\n\n\nat nine."}],
    }
    write(clones / "mt-rag-benchmark/mtragun-human/generation_tasks/reference.jsonl", task)

    folder = clones / "sharedtask-dialdoc2021/data/doc2dial/v1.0.1"
    folder.mkdir(parents=True)
    header = ("id", "question", "context", "answers", "domain", "title")
    row = ("d", "user:Cost? \tagent:Yes. \tuser:Plates?", "It is $5.", "{'text': ['It is $5. ']}", "dmv", "Fees#1_0")
    with ZipFile(folder / "doc2dial_rc_val.csv.zip", "w") as archive:
        archive.writestr("rows", format_table(header, row))


def test_handbooks_have_clean_pages_and_the_evidence_at_their_offsets(clones: Path) -> None:
    write_knowledge_bases(clones)
    aws_question = {"type": "first", "id": "0", "evidence": [["kilns/heat.md", 21, 31]]}
    selection = {
        "wix": {"documents": ["0123456789"], "questions": [{"type": "unrelated", "urs": 1}]},
        "techqa": {"documents": ["a.txt"], "questions": []},
        "aws": {"documents": ["kilns/heat.md"], "questions": [aws_question]},
        "mtrag": {"documents": ["p"], "questions": [{"type": "aside", "urs": 1, "after": "m"}]},
        "doc2dial": {"documents": ["dmv-0"], "questions": [{"type": "follow-up", "id": "d"}]},
    }

    entries = build("handbooks", clones, selection)

    assert [(each["title"], each["text"]) for entry in entries for each in entry["documents"]] == [
        ("Kilns", "It is hot.\n\nClose the\ndoor."),
        ("Cold kilns", "Check the fuse."),
        ("Heat", "# Heat\n\nSee [limits](limits.md). Up to 900."),
        ("Hours", "We open\n\nat nine."),
        ("Fees", "It is $5."),
    ]
    questions = [each for entry in entries for each in entry["questions"]]
    assert [(each["turns"], each["question"], each["evidence"]) for each in questions] == [
        ([], STRANGER, []),
        ([], "How hot?", ["Up to 900."]),
        (["Hi", "Hello", "When?", "At nine."], STRANGER, []),
        (["Plates?", "Yes."], "Cost?", []),
    ]


def write_runs(clones: Path) -> None:
    function = {"name": "get_seat", "arguments": '{"row":4}'}
    airline = [
        {"role": "system", "content": "Be kind."},
        {"role": "user", "content": "My seat?"},
        {"role": "assistant", "content": None, "tool_calls": [{"function": function}]},
        {"role": "tool", "content": "4C"},
        {"role": "user", "content": "Thanks. ###STOP###"},
    ]
    write(
        clones / "tau-bench/historical_trajectories/gpt-4o-airline.json", [{"task_id": 5, "trial": 0, "traj": airline}]
    )

    call = {"name": "book", "arguments": {}, "result": {"id": "BK-1", "other": "BK-12"}}
    travel = [{"role": "user", "content": "Book it."}, {"role": "assistant", "content": "BK-1.", "tool_calls": [call]}]
    write(clones / "STATE-Bench/datasets/train_task_trajectories/travel/7-book.json", {"conversation": travel})

    output = "\n".join(map(str, range(1_000)))
    coding = [
        "You write programs.",
        "<pr_description>\nConsider the following PR description:\nSums are wrong\nAlways.\n</pr_description>",
        "THOUGHT: Look.\n\n```bash\nseq 999\n```",
        f"<returncode>2</returncode>\n<output>\n{output}\n</output>",
        "THOUGHT: Mended.\n\n```bash\nsubmit\n```",
        "diff",
    ]
    path = clones / "mini-swe-agent" / agent_runs.CODING_FOLDER / "sums-1/sums-1.traj.json"
    write(path, {"messages": [{"content": each} for each in coding]})


def select_run(key: str, renamed: dict[str, str] | None = None, **requests: list[Entry]) -> Entry:
    run = {"key": key, "user": "ann", "slot": 1, "renamed": renamed}
    return {"runs": [run], "recall": [], "resume": [], "unrelated": [], **requests}


def test_runs_of_each_source_become_messages_with_calls(clones: Path) -> None:
    write_runs(clones)
    resume = {"key": "5-0", "slot": 2, "messages": 3, "evidence": ["4C"]}
    recall = {"user": "ann", "question": "What of “{title}”?", "about": "sums-1", "evidence": ["999"], "said": False}
    selection = {
        "airline": select_run("5-0", resume=[resume], unrelated=[{"user": "ann", "urs": 1}]),
        "travel": select_run("chat-7", renamed={"BK-1": "BK-77"}),
        "coding": select_run("sums-1", recall=[recall]),
    }

    airline, travel, coding = build("runs", clones, selection)

    _, call, result, _ = airline["runs"][0]["messages"]
    assert call["tool_calls"][0]["function"] == {"name": "get_seat", "arguments": '{"row": 4}'}
    assert result["tool_call_id"] == call["tool_calls"][0]["id"]
    assert result["time"] == "2026-08-01T22:00:20+00:00"
    assert [(len(each["messages"]), each["question"]) for each in airline["resume"]] == [(3, "Thanks.")]
    assert airline["unrelated"] == [{"user": "ann", "question": STRANGER}]

    contents = [message["content"] for message in travel["runs"][0]["messages"]]
    assert contents == ["Book it.", None, '{"id": "BK-77", "other": "BK-12"}', "BK-77."]

    _, _, output, summary = (message["content"] for message in coding["runs"][0]["messages"])
    assert output.startswith("Exit code 2\n0\n1\n")
    assert output.endswith("\n998\n999")
    assert "\n[…]\n" in output
    assert summary == "Mended."
    assert coding["recall"][0]["question"] == "What of “Sums are wrong”?"


def test_the_shop_has_its_tables_and_our_messages(clones: Path) -> None:
    write(clones / shop.FOLDER / "db.json", {"products": {}, "users": {"ann": {}}, "orders": {}})
    write(clones / shop.FOLDER / "policy.md", "Be kind.")
    messages = [{"customer": "ann", "text": "Hello"}]
    assert build("shop", clones, {"messages": messages}) == [
        {"products": {}, "customers": {"ann": {}}, "orders": {}, "policy": "Be kind.", "messages": messages}
    ]


def test_mentions_have_plain_titles_and_the_links_of_each_turn(clones: Path) -> None:
    films = format_table(("movieId", "title", "genres"), ("1", "Kiln, The (Four, Le) (1994)", "Drama|War"))
    write(clones / "ml-latest-small/movies.csv", films)
    utterances = format_table(
        ("dialog_id", "speaker", "text"),
        ("other", "SEEKER", "Hello"),
        ("a", "SEEKER", "Hi."),
        ("a", "RECOMMENDER", "Try QUOTATION_MARKThe KilnQUOTATION_MARK."),
        ("a", "RECOMMENDER", "It is hot."),
        delimiter="\t",
    )
    write(clones / "INSPIRED2/Dataset/tsv/dev_set.tsv", utterances)
    names = [{"films": [1], "kind": "exact"}]

    [entry] = build(
        "mentions", clones, {"chats": ["a"], "films": [], "links": [{"chat": 0, "turn": 1, "names": names}]}
    )

    assert entry["films"] == [{"id": 1, "title": "The Kiln", "year": 1994, "genres": ["Drama", "War"]}]
    assert [(each["role"], each["text"], each["names"]) for each in entry["messages"]] == [
        ("user", "Hi.", []),
        ("assistant", "Try The Kiln. It is hot.", names),
    ]


def test_a_missing_clone_is_named_with_the_way_to_get_each(clones: Path) -> None:
    problem = r"^NO_CHECKOUT: .*agent-release-gates is not a folder"
    steps = r"git fetch origin refs/pull/8/head && git checkout 919d165.*\nName the folder that has these clones\.$"
    with pytest.raises(SystemExit, match=f"(?s){problem}.*{steps}"):
        main(["handbooks", str(clones), str(clones / "input.json")], INPUTS)


def test_the_selection_of_handbooks_quotes_nothing() -> None:
    """It has IDs and offsets, which have no spaces."""
    for selected in read_selection("handbooks").values():
        for question in selected["questions"]:
            values = {name: value for name, value in question.items() if name != "type"}
            assert " " not in json.dumps(values, separators=(",", ":"))
