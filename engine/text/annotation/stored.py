"""Store an annotation in a property of the memory whose text it describes. Format 2 is one line:

    2;reader-3f2a9c1e;5d0c11aa;roleplay_end;0-5 roleplay_end:98;6-28 todo:97 self:99 add=13-21:96

Its fields are the format, the producer, the CRC-32 of the text, the state of a role play, and then the
sentences, each with its characters and the percentages of its labels. Its spans follow, with their characters from the
start of the sentence. Format 1 is the same for a message in which nothing has looked for spans.
"""

import zlib
from collections.abc import Mapping
from dataclasses import replace

from engine.text.annotation.annotation import Annotation, Duration, SentenceAnnotation
from engine.text.annotation.spans import MarkedSpan, SpanKind
from engine.text.sentences import find_sentence_parts, find_sentences
from memql.catalog.kinds import ANNOTATION_PROPERTY
from memql.types.values import Value

_WITHOUT_SPANS, _WITH_SPANS = "1", "2"


def format_annotation(annotation: Annotation, text: str) -> str:
    """Return the stored form of the annotation of a text."""
    version = _WITH_SPANS if annotation.has_spans else _WITHOUT_SPANS
    state = annotation.role_play or ""
    return ";".join([version, annotation.producer, _digest(text), state, *map(_format_sentence, annotation.sentences)])


def read_annotation(properties: Mapping[str, Value]) -> Annotation | None:
    """Return the annotation among the properties of a memory. Return None if there is none for its present text, or
    if an application keeps something else under that name."""
    value, text = properties.get(ANNOTATION_PROPERTY), properties.get("text")
    if not (isinstance(value, str) and isinstance(text, str)):
        return None
    try:
        version, producer, digest, state, *sentences = value.split(";")
        if version not in (_WITHOUT_SPANS, _WITH_SPANS) or digest != _digest(text):
            return None
        parsed = [_parse_sentence(each, has_spans=version == _WITH_SPANS) for each in sentences]
        return Annotation(producer, parsed, Duration(state) if state else None)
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
    old_spans = find_sentences(old_text, starts={sentence.start for sentence in annotation.sentences})
    known = {old_text[start:end]: annotation.find(start) for start, end in old_spans}
    known_starts = {start for start, end in find_sentence_parts(text) if text[start:end] in known}
    sentences = [
        replace(sentence, start=start, end=end)
        for start, end in find_sentences(text, starts=known_starts)
        if (sentence := known.get(text[start:end]))
    ]
    return {**after, ANNOTATION_PROPERTY: format_annotation(replace(annotation, sentences=sentences), text)}


def _format_sentence(sentence: SentenceAnnotation) -> str:
    labels = (f"{label}:{round(100 * probability)}" for label, probability in sentence.probabilities.items())
    spans = (f"{each.kind}={each.start}-{each.end}:{round(100 * each.probability)}" for each in sentence.spans or ())
    return " ".join([f"{sentence.start}-{sentence.end}", *labels, *spans])


def _parse_sentence(field: str, *, has_spans: bool) -> SentenceAnnotation:
    characters, *entries = field.split()
    labels, spans = {}, []
    for name, percentage in (each.split(":") for each in entries):
        kind, _, place = name.partition("=")
        if place:
            spans.append(MarkedSpan(SpanKind(kind), *_parse_characters(place), int(percentage) / 100))
        else:
            labels[name] = int(percentage) / 100
    return SentenceAnnotation(*_parse_characters(characters), labels, tuple(spans) if has_spans else None)


def _parse_characters(field: str) -> tuple[int, int]:
    start, end = field.split("-")
    return int(start), int(end)


def _digest(text: str) -> str:
    return f"{zlib.crc32(text.encode('utf-8', 'replace')):08x}"
