"""Turn the conversations of the corpus into the windows that the reader sees in use, with their labels.

Only its folders have attributions. For the other files, the labels narrow them down: a sentence with `taste` is
about the writer, and one with `quoted` is material or fiction. What isn't known doesn't count in the loss.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from random import Random

import numpy as np
from numpy.typing import NDArray

from engine.text.annotation import Attribution, Duration, SpanKind, Surroundings
from engine.text.annotation.annotation import follow_role_play
from engine.text.annotation.reader import INDEPENDENT_OUTPUTS, is_english, select_sentences
from engine.text.annotation.spans import WORD_CLASSES
from engine.text.annotation.windows import WINDOW_TOKENS, Window, split_windows
from engine.text.labels.labels import Act, Subject
from engine.text.passages import Span
from training.labelled_sentences import QUOTED, LabelledSentence

CLASSES = (*Attribution, None)
"""The attributions in the order of the model's outputs, and none."""
_UNASSERTED = frozenset({Attribution.MATERIAL, Attribution.FICTION})
_ASSERTED = frozenset(CLASSES) - _UNASSERTED
_OWN_ACTS = frozenset({Act.TASTE, Act.GOAL, Act.TO_DO, Act.APPOINTMENT, Act.DONE, Act.AMOUNT, Act.EVENT})
_PERSONAL_ACTS = frozenset({Act.HEALTH, Act.ABOUT})
_UNKNOWN_IN_WORK = np.array([isinstance(each, Subject) for each in INDEPENDENT_OUTPUTS])
_ROLE_PLAY = np.array([each in (Duration.ROLE_PLAY, Duration.ROLE_PLAY_END) for each in INDEPENDENT_OUTPUTS])
_RUN_ON_SHARE = 0.25
"""How often a sentence without a full stop runs into the next one."""
_WITHOUT_REPLIES_SHARE = 0.2
"""How often a conversation lacks the assistant's turns, which some applications don't store."""
_UNANNOUNCED_SHARE = 0.1
"""How often a message of a role play is seen as if its beginning had been missed."""


@dataclass(frozen=True, slots=True)
class Example:
    """A window. For each of its sentences, `labels` and `is_known` have a row of `INDEPENDENT_OUTPUTS`, and `classes`
    marks those of `CLASSES` that may be right. `word_classes` does the same for each word and the `WORD_CLASSES`."""

    window: Window
    texts: Sequence[str]
    labels: NDArray[np.bool_]
    is_known: NDArray[np.bool_]
    classes: NDArray[np.bool_]
    word_classes: NDArray[np.bool_]

    @property
    def has_spans(self) -> bool:
        return not self.word_classes[:, WORD_CLASSES.index(None)].all()


@dataclass(frozen=True, slots=True)
class _Message:
    speaker: str
    text: str
    lines: Sequence[tuple[Span, LabelledSentence]]


def create_examples(
    sentences: Sequence[LabelledSentence], tokenize: Callable[[str], list[int]], random: Random,
    *, has_attributions: bool, context_share: float = 1,
) -> Iterator[Example]:  # fmt: skip
    """Yield the windows of the users' messages and of notes. Only this share of them gets its surroundings."""
    for _, group in groupby(sentences, key=lambda each: each.conversation):
        surroundings, is_announced = Surroundings(), False
        has_replies = context_share == 1 or random.random() >= _WITHOUT_REPLIES_SHARE
        for message in _join_messages(list(group), random):
            is_announced |= any(Act.ANNOUNCEMENT in each.labels for _, each in message.lines)
            has_context = message.speaker == "U" and (random.random() < context_share or bool(surroundings.role_play))
            seen = surroundings if has_context else Surroundings()
            if seen.role_play is Duration.ROLE_PLAY and random.random() < _UNANNOUNCED_SHARE and context_share < 1:
                seen = replace(seen, role_play=None)
            is_quoted = any(QUOTED in each.context_labels for _, each in message.lines)
            if is_quoted and not has_attributions:
                seen = surroundings
            if message.speaker != "A" and is_english(message.text, seen):
                size = WINDOW_TOKENS if context_share == 1 else random.randint(WINDOW_TOKENS // 2, WINDOW_TOKENS)
                spans = select_sentences(message.text)
                remaining = iter(spans)
                for window in split_windows(message.text, spans, seen, tokenize, size):
                    own = [next(remaining) for _ in window.sentences]
                    targets = [_read_target(message, span, has_attributions, is_announced) for span in own]
                    texts = [message.text[start:end] for start, end in own]
                    labels, is_known, classes = map(np.array, zip(*targets, strict=True))
                    words = (
                        (start + first, start + last)
                        for (start, _), each in zip(own, window.words, strict=True)
                        for first, last in each.values()
                    )
                    yield Example(window, texts, labels, is_known, classes, _read_word_classes(message, words))
            # A short answer has its labels only after its question.
            if has_replies or message.speaker != "A" or message.text.endswith("?"):
                surroundings = _advance(surroundings, message)


def _join_messages(sentences: Sequence[LabelledSentence], random: Random) -> Iterator[_Message]:
    text, lines = "", list[tuple[Span, LabelledSentence]]()
    for sentence in sentences:
        if lines and sentence.mark == sentence.speaker:
            yield _Message(lines[0][1].speaker, text, lines)
            text, lines = "", []
        text += _choose_separator(lines[-1][1], sentence, random) if lines else ""
        lines.append(((len(text), len(text) + len(sentence.text)), sentence))
        text += sentence.text
    yield _Message(lines[0][1].speaker, text, lines)


def _choose_separator(previous: LabelledSentence, sentence: LabelledSentence, random: Random) -> str:
    """Sentences that aren't separated become one, which is wrong only if one is true and the other isn't."""
    if sentence.mark == "/":
        return random.choices(["\n", " " if previous.text[-1] in ".!?" else "\n"], [4, 1])[0]
    if previous.text.rstrip("\"')*”")[-1:] in ".!?":
        return random.choices([" ", "\n"], [9, 1])[0]
    is_mixed = _is_unasserted(previous) != _is_unasserted(sentence) and not previous.text.endswith(":")
    is_run_on = not is_mixed and random.random() < _RUN_ON_SHARE
    return " " if is_run_on else "\n" if previous.text[-1] in ":," else random.choice(["\n", ". "])


def _is_unasserted(sentence: LabelledSentence) -> bool:
    return not sentence.context_labels.isdisjoint({QUOTED, *_UNASSERTED})


def _advance(surroundings: Surroundings, message: _Message) -> Surroundings:
    if message.speaker == "N":
        return surroundings
    state, is_by_person = surroundings.role_play, message.speaker == "U"
    for labels in (each.context_labels for _, each in message.lines):
        state = follow_role_play(state, begins=Duration.ROLE_PLAY in labels, ends=Duration.ROLE_PLAY_END in labels)
    opening = surroundings.opening or (message.text if is_by_person else "")
    return Surroundings(opening, message.text, is_by_person, state)


def _read_target(
    message: _Message, span: Span, has_attributions: bool, is_announced: bool
) -> tuple[NDArray[np.bool_], NDArray[np.bool_], NDArray[np.bool_]]:
    """Return the rows of an `Example` for a sentence, which may have several lines of the corpus or a part of one."""
    lines = [each for (start, end), each in message.lines if start < span[1] and span[0] < end]
    names = frozenset(name for each in lines for name in each.labels | each.context_labels)
    is_known = np.ones(len(INDEPENDENT_OUTPUTS), np.bool_)
    classes: set[Attribution | None]
    if any(map(_is_unasserted, lines)):
        classes, names = {*([each for each in _UNASSERTED if each in names] or _UNASSERTED)}, frozenset()
        is_known &= ~_UNKNOWN_IN_WORK
    elif has_attributions:
        classes = {next((each for each in (Attribution.SELF, Attribution.OTHER) if each in names), None)}
        is_known &= ~_UNKNOWN_IN_WORK if classes == {None} else True
    else:
        classes = _narrow_classes(names, is_announced)
        is_known &= ~_ROLE_PLAY if is_announced else True
    labels = np.array([each in names for each in INDEPENDENT_OUTPUTS])
    return labels, is_known, np.array([each in classes for each in CLASSES])


def _read_word_classes(message: _Message, words: Iterable[Span]) -> NDArray[np.bool_]:
    """Return the rows of `Example.word_classes`. Most events weren't searched for spans, and may finish a chore."""
    rows = []
    for start, end in words:
        offset, line = next((first, each) for (first, _), each in reversed(message.lines) if first <= start)
        kind = next((it.kind for it in line.spans if offset + it.start < end and start < offset + it.end), None)
        is_open = Act.EVENT in line.labels and not line.spans and not _is_unasserted(line)
        rows.append([each is kind or (is_open and each is SpanKind.FINISH) for each in WORD_CLASSES])
    return np.array(rows, np.bool_).reshape(-1, len(WORD_CLASSES))


def _narrow_classes(labels: frozenset[str], is_announced: bool) -> set[Attribution | None]:
    """After an announcement, a sentence without labels may have quoted words in it."""
    if labels & _OWN_ACTS:
        return {Attribution.SELF}
    if labels & _PERSONAL_ACTS:
        return {Attribution.SELF, Attribution.OTHER}
    return {*CLASSES} if is_announced and Act.INSTRUCTION not in labels else {*_ASSERTED}
