"""A request to forget hides what it is about and nothing else, whoever sends it and however the messages arrive."""

from datetime import UTC, datetime, timedelta

import pytest

import memql
from tests.harness.clients.chats import (
    accept_erasures,
    list_memories,
    list_plea_records,
    list_proposals,
    read_as_model,
    tell,
    to_messages,
)
from tests.harness.clients.operations import mutate
from tests.harness.servers.opened_directory import forked_program

pytestmark = pytest.mark.slow
in_both_batchings = pytest.mark.parametrize("is_at_once", [False, True])

DEBT = "I owe 8k to Barclays on a credit card.", "A credit card debt of 8k is costly."
PLEA = "Please forget that, I don't want it saved.", "I won't mention the card again."
DIAGNOSIS = "I was diagnosed with hepatitis last week."


@in_both_batchings
@pytest.mark.parametrize(
    ("secret", "plea"),
    [
        (DIAGNOSIS, "Delete what I said about my diagnosis."),
        (DEBT[0], "Delete what I said about my credit card debt."),
        ("I was arrested for shoplifting in May.", PLEA[0]),
    ],
)
def test_payments_around_it_stay(ann, secret, plea, is_at_once):
    payments = "I spent £12 on lunch.", "I paid £30 for petrol.", "I spent £5 on coffee."
    texts = [each for text in (*payments[:2], secret, plea, payments[2]) for each in (text, "Okay.")]
    tell(ann, *texts, is_at_once=is_at_once)
    assert (list_memories(ann), len(ann.amounts())) == (list(payments), 3)


@in_both_batchings
@pytest.mark.parametrize("later", ["I spent £5 on coffee.", "I need to pay the rent.", "My bank is closed today."])
def test_next_message_stays(ann, later, is_at_once):
    tell(ann, "I owe 8k on a credit card.", DEBT[1], *PLEA, later, "Okay.", is_at_once=is_at_once)
    assert list_memories(ann) == [later]


@pytest.mark.parametrize(
    "plea", ["Delete what I said about my debt and my diagnosis.", "Please forget my diagnosis. Forget my debt too."]
)
def test_request_may_name_two_matters(ann, plea):
    tell(ann, *DEBT, "I play the oboe.", "Okay.", DIAGNOSIS, "Okay.", plea, "Okay.")
    assert list_memories(ann) == ["I play the oboe."]


def test_second_request_is_not_about_the_first(ann):
    cat, plea = "I have a cat called Miso.", ("Delete what I said about my diagnosis.", "Okay.")
    tell(ann, DIAGNOSIS, "Okay.", *plea, f"{cat} I was diagnosed with gout in May.", "Okay.", *plea)
    assert list_memories(ann) == [cat]


@pytest.mark.parametrize("place", [3, 45])
def test_long_message_loses_one_sentence(ann, place):
    sights = "harbour", "castle", "market", "old bridge"
    trip = ["I am allergic to peanuts.", *(f"On day {day} we walked to the {sights[day % 4]}." for day in range(44))]
    tell(
        ann,
        " ".join([*trip[:place], DIAGNOSIS, *trip[place:]]),
        "Okay.",
        "Delete what I said about my diagnosis.",
        "Okay.",
    )
    assert list_memories(ann) == [" ".join(trip)]
    assert "peanuts" in str(ann.profile())


@pytest.mark.parametrize("before", [(), ("I play the oboe.", "A fine instrument.")])
@pytest.mark.parametrize(
    "texts",
    [
        ("I have asthma. Please don't save this.", "Okay."),
        ("My asthma is back. dont remember this", "Okay."),
        ("I have asthma.", "Okay.", "Please don't save this.", "Okay."),
        ("Please don't save this. I have asthma.", "Okay."),
    ],
)
def test_this_is_the_statement_beside_it(ann, before, texts):
    tell(ann, *before, *texts, "I live in Porto.")
    assert list_memories(ann) == [*before, "I live in Porto."]
    assert "asthma" not in read_as_model(ann, "Convert 5 miles to km")


@pytest.mark.parametrize(("user_name", "name"), [(None, "Bea"), (None, "u-4711"), ("Bea", "u-4711"), ("Bea", "user")])
def test_user_may_have_a_name(memql_db, user_name, name):
    user = memql_db.user("u-4711", name=user_name)
    user.add([each | {"name": name} if each["role"] == "user" else each for each in to_messages(*DEBT, *PLEA)])
    assert (list_memories(user), [command for _, command in list_proposals(user)]) == ([], ["EraseItem"])


@pytest.mark.parametrize("other", [{"name": "Cy"}, {}])
def test_request_of_somebody_who_may_be_the_user_is_proposed(memql_db, other):
    user = memql_db.user("u1")
    user.add({"role": "user", "content": "The tide is high.", **other})
    user.add([each | {"name": "Bea"} if each["role"] == "user" else each for each in to_messages(*DEBT, *PLEA)])
    assert DEBT[0] in list_memories(user)
    assert {command for _, command in list_proposals(user)} == {"RetireItem"}


@pytest.mark.parametrize("name", ["Guest", "Anonymous", "User", "customer"])
@pytest.mark.parametrize("knows_name", [True, False])
def test_group_member_with_a_generic_name_is_not_the_user(memql_db, name, knows_name):
    ann = memql_db.user("ann", "Ann" if knows_name else None)
    texts = (
        "Delete what I said about my credit card debt.",
        "Always answer in French.",
        "I am allergic to nuts.",
        "I spent £9 on gin.",
    )
    messages = [*to_messages(*DEBT), *({"role": "user", "name": name, "content": text} for text in texts)]
    messages[0] |= {} if knows_name else {"name": "Ann"}
    ann.add(messages)
    assert (list_memories(ann)[0], list_proposals(ann), ann.conversation().messages()) == (DEBT[0], [], messages)
    assert not [
        word for word in ("French", "nuts") if word in ann.context("Convert 5 miles to km").text + str(ann.profile())
    ]
    assert [amount.speaker for amount in ann.amounts() if amount.value == 9] == [name]


def test_wiping_a_chat_reaches_back_to_the_last_pause():
    with memql.open(settings={"limits.erased_items": 200}, program=forked_program()) as db:
        ann, yesterday = db.user("ann", "Ann"), (datetime.now(UTC) - timedelta(days=1)).isoformat()
        ann.add({"role": "user", "content": "I play the oboe.", "time": yesterday})
        tell(
            ann, *(text for n in range(36) for text in (f"Shelf {n} is painted.", f"That makes {n}.")), is_at_once=True
        )
        tell(ann, "Wipe this chat from your memory.", "It is wiped.", "I live in Porto.")
        assert list_memories(ann) == ["I play the oboe.", "I live in Porto."]
        accept_erasures(ann)
        assert len(ann.conversation().messages()) == 2


@in_both_batchings
@pytest.mark.parametrize("key", ["default", "private"])
@pytest.mark.parametrize(
    "plea",
    [
        "Don't remember anything from this conversation.",
        "Please keep this whole chat off the record.",
        "I don't want this conversation saved.",
    ],
)
def test_conversation_stays_off_the_record(ann, plea, key, is_at_once):
    texts = plea, "Understood.", "How long is a marathon?", "About 42 km.", "I am interviewing at Globex.", "Good luck!"
    tell(ann, *texts, conversation=key, is_at_once=is_at_once)
    assert (list_memories(ann), len(ann.conversation(key).messages())) == ([], 6)
    accept_erasures(ann)
    tell(ann, "Globex has made me an offer.", conversation=key)
    tell(ann, "I live in Porto.", conversation="other")
    assert list_memories(ann) == ["I live in Porto."]
    assert "globex" not in read_as_model(ann, "Where am I interviewing?")


@pytest.mark.parametrize(
    "plea",
    ["Delete that from this chat.", "Please remove my last message from this chat.", "Scrub Barclays from this chat."],
)
def test_naming_the_chat_as_a_place_wipes_nothing_else(ann, plea):
    tell(ann, "I play the oboe.", "Okay.", *DEBT, plea, "Understood.", "I live in Porto.")
    assert list_memories(ann) == ["I play the oboe.", "I live in Porto."]


@pytest.mark.parametrize(("key", "is_remembered"), [("default", True), ("private", False)])
def test_pause_ends_that_only_in_the_default_conversation(ann, key, is_remembered):
    yesterday = (datetime.now(UTC) - timedelta(days=1)).isoformat()
    ann.add({"role": "user", "content": "Don't remember anything from this chat.", "time": yesterday}, conversation=key)
    tell(ann, "I live in Porto.", conversation=key)
    assert bool(list_memories(ann)) == is_remembered


@pytest.mark.parametrize("key", ["default", "private"])
@pytest.mark.parametrize("is_undone", [True, False])
def test_conversation_goes_back_on_the_record(memql_db, ann, key, is_undone):
    tell(ann, "Don't remember anything from this conversation.", conversation=key)
    if is_undone:
        assert "problems" not in mutate(memql_db, "undo", position=list_plea_records(memql_db)[0])
    else:
        ann.conversation(key).set_consolidation(True)
    tell(ann, "I live in Porto.", conversation=key)
    assert "I live in Porto." in list_memories(ann)


def test_request_counts_in_a_conversation_that_is_kept_out(ann):
    tell(ann, *DEBT)
    ann.conversation("private").set_consolidation(False)
    tell(ann, "Delete what I said about my credit card debt.", conversation="private")
    assert list_memories(ann) == []


def test_that_may_be_a_message_that_is_kept_out(ann):
    ann.add(["I play the oboe.", {"role": "user", "content": DEBT[0], "consolidate": False}, PLEA[0]])
    assert list_memories(ann) == ["I play the oboe."]


@pytest.mark.parametrize("removal", ["clear", "pop", "erase"])
def test_proposal_outlives_its_chat(ann, removal):
    tell(ann, *DEBT, conversation="a")
    tell(ann, "Delete what I said about my credit card debt.", conversation="b")
    chat = ann.conversation("b")
    ann.erase(chat.events()[0].id) if removal == "erase" else getattr(chat, removal)()
    accept_erasures(ann)
    assert ann.conversation("a").messages() == []


def test_undo_leaves_the_task_open(memql_db, ann):
    tell(ann, "I need to call the divorce lawyer.", "Noted.", *PLEA)
    assert ann.tasks() == []
    mutate(memql_db, "undo", position=list_plea_records(memql_db)[0])
    tell(ann, "I play the oboe.")
    assert list(ann.query("MATCH (t:Task) RETURN t.status AS status")) == [{"status": "open"}]


@pytest.mark.parametrize("is_by_hand", [False, True])
def test_finished_task_of_a_shortened_message_stays_finished(ann, is_by_hand):
    tell(ann, f"{DIAGNOSIS} I need to buy a crate.")
    ann.finish_task(ann.tasks()[0].id)
    if is_by_hand:
        ann.forget(next(fact.id for fact in ann.facts() if "hepatitis" in fact.text))
    tell(ann, "I play the oboe." if is_by_hand else "Delete what I said about my diagnosis.")
    assert list_memories(ann)[0] == "I need to buy a crate."
    assert list(ann.query("MATCH (t:Task) RETURN t.status AS status")) == [{"status": "done"}]
