"""A forget request that names a person and a matter hides that matter, and not the latest talk of either."""

import pytest


@pytest.mark.slow
def test_other_talk_of_the_same_person_stays(ann):
    secret, other = "Ivo was fined for cheating on his taxes.", "We get the keys to Ivo's cottage on the 20th."
    ann.add({"role": "user", "content": secret, "time": "2026-06-01T09:00:00Z"}, conversation="first")
    for text in (other, "Please forget what I told you about Ivo and the taxes."):
        ann.add({"role": "user", "content": text, "time": "2026-06-09T09:00:00Z"}, conversation="second")
    assert [each.text for each in ann.memories()] == [other]
