"""The stored form of annotations, the windows of long messages, and the reader's file."""

import json
import re
from pathlib import Path

import numpy as np
import pytest

from engine.text.annotation import (
    ANNOTATION_PROPERTY,
    Annotation,
    Duration,
    MarkedSpan,
    SentenceAnnotation,
    SpanKind,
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
from engine.text.annotation.spans import WORD_CLASSES, decode_spans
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
FIXTURES = Path(__file__).parents[3] / "releases"
STORED, STORED_WITH_SPANS = (json.loads((FIXTURES / f"annotation-{number}.json").read_text()) for number in (1, 2))
"""The properties of memories in each format. They must stay readable."""
FORMAT_1 = STORED[ANNOTATION_PROPERTY]


def test_format_1_is_written_and_read():
    assert format_annotation(ANNOTATION, TEXT) == FORMAT_1
    assert read_annotation(STORED) == ANNOTATION


def test_format_2_has_spans_that_move_with_their_sentence():
    spans = (MarkedSpan(SpanKind.ADD, 13, 21, 0.96),)
    sentences = [SentenceAnnotation(0, 5, {}, ()), SentenceAnnotation(6, 28, {"todo": 0.97}, spans)]
    annotation = Annotation("reader-test", sentences)
    assert format_annotation(annotation, STORED_WITH_SPANS["text"]) == STORED_WITH_SPANS[ANNOTATION_PROPERTY]
    assert read_annotation(STORED_WITH_SPANS) == annotation
    corrected = keep_annotation(STORED_WITH_SPANS, STORED_WITH_SPANS | {"text": "Remind me to buy milk."})
    assert read_annotation(corrected).sentences == [SentenceAnnotation(0, 22, {"todo": 0.97}, spans)]


def test_doubt_about_what_becomes_of_a_chore_does_not_cut_it():
    rows = [
        {None: 0.9, SpanKind.FINISH: 0.1},
        {None: 0.42, SpanKind.FINISH: 0.38, SpanKind.CANCEL: 0.2},
        {SpanKind.FINISH: 0.45, SpanKind.CANCEL: 0.55},
    ]
    probabilities = np.array([[row.get(each, 0) for each in WORD_CLASSES] for row in rows], np.float32)
    (span,) = decode_spans([(0, 1), (2, 5), (6, 9)], probabilities)
    assert (span.kind, span.start, span.end) == (SpanKind.FINISH, 2, 9)


@pytest.mark.parametrize("value", [None, 7, "", "mine", "3" + FORMAT_1[1:], FORMAT_1 + ";x", FORMAT_1 + " self:nan"])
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
    assert {*OUTPUTS, *SpanKind} <= set(re.findall(r"[` ]([@?!]?[a-z_]+)`", guides))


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
