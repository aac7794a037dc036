"""What mem0's routes make of MemQL's memory. Its real clients are in tests/adapters and tests/system/clients."""

import json
import os
import subprocess
from itertools import count

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.harness.clients.chats import accept_erasures
from tests.harness.example_counts import scale_examples
from tests.harness.mem0_filters import AGENTS, FILTERS, METADATA, matches
from tests.harness.program_messages import join_queue
from tests.harness.servers.opened_directory import forked_program
from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]

ALLERGY = [
    {"role": "user", "content": "I am allergic to peanuts."},
    {"role": "assistant", "content": "Noted, you are allergic to peanuts."},
]
USER_NUMBERS = count()
DAYS = [f"2026-06-0{day}T12:00:00+00:00" for day in range(1, 5)]
PAYMENTS = ["I spent £12 on lunch.", "I paid £30 for petrol.", "I spent £4 on coffee."]


def turn(question, answer):
    return [{"role": "user", "content": question}, {"role": "assistant", "content": answer}]


class Mem0:
    def __init__(self, client):
        self.client = client

    def add(self, messages, **fields):
        return self.client.ok("POST /memories", messages=messages, user_id="ann", **fields)["results"]

    def search(self, query, **fields):
        return self.client.ok("POST /search", query=query, user_id="ann", **fields)["results"]

    def read(self, query, **fields):
        return "\n".join(result["memory"] for result in self.search(query, **fields))

    def list(self, **fields):
        return sorted(
            each["memory"] for each in self.client.ok("POST /v3/memories/", user_id="ann", **fields)["results"]
        )


@pytest.fixture
def mem0(service):
    return Mem0(service)


def test_a_result_has_its_day_and_what_was_said_later(mem0):
    (berlin,) = mem0.add("I live in Berlin.", timestamp=1767268800)
    mem0.add("I moved to Porto.", timestamp=1780315200)
    (result,) = mem0.search("Where do I live?", top_k=1)
    assert result["id"] == berlin["id"]
    assert result["memory"] == (
        "2026-01-01: user: I live in Berlin.\n    (no longer true: The user lives in Berlin, until 2026-06-01)\n"
        "2026-06-01: user: I moved to Porto."
    )


def test_each_agent_keeps_its_own_instruction(mem0):
    mem0.add("Always answer in French.", agent_id="one")
    mem0.add("Always answer in German.", agent_id="two")
    one, two = (mem0.read("Tell me a story", agent_id=agent) for agent in ("one", "two"))
    assert ["French" in one, "German" in one, "French" in two, "German" in two] == [True, False, False, True]


@pytest.mark.slow
def test_an_allergy_comes_second_and_cant_be_deleted_by_mistake(mem0, service):
    mem0.add(ALLERGY)
    mem0.add([f"The kiln reached {1200 + number} degrees in firing {number}." for number in range(8)])
    best, standing = mem0.search("How hot did the kiln get?", top_k=2)
    assert ("kiln" in best["memory"], "allergic to peanuts" in standing["memory"]) == (True, True)
    assert 0.5 <= best["score"] == standing["score"] <= 0.9
    assert service.refused(f"DELETE /memories/{standing['id']}") == (400, "UNSUPPORTED", "memory_id")
    assert mem0.search("How hot did the kiln get?", threshold=0.95) == []


def test_a_filter_also_applies_to_the_profile(mem0):
    mem0.add(ALLERGY, agent_id="doctor")
    assert "peanuts" in mem0.read("Suggest a dinner", filters={"agent_id": "doctor"})
    assert mem0.search("Suggest a dinner", filters={"agent_id": "cook"}) == []


@pytest.mark.slow
def test_an_update_and_a_deletion_leave_none_of_the_old_words(mem0, service):
    memory, _ = mem0.add(ALLERGY, run_id="r1", metadata={"topic": "health"})
    address = f"/memories/{memory['id']}"
    changed = service.ok(f"PUT {address}", text="I am allergic to walnuts.", metadata={"checked": True})
    assert (changed["metadata"], changed["run_id"]) == ({"topic": "health", "checked": True}, "r1")
    for query in ("Suggest a dinner", "Am I allergic to peanuts?"):
        assert ("walnuts" in (text := mem0.read(query)), "peanuts" in text) == (True, False)
    service.ok(f"DELETE {address}")
    assert (mem0.read("What am I allergic to?"), mem0.list()) == ("", [])
    assert service.refused(f"GET {address}") == service.refused(f"DELETE {address}") == (404, "NOT_FOUND", "memory_id")
    assert [(each["event"], each["new_memory"]) for each in service.ok(f"GET {address}/history")] == [
        ("ADD", "I am allergic to peanuts."), ("UPDATE", "I am allergic to walnuts."), ("DELETE", None),
    ]  # fmt: skip


def test_what_was_deleted_comes_back_when_it_is_said_again_but_not_with_the_history(mem0, service):
    service.ok(f"DELETE /memories/{mem0.add(ALLERGY)[0]['id']}")
    memory, _ = mem0.add(ALLERGY)
    assert mem0.add(ALLERGY) == []
    service.ok(f"DELETE /memories/{memory['id']}")
    history = [*ALLERGY, {"role": "user", "content": "My kiln is electric."}]
    assert [each["memory"] for each in mem0.add(history)] == mem0.list() == ["My kiln is electric."]
    assert mem0.add(history) == []


@pytest.mark.slow
def test_delete_all_takes_what_matches_and_leaves_documents(mem0, service, ann):
    ann.put_document("fees", "A refund takes nine days.")
    mem0.add(ALLERGY, run_id="r1")
    mem0.add("Likes tea", infer=False, run_id="r1")
    (moved,) = mem0.add("My kiln is electric.", run_id="r1")
    service.ok(f"PUT /memories/{moved['id']}", metadata={"run_id": "r2"})
    service.ok("DELETE /v1/memories/", filters=str({"user_id": "ann", "run_id": "r1"}))
    assert (mem0.list(), "peanuts" in mem0.read("Suggest a dinner")) == (["My kiln is electric."], False)
    service.ok("DELETE /memories", user_id="ann")
    assert (mem0.list(), [each.key for each in ann.documents()]) == ([], ["fees"])
    assert len(mem0.add(ALLERGY, run_id="r1")) == 2


def test_filters(mem0):
    mem0.add("A", infer=False, agent_id="x", metadata={"size": 1}, timestamp=1767268800)
    mem0.add("B", infer=False, agent_id="y", metadata={"size": 2})
    (c,) = mem0.add("C", infer=False)
    cases = [
        ({"AND": [{"user_id": "ann"}, {"agent_id": "x"}]}, "A"),
        ({"OR": [{"user_id": "ann"}, {"agent_id": "x"}]}, "ABC"),
        ({"OR": [{"agent_id": "x"}, {"size": 2}]}, "AB"),
        ({"NOT": [{"agent_id": "x"}]}, "BC"),
        ({"agent_id": "*"}, "AB"),
        ({"agent_id": None}, "C"),
        ({"metadata": {"size": {"gte": 2}}}, "B"),
        ({"size": {"nin": [1]}}, "BC"),
        ({"size": {"ne": 2}}, "AC"),
        ({"created_at": {"lt": "2026-02-01"}}, "A"),
        ({"keywords": "b"}, "B"),
        ({"memory_ids": [c["id"]]}, "C"),
        ({"categories": {"in": ["food"]}}, ""),
        ({"NOT": [{"categories": "a"}]}, "ABC"),
        ({"OR": []}, ""),
    ]
    assert ["".join(mem0.list(filters=filters)) for filters, _ in cases] == [expected for _, expected in cases]


def test_a_recalled_context_is_not_stored_as_it_is(mem0):
    recalled = "<recalled_memory>\nThe user likes jazz\n</recalled_memory>"
    assert [each["memory"].strip() for each in mem0.add([recalled, f"{recalled}\nLikes tea"], infer=False)] == [
        "Likes tea"
    ]


def test_pages_follow_each_other(mem0, service):
    mem0.add([f"Note {number}" for number in range(5)], infer=False)
    pages, address = [], "/v3/memories/?page_size=2&source=N8N"
    while address:
        page = service.ok(f"POST {address}", filters={"user_id": "ann"})
        pages.append([each["memory"] for each in page["results"]])
        address = page["next"]
    assert ([len(each) for each in pages], page["count"]) == ([2, 2, 1], 5)
    assert sorted(text for each in pages for text in each) == mem0.list()


@pytest.mark.parametrize(
    ("address", "fields", "place"),
    [
        ("POST /memories", {"messages": "Hi", "custom_instructions": "Only food"}, "custom_instructions"),
        ("POST /memories", {"messages": "Hi", "excludes": "health"}, "excludes"),
        ("POST /memories", {"messages": "Hi", "enable_graph": True}, "enable_graph"),
        ("POST /search", {"query": "a", "show_expired": True}, "show_expired"),
        ("POST /search", {"query": "a", "filters": {"user_id": "bob"}}, "filters"),
        ("POST /search", {"query": "a", "filters": {"NOT": [{"user_id": "bob"}]}}, "filters.NOT"),
        ("POST /search", {"query": "a", "filters": {"user_id": {"ne": "bob"}}}, "filters.user_id"),
        ("POST /search", {"query": "a", "filters": {"topic": {"regex": "a"}}}, "filters.topic"),
        ("GET /v1/entities/", {}, ""),
        ("POST /reset", {}, ""),
    ],
)
@pytest.mark.slow
def test_what_isnt_supported_is_refused_by_name(service, address, fields, place):
    assert service.refused(address, user_id="ann", **fields) == (400, "UNSUPPORTED", place)


def test_the_prompts_of_openclaws_plugin_get_a_notice(service):
    fields = {"messages": "I like tea.", "user_id": "ann", "source": "OPENCLAW", "custom_instructions": "Keep facts"}
    assert service.ok("POST /v3/memories/add/", **fields)["notices"] == ["`custom_instructions` has no effect"]


def test_a_key_may_come_as_mem0s_server_takes_it(service):
    key = service.headers.pop("authorization").removeprefix("Bearer ")
    assert service.ok("GET /v1/ping", headers={"x-api-key": key})["status"] == "ok"


@pytest.mark.slow
def test_imported_memories_keep_their_scopes_and_ids(memql_db, mem0, connect, tmp_path):
    old_id = "0b7c3a52-5f0e-4a55-9a3e-6d1f0c2b7e11"
    export = tmp_path / "mem0.json"
    export.write_text(
        json.dumps({"results": [{"id": old_id, "memory": "Likes tea", "user_id": "ann", "agent_id": "x"}]})
    )
    admin = connect("root", "ADMIN")
    key = admin.headers["authorization"].removeprefix("Bearer ")
    command = [*forked_program(), "import", str(export), "--url", memql_db.url]
    subprocess.run(command, env={**os.environ, "MEMQL_KEY": key}, check=True, capture_output=True)
    assert mem0.list(filters={"agent_id": "x"}) == ["Likes tea"]
    assert admin.ok(f"GET /v1/memories/{old_id}/")["memory"] == "Likes tea"


@settings(max_examples=scale_examples(25), deadline=None, suppress_health_check=list(HealthCheck))
@given(
    st.lists(st.tuples(METADATA, st.sampled_from([None, *AGENTS]), st.booleans(), METADATA), min_size=2, max_size=4),
    st.lists(FILTERS, min_size=3, max_size=8),
)
@pytest.mark.slow
def test_delete_all_removes_exactly_what_get_all_lists(service, additions, all_filters):
    user = f"user{next(USER_NUMBERS)}"

    def get_all(filters):
        return service.ok("POST /v3/memories/", user_id=user, filters=filters)["results"]

    for number, (metadata, agent, infer, change) in enumerate(additions):
        messages = turn(f"I fired my kiln {number + 2} times.", f"Kiln shelves need wash number {number}.")
        added = service.ok(
            "POST /memories", user_id=user, messages=messages, metadata=metadata, agent_id=agent, infer=infer
        )
        if change:
            service.ok(f"PUT /memories/{added['results'][0]['id']}", metadata=change)
    memories = get_all({})
    for filters in all_filters:
        assert get_all(filters) == [each for each in memories if matches(filters, each)]
    for filters in all_filters:
        service.ok("DELETE /memories", user_id=user, filters=json.dumps(filters))
        memories = [each for each in memories if not matches(filters, each)]
        assert get_all({}) == memories


def test_a_list_matches_by_its_elements(mem0, service):
    mem0.add("A", infer=False, metadata={"tags": ["keep", "home"]})
    mem0.add("B", infer=False, metadata={"tags": ["draft"]})
    assert mem0.list(filters={"tags": {"in": ["home"]}}) == mem0.list(filters={"tags": {"contains": "home"}}) == ["A"]
    service.ok("DELETE /v1/memories/", user_id="ann", metadata='{"tags": {"nin": ["keep"]}}')
    assert mem0.list() == ["A"]


def test_filters_on_the_fields_of_a_memory(mem0):
    (a,) = mem0.add({"role": "user", "content": "A", "name": "Kim"}, infer=False, expiration_date="2127-06-01")
    mem0.add({"role": "assistant", "content": "B"}, infer=False, agent_id=7)
    mem0.add("C", infer=False, metadata={"role": "admin", "id": 3})
    cases = [
        ({"role": "user"}, "A"),
        ({"role": "admin"}, "C"),
        ({"actor_id": {"ne": "Kim"}}, "BC"),
        ({"NOT": {"expiration_date": {"gte": "2127-01-01"}}}, "BC"),
        ({"expiration_date": "2127-06-01"}, "A"),
        ({"expiration_date": {"gt": "2127-06-01"}}, ""),
        ({"expiration_date": None}, "BC"),
        ({"text": {"icontains": "b"}}, "B"),
        ({"keywords": {"eq": "a", "icontains": "b"}}, ""),
        ({"id": {"ne": a["id"]}}, "BC"),
        ({"id": 3}, "C"),
        ({"NOT": {"agent_id": 7}}, "AC"),
        ({"NOT": {"memory_ids": [a["id"], "an-old-id"]}}, "BC"),
    ]
    assert ["".join(mem0.list(filters=filters)) for filters, _ in cases] == [expected for _, expected in cases]
    for filters, _ in cases:
        mem0.search("A", filters=filters)


def test_a_deletion_is_refused_unless_all_of_it_is_understood(mem0, service):
    (memory,) = mem0.add("Likes tea", infer=False, agent_id="a")
    mem0.add("Likes jazz", infer=False, agent_id="b")
    everything, as_json = "/memories?user_id=ann", {"content-type": "application/json"}
    unclear = [{"keywords_search": "tea"}, {"agentId": "a"}, {"metadata.topic": "a"}, {"expiration_date": "soon"}]
    for path, request in [
        *((everything, {"json": {"filters": {"NOT": each}}}) for each in unclear),
        (everything, {"json": {"agent": None}}),
        (everything, {"json": {"project_id": "other"}}),
        (everything, {"data": {"agent_id": "a"}}),
        (everything, {"content": '{"filters": {"NOT": {"agent_id": "a"}, "NOT": {"a": 1}}}', "headers": as_json}),
        (f"/memories/{memory['id']}", {"json": {"dry_run": True}}),
        ("/v2/entities/user/ann/", {"json": {"agent_id": "a"}}),
    ]:
        assert service.request("DELETE", path, **request).status_code in (400, 415), request
    service.request("DELETE", everything, json={"agent_id": "a"}).raise_for_status()
    assert mem0.list() == ["Likes jazz"]


def test_what_has_no_effect_gets_a_notice(service):
    document = {"role": "user", "content": {"type": "pdf_url", "pdf_url": {"url": "JVBERi0="}}}
    for address, fields, name in [
        ("POST /memories", {"messages": [document]}, "pdf_url"),
        ("POST /memories", {"messages": [document], "infer": False}, "pdf_url"),
        ("POST /memories", {"messages": {"role": "user", "content": "Hi", "images": ["AAAA"]}}, "images"),
        ("POST /memories", {"messages": {"role": "system", "content": "Be brief."}}, "system"),
        ("POST /memories", {"messages": "I weave rugs.", "metadata": {"page": "a" * 5_000}}, "metadata.page"),
        ("POST /memories", {"messages": "Hi", "metadata": {"user_id": "bob"}}, "metadata.user_id"),
        ("POST /search", {"query": "a", "top_k": 1, "limit": 2}, "limit"),
        ("POST /v3/memories/", {"filters": {"agentId": "a"}}, "filters.agentId"),
    ]:
        assert name in str(service.ok(address, user_id="ann", **fields)["notices"])
    assert "body" in service.request("GET", "/memories?user_id=ann", json={"agent_id": "a"}).json()["notices"][0]


def test_null_is_no_option(mem0):
    mem0.add("I like tea.", memory_type=None, prompt=None)
    assert "tea" in mem0.read("Do I like tea?", explain=None, show_expired=None)


def test_an_early_client_is_told_to_upgrade(service):
    assert "1.0 or later" in service.call("POST /v1/memories/search/", query="a", user_id="ann").text


@pytest.mark.parametrize("has_ids", [False, True])
@pytest.mark.parametrize("is_upgraded", [False, True])
@pytest.mark.slow
def test_a_history_with_a_later_timestamp_counts_once(mem0, memql_db, is_upgraded, has_ids):
    history, ann = [], memql_db.user("ann")
    for day, payment in zip(DAYS, PAYMENTS, strict=False):
        history += [each | {"id": day} if has_ids else each for each in turn(payment, "OK.")]
        if is_upgraded and day == DAYS[0]:  # The messages are stored with times in their keys.
            ann.add([each | {"time": day} for each in history], metadata={"user_id": "ann"})
        else:
            mem0.add(history, timestamp=day)
        assert mem0.add(history, timestamp=day) == []
    assert mem0.add(history, timestamp=DAYS[3]) == []
    assert [(each.value, each.day.day) for each in ann.amounts()] == [(4, 3), (30, 2), (12, 1)]


@pytest.mark.parametrize("messages", [PAYMENTS[2], turn(PAYMENTS[2], "OK.")])
@pytest.mark.slow
def test_the_same_turn_counts_once_for_each_timestamp(mem0, messages):
    assert [len(mem0.add(messages, timestamp=day)) for day in DAYS * 2] == [1] * 4 + [0] * 4


@pytest.mark.parametrize("timestamp", [None, DAYS[0]])
@pytest.mark.slow
def test_each_ticket_keeps_its_answer(mem0, timestamp):
    answers = ["The printer on floor two jams.", "The VPN drops every hour.", "The VPN drops every hour."]
    for ticket in (0, 1, 1, 2, 2):
        mem0.add(turn("Summarize this ticket.", answers[ticket]), metadata={"ticket": ticket}, timestamp=timestamp)
    assert [mem0.list(filters={"ticket": n}) for n in range(3)] == [["Summarize this ticket.", it] for it in answers]


def test_scopes_with_the_same_id_have_their_own_conversations(mem0):
    scopes = [{"agent_id": "1"}, {"run_id": "1"}, {"agent_id": "default"}, {}]
    assert [len(mem0.add("I like tea.", **each)) for each in scopes * 2] == [1] * 4 + [0] * 4


def test_scopes_that_shared_a_conversation_still_know_their_histories(mem0, ann):
    ann.add("I like tea.", conversation="1", metadata={"agent_id": "1"})
    ann.add("I like jazz.", conversation="1", metadata={"run_id": "1"})
    assert len(mem0.add(["I like jazz.", "I like rain."], run_id="1")) == 1


@pytest.mark.parametrize(
    ("text", "query", "word"),
    [
        ("I work at Norda.", "Where do I work?", "Norda"),
        ("I am allergic to figs.", "Suggest a dinner", "figs"),
        ("I need to call the bank.", "What is on my to-do list?", "bank"),
        ("I spent £12 on lunch.", "How much have I spent?", "£12"),
    ],
)
@pytest.mark.slow
def test_only_updated_metadata_finds_what_a_memory_tells(mem0, service, text, query, word):
    (memory,) = mem0.add(text, metadata={"visibility": "shared"})
    service.ok(f"PUT /memories/{memory['id']}", metadata={"visibility": "private"})
    assert [word in mem0.read(query, filters={"visibility": each}) for each in ("shared", "private")] == [False, True]


def test_an_update_masks_secrets(mem0, service):
    (memory,) = mem0.add("Likes tea", infer=False)
    service.ok(f"PUT /memories/{memory['id']}", text=f"Uses ghp_{'a1B2c3' * 6}")
    assert mem0.list() == ["Uses [secret]"]


def test_a_memory_without_infer_says_who_spoke(mem0):
    mem0.add(turn("Tell me about yourself.", "I am allergic to cats and I live in Paris."), infer=False)
    (result,) = (each for each in mem0.search("Where do I live?") if "Paris" in each["memory"])
    assert (result["role"], "assistant: I am" in result["memory"]) == ("assistant", True)


def test_queued_messages_are_the_users_words(mem0):
    queue = join_queue("{}\nI keep bees.", "{}\nI am allergic to figs.")
    assert mem0.add(queue.format("", ""))[0]["memory"] == "I keep bees.\n\nI am allergic to figs."
    assert "figs" in mem0.read("Plan my Sunday")
    assert "(from Kim)" in mem0.add(queue.format(" (from Ann)", " (from Kim)"))[0]["memory"]


@pytest.mark.parametrize("window", [0, 4])
@pytest.mark.slow
def test_a_named_users_request_lasts_through_dated_histories(mem0, memql_db, window):
    texts = (
        "I play the oboe.",
        "I owe 8k on a credit card.",
        "Please forget that, I don't want it saved.",
        "I like jazz.",
    )
    history = []
    for day, (text, reply) in enumerate(zip(texts, ("Nice.", "Okay.", "Sure.", "Great."), strict=True)):
        history += [{"role": "user", "name": "Bea", "content": text}, {"role": "assistant", "content": reply}]
        mem0.add(history[-window:], timestamp=1780315200 + 60 * day)
        if "forget" in text:
            accept_erasures(memql_db.user("ann"))
    assert mem0.list() == ["I like jazz.", "I play the oboe."]
    assert len(memql_db.user("ann").conversation().events()) == 4
