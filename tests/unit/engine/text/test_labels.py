"""The classifier of sentences, by words alone, and its files. The sentences are model-labelled."""

import re

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.embedding.minilm import MiniLM
from engine.embedding.minilm_models import MODELS
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation.estimate import ESTIMATE_WEIGHTS, FIGURE_WEIGHTS
from engine.text.labels.classifier import WEIGHTS_FOLDER, Weights, find_classifier, load_word_classifier
from engine.text.labels.labels import LABELS, Act, Ask, Style, Subject
from training.labelled_sentences import (
    CORPUS,
    digest_sentences,
    read_corpus,
    read_estimated_sentences,
    read_figure_sentences,
    read_sentences,
)
from training.written_chats import read_chats

MAX_BYTES = 4_000_000


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        ("My daughter is allergic to sesame, by the way.", {Act.HEALTH}),
        ("From now on, keep your replies brief.", {Act.INSTRUCTION, Style.SHORT}),
        ("I used to love opera, but now I can't stand it.", {Act.TASTE, Act.CHANGE}),
        ("I spent $14 on lunch today.", {Act.AMOUNT, Subject.FOOD}),
        ("remind me to return the drill", {Act.TO_DO}),
        ("Thanks so much, have a lovely evening!", {Act.SMALLTALK}),
        ("Can you recommend a film for tonight?", {Ask.ADVICE, Subject.SCREEN}),
    ],
)
def test_sentence_has_its_labels(text, labels):
    assert labels <= AnnotatedText(text, "").sentences[0].labels.select(LABELS).keys()


@given(st.text(st.characters()))
def test_any_text_has_probabilities(text):
    probabilities = load_word_classifier().classify(text).probabilities
    assert probabilities.shape == (len(LABELS),)
    assert np.all((probabilities >= 0) & (probabilities <= 1))


def test_each_local_embedder_has_weights_and_no_other_model(tmp_path):
    for published in MODELS:
        assert len(find_classifier(MiniLM(tmp_path, published=published).model).find_direction(Act.HEALTH)) == 384
    assert [find_classifier(model) for model in ("none", "words", "../labels/weights/words")] == [None] * 3


@pytest.mark.slow
def test_weights_are_small_and_were_fitted_on_this_corpus():
    """If this fails after a change of the corpus, run `./run train classifier`."""
    paths = list(WEIGHTS_FOLDER.iterdir())
    own_corpora = {ESTIMATE_WEIGHTS: read_estimated_sentences, FIGURE_WEIGHTS: read_figure_sentences}
    for path in paths:
        corpus = own_corpora[path.stem]() if path.stem in own_corpora else read_corpus("multi" in path.name)
        assert Weights.read(path).corpus.tobytes() == digest_sentences(corpus)
    assert len(paths) == len(MODELS) + 1 + len(own_corpora)
    assert sum(path.stat().st_size for path in paths) < MAX_BYTES


def test_guide_of_the_corpus_defines_each_label():
    assert set(LABELS) <= set(re.findall(r"`([@?!]?[a-z]+)`", (CORPUS / "README.md").read_text()))


@pytest.mark.parametrize(
    "line", ["U helth | I have gout.", "X | Hello", "U health", "| Hello", "U | ⟦due Friday⟧", "U | ⟦time now"]
)
def test_wrong_line_of_a_corpus_is_refused_with_its_place(tmp_path, line):
    (path := tmp_path / "chat.txt").write_text(f"= A chat\n{line}\n")
    with pytest.raises(ValueError, match=r"chat\.txt:2: "):
        list(read_sentences(path))


def test_each_written_chat_has_requests_and_changes():
    chats = read_chats()
    assert chats
    assert all(chat.requests and chat.changes for chat in chats)
