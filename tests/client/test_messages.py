"""Messages of each SDK become events, and are recorded once however an application passes them."""

from dataclasses import dataclass
from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st
from openai.types.chat import ChatCompletionMessage

from memql.client.event_keys import assign_keys
from memql.client.messages import read_messages

CALL = {"id": "call_1", "type": "function", "function": {"name": "weather", "arguments": "{}"}}


@dataclass
class Turn:
    role: str
    content: str


@pytest.mark.parametrize(
    ("message", "role", "text", "becomes_memory"),
    [
        ("Hello", "user", "Hello", True),
        (("human", "Hello"), "user", "Hello", True),
        (Turn("assistant", "Hello"), "assistant", "Hello", True),
        ({"role": "developer", "content": "Be brief."}, "system", "Be brief.", False),
        ({"role": "user", "content": [{"type": "text", "text": "Look"}, {"type": "image_url"}]}, "user", "Look", True),
        ({"role": "user", "content": " "}, "user", "", False),
        (ChatCompletionMessage(role="assistant", tool_calls=[CALL]), "assistant", "", False),
        ({"role": "assistant", "content": None, "refusal": "I can't."}, "assistant", "I can't.", True),
        ({"role": "tool", "tool_call_id": "call_1", "content": "failed \ud83d"}, "tool", "failed \ufffd", False),
        ({"type": "function_call", "call_id": "c", "name": "weather", "arguments": "{}"}, "tool", "", False),
        ({"id": "msg_1"}, "tool", "", False),
        ({"type": "function_call_output", "call_id": "c", "output": "rain"}, "tool", "rain", False),
        ({"role": "assistant", "content": [{"type": "output_text", "text": "Rain."}]}, "assistant", "Rain.", True),
        (
            {"role": "assistant", "content": [{"type": "thinking", "thinking": "Hm"}, {"type": "text", "text": "Yes"}]},
            "assistant", "Yes", True,
        ),
        ({"role": "user", "content": [{"type": "tool_result", "content": "Oslo"}]}, "tool", "Oslo", False),
        (
            {"role": "user", "content": [{"type": "tool_result", "content": "Oslo"}, {"type": "text", "text": "So?"}]},
            "user", "So?", True,
        ),
        ({"type": "ai", "data": {"content": "Hello", "type": "ai"}}, "assistant", "Hello", True),
        ({"role": "model", "parts": [{"text": "Hm", "thought": True}, {"text": "Yes"}]}, "assistant", "Yes", True),
    ],
)  # fmt: skip
def test_message_is_read(message, role, text, becomes_memory):
    """Alone and in a list."""
    for messages in (message, [message]):
        (event,) = (each.to_event("Ann") for each in read_messages(messages))
        assert (event["role"], event["content"], event.get("consolidate", True)) == (role, text, becomes_memory)
        assert event.get("author") == ("Ann" if role == "user" else None)


@pytest.mark.parametrize(
    ("message", "error"),
    [
        (7, r"messages\[1\] is a int"),
        ({"content": "Hello"}, r"messages\[1\] has no `role`"),
        ({"role": "user", "content": "Hi", "time": datetime(2026, 5, 2)}, r"messages\[1\].time .* with its zone"),
    ],
)
def test_unreadable_message_is_named(message, error):
    with pytest.raises((TypeError, ValueError), match=error):
        read_messages(["Hello", message])


def test_a_response_and_its_dict_are_the_same_message():
    response = ChatCompletionMessage(role="assistant", content="Rain.", annotations=[])
    first, second, other = read_messages([response, {"role": "assistant", "content": "Rain."}, "Rain."])
    assert first.digest == second.digest != other.digest


def add(recorded, messages):
    """Add to a dict of texts by key what the server would record."""
    keys, parsed = list(recorded), read_messages(messages)
    for key, message in zip(assign_keys(parsed, next(iter(keys), None), keys[-len(parsed) :]), parsed, strict=True):
        recorded.setdefault(key, message.text)


def record(*calls):
    recorded = {}
    for messages in calls:
        add(recorded, messages.split() if isinstance(messages, str) else messages)
    return " ".join(recorded.values())


@pytest.mark.parametrize(
    ("calls", "transcript"),
    [
        (["a b", "a b", "a b c d", "a b"], "a b c d"),
        (["a b", "c d", "a b c d e"], "a b c d e"),
        (["a b c d", "c d e f", "e f g"], "a b c d e f g"),
        (["pills? yes", "tea? no", "milk? yes", "tea? no"], "pills? yes tea? no milk? yes tea? no"),
        (["hi", "bye", "hi"], "hi bye hi"),
        (["a b c d", "a b c D", "a b c D e f", "a b c D e F", "a b c D e F g"], "a b c d D e f F g"),
    ],
)
def test_only_what_is_new_is_added(calls, transcript):
    """Whole conversations, single turns, windows, words that are said again, and answers that are generated again."""
    assert record(*calls) == transcript


def test_ids_and_times_tell_equal_messages_apart():
    def said(**identity):
        return [{"role": "user", "content": "yes", **identity}]

    monday = datetime(2026, 5, 4, tzinfo=UTC)
    assert record(said(id="1"), said(id="2"), said(time=monday), said(id="1"), said(time=monday)) == "yes yes yes"


def test_a_response_is_known_when_it_comes_back_without_its_id():
    def answer(text, **identity):
        return {"role": "assistant", "content": text, **identity}

    second_turn = ["a", answer("b"), "c", answer("d", id="2")]
    assert (
        record(["a", answer("b", id="1")], second_turn, second_turn, [*second_turn[:3], answer("d"), "e"])
        == "a b c d e"
    )


@given(st.lists(st.sampled_from("ab"), min_size=1, max_size=12), st.lists(st.integers(1, 12)))
def test_growing_conversation_is_recorded_once(texts, lengths):
    """However often its messages repeat each other."""
    assert record(*(texts[:length] for length in sorted(lengths)), texts) == " ".join(texts)
