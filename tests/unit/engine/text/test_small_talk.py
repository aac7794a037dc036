"""Chat and plain requests are not parsed, and whatever may have a fact or a name is."""

import pytest

from engine.text.parsing.small_talk import is_small_talk
from tests.harness.parser_model import load_parser, needs_parser


@pytest.mark.parametrize(
    "text",
    ["That's fascinating! How does it work?", "Thanks, that makes sense.", "What is the boiling point of water?"],
)
def test_chat_and_plain_requests_are_small_talk(text):
    assert is_small_talk(text)


@pytest.mark.parametrize(
    "text",
    [
        "Thanks, Ada!",
        "Ada, that's great!",
        "How does an iPhone work?",
        "That's fascinating! I'm allergic to nuts.",
        "haha yes, we moved last week",
        "What should I cook for my two kids, now that we are vegan?",
        "Always answer briefly.",
    ],
)
def test_text_with_a_name_or_a_statement_is_no_small_talk(text):
    assert not is_small_talk(text)


@needs_parser
def test_parser_skips_only_the_paragraphs_of_small_talk_and_only_on_request():
    text, parser = "Thanks, that makes sense.\n\nI live in Porto.", load_parser()
    (skipped,), (whole,) = parser.parse([text], skips_small_talk=True), parser.parse([text])
    assert [text[each.start : each.end] for each in skipped.sentences] == ["I live in Porto."]
    assert len(whole.sentences) == 2
