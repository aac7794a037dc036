"""Store an annotation in a property of the memory whose text it describes. Format 1 is one line:

    1;reader-3f2a9c1e;5d0c11aa;roleplay;0-17 roleplay:98 @games:41;18-52 fiction:99

Its fields are the format, the producer, the CRC-32 of the text, the state of a role play, and then the
sentences, each with its characters and the percentages of its labels.
"""

import zlib
from collections.abc import Mapping
from dataclasses import replace

from engine.text.annotation.annotation import Annotation, Duration, SentenceAnnotation
from engine.text.sentences import find_sentences
from memql.catalog.catalog import ANNOTATION_PROPERTY
from memql.types.values import Value

_FORMAT = "1"


def format_annotation(annotation: Annotation, text: str) -> str:
    """Return the stored form of the annotation of a text."""
    state = annotation.role_play or ""
    return ";".join([_FORMAT, annotation.producer, _digest(text), state, *map(_format_sentence, annotation.sentences)])


def read_annotation(properties: Mapping[str, Value]) -> Annotation | None:
    """Return the annotation among the properties of a memory. Return None if there is none for its present text, or
    if an application keeps something else under that name."""
    value, text = properties.get(ANNOTATION_PROPERTY), properties.get("text")
    if not (isinstance(value, str) and isinstance(text, str)):
        return None
    try:
        version, producer, digest, state, *sentences = value.split(";")
        if version != _FORMAT or digest != _digest(text):
            return None
        return Annotation(producer, [*map(_parse_sentence, sentences)], Duration(state) if state else None)
    except ValueError:
        return None


def keep_annotation(before: Mapping[str, Value], after: Mapping[str, Value]) -> Mapping[str, Value]:
    """Return the properties `after` a correction, with the annotations of the sentences that it has left as they were.
    Nothing stays of a sentence that was taken out, since its labels would tell what it was about."""
    old_text, text = before.get("text"), after.get("text")
    is_inherited = old_text != text and before.get(ANNOTATION_PROPERTY) == after.get(ANNOTATION_PROPERTY)
    annotation = read_annotation(before) if is_inherited else None
    if annotation is None or not (isinstance(old_text, str) and isinstance(text, str)):
        return after
    known = {old_text[start:end]: annotation.find(start) for start, end in find_sentences(old_text)}
    sentences = [
        replace(sentence, start=start, end=end)
        for start, end in find_sentences(text)
        if (sentence := known.get(text[start:end]))
    ]
    return {**after, ANNOTATION_PROPERTY: format_annotation(replace(annotation, sentences=sentences), text)}


def _format_sentence(sentence: SentenceAnnotation) -> str:
    labels = (f"{label}:{round(100 * probability)}" for label, probability in sentence.probabilities.items())
    return " ".join([f"{sentence.start}-{sentence.end}", *labels])


def _parse_sentence(field: str) -> SentenceAnnotation:
    span, *labels = field.split()
    start, end = span.split("-")
    percentages = (each.split(":") for each in labels)
    return SentenceAnnotation(int(start), int(end), {label: int(number) / 100 for label, number in percentages})


def _digest(text: str) -> str:
    return f"{zlib.crc32(text.encode('utf-8', 'replace')):08x}"
