"""`python -m bench.longmemeval`, on a tiny model-written file in the authors' format."""

import json
import subprocess
import sys

import pytest

from bench.longmemeval import score, select_half
from tests.harness.chat_api import chat_response, read_data
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.repository import ROOT

KILN, GLAZE = "My new kiln reaches 1280 degrees.", "I fire the blue glaze in that kiln at 1220 degrees."
QUESTION = {
    "question_id": "kiln",
    "question_type": "multi-session",
    "question": "How many degrees below the maximum of my kiln do I fire the blue glaze?",
    "question_date": "2023/05/30 (Tue) 10:00",
    "answer": 60,
    "answer_session_ids": ["answer_1", "answer_2"],
    "haystack_session_ids": ["answer_2", "other", "answer_1"],
    "haystack_dates": ["2023/05/22 (Mon) 09:00", "2023/05/21 (Sun) 09:00", "2023/05/20 (Sat) 09:00"],
    "haystack_sessions": [
        [{"role": "user", "content": GLAZE, "has_answer": True}],
        [{"role": "user", "content": "Where do swifts spend the winter?"}, {"role": "assistant", "content": " "}],
        [{"role": "user", "content": KILN, "has_answer": True}],
    ],
}


def test_one_of_two_sessions_is_not_all_the_evidence():
    scores = score(QUESTION, ["1:0", "2:0"], {1_000: KILN, 3_000: f"{KILN}\n{GLAZE}"})["scores"]
    assert [name for name in scores if scores[name]] == ["any@5", "any@10", "in 3000"]
    assert score({**QUESTION, "question_id": "kiln_abs"}, ["2:0"], {1_000: KILN})["scores"] == {}


def test_a_question_and_its_variant_without_an_answer_are_in_one_half():
    questions = [{"question_id": f"{number}{ending}"} for number in range(20) for ending in ("", "_abs")]
    dev, held = ([each["question_id"] for each in select_half(questions, half)] for half in ("dev", "held"))
    assert len(dev) + len(held) == 40
    assert 0 < len(dev) < 40
    assert {each.removesuffix("_abs") for each in dev}.isdisjoint(held)


@pytest.fixture
def command(tmp_path):
    (file := tmp_path / "questions.json").write_text(json.dumps([QUESTION]))
    half = "dev" if select_half([QUESTION], "dev") else "held"
    return [sys.executable, "-m", "bench.longmemeval", file, tmp_path / "run", "--half", half]


@pytest.mark.slow
def test_a_model_answers_from_each_context_and_judges(command):
    """The model is scripted, so this tests only the protocol."""
    with serve_api(status_response(401)) as api:
        for is_correct in (False, True):
            api.script += map(chat_response, ({"answer": "Sixty"}, {"reason": "So.", "is_correct": is_correct}))
        command += ["--answers", "--set=language_model=openai:m", f"--set=llm.base_url={api.url}"]
        output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert output.splitlines()[-2].split() == ["all", "1", "0.000", "1.000"]
    assert KILN in read_data(api.requests[0])["context"]
    assert len(api.requests) == 4


@pytest.mark.slow
def test_a_stopped_run_continues_without_adding_the_history_twice(tmp_path, command):
    result_file, results = tmp_path / "run" / "memql" / "kiln.json", []
    for _ in range(2):
        output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
        assert output.splitlines()[1].split() == ["all", "1", *["1.000"] * 6]
        results.append(json.loads(result_file.read_text()))
        result_file.unlink()
    assert results[0] == results[1]
