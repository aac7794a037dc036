"""The sums that answer a request, and their texts."""

from datetime import date

import pytest

from engine.memory.tracking.amounts.amount import StoredAmount, StoredGoal, Target, count_towards
from engine.memory.tracking.amounts.kinds import add_parents
from engine.memory.tracking.amounts.sums import summarize_amounts
from engine.memory.tracking.quantities import format_amount
from engine.text.labels.classifier import load_word_classifier

SATURDAY = date(2025, 6, 14)


def store(value, unit, purpose, kind, day):
    return StoredAmount(
        f"{purpose}{day}", value, unit, purpose, add_parents([kind] if kind else []), date(2025, 6, day)
    )


COFFEES = [store(4, "USD", "coffee", "coffee", day) for day in range(1, 15)]
OTHERS = [
    store(30, "USD", "market", "groceries", 10), store(9, "USD", "whatsit", None, 11),
    store(3, "EUR", "espresso", "coffee", 12), store(8000, "steps", "", "walking", 12),
    store(11000, "steps", "", "walking", 13), store(82.4, "kg", "", "weight", 2), store(81, "kg", "", "weight", 13),
]  # fmt: skip
BUDGET = StoredGoal("budget", "Coffee under $25 a week", Target(25, "USD", "week", True, ["coffee"]))
STEPS = StoredGoal("steps", "10,000 steps a day", Target(10000, "steps", "day", False, ["walking"]))


def summarize(request, amounts=(*COFFEES, *OTHERS), today=SATURDAY):
    sums = summarize_amounts(request, load_word_classifier().classify(request), today, amounts, [BUDGET, STEPS])
    for each in sums:  # A query from the fields must find the same amounts.
        assert set(each.amounts) == {
            amount
            for amount in amounts
            if amount.unit == each.unit
            and each.first_day <= amount.day <= each.last_day
            and (
                not (each.kinds or each.purposes) or {*each.kinds} & {*amount.kinds} or amount.purpose in each.purposes
            )
        }
    return [each.text.splitlines() for each in sums]


def test_a_sum_says_what_it_covers_and_leaves_out():
    dollars, unknown, euros = summarize("how much on coffee this month?")
    assert dollars == [
        "coffee: $56 in 14 amounts that the user mentioned, 1 to 14 June 2025; "
        "not counted: 1 amount of uncertain kind and amounts in EUR",
        "current goal: at most $25 a week; what is not counted may change that",
        "weeks from Monday: 1 Jun (part) $4 under so far, 2-8 Jun $28 over, 9-14 Jun (part) $24 under so far; "
        "current goal met in 0 of 1 whole",
        "7-day blocks: 1-7 Jun $28 over, 8-14 Jun $28 over; current goal met in 0 of 2 whole",
    ]
    assert (euros[1], unknown[1]) == ("each: 12 Jun espresso €3", "each: 11 Jun whatsit $9")


def test_a_sum_with_many_doubtful_amounts_lists_them_and_gives_no_verdict():
    doubtful = [store(day, "USD", f"zorp {day}", "", day) for day in range(3, 7)]
    assert summarize("how much on coffee from the 2nd to the 6th, not counting taxis?", [*COFFEES[:3], *doubtful]) == [
        [
            "coffee: $8 in 2 amounts that the user mentioned, 2 to 6 June 2025; "
            "not counted: 4 amounts of uncertain kind",
            "current goal: at most $25 a week",
            "each: 2 Jun coffee $4; 3 Jun coffee $4",
        ],
        [
            "4 amounts in USD that may be coffee too, 2 to 6 June 2025",
            "each: 3 Jun zorp 3 $3; 4 Jun zorp 4 $4; 5 Jun zorp 5 $5; 6 Jun zorp 6 $6",
        ],
    ]


def test_a_general_kind_shows_its_parts():
    assert summarize("what did I spend on food in June?")[0][1] == "parts: coffee $56 (14), groceries $30 (1)"


@pytest.mark.parametrize(
    ("period", "totals"),
    [
        (
            "this week",
            ["$24 in 6 amounts that the user mentioned, 9 to 14", "$28 in 7 amounts that the user mentioned, 8 to 14"],
        ),
        ("last week", ["$28 in 7 amounts that the user mentioned, 2 to 8"]),
        ("from the 3rd to the 4th", ["$8 in 2 amounts that the user mentioned, 3 to 4"]),
        ("yesterday", ["$4 in 1 amount that the user mentioned, 13"]),
    ],
)
def test_the_request_names_the_period(period, totals):
    sums = summarize(f"how much did I spend on coffee {period}?", COFFEES)
    assert [lines[0] for lines in sums] == [f"coffee: {total} June 2025" for total in totals]


def test_a_measurement_has_its_mean_and_its_goal():
    assert summarize("am I meeting my step goal?", today=None)[0] == [
        "steps: 19,000 steps in 2 amounts that the user mentioned, 1 to 14 June 2025; "
        "mean 9,500 a day on the 2 days with an amount",
        "current goal: at least 10,000 steps a day; met on 1 of 2 days with an amount; by the mean: not met",
        "each: 12 Jun 8,000; 13 Jun 11,000",
    ]


def test_readings_are_not_added():
    assert summarize("what is the trend of my weight?")[0][0] == (
        "weight: latest 81 kg (13 Jun), first 82.4 kg (2 Jun), range 81 to 82.4, "
        "in 2 readings that the user mentioned, 1 to 14 June 2025"
    )


@pytest.mark.parametrize(
    "request_", ["suggest a coffee to try", "how many moons has Mars?", "how long is my commute?", "多少"]
)
def test_other_requests_get_no_sums(request_):
    assert summarize(request_) == []


def test_a_budget_without_a_currency_is_in_the_commonest():
    assert count_towards(Target(25, "MONEY", "week", True, ["coffee"]), [*COFFEES, *OTHERS]) == COFFEES


def test_amounts_are_written_as_people_do():
    written = [format_amount(*each) for each in [(4.2, "GBP"), (120, "CHF"), (8579, "steps"), (90, "minutes")]]
    assert written == ["£4.20", "120 CHF", "8,579 steps", "90 minutes (1.5 hours)"]


def test_no_other_thing_may_be_one_of_the_named_things():
    clothes = [store(50, "USD", name, "clothes", 3) for name in ("jacket", "boots", "jeans")]
    others = [store(9, "USD", "whatsit", None, 4), store(7, "USD", "", None, 5)]
    total, possible = summarize("How much did I spend on the jacket and the boots?", [*clothes, *others])
    assert total[0].startswith("jacket, boots: $100 in 2 amounts")
    assert possible[0].startswith("1 amount in USD that may be")
    assert "$7" in possible[1]
