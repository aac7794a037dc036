"""An abbreviation ends no sentence, and what earlier releases have stored for the parts of one stays valid."""

import re

import pytest

from engine.text.abbreviations import IN_NAMES, OF_MONTHS_AND_STATES
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import (
    ANNOTATION_PROPERTY,
    Annotation,
    SentenceAnnotation,
    format_annotation,
    keep_annotation,
    read_annotation,
)
from engine.text.corrections import find_removed_sentences, locate_sentences, remove_sentences
from engine.text.sentences import split_sentences

TOLD = "Hello. I told Norda Inc. that I am ill."
STORED = Annotation(
    "reader", [SentenceAnnotation(0, 6, {}), SentenceAnnotation(7, 24, {}), SentenceAnnotation(25, 39, {"health": 1})]
)
"""As release 0.6 has cut it."""


@pytest.mark.parametrize(
    "sentences",
    [
        ["Norda Inc. is a maker of pumps.", "It has two plants."],
        ["The film is by Haas Bros. Pictures and Vik Pvt. Ltd. (Perth).", "Nobody saw it."],
        ["She works at Norda Corp.", "They pay well."],
        ["Gen. Holt met Sgt. Vik on Oct. 12 in Salem, Ore. at noon."],
        ["See Fig. 3 in Vol. 2 for it."],
        ["I met Jan.", "Mira came too."],
        ["I live in Rome.", "it is loud.", "thx.", "see you"],
        ["Hmm.", "maybe not."],
        ["We saw Tartu.", "3 days were enough."],
        ["Made by Norda Inc.\n", "sold here"],
    ],
)
def test_abbreviations(sentences):
    assert split_sentences(" ".join(sentences)) == [each.strip() for each in sentences]


@pytest.mark.slow
def test_the_abbreviations_are_those_of_spacy():
    from spacy.lang.en.tokenizer_exceptions import TOKENIZER_EXCEPTIONS

    words = {each[:-1] for each in TOKENIZER_EXCEPTIONS if re.fullmatch(r"[A-Z][a-z]+\.", each)}
    assert words == IN_NAMES | OF_MONTHS_AND_STATES


def test_a_message_keeps_the_sentences_that_were_annotated():
    assert len(AnnotatedText(TOLD, "Ada").sentences) == 2
    assert [each.annotation for each in AnnotatedText(TOLD, "Ada", annotation=STORED).sentences] == STORED.sentences


def test_a_correction_keeps_the_labels_of_each_part():
    before = {"text": TOLD, ANNOTATION_PROPERTY: format_annotation(STORED, TOLD)}
    after = keep_annotation(before, {**before, "text": TOLD.removeprefix("Hello. ")})
    assert [each["health"] for each in read_annotation(after).sentences] == [0, 1]


def test_a_hidden_part_stays_hidden_and_a_whole_sentence_can_be_removed():
    removed = find_removed_sentences(TOLD, "Hello. I told Norda Inc.")
    assert locate_sentences(TOLD, removed) == [(25, 39)]
    assert remove_sentences(TOLD, split_sentences(TOLD)[1:]) == "Hello."
