"""Commitments in texts, each with its title and its deadline. The texts were said on Wednesday, 11 March 2026."""

from datetime import UTC, datetime

import pytest

from engine.text.annotated_text import AnnotatedText
from engine.text.commitments import find_commitments
from engine.text.time_expressions import to_datetime

WEDNESDAY = datetime(2026, 3, 11, 10, 0, tzinfo=UTC)

COMMITMENTS = [
    ("I'll send it by Friday.", "Send it", "13 23:59"),
    ("Thanks! I’ll send you the report by Friday, promise.", "Send you the report", "13 23:59"),
    ("I will call the bank tomorrow", "Call the bank", "12 23:59"),
    ("Tomorrow I'll call the bank.", "Call the bank", "12 23:59"),
    ("By Friday, I'll finish the slides.", "Finish the slides", "13 23:59"),
    ("I'm going to review your draft on Monday.", "Review your draft", "16 23:59"),
    ("I'm sending the invoice tomorrow.", "Send the invoice", "12 23:59"),
    ("I need to submit the form before Friday.", "Submit the form", "13 00:00"),
    ("I have to pay the rent by Friday, and I hate it.", "Pay the rent", "13 23:59"),
    ("Great talk, and I'll share the notes on Thursday", "Share the notes", "12 23:59"),
    ("I'll definitely fix the build tomorrow because it's red.", "Fix the build", "12 23:59"),
    ("I'll prepare the meeting by Friday.", "Prepare the meeting", "13 23:59"),
    ("I'll buy milk and eggs tomorrow.", "Buy milk and eggs", "12 23:59"),
    ("I'll order the paint tomorrow, but I won't paint the wall on Friday.", "Order the paint", "12 23:59"),
    ("I'm going to bake a cake this weekend - can't wait!", "Bake a cake", "15 23:59"),
    ("I'll send the contract in two days.", "Send the contract", "13 23:59"),
]

OTHER_TEXTS = [
    "I'll send it.",
    "I'll send it by Friday?",
    "Can you send it by Friday?",
    "You'll send it by Friday.",
    "He said he'll send it by Friday.",
    "I won't send it by Friday.",
    "I'll never finish this by Friday.",
    "If it rains, I'll send it by Friday.",
    "I'll probably send it by Friday.",
    "I'd send it by Friday.",
    "I sent it on Monday.",
    "I have sent it by Friday.",
    "I'll see you on Friday.",
    "I'll be in Rome on Friday.",
    "I'll go to the gym tomorrow.",
    "I'll call tomorrow.",
    "I'll send it after Friday.",
    "I'll work on it until Friday.",
    "I always pay the rent on Fridays.",
    "I think that I'll send it by Friday lol",
    '"I\'ll send it by Friday", she said.',
    "Did you see that I'll send it by Friday?",
    "I'm getting ready for a dance competition next month.",
    "I can't wait to see the report tomorrow.",
    "I finished what I'll send by Friday.",
    "I'm writing to confirm the order on Friday.",
    "I have to cancel our meeting on Friday.",
    "I'm sharing the notes for tomorrow's meeting.",
    "I'll review the draft that Ben sends tomorrow.",
    "I'm going to send it once Ben approves on Monday.",
    "I'll check whether the shop is open on Sunday.",
    "> I'll send it by Friday.\nThanks!",
    "Ben said: I'll send it by Friday.",
    "Ben: I'll send it by Friday.",
    "",
]


@pytest.mark.parametrize(("text", "title", "due"), COMMITMENTS)
def test_commitment_has_a_title_and_a_deadline(text: str, title: str, due: str) -> None:
    (commitment,) = find_commitments(AnnotatedText(text, "Ada"), WEDNESDAY)
    assert (commitment.title, f"{to_datetime(commitment.due_at):%d %H:%M}") == (title, due)


@pytest.mark.parametrize("text", OTHER_TEXTS)
def test_other_sentences_hold_none(text: str) -> None:
    assert find_commitments(AnnotatedText(text, "Ada"), WEDNESDAY) == []


def test_commitment_knows_its_sentence() -> None:
    text = "Hello. I'll send the report by Friday! I'll call Ada tomorrow."
    report, call = find_commitments(AnnotatedText(text, "Ada"), WEDNESDAY)
    assert text[report.start : report.end] == "I'll send the report by Friday!"
    assert text[call.start : call.end] == "I'll call Ada tomorrow."


def test_sentence_begins_after_the_bracket_that_closes_the_one_before() -> None:
    text = "(It is late.) I'll send the invoice by Friday."
    (commitment,) = find_commitments(AnnotatedText(text, "Ada"), WEDNESDAY)
    assert text[commitment.start : commitment.end] == "I'll send the invoice by Friday."
