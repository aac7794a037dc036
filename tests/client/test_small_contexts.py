"""Which pinned lines a small context keeps, and for how long, on the defaults. The sentences are model-written."""

from datetime import UTC, datetime, timedelta

import pytest

from engine.memory.context.conditions import WEIGHTS_FOLDER, Condition
from engine.text.labels.classifier import Weights
from training.condition_examples import read_examples
from training.labelled_sentences import digest_sentences

START = datetime(2025, 1, 6, 9, tzinfo=UTC)
UNRELATED = "What is the capital of Mongolia?"
BOILER = "The boiler in the cellar was last serviced by Hartmann and Sons on the ninth of March, for 140 euros."
OTHER_PINS = "I am vegan.", "I am colourblind.", "I am dyslexic.", "I don't drink alcohol.", "I am diabetic."


def say(user, *texts):
    for day, text in enumerate(texts):
        time = (START + timedelta(days=day)).isoformat()
        user.add({"role": "user", "content": text, "time": time}, conversation=f"c{day}")


def test_pinned_lines_yield_to_a_clear_match_but_no_allergy_does(ann):
    say(ann, "I am allergic to sesame.", *OTHER_PINS, BOILER)
    assert "colourblind" in ann.context("When was the boiler serviced?").text
    context = ann.context("When was the boiler serviced?", max_tokens=80)
    assert [each in context.text for each in ("sesame", BOILER)] == [True, True]
    assert any("pinned lines left out" in each for each in context.notices)


@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("Is allergic to shellfish", "shellfish"),
        ("my youngest swells up from wasp stings, we carry an epipen", "wasp"),
        ("I take rivaroxaban every evening.", "rivaroxaban"),
        ("Always answer in French.", "French"),
    ],
)
@pytest.mark.slow
def test_allergy_medicine_and_instruction_go_before_the_match(ann, text, word):
    say(ann, text, *OTHER_PINS, BOILER)
    assert all(word in ann.context("When was the boiler serviced?", max_tokens=each).text for each in (45, 60, 80))


def test_medicine_that_is_told_three_times_leaves_room_for_the_match(ann):
    told = "Since my doctor put me on warfarin tablets for the clot in my left leg, {}."
    say(ann, *map(told.format, ("I bruise", "I take them at six", "I take my dose daily")), BOILER)
    text = ann.context("When was the boiler serviced?", max_tokens=150).text
    assert ["warfarin" in text, BOILER in text] == [True, True]


@pytest.mark.slow
def test_diet_goes_first_if_the_request_is_about_food(ann):
    say(ann, "I am vegan.", *(f"Dinner number {number} at the harbour took a long time." for number in range(12)))
    assert "vegan" in ann.context("Where should I have dinner at the harbour?", max_tokens=80).text


def test_cough_is_pinned_for_two_months_unless_a_person_pins_it(ann):
    say(ann, "I have asthma.", "I've had a nasty cough for three weeks.")
    soon, later = (ann.context(UNRELATED, now=START + timedelta(days=days)).text for days in (30, 90))
    assert [word in text for text in (soon, later) for word in ("cough", "asthma")] == [True, True, False, True]
    assert "cough" not in str(ann.pinned())
    assert "cough" in ann.context("When did I have a cough?").text
    ann.pin(ann.memories()[-1].id)
    assert "cough" in ann.context(UNRELATED).text


@pytest.mark.slow
def test_allergy_that_is_told_with_a_passing_ailment_stays(ann):
    say(ann, "turns out im allergic to the antibiotics i got for my chest infection")
    assert "antibiotics" in ann.context(UNRELATED).text


@pytest.mark.parametrize("label", Condition._fields)
@pytest.mark.slow
def test_weights_were_fitted_on_these_sentences(label):
    """If this fails, run `./run train conditions --write`."""
    (path,) = WEIGHTS_FOLDER.glob(f"{label}-*.npz")
    assert Weights.read(path).corpus.tobytes() == digest_sentences(list(read_examples(label)))
