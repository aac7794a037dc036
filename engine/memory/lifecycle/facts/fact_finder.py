"""The step of consolidation that asks the extractor for the facts in a batch of events."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import filterfalse, islice

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, RecordedFact, StepContext
from engine.memory.lifecycle.facts.comparison import find_replaced_links
from engine.memory.lifecycle.facts.meant_facts import find_annotations, is_meant, is_pinned_fact
from engine.memory.lifecycle.facts.model_input import Segment, prepare_segments
from engine.memory.lifecycle.ignored_sentences import find_ignored, locate_spans
from engine.memory.lifecycle.planning.memory_planner import plan_memories
from engine.memory.lifecycle.store_reads import read_earlier_events
from engine.memory.llm.findings import ModelExtraction, ModelFact
from engine.memory.llm.model_annotation import create_annotation
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.llm.reply_facts import REJECTED_FACT_CODES
from engine.memory.reads.overrides import drop_removed_facts, is_unpinned, tell_recorded_facts
from engine.model.documents import is_section
from engine.model.item_names import normalize_name
from engine.model.messages import is_transcript_only
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import unwrap
from engine.text.event_text import read_content
from engine.text.fact_extractor import CONTEXT_EVENTS, ExtractedFact, Extraction, FactExtractor
from engine.text.label_matching import overlaps
from engine.text.roles import read_role
from engine.text.speakers import find_speaker, is_from_person

_MAX_PRECEDING_EVENTS = 1_000
"""Events before a batch among which its context is searched: an agent may call many tools between two messages."""


def plan_facts(context: StepContext, batch: Batch) -> None:
    """Find the facts together with the memories, unless the extractor is slow: `FactWorker` then does it."""
    if not context.extractor.is_slow:
        find_facts(context, batch)


def find_facts(context: StepContext, batch: Batch) -> None:
    """Find the facts that the planned events tell, and plan them again: facts say whom a name means."""
    if not batch.plans:
        return
    events, catalog = {plan.event.id: plan.event for plan in batch.plans}, context.tenant.catalog
    facts: dict[str, list[ExtractedFact]] = defaultdict(list)
    for segment in _list_segments(context, batch):
        extraction = _extract(context, batch, segment)
        batch.usage += extraction.usage
        batch.rejections.update(REJECTED_FACT_CODES.get(problem.code, "unread") for problem in extraction.rejections)
        told = (
            _add_findings(batch, segment, extraction) if isinstance(extraction, ModelExtraction) else extraction.facts
        )
        for fact in (each for each in told if _is_meant(each, events[each.event], batch)):
            is_pinned = is_pinned_fact(fact, events[fact.event], batch.annotations.get(fact.event), catalog)
            facts[fact.event].append(replace(fact, is_pinned=True) if is_pinned else fact)
    batch.facts = facts
    with context.read_view() as view:
        if batch.model_annotations:
            _drop_ignored(view, batch)
            batch.replaced_links = list(find_replaced_links(view, batch))
        batch.facts = {id_: _apply_overrides(view, events[id_], own) for id_, own in batch.facts.items()}
        batch.recorded_facts = _find_recorded_facts(view, [*events.values()], batch.replaced_links)
    batch.fact_counts.update({event: len(recorded) for event, recorded in batch.recorded_facts.items()})
    max_facts = context.tenant.limits.facts_per_event
    batch.rejections["limit"] += sum(max(0, len(each) - max_facts) for each in batch.facts.values())
    batch.facts = {event: each[:max_facts] for event, each in batch.facts.items()}
    if facts:
        plan_memories(context, batch)


def _extract(context: StepContext, batch: Batch, segment: Segment) -> Extraction:
    plans = (plan for plan in batch.plans if plan.event.id in segment.new_ids)
    names = {name for plan in plans for written, entity in plan.names.items() for name in (written, entity.name)}
    predicates = context.tenant.catalog.predicates
    return unwrap(segment.extractor.extract(segment.events, segment.new_ids, names, predicates, batch.messages))


def _add_findings(batch: Batch, segment: Segment, extraction: ModelExtraction) -> Sequence[ExtractedFact]:
    """Add what a language model has found beside the facts, and return those, also the doubtful ones."""
    batch.findings.extend(extraction.findings)
    sent = {event.id: read_content(event) for event in segment.events if event.id in segment.new_ids}
    batch.sent_texts |= sent
    for event in (each for each in batch.events if each.id in sent and is_from_person(each)):
        if annotation := create_annotation(event, sent[event.id], batch.annotations.get(event.id), extraction):
            batch.model_annotations[event.id] = annotation
    return [*extraction.facts, *extraction.findings.doubtful_facts]


def _drop_ignored(view: ReadView, batch: Batch) -> None:
    """Leave out what has an ignored label only by the model's reading."""
    events = {event.id: event for event in batch.events if event.id in batch.model_annotations}
    ignored = find_ignored(view, [*events.values()], batch.model_annotations)
    spans = defaultdict(list, {id_: locate_spans(events[id_], own) for id_, own in ignored.items()})
    batch.facts = {
        id_: [fact for fact in facts if not overlaps(fact.start, fact.end, spans[id_])]
        for id_, facts in batch.facts.items()
    }
    batch.findings.fact_verdicts = [
        verdict
        for verdict in batch.findings.fact_verdicts
        if not any(each.span and overlaps(*each.span, spans[each.id]) for each in verdict.sources)
    ]


def _apply_overrides(view: ReadView, event: ItemState, facts: Sequence[ExtractedFact]) -> list[ExtractedFact]:
    """Leave out what a person has removed, and don't pin what a person has unpinned."""
    return [
        replace(fact, is_unpinned=True) if fact.is_pinned and is_unpinned(view, event, (fact.start, fact.end)) else fact
        for fact in drop_removed_facts(view, event, facts)
    ]


def _is_meant(fact: ExtractedFact, event: ItemState, batch: Batch) -> bool:
    """The parser adds nothing to a sentence that a language model has read."""
    if isinstance(fact, ModelFact):
        return True
    annotation, span = batch.messages[event.id].annotation, (fact.start, fact.end)
    read = find_annotations(event, batch.model_annotations.get(event.id, annotation), span)
    return not any(each.is_from_model for each in read) and is_meant(
        event, annotation, span, [fact.subject], fact.predicate
    )


def _list_segments(context: StepContext, batch: Batch) -> list[Segment]:
    extractor = context.extractor
    with context.read_view() as view:
        segments = list(_find_segments(view, batch, extractor))
    if not isinstance(extractor, ModelFactExtractor):
        return segments

    # The model is asked only what people say of themselves, so the parser goes on reading documents.
    parser = extractor.fallback
    events = {event.id: event for event in batch.events}
    section_ids = {event.id for event in batch.events if is_section(event)}
    chats = [replace(each, new_ids=ids) for each in segments if (ids := each.new_ids - section_ids)]
    documents = [
        Segment(each.events, ids, parser) for each in segments if parser and (ids := each.new_ids & section_ids)
    ]

    parsed = (it for each in chats if parser for it in _extract(context, batch, replace(each, extractor=parser)).facts)
    parsed_ids = {fact.event for fact in parsed if _is_meant(fact, events[fact.event], batch)}
    with context.read_view() as view:
        prepared = [it for each in chats for it in prepare_segments(view, batch, each, extractor, parsed_ids)]
    return [*documents, *prepared]


def _find_segments(view: ReadView, batch: Batch, extractor: FactExtractor) -> Iterator[Segment]:
    """Yield a segment for each stream with events that may tell facts.

    The output of a tool tells none, nor does a system prompt or an assistant without a name."""
    streams: dict[int, tuple[list[ItemState], set[str]]] = {}
    for event in filterfalse(is_transcript_only, batch.events):
        if event.stream not in streams:
            streams[event.stream] = _preceding_events(view, event), set()
        streams[event.stream][0].append(event)
    for plan in batch.plans:
        is_spoken = find_speaker(plan.event) and read_role(plan.event.properties.get("role")) in ("user", "assistant")
        if is_spoken or is_section(plan.event):
            streams[plan.event.stream][1].add(plan.event.id)
    for stream, (events, new_ids) in streams.items():
        if new_ids and stream not in batch.fiction:
            yield Segment(events, new_ids, extractor)


def _preceding_events(view: ReadView, event: ItemState) -> list[ItemState]:
    """Return the last events before `event` in its stream, in their order, without those of the transcript only."""
    recent_events = islice(read_earlier_events(view, event, backwards=True), _MAX_PRECEDING_EVENTS)
    return list(islice(filterfalse(is_transcript_only, recent_events), CONTEXT_EVENTS))[::-1]


def _find_recorded_facts(
    view: ReadView, events: Sequence[ItemState], replaced: Sequence[RelationState]
) -> dict[str, list[RecordedFact]]:
    """Return what all versions of the facts say that were derived from these events, also of retired ones."""
    ids = {event.root: event.id for event in events}
    steps = view.expand(list(ids), "in", ["DERIVED_FROM"], include_retired_sources=True)
    if not len(steps.ends):
        return {}
    columns = view.scope.columns
    is_fact = tell_recorded_facts(view, steps.ends) & ~np.isin(steps.rows, [link.row for link in replaced])
    fact_indexes, versions = columns.versions(steps.ends[is_fact], view.position)
    event_roots = steps.origins[is_fact][fact_indexes].tolist()
    recorded: dict[str, dict[RecordedFact, None]] = defaultdict(dict)
    for event_root, fact in zip(event_roots, view.items(versions.tolist()), strict=True):
        predicate, qualifier, object_ = (
            str(fact.properties.get(it) or "") for it in ("predicate", "qualifier", "object")
        )
        words = frozenset(normalize_name(object_).split())
        recorded[ids[event_root]][RecordedFact(predicate, qualifier, bool(fact.properties.get("negated")), words)] = (
            None
        )
    return {event: list(facts) for event, facts in recorded.items()}
