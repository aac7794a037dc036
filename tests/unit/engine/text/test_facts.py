"""Facts that people tell: conversations with the facts in them, and what a fact contains besides its three parts."""

from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.text.annotated_text import AnnotatedText
from engine.text.english.predicates import PHRASES, ROLE_PREDICATES
from engine.text.facts import Fact, Speech, extract_facts, extract_procedures
from memql.catalog.predicates import PREDICATES
from tests.harness.text_cases import FACT_FILES, TEXTS, read_conversations, score_facts

MIN_PRECISION = 0.95
MIN_RECALL = 0.9
NOW = datetime(2024, 5, 14, 10, tzinfo=UTC)


def extract(text: str) -> list[Fact]:
    return extract_facts(Speech(AnnotatedText(text, "Mina"), "Mina", NOW, "Ben", ["Mina", "Ben", "Ada"]))


def microseconds(*date: int) -> int:
    return round(datetime(*date, tzinfo=UTC).timestamp() * 1e6)  # type: ignore[misc, arg-type]


@pytest.mark.parametrize("file_name", FACT_FILES)
def test_facts_of_conversations_are_extracted(file_name: str) -> None:
    """Precision comes first: a missing fact is a memory less, a wrong one is a lie."""
    scores = score_facts(file_name)
    assert scores.precision >= MIN_PRECISION, scores
    assert scores.recall >= MIN_RECALL, scores


@pytest.mark.parametrize("file_name", FACT_FILES)
def test_procedures_are_the_same_without_other_facts(file_name: str) -> None:
    for speech in (message.speech for messages in read_conversations(TEXTS / file_name) for message in messages):
        procedures = [fact for fact in extract_facts(speech) if fact.predicate.category == "procedure"]
        assert extract_procedures(speech) == procedures


def test_fact_quotes_the_characters_that_it_comes_from() -> None:
    text = "Hello! My sister Ada lives in Porto."
    relation, home = extract(text)
    assert (text[home.start : home.end], home.subject.text) == ("My sister Ada lives in Porto.", "Ada")
    for mention in (relation.subject, relation.object, home.subject, home.object):
        assert mention is not None
        assert text[mention.start : mention.end] in ("My", mention.text)


@pytest.mark.parametrize(
    ("text", "valid_from", "valid_to"),
    [
        ("I've lived in Porto since March.", microseconds(2024, 3, 1), None),
        ("I live in Porto until June.", None, microseconds(2024, 7, 1)),
        ("I lived in Porto in 2019.", microseconds(2019, 1, 1), microseconds(2020, 1, 1)),
        ("I'm moving to Porto tomorrow.", microseconds(2024, 5, 15), microseconds(2024, 5, 16)),
        ("I live in Porto.", None, None),
    ],
)
def test_validity_follows_from_the_words(text: str, valid_from: int | None, valid_to: int | None) -> None:
    (fact,) = extract(text)
    assert (fact.valid_from, fact.valid_to) == (valid_from, valid_to)


def test_statements_about_others_are_less_certain() -> None:
    """So are those beside laughter."""
    own, other, amused = (extract(text)[0].confidence for text in ("I love tea.", "You love tea.", "I love tea, haha."))
    assert own > other
    assert own > amused


def test_predicates_form_a_consistent_table() -> None:
    """No phrase belongs to two predicates, apart from the state that an event begins. Phrases and vocabulary refer to
    existing predicates."""
    phrases = [(phrase, row.is_start) for row in PHRASES for phrase in row.phrases]
    assert len(set(phrases)) == len(phrases)
    assert {row.name for row in PHRASES} | set(ROLE_PREDICATES.values()) <= PREDICATES.keys()


WORDS = st.sampled_from(
    "I you he my sister Ada 'm don't have has been will never love live in to the a Porto moved and but if because , . "
    "? \" ` 's favorite is was going to 34 always run really not lol İ".split(" ")
)


@given(st.one_of(st.text(), st.lists(WORDS, max_size=15).map(" ".join)))
def test_any_text_is_accepted(text: str) -> None:
    """Every mention is a part of the text."""
    for fact in extract(text):
        assert 0 <= fact.start < fact.end <= len(text)
        assert fact.object is None or fact.object.text in text
        assert 0 < fact.confidence <= 1
