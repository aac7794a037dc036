"""Every route of the REST API and of mem0 keeps users apart, and reader keys from writing."""

import httpx
import pytest

from server.http.rest import api
from server.http.rest.mem0 import handlers
from server.http.rest.mem0.memories import format_id
from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]

SECRET = "quokka"
ROUTES = [*api.routes.entries, *handlers.routes.entries]
READING = {"get_context", "search", "get_profile", "list_tasks", "query", "ping", "get_all", "get", "history"}
READING |= {"list_memories", "list_pinned", "list_changes", "get_recap", "get_lessons"}
BY_ID = {"get", "history", "update", "delete", "batch_update", "batch_delete", "pin", "unpin", "undo"}
EVENT_IDS = {}
"""The message of each memory that `find_memory_id` has returned."""


def add_secret(user):
    """Give the user a memory, a task, calls and a lesson with the secret."""
    messages = [{"role": "user", "content": f"I am allergic to {SECRET} fur. I have to wash the {SECRET} on Friday."}]
    for soap, result in (("lye", "Error: no such soap"), (SECRET, "washed")):
        call = {"type": "tool_use", "id": soap, "name": "wash", "input": {"tub": "T-12", "soap": soap}}
        messages.append({"role": "assistant", "content": [call]})
        messages.append({"role": "tool", "tool_call_id": soap, "content": result})
    user.add(messages)


def find_memory_id(user):
    memory = next(each for each in user.memories() if SECRET in each.text)
    EVENT_IDS[memory.id] = memory.key
    return format_id(memory.id, user.id)


def create_request(route, user, memory_id):
    """Return the address and the fields of a request that is valid for the user and their memory."""
    item_id, question = memory_id.partition(".")[0], "What am I allergic to?"
    own = {
        "add_messages": {"messages": "I like tea."}, "get_context": {"question": question},
        "record_answer": {"text": "Yes [1]", "given_items": [{"id": item_id, "version": 1, "label": "1"}]},
        "search": {"text": question}, "remember": {"text": "Likes tea"}, "get_profile": {}, "list_tasks": {},
        "forget": {"id": item_id}, "erase_user": {}, "put_document": {"key": "notes", "text": "Tea is hot."},
        "query": {"query": "MATCH (m:Memory) RETURN m.text AS text"},
        "list_memories": {}, "update": {"id": item_id, "text": "Likes tea"}, "pin": {"id": item_id},
        "unpin": {"id": item_id}, "list_pinned": {}, "list_changes": {"ids": [EVENT_IDS.get(item_id, "evt_none")]},
        "get_recap": {},
        "get_lessons": {"tool": "wash", "arguments": {"soap": "lye"}, "result": "Error: no such soap"},
        "undo": {"id": f"{EVENT_IDS.get(item_id)}.forgotten.{item_id}"},
    }  # fmt: skip
    named = {"user_id": user} if user is not None else {}
    foreign = {
        "ping": {}, "add": {"messages": "I like tea.", **named}, "search": {"query": question, "filters": named},
        "get_all": named, "get": {}, "history": {}, "update": {"text": "Likes tea"}, "delete": {}, "delete_all": named,
        "batch_update": {"memories": [{"memory_id": memory_id, "text": "Likes tea"}]},
        "batch_delete": {"memories": [{"memory_id": memory_id}]}, "delete_user": {},
    }  # fmt: skip
    name, is_own = route.handler.__name__, route.path.startswith("/api/")
    fields = own[name] | ({"user": user} if user is not None else {}) if is_own else foreign[name]
    return f"{route.method} {route.path.format(memory_id=memory_id, user_id=user or '')}", fields


def call(client, route, user, memory_id, **headers):
    address, fields = create_request(route, user, memory_id)
    return client.call(address, headers=headers, **fields)


def read_all(user):
    return [(item.id, item.version) for item in (*user.memories(), *user.facts(), *user.conversation().events())]


@pytest.fixture
def ann(memql_db):
    user = memql_db.user("ann")
    add_secret(user)
    return user


@pytest.fixture
def memory_id(ann):
    return find_memory_id(ann)


@pytest.mark.slow
def test_the_requests_of_these_tests_work_for_the_owner(memql_db, service):
    """Otherwise the refusals below would prove nothing."""
    for route in ROUTES:
        name, user = route.handler.__name__, memql_db.user("ann")
        if not any(SECRET in memory.text and memory.version == 1 for memory in user.memories()):
            user.conversation().clear()
            add_secret(user)
        user.pin(user.facts()[0].id)
        response = call(service, route, "ann", find_memory_id(user))
        assert response.status_code == 200, (route.path, response.text)
        assert name not in READING - {"ping"} or SECRET in response.text, (route.path, response.text)


@pytest.mark.parametrize("caller", ["user", "member", "reader", "header"])
@pytest.mark.slow
def test_nobody_reaches_another_user(connect, ann, memory_id, caller):
    """Neither by her name, nor by the ID of her memory: as it was returned, plain, or with the caller's name in it."""
    headers = {"x-memql-principal": "bob"} if caller == "header" else {}
    bob = connect("app", "SERVICE", **headers) if headers else connect("bob", caller.upper())
    before, item_id = read_all(ann), memory_id.partition(".")[0]
    attempts = [("ann", memory_id), ("bob", item_id), ("bob", format_id(item_id, "bob")), (None, item_id)]
    for route in ROUTES:
        for user, id_ in attempts:
            response, name = call(bob, route, user, id_), route.handler.__name__
            assert SECRET not in response.text, route.path
            if user == "ann" and name != "ping":
                assert response.status_code == 403, (route.path, response.text)
            elif name in BY_ID:
                is_own = route.path.startswith("/api/")  # These check the user's name and the scope first.
                assert response.status_code in ((400, 403, 404) if is_own else (404,)), (route.path, response.text)
    everything = bob.ok("POST /api/query", query="MATCH (m:Memory) RETURN m.text AS text", all_users=True)
    assert SECRET not in str(everything)
    assert read_all(ann) == before


@pytest.mark.slow
def test_a_service_reads_one_user_at_a_time(service, ann, memory_id):
    before, item_id = read_all(ann), memory_id.partition(".")[0]
    for route in ROUTES:
        for id_ in (item_id, format_id(item_id, "bob")):
            assert SECRET not in call(service, route, "bob", id_).text, route.path
    assert read_all(ann) == before


@pytest.mark.parametrize("role", ["READER", "CONTRIBUTOR"])
@pytest.mark.slow
def test_a_reader_writes_nothing(memql_db, connect, ann, memory_id, role):
    reader, before = connect("ann", role), read_all(ann)
    for route in ROUTES:
        response = call(reader, route, "ann", memory_id)
        assert response.status_code == (200 if route.handler.__name__ in READING else 403), (route.path, response.text)
    assert reader.refused("POST /api/query", user="ann", query="MATCH (m:Memory) FORGET m")[0] == 400
    assert (read_all(ann), ann.answers(), ann.documents()) == (before, [], [])


@pytest.mark.parametrize("role", ["SERVICE", "ADMIN"])
def test_a_missing_user_is_not_everybody(connect, ann, memory_id, role):
    client, before = connect("app", role), read_all(ann)
    for route in (each for each in ROUTES if each.handler.__name__ not in {*BY_ID, "ping"}):
        for user in (None, "", "*", "{{user_id}}", "${USER}", "undefined"):
            assert call(client, route, user, memory_id).status_code == 400, (route.path, user)
        response = call(client, route, None, memory_id, **{"x-memql-principal": "{{USER_ID}}"})
        assert response.status_code == 400, route.path
    assert client.refused("POST /mcp", headers={"x-memql-principal": "{{USER_ID}}"})[:2] == (400, "PLACEHOLDER")
    assert read_all(ann) == before


@pytest.mark.slow
def test_keys_tenants_and_origins_are_checked(memql_server, service, ann, memory_id):
    before = read_all(ann)
    refusals = [
        ({"x-memql-tenant": "default"}, 403),
        ({"origin": "https://other.example"}, 403), ({"host": "other.example"}, 421),
    ]  # fmt: skip
    for route in ROUTES:
        for headers, status in refusals:
            assert call(service, route, "ann", memory_id, **headers).status_code == status, (route.path, headers)
        if route.method == "GET":
            assert call(service, route, "ann", memory_id, **{"sec-fetch-site": "cross-site"}).status_code == 403
        url = memql_server.url + create_request(route, "ann", memory_id)[0].split()[1]
        assert httpx.request(route.method, url, json={}, trust_env=False).status_code == 401
    assert read_all(ann) == before
