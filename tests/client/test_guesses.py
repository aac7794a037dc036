"""What is asserted after long messages of work, and how guessed tasks expire. The messages are model-written."""

from datetime import UTC, datetime, timedelta

import pytest

from engine.memory.lifecycle.forgetting.commands import GUESS_TEXT
from engine.memory.lifecycle.tracking.progress import MIN_LATER_MESSAGES
from engine.memory.lifecycle.tracking.task_endings import OVERDUE_DAYS, UNDATED_DAYS
from tests.harness.minilm_model import needs_model
from tests.harness.waiting import wait_until

pytestmark = [needs_model, pytest.mark.slow]

START = datetime(2025, 1, 6, 9, tzinfo=UTC)
WORK = "The tender is back from the lawyers with two small changes, and the client has seen neither of them yet."
PROPOSE = "mutation($input: ProposeInput!) { propose(input: $input) { __typename } }"
GUESSED_FROM = "MATCH (:Proposal {category: 'plea'})-[:DERIVED_FROM]->(e:Event) RETURN e.content AS text"


def say(user, text, day=0):
    time = START + timedelta(days=day)
    user.add({"role": "user", "content": text, "time": time.isoformat()}, conversation=f"c{day}")
    user.memories(limit=1)


def chat(user, day, count=MIN_LATER_MESSAGES):
    """Talk of other things, and return the IDs of the messages."""
    time = (START + timedelta(days=day)).isoformat()
    texts = (f"Room {day}.{number} has new chairs." for number in range(count))
    return user.add([{"role": "user", "content": text, "time": time} for text in texts], conversation=f"c{day}").ids


def list_titles(user, **options):
    return [task.title for task in user.tasks(**options)]


def read_result(user):
    (row,) = user.query("MATCH (t:Task) RETURN t.status AS status, t.result AS result")
    return row["status"], row["result"]


@pytest.mark.parametrize(
    ("text", "days"),
    [("I need to return the ladder tomorrow.", OVERDUE_DAYS + 1), ("I need to descale the kettle.", UNDATED_DAYS)],
)
def test_a_guessed_task_expires_while_its_user_talks_of_other_things(ann, text, days):
    say(ann, text)
    chat(ann, days - 1)
    chat(ann, days + 2, MIN_LATER_MESSAGES - 1)
    assert read_result(ann) == ("open", None)

    chat(ann, days + 3, 1)

    assert ann.tasks() == []
    assert read_result(ann) == ("abandoned", "expired")
    assert "To-dos" not in ann.context("What's still on my to-do list?").text
    assert "abandoned" not in ann.context(text).text


def test_a_later_message_renews_or_finishes_an_expired_task(ann):
    say(ann, "I need to descale the kettle.")
    chat(ann, UNDATED_DAYS + 5)

    say(ann, "I still need to descale the kettle.", UNDATED_DAYS + 6)
    assert read_result(ann) == ("open", None)

    chat(ann, 3 * UNDATED_DAYS)
    say(ann, "I descaled the kettle.", 3 * UNDATED_DAYS + 1)
    assert read_result(ann) == ("done", None)


def test_what_a_person_has_asked_for_or_reopened_does_not_expire(ann):
    say(ann, "Add oil the hinges to my to-do list.")
    say(ann, "I need to descale the kettle.", 1)
    chat(ann, UNDATED_DAYS + 5)
    assert list_titles(ann) == ["Oil the hinges"]

    ann.reopen_task(ann.tasks(status="abandoned")[0].id)
    chat(ann, 3 * UNDATED_DAYS)

    assert list_titles(ann) == ["Oil the hinges", "Descale the kettle"]


def test_a_task_returns_if_a_message_with_a_wrong_date_is_forgotten(ann):
    say(ann, "I need to descale the kettle.")
    misdated, *_ = chat(ann, 2 * UNDATED_DAYS)
    assert ann.tasks() == []

    ann.forget(misdated)

    wait_until(lambda: list_titles(ann) == ["Descale the kettle"])


def test_a_long_message_gives_what_its_writer_states(ann):
    say(ann, f"{WORK} Book a table for the signing, and note that I am allergic to walnuts.")
    say(ann, f"{WORK} Send it on today. I also have to renew my driving licence by Friday.", 1)
    say(ann, f"{WORK} From now on, always put Ottilie in copy when you write to a client.", 2)

    context = ann.context("What is the capital of Peru?").text

    assert "walnuts" in context
    assert "Ottilie in copy" in context
    assert list_titles(ann) == ["Renew my driving licence"]


def test_a_long_message_gives_nothing_of_what_only_looks_like_it(ann):
    messages = [
        "Give me a gentle route for this evening that keeps to his arthritis advice, and say when we should head home.",
        "I have about fifteen minutes before the school run and I want tomorrow sorted, not a lecture.",
        "I don't need anything written, I just want the background remembered for the renewal.",
        "I'm working from the spare room while the plasterer has the office.",
    ]
    for day, text in enumerate(messages):
        say(ann, f"{WORK} {text}", day)

    assert ann.context("What is the capital of Peru?").text == ""
    assert ann.amounts() == []
    assert list(ann.query("MATCH (p:Proposal {category: 'plea'}) RETURN p.id")) == []
    assert not any(words in str(ann.profile()) for words in ("arthritis", "spare room"))


@pytest.mark.parametrize(
    "text",
    [
        "Find me 15 with Osric tomorrow to look at the signage proofs.",
        "Going into the 2:30 with Osric and Hedda.",
        "Reply with the caveats.",
    ],
)
def test_a_terse_order_or_remark_gives_no_fragment_of_a_task(ann, text):
    say(ann, text)

    assert list_titles(ann) == []


def test_the_middle_of_a_long_message_is_read_if_it_tells_of_its_writer(ann):
    report = " ".join(f"Loader {number} retries each request before it reports a timeout." for number in range(25))
    say(ann, f"{report} I am allergic to walnuts, by the way. {report}")

    assert "walnuts" in ann.context("What is the capital of Peru?").text


def test_the_profile_quotes_a_rule_with_the_words_that_say_what_it_is_about(ann):
    say(ann, "A temp paid one invoice twice in March. In future always match the number beforehand.")

    assert "paid one invoice twice in March. In future always match" in str(ann.profile())


def test_a_stored_guess_is_withdrawn_if_its_message_is_no_forget_request(ann):
    """Release 0.8.0 has stored such proposals for ordinary messages of work."""
    (matter,) = ann.add("The van was bought on credit.", conversation="van").ids
    for text in (WORK, "Don't keep the counter in memory, write it to a file."):
        (message,) = ann.add(text, conversation=text).ids
        links = [{"kind": "DERIVED_FROM", "target": {"id": message}}]
        guess = {"text": GUESS_TEXT, "category": "plea", "command": "RetireItem", "input": {"id": matter}}
        ann.graphql(PROPOSE, {"input": guess | {"links": links}})
    assert len(ann.query(GUESSED_FROM)) >= 2

    # The owner's items are checked after a change, as they are after an upgrade.
    (other,) = chat(ann, 0, 1)
    ann.memories(limit=1)
    ann.forget(other)

    wait_until(lambda: {row["text"][:10] for row in ann.query(GUESSED_FROM)} == {"Don't keep"})
