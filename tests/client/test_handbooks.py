"""A support bot with a handbook: whole answers, follow-up questions, and no lines for other messages."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.clients.operations import set_labels

PAGES = {
    "Kiln errors": """## Error 41

The display shows error 41 and the kiln stops heating during the night.

The thermocouple has worked loose.

Unplug the unit. Open the rear panel. Tighten both brass screws.

## Error 52

The display shows error 52 while the lid is open.

Close the lid.""",
    "Wheel courses": """## Booking

Wheel courses for beginners run on six Tuesday evenings.

## Fees

A place costs 180 euros, and clay is included.""",
    "Shelf rental": """## Renting

Members can rent a shelf for drying their pots.

## Fees

A place costs 9 euros a month, and a padlock is included.""",
    "Parking": "Visitors park in the yard behind the bakery. The gate closes at ten.",
}
SHELF_TURNS = ["Can I rent a shelf to dry my pots?", "Yes, members can rent a shelf for drying."]
COURSE_TURNS = ["When are the wheel courses for beginners?", "They run on six Tuesday evenings."]
UNRELATED = [
    "Write a poem about a lighthouse keeper who closes the gate at night.",
    "How do I fix error handling in my Python script that parses dates?",
    "What is the capital of Mongolia?",
]


@pytest.fixture
def handbook(memql_db):
    for title, text in PAGES.items():
        memql_db.put_document(title, text, title=title, domain="organization")


def to_messages(turns):
    return [{"role": role, "content": text} for role, text in zip(("user", "assistant"), turns, strict=True)]


def test_a_symptom_comes_with_its_fix_under_one_heading(ann, handbook):
    lines = ann.context("My kiln stopped heating overnight, error 41").text.splitlines()
    assert lines[1:4] == [
        "[1] § Error 41: The display shows error 41 and the kiln stops heating during the night.",
        "[2] The thermocouple has worked loose.",
        "[3] Unplug the unit. Open the rear panel. Tighten both brass screws.",
    ]


def test_the_ids_of_headings_take_no_room(ann, memql_db):
    text = '# Glazes<a name="glazes-top"></a>\n\n## Storage<a name="storage"></a>\n\nKeep glazes away from frost.'
    memql_db.put_document("glazes", text, domain="organization")
    assert ann.context("How do I store glazes?").text.splitlines() == [
        "Document of the organization “Glazes”, not the user's words",
        "[1] § Storage: Keep glazes away from frost.",
    ]


def test_a_line_that_is_shown_alone_has_its_heading(ann, handbook):
    lines = ann.context("My kiln stopped heating overnight, error 41", explain=True).lines
    assert lines[1].text.endswith("§ Error 41: The thermocouple has worked loose.")


@pytest.mark.parametrize(
    ("turns", "title", "price"),
    [(SHELF_TURNS, "Shelf rental", "9 euros"), (COURSE_TURNS, "Wheel courses", "180 euros")],
)
def test_the_turns_say_what_a_follow_up_is_about(ann, handbook, turns, title, price):
    options = {"max_tokens": 75, "profile": False, "where": {"not": {"owner": ann.id}}}
    passed = ann.context("What does a place cost?", recent_turns=turns, **options).text
    assert (title in passed, price in passed, passed.count("euros")) == (True, True, 1)

    ann.add(to_messages(turns), conversation="help")
    assert ann.context("What does a place cost?", conversation="help", **options).text == passed


def test_another_users_conversation_does_not_count(ann, memql_db, handbook):
    memql_db.user("bob").add(to_messages(SHELF_TURNS), conversation="help")
    question = "What does a place cost each time?"
    assert ann.context(question, conversation="help").text == ann.context(question).text


@pytest.mark.parametrize("removal", ["withheld", "erased"])
def test_a_turn_that_models_may_not_see_does_not_choose_the_section(ann, memql_db, handbook, removal):
    """The chosen section would tell what the turn was about."""
    text = "## Meetings\n\nOur diabetes group meets weekly.\n\n## Fees\n\nA place costs 4 euros each time."
    memql_db.put_document("group", text, title="Diabetes group", domain="organization")
    ann.add("I have diabetes and take insulin.", conversation="help")

    def read_context(**options):
        return ann.context("What does a place cost?", profile=False, where={"not": {"owner": ann.id}}, **options).text

    assert read_context(conversation="help") != read_context()
    if removal == "withheld":
        set_labels(memql_db, withheld=["health"])
    else:
        ann.erase()
    assert read_context(conversation="help") == read_context()


@pytest.mark.parametrize("turns", [[], SHELF_TURNS], ids=["first", "aside"])
def test_unrelated_messages_get_no_lines(ann, handbook, turns):
    assert [ann.context(message, recent_turns=turns).text for message in UNRELATED] == [""] * len(UNRELATED)


def test_a_section_that_the_gate_keeps_out_is_explained(ann, handbook):
    (section,) = ann.search("Where do visitors park?", limit=1)
    (expected,) = ann.context(UNRELATED[0], expected=section.id).expected
    assert expected.reason == "irrelevant"


@pytest.mark.xfail(strict=True, reason="MiniLM sees so little in common (0.31) that the gate takes it for chance")
def test_a_question_in_other_words_gets_its_answer(ann, handbook):
    assert "behind the bakery" in ann.context("where can guests leave their cars?").text


def test_neither_documents_nor_memories_take_all_the_room(ann, memql_db):
    steps = [f"Glaze recipe {number} needs {number + 20} grams of feldspar and some quartz." for number in range(30)]
    memql_db.put_document("glazes", "\n\n".join(steps), title="Glaze recipes", domain="organization")
    notes = [f"I mixed my glaze with {number + 50} grams of feldspar for bowl {number}." for number in range(12)]
    ann.add([{"role": "user", "content": note} for note in notes])

    text = ann.context("How many grams of feldspar go into my glaze?", max_tokens=250).text
    assert text.count("Glaze recipe ") >= 2
    assert text.count("I mixed my glaze") >= 2


def test_an_insight_from_a_document_is_not_quoted(ann, memql_db, handbook):
    """A theme is known as one only some time after it was written. What somebody records is their own word."""
    (section,) = ann.search("Where do visitors park?", limit=1)
    create = """MATCH (m:Memory {id: $id})
        CREATE (:Insight {text: $text, external_key: $key, category: 'theme', domain: 'organization'})
        -[:DERIVED_FROM]->(m)"""
    memql_db.execute(create, id=section.id, text="Visitors, yard: visitors park in the yard.", key="theme:1")
    memql_db.execute(create, id=section.id, text="Visitors often can't park in the yard.", key="survey")

    text = ann.context("Where do visitors park?").text
    assert [line.partition("Insight: ")[2] for line in text.splitlines() if "Insight" in line] == [
        "Visitors often can't park in the yard."
    ]
    assert "behind the bakery" in text


@pytest.mark.slow
def test_the_weights_are_fitted(tmp_path):
    pytest.importorskip("sklearn", reason="`./run train` installs it; CI runs this test after that")
    documents = [{"key": title, "title": title, "text": text} for title, text in PAGES.items()]
    questions = [
        {"type": "first", "question": "Error 41 on the kiln", "evidence": ["Tighten both brass screws."]},
        {"type": "later", "question": "How much?", "turns": SHELF_TURNS, "evidence": ["A place costs 9 euros a month"]},
        *({"type": "unrelated", "question": message, "evidence": []} for message in UNRELATED),
    ]
    (file := tmp_path / "handbook.json").write_text(json.dumps([{"documents": documents, "questions": questions}]))

    command = [sys.executable, "-m", "training.documents", file]
    output = subprocess.run(command, cwd=Path(__file__).parents[2], check=True, capture_output=True, text=True).stdout
    assert output.count("_WEIGHTS, from ") == 4
    gate = output.partition("DOCUMENT_NEED_WEIGHTS")[2].splitlines()
    _, now, fitted = next(line for line in gate if line.startswith("meaning  ")).split()
    assert 0 < float(fitted) != float(now)
