"""The present time, the last turns and the explanations of a context, in the client and in what adapters share."""

from datetime import UTC, datetime

import pytest

from memql.adapters.prompts import CITATION_REQUEST, recall_context
from memql.client import ExpectedLine
from memql.client.messages import read_recent_turns


def test_lines_and_expected_items_are_explained_on_request(ann):
    tea, other = ann.remember("Drinks green tea", tags=["a"]), ann.remember("Sells green tea")
    assert ann.context("green tea").lines == ()
    assert {line.id for line in ann.context("green tea", explain=True).lines} == {tea.id, other.id}
    context = ann.context("green tea", where={"tags": "a"}, expected=[tea.id, other.id, {"key": "none"}])
    assert context.expected == (ExpectedLine("1", None), ExpectedLine(None, "filter"), ExpectedLine(None, "not_found"))
    (line,) = context.lines
    assert (line.reason, line.text in context.text, max(line.signals.values()) > 0) == ("match", True, True)


def test_the_day_is_named_only_if_something_is_known(ann):
    now = datetime(2031, 3, 4, tzinfo=UTC)
    assert not ann.context("tea", now=now)
    ann.remember("Drinks green tea")
    assert "2031-03-04" in ann.context("tea", now=now).text
    with pytest.raises(ValueError, match="time zone"):
        ann.context("tea", now=now.replace(tzinfo=None))


def test_recent_turns_are_what_was_said_before_the_question():
    messages = [("system", "Be brief"), "Tea?", ("ai", "Green"), ("tool", "42"), {"role": "user", "content": "Why?"}]
    assert read_recent_turns(messages, "Why?") == ["Tea?", "Green"]


def test_an_adapter_passes_the_turns_and_can_ask_to_cite(ann):
    ann.remember("The kiln fires at 1240 degrees")
    assert recall_context(ann, "And why?", {"cite": True}).text == ""
    for cite in (False, True):
        text = recall_context(ann, "And why?", {"cite": cite}, ["Tell me about the kiln"]).text
        assert ("1240" in text, text.splitlines()[1].endswith(CITATION_REQUEST)) == (True, cite)


def test_question_may_be_the_content_of_a_message(ann):
    ann.add("My dog is called Rex.")
    parts = [{"type": "text", "text": "What is my dog called?"}, {"type": "image_url", "image_url": {"url": "x.png"}}]
    context = ann.context(parts, recent_turns=["Hello."])
    assert (context.question, "Rex" in context.text) == ("What is my dog called?", True)
    for question in (None, 7, [{"role": "user", "content": "Who?"}]):
        with pytest.raises(TypeError, match="`question` is a text, or content parts"):
            ann.context(question)


def test_warning_names_the_true_cause_of_a_search_by_words(ann, caplog):
    ann.add("I am allergic to peanuts.")
    for question in ("", "我对什么过敏？"):
        ann.context(question)
    assert caplog.messages == [
        "MemQL: the embedding model can't read this script, but `embedder = multilingual` can: found by words alone"
    ]
