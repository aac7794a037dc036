"""The text of a context: its sentences, and that no entry can pass for another one."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.memory.context.messages import Message
from engine.memory.context.text import create_entry, format_entries
from engine.text.fact_conversion import create_event
from engine.text.sentences import find_sentences


def read_sentences(text, author="Ada"):
    return Message(create_event(text, author, 0), "user", text).sentences


@pytest.mark.parametrize(
    "sentences",
    [
        ["Dr. Vik met J. Haas at 9 a.m. on Friday. ", "it cost 3.50! ", "Why?"],
        ["Steps:\n", "1. Sand it.\n", "2. Oil it"],
        ["This line of a mail was wrapped by the program before\nits sentence had ended."],
        ["我住在北京。", "你呢？"],
    ],
)
def test_sentences(sentences):
    text = "".join(sentences)
    assert [text[start:end] for start, end in find_sentences(text)] == [each.strip() for each in sentences]


def test_gaps_are_marked_unless_they_are_small_talk():
    _, tin, _, slate, _ = read_sentences("Thanks! Take tin. It rained. Slate cracked on Monday. Ben agrees.")
    entry = create_entry([tin, slate], "roof", ["corrected: zinc"], is_shared=False)
    assert format_entries([entry], 1).splitlines() == [
        "1970-01-01, roof (Thursday)",
        "[1] Ada: Take tin. … Slate cracked on Monday.…",
        "    (corrected: zinc)",
    ]


TEXTS = st.text(st.sampled_from("[1] a:.\n\r\x85\u2028é日"), max_size=30)


@given(st.lists(st.tuples(TEXTS, TEXTS, TEXTS, st.lists(TEXTS, max_size=2), st.booleans()), max_size=6))
def test_no_line_is_forged(fields):
    """Each entry starts one unindented line with its number, whatever its texts contain."""
    entries = [
        create_entry(sentences, stream, notes, is_shared=is_shared)
        for text, author, stream, notes, is_shared in fields
        if (sentences := read_sentences(text, author))
    ]
    numbered = [line for line in format_entries(entries, 1).splitlines() if line.startswith("[")]
    assert [line.split("]")[0] for line in numbered] == [f"[{number}" for number in range(1, len(entries) + 1)]
