"""The trained reader: MiniLM, fine-tuned to label the sentences of an English message in their surroundings.

`reader.npz` has only what training has changed. It is NumPy's `npz` with the arrays of an `Adapter`, the linear layers
`head` on the mean of a sentence's tokens and `tagger` on the first token of each word, the names of the `outputs` of
both, and the SHA-256 of the `corpus`. No stored format depends on it, so a release may replace it.
"""

import hashlib
import io
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from pathlib import Path
from typing import Protocol

import numpy as np
import structlog
from numpy.typing import NDArray

from engine.runtime.priorities import current_turn
from engine.runtime.refusals import unwrap
from engine.runtime.turns import InTurns, finish
from engine.text.analyzer import STOP_WORDS
from engine.text.annotation.annotation import (
    FROM_MODEL,
    LIKELY,
    SURELY_MATERIAL,
    Annotation,
    Attribution,
    Duration,
    SentenceAnnotation,
    follow_role_play,
)
from engine.text.annotation.estimate import estimate_figures, estimate_lasting
from engine.text.annotation.skimming import annotate_skipped, can_skip
from engine.text.annotation.spans import FIGURES, WORD_CLASSES, SpanKind, decode_spans
from engine.text.annotation.windows import Surroundings, Window, split_windows
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import COLUMNS, LABELS, Act
from engine.text.languages.detection import find_language
from engine.text.machine_text import blank_machine_text
from engine.text.own_words import blank_own_label
from engine.text.passages import Span
from engine.text.pasted_text import find_pasted
from engine.text.sentences import find_sentences
from memql.errors import Refusal

log = structlog.get_logger(__name__)

WEIGHTS_FILE = Path(__file__).with_name("reader.npz")
INDEPENDENT_OUTPUTS = (*LABELS, *Duration)
OUTPUTS = (*INDEPENDENT_OUTPUTS, *Attribution)
"""The attributions exclude each other, and share their probability with "none", whose logit is 0."""
OUTPUT_NAMES = " ".join((*OUTPUTS, *SpanKind))
MAX_HEAD_SENTENCES, MAX_TAIL_SENTENCES = 200, 40
"""Sentences that are read at the start and at the end of a message. Whatever is between them counts as material."""
_SELF, _LASTING, _MIN_MIXED = OUTPUTS.index(Attribution.SELF), OUTPUTS.index(Duration.LASTING), 0.3
_MIXED_COLUMNS, _WORDS_SHARE = [COLUMNS[Act.HEALTH], COLUMNS[Act.ABOUT]], 0.55
"""The share is too small for words alone to put a sentence into every prompt."""
_FIGURE_COLUMNS = [WORD_CLASSES.index(each) for each in FIGURES]
MIN_STORED, _SURELY_FICTION = 0.05, 0.8
_WINDOWS_PER_TURN = 8
_MATERIAL = {Attribution.MATERIAL.value: 1.0}


class Encoder(Protocol):
    """The layers of the model. They are in `engine.embedding`, which imports this package."""

    def tokenize(self, text: str) -> list[int]:
        """Return the tokens of a text, between its marks of start and end."""
        ...

    def encode(self, tokens: Sequence[int], segments: Sequence[int]) -> NDArray[np.float32] | Refusal:
        """Return the vectors of one window's tokens, in the shape (tokens, width)."""
        ...


type LoadEncoder = Callable[[Mapping[str, NDArray[np.float32]], str], Encoder | Refusal]
"""It takes the arrays of the reader's file, and the digest of that."""


@dataclass(frozen=True, slots=True)
class _Model:
    encoder: Encoder
    layers: Mapping[str, NDArray[np.float32]]
    producer: str

    def apply(self, layer: str, rows: NDArray[np.float32]) -> NDArray[np.float32]:
        outputs: NDArray[np.float32] = rows @ self.layers[f"{layer}.weight"].T + self.layers[f"{layer}.bias"]
        return outputs


class Reader:
    """Cheap to create: the model is loaded when first needed. Safe for any thread."""

    def __init__(self, load_encoder: LoadEncoder, weights: Path = WEIGHTS_FILE) -> None:
        self._load_encoder, self._weights = load_encoder, weights
        self._lock = threading.Lock()
        self._model: _Model | Refusal | None = None

    def read(self, text: str, surroundings: Surroundings) -> Annotation | None:
        """Return the annotation of a message; None if it isn't English, or if MiniLM can't be loaded."""
        return finish(self.read_in_turns(text, surroundings))

    def read_in_turns(self, text: str, surroundings: Surroundings) -> InTurns[Annotation | None]:
        """Do the same as `read`, with a turn for each few windows of a long message."""
        if not is_english(text, surroundings) or isinstance(model := self._load(), Refusal):
            return None
        spans = select_sentences(text)
        results: list[SentenceAnnotation] = []
        for number, window in enumerate(split_windows(text, spans, surroundings, model.encoder.tokenize), 1):
            if number % _WINDOWS_PER_TURN == 0:
                yield
            current_turn().give_way()

            end = len(results) + len(window.sentences)
            own = spans[len(results) : end]
            if results and end < len(spans) and can_skip(text, own, results[-1]):
                results += annotate_skipped(own, results[-1])
            else:
                results += self._read_window(text, own, window)

        if _is_doubtful_fiction(results, surroundings):
            return (yield from self.read_in_turns(text, replace(surroundings, previous="")))
        read = dict(zip(spans, results, strict=True))
        for start, end in _find_remark(text, results) or _find_doubtful_condition(text, results):
            alone = self.read(blank_own_label(text[start:end]), surroundings)
            for each in alone.sentences[:1] if alone else ():
                marked = tuple(
                    replace(it, start=it.start + each.start, end=it.end + each.start) for it in each.spans or ()
                )
                read[start, end] = replace(each, start=start, end=end, spans=marked)
        sentences = [read.get(span) or SentenceAnnotation(*span, _MATERIAL, ()) for span in find_sentences(text)]
        state = surroundings.role_play
        for each in sentences:
            begins, ends = each[Duration.ROLE_PLAY] >= LIKELY, each[Duration.ROLE_PLAY_END] >= LIKELY
            state = follow_role_play(state, begins=begins, ends=ends)
        return Annotation(model.producer, [*join_unasserted(sentences)], state)

    def _read_window(self, text: str, spans: Sequence[Span], window: Window) -> Iterator[SentenceAnnotation]:
        labels, classes = self.predict(window)
        for (start, end), row, words in zip(spans, labels, window.words, strict=True):
            sentence = text[start:end]
            marked = tuple(decode_spans([*words.values()], _weigh_figures(classes[[*words]], sentence)))
            yield SentenceAnnotation(start, end, _name_probabilities(_add_words(row, sentence)), marked)

    def load(self) -> Refusal | None:
        """Load the model if it isn't loaded yet. Return why that failed, or None."""
        return model if isinstance(model := self._load(), Refusal) else None

    def predict(self, window: Window) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
        """Return the probabilities for a window, in the shapes (sentences, `OUTPUTS`) and (tokens, `WORD_CLASSES`).
        Raise `RefusedError` if MiniLM can't be loaded or fails."""
        model = unwrap(self._load())
        tokens = unwrap(model.encoder.encode(window.tokens, window.segments))
        means = np.array([tokens[start:end].mean(axis=0) for start, end in window.sentences])
        return convert_logits(model.apply("head", means)), convert_word_logits(model.apply("tagger", tokens))

    def _load(self) -> _Model | Refusal:
        with self._lock:
            if self._model is None:
                self._model = _load_model(self._load_encoder, self._weights)
                if isinstance(self._model, Refusal):
                    log.warning("messages are labelled without their surroundings", problem=str(self._model))
            return self._model


def is_english(text: str, surroundings: Surroundings) -> bool:
    """Return whether a message may be English. A note that shows no language has that of the turn before it."""
    shows_english = not STOP_WORDS.isdisjoint(text.lower().split())
    return find_language(text) is None and (shows_english or find_language(surroundings.previous) is None)


def select_sentences(text: str) -> list[Span]:
    """Return the sentences that the model reads: no code, logs or data, and nothing in the middle of a long text."""
    prose = blank_machine_text(text)
    spans = [(start, end) for start, end in find_sentences(text) if not prose[start:end].isspace()]
    return spans[:MAX_HEAD_SENTENCES] + spans[MAX_HEAD_SENTENCES:][-MAX_TAIL_SENTENCES:]


def convert_logits(logits: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the probabilities for logits of the shape (sentences, `OUTPUTS`)."""
    independent, attributions = np.split(np.exp(np.clip(logits, -30, 30)), [len(INDEPENDENT_OUTPUTS)], axis=1)
    return np.hstack([independent / (1 + independent), attributions / (1 + attributions.sum(axis=1, keepdims=True))])


def convert_word_logits(logits: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the probabilities for logits of the shape (words, `WORD_CLASSES`)."""
    powers = np.exp(logits - logits.max(axis=1, keepdims=True))
    probabilities: NDArray[np.float32] = powers / powers.sum(axis=1, keepdims=True)
    return probabilities


def _load_model(load_encoder: LoadEncoder, weights: Path) -> _Model | Refusal:
    content = weights.read_bytes()
    digest = hashlib.sha256(content).hexdigest()
    with np.load(io.BytesIO(content)) as file:
        assert file["outputs"].tobytes().decode() == OUTPUT_NAMES, "the reader was trained for other labels"
        arrays = {name: file[name].astype(np.float32) for name in file.files}
    encoder = load_encoder(arrays, digest)
    if isinstance(encoder, Refusal):
        return encoder
    layers = {name: array for name, array in arrays.items() if name.startswith(("head.", "tagger."))}
    return _Model(encoder, layers, f"reader-{digest[:8]}")


def _is_doubtful_fiction(sentences: Sequence[SentenceAnnotation], surroundings: Surroundings) -> bool:
    """Return whether a whole message is barely taken for fiction outside of a role play. A remark that changes the
    subject can be, so the turn before it must not be the only reason."""
    is_doubtful = bool(sentences) and all(LIKELY <= each[Attribution.FICTION] < _SURELY_FICTION for each in sentences)
    return is_doubtful and bool(surroundings.previous) and surroundings.role_play is not Duration.ROLE_PLAY


def _find_remark(text: str, sentences: Sequence[SentenceAnnotation]) -> list[Span]:
    """Return the one sentence that was taken for material, although the form of the message puts it outside of its
    paste. The label of a paste spreads to its neighbours, so such a sentence is read again alone."""
    material = [(each.start, each.end) for each in sentences if each.source is Attribution.MATERIAL]
    pastes = list(find_pasted(text)) if len(material) > 1 else []
    outside = [span for span in material if not any(start < span[1] and span[0] < end for start, end in pastes)]
    return outside if pastes and len(outside) == 1 else []


def _find_doubtful_condition(text: str, sentences: Sequence[SentenceAnnotation]) -> list[Span]:
    """Return the one sentence that may be material, if it tells of health and the message shows no paste. A missed
    allergy is dangerous, so that is read again without the words around it."""
    material = [each for each in sentences if each.source is Attribution.MATERIAL]
    if len(material) != 1 or material[0][Attribution.MATERIAL] >= SURELY_MATERIAL or any(find_pasted(text)):
        return []
    words = blank_own_label(text[material[0].start : material[0].end])
    is_part = words.strip() != text.strip()
    return (
        [(material[0].start, material[0].end)]
        if is_part and Act.HEALTH in load_word_classifier().classify(words)
        else []
    )


def _add_words(row: NDArray[np.float32], sentence: str) -> NDArray[np.float32]:
    """Return the probabilities with those of the linear classifiers mixed in. These know more names of conditions and
    jobs, and err on other instructions, but can't tell whose a sentence is."""
    mixed = row.copy()
    if row[_SELF] >= _MIN_MIXED:
        words = load_word_classifier().classify(sentence).probabilities[_MIXED_COLUMNS]
        mixed[_MIXED_COLUMNS] += _WORDS_SHARE * np.maximum(0, words - row[_MIXED_COLUMNS])
    if row[_LASTING] >= LIKELY:
        mixed[_LASTING] = (row[_LASTING] + estimate_lasting(sentence)) / 2
    return mixed


def _weigh_figures(classes: NDArray[np.float32], sentence: str) -> NDArray[np.float32]:
    """Return the probabilities of a sentence's words, with the kinds of figure weighed by a linear classifier. The
    model finds a figure well, but often misses the one verb that says which way the money went."""
    if classes[:, _FIGURE_COLUMNS].sum(axis=1).max(initial=0) < _MIN_MIXED:
        return classes
    mixed = classes.copy()
    mixed[:, _FIGURE_COLUMNS] *= estimate_figures(sentence)
    mixed /= mixed.sum(axis=1, keepdims=True)
    return mixed


def _name_probabilities(row: NDArray[np.float32]) -> dict[str, float]:
    """Return the likely labels, rounded as they are stored."""
    return {OUTPUTS[column].value: round(float(row[column]), 2) for column in np.flatnonzero(row >= MIN_STORED)}


def join_unasserted(sentences: Sequence[SentenceAnnotation]) -> Iterator[SentenceAnnotation]:
    """Yield the sentences, and each run of material or of fiction as one, so that a long paste needs little space."""
    for source, group in groupby(sentences, key=lambda each: each.source):
        run = list(group)
        if source is None:
            yield from run
        else:
            probability = min(each[Attribution.MATERIAL] + each[Attribution.FICTION] for each in run)
            labels = {source.value: min(round(probability, 2), 1)}
            labels |= {FROM_MODEL: 1} if any(each.is_from_model for each in run) else {}
            yield SentenceAnnotation(run[0].start, run[-1].end, labels, ())
