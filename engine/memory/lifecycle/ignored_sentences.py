"""Find the sentences from which nothing is derived: those with an ignored label, and all of a fiction."""

import zlib
from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.annotation_step import read_stored_annotation
from engine.memory.lifecycle.batch import Batch, StepContext, write_state
from engine.memory.reads.fiction import tell_fiction
from engine.model.commands import StateInput
from engine.model.state import ItemState
from engine.text.annotation import Annotation, Attribution, SentenceAnnotation
from engine.text.event_text import clean_content, read_content
from engine.text.fact_conversion import create_message
from engine.text.label_matching import blank_spans, find_labelled, overlaps, read_labels
from engine.text.passages import Span
from memql.catalog.kinds import FICTION_STATE

IGNORED_STATE = "ignored_sentences"
"""Of an event, the digest of the sentences that were left out. If they change, it is read for facts again."""


def ignore_sentences(context: StepContext, batch: Batch) -> None:
    """Note what the later steps leave out of the events."""
    tenant, events = context.tenant, batch.events_with_memories
    if tenant.catalog.settings.ignored_labels or tenant.columns.state.get(FICTION_STATE):
        with context.read_view() as view:
            batch.ignored = find_ignored(view, events, batch.annotations)
            batch.fiction = _find_fiction(view, batch.events)
    for event in (each for each in events if each.id in batch.ignored):
        annotation = _mark_as_fiction(batch.annotations.get(event.id), batch.ignored[event.id])
        batch.messages[event.id] = create_message(event, annotation)


def _mark_as_fiction(annotation: Annotation | None, spans: Sequence[Span]) -> Annotation:
    sentences = [it for it in (annotation.sentences if annotation else ()) if not overlaps(it.start, it.end, spans)]
    sentences += (SentenceAnnotation(*span, {Attribution.FICTION: 1}, ()) for span in spans)
    return Annotation("", sorted(sentences, key=lambda each: each.start))


def find_ignored(
    view: ReadView, events: Sequence[ItemState], annotations: Mapping[str, Annotation]
) -> dict[str, Sequence[Span]]:
    """Return the ignored spans of the clean texts, by the ids of the events that have any. `annotations` has those
    that may not be stored yet."""
    labels, fiction = read_labels(view.catalog.settings.ignored_labels), _find_fiction(view, events)
    ignored: dict[str, Sequence[Span]] = {}
    for event in events:
        if event.stream in fiction:
            ignored[event.id] = [(0, len(read_content(event)))]
        elif labels:
            annotation = annotations.get(event.id) or read_stored_annotation(view, event)
            if spans := find_labelled(create_message(event, annotation), labels):
                ignored[event.id] = spans
    return ignored


def _find_fiction(view: ReadView, events: Sequence[ItemState]) -> set[int]:
    versions = np.array([event.dense for event in events], np.int64)
    return set(view.scope.columns.column("stream")[versions[tell_fiction(view, versions)]].tolist())


def locate_spans(event: ItemState, spans: Sequence[Span]) -> list[Span]:
    """Return spans of an event's clean text as those of its recorded content."""
    content = clean_content(event)
    return [content.locate(*span) for span in spans]


def blank_ignored(event: ItemState, spans: Sequence[Span]) -> ItemState:
    content = blank_spans(str(event.properties.get("content", "")), locate_spans(event, spans))
    return replace(event, properties={**event.properties, "content": content})


def digest_spans(spans: Sequence[Span]) -> int:
    """Return the value of `IGNORED_STATE`, which is 0 without spans."""
    return zlib.crc32(repr(list(spans)).encode()) + 1 if spans else 0


def mark_ignored(context: StepContext, batch: Batch) -> None:
    """Record which events have ignored sentences, before their other facts are written."""
    marks, ignored = context.tenant.columns.state.get(IGNORED_STATE, {}), batch.ignored
    if batch.model_annotations and context.tenant.catalog.settings.ignored_labels:
        with context.read_view() as view:
            ignored = find_ignored(view, batch.events_with_memories, batch.annotations | batch.model_annotations)
    new = (each for each in batch.events if each.id in ignored and not marks.get(each.root))
    write_state(context.tenant, [StateInput(id=it.id, set={IGNORED_STATE: digest_spans(ignored[it.id])}) for it in new])
