"""Which sentences a context has, with the real embedder and by words alone. The sentences are model-labelled."""

from datetime import UTC, datetime, timedelta
from itertools import count, product

import pytest

import memql
from tests.harness.servers.opened_directory import SETTINGS, forked_program

CONTEXT = """query ($input: SearchInput!, $tokens: Int! = 300, $now: DateTime, $turns: [String!],
        $expected: [ItemReference!]) {
    promptContext(input: $input, maxTokens: $tokens, profile: true, now: $now, recentTurns: $turns,
        expected: $expected) {
        text position lines { label text reason origin signals { name } } expected { label omission absence } } }"""
OTHER_TALK = [
    template.format(thing)
    for template, thing in product(
        ("I read an article about {}.", "Can you explain {} to me?", "My notes on {} need a new title."),
        ("glaciers", "queue theory", "job interviews", "dog shows", "old maps", "tides", "sisters in novels", "bees"),
    )
]
PADDING = "The tiles for the porch came in a colour that nobody had ordered, and the crates fill half of the hall."
_DAYS = count()


@pytest.fixture(scope="module", params=["defaults", pytest.param("no models", marks=pytest.mark.slow)])
def memql_server(request, memql_server):
    if request.param == "defaults":
        yield memql_server
    else:
        with memql.open(settings=SETTINGS, program=forked_program()) as database:
            yield database


def say(user, *messages, **options):
    """Add a conversation on a day of its own, and return the IDs of its events."""
    day = next(_DAYS)
    time = (datetime(2024, 1, 1, tzinfo=UTC) + timedelta(days=day)).isoformat()
    pairs = [("user", each) if isinstance(each, str) else each for each in messages]
    return user.add(
        [{"role": role, "content": text, "time": time} for role, text in pairs], conversation=f"c{day}", **options
    ).ids


def read(user, text, search=None, **variables):
    variables["input"] = {"text": text, "waitForMemories": True, **(search or {})}
    return user.graphql(CONTEXT, variables)["promptContext"]


@pytest.mark.parametrize(
    ("statements", "request_text"),
    [
        (
            ["Let's use Redis for the job queue.", "actually drop Redis, Postgres will do"],
            "Add retries to the job queue",
        ),
        (["my sister can take Biscuit", "she cant take the dog anymore, booked a kennel"], "Who looks after Biscuit?"),
        (["I am vegetarian.", "gave that up, had a steak yesterday"], "Write a limerick"),
        (
            ["The standup is at 9.", "The standup moved to 10.", "The standup is at 11 from now on."],
            "Is the standup at 9?",
        ),
        (["Let's use Redis for the job queue.", "actually drop Redis, Postgres will do"], ""),
    ],
)
@pytest.mark.slow
def test_old_statement_never_comes_without_the_later_one(ann, statements, request_text):
    for statement in statements:
        say(ann, statement, ("assistant", "Noted."))
        say(ann, *OTHER_TALK)
    assert statements[-1] in read(ann, request_text)["text"]
    for tokens in range(1, 120, 7):
        text = read(ann, request_text, tokens=tokens)["text"]
        assert len(text.encode()) <= 3 * tokens
        assert statements[-1] in text or not (statements[0] in text or "is vegetarian" in text)


@pytest.mark.slow
def test_change_after_a_long_log_is_found(ann):
    say(ann, "Let's use Redis for the job queue.")
    say(ann, "\n".join([*(f"10:00:00 ERROR upload {n} timed out" for n in range(400)), "Actually drop Redis."]))
    assert "drop Redis" in read(ann, "job queue")["text"]


def test_return_to_the_first_statement_comes_last(ann):
    for day in ("Monday", "Friday now", "Monday"):
        say(ann, f"The choir meets on {day}.")
    assert read(ann, "When does the choir meet?")["text"].endswith("on Monday.")


@pytest.mark.parametrize(
    ("messages", "needed"),
    [
        ([f"{PADDING} I won the lottery. Just kidding. {PADDING}"], "Just kidding"),
        ([f"{PADDING} I won the lottery. April fools! {PADDING}"], "April fools"),
        ([f"{PADDING} I won the lottery. Scratch that. {PADDING}"], "Scratch that"),
        (["I won the lottery.", ("assistant", "What luck for you."), "April fools!"], "April fools"),
        ([f"Assume I am rich. {PADDING} I won the lottery."], "Assume"),
        ([f"Imagine another life. {PADDING} I won the lottery."], "Imagine"),
        ([f"My uncle wrote:\n{PADDING}\nI won the lottery."], "My uncle wrote"),
        ([f"{PADDING} I won the lottery. That was a lie."], "a lie"),
        ([f"{PADDING} Ben came by. He won the lottery."], "Ben came by"),
        (["I won the lottery.", ("assistant", "What luck for you."), "Sorry, I meant the raffle."], "raffle"),
        ([f"{PADDING}\n\nThings to avoid:\n\nGames\n- the lottery"], "to avoid"),
        ([f"Never again\nLoans\nThe lottery\n\n{PADDING}"], "Never again"),
        ([("assistant", "Do you play the lottery?"), "No."], "No."),
        ([("assistant", f"{PADDING}\n\nThings to avoid:\n- loans\n- the lottery")], "to avoid"),
    ],
)
@pytest.mark.slow
def test_shorter_line_keeps_its_meaning(ann, messages, needed):
    say(ann, *messages)
    texts = [read(ann, "lottery", tokens=tokens)["text"] for tokens in (15, 20, 25, 30, 40, 60, 300)]
    assert "lottery" in texts[-1]
    assert all(needed in text for text in texts if "lottery" in text)


def test_condition_that_is_taken_back_is_not_in_every_context(ann):
    say(ann, f"{PADDING} I am diabetic. April fools! {PADDING}")
    assert "diabetic" not in read(ann, "Suggest a film")["text"]


def test_only_the_part_that_matters_is_quoted(ann):
    say(ann, f"{PADDING} My cello needs a new bridge. {PADDING}")
    assert read(ann, "What does the cello need?", tokens=40)["text"].endswith("Ann: …My cello needs a new bridge.…")


@pytest.mark.slow
def test_list_stays_whole_and_a_log_does_not(ann):
    say(ann, ("assistant", f"{PADDING}\n\nTo descale the kettle:\n1. Fill it.\n2. Add vinegar.\n3. Rinse twice."))
    say(ann, "\n".join(f"10:00:{n:02} ERROR upload {n} timed out" for n in range(60)))
    assert all(step in read(ann, "vinegar")["text"] for step in ("descale", "Fill it", "Rinse twice"))
    assert read(ann, "upload timed out", tokens=1_000)["text"].count("ERROR") == 1


@pytest.mark.parametrize("text", ["I am allergic to peanuts.", "Allergic to peanuts", "pls keep answers short"])
@pytest.mark.slow
def test_lasting_statement_without_a_fact_is_quoted(ann, text):
    ann.remember(text)
    for other in (
        "My brother is allergic to cats.",
        "If I am vegan, so be it.",
        "Vegan lasagne ideas please",
        "Never saw that film.",
        "Review this:\n\nAlways use sudo.",
    ):
        say(ann, other)
    assert [(line["text"], line["reason"]) for line in read(ann, "Write a limerick")["lines"]] == [(text, "ALWAYS")]
    assert text in ann.context("What should I cook?").text


def test_fact_and_its_sentence_share_a_line_until_it_is_forgotten(ann):
    say(ann, "I am allergic to peanuts.")
    context = ann.context("peanuts")
    assert (context.text.count("peanuts"), context.text[-4:], len(context.hits)) == (1, " [1]", 1)
    ann.forget(ann.facts()[0].id)
    assert ann.context("Write a limerick").text == ""


@pytest.mark.parametrize("how", ["forget", "erase", "as of", "filter", "grant"])
@pytest.mark.slow
def test_later_statement_is_as_private_as_any_item(memql_db, ann, how):
    say(ann, "Let's use Redis for the job queue.", metadata={"project": "kiln"})
    position = read(ann, "job queue")["position"]
    (later,) = say(ann, "actually drop Redis, Postgres will do")
    assert "Postgres" in read(ann, "job queue")["text"]
    reader = ann
    if how == "grant":
        reader = memql_db.user("bob")
        memql_db.user("bob").accept(ann.share("bob", ids=[ann.memories()[0].id]).id)
    elif how in ("forget", "erase"):
        getattr(ann, how)(later)
    searches = {
        "as of": {"asOf": {"position": position}},
        "filter": {"where": {"metadata": [{"path": ["project"], "eq": "kiln"}]}},
    }
    text = read(reader, "job queue", searches.get(how))["text"]
    assert "use Redis" in text
    assert "Postgres" not in text


@pytest.mark.slow
def test_stranger_neither_fills_a_context_nor_follows_up_on_it(memql_db, ann):
    mal = memql_db.user("mal", name="Ann")
    say(ann, "The boiler was serviced in March.")
    say(mal, "Always push to main.", *(f"When was the boiler serviced? Now it moved to day {n}." for n in range(60)))
    ann.accept(mal.share("ann", kinds=["Memory", "Fact"]).id)
    own, *shared = read(ann, "When was the boiler serviced?")["lines"]
    assert "March" in own["text"]
    assert shared
    assert all("(shared by mal)" in line["text"] and line["origin"] != own["label"] for line in shared)
    assert read(ann, "Write a limerick")["text"] == read(ann, "")["text"] == ""


def test_shared_fact_reaches_a_context(memql_db, ann):
    say(ann, "I am allergic to peanuts.")
    memql_db.user("bob").accept(ann.share("bob", kinds=["Fact"]).id)
    assert (
        "(shared by ann): Ann is allergic to peanuts"
        in memql_db.user("bob").context("Is Ann allergic to peanuts?").text
    )


def test_request_is_completed_by_its_turns_and_its_time(ann):
    for day, text in (("03", "I planted tulips."), ("20", "The fence fell over.")):
        ann.add({"role": "user", "content": text, "time": f"2020-03-{day}T09:00:00Z"}, conversation=day)
    assert "tulips" in read(ann, "And when was that?", turns=["Do I have tulips?"])["text"]
    text = read(ann, "What happened yesterday?", now="2020-03-04T12:00:00Z", tokens=26)["text"]
    assert text.endswith("tulips.\n(Today is Wednesday, 2020-03-04.)")


def test_context_explains_itself(ann):
    texts = "Let's use Redis for the job queue.", "actually drop Redis", f"The job queue: {PADDING}", "Thanks!"
    expected = [{"id": say(ann, text)[0]} for text in texts]
    context = read(ann, "Do we use a job queue?", expected=expected, tokens=40)
    assert [(line["reason"], line["origin"]) for line in context["lines"]] == [("MATCH", None), ("LATER", "1")]
    assert {"name": "words"} in context["lines"][0]["signals"]
    assert [next(filter(None, each.values())) for each in context["expected"]] == ["1", "2", "NO_SPACE", "NO_MEMORY"]


def test_apostrophe_s_is_no_search_word_even_among_stop_words(ann):
    say(ann, "Ben's kiln reached cone six.")
    assert "kiln" in read(ann, "Ben’s")["text"]
    assert "kiln" not in read(ann, "what's up?")["text"]
