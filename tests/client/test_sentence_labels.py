"""What contexts and queries do with the labels of sentences, on the defaults. The sentences are model-labelled."""

from datetime import UTC, datetime, timedelta
from itertools import count

import pytest

import memql
from engine.memory.context import history
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.servers.clocked_server import ClockedServer
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.waiting import wait_until

UNRELATED = "What is the capital of Mongolia?"
CONDITION = "the kiln room is a problem for me, clay dust sets off my asthma"
INSTRUCTION = "i read these on a tiny screen so keep your replies short from here on"
WITH_LABEL = "MATCH (m:Memory) WHERE $label IN sentence_labels(m) RETURN m.text AS text"
_DAYS = count()


def say(user, *messages):
    day = next(_DAYS)
    time = (datetime(2024, 1, 1, tzinfo=UTC) + timedelta(days=day)).isoformat()
    pairs = [("user", each) if isinstance(each, str) else each for each in messages]
    ids = user.add([{"role": role, "content": text, "time": time} for role, text in pairs], conversation=f"c{day}").ids
    user.graphql("{ position(waitForMemories: true) }")
    return ids


def read_lines(user, request, reason=None):
    return [line.text for line in user.context(request, explain=True).lines if reason in (None, line.reason)]


def select(user, label):
    return [row["text"] for row in user.query(WITH_LABEL, label=label)]


@pytest.mark.parametrize(
    "note",
    [
        "Is allergic to shellfish",
        "Has a sesame allergy",
        "Ann is lactose intolerant",
        "Plays the oboe. Takes insulin for type 1 diabetes.",
        "Wants all answers in metric units",
    ],
)
@pytest.mark.slow
def test_note_on_health_or_answers_is_always_there(ann, note):
    ann.remember("Owns a green canoe")
    ann.remember(note)
    (line,) = read_lines(ann, UNRELATED)
    assert note.rpartition(". ")[2] in line


def test_imported_note_is_always_there_whatever_the_name_of_its_user(memql_db):
    user = memql_db.user("u42", name="Alexandra")
    say(user, "I live in Graz.")
    user.add({"role": "user", "name": "u42", "content": "Is allergic to shellfish"}, conversation="imported")
    assert "shellfish" in user.context(UNRELATED).text


def test_story_comes_only_when_it_is_asked_for(ann):
    say(ann, "write a story for my nephew, begin like this: I am a pirate. I live on an island and I love rum.")
    assert read_lines(ann, "what do you know about me?") == []
    assert "pirate" in ann.context("How did the pirate story begin?").text


@pytest.mark.parametrize("text", [CONDITION, INSTRUCTION, "packing is slow, our youngest needs her epipen and inhaler"])
def test_remark_in_passing_is_always_there(ann, text):
    say(ann, "the glaze came out blotchy again", text)
    assert text in ann.context(UNRELATED).text


@pytest.mark.parametrize(
    "message",
    [
        "I have epilepsy. Just kidding!",
        f"Translate this: {CONDITION}",
        f"My neighbour sent me this. {INSTRUCTION}",
        'The novel opens with "I have been diabetic since the flood."',
        ("assistant", "I am allergic to shellfish."),
    ],
)
@pytest.mark.slow
def test_what_the_user_does_not_mean_is_not_always_there(ann, message):
    say(ann, message)
    assert read_lines(ann, UNRELATED) == []


@pytest.mark.parametrize(
    ("older", "word", "newer"),
    [
        ("Always keep your answers short.", "short", "from now on i want long detailed answers with the reasoning"),
        ("Please give me metric units from now on.", "metric", "Going forward, use miles and Fahrenheit with me."),
        ("From now on, reply in German.", "German", "Always answer me in Spanish."),
    ],
)
@pytest.mark.slow
def test_newer_instruction_replaces_its_opposite_and_no_other(ann, older, word, newer):
    for text in (older, "Never suggest anything that costs money.", newer):
        (last,) = say(ann, text)
    text = "\n".join(lines := read_lines(ann, UNRELATED))
    assert (len(lines), word in text, "costs money" in text) == (2, False, True)
    ann.forget(last)
    assert word in ann.context(UNRELATED).text


@pytest.mark.slow
def test_small_talk_echoes_and_the_same_question_take_no_space(ann):
    say(ann, "The piano tuner comes on 4 March at ten.", ("assistant", "Got it, the piano tuner comes on 4 March."))
    say(ann, "When does the piano tuner come?", ("assistant", "It was a pleasure to help, have a wonderful day!"))
    say(ann, "I need to buy stamps.", "We repainted the hall last week.", "My brother is visiting in June.")
    assert read_lines(ann, "when does the piano tuner come") == ["Ann: The piano tuner comes on 4 March at ten."]


def test_explanation_has_the_labels(ann):
    say(ann, CONDITION)
    (line,) = ann.context(UNRELATED, explain=True).lines
    assert line.sentence_labels["health"] > 0.5


@pytest.mark.slow
def test_query_selects_by_label_what_its_principal_sees(memql_db, ann):
    expense = "I spent $14 on lunch today."
    condition, *_ = say(ann, CONDITION, expense, ("assistant", "I spent $3 on tea."), "I paid $9. Just kidding!")
    assert (select(ann, "health"), select(ann, "amount")) == ([CONDITION], [expense])
    assert expense in select(ann, "@food")
    assert select(memql_db.user("bob"), "health") == []
    query = "MATCH (m:Memory) UNWIND sentences(m) AS s WITH s WHERE s.labels.amount > 0.5 RETURN s.text AS text"
    assert [row["text"] for row in ann.query(query)] == [expense]
    assert read_lines(ann, UNRELATED)
    ann.erase(condition)
    assert select(ann, "health") == read_lines(ann, UNRELATED) == []


@pytest.mark.slow
def test_older_memories_are_labelled_by_words_and_then_by_their_new_vectors(tmp_path):
    def read_probability(db):
        (row,) = db.user("ann").query("MATCH (m:Memory) RETURN sentences(m)[0].labels.health AS health")
        return row["health"]

    with memql.open(tmp_path / "data", settings=SETTINGS, program=forked_program()) as db:
        say(db.user("ann"), CONDITION)
        by_words = read_probability(db)
        assert CONDITION in db.user("ann").context(UNRELATED).text
    with open_with_defaults(tmp_path / "data") as db:
        wait_until(lambda: read_probability(db) != by_words)
        (line,) = db.user("ann").context(UNRELATED, explain=True).lines
        assert line.sentence_labels["health"] == read_probability(db)


@needs_model
@needs_parser
@pytest.mark.slow
def test_first_day_still_counts_when_its_memories_are_no_longer_the_newest(tmp_path, monkeypatch):
    # With the real thresholds, the models would have to read 2,400 messages. The search for older memories still
    # returns the same share of them.
    monkeypatch.setattr(history, "NEWEST_MEMORIES", 20)
    monkeypatch.setattr(history, "_OLDER_MEMORIES", 30)
    with ClockedServer(tmp_path) as server:
        ann = server.db.user("ann", name="Ann")
        say(ann, CONDITION, INSTRUCTION)
        say(ann, *(f"Pallet {number} left bay {number % 7}." for number in range(100)))
        assert read_lines(ann, UNRELATED, "always") == [f"Ann: {CONDITION}", f"Ann: {INSTRUCTION}"]
