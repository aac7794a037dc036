"""The memory of a user, through the Python client and a real server."""

import logging
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

import memql
from memql.client import AuthenticationError, ConnectError, InvalidInputError, NotFoundError, Retries, StatementError
from tests.harness.clients.chats import CHAT
from tests.harness.servers.opened_directory import SETTINGS, forked_program


def texts(items):
    return [item.text for item in items]


def test_context_has_what_was_just_added(ann):
    added = ann.add(CHAT, conversation="c1")
    assert (len(added.ids), added.known_count, added.system_count) == (4, 0, 1)
    context = ann.context("Can I eat peanuts?", max_tokens=200)
    assert str(context).startswith("Profile of Ann")
    assert texts(context.profile.facts) == texts(ann.profile().facts) == ["Ann is allergic to peanuts"]
    hit = context.hits[0]
    assert (hit.text, texts(hit.facts)) == ("I am allergic to peanuts.", ["Ann is allergic to peanuts"])
    assert [(each.id, each.conversation, each.author) for each in hit.sources] == [(added.ids[0], "c1", "Ann")]


def test_messages_stay_whole_and_tools_make_no_memories(ann):
    ann.add(CHAT, conversation="c1")
    assert ann.conversation("c1").messages() == CHAT[1:]
    assert texts(ann.memories()) == ["I am allergic to peanuts.", "Then no satay."]


def test_adding_again_adds_only_what_is_new(ann):
    """Also from several threads at once, and if a message has another form the second time."""
    with ThreadPoolExecutor(4) as threads:
        results = list(threads.map(ann.add, [CHAT[:3]] * 4))
    assert sum(len(added.ids) for added in results) == 2
    assert ann.add(CHAT).known_count == 2
    assert ann.add([CHAT[1] | {"extra": 1}, CHAT[2]], metadata={"try": 2}).ids == ()
    assert ann.conversation().messages() == CHAT[1:]


@pytest.mark.slow
def test_a_transcript_is_exact(ann):
    chat = ann.conversation("c1")
    assert (chat.messages(), chat.pop()) == ([], None)
    chat.clear()
    chat.append([*CHAT, CHAT[-1], "I live in Porto."])
    assert chat.pop() == {"role": "user", "content": "I live in Porto."}
    assert (chat.messages(), chat.messages(last=2)) == ([*CHAT, CHAT[-1]], [CHAT[-1]] * 2)
    assert ann.search("Porto") == []
    chat.clear()
    assert (chat.messages(), ann.memories(), ann.facts(), ann.conversations()) == ([], [], [], [])
    chat.add(CHAT)
    assert [(each.key, each.messages()) for each in ann.conversations()] == [("c1", CHAT[1:])]


def test_a_forgotten_message_is_not_added_again(ann):
    first, *_ = ann.add(CHAT).ids
    ann.forget(first)
    assert len(ann.add([*CHAT, "And no sesame."]).ids) == 1
    assert ann.facts() == []


@pytest.mark.slow
def test_users_see_nothing_of_each_other(memql_db, ann):
    ann.add("I am allergic to peanuts.")
    memory = ann.remember("Prefers aisle seats", key="seat")
    bob = memql_db.user("bøb")
    assert (bob.search("peanuts"), bob.memories(), bob.get(memory.id), bob.get(key="seat")) == ([], [], None, None)
    assert not bob.context("peanuts")
    assert not bob.profile()
    assert not bob.query("MATCH (m:Memory) RETURN m")
    assert bob.history(memory.id) == []
    with pytest.raises(NotFoundError):
        bob.forget(memory.id)
    assert [row["owner"] for row in memql_db.query("MATCH (f:Fact) RETURN f.owner AS owner")] == ["ann"]


@pytest.mark.slow
def test_filters_scope_searches_and_lists(ann):
    ann.add("I live in Porto, and keep the deploy notes.", conversation="a", metadata={"project": "kiln", "rank": 1})
    ann.add(("assistant", "The deploy notes are lost."), conversation="b", metadata={"project": "loom", "rank": 2})
    ann.remember("Deploy notes need a review", tags=["work"], importance=0.9)
    first, second, third = (
        texts(ann.memories(where={"metadata.project": "kiln"})),
        "The deploy notes are lost.",
        "Deploy notes need a review",
    )
    for where, expected in [
        ({"metadata.project": "kiln"}, first),
        ({"metadata": {"project": ["loom", "other"], "rank": {"gt": 1}}}, [second]),
        ({"role": "assistant"}, [second]),
        ({"conversation": "b"}, [second]),
        ({"conversation": "unknown"}, []),
        ({"tags": "work", "importance": {"gte": 0.8}, "metadata.project": None}, [third]),
        ({"or": [{"role": "user"}, {"valid_from": {"lt": datetime(2020, 1, 1, tzinfo=UTC)}}]}, first),
    ]:
        assert texts(ann.search("deploy notes", where=where)) == texts(ann.memories(where=where)) == expected
    assert first == ["I live in Porto, and keep the deploy notes."]
    assert texts(ann.facts(where={"metadata.project": "kiln"})) == ["Ann lives in Porto"]
    with pytest.raises(memql.client.OperationError, match="unknown field 'autor'"):
        ann.search("notes", where={"autor": "Ann"})


def test_the_same_key_replaces_a_memory(ann):
    first = ann.remember("Prefers window seats", key="seat", payload={"row": 2**70})
    assert ann.get(key="seat").payload == {"row": 2**70}
    second = ann.remember("Prefers aisle seats", key="seat")
    third = ann.update(first.id, "Prefers the last row", reason="she said so")
    assert (second.id, second.payload, third.version, third.key) == (first.id, None, 3, "seat")
    history = [(each.text, each.actor, each.reason) for each in ann.history(first.id)]
    assert history[1:] == [("Prefers aisle seats", "ann", None), ("Prefers the last row", "ann", "she said so")]
    ann.forget(key="seat")
    assert (ann.get(key="seat"), ann.memories(), len(ann.history(first.id))) == (None, [], 3)
    assert ann.get(first.id) is None
    assert ann.remember("Takes the train", key="seat").id != first.id


def test_what_has_expired_is_hidden(ann):
    now = datetime.now(UTC)
    old = {"role": "user", "content": "I live in Porto.", "time": now - timedelta(days=2)}
    ann.add(old, expires=now - timedelta(days=1))
    ann.add("The gate code is 4711.", expires=timedelta(days=1))
    assert (texts(ann.memories()), ann.facts()) == (["The gate code is 4711."], [])


def test_search_by_a_vector_of_the_caller(ann):
    for text, vector in (("north", [0.0, 1.0]), ("east", [1.0, 0.0])):
        ann.remember(text, embedding={"model": "compass", "vector": vector})
    assert ann.search(embedding={"model": "compass", "vector": (0.9, 0.1)})[0].text == "east"


@pytest.mark.slow
def test_long_lists_are_read_whole(ann):
    messages = [{"role": "tool", "content": f"line {number}"} for number in range(1_050)]
    assert len(ann.add(messages).ids) == 1_050
    assert ann.add(messages).known_count == 1_050
    assert ann.conversation().messages() == messages
    assert ann.conversation().messages(last=250) == messages[-250:]
    ann.execute("UNWIND range(1, 230) AS n REMEMBER (:Memory {text: 'note ' + toString(n)})")
    assert texts(ann.memories()) == [f"note {number}" for number in range(1, 231)]
    assert len(ann.memories(limit=210)) == 210


def test_erasing_a_user_leaves_the_others(memql_db, ann):
    ann.add(CHAT)
    memql_db.user("bob").remember("Bob likes figs")
    assert ann.erase(ann.remember("Prefers aisle seats").id).is_purged
    with pytest.raises(TypeError):
        ann.erase(None)
    assert len(ann.memories()) == 2
    assert ann.erase().is_purged
    assert [row["m.text"] for row in memql_db.query("MATCH (m:Memory) RETURN m.text")] == ["Bob likes figs"]
    assert ann.erase().ids == ()


def test_mistakes_raise_the_errors_of_the_generated_clients(memql_db, ann):
    with pytest.raises(InvalidInputError, match=r"text: .* \[EMPTY\]"):
        ann.remember("")
    with pytest.raises(StatementError, match="did you mean `text`"):
        memql_db.query("MATCH (m:Memory) RETURN m.txet")
    with pytest.raises(ValueError, match="no time zone"):
        ann.remember("x", expires=datetime(2030, 1, 1))
    with pytest.raises(ValueError, match="ID of a user"):
        memql_db.user("")
    with memql.connect(memql_db.url) as stranger, pytest.raises(AuthenticationError):
        stranger.user("ann").memories()


def test_a_service_connects_with_its_key(memql_server, monkeypatch):
    create = (
        'mutation { createKey(input: {name: "s", principal: "s", role: SERVICE}) { ... on KeyPayload { secret } } }'
    )
    monkeypatch.setenv("MEMQL_KEY", memql_server.graphql(create)["createKey"]["secret"])
    with memql.connect(memql_server.url) as db:
        eve = db.user("eve", "Eve")
        eve.add(CHAT)
        assert texts(eve.facts()) == ["Eve is allergic to peanuts"]
        eve.conversation().clear()
        assert eve.erase().is_purged


@pytest.mark.slow
def test_a_closed_server_is_an_error_of_the_connection(tmp_path):
    with memql.open(tmp_path, settings=SETTINGS, program=forked_program()) as db:
        url = db.url
    with memql.connect(url, retries=Retries(max_retries=0)) as db, pytest.raises(ConnectError):
        db.user("ann").memories()


def test_a_missing_embedder_is_logged_once(caplog):
    with memql.open(settings=SETTINGS, program=forked_program()) as db, caplog.at_level(logging.WARNING, "memql"):
        ann = db.user("ann")
        assert ann.search("tea").notices
        ann.context("tea")
    assert ["embedder install" in record.message for record in caplog.records] == [True]


def test_live_query_yields_the_current_rows(memql_db, ann):
    memory = ann.remember("b")
    tables = memql_db.live("MATCH (m:Memory) WHERE m.owner = $owner RETURN m.text AS text ORDER BY text", owner="ann")
    assert next(tables).added == [{"text": "b"}]
    ann.remember("a")
    assert [row["text"] for row in next(tables)] == ["a", "b"]
    ann.forget(memory.id)
    table = next(tables)
    assert (list(table), table.added, table.removed) == ([{"text": "a"}], [], [{"text": "b"}])
    tables.close()


def test_subscription_yields_messages(ann):
    text = 'subscription { memoryChanged(after: "0") { ... on MemoryChanged { memory { text } } } }'
    ann.remember("tea")
    with closing(ann.subscribe(text)) as messages:
        assert next(messages) == {"memoryChanged": {"memory": {"text": "tea"}}}


async def test_the_asynchronous_client_does_the_same(memql_server):
    async with memql.open_async(memql_server.path) as db:
        ada = db.user("ada", "Ada")
        tables = ada.live("LIVE MATCH (f:Fact) RETURN f.text AS text")
        assert not await anext(tables)
        await ada.add(CHAT, conversation="c1")
        assert "Ada is allergic to peanuts" in str(await ada.context("What should I cook?"))
        assert (await anext(tables)).added == [{"text": "Ada is allergic to peanuts"}]
        await tables.aclose()
        assert await ada.conversation("c1").pop() == CHAT[-1]
