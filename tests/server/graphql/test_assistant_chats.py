"""Chats between a user without a name and an assistant: roles, long replies, repeated questions and short answers.

The sentences are model-written.
"""

import pytest

from tests.harness.hash_embedder import HashEmbedder

CONTEXT = "query ($text: String!) { promptContext(input: {text: $text, waitForMemories: true}) { text } }"
SEARCH = """
    query ($text: String!) {
        search(input: {text: $text, waitForMemories: true, minRelevance: 0}, first: 10) {
            edges { node { ... on Memory { text } } sources { externalKey } }
        }
    }
"""
TOPICS = "tyres brakes chain saddle lights gears pedals spokes bell rack pump lock".split()


@pytest.fixture(params=[HashEmbedder, lambda: None], ids=["vectors", "words"])
async def caller(open_server, request):
    async with open_server(request.param(), consolidate=True) as caller:
        yield caller


async def record(caller, stream, *messages, **event):
    """Record pairs of role and content. Their keys are `STREAM/0` and so on."""
    events = [
        {"role": role, "content": content, "externalKey": f"{stream}/{number}", **event}
        for number, (role, content) in enumerate(messages)
    ]
    await caller.do("recordEvents", stream={"key": stream}, events=events)
    await caller.ask("{ memories(waitForMemories: true) { totalCount } }")


async def search(caller, text):
    edges = (await caller.ask(SEARCH, None, text=text))["search"]["edges"]
    return [edge["sources"][0]["externalKey"] for edge in edges]


async def read_context(caller, text):
    return (await caller.ask(CONTEXT, None, text=text))["promptContext"]["text"].splitlines()[1:]


async def read_texts(caller, field):
    return [node["text"] for node in (await caller.ask(f"{{ {field} {{ nodes {{ text }} }} }}"))[field]["nodes"]]


# Roles


@pytest.mark.parametrize(
    ("role", "facts"),
    [
        *((role, ["Rook lives in Tartu"]) for role in ("user", "Human", "moderator", None)),
        *((role, []) for role in ("assistant", "AI", "model", "bot", "tool", "function", "system", "developer")),
    ],
)
async def test_only_people_tell_facts_about_themselves(open_server, role, facts):
    async with open_server(consolidate=True) as caller:
        await record(caller, "chat", (role, "I live in Tartu."), author="Rook")
        assert await read_texts(caller, "facts") == facts


async def test_context_names_a_speaker_without_a_name_by_role(caller):
    await record(caller, "chat", ("human", "The gravel bike needs new tyres."), ("ai", "Wide tyres suit gravel."))
    assert await read_context(caller, "gravel tyres") == [
        "[1] human: The gravel bike needs new tyres.",
        "[2] ai: Wide tyres suit gravel.",
    ]


# Long replies


def write_long_reply(sentence):
    paragraphs = [f"Check the {topic} every month, and clean each part with a dry cloth. " * 8 for topic in TOPICS]
    return "\n\n".join([*paragraphs[:5], sentence, *paragraphs[5:]])


async def test_long_replies_do_not_crowd_out_what_the_user_said(caller):
    """The best passage of each reply matches better than what the user said."""
    for number in range(12):
        reply = write_long_reply(f"Set a touring bike budget of {number}00. " * 30)
        await record(caller, f"chat-{number}", ("assistant", reply))
    await record(caller, "plans", ("user", "We talked it over at home, and the budget for my touring bike is 900."))
    assert (await search(caller, "What is my touring bike budget?"))[0] == "plans/0"


@pytest.mark.parametrize("question", ["Which panniers did you recommend?", "the panniers that you suggested"])
async def test_question_about_a_reply_finds_it(caller, question):
    reply = write_long_reply("I recommend and suggest canvas panniers. Canvas panniers last.")
    await record(caller, "advice", ("user", "Which panniers are good?"), ("assistant", reply))
    await record(caller, "trip", ("user", "It rained on the whole trip and the old panniers and the tent got wet."))
    assert (await search(caller, question))[0] == "advice/1"


# Duplicates


async def test_duplicates_are_one_hit(caller):
    for number in range(12):
        await record(caller, f"chat-{number}", ("user", "Which saddle size do I ride?"))
    await record(caller, "fitting", ("user", "After the fitting last spring I changed to a saddle of 155 mm."))
    hits = await search(caller, "Which saddle size do I ride?")
    assert sorted(key.split("-")[0] for key in hits) == ["chat", "fitting/0"]


async def test_same_words_of_two_people_or_about_two_days_are_not_duplicates(caller):
    await record(caller, "ana", ("user", "The freewheel is loose."), author="Ana")
    await record(caller, "eli", ("user", "The freewheel is loose."), author="Eli")
    for day in ("01", "08"):
        await record(caller, day, ("user", "I had a puncture today."), occurredAt=f"2026-05-{day}T09:00:00Z")
    assert {"ana/0", "eli/0", "01/0", "08/0"} <= {*await search(caller, "freewheel puncture")}


# Short answers


@pytest.mark.parametrize("is_one_batch", [True, False])
async def test_yes_and_no_stay_with_their_questions(caller, is_one_batch):
    messages = [("ai", "Do you own a helmet?"), ("human", "Yes."), ("ai", "Do you ride at night?"), ("human", "No.")]
    events = [{"role": role, "content": content} for role, content in messages]
    for batch in [events] if is_one_batch else [[event] for event in events]:
        await caller.do("recordEvents", stream={"key": "chat"}, events=batch)
        await caller.ask("{ memories(waitForMemories: true) { totalCount } }")
    assert await read_context(caller, "helmet at night") == [
        f"[{number}] {role}: {content}" for number, (role, content) in enumerate(messages, 1)
    ]


async def test_yes_that_answers_no_question_makes_no_memory(caller):
    kept = [("ai", "The frame is steel."), ("human", "Is the fork steel too?")]
    await record(caller, "chat", kept[0], ("human", "Yes."), kept[1], ("human", "No."), ("ai", "Thanks!"))
    assert sorted(await read_texts(caller, "memories")) == sorted(content for _, content in kept)
