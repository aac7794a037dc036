"""Work for the assistant gives no task and forgets nothing, on the defaults. The chats are model-written."""

from datetime import UTC, datetime, timedelta

import pytest

pytestmark = pytest.mark.slow

START = datetime(2026, 6, 1, 12, tzinfo=UTC)
INVITATION = "Write an invitation to our summer party", "Gladly. When and where is it?"
POEM = "Write a poem about rain", "Rain falls on the roofs."
PROGRAM = (
    "Write a linked list in C that knows its length", "Here is a list with a counter in its header.",
    "Make the counter update on delete too", "The counter is now decremented.",
    "The counter wastes space on small lists", "You could use a 16-bit counter.",
)  # fmt: skip
ADVERT = (
    "Write a product description for a steel kettle", "A sturdy kettle.",
    "Mention the price of 40 euros and the discount code", "A sturdy kettle for 40 euros, with a discount code.",
)  # fmt: skip


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


def chat(user, *texts, time=START):
    for number, text in enumerate(texts):
        user.add({"role": "assistant" if number % 2 else "user", "content": text, "time": time}, conversation="work")
        user.memories(limit=1)


@pytest.mark.parametrize(
    "texts",
    [
        [*INVITATION, "The party is on 12 June at 6pm at the Rowing Club"],
        ["make an announcement for parents. Sports day is on 19 June at 9am at Hill Park"],
        ["Write a note to my landlord", "What about?", "I have to hand back the keys on 30 June"],
        ["Help me write a cover letter", "What should it say?", "My goal is to become a team lead within two years"],
        ["Write a reminder to the team to submit timesheets by Friday"],
        ["Please remind your tenants to move their cars by 9 June"],
    ],
    ids=lambda texts: texts[0],
)
def test_details_of_a_draft_are_not_tracked(ann, texts):
    chat(ann, *texts)
    assert (ann.tasks(), ann.goals()) == ([], [])


@pytest.mark.parametrize(
    "texts",
    [
        [*INVITATION, "Wait, remind me to call the vet tomorrow"],
        ["Write a poem about rain. Also add call the vet to my to-do list."],
        [*POEM, "btw I need to call the vet tomorrow"],
    ],
)
def test_plain_request_or_aside_gives_a_task_during_work(ann, texts):
    chat(ann, *texts)
    assert [each.title for each in ann.tasks()] == ["Call the vet"]


def test_work_ends_with_a_pause(ann):
    chat(ann, *POEM)
    chat(ann, "The dentist is on 12 June at 3pm", time=START + timedelta(hours=2))
    assert [each.title for each in ann.tasks()] == ["Dentist"]


@pytest.mark.parametrize(
    "texts",
    [
        [*PROGRAM, "Try again, but do not keep the counter in memory", "Understood, I won't keep the counter."],
        [*ADVERT, "Please forget what I said about the price", "Okay, I won't mention it."],
    ],
    ids=["program", "advert"],
)
def test_direction_for_the_work_hides_nothing(ann, texts):
    chat(ann, *texts)
    assert [each.text for each in ann.memories()] == texts
    assert len(ann.query("MATCH (p:Proposal {command: 'EraseItem'}) RETURN p")) == 0


@pytest.mark.parametrize(
    ("texts", "secret"),
    [
        (["Sorry, I am slow today, I have diabetes.", "Take your time.", "Forget that I have diabetes."], "diabetes"),
        (["Please don't remember anything from this conversation."], "counter"),
    ],
)
def test_request_about_the_writer_or_the_chat_holds_during_work(ann, texts, secret):
    chat(ann, *PROGRAM, *texts, "I won't keep it.")
    assert secret not in str(ann.memories())
