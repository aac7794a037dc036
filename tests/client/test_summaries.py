"""Summaries through a real server, and `memql.open` with a language model. The model is a local imitation."""

import json
import os
import signal
import subprocess
import threading

import pytest

import memql
from memql.client import UnavailableError
from tests.harness.chat_api import read_data
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.files import find_in_files
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.summarized_chat import SUMMARY, TALK, open_with_model, respond
from tests.harness.waiting import MAX_SECONDS, wait_until

MESSAGES = [{"role": "user", "content": text, "time": "2026-03-14T12:00:00Z"} for text in TALK]
METHODS = "MATCH (i:Insight {category: 'conversation'}) RETURN i.method AS method"


@pytest.mark.slow
def test_summary_is_found_on_request_and_changes_no_context_or_default_search(memql_db, ann):
    def ask():
        return ann.context("Which job queue?").text, [hit.id for hit in ann.search("Redis queue")]

    ann.add(MESSAGES, conversation="queue")
    before = ask()
    memql_db.graphql("mutation { updateInsights(input: {}) { __typename } }")
    assert ask() == before
    (hit,) = ann.search("Redis", kinds=["Insight"], where={"conversation": "queue", "category": "conversation"})
    assert TALK[4] in [event.text for event in hit.sources]
    rows = ann.query(
        "MATCH (i:Insight {category: 'conversation'}) WHERE i.stream.external_key = 'queue' RETURN i.id AS id"
    )
    assert [row["id"] for row in rows] == [hit.id]
    memql_db.user("bob").accept(ann.share("bob", conversation="queue", sources=True).id)
    assert not memql_db.user("bob").query(METHODS)


@pytest.mark.slow
def test_nothing_waits_for_the_model_and_a_killed_server_finishes_its_summary(tmp_path):
    is_killed = threading.Event()
    with serve_api(lambda handler: is_killed.wait(MAX_SECONDS)) as api:
        with open_with_model(tmp_path, api, theme_quiet_ms=0) as db:
            db.user("ann").add(MESSAGES)
            wait_until(lambda: any("messages" in read_data(request) for request in api.requests))
            db.user("ann").add("My kiln is blue.", conversation="kiln")
            assert "My kiln is blue." in db.user("ann").context("Is my kiln blue?").text
            os.kill(json.loads((tmp_path / "lock").read_text())["pid"], signal.SIGKILL)
            is_killed.set()
        api.default = respond
        with open_with_model(tmp_path, api, theme_quiet_ms=0) as db:
            wait_until(lambda: [row["method"] for row in db.query(METHODS)] == ["model_summary"])
            ann = db.user("ann")
            ann.erase(ann.memories()[5].sources[0].id)
        assert {request.body["model"] for request in api.requests} == {"tiny:1b"}
    assert not find_in_files(tmp_path, SUMMARY["summary"])


@pytest.mark.slow
def test_update_says_what_remains_and_goes_on_until_all_is_written(tmp_path):
    def fail_summaries(handler):
        (status_response(503) if "messages" in read_data(handler.recorded_request) else respond)(handler)

    def update():
        command = [*forked_program(), "insights", "update", "--data", str(tmp_path)]
        return subprocess.run(command, capture_output=True, text=True, check=True).stderr

    with serve_api(fail_summaries) as api, open_with_model(tmp_path, api, theme_memories=999) as db:
        for number in range(22):  # More than the calls of one segment.
            db.user("ann").add(MESSAGES, conversation=str(number))
        assert "remain to be written: 22 (" in update()
        api.default = respond
        assert "remain" not in update()
        assert [row["method"] for row in db.query(METHODS)] == ["model_summary"] * 22


@pytest.mark.slow
def test_messages_that_follow_a_call_are_read_together(tmp_path):
    with serve_api(respond) as api, open_with_model(tmp_path, api, model_gather_ms=5_000) as db:
        ann = db.user("ann")
        for text in TALK:
            ann.add(text)
            ann.memories()
        wait_until(lambda: any("quinces" in str(request.body) for request in api.requests))
        assert len(api.requests) <= 2


def test_model_as_fact_extractor_is_refused():
    with pytest.raises(UnavailableError, match="only `language_model` turns a language model on"):
        memql.open(settings=SETTINGS | {"fact_extractor": "openai"}, program=forked_program())


def test_unknown_provider_is_refused():
    with pytest.raises(UnavailableError, match="openai, gemini, ollama"):
        memql.open(language_model="gpt-4.1", settings=SETTINGS, program=forked_program())
