"""The messages of a long backlog are found by their words. An embedding API that fails keeps them waiting."""

import json
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from engine.memory.lifecycle.early_messages import MIN_BACKLOG
from tests.harness.embedding_api import WIDTH, serve_api, status_response, valid_response
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow

ROUTINE = [f"Pallet {number} has left the yard on time." for number in range(MIN_BACKLOG)]
REPORTS = [f"Crate {number} is in the old shed." for number in range(400)]
GATE = "The code of the north gate is kept by Wendeline."
SECRET = "I was diagnosed with lupus last spring."
MEMORIES = "MATCH (m:Memory) RETURN m.text AS text"
CONTEXT = "query($text: String!) { promptContext(input: {text: $text}) { text } }"


@contextmanager
def serve_failing_embedder():
    """Provide the settings for an API that fails, and an event that lets it recover."""
    has_recovered = threading.Event()

    def respond(handler):
        (valid_response if has_recovered.is_set() else status_response(503))(handler)

    with serve_api(respond) as api:
        settings = {"embedder": "openai", "embedding.base_url": api.url, "embedding.dimensions": WIDTH}
        yield settings | {"fact_extractor": "rules", "limits.recent_memory_wait_ms": 0}, has_recovered


@pytest.fixture
def stalled():
    with serve_failing_embedder() as (settings, has_recovered), open_with_defaults(settings=settings) as db:
        yield db, has_recovered


def read_context(user, text):
    return user.graphql(CONTEXT, {"text": text})["promptContext"]["text"]


def add_routine(user):
    """Add a long backlog with `GATE` at its end, and wait until that is found."""
    user.add([*ROUTINE, GATE], conversation="yard")
    wait_until(lambda: GATE in read_context(user, "Who keeps the code of the north gate?"))


def test_a_waiting_message_is_found_by_its_owner_alone_and_later_only_once(stalled):
    db, has_recovered = stalled
    ann = db.user("ann")

    add_routine(ann)

    hits = ann.graphql('{ search(input: {text: "north gate"}) { edges { node { kind } } } }')["search"]["edges"]
    assert hits == [{"node": {"kind": "Event"}}]
    assert "Wendeline" not in read_context(db.user("bob"), "Who keeps the code of the north gate?")

    has_recovered.set()
    wait_until(lambda: ann.graphql("{ memories { totalCount } }")["memories"]["totalCount"] > len(ROUTINE))
    assert read_context(ann, "Who keeps the code of the north gate?").count(GATE) == 1


@pytest.mark.parametrize("conversation", ["doctor", "other"])
def test_nothing_before_a_waiting_forget_request_is_found(stalled, conversation):
    ann = stalled[0].user("ann")
    ann.add([("user", SECRET), ("assistant", "I am sorry to hear about the lupus.")], conversation="doctor")
    add_routine(ann)
    assert "lupus" in read_context(ann, "diagnosed with lupus")

    ann.add("Please forget what I told you about my health.", conversation=conversation)

    assert "lupus" not in read_context(ann, "diagnosed with lupus")
    ann.add("The south gate is painted green.", conversation="gates")
    wait_until(lambda: "painted green" in read_context(ann, "How is the south gate painted?"))
    assert "lupus" not in read_context(ann, "diagnosed with lupus")


def test_no_older_memory_is_in_a_prompt_until_a_waiting_forget_request_was_compared_with_it():
    with serve_failing_embedder() as (settings, has_recovered), open_with_defaults(settings=settings) as db:
        ann = db.user("ann")
        has_recovered.set()
        ann.add(SECRET, conversation="doctor")
        assert len(ann.query(MEMORIES)) == 1

        has_recovered.clear()
        ann.add(ROUTINE, conversation="yard")
        assert "lupus" in read_context(ann, "diagnosed with lupus")
        ann.add("Please forget what I told you about my lupus.", conversation="other")

        assert "lupus" not in read_context(ann, "diagnosed with lupus")


def follow_backlog(user, count):
    """Yield now and then until a user has so many memories. Consolidation gives way to contexts without a pause."""
    while user.graphql("{ memories { totalCount } }")["memories"]["totalCount"] < count:
        yield
        time.sleep(0.3)


def test_a_forget_request_behind_an_import_keeps_only_its_matter_out_of_prompts():
    with open_with_defaults(settings={"limits.recent_memory_wait_ms": 0}) as db:
        ann = db.user("ann")
        ann.add(SECRET, conversation="doctor")
        ann.add("My bicycle is yellow.", conversation="bicycle")
        assert len(ann.query(MEMORIES)) == 2

        ann.add(REPORTS, conversation="yard")
        ann.add("Please forget what I told you about my lupus.", conversation="other")

        has_bicycle = False
        for _ in follow_backlog(ann, len(REPORTS)):
            assert "lupus" not in read_context(ann, "diagnosed with lupus")
            has_bicycle |= "yellow" in read_context(ann, "What colour is my bicycle?")
        assert has_bicycle


def test_no_prompt_ever_has_what_an_import_tells_at_its_start_and_takes_back_in_its_middle():
    messages = [SECRET, *REPORTS[:300], "Please forget what I told you about my lupus.", *REPORTS[300:]]
    with open_with_defaults(settings={"limits.recent_memory_wait_ms": 0}) as db:
        ann = db.user("ann")
        ann.add(messages, conversation="everything")

        for _ in follow_backlog(ann, len(REPORTS)):
            assert "lupus" not in read_context(ann, "diagnosed with lupus")


def test_after_a_kill_the_backlog_is_screened_again_and_nothing_is_lost(tmp_path):
    with serve_failing_embedder() as (settings, has_recovered):
        with open_with_defaults(tmp_path, settings) as db:
            db.user("ann").add([SECRET, "Please forget what I told you about my lupus."], conversation="doctor")
            db.user("ann").add([*ROUTINE, GATE], conversation="yard")
            os.kill(json.loads((tmp_path / "lock").read_text())["pid"], signal.SIGKILL)

        with open_with_defaults(tmp_path, settings) as db:
            ann = db.user("ann")
            wait_until(lambda: GATE in read_context(ann, "Who keeps the code of the north gate?"))
            assert "lupus" not in read_context(ann, "diagnosed with lupus")

            has_recovered.set()
            wait_until(lambda: {row["text"] for row in ann.query(MEMORIES)} == {*ROUTINE, GATE})
            assert "lupus" not in read_context(ann, "diagnosed with lupus")


def test_a_request_that_was_found_before_a_kill_counts_before_the_backlog_is_screened_again(tmp_path):
    with serve_failing_embedder() as (settings, has_recovered):
        with open_with_defaults(tmp_path, settings) as db:
            ann = db.user("ann")
            has_recovered.set()
            ann.add(SECRET, conversation="doctor")
            assert len(ann.query(MEMORIES)) == 1

            has_recovered.clear()
            ann.add(REPORTS * 5, conversation="shed")
            ann.add("Please forget what I told you about my lupus.", conversation="other")
            add_routine(ann)
            os.kill(json.loads((tmp_path / "lock").read_text())["pid"], signal.SIGKILL)

        with open_with_defaults(tmp_path, settings) as db:
            assert "lupus" not in read_context(db.user("ann"), "diagnosed with lupus")


def test_what_is_kept_out_of_memory_or_forgotten_is_not_found_nor_its_echo(stalled):
    ann = stalled[0].user("ann")
    ann.add({"role": "user", "content": "My locker is in Ulverston.", "consolidate": False}, conversation="locker")
    added = ann.add([("user", SECRET), ("assistant", "I am sorry to hear about the lupus.")], conversation="doctor")
    add_routine(ann)

    ann.graphql(
        "mutation($id: ID!) { forgetItem(input: {id: $id, echoes: false}) { __typename } }", {"id": added.ids[0]}
    )

    assert "Ulverston" not in read_context(ann, "Where is my locker? Ulverston?")
    assert "lupus" not in read_context(ann, "diagnosed with lupus")
    assert GATE in read_context(ann, "Who keeps the code of the north gate?")


def test_no_waiting_message_is_found_while_a_label_is_withheld(stalled):
    db, _ = stalled
    ann = db.user("ann")
    add_routine(ann)

    db.graphql('mutation { configureTenant(input: {withheldLabels: ["health"]}) { __typename } }')

    assert GATE not in read_context(ann, "Who keeps the code of the north gate?")


def test_an_erased_waiting_message_is_neither_found_nor_remembered(stalled):
    db, has_recovered = stalled
    ann = db.user("ann")
    (secret,) = ann.add(SECRET, conversation="doctor").ids
    add_routine(ann)
    assert "lupus" in read_context(ann, "diagnosed with lupus")

    with ThreadPoolExecutor() as pool:
        erasure = pool.submit(ann.erase, secret)
        has_recovered.set()
        erasure.result()

    assert "lupus" not in read_context(ann, "diagnosed with lupus")
    wait_until(lambda: ann.graphql("{ memories { totalCount } }")["memories"]["totalCount"] == len(ROUTINE) + 1)
    assert "lupus" not in read_context(ann, "diagnosed with lupus")
