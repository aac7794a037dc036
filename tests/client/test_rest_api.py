"""The REST API, as curl would use it."""

import base64

import httpx
import pytest

from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.rest_clients import RestClient, connect, create_key, service
from tests.harness.waiting import MAX_SECONDS

__all__ = ["connect", "service"]

CHAT = [{"role": "system", "content": "Be kind."}, {"role": "user", "content": "I am allergic to peanuts."}]


def test_a_turn_is_recorded_and_answered_from_a_context(service, ann):
    added = service.ok("POST /api/messages", user="ann", name="Ann", messages=CHAT, conversation="c1")
    assert (len(added["ids"]), added["known_count"], added["system_count"]) == (1, 0, 1)
    assert ann.add(CHAT, conversation="c1").known_count == 1
    assert service.ok("GET /api/profile", user="ann")["facts"][0]["text"] == "Ann is allergic to peanuts"

    context = service.ok("POST /api/context", user="ann", question="What should I cook?")
    assert context["text"] == ann.context("What should I cook?").text
    answer = {"text": "Risotto [P1].", "question": "What should I cook?", "given_items": context["given_items"]}
    answer_id = service.ok("POST /api/answers", user="ann", **answer)["id"]
    (recorded,) = ann.answers()
    assert (recorded.id, recorded.sources[0].item.text) == (answer_id, "Ann is allergic to peanuts")


def test_a_memory_is_stored_found_and_forgotten(service, ann):
    memory = service.ok("POST /api/memories", user="ann", text="Prefers aisle seats", key="seat", metadata={"trip": 1})
    assert ann.history(memory["id"])[0].actor == "ann"
    (hit,) = service.ok("POST /api/search", user="ann", text="seat", where={"metadata.trip": 1})["hits"]
    assert hit["item"] == memory
    assert service.ok("POST /api/search", user="ann", text="seat", where={"conversation": "none"})["hits"] == []
    assert service.ok("POST /api/forget", user="ann", key="seat") == {"forgotten": True}
    assert service.refused("POST /api/forget", user="ann", id=memory["id"])[:2] == (409, "RETIRED")


def test_memories_are_listed_corrected_and_pinned(service):
    notes = [service.ok("POST /api/memories", user="ann", text=text, pinned=True) for text in ("Desk 9", "Gate 4")]
    first = service.ok("GET /api/memories", user="ann", limit=1)
    second = service.ok("GET /api/memories", user="ann", limit=1, after=first["next"])
    assert (second["items"] + first["items"], second["next"]) == (notes, None)
    assert service.ok("GET /api/memories", user="ann", kind="statement")["items"] == []
    corrected = service.ok("POST /api/update", user="ann", id=notes[0]["id"], text="Desk 10")
    assert service.refused("POST /api/update", user="ann", id=notes[0]["id"])[:2] == (400, "MISSING")
    service.ok("POST /api/unpin", user="ann", id=notes[1]["id"])
    assert service.ok("GET /api/pinned", user="ann")["items"] == [corrected]


def test_a_change_is_listed_and_undone(service):
    ids = service.ok("POST /api/messages", user="ann", messages="I live in Porto.")["ids"]
    (change,) = service.ok("POST /api/changes", user="ann", ids=ids, limit=500)["changes"]
    assert service.ok("GET /api/memories", user="ann", kind="fact")["items"] == [change["item"]]
    assert service.ok("POST /api/undo", user="ann", id=change["id"]) == {"undone": True}
    assert service.ok("GET /api/memories", user="ann", kind="fact")["items"] == []


def test_tasks_have_the_users_days(service):
    message = {"role": "user", "content": "I have to call the dentist tomorrow.", "time": "2026-05-05T03:00:00Z"}
    service.ok("POST /api/messages", user=42, messages=[message, "I need to buy milk."], time_zone="America/Chicago")
    result = service.ok("GET /api/tasks", user="42", limit=1)
    assert ([task["title"] for task in result["tasks"]], result["has_more"]) == (["Call the dentist"], True)
    assert result["tasks"][0]["due_at"].startswith(("2026-05-05T", "2026-05-06T04:59"))
    assert service.ok("GET /api/tasks", user="42", status="done")["tasks"] == []


def test_a_document_of_the_organization_needs_no_user(service):
    file = {"name": "fees.md", "base64": base64.b64encode(b"# Fees\n\nA refund takes nine days.").decode()}
    assert service.ok("PUT /api/documents", key="fees", file=file, domain="organization")["added"] == 1
    assert "nine days" in service.ok("POST /api/context", user="zoë/ü", question="How long does a refund take?")["text"]
    assert service.refused("PUT /api/documents", key="fees", text="Free") == (400, "USER_REQUIRED", "user")

    assert service.ok("PUT /api/documents", key="fees", domain="organization", always=True)["kept"] == 1
    assert "nine days" in service.ok("POST /api/context", user="bob", question="Hello!")["text"]
    (omitted,) = service.ok("POST /api/context", user="bob", question="Hello!", max_tokens=1)["omitted_always"]
    assert (omitted["kind"], omitted["name"], omitted["omitted_count"]) == ("document", "fees", 1)


def test_a_query_reads_one_user_unless_it_asks_for_all(connect, memql_db):
    admin, query = connect("root", "ADMIN"), "MATCH (m:Memory) WHERE m.text <> $other RETURN m.text AS text"
    for user in ("ann", "bob"):
        admin.ok("POST /api/memories", user=user, text=f"A note of {user}")
    options = {"query": query, "parameters": {"other": ""}}
    assert admin.ok("POST /api/query", user="bob", **options)["rows"] == [{"text": "A note of bob"}]
    assert len(admin.ok("POST /api/query", all_users=True, **options)["rows"]) == 2
    assert admin.ok("POST /api/erase", user="bob")["count"] == 1
    assert admin.ok("POST /api/query", all_users=True, **options)["rows"] == [{"text": "A note of ann"}]


@pytest.mark.slow
def test_a_read_includes_the_last_messages_even_on_a_server_that_has_just_started():
    with open_with_defaults(settings={"limits.recent_memory_wait_ms": 0}) as db:
        headers = {"authorization": f"Bearer {create_key(db, 'ann', 'USER')}"}
        with RestClient(base_url=db.url, headers=headers, trust_env=False, timeout=120) as client:
            client.ok("POST /api/messages", messages=CHAT)
            assert "allergic to peanuts" in client.ok("POST /api/context", question="What can I eat?")["text"]
            assert len(client.ok("POST /api/search", text="peanuts", wait_for_memories=False)["hits"]) == 1


def test_a_users_own_key_needs_no_name(connect, ann):
    connect("ann", "USER").ok("POST /api/memories", text="Likes tea")
    assert [memory.text for memory in ann.memories()] == ["Likes tea"]


@pytest.mark.parametrize(
    ("address", "fields", "error"),
    [
        ("POST /api/context", {}, (400, "INVALID_VALUE", "question")),
        ("POST /api/context", {"question": "a", "maxTokens": 9}, (400, "UNSUPPORTED", "maxTokens")),
        ("POST /api/context", {"question": "a", "now": "2026-05-02T09:00"}, (400, "INVALID_VALUE", "now")),
        ("POST /api/context", {"question": "a" * 100_001}, (400, "LIMIT_EXCEEDED", "question")),
        ("POST /api/search", {"text": "a", "where": {"and": 1}}, (400, "INVALID_VALUE", "where")),
        ("POST /api/messages", {"messages": [{"content": "Hi"}]}, (400, "INVALID_VALUE", "messages")),
        ("POST /api/messages", {"messages": "Hi", "time_zone": "Mars"}, (400, "INVALID_VALUE", "time_zone")),
        ("POST /api/messages?user=bob", {"messages": "Hi"}, (400, "INVALID_VALUE", "user")),
        ("POST /api/forget", {}, (400, "INVALID_VALUE", "id")),
        ("GET /api/context", {}, (405, "NOT_HERE", "")),
        ("GET /api/nothing", {}, (404, "NOT_HERE", "")),
    ],
)
@pytest.mark.slow
def test_an_error_has_its_code_and_place(service, address, fields, error):
    assert service.refused(address, user="ann", **fields) == error


def test_a_body_must_be_a_json_object(service):
    def post(content, content_type="application/json"):
        response = service.post("/api/messages", content=content, headers={"content-type": content_type})
        return response.status_code, response.json()["errors"][0]["extensions"]["code"]

    assert post('{"user": "ann", "messages": "Hi"}', "text/plain") == (415, "UNSUPPORTED_TYPE")
    assert post('{"user": "ann",}') == (400, "INVALID_JSON")
    assert post("[]") == (400, "BAD_REQUEST")
    assert post('{"user": "ann", "messages": ' + "[" * 900 + "]" * 900 + "}") == (400, "INVALID_VALUE")


def test_the_description_needs_no_key_and_has_only_the_own_routes(memql_db):
    paths = httpx.get(f"{memql_db.url}/openapi.json", trust_env=False, timeout=MAX_SECONDS).json()["paths"]
    assert [operation["operationId"] for each in paths.values() for operation in each.values()] == [
        "add_messages", "get_context", "get_recap", "get_lessons", "record_answer", "search", "remember",
        "list_memories", "update", "pin", "unpin", "list_pinned", "list_changes", "undo", "get_profile", "list_tasks",
        "forget", "erase_user", "put_document", "query",
    ]  # fmt: skip


def test_another_persons_task_names_its_speaker(service, ann):
    ann.add(
        ["I need to buy a crate.", {"role": "user", "name": "Bob", "content": "I need to see my probation officer."}]
    )
    tasks = {each["title"]: each["speaker"] for each in service.ok("GET /api/tasks", user="ann")["tasks"]}
    assert tasks == {"Buy a crate": None, "See my probation officer": "Bob"}
