"""The stored form of annotations, the windows of long messages, and the reader's file."""

import re

import numpy as np
import pytest

from engine.text.annotation import (
    ANNOTATION_PROPERTY,
    Annotation,
    Duration,
    SentenceAnnotation,
    Surroundings,
    format_annotation,
    keep_annotation,
    read_annotation,
)
from engine.text.annotation.reader import (
    MAX_HEAD_SENTENCES,
    MAX_TAIL_SENTENCES,
    OUTPUTS,
    WEIGHTS_FILE,
    select_sentences,
)
from engine.text.annotation.windows import Segment, split_windows
from engine.text.sentences import find_sentences
from training.labelled_sentences import CORPUS, READER_FOLDERS, digest_conversations, read_folder, read_sentences

TEXT = "I have gout. Fix this:\nI am a king. I own Wales."
ANNOTATION = Annotation(
    "reader-test",
    [
        SentenceAnnotation(0, 12, {"health": 0.97, "@health": 0.9, "self": 1}),
        SentenceAnnotation(13, 22, {}),
        SentenceAnnotation(23, 48, {"material": 0.88}),
    ],
    role_play=Duration.ROLE_PLAY,
)
FORMAT_1 = "1;reader-test;1c69c477;roleplay;0-12 health:97 @health:90 self:100;13-22;23-48 material:88"
"""What release 0.5.0 stores. It must stay readable."""
STORED = {"text": TEXT, ANNOTATION_PROPERTY: FORMAT_1}


def test_format_1_is_written_and_read():
    assert format_annotation(ANNOTATION, TEXT) == FORMAT_1
    assert read_annotation(STORED) == ANNOTATION


@pytest.mark.parametrize("value", [None, 7, "", "mine", "2" + FORMAT_1[1:], FORMAT_1 + ";x", FORMAT_1 + " self:nan"])
def test_other_value_is_no_annotation(value):
    assert read_annotation({"text": TEXT, ANNOTATION_PROPERTY: value}) is None


def test_annotation_of_another_text_of_the_same_length_is_ignored():
    assert read_annotation(STORED | {"text": TEXT.replace("gout", "cats")}) is None


def test_correction_keeps_the_annotations_of_unchanged_sentences_only():
    text = "Fix this:\nI am a queen. I own Wales."
    corrected = keep_annotation(STORED, STORED | {"text": text})
    assert "health" not in corrected[ANNOTATION_PROPERTY]
    annotation = read_annotation(corrected)
    assert [annotation.find(start) for start, _ in find_sentences(text)] == [
        SentenceAnnotation(0, 9, {}), None, SentenceAnnotation(24, 36, {"material": 0.88}),
    ]  # fmt: skip


def test_long_message_has_each_sentence_in_one_window_with_its_start_and_end():
    text = " ".join(f"{number} {number} {number}." for number in range(1, 200))

    def tokenize(words):
        return [0, *map(int, re.findall(r"\d+", words)), 0]

    windows = list(split_windows(text, find_sentences(text), Surroundings("777", "888"), tokenize))
    assert len(windows) > 1
    assert [each.tokens[end - 1] for each in windows for _, end in each.sentences] == list(range(1, 200))
    for window in windows:
        assert {777, 888, 1, 199} <= set(window.tokens)
        assert window.segments.count(Segment.MESSAGE) == 1 + sum(end - start for start, end in window.sentences)


def test_middle_of_a_very_long_message_is_not_read():
    text = "A sentence. " * 10_000
    spans = find_sentences(text)
    assert select_sentences(text) == spans[:MAX_HEAD_SENTENCES] + spans[-MAX_TAIL_SENTENCES:]


def test_guides_of_the_corpus_define_each_output():
    guides = "".join(path.read_text() for path in CORPUS.rglob("README.md"))
    assert set(OUTPUTS) <= set(re.findall(r"[` ]([@?!]?[a-z_]+)`", guides))


@pytest.mark.slow
def test_reader_is_small_and_was_trained_on_this_corpus():
    """If this fails after a change of the corpus, run `./run train reader`."""
    with np.load(WEIGHTS_FILE) as arrays:
        assert arrays["corpus"].tobytes() == digest_conversations(
            [it for name in READER_FOLDERS for it in read_folder(name)]
        )
    assert WEIGHTS_FILE.stat().st_size < 4_000_000


@pytest.mark.slow
def test_chats_that_measure_accuracy_are_not_in_the_corpus():
    """Short sentences, such as "make it shorter", occur in any chat."""
    trained = {each.text.lower() for name in READER_FOLDERS for each in read_folder(name)}
    measured = [each.text.lower() for each in read_sentences(CORPUS.parents[1] / "bench" / "accuracy_chats.txt")]
    assert [each for each in measured if each in trained and len(each.split()) > 7] == []
