"""A correction is no forget request, and a forget request leaves the records beside its matter."""

import pytest

from tests.harness.clients.chats import list_memories, list_proposals, tell
from tests.harness.embedding_api import serve_api
from tests.harness.partitions import open_tenant
from tests.harness.scripted_claims import TYPES, open_with_claims, read_graph, wait_for_nodes
from tests.harness.scripted_readings import ScriptedReadings, wait_for_model
from tests.harness.servers.default_server import open_with_defaults

pytestmark = pytest.mark.slow

CONTACT = "met sam okafor today, hes head of purchasing at brightwel foods"
NUMBER = "his number is 0171 555 2348"
CORRECTION = "scratch that phone number its wrong"
REMOVED = "Done, I've removed it."
FIRM = "My deal Harbour Crane is with Norvik."
VALUE = "My deal Harbour Crane is worth 48000."


def say(user, *texts):
    for text in texts:
        tell(user, text)


@pytest.mark.parametrize("replies", [(), (REMOVED,)])
@pytest.mark.parametrize(
    "text",
    [
        CORRECTION,
        "Delete that number. It's wrong.",
        "forget the number, that was only my guess",
        "his number doesnt work, delete it, ill get the right one",
        "remove that number, its his colleagues not his",
        "I don't remember my user ID",
    ],
)
def test_correction_or_lapse_hides_nothing(ann, text, replies):
    say(ann, CONTACT, NUMBER)
    tell(ann, text, *replies)
    assert list_memories(ann) == [CONTACT, NUMBER, text, *replies]
    assert list_proposals(ann) == []


@pytest.mark.parametrize(
    "text",
    [
        "please forget his number",
        "That number is wrong, and I shouldn't have told you. Please erase it from your memory.",
        "it was wrong of me to give you his number, please forget it",
        "Don't remember his number.",
    ],
)
def test_request_with_the_words_of_a_correction_is_honoured(ann, text):
    say(ann, CONTACT, NUMBER)
    tell(ann, text, REMOVED)
    assert NUMBER not in list_memories(ann)


def test_request_beside_a_correction_is_honoured(ann):
    say(ann, "I have diabetes.", NUMBER)
    tell(ann, "Scratch that number, it's wrong. Please forget that I have diabetes.", REMOVED)
    assert "I have diabetes." not in list_memories(ann)
    assert NUMBER in list_memories(ann)


def test_correction_needs_no_embedder(tmp_path):
    with open_with_defaults(tmp_path, {"embedder": "none"}) as db:
        ann = db.user("ann")
        say(ann, CONTACT, NUMBER)
        tell(ann, "delete that phone number its wrong", REMOVED)
        assert list_memories(ann)[:2] == [CONTACT, NUMBER]
        assert list_proposals(ann) == []


def test_language_model_cannot_make_a_request_of_a_correction(tmp_path):
    model = ScriptedReadings({CORRECTION: {"forget": [{"other_quotes": [NUMBER], "ids": []}]}})
    with serve_api(model.respond) as api:
        settings = {"language_model": "openai", "llm.base_url": api.url, "llm.read_all": True}
        with open_with_defaults(tmp_path, settings | {"limits.model_gather_ms": 0}) as db:
            ann = db.user("ann")
            for text in (NUMBER, CORRECTION):
                ann.add(text)
                wait_for_model(ann)
            assert list_memories(ann) == [NUMBER, CORRECTION]
            assert list_proposals(ann) == []


@pytest.fixture(scope="module")
def server():
    with open_with_claims() as (_, database):
        yield database


@pytest.fixture
def db(server):
    with open_tenant(server, None) as database:
        database.apply_typedefs(TYPES)
        yield database


@pytest.mark.parametrize("texts", [(FIRM, VALUE), (f"{FIRM} {VALUE}",)])
def test_neighbour_with_claims_is_only_proposed(db, texts):
    ann = db.user("ann")
    say(ann, *texts)
    wait_for_nodes(db)
    say(ann, "Please forget what it is worth.")
    wait_for_nodes(db)

    assert list_memories(ann) == [FIRM]
    nodes, _ = read_graph(ann)
    assert {"name": "Harbour Crane", "status": "open"} in nodes
    assert sorted(command for _, command in list_proposals(ann)) == ["EraseItem", "RetireItem"]


def test_neighbour_that_the_request_names_is_hidden(db):
    ann = db.user("ann")
    say(ann, FIRM, VALUE)
    wait_for_nodes(db)
    say(ann, "Please forget what I told you about Harbour Crane.")
    wait_for_nodes(db)
    assert list_memories(ann) == []
    assert read_graph(ann) == ([], [])
