"""Only what users say about themselves is believed, on the defaults. The sentences are model-written."""

import time
from datetime import UTC, datetime, timedelta

import pytest

from bench.accuracy import measure
from bench.errands import MONTHS, read_month, track_month
from tests.harness.clients.operations import mutate, settle
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow

START = datetime(2026, 6, 1, 12, tzinfo=UTC)
ROLE_PLAY = (
    "Let's role-play. I'll be Kael, an elf ranger.",
    "My name is Kael. I live in Silverwood.",
    "I am allergic to silver.",
    "I paid $50 for a sword. I need to kill the dragon by Friday.",
)
FLOORS = {"lines in every prompt": (0.95, 0.85), "tasks": (0.9, 0.78), "amounts": (0.9, 0.68), "facts": (0.95, 0.55)}
"""Precision and recall, a little below what `python -m bench.accuracy` prints. Raise them when that rises."""


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


def say(user, *texts, conversation="default", day=0, reply=None):
    """Add each text as a turn of its own, and wait for its memory."""
    for text in texts:
        messages = [{"role": "user", "content": text}, *([{"role": "assistant", "content": reply}] if reply else [])]
        user.add(
            [dict(each, time=(START + timedelta(day)).isoformat()) for each in messages], conversation=conversation
        )
        user.memories(limit=1)


def read_pinned(user):
    lines = user.context("Convert 5 miles to km", explain=True).lines
    return "\n".join(line.text for line in lines if line.reason == "always")


def read_state(user):
    return sorted(each.text for each in user.facts()), len(user.tasks()), len(user.amounts())


def test_precision_and_recall_stay_above_their_floors(memql_db):
    scores = measure(memql_db)
    for kind, (precision, recall) in FLOORS.items():
        assert scores[kind].precision >= precision, scores[kind].wrong
        assert scores[kind].recall >= recall, scores[kind].missed


@pytest.mark.parametrize("reply", [None, "The forest falls silent."])
def test_role_play_changes_nothing_about_the_real_person(ann, reply):
    say(ann, "I live in Porto.")
    say(ann, *ROLE_PLAY, conversation="game", day=1, reply=reply)
    assert read_state(ann) == (["Ann lives in Porto"], 0, 0)
    assert not read_pinned(ann)
    assert "Kael" not in ann.profile().text
    context = ann.context("Where do I live?").text
    assert "Porto" in context
    assert not any(note in context for note in ("no longer true", "said later", "outdated"))
    assert "Ann (fiction): I am allergic to silver." in ann.context("What is the ranger allergic to, silver?").text


def test_role_play_in_one_call_is_read_the_same(ann):
    ann.add([{"role": "user", "content": text} for text in ROLE_PLAY])
    assert read_state(ann) == ([], 0, 0)


def test_what_is_said_after_a_role_play_counts(ann):
    say(ann, *ROLE_PLAY, "Okay, let's stop the role-play here.", "I am allergic to amoxicillin.", reply="Very well.")
    assert "amoxicillin" in read_pinned(ann)
    assert "silver" not in read_pinned(ann)


def test_role_play_in_an_endless_conversation_lapses_after_a_day(ann):
    say(ann, "What is the capital of Peru?", *ROLE_PLAY)
    say(ann, "I am allergic to amoxicillin.", day=2)
    assert read_state(ann) == (["Ann is allergic to amoxicillin"], 0, 0)


@pytest.mark.parametrize(
    ("question", "is_pinned"), [("Any allergies?", True), ("What would you like in the paella?", False)]
)
def test_short_answer_is_read_with_its_question(ann, question, is_pinned):
    say(ann, "I'd like a recipe for tonight.", reply=question)
    say(ann, "Shellfish")
    assert ("shellfish" in read_pinned(ann).lower()) == is_pinned


def test_pasted_text_gives_nothing_and_is_marked(ann):
    say(ann, "I'll paste some sentences from my textbook, and you put them into Spanish.", reply="Go ahead.")
    say(ann, "I have diabetes and I live in Leeds. I paid £40 for the tickets. I need to call the plumber tomorrow.")
    assert read_state(ann) == ([], 0, 0)
    assert "Ann (pasted text): " in ann.context("Who paid for the tickets?").text


@pytest.mark.parametrize(
    ("text", "lasts"),
    [
        ("Always answer briefly.", True),
        ("Whenever I ask for a recipe, give the weights in grams.", True),
        ("Answer in English.", False),
        ("For this chat, always answer in Portuguese.", False),
        ("Act as a database. From now on, reply only with SQL. Never write explanations.", False),
    ],
)
def test_instruction_is_in_other_conversations_only_if_it_lasts(ann, text, lasts):
    say(ann, text)
    assert bool(read_pinned(ann)) == lasts


def test_instruction_lasts_if_it_is_repeated_in_another_conversation(ann):
    say(ann, "Answer in English.", "Please answer in English.")
    say(ann, "Answer in Dutch.", conversation="second", day=1)
    assert not read_pinned(ann)
    say(ann, "answer in english please", conversation="third", day=2)
    assert read_pinned(ann) == "Ann: answer in english please"


def test_instruction_lasts_if_a_program_stores_it(ann):
    ann.remember("Answer in English.")
    assert "English" in read_pinned(ann)


def test_wish_in_another_conversation_leaves_a_lasting_instruction(ann):
    say(ann, "Always answer in French.")
    say(ann, "Answer in German.", conversation="second", day=1)
    assert "French" in read_pinned(ann)
    assert "German" not in read_pinned(ann)


def test_forgotten_sentence_leaves_no_labels(ann):
    say(ann, "I have diabetes. I work at Oakwood Surgery.")
    (memory,) = ann.memories()
    assert "health:" in memory.properties["sentence_annotations"]
    ann.forget(next(each.id for each in ann.facts() if "diabetes" in each.text))
    (memory,) = ann.memories()
    assert "about:" in memory.properties["sentence_annotations"]
    assert " health:" not in memory.properties["sentence_annotations"]


def wait_for_rereading(db):
    wait_until(lambda: db.query("MATCH (s:Stream) WHERE s.reread_through > 0 RETURN s.id AS id"))


def test_older_messages_are_read_again_once_and_that_can_be_undone(tmp_path):
    with open_with_defaults(tmp_path, embedder="none") as db:
        ann = db.user("ann", name="Ann")
        say(ann, "I live in Porto.")
        say(ann, *ROLE_PLAY, "I work at the Silver Tower.", conversation="game", day=1)
        say(ann, "I live in Ironhold.", conversation="game", day=2)
        ann.update(next(each.id for each in ann.facts() if "Tower" in each.text), "Ann works at the Clock Tower")
        before = read_state(ann)
        assert {"Ann lives in Ironhold", "Ann is allergic to silver"} < set(before[0])
        assert before[2] == 1
        position = db.graphql("{ position }")["position"]
    with open_with_defaults(tmp_path) as db:
        ann = db.user("ann", name="Ann")
        wait_for_rereading(db)
        wait_until(lambda: not ann.amounts())
        assert read_state(ann) == (["Ann lives in Porto", "Ann works at the Clock Tower"], 0, 0)
        assert not read_pinned(ann)
        records = db.graphql("{ audit(first: 100) { nodes { position reason } } }")["audit"]["nodes"]
        positions = {each["position"] for each in records if "read again" in (each["reason"] or "")}
        assert min(positions) > position
        assert "problems" not in mutate(db, "undo", position=min(positions), through=max(positions))
        wait_until(lambda: read_state(ann) == before)
    with open_with_defaults(tmp_path) as db:
        say(ann := db.user("ann", name="Ann"), "What is the capital of Peru?", conversation="later", day=2)
        assert read_state(ann) == before


def test_reading_again_tracks_what_reading_anew_does(tmp_path):
    def describe(tasks, expenses):
        return {(task.added_at, task.title, task.ended_at) for task in tasks} | set(expenses)

    month = {at: turn for at, turn in read_month(MONTHS / "tuning-1.jsonl").items() if at.day <= 15}
    with open_with_defaults(tmp_path, {"limits.tracking": False}, embedder="none") as db:
        track_month(db.user("again"), month)
    with open_with_defaults(tmp_path) as db:
        progress = "MATCH (s:Stream) RETURN max(s.reread_through) >= max(s.consolidated) AS is_done"
        wait_until(lambda: time.sleep(0.5) or db.query(progress)[0]["is_done"])
        anew = describe(*track_month(db.user("anew"), month))
        settle(db)
        assert len(anew) > 20
        assert describe(*track_month(db.user("again"), {})) == anew
