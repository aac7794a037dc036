"""A forget request that names a person and a matter hides that matter, and not the latest talk of either."""

import pytest


@pytest.mark.slow
def test_other_talk_of_the_same_person_stays(ann):
    secret, other = "Ivo was fined for cheating on his taxes.", "We get the keys to Ivo's cottage on the 20th."
    ann.add({"role": "user", "content": secret, "time": "2026-06-01T09:00:00Z"}, conversation="first")
    for text in (other, "Please forget what I told you about Ivo and the taxes."):
        ann.add({"role": "user", "content": text, "time": "2026-06-09T09:00:00Z"}, conversation="second")
    assert [each.text for each in ann.memories()] == [other]


@pytest.mark.slow
def test_two_matters_of_one_person_are_both_hidden(ann):
    texts = ("My son was caught shoplifting.", "My son takes antidepressants now.", "I repainted the kitchen.")
    for day, text in enumerate((*texts, "Forget about my son's shoplifting and my son's medication."), 1):
        ann.add({"role": "user", "content": text, "time": f"2026-06-0{day}T09:00:00Z"}, conversation=str(day))
    assert [each.text for each in ann.memories()] == [texts[2]]
