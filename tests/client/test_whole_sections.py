"""A short section that answers comes whole, and what its near-copies repeat comes once."""

import pytest

pytestmark = pytest.mark.slow

RULE = "You can return a damaged parcel within thirty days of its delivery."


def put(ann, title, text):
    ann.put_document(title, f"## Returns\n\n{text}", title=title)


def test_a_short_section_has_no_holes(ann):
    steps = (f"Counter {number} in the north hall stamps form B on weekday mornings." for number in range(9))
    text = " ".join([RULE, *steps, "Glassware is excluded."])
    put(ann, "Handbook", text)
    assert text in ann.context("How long do I have to return a damaged parcel?").text


def test_the_best_section_is_completed_before_weaker_matches_take_its_room(ann):
    steps = (f"Counter {number} in the north hall stamps form B on weekday mornings." for number in range(9))
    text = " ".join([RULE, *steps, "Glassware is excluded."])
    ann.put_document("handbook", text, title="Handbook")
    for number in range(40):
        rival = f"Driver {number} can return a damaged parcel to the yard within {number + 40} days of its delivery."
        ann.put_document(f"depot{number}", rival, title=f"Depot {number}")
    assert text in ann.context("Can I return a damaged parcel within thirty days of its delivery?").text


def test_near_copies_say_a_sentence_once_unless_the_request_names_both(ann):
    put(ann, "Norway", f"{RULE} Our depot is shut on Mondays, on public holidays and in the last week of the year.")
    put(ann, "Portugal", f"{RULE} Our office has a blue door, and is across the road from the central railway station.")
    assert ann.context("How long do I have to return a damaged parcel?").text.count(RULE) == 1
    assert ann.context("Can I return a damaged parcel in Norway and in Portugal?").text.count(RULE) == 2


def test_a_near_copy_with_another_figure_is_quoted(ann):
    other = RULE.replace("thirty", "fourteen")
    put(ann, "Norway", RULE)
    put(ann, "Portugal", other)
    text = ann.context("How long do I have to return a damaged parcel?").text
    assert RULE in text
    assert other in text


def test_a_short_page_comes_with_the_steps_that_do_not_match(ann):
    steps = [
        f"## Step {number}\n\nCounter {number} in the north hall stamps form B on weekdays." for number in range(8)
    ]
    ann.put_document("returns", "\n\n".join(["## Before\n\nFirst sign the blue card.", *steps, f"## Time\n\n{RULE}"]))
    for number in range(30):
        ann.put_document(f"depot{number}", f"Depot {number} returns empty parcel cages after {number + 2} days.")
    assert "First sign the blue card." in ann.context("How long do I have to return a damaged parcel?").text


def test_a_handbook_and_the_users_words_share_a_small_budget(ann):
    for number in range(30):
        put(
            ann, f"Depot {number}", f"Depot {number} takes back a damaged parcel within {number + 10} days of delivery."
        )
        words = f"My parcel number {number + 500} came damaged on day {number + 1}, and I want to return it."
        ann.add({"role": "user", "content": words}, conversation=f"c{number}")
    text = ann.context("Can I still return my damaged parcel?", max_tokens=400).text
    assert text.count("takes back") > 1
    assert text.count("came damaged") > 1
