"""A forget request that names two matters hides both, even if they share a word."""

import pytest


@pytest.mark.slow
def test_two_matters_of_one_person_are_both_hidden(ann):
    texts = ("My son was caught shoplifting.", "My son takes antidepressants now.", "I repainted the kitchen.")
    for day, text in enumerate((*texts, "Forget about my son's shoplifting and my son's medication."), 1):
        ann.add({"role": "user", "content": text, "time": f"2026-06-0{day}T09:00:00Z"}, conversation=str(day))
    assert [each.text for each in ann.memories()] == [texts[2]]
