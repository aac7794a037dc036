"""The step of consolidation that asks the extractor for the facts in a batch of events."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import filterfalse, islice

from engine.lifecycle.batch import WORKER, Batch, EventPlan, RecordedFact, StepContext
from engine.lifecycle.facts.fact_background import read_background
from engine.lifecycle.facts.meant_facts import is_meant, is_pinned_fact
from engine.lifecycle.ignored_sentences import blank_ignored, find_ignored
from engine.lifecycle.planning.memory_planner import plan_memories
from engine.lifecycle.proposals.verdicts import find_memory
from engine.lifecycle.stream_events import read_backwards
from engine.llm.findings import ModelExtraction
from engine.llm.model_extractor import ModelFactExtractor
from engine.llm.reply_facts import REJECTED_FACT_CODES
from engine.model.documents import (
    is_section,
)
from engine.model.item_names import normalize_name
from engine.model.state import ItemState
from engine.model.transcript import is_transcript_only
from engine.read.hidden_sentences import blank_sentences, find_lost_sentences, read_memory_versions
from engine.read.ignored_facts import tell_unignored_facts
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.text.fact_extractor import CONTEXT_EVENTS, ExtractedFact, FactExtractor
from engine.text.roles import read_role
from engine.text.speakers import find_speaker

_MAX_PRECEDING_EVENTS = 1_000
"""Events before a batch among which its context is searched: an agent may call many tools between two messages."""


@dataclass(frozen=True, slots=True)
class _Segment:
    """Events of a stream that are read together, after a few earlier ones, and the plans of those to find facts in."""

    events: Sequence[ItemState]
    plans: Sequence[EventPlan]
    extractor: FactExtractor


def plan_facts(context: StepContext, batch: Batch) -> None:
    """Find the facts together with the memories, unless the extractor is slow: `FactWorker` then does it."""
    if not context.extractor.is_slow:
        find_facts(context, batch)


def find_facts(context: StepContext, batch: Batch) -> None:
    """Find the facts that the planned events tell, and plan them again: facts say whom a name means."""
    if not batch.plans:
        return
    with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
        segments = list(_find_segments(view, batch, context.extractor))
        batch.recorded_facts = _find_recorded_facts(view, [plan.event for plan in batch.plans])
    facts: dict[str, list[ExtractedFact]] = defaultdict(list)
    for segment in segments:
        plans = segment.plans
        names = {name for plan in plans for written, entity in plan.names.items() for name in (written, entity.name)}
        new_events, predicates = {plan.event.id for plan in plans}, context.tenant.catalog.predicates
        extraction = unwrap(segment.extractor.extract(segment.events, new_events, names, predicates))
        batch.usage += extraction.usage
        batch.rejections.update(REJECTED_FACT_CODES.get(problem.code, "unread") for problem in extraction.rejections)
        events = {plan.event.id: plan.event for plan in plans}
        if isinstance(extraction, ModelExtraction):
            batch.findings.extend(extraction.findings)
            told = [*extraction.facts, *extraction.findings.doubtful_facts]
        else:
            told = [it for it in extraction.facts if _is_meant(it, events[it.event], batch)]
        for fact in told:
            is_pinned = is_pinned_fact(
                fact, events[fact.event], batch.annotations.get(fact.event), context.tenant.catalog
            )
            facts[fact.event].append(replace(fact, is_pinned=True) if is_pinned else fact)
    batch.fact_counts.update({event: len(recorded) for event, recorded in batch.recorded_facts.items()})
    max_facts = context.tenant.limits.facts_per_event
    batch.rejections["limit"] += sum(max(0, len(each) - max_facts) for each in facts.values())
    batch.facts = {event: each[:max_facts] for event, each in facts.items()}
    if facts:
        plan_memories(context, batch)


def _is_meant(fact: ExtractedFact, event: ItemState, batch: Batch) -> bool:
    return is_meant(event, batch.read_annotation(event), (fact.start, fact.end), [fact.subject], fact.predicate)


def _find_segments(view: ReadView, batch: Batch, extractor: FactExtractor) -> Iterator[_Segment]:
    """Yield a segment for each stream with events that may tell facts.

    The output of a tool tells none, nor does a system prompt or an assistant without a name."""
    streams: dict[int, tuple[list[ItemState], list[EventPlan]]] = {}
    for event in filterfalse(is_transcript_only, batch.events):
        if event.stream not in streams:
            streams[event.stream] = _preceding_events(view, event), []
        streams[event.stream][0].append(event)
    for plan in batch.plans:
        is_spoken = find_speaker(plan.event) and read_role(plan.event.properties.get("role")) in ("user", "assistant")
        if is_spoken or (is_section(plan.event) and not isinstance(extractor, ModelFactExtractor)):
            streams[plan.event.stream][1].append(plan)
    for events, plans in (each for stream, each in streams.items() if stream not in batch.fiction):
        if isinstance(extractor, ModelFactExtractor):
            ignored = find_ignored(view, events, batch.annotations)
            sent = [blank_ignored(it, ignored[it.id]) if it.id in ignored else it for it in events]
            yield from _split_by_owner(view, sent, plans, extractor)
        elif plans:
            yield _Segment(events, plans, extractor)


def _split_by_owner(
    view: ReadView, events: Sequence[ItemState], plans: Sequence[EventPlan], extractor: ModelFactExtractor
) -> Iterator[_Segment]:
    """Yield a segment for each owner and domain, so that nobody's texts steer what a model finds for another. A message
    whose memory was forgotten is not sent, nor is a hidden sentence, and a corrected message is no context for
    others."""
    memories = {event.id: memory for event in events if (memory := find_memory(view, event))}
    plans = [plan for plan in plans if not (plan.event.id in memories and memories[plan.event.id].retired)]
    changed_ids = {id_ for id_, it in memories.items() if it.retired or view.find_last_revision(it).version > 1}
    omitted_ids = changed_ids - {plan.event.id for plan in plans}
    events = [
        blank_sentences(it, find_lost_sentences(read_memory_versions(view, it))) if it.id in changed_ids else it
        for it in events
        if it.id not in omitted_ids
    ]
    for scope in dict.fromkeys((plan.event.owner, plan.event.domain) for plan in plans):
        own_plans = [plan for plan in plans if (plan.event.owner, plan.event.domain) == scope]
        own_events = [event for event in events if (event.owner, event.domain) == scope]
        new_ids = {plan.event.id for plan in own_plans}
        background = read_background(view, [event for event in own_events if event.id in new_ids])
        yield _Segment(own_events, own_plans, extractor.with_background(background))


def _preceding_events(view: ReadView, event: ItemState) -> list[ItemState]:
    """Return the last events before `event` in its stream, in their order, without those of the transcript only."""
    recent_events = islice(read_backwards(view, event), _MAX_PRECEDING_EVENTS)
    return list(islice(filterfalse(is_transcript_only, recent_events), CONTEXT_EVENTS))[::-1]


def _find_recorded_facts(view: ReadView, events: Sequence[ItemState]) -> dict[str, list[RecordedFact]]:
    """Return what all versions of the facts say that were derived from these events, also of retired ones."""
    ids = {event.root: event.id for event in events}
    steps = view.expand(list(ids), "in", ["DERIVED_FROM"], include_retired_sources=True)
    if not len(steps.ends):
        return {}
    columns = view.scope.columns
    is_fact = tell_unignored_facts(view, steps.ends)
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
