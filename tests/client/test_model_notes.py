"""A language model's notes as a client sees them. The model is scripted, so this is about the protocol."""

from tests.harness.chat_api import chat_response, read_data
from tests.harness.embedding_api import serve_api
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

SENTENCE, REQUEST = "The landlord finally put in an induction hob.", "Will my copper pans work?"
NOTE = {
    "quote": SENTENCE, "event": 1, "implies": "only magnetic pans work", "ends": "using copper pans",
    "matters_when": "choosing pans",
}  # fmt: skip


def respond(handler):
    has_sentence = SENTENCE in [each["text"] for each in read_data(handler.recorded_request).get("events", ())]
    chat_response({"facts": [], "notes": [NOTE] if has_sentence else []})(handler)


def test_note_brings_its_sentence_and_is_never_shown(tmp_path):
    with serve_api(respond) as api:
        settings = {"fact_extractor": "openai", "llm.base_url": api.url, "limits.model_gather_ms": 0}
        with open_with_defaults(tmp_path, settings) as db:
            ann, bo = db.user("ann"), db.user("bo")
            for user in (ann, bo):
                user.add([{"role": "user", "content": SENTENCE}])
                wait_until(lambda user=user: list(user.query("MATCH (n:ModelReading) RETURN n.id")))
            (row,) = bo.query("MATCH (n:ModelReading) RETURN n.id AS id")
            bo.graphql("mutation ($id: ID!) { forgetItem(input: {id: $id}) { __typename } }", {"id": row["id"]})
            assert SENTENCE in ann.context(REQUEST).text
            assert SENTENCE not in bo.context(REQUEST).text
            shown = [ann.context(REQUEST).text, ann.profile(), *(hit.text for hit in ann.search("magnetic pans"))]
            assert "magnetic" not in str(shown)
