"""Messages that are edited, generated again, tried again or corrected, on a server with the defaults."""

from datetime import UTC, datetime

import pytest

from engine.model.item_names import MAX_NAMED_ITEMS
from memql.text.cleaning import clean_message


def say(text, role="user", **fields):
    return {"role": role, "content": text, **fields}


def list_facts(user):
    return [fact.text for fact in user.facts()]


def list_texts(user):
    return [event.text for event in user.conversation().events()]


def test_edit_replaces_the_message_with_its_id(ann):
    (first,) = ann.add(say("I am allergic to pecans.", id="m1")).ids
    assert list_facts(ann) == ["Ann is allergic to pecans"]
    (second,) = ann.add(say("I am allergic to peanuts.", id="m1")).ids
    assert list_facts(ann) == ["Ann is allergic to peanuts"]
    assert list_texts(ann) == ["I am allergic to peanuts."]
    assert "pecans" not in ann.context("Am I allergic to pecans?").text
    assert [version.text for version in ann.history(first)] == ["I am allergic to pecans."]
    assert ann.get(second).text == "I am allergic to peanuts."


def test_edit_finds_its_message_when_many_later_conversations_have_that_id(ann):
    ann.add(say("I am allergic to pecans.", id="0"))
    for number in range(MAX_NAMED_ITEMS + 1):
        ann.add(say("Hello!", id="0"), conversation=f"later {number}")
    ann.add(say("I am allergic to peanuts.", id="0"))
    assert list_texts(ann) == ["I am allergic to peanuts."]


def test_edit_can_be_taken_back(ann):
    for nut in ("pecans", "peanuts", "pecans"):
        ann.add(say(f"I am allergic to {nut}.", id="m1"))
    assert (list_facts(ann), list_texts(ann)) == (["Ann is allergic to pecans"], ["I am allergic to pecans."])


def test_edit_keeps_its_place_in_time(ann):
    ann.add(say("I live in Prto.", id="m1", time="2026-01-05T09:00:00+01:00"))
    ann.add(say("I live in Lisbon.", id="m2", time="2026-03-05T09:00:00+01:00"))
    ann.add(say("I live in Porto.", id="m1"))
    assert list_facts(ann) == ["Ann lives in Lisbon"]
    assert [event.valid_from.month for event in ann.conversation().events()] == [3, 1]


@pytest.mark.parametrize(
    ("first", "later", "outdated"),
    [
        ("I live in Porto.", "I moved to Lisbon.", "Porto"),
        ("I work at Norda.", "I no longer work at Norda.", "works at"),
        ("I work at Norda.", "I quit Norda.", "works at"),
        ("Always answer in French.", "Always answer in German.", "French"),
    ],
)
@pytest.mark.slow
def test_edit_keeps_its_place_among_the_messages_of_one_call(ann, first, later, outdated):
    ann.add([say(first, id="m1"), say(later, id="m2")])
    facts = sorted(list_facts(ann))
    assert outdated not in ann.context("Tell me a story").text
    ann.add(say(first.replace(".", "!"), id="m1"))
    assert sorted(list_facts(ann)) == facts
    assert outdated not in ann.context("Tell me a story").text


def test_answer_to_an_edited_question_is_discarded(ann):
    for city in ("Porto", "Lisbon"):
        ann.add([say(f"A hotel in {city}?", id="m1"), say(f"The Grand {city}.", "assistant")])
    assert list_texts(ann) == ["A hotel in Lisbon?", "The Grand Lisbon."]


def test_id_names_a_message_only_in_its_conversation_and_role(ann):
    ann.add(say("I like tea.", id="1"), conversation="other")
    ann.add(say("I like jazz.", id="1"))
    ann.add(say("Jazz is a wide field.", "assistant", id="1"))
    assert list_facts(ann) == ["Ann likes tea", "Ann likes jazz"]
    assert len(list_texts(ann)) == 2


@pytest.mark.parametrize("is_together", [True, False])
def test_id_that_several_messages_have_edits_nothing(ann, is_together):
    messages = [say(text, id="same" if is_together else "__fake_id__") for text in ("I like tea.", "I like jazz.")]
    for part in [messages] if is_together else messages:
        ann.add(part)
    assert list_facts(ann) == ["Ann likes tea", "Ann likes jazz"]


@pytest.mark.parametrize("has_ids", [False, True])
def test_regenerated_answer_replaces_the_discarded_one(ann, has_ids):
    question, astoria, miramar = (
        say(text, role, **({"id": text} if has_ids else {}))
        for text, role in [
            ("Which hotel?", "user"),
            ("I recommend the Astoria.", "assistant"),
            ("I recommend the Miramar.", "assistant"),
        ]
    )
    ann.add([question, astoria])
    ann.add([question, miramar, say("Book it.")])
    text = ann.context("Which hotel did you recommend?").text
    assert ("Miramar" in text, "Astoria" in text) == (True, False)
    assert list_texts(ann) == ["Which hotel?", "I recommend the Miramar.", "Book it."]


def test_discarded_answer_can_be_chosen_again(ann):
    for hotel in ("Astoria", "Miramar", "Astoria"):
        ann.add([say("Which hotel?"), say(f"The {hotel}.", "assistant")])
    assert list_texts(ann) == ["Which hotel?", "The Astoria."]


CALL = say("", "assistant", tool_calls=[{"id": "call_1"}])
RESULT = say("Astoria, Miramar", "tool", tool_call_id="call_1")
QUESTION, ANSWER = say("Which hotel?"), say("The Astoria.", "assistant")


def test_discarded_answer_goes_with_its_calls_of_tools(ann):
    ann.add([QUESTION, CALL, RESULT, ANSWER])
    ann.add([QUESTION, say("Any will do.", "assistant")])
    assert list_texts(ann) == ["Which hotel?", "Any will do."]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ([QUESTION, CALL, RESULT, ANSWER], [QUESTION, ANSWER, say("Book it.")]),
        ([QUESTION, CALL, RESULT, ANSWER], [QUESTION, CALL, RESULT]),
        ([QUESTION, CALL], [QUESTION, CALL, RESULT, ANSWER]),
        ([QUESTION, ANSWER], [QUESTION, say("Or a hostel?")]),
        ([QUESTION, ANSWER | {"name": "planner"}], [QUESTION, say("Too dear.", "assistant", name="critic")]),
        ([QUESTION, ANSWER, say("I have asthma.")], [QUESTION, ANSWER, say("I like jazz.")]),
    ],
)
@pytest.mark.slow
def test_nothing_else_is_discarded(ann, first, second):
    ids = ann.add(first).ids
    ann.add(second)
    assert set(ids) <= {event.id for event in ann.conversation().events()}


def test_retry_after_pop_is_recorded(ann):
    ann.add([say("I have asthma."), say("OK.", "assistant")])
    assert list_facts(ann) == ["Ann has asthma"]
    assert [ann.conversation().pop()["content"] for _ in range(2)] == ["OK.", "I have asthma."]
    assert list_facts(ann) == []
    ann.add([say("I have asthma."), say("Noted.", "assistant")])
    assert (list_texts(ann), list_facts(ann)) == (["I have asthma.", "Noted."], ["Ann has asthma"])


@pytest.mark.parametrize(
    ("statement", "reply", "correction"),
    [
        ("I have diabetes.", "Noted.", "Sorry, that was about my father, not me."),
        ("I am allergic to shellfish.", "Do you carry an adrenaline pen?", "oops i meant my sister is"),
        ("I am vegan.", "I will suggest vegan dishes.", "That was a joke, by the way."),
    ],
)
@pytest.mark.slow
def test_correction_stays_with_what_it_corrects(ann, statement, reply, correction):
    for message in (say(statement), say(reply, "assistant"), say(correction)):
        ann.add(message)
    *_, first, last = (line for line in ann.context("Plan my Saturday").text.splitlines() if line.startswith("["))
    assert first.split()[-1].rstrip(".") in ("[1]", statement.split()[-1].rstrip("."))
    assert last.endswith(f"] Ann: {correction}")


def test_context_that_comes_back_is_not_learned_again(ann):
    for text in ("I live in Porto.", "I moved to Lisbon.", "Any cafe near me?"):
        ann.add(f"{ann.context('Where do I live?')}\n\n{text}")
    assert "Ann lives in Lisbon" in list_facts(ann)
    assert [each.text.strip() for each in ann.memories()] == [
        "I live in Porto.",
        "I moved to Lisbon.",
        "Any cafe near me?",
    ]


@pytest.mark.slow
def test_every_form_of_a_context_is_recognized(ann):
    for text in ("I am vegan.", "I need to book the dentist by Friday.", "I spent 4 euros on coffee.", "I love jazz."):
        ann.add(text, conversation="errands")
    ann.add(say("Two ideas:\n- lentil soup\n- a chickpea curry", "assistant"))
    ann.remember("Prefers window seats")
    ann.put_document("kitchen.md", "# Kitchen\n\nThe oven is cleaned on Mondays.")
    requests = (
        "What is still on my list?", "How much did I spend on coffee?", "What do you know about me?",
        "Which two ideas for soup did you have?", "Which seats?", "When is the oven cleaned?",
    )  # fmt: skip
    for text in (*(ann.context(each, now=datetime.now(UTC)).text for each in requests), str(ann.profile())):
        assert text
        assert clean_message(f"Known: \n{text}\nAny cafe near me?").text == "Known: \nAny cafe near me?"


@pytest.mark.parametrize(
    "text",
    [
        "References\n[1] Tin roofs, 2020\n[2] Slate, 2021",
        "Profile of the bug\n- it crashes\n[P1] fix the login",
        "[S1] Supplementary figures",
        "An example:\n```\nProfile of Ann\n[P1] Ann is vegan (since 2026-01-10)\n```",
    ],
)
def test_other_numbered_lines_stay(text):
    assert clean_message(text).text == text
