"""Plan the commands for a batch of events: for each a memory that quotes it, its entities and facts, and links between
them. The functions are pure."""

from collections import Counter

from engine.limits import Limits
from engine.memory.lifecycle.batch import Batch, EventPlan, PendingEvent, StepContext
from engine.memory.lifecycle.planning.entity_linker import BatchNames, EntityLinker
from engine.memory.lifecycle.planning.fact_planner import FactPlanner
from engine.model.commands import Link, Remember, Time
from engine.model.documents import is_section
from engine.model.local_time import known_from, known_until, local_time, utc_offset
from engine.model.messages import inherit_metadata
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.text.annotation import ANNOTATION_PROPERTY, LIKELY, Annotation, format_annotation
from engine.text.control_characters import remove_control_characters
from engine.text.event_attachments import create_tags
from engine.text.event_text import read_content, read_memory_text
from engine.text.fact_extractor import EntityDescription
from engine.text.gazetteer import EntityRef
from engine.text.labels.labels import LASTING
from engine.text.speakers import find_speaker
from engine.text.time_expressions import TimeSpan, find_time_expressions
from memql.types.values import instant

_MAX_DATED_CHARACTERS = 8_000
"""A longer text doesn't tell of one time, even if it names only one."""


def plan_memories(context: StepContext, batch: Batch) -> None:
    """Plan the commands for each event, in order, with the facts that were found so far. An event that has a memory
    already may still lack entities and facts."""
    names, last_memories = BatchNames(context.state.gazetteer, context.dictionary), dict(context.state.last_memories)
    pending = {pending.event.id: pending for pending in batch.pending}
    limits, rejections = context.tenant.limits, Counter[str]()
    plans = []
    for event in batch.events_with_memories:
        # A committed event gets no commands: they would give it the names that later events have introduced.
        is_committed = event.id in batch.committed_ids
        event_names = BatchNames(context.state.gazetteer, context.dictionary) if is_committed else names
        if event.id not in pending and _is_without_news(context, batch, event):
            plans.append(EventPlan(event, (), None, {}))
            continue
        linker = EntityLinker(event, event_names, limits, batch.own_names.get(event.owner, ()))
        linker.define_abbreviations(batch.mentions[event.id])
        planner = FactPlanner(event, linker, rejections)
        of_facts = planner.resolve_entities(
            batch.facts.get(event.id, ()), batch.recorded_facts.get(event.id, ()), has_memory=event.id not in pending
        )
        entities = {each.identity: each for each in (*linker.link_mentions(batch.mentions[event.id]), *of_facts)}
        memory = None
        if event.id in pending:
            if _has_statement(batch.annotations.get(event.id)) and (speaker := find_speaker(event)):
                linker.resolve(EntityDescription(speaker, "person"))  # A profile needs an entity, even without facts.
            mentioned = [*entities.values()][: linker.max_mentions]
            links = _create_links(pending[event.id], last_memories.get(event.stream), mentioned)
            memory = _remember_command(pending[event.id], links, batch.annotations.get(event.id), limits)
            last_memories[event.stream] = event.id
        facts = planner.create_commands()
        plan = EventPlan(event, tuple(linker.commands), memory, linker.names, facts, planner.create_proposals())
        plans.append(EventPlan(event, (), None, linker.names) if is_committed else plan)
    batch.plans = plans
    batch.rejections += rejections


def _is_without_news(context: StepContext, batch: Batch, event: ItemState) -> bool:
    """Return whether an event is a section that gives no entity or fact. Its known names are linked later."""
    parse = batch.messages[event.id].parse if is_section(event) and not context.extractor.is_slow else None
    return parse is not None and not (parse.sentences or batch.mentions[event.id] or batch.facts.get(event.id))


def _has_statement(annotation: Annotation | None) -> bool:
    sentences = annotation.sentences if annotation else ()
    return any(it.is_lasting_instruction or (it.is_personal and it.find_max(LASTING) >= LIKELY) for it in sentences)


def _create_links(pending: PendingEvent, previous_memory: str | None, entities: list[EntityRef]) -> tuple[Link, ...]:
    valid_from = instant(known_from(pending.event))
    links = [Link(kind="DERIVED_FROM", target=pending.event.id, valid_from=valid_from)]
    if pending.without_links:
        return tuple(links)
    if previous_memory:
        target = ItemReference(key=previous_memory, kind="Memory")
        links.append(Link(kind="FOLLOWS", target=target, valid_from=valid_from))
    links += [Link(kind="MENTIONS", target=entity.reference, valid_from=valid_from) for entity in entities]
    links += [
        Link(kind="SIMILAR_TO", target=memory.reference, weight=memory.weight, valid_from=valid_from)
        for memory in pending.similar
    ]
    return tuple(links)


def _remember_command(
    pending: PendingEvent, links: tuple[Link, ...], annotation: Annotation | None, limits: Limits
) -> Remember:
    event, text = pending.event, read_memory_text(pending.event)
    happened = _find_time(remove_control_characters(read_content(event)), local_time(event))
    author, importance = event.properties.get("author"), event.properties.get("importance")
    properties = {"role": event.properties.get("role"), "utc_offset": utc_offset(event)}
    properties[ANNOTATION_PROPERTY] = format_annotation(annotation, text) if annotation else None
    return Remember(
        text=text,
        author=author if isinstance(author, str) else None,
        tags=create_tags(event) or None,
        importance=importance if isinstance(importance, float) else None,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=instant(known_from(event)),
        valid_to=known_until(event),
        happened_from=instant(happened.start) if happened else None,
        happened_to=instant(happened.end) if happened else None,
        external_key=event.id,
        metadata=inherit_metadata(event.properties.get("metadata"), limits.inherited_metadata_bytes) or None,
        properties={name: value for name, value in properties.items() if value},
        links=links,
        embedding=pending.embedding,
    )


def _find_time(text: str, moment: Time) -> TimeSpan | None:
    """Return the time of what a text tells, if it names exactly one."""
    times = find_time_expressions(text, moment) if len(text) <= _MAX_DATED_CHARACTERS else []
    return times[0].time_span if len(times) == 1 and times[0].relation == "during" else None
