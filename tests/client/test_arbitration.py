"""Arbitration as a client sees it. The model is scripted, so these tests are about the protocol."""

import threading

import pytest

import memql
from tests.harness.chat_api import chat_response, fact, read_data
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.waiting import MAX_SECONDS, wait_until

OLD, NEW = "The roof is tin.", "The roof is slate."


def judge(*verdicts):
    """Return a responder whose verdicts are given as the old text, the verdict, the new text and the quotation."""

    def respond(handler):
        numbers = {
            text: hit["number"]
            for hit in read_data(handler.recorded_request).get("hits", ())
            for text in (OLD, NEW)
            if text in hit["text"]
        }
        entries = [
            {"old": numbers.get(old, 9), "verdict": verdict, "new": numbers.get(new, 9), "quote": quote}
            for old, verdict, new, quote in verdicts
        ]
        chat_response({"verdicts": entries})(handler)

    return respond


@pytest.fixture(scope="module")
def model_server():
    with serve_api(judge()) as api:
        settings = {
            "language_model": "openai",
            "fact_extractor": "auto",
            "llm.base_url": api.url,
            "llm.attempts": 1,
            "limits.model_gather_ms": 0,
            "llm.search_seconds": 8,
        }
        with memql.open(settings=SETTINGS | settings, program=forked_program()) as db:
            db.user("ann").remember(OLD)
            db.user("ann").remember(NEW)
            yield db, api


@pytest.mark.slow
def test_replaced_hit_is_left_out_and_stays_stored(model_server):
    db, api = model_server
    ann, api.default = db.user("ann"), judge((OLD, "replaces", NEW, NEW))
    hits, context = ann.search("roof", arbitrate=True), ann.context("roof", arbitrate=True)
    assert [hit.text for hit in hits] == [NEW]
    assert "replaces it" in hits.notices[-1]
    assert (NEW in context.text, OLD in context.text) == (True, False)
    assert OLD in ann.context("roof").text

    old = next(hit.id for hit in ann.search("roof") if hit.text == OLD)
    assert ann.context("roof", arbitrate=True, expected=old).expected[0].step == "arbitration"


@pytest.mark.parametrize(
    ("responder", "count"),
    [
        (status_response(500), 2),
        (chat_response("Roofs!"), 2),
        (judge((OLD, "replaces", NEW, "It is straw."), (OLD, "same_as", OLD, OLD), (OLD, "replaces", "", NEW)), 2),
        (judge((OLD, "same_as", NEW, NEW), (NEW, "same_as", OLD, OLD)), 1),
    ],
)
def test_search_answers_whatever_the_model_does(model_server, responder, count):
    db, api = model_server
    api.default = responder
    assert len(db.user("ann").search("roof", arbitrate=True)) == count


@pytest.mark.slow
def test_search_does_not_wait_for_a_late_model(model_server):
    db, api = model_server
    has_answer = threading.Event()
    api.default = lambda handler: has_answer.wait(MAX_SECONDS) and judge()(handler)
    hits = db.user("ann").search("roof", arbitrate=True)
    has_answer.set()
    assert (len(hits), "llm.search_seconds" in hits.notices[-1]) == (2, True)


def test_shared_hits_are_not_sent(model_server):
    db, api = model_server
    db.user("bob").accept(db.user("ann").share("bob", kinds=["Memory"]).id)
    api.requests.clear()
    assert len(db.user("bob").search("roof", arbitrate=True)) == 2
    assert not api.requests


@pytest.mark.slow
def test_user_reads_accepts_and_undoes_what_the_model_wrote(model_server):
    db, api = model_server
    ada, texts = db.user("ada", name="Ada"), ["I live in Porto.", "I left Porto.", "My friend Bo lives in Graz."]
    verdict = {"quote": texts[1], "event": 2, "verdict": "ends", "old": "n1", "reason": "She left."}
    goal = {"quote": texts[1], "event": 2, "id": "t1", "sort": "goal", "assignee": "team", "title": "Move"}
    facts = [
        fact(texts[0], id="n1"),
        fact(texts[2], subject="Bo", object="Graz", text="Bo lives in Graz."),
    ]
    passages = [{"quote": texts[2], "event": 3, "source": "fiction"}]
    api.default = chat_response({"passages": passages, "facts": facts, "verdicts": [verdict], "plans": [goal]})
    ada.add([("user", text) for text in texts])
    query = "{ proposals { nodes { id category text command input provenance { position reason } } } }"
    wait_until(lambda: len(ada.graphql(query)["proposals"]["nodes"]) == 3)
    proposals = {each["category"]: each for each in ada.graphql(query)["proposals"]["nodes"]}
    provenance = proposals["verdict"]["provenance"]
    assert (provenance["reason"], ada.facts()) == ("She left.", [])
    ada.graphql(
        "mutation ($at: Position) { undo(input: {position: $at}) { __typename } }", {"at": provenance["position"]}
    )
    ada.graphql(
        "mutation ($id: ID) { acceptProposal(input: {id: $id}) { __typename } }",
        {"id": proposals["doubtful_fact"]["id"]},
    )
    assert {each.text for each in ada.facts()} == {"Ada lives in Porto.", "Bo lives in Graz."}


def test_server_without_a_model_says_so(ann):
    ann.remember(OLD)
    assert "no language model" in ann.search("roof", arbitrate=True).notices[-1]
