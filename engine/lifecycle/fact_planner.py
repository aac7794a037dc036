"""Plan the commands for the facts that a batch of events tells. A fact whose subject isn't a known entity is left out.

A fact that was once derived from an event is never derived from it again: somebody may have corrected or forgotten it.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import TypeAlias

import numpy as np

from engine.lifecycle.batch import WORKER, Batch, EventPlan, StepContext
from engine.model.commands import Link, RememberFact
from engine.model.item_names import normalize_name
from engine.model.local_time import known_from
from engine.model.state import ItemState
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.text.fact_extractor import CONTEXT_EVENTS, ExtractedFact
from engine.text.gazetteer import BLOCKED, ORGANIZATION, EntityRef, Gazetteer, fold_for_lookup
from engine.text.roles import read_role
from engine.write.decide.fact_text import describe_fact
from memql.types.values import instant

_FIRST_CHUNK = 256
"""Versions that are searched first for the events before one, and then four times as many."""

_Statement: TypeAlias = tuple[str, str, str, bool, str]
"""Event, predicate, qualifier, whether it is negated, and object. The subject isn't compared, since its name may have
become that of another entity."""


def plan_facts(context: StepContext, batch: Batch) -> None:
    """Find the facts together with the memories, unless the extractor is slow: see `engine.lifecycle.fact_worker`."""
    if not context.extractor.is_slow:
        find_facts(context, batch)


def find_facts(context: StepContext, batch: Batch) -> None:
    """Add to each plan the commands for the facts that its event tells."""
    if not batch.plans:
        return
    with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
        segments = _find_segments(view, batch)
        recorded_statements = _find_recorded_statements(view, [plan.event for plan in batch.plans])
    facts: dict[str, list[ExtractedFact]] = defaultdict(list)
    for events, plans in segments:
        names = {name for plan in plans for written, entity in plan.names.items() for name in (written, entity.name)}
        new_events, predicates = {plan.event.id for plan in plans}, context.tenant.catalog.predicates
        extraction = unwrap(context.extractor.extract(events, new_events, names, predicates))
        batch.usage += extraction.usage
        for fact in extraction.facts:
            facts[fact.event].append(fact)
    batch.fact_counts.update(event for event, *_ in recorded_statements)
    planner = _FactPlanner(context.state.gazetteer, recorded_statements)
    max_facts = context.tenant.limits.facts_per_event
    batch.plans = [planner.add_facts(plan, facts[plan.event.id][:max_facts]) for plan in batch.plans]


def _find_segments(view: ReadView, batch: Batch) -> list[tuple[list[ItemState], list[EventPlan]]]:
    """Return for each stream the events of the batch, after a few earlier ones, and the plans of those that may tell
    facts. An event that names nobody tells none, nor does the output of a tool or a system prompt."""
    streams: dict[int, tuple[list[ItemState], list[EventPlan]]] = {}
    for event in batch.events:
        if event.stream not in streams:
            streams[event.stream] = _preceding_events(view, event), []
        streams[event.stream][0].append(event)
    for plan in batch.plans:
        if plan.names and read_role(plan.event.properties.get("role")) in ("user", "assistant"):
            streams[plan.event.stream][1].append(plan)
    return [segment for segment in streams.values() if segment[1]]


def _preceding_events(view: ReadView, event: ItemState) -> list[ItemState]:
    """Return the last events before `event` in its stream, in their order."""
    columns, dense_ids = view.scope.columns, np.empty(0, np.int64)
    end, size = event.dense, _FIRST_CHUNK
    while end > event.stream and len(dense_ids) < CONTEXT_EVENTS:
        start = max(end - size, event.stream)
        is_event = columns.column("stream")[start:end] == event.stream
        is_event &= columns.column("kind")[start:end] == columns.codes["Event"]
        is_event &= columns.column("died")[start:end] > view.position
        dense_ids = np.concatenate([np.flatnonzero(is_event) + start, dense_ids])
        end, size = start, size * 4
    return view.items(dense_ids[-CONTEXT_EVENTS:].tolist())


def _find_recorded_statements(view: ReadView, events: Sequence[ItemState]) -> set[_Statement]:
    """Return what all versions of the facts say that were derived from these events, also of retired ones."""
    ids = {event.root: event.id for event in events}
    steps = unwrap(view.expand(list(ids), "in", ["DERIVED_FROM"], include_retired_sources=True))
    if not len(steps.ends):
        return set()
    columns = view.scope.columns
    is_fact = columns.column("kind")[steps.ends] == columns.codes.get("Fact", -1)
    fact_indexes, versions = columns.versions(steps.ends[is_fact], view.position)
    event_roots = steps.origins[is_fact][fact_indexes].tolist()
    return {
        _statement(ids[event_root], fact.properties)
        for event_root, fact in zip(event_roots, view.items(versions.tolist()), strict=True)
    }


def _statement(event: str, properties: Mapping[str, object]) -> _Statement:
    predicate, qualifier, object_text = (
        str(properties.get(name) or "") for name in ("predicate", "qualifier", "object")
    )
    return event, predicate, qualifier, bool(properties.get("negated")), normalize_name(object_text)


class _FactPlanner:
    """Plans the facts of one event after the other. Each can be about the entities that were named up to then."""

    def __init__(self, gazetteer: Gazetteer, recorded_statements: set[_Statement]) -> None:
        self._gazetteer = gazetteer
        self._names: defaultdict[tuple[str, str], dict[str, EntityRef]] = defaultdict(dict)
        self._recorded_statements = recorded_statements

    def add_facts(self, plan: EventPlan, facts: Sequence[ExtractedFact]) -> EventPlan:
        """Return the plan with commands for those of the facts that are new and about a known entity."""
        event = plan.event
        self._names[event.owner, event.domain] |= {fold_for_lookup(name): ref for name, ref in plan.names.items()}
        commands = []
        for fact in facts:
            subject = self._find_entity(event, fact.subject)
            object_entity = self._find_entity(event, fact.object) if fact.names_entity else None
            if subject is None or object_entity == subject:  # "I'm Ada" says nothing about Ada
                continue
            command = _create_command(event, fact, subject, object_entity)
            object_text = object_entity.name if object_entity else fact.object
            if _statement(event.id, {**dict(command), "object": object_text}) not in self._recorded_statements:
                commands.append(command)
        return EventPlan(event, plan.entities, plan.memory, plan.names, tuple(commands))

    def _find_entity(self, event: ItemState, name: str) -> EntityRef | None:
        entity = self._names[event.owner, event.domain].get(fold_for_lookup(name))
        if entity is None:
            own_names, shared_names = self._gazetteer.lexicons(event.owner, event.domain)
            entity = own_names.get(name) or (shared_names.get(name) if event.domain == ORGANIZATION else None)
        return None if entity is BLOCKED else entity


def _create_command(
    event: ItemState, fact: ExtractedFact, subject: EntityRef, object_entity: EntityRef | None
) -> RememberFact:
    start = event.valid_from if fact.valid_from is None else fact.valid_from
    valid_from = instant(known_from(event) if start == event.valid_from else start)
    happened_from, happened_to, valid_to = (
        None if time is None else instant(time) for time in (fact.happened_from, fact.happened_to, fact.valid_to)
    )
    source = Link(
        kind="DERIVED_FROM",
        target=event.id,
        valid_from=min(valid_from, instant(known_from(event))),
        properties={"start": fact.start, "end": fact.end},
    )
    command = RememberFact(
        subject=subject.reference,
        predicate=fact.predicate,
        object="" if object_entity else fact.object,
        object_entity=object_entity.reference if object_entity else None,
        qualifier=fact.qualifier,
        negated=fact.negated,
        confidence=fact.confidence,
        happened_from=happened_from,
        happened_to=happened_to,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=valid_from,
        valid_to=valid_to,
        links=(source,),
        ends=fact.ends,
    )
    text = fact.text or describe_fact(subject.name, command, object_entity.name if object_entity else fact.object)
    return command.model_copy(update={"text": text})
