"""What the context for an order has after much work. The messages are model-written."""

from datetime import UTC, datetime, timedelta
from itertools import count, product

import pytest

from tests.harness.minilm_model import needs_model

pytestmark = [needs_model, pytest.mark.slow]

_DAYS = count()
WORK = [
    template.format(matter)
    for template, matter in product(
        (
            "The meeting on {} ran long. Nobody had read the slides. We will meet again after the holidays.",
            "Quick note on {}: the supplier called twice. I told them to write instead. No decision so far.",
        ),
        ("the loading dock", "the spring catalogue", "the canteen", "the parking permits", "the trade fair"),
    )
]
CORRECTION = (
    "Putting the corrected wording of the returns rule here, so that there is one version. "
    "Unopened boxes may come back for 45 days. Opened ones get store credit only. "
    "Anything above 300 pounds needs a signature from Wendeline."
)
MATTERS = {
    "The courier lost two pallets near Leeds, and the insurer took five weeks to pay us for them.": (
        "From now on always photograph both sides first."
    ),
    "Our stand at the fair had no power for half a day, since nobody had ordered a socket from the hall.": (
        "Going forward, always confirm that in writing."
    ),
    "The printer sent the catalogue with last year's prices, and we had to pulp four thousand copies.": (
        "From now on never skip the second check."
    ),
    "A temp paid one invoice twice in March, and the haulier has still not sent the money back to us.": (
        "In future always match the number beforehand."
    ),
}


def say(user, *texts):
    for text in texts:
        time = datetime(2024, 1, 1, tzinfo=UTC) + timedelta(days=next(_DAYS))
        user.add({"role": "user", "content": text, "time": time.isoformat()}, conversation=f"c{time:%j}")
    user.memories(limit=1)


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


def test_order_gets_what_its_match_announces(ann):
    say(ann, *WORK, CORRECTION)
    order = "Email the shop staff the corrected wording of the returns rule."
    assert CORRECTION in ann.context(order, max_tokens=200).text


def test_passage_of_a_long_message_comes_without_the_rest(ann):
    say(ann, "\n\n".join([" ".join(WORK[:5]), CORRECTION + " " + WORK[5] + " " + WORK[6], " ".join(WORK[7:] * 2)]))
    text = ann.context("Email the shop staff the corrected wording of the returns rule.", max_tokens=250).text
    assert CORRECTION in text
    assert WORK[0] not in text


def test_identifier_decides_among_similar_reports(ann):
    codes = [f"KX-{year}-{month}" for year, month in product((11, 12, 13), repeat=2)]
    say(
        ann,
        *(
            f"Batch {code} has left the kiln. Of its tiles, {number}0 were cracked."
            for number, code in enumerate(codes)
        ),
    )
    lines = ann.context("Write a short report on batch KX-13-11 for the buyer.", max_tokens=100, explain=True).lines
    (line,) = (each for each in lines if "identifier" in each.signals)
    assert line.text == "Ann: Batch KX-13-11 has left the kiln. Of its tiles, 60 were cracked."

    (hit,) = ann.search("What became of batch KX-13-11?", limit=1)
    assert "KX-13-11" in hit.text


def test_rule_comes_with_the_words_that_say_what_it_is_about(ann):
    message = "Refunds above 80 pounds go past me first. Always do it that way from now on."
    say(ann, message)
    assert message in ann.context("Hello!").text


def test_rules_from_other_matters_come_only_when_they_apply(ann):
    messages = [f"{matter} It was a wretched week. {rule}" for matter, rule in MATTERS.items()]
    say(ann, *messages, "I am allergic to walnuts.", "Always answer briefly.")

    greeting = ann.context("Hello!").text
    assert "walnuts" in greeting
    assert "briefly" in greeting
    assert not any(rule in greeting for rule in MATTERS.values())

    text = ann.context("Book the courier for the pallets that go to Leeds on Monday.").text
    assert all(part in text for part in next(iter(MATTERS.items())))


@pytest.mark.parametrize("tokens", [300, 1_000])
def test_guessed_lines_leave_most_of_the_room(ann, tokens):
    things = ("invoices", "posters", "labels", "rotas", "minutes", "quotes", "receipts", "menus", "signs", "forms")
    say(ann, *(f"From now on, always put the name of the branch at the top of all {thing}." for thing in things))
    assert 0 < ann.context("Hello!", max_tokens=tokens).tokens <= 0.15 * tokens

    # An empty request asks for the rules.
    rules = ann.context("").text
    assert all(f"top of all {thing}" in rules for thing in things)


def test_search_prefers_a_quoted_phrase(ann):
    say(
        ann, "Tiles go first, the glaze is for later.", "We said: glaze first, tiles later. It was in the hall, in May."
    )
    (hit,) = ann.search('Where did we say "the glaze is for later"?', limit=1)
    assert hit.text.startswith("Tiles go first")


def write_reports(count):
    return [
        f"Weekly report from the kiln: {400 + week} tiles were fired, and {week} of them cracked. The glaze was even."
        for week in range(count)
    ]


def test_order_gets_the_latest_of_similar_reports(ann):
    reports = write_reports(20)
    say(ann, *WORK, *reports)
    assert reports[-1] in ann.context("Email Ida the weekly report from the kiln.", max_tokens=150).text


def test_order_that_names_a_day_gets_its_message(ann):
    suppers = [f"Thinking of ordering supper from the {place} tonight." for place in ("pizzeria", "noodle bar", "deli")]
    history = [f"{supper} It is day {number} of the audit." for number, supper in enumerate(suppers * 40)]
    say(ann, *history)
    message = {"role": "user", "content": "Lentil soup for supper, perhaps.", "time": "2023-04-14T17:00:00Z"}
    ann.add(message, conversation="soup")
    order = "Order the supper that I was thinking of on April 14, 2023."
    assert "Lentil soup" in ann.context(order, max_tokens=300).text


def test_each_need_of_an_order_gets_its_share(ann):
    matters = (
        "firing",
        "glaze",
        "burner",
        "door seal",
        "thermostat",
        "shelves",
        "flue",
        "gas bill",
        "cooling",
        "lining",
    )
    notes = [
        f"Kiln maintenance note on the {matter}: it was checked, and goes into the kiln report." for matter in matters
    ]
    say(ann, *WORK, *notes, "We hire our vans from Pruett and Daughters.")
    order = "Write the kiln maintenance report from my notes. Then book a van for Monday."
    assert "Pruett" in ann.context(order, max_tokens=250).text
