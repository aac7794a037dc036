"""What a language model gets to read, and how its quotations are found in the texts."""

import pytest

from engine.memory.llm.excerpts import find_earlier_excerpts, find_sentence, group_excerpts
from engine.model.state import NEVER, ItemState


def create_event(number: int, text: str) -> ItemState:
    return ItemState(
        f"e{number}", number, number, 1, "Event", "ada", "user", 0, 1, NEVER, 0, NEVER, 0, NEVER, (),
        {"content": text}, erased=False,
    )  # fmt: skip


def test_texts_are_grouped_up_to_a_length() -> None:
    """A longer text is divided between sentences, else between words, else anywhere. Blank texts are left out."""
    texts = ["a" * 10, "b" * 10, " \n", "One two. Three four. Five", "one two three four five", "c" * 45]
    events = [create_event(number, text) for number, text in enumerate(texts)]
    groups = list(group_excerpts(events, 20))
    assert [[excerpt.text for excerpt in group] for group in groups] == [
        ["a" * 10, "b" * 10],
        ["One two. "],
        ["Three four. Five"],
        ["one two three four "],
        ["five"],
        ["c" * 20],
        ["c" * 20],
        ["c" * 5],
    ]
    for excerpt in (excerpt for group in groups for excerpt in group):
        assert texts[int(excerpt.event.id[1:])][excerpt.start : excerpt.end] == excerpt.text


def test_earlier_texts_end_where_the_excerpt_starts() -> None:
    """The nearest ones count."""
    events = [
        create_event(1, "first"),
        create_event(2, "second"),
        create_event(3, "third. The rest."),
        create_event(4, ""),
    ]
    _, excerpt = (excerpt for group in group_excerpts(events[2:], 12) for excerpt in group)
    assert excerpt.text == "The rest."
    assert [each.text for each in find_earlier_excerpts(events, excerpt, 10)] == ["ond", "third. "]
    assert [each.text for each in find_earlier_excerpts(events, excerpt, 100)] == ["first", "second", "third. "]
    assert find_earlier_excerpts(events, excerpt, 0) == []


TEXT = "Hi! I’ve moved to Porto — finally.\nIt's great. 東京にも住んでいた。 Art is a party."


@pytest.mark.parametrize(
    ("quote", "sentence"),
    [
        ("I’ve moved to Porto — finally.", "I’ve moved to Porto — finally."),
        ("moved to Porto", "I’ve moved to Porto — finally."),
        ("I've moved to  PORTO, finally", "I’ve moved to Porto — finally."),
        ("finally. It's great", "I’ve moved to Porto — finally.\nIt's great."),
        ("住んでいた", "東京にも住んでいた。"),
        ("I have moved to Porto", None),
        ("I’ve moved to Lisbon", None),
        ("par ty", None),
        ("...", None),
        ("", None),
    ],
)
def test_quotation_leads_to_its_sentence(quote: str, sentence: str | None) -> None:
    """Models change quotation marks, spaces and case, but no word may differ."""
    span = find_sentence(TEXT, quote)
    assert (TEXT[slice(*span)] if span else None) == sentence
