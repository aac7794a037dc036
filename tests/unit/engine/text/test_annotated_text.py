"""The annotations of a text: whose words its sentences are, and which are meant as said."""

from datetime import UTC, datetime

import pytest

from engine.text.annotated_text import AnnotatedText
from engine.text.commitments import find_commitments


@pytest.mark.parametrize("retraction", ["April fools!", "Scratch that.", "Just kidding!", "That was a lie.", "jk."])
def test_retraction_takes_back_only_the_sentence_before_it(retraction: str) -> None:
    text = AnnotatedText(f"Big news. I bought a yacht. {retraction} The printer is jammed.", "Ann")
    assert [each.retraction for each in text.sentences] == [None, text.sentences[2], None, None]
    assert text.sentences[2].may_correct
    assert text.sincere_words.replace("!", ".").split() == "Big news. . The printer is jammed.".split()


def test_sentence_can_take_itself_back() -> None:
    (sentence,) = AnnotatedText("I bought a yacht, yeah right.", "Ann").sentences
    assert sentence.retraction is sentence


def test_possible_correction_takes_nothing_back() -> None:
    text = AnnotatedText("I bought a yacht. Actually, it is a dinghy. Wait, is it?", "Ann")
    assert [each.may_correct for each in text.sentences] == [False, True, False]
    assert text.sincere_words == text.text


def test_text_is_made_up_from_its_frame_on() -> None:
    sentences = AnnotatedText("I like tea. Pretend I am a pirate. I own a ship.", "Ann").sentences
    assert [each.message.made_up_start < each.end for each in sentences] == [False, True, True]
    assert [each.may_open_fiction for each in sentences] == [False, True, False]


def test_head_can_say_that_the_text_is_pasted_or_made_up() -> None:
    assert not AnnotatedText("I own a ship.", "Ann", head="Translate this: ").sentences[0].is_in_own_words
    assert AnnotatedText("I own a ship.", "Ann", head="Pretend I am a pirate. ").sincere_words.isspace()


def test_sentences_tell_questions_quotations_and_code() -> None:
    sentences = AnnotatedText('Is it "Stop. Go on"?\n```\nx = 1\n```', "Ann").sentences
    assert [(each.is_question, each.is_in_quotes, each.is_prose) for each in sentences[:4]] == [
        (False, False, True),
        (True, True, True),
        (False, False, False),
        (False, False, False),
    ]


def test_promise_that_is_taken_back_is_no_commitment() -> None:
    moment, promise = datetime(2025, 3, 3, tzinfo=UTC), "I'll send the report by Friday."
    assert find_commitments(AnnotatedText(promise, "Ann"), moment)
    assert not find_commitments(AnnotatedText(f"{promise} Scratch that.", "Ann"), moment)
