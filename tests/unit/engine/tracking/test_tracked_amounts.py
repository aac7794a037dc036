"""Amounts and goals, as they follow from a person's messages."""

from dataclasses import replace
from datetime import date

import pytest

from engine.memory.tracking.amounts.amount import StoredAmount, Target
from engine.memory.tracking.amounts.goals import may_concern_goals, track_goals
from engine.memory.tracking.amounts.mentions import read_mentions
from engine.memory.tracking.amounts.tracker import Habits, may_concern_amounts, track_amounts
from engine.memory.tracking.readings import AmountEntry, Reading
from tests.harness.minilm_model import needs_model
from tests.harness.tracked_chats import WITHOUT_EMBEDDER, load_phrase_model, read_turns

pytestmark = needs_model
WEDNESDAY = "# 2026-06-10\n"


def read_amounts(script, model=None):
    model = model or load_phrase_model()
    return track_amounts(
        [each for each in read_turns(WEDNESDAY + script, model) if may_concern_amounts(each, model)], model
    )


def read_goals(script):
    model = load_phrase_model()
    return track_goals([each for each in read_turns(WEDNESDAY + script) if may_concern_goals(each, model)])


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("lunch was 12,50 € and the bus 2,80", [(12.5, "EUR", "lunch"), (2.8, "EUR", "bus")]),
        ("I paid CHF 1,250.50 for a sofa.", [(1250.5, "CHF", "sofa")]),
        ("spent a fiver on stamps", [(5, "GBP", "stamps")]),
        ("The barber charged me twenty-five pounds.", [(25, "GBP", "barber")]),
        ("2k on a laptop, ouch", [(2000, "MONEY", "laptop")]),
        ("3 coffees at $4.50 each", [(13.5, "USD", "coffees")]),
        ("groceries came to thirty four sixty", [(34.6, "MONEY", "groceries")]),
        ("I paid 12 euro 50 for lunch", [(12.5, "EUR", "lunch")]),
        ("I paid ₹1,23,45,678.25 for the flat.", [(12_345_678.25, "INR", "flat")]),
        ("dinner was £60 between 4", [(15, "GBP", "dinner")]),
        ("Talking of food, I spent $9.20 on lunch.", [(9.2, "USD", "lunch")]),
        ("ran 5k before work", [(5, "km", "ran")]),
        ("swam 800m", [(0.8, "km", "swam")]),
        ("8.2k steps today", [(8200, "steps", "")]),
        ("studied 1h30 today", [(90, "minutes", "studied")]),
        ("weighed in at 82.4 kg", [(82.4, "kg", "weighed")]),
    ],
)
def test_an_amount_has_a_value_a_unit_and_a_purpose(message, expected):
    assert [(each.value, each.unit, each.purpose) for each in read_amounts(message)] == expected


@pytest.mark.parametrize(
    "message",
    [
        "my lunch budget is $70 a week",
        "is $40 too much for a haircut",
        "the garage quoted me £300 for the clutch",
        "gonna spend €50 on dinner tonight",
        "got a refund of £30 for the shoes",
        "lent my brother $200",
        "sold my old desk for £45",
        "my sister paid $40 for the tickets",
        "I usually spend about $5 on coffee",
        "I've spent $300 on taxis so far",
        "found a jacket for £80 but didnt buy it",
        "I spent $900 on a telescope. Just kidding!",
        'The note said "I paid $60 for the taxi".',
        "dentist on the 9th at 3.30",
        "the shelf is 2m wide",
        "I weighed the cat and she is 5 kg",
        "Я купил билет в 2026 году",
        pytest.param("paid 1," * 15_000, marks=pytest.mark.slow),
    ],
    ids=lambda message: message[:40],
)
def test_other_figures_are_no_amounts(message):
    assert read_amounts(message) == []


def test_kinds_come_from_words_or_else_from_meaning():
    script = "latte $4\nspent $45 on a hoodie\npaid $9 for a whatsit"
    assert [each.kinds for each in read_amounts(script)] == [("coffee", "eating out", "food"), ("clothes",), ()]
    by_words = read_amounts(script, WITHOUT_EMBEDDER)
    assert [each.kinds for each in by_words] == [("coffee", "eating out", "food"), (), ()]


def test_an_amount_has_the_day_that_its_words_name():
    amounts = read_amounts("groceries $54, haircut $25 yesterday\nspent $30 on petrol and $12 on parking on sat")
    assert [each.day.day for each in amounts] == [10, 9, 6, 6]
    assert len({(each.sources[0].turn.id, each.sources[0].start) for each in amounts}) == 4


def test_a_price_may_answer_a_question():
    [amount] = read_amounts("took a taxi home\nA How much was it?\n12 quid")
    assert (amount.value, amount.unit, amount.purpose, amount.kinds) == (12, "GBP", "", ("taxi", "transport"))


def test_a_bare_price_has_the_usual_currency():
    script = "lunch was 450\ntaxi ₹200\npaid $6 for hosting\ndinner was 700"
    assert [each.unit for each in read_amounts(script)] == ["INR", "INR", "USD", "INR"]
    earlier = [StoredAmount(unit, 9, unit, "", [], date(2026, 1, 5)) for unit in ("INR", "km", "INR", "USD")]
    later = track_amounts(read_turns("dinner was 700"), load_phrase_model(), earlier)
    assert [each.unit for each in later] == ["INR"]


def test_a_trip_does_not_give_its_currency_to_the_prices_at_home():
    home = "lunch was 45\ntaxi 12.40\ngroceries 61.30\ncoffee 3.90\npetrol 52.10\n"
    amounts = read_amounts(home + "# 2026-06-12\npaid 30 francs for the train\n# 2026-06-20\nlunch was 38")
    assert [each.unit for each in amounts] == [*["MONEY"] * 5, "CHF", "MONEY"]


def test_who_keeps_a_log_needs_no_verb_of_paying():
    note = "# 2026-06-12\nthe hardware place wanted my life story as usual and the hinges were 7.35 in the end"
    assert read_amounts(note) == []
    assert [each.value for each in read_amounts("lunch £8.40\nbus £2.10\n" + note)] == [8.4, 2.1, 7.35]


@pytest.mark.parametrize(("is_doubtful", "value", "is_new"), [(True, 900, False), (True, 30, True), (False, 900, True)])
def test_a_doubtful_price_far_above_all_others_does_not_count(is_doubtful, value, is_new):
    [mention] = read_mentions(read_turns("I paid £20 for a lamp")[0], load_phrase_model())
    habits = Habits((), read_amounts("lunch £8.40\nbus £2.10"))
    assert habits.complete(replace(mention, value=value, is_doubtful=is_doubtful), date(2026, 6, 11)).is_new == is_new


def test_the_budget_of_a_trip_is_no_monthly_goal():
    assert [
        each.target for each in read_goals("we're off to the coast in august, budget 700 euro") if each.target
    ] == []


@pytest.mark.parametrize(
    "message",
    [
        "4. Grab a coffee at the market",
        "the coat was originally £300!",
        "lemons, i got 6",
        "we were approved for $200,000 by the bank",
        "I just hit 40,000 miles with the airline",
    ],
)
def test_even_a_log_has_numbers_that_are_no_amounts(message):
    assert [each.value for each in read_amounts(f"lunch £88.40\nbus £2.10\n{message}")] == [88.4, 2.1]


def test_habits_do_not_change_what_a_language_model_has_read():
    run, snack = read_turns(WEDNESDAY + "ran 5 km\nzorp 4.5")
    entry = AmountEntry(
        start=0, end=8, value=4.5, unit="MONEY", purpose="zorp", kinds=(), day=None,
        is_another=False, is_correction=False, old_value=None,
    )  # fmt: skip
    snack.reading = Reading(amounts=(entry,))
    amounts = track_amounts([run, snack], load_phrase_model())
    assert [(each.value, each.unit) for each in amounts] == [(5, "km"), (4.5, "MONEY")]


def test_a_shop_keeps_the_kind_that_was_named_with_it():
    first, later = read_amounts("groceries at quillfeathers £41.20\n# 2026-06-12\nquillfeathers £18.75")
    assert first.kinds == later.kinds == ("groceries", "food")


def test_a_bare_number_has_the_unit_in_which_its_activity_was_measured():
    amounts = read_amounts("swam 1200 yards\n# 2026-06-12\npool 1300\n# 2026-06-13\npaid 8 for the pool")
    assert [(each.value, each.unit) for each in amounts] == [(1200, "yards"), (1300, "yards"), (8, "MONEY")]


@pytest.mark.parametrize(
    "later",
    ["A Noted.\noops, 14", "A Noted.\n*14", "# 2026-06-13\nit was 14 not 12", "# 2026-06-13\nthe taxi was actually 14"],
)
def test_a_correction_replaces(later):
    [amount] = read_amounts(f"taxi was £12\n{later}")
    assert (amount.value, amount.unit, amount.day, len(amount.sources)) == (14, "GBP", date(2026, 6, 10), 2)


def test_a_repeated_mention_is_a_further_source():
    [amount] = read_amounts("paid $80 for boots\n# 2026-06-12\ni paid $80 for the boots and they already leak")
    assert [each.turn.time.day for each in amount.sources] == [10, 12]


def test_the_same_price_can_be_paid_again():
    amounts = read_amounts("coffee $4\n# 2026-06-11\ncoffee $4\nanother coffee, $4")
    assert [each.day.day for each in amounts] == [10, 11, 11]


@pytest.mark.parametrize(
    ("message", "title", "target"),
    [
        (
            "budget of £70 a week for lunch",
            "Budget of £70 a week for lunch",
            Target(70, "GBP", "week", True, ["lunch"]),
        ),
        ("i want to read 20 pages a day", "Read 20 pages a day", Target(20, "pages", "day", False, ["reading"])),
        ("i want to save €200 a month", "Save €200 a month", Target(200, "EUR", "month", False, ["savings"])),
        ("my goal is a half marathon under 2h10", "A half marathon under 2h10", None),
    ],
)
def test_a_goal_may_have_a_target(message, title, target):
    assert [(each.title, each.target) for each in read_goals(message)] == [(title, target)]


@pytest.mark.parametrize(
    "message",
    [
        "I wish I could run 10k a day",
        "my wife wants to walk 10000 steps a day",
        "i walk 8000 steps a day",
        "The goal of the project is to halve costs by December.",
        "need to post the parcel by friday",
    ],
)
def test_wishes_habits_projects_and_chores_are_no_goals(message):
    assert read_goals(message) == []


@pytest.mark.parametrize(
    "later",
    [
        "A Good luck.\nactually make it 9000",
        "# 2026-06-20\nlowering my step goal to 9000",
        "I want to walk 9000 steps a day",
    ],
)
def test_a_new_target_revises_its_goal(later):
    [goal] = read_goals(f"I want to walk 11,000 steps a day\n{later}")
    assert (goal.title, goal.target.value, len(goal.sources)) == ("Walk 9000 steps a day", 9000, 2)


@pytest.mark.parametrize(
    ("later", "status", "doubts"),
    [
        ("pulled out of the half marathon", "abandoned", 0),
        ("finished the half marathon!!", "done", 0),
        ("thinking of giving up on the marathon", "open", 1),
        ("giving up on sourdough", "open", 0),
    ],
)
def test_later_words_end_a_goal_or_cast_doubt(later, status, doubts):
    [goal] = read_goals(f"i'm training for a half marathon in october\n# 2026-10-20\n{later}")
    assert (goal.status, len(goal.doubts), goal.due_at.date()) == (status, doubts, date(2026, 10, 31))
