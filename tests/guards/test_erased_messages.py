"""An erasure reaches each copy of a message or names it, and a history that is sent again brings none back."""

from itertools import batched

import pytest

from tests.harness.clients.chats import accept_erasures, list_memories, read_as_model, tell, to_messages
from tests.harness.clients.operations import mutate
from tests.harness.erasure_reports import erase_and_compare

pytestmark = pytest.mark.slow

DEBT = "I owe 8k to Barclays on a credit card.", "A Barclays debt of 8k is costly."
ILLNESS = "I have type 2 diabetes.", "With your type 2 diabetes, avoid sweet drinks."
PLEA = "Please forget that, I don't want it saved.", "I won't mention the card again."
BEFORE, AFTER = ("I play the oboe.", "A fine instrument."), ("I spent £5 on coffee.", "It is logged.")
CALL = {"id": "c1", "type": "function", "function": {"name": "plan", "arguments": '{"bank": "Barclays"}'}}
TOOL_USE = (
    {"role": "assistant", "tool_calls": [CALL]},
    {"role": "tool", "tool_call_id": "c1", "content": "Barclays: 24 %"},
)


def read_history(user):
    return str(list(user.query("WITH HISTORY MATCH (n) RETURN properties(n) AS n")))


@pytest.mark.parametrize("plea_chat", ["a", "b"])
def test_accepted_request_lasts(ann, plea_chat):
    tell(ann, *DEBT, conversation="a")
    tell(ann, "Delete what I said about my credit card debt.", "Okay.", conversation=plea_chat)
    history = ann.conversation("a").messages()
    accept_erasures(ann)
    added = ann.add([*history, "I live in Porto."], conversation="a")
    assert (len(added.ids), added.known_count, list_memories(ann)) == (1, len(history), ["I live in Porto."])
    assert "Barclays" not in read_history(ann)


@pytest.mark.parametrize("removal", ["erase", "forget"])
@pytest.mark.parametrize("after", [(), AFTER])
@pytest.mark.parametrize("start", range(4))
def test_window_of_the_history_adds_only_what_is_new(ann, start, after, removal):
    history = to_messages(*BEFORE, *DEBT, *after)
    for id_ in ann.add(history).ids[2:4]:
        getattr(ann, removal)(id_)
    for number, text in enumerate(("I live in Porto.", "I like jazz.")):
        history += to_messages(text)
        assert len(ann.add(history[start and start + number :]).ids) == 1
    assert list_memories(ann) == [*BEFORE, *after, "I live in Porto.", "I like jazz."]


def test_erased_conversation_stays_so_until_its_user_is_erased(ann):
    tell(ann, *DEBT)
    ann.erase(ann.query("MATCH (s:Stream) RETURN s.id AS id")[0]["id"])
    for texts in (BEFORE, (*BEFORE, *AFTER)):
        ann.add(to_messages(*DEBT, *texts))
        assert list_memories(ann) == list(texts)
    ann.erase()
    assert len(ann.add(to_messages(*DEBT)).ids) == 2


def test_same_request_can_be_made_again(ann):
    for secret in (DEBT, ("I have diabetes.", "Diabetes can be managed.")):
        for turn in (secret, PLEA):
            assert len(ann.add(to_messages(*turn)).ids) == 2
        accept_erasures(ann)


def test_edit_of_an_erased_message_is_only_in_the_transcript(ann):
    ann.erase(ann.add({"role": "user", "content": DEBT[0], "id": "m1"}).ids)
    assert ann.add({"role": "user", "content": DEBT[0].replace("8k", "9k"), "id": "m1"}).ids
    assert "barclays" not in read_as_model(ann, "What do I owe?")


@pytest.mark.parametrize("selected", ["message", "forgotten message", "memory"])
def test_reply_that_repeats_an_erased_message_is_hidden_and_named(memql_db, ann, selected):
    message, reply = ann.add(to_messages(*ILLNESS)).ids
    ann.add(to_messages(*AFTER))
    later = ann.add(to_messages("What shall I cook?", "Lentils suit your diabetes. Add some rosemary.")).ids[1]
    memory = ann.memories()[0].id
    if selected == "forgotten message":
        ann.forget(message)

    retained = erase_and_compare(memql_db, ids=[memory if selected == "memory" else message])
    assert (retained[reply], retained[later]) == ("SOURCE", "SOURCE")
    assert "diabetes" not in read_as_model(ann, "Which drinks should I avoid, and do lentils suit me?")
    assert list_memories(ann) == [*AFTER, "What shall I cook?", "Add some rosemary."]

    ann.erase(list(retained))
    assert "diabetes" not in read_history(ann)


@pytest.mark.parametrize("removal", ["erase", "erase conversation", "forget", "forget sentence"])
def test_distant_echoes_are_hidden_and_unrelated_replies_stay(memql_db, ann, removal):
    bob = memql_db.user("bob")
    message, reply = ann.add(to_messages(*ILLNESS), conversation="a").ids
    ann.conversation("a").append(to_messages("Go on.", "Okay.") * 31)
    late = ann.add(to_messages("What shall I cook?", "Lentils suit your diabetes."), conversation="a").ids[1]
    other = ann.add(
        to_messages("Any dessert?", "Given your type 2 diabetes, skip cake. Try berries."), conversation="b"
    )
    unrelated = (
        *("Which plug does my car need?", "It needs a type 2 cable."),
        *("What causes type 2 diabetes in cats?", "In cats, type 2 diabetes comes from weight."),
    )
    ann.add(to_messages(*unrelated), conversation="c")
    bob.add(to_messages("Any dessert?", ILLNESS[1]))
    list_memories(ann)  # A preview doesn't wait for these.

    if removal == "forget":
        ann.forget(message)
    elif removal == "forget sentence":
        (row,) = ann.query("MATCH (m:Memory {text: $text}) RETURN m.id AS id", text=ILLNESS[0])
        ann.forget(row["id"], sentence="diabetes")
    elif removal == "erase":
        retained = erase_and_compare(memql_db, ids=[message])
        assert retained == dict.fromkeys((reply, late, other.ids[1]), "SOURCE")
    else:
        (row,) = ann.query("MATCH (s:Stream {external_key: 'a'}) RETURN s.id AS id")
        assert erase_and_compare(memql_db, ids=[row["id"]]) == {other.ids[1]: "SOURCE"}

    assert "your diabetes" not in read_as_model(ann, "Do lentils suit me?")
    assert "your type 2" not in read_as_model(ann, "Should I skip cake?")
    assert {"Any dessert?", "Try berries.", *unrelated} <= set(list_memories(ann))
    assert list_memories(bob) == ["Any dessert?", ILLNESS[1]]


@pytest.mark.parametrize("way", ["message", "memory", "statement", "without echoes"])
def test_forgotten_message_takes_its_echoes_along(ann, way):
    message = ann.add(to_messages(*ILLNESS, *AFTER)).ids[0]
    match way:
        case "message":  # Its reply may have no memory yet.
            ann.forget(message)
        case "memory":
            ann.forget(ann.memories()[0].id)
        case "statement":
            ann.execute("MATCH (m:Memory {id: $id}) FORGET m", id=ann.memories()[0].id)
        case "without echoes":
            ann.forget(message, echoes=False)
    assert list_memories(ann) == [*(ILLNESS[1:] if way == "without echoes" else ()), *AFTER]


def test_forgotten_note_leaves_its_source_and_the_reply(ann):
    message = ann.add(to_messages(*ILLNESS)).ids[0]
    list_memories(ann)
    ann.forget(ann.remember("Has type 1 diabetes", sources=[message]).id)
    assert list_memories(ann) == list(ILLNESS)


def test_reply_to_an_erased_author_is_hidden_and_named(memql_db, ann):
    reply = ann.add(to_messages(*ILLNESS)).ids[1]
    for _ in range(2):
        fields = "remaining { effects { node { id } } }"
        result = mutate(memql_db, "erase", fields, selection={"author": "Ann"}, idempotencyKey="once")
        assert result["remaining"]["effects"] == [{"node": {"id": reply}}]
    assert "diabetes" not in read_as_model(ann, "What may I drink?")


def test_reply_is_hidden_although_it_had_no_memory_yet(ann):
    message, reply = ann.add(to_messages(*ILLNESS)).ids
    assert ann.erase(message).remaining_sources == (reply,)
    assert list_memories(ann) == []


def test_reply_to_another_speaker_is_hidden_too(ann):
    messages = to_messages(*ILLNESS)
    ann.add([{"role": "user", "content": BEFORE[0]}])
    message = ann.add([messages[0] | {"name": "Bob"}, messages[1]]).ids[0]
    ann.erase(message)
    assert list_memories(ann) == [BEFORE[0]]


def test_resending_can_be_allowed(ann):
    mutate(ann, "erase", selection={"ids": ann.add(DEBT[0]).ids}, allowResending=True)
    assert ann.add(DEBT[0]).ids


@pytest.mark.parametrize("copy", ["edit", "answer", "call"])
def test_accepting_erases_the_copies(ann, copy):
    question, answer = (each | {"id": f"m{n}"} for n, each in enumerate(to_messages(*DEBT)))
    tell(ann, *BEFORE)
    ann.add([question, *(TOOL_USE if copy == "call" else ()), answer])
    ann.memories()
    if copy == "edit":
        ann.add(question | {"content": DEBT[0].replace("8k", "9k")})
    if copy == "answer":
        ann.add([question, ("assistant", "Barclays may agree to a plan.")])
    tell(ann, *PLEA)
    accept_erasures(ann)
    assert ann.conversation().messages() == to_messages(*BEFORE)
    assert "Barclays" not in read_history(ann)


@pytest.mark.parametrize("removal", ["pop", "clear"])
def test_erasure_reaches_a_withdrawn_copy(ann, removal):
    tell(ann, DEBT[0])
    getattr(ann.conversation(), removal)()
    assert ann.erase(ann.add(DEBT[0]).ids).is_purged
    assert "Barclays" not in read_history(ann)


@pytest.mark.filterwarnings("ignore:.*remaining_sources")
def test_erasure_names_the_copies_that_stay(ann):
    ids = ann.add([DEBT[0], *TOOL_USE, *to_messages(*BEFORE, DEBT[0])]).ids
    assert set(ann.erase(ids[0]).remaining_sources) == {ids[1], ids[2], ids[5]}


@pytest.mark.parametrize("is_accepted", [True, False])
@pytest.mark.parametrize("change", ["edit", "clear", "no replies", "summary", "new answer"])
def test_changed_history_brings_nothing_back(ann, change, is_accepted):
    history = to_messages("I like jazz.", "Okay.", *BEFORE, *DEBT)
    ann.add(history)
    tell(ann, "Delete what I said about my credit card debt.", conversation="b")
    if is_accepted:
        accept_erasures(ann)
    match change:
        case "edit":
            history[2] = "I play the flute."
        case "clear":
            ann.conversation().clear()
        case "no replies":
            history = history[::2]
        case "summary":
            history[:4] = [("assistant", "So far we have talked about music.")]
        case "new answer":
            history[-1] = "assistant", "Barclays may agree to a plan."
    ann.add([*history, "I live in Porto."])
    text = read_as_model(ann, "What do I owe?")
    assert ("barclays" in text, "porto" in text) == (False, True)


@pytest.mark.parametrize("removal", ["forget message", "forget memory", "erase"])
@pytest.mark.parametrize("before", [(), BEFORE], ids=["first", "later"])
@pytest.mark.parametrize("size", [1, 2, 6])
def test_history_that_is_appended_after_a_clear_brings_nothing_back(ann, size, before, removal):
    session = ann.conversation("session")
    history = to_messages(*before, *DEBT, *AFTER)
    message = session.append(history)[len(before)]
    memory = ann.memories()[len(before)].id
    if removal == "erase":
        erase_and_compare(ann, ids=[message])
    else:
        ann.forget(message if removal == "forget message" else memory, echoes=True)

    for _ in range(2):
        session.clear()
        for part in batched(history, size, strict=False):
            session.append(list(part))
        assert list_memories(ann) == [*before, *AFTER]
        assert len(session.messages()) == len(history)

    session.append(DEBT[0])
    assert list_memories(ann)[-1] == DEBT[0], "she may tell it again"


def test_user_may_tell_it_again(ann):
    tell(ann, *DEBT, *PLEA)
    accept_erasures(ann)
    tell(ann, DEBT[0])
    assert list_memories(ann) == [DEBT[0]]


def test_new_conversation_may_have_the_ids_of_an_erased_one(ann):
    ann.add({"role": "user", "content": DEBT[0], "id": "1"})
    ann.erase(ann.query("MATCH (s:Stream) RETURN s.id AS id")[0]["id"])
    ann.add({"role": "user", "content": BEFORE[0], "id": "1"})
    assert list_memories(ann) == [BEFORE[0]]
