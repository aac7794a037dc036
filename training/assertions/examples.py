"""Read the labelled messages as consolidation would: with the reader, the embedder and the linear classifier."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from engine.embedding.minilm import MiniLM
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Duration, Reader, Surroundings
from engine.text.assertions import MIN_CERTAINTIES
from engine.text.labels.classifier import load_classifier
from engine.text.labels.labels import Act
from engine.text.passages import Span
from training.labelled_sentences import READER_FOLDERS, LabelledSentence, read_folder, read_sentences
from training.vectors import embed_with_cache

_SEPARATORS = {"+": " ", "/": "\n"}


class Example(NamedTuple):
    """A sentence as consolidation has cut and read it, and the same text with its true labels."""

    sentence: AnnotatedSentence
    labelled: LabelledSentence
    is_work: bool = False


def read_work_messages() -> list[LabelledSentence]:
    return [each for path in sorted(Path(__file__).parent.glob("*.txt")) for each in read_sentences(path)]


def read_chats() -> list[LabelledSentence]:
    """Return the conversations of the corpus on which neither of the other classifiers was fitted, since they are
    too sure of the rest. Chats show the many wordings of what is true."""
    sentences = (each for folder in filter(None, READER_FOLDERS) for each in read_folder(folder) if each.is_held_out)
    return [replace(each, labels=_convert_labels(each)) for each in sentences]


def _convert_labels(sentence: LabelledSentence) -> frozenset[str]:
    labels = set(sentence.labels)
    if Act.APPOINTMENT in labels:
        labels.add(Act.TO_DO)
    if Duration.LASTING not in sentence.context_labels:
        labels.discard(Act.INSTRUCTION)
    return frozenset(labels.intersection(MIN_CERTAINTIES))


def create_examples(
    sentences: Sequence[LabelledSentence], reader: Reader, embedder: MiniLM, *, is_work: bool
) -> list[Example]:
    """Return an example for each sentence of a user that the reader doesn't take for material or fiction."""
    examples = [
        example._replace(is_work=is_work)
        for _, conversation in groupby(sentences, key=lambda each: each.conversation)
        for example in _read_conversation(list(conversation), reader)
    ]

    classifier = load_classifier(embedder.model)
    vectors = embed_with_cache(embedder, [each.labelled for each in examples])
    for (sentence, _, _), vector in zip(examples, vectors, strict=True):
        sentence.labels = classifier.classify(sentence.text, vector)
    return examples


def _read_conversation(sentences: Sequence[LabelledSentence], reader: Reader) -> Iterator[Example]:
    """The messages of a conversation without replies are days apart, so each is read alone."""
    has_replies = any(each.speaker == "A" for each in sentences)
    surroundings = Surroundings()
    for text, lines in _join_messages(sentences):
        is_by_person = lines[0][1].speaker == "U"
        if is_by_person and (annotation := reader.read(text, surroundings)):
            yield from _label_sentences(AnnotatedText(text, "", annotation=annotation), lines)
        if has_replies:
            surroundings = Surroundings(surroundings.opening or text, text, is_by_person)


def _join_messages(sentences: Sequence[LabelledSentence]) -> Iterator[tuple[str, list[tuple[Span, LabelledSentence]]]]:
    """Yield the text of each message, and its lines with their characters."""
    text = ""
    lines: list[tuple[Span, LabelledSentence]] = []
    for sentence in sentences:
        if lines and sentence.mark not in _SEPARATORS:
            yield text, lines
            text = ""
            lines = []

        text += _SEPARATORS[sentence.mark] if lines else ""
        lines.append(((len(text), len(text) + len(sentence.text)), sentence))
        text += sentence.text
    yield text, lines


def _label_sentences(message: AnnotatedText, lines: Sequence[tuple[Span, LabelledSentence]]) -> Iterator[Example]:
    """Lines without a full stop become one sentence, which has all their labels."""
    for sentence in message.sentences:
        own_lines = [line for (start, end), line in lines if start < sentence.end and sentence.start < end]
        if own_lines and sentence.annotation.is_asserted:
            labels = frozenset[str]().union(*(line.labels for line in own_lines))
            yield Example(sentence, replace(own_lines[0], text=sentence.text, labels=labels))
