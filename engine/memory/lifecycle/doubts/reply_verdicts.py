"""Write the facts of a batch with what the language model's reply says about them: verdicts, and doubtful facts.

A verdict on a fact of health that no shared word supports is not carried out at once. It becomes a doubtful pair, which
`arbitration` shows to the model on its own.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.database.journal.provenance import read_creations
from engine.database.read.read_view import ReadView
from engine.database.write.decide.fact_rivals import says_same
from engine.memory.lifecycle.batch import WORKER, Batch, EventPlan, StepContext
from engine.memory.lifecycle.pipeline import write_memories
from engine.memory.lifecycle.proposals.outdated_links import link_possibly_outdated
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal, write_proposal
from engine.memory.lifecycle.proposals.verdicts import (
    Verdict,
    create_proposal,
    find_fact,
    is_applied,
    is_open,
    plan_ending,
    plan_merge,
    verdict_key,
    write_verdict,
)
from engine.memory.llm.findings import EntityVerdict, FactVerdict, ModelFact
from engine.memory.llm.grounding import find_stems
from engine.memory.profiles.sections import is_health_claim
from engine.model.commands import RetireItem
from engine.model.item_names import NameQuery, fact_topic, normalize_name
from engine.model.state import ItemState
from engine.text.event_text import read_content
from engine.text.speakers import find_speaker


def write_with_verdicts(context: StepContext, batch: Batch) -> None:
    """Write the plans. The verdicts of an event come before the facts of the next, which may tell an ended fact anew.
    Entities are merged last, since plans refer to them."""
    plans: list[EventPlan] = []
    for plan in batch.plans:
        verdicts = [each for each in batch.findings.fact_verdicts if each.sources[0].id == plan.event.id]
        if verdicts:
            write_memories(context, replace(batch, plans=plans))
            plans = []
            _end_changed_details(context, verdicts, plan.event)
        plans.append(plan)
        if verdicts or plan.proposals or plan is batch.plans[-1]:
            write_memories(context, replace(batch, plans=plans))
            plans = []
        if plan.proposals:
            _propose_facts(context, batch, plan)
        # A duplicate can still replace another fact.
        for verdict in sorted(verdicts, key=lambda each: each.kind == "same_as"):
            _write_fact_verdict(context, verdict, plan.event)
    events = {event.id: event for event in batch.events}
    for entity_verdict in batch.findings.entity_verdicts:
        _write_entity_verdict(context, batch, entity_verdict, events[entity_verdict.sources[0].id])


def _end_changed_details(context: StepContext, verdicts: Sequence[FactVerdict], event: ItemState) -> None:
    """End the facts whose successors differ only in their texts, such as the day of a weekly training. While the old
    fact is valid, the new one would only become a further source of it."""
    for reply in verdicts:
        if reply.kind == "replaces" and isinstance(new := reply.new, ModelFact) and not reply.doubt:
            with context.read_view() as view:
                verdict = _plan_fact_verdict(view, replace(reply, new=None), event)
            if verdict and is_applied(context, verdict) and _differs_only_in_text(verdict.old, new):
                was_valid = verdict.old.valid_from < event.valid_from  # Otherwise it would stay valid until now.
                command = verdict.command if was_valid else RetireItem(id=verdict.old.id, echoes=False)
                write_verdict(context, replace(verdict, command=command))


def _differs_only_in_text(old: ItemState, new: ModelFact) -> bool:
    claim = {
        "predicate": new.predicate,
        "qualifier": new.qualifier,
        "object": new.object,
        "negated": new.negated or None,
    }
    return old.properties.get("text") != new.text and says_same(old.properties, {**old.properties, **claim})


def _propose_facts(context: StepContext, batch: Batch, plan: EventPlan) -> None:
    for proposal in plan.proposals:
        write_proposal(context, proposal)
    facts = [fact for fact in batch.findings.doubtful_facts if fact.event == plan.event.id]
    with context.read_view() as view:
        rivals = [(rival, fact) for fact in facts for rival in _find_rivals(view, fact, plan.event)]
    for rival, fact in rivals:
        link_possibly_outdated(context, rival, plan.event, fact.start, fact.end)


def _find_rivals(view: ReadView, fact: ModelFact, event: ItemState) -> Iterator[ItemState]:
    """Yield the facts that a doubtful one denies, or to whose predicate it gives another object."""
    subject = _find_entity(view, fact.subject, event)
    topic = fact_topic(subject.id if subject else "", fact.predicate, fact.qualifier)
    for rival in _find_named(view, "Fact", topic, event):
        has_same_object = normalize_name(str(rival.properties.get("object"))) == normalize_name(fact.object)
        is_denial = fact.negated != bool(rival.properties.get("negated"))
        if is_denial if has_same_object else fact.exclusivity == "uncertain" and not is_denial:
            yield rival


def _write_fact_verdict(context: StepContext, reply: FactVerdict, event: ItemState) -> None:
    with context.read_view() as view:
        verdict = _plan_fact_verdict(view, reply, event)
    if verdict is None:
        return
    is_supported = not is_health_claim(verdict.old.properties) or _is_supported(verdict)
    if reply.kind == "same_as":
        write_verdict(context, verdict if is_supported else replace(verdict, doubt="joins facts in different words"))
        return
    if not (is_supported and is_applied(context, verdict)):
        assert reply.sources[0].span
        link_possibly_outdated(context, verdict.old, event, *reply.sources[0].span)
    if is_supported or not is_applied(context, verdict):
        write_verdict(context, verdict)


def _plan_fact_verdict(view: ReadView, reply: FactVerdict, event: ItemState) -> Verdict | None:
    """Return the verdict on recorded facts, or None if there is nothing left to decide."""
    old, new = find_fact(view, reply.old, event), find_fact(view, reply.new, event)
    if old is None or (new and new.root == old.root) or find_proposal(view, old.owner, verdict_key(old, new, event)):
        return None
    if reply.kind == "same_as":
        command, doubt = plan_merge(view, old, new) if new else (None, "")
    else:
        command, doubt = plan_ending(view, old, new, event), ""
    if command is None:
        return None
    last = view.find_last_revision(old)
    has_changed = last.recorded_at > max(event.recorded_at, event.valid_from) and last.version > 1
    if (
        has_changed
        and isinstance(reply.old, str)
        and read_creations(view.index.db, [last])[last.dense].actor != WORKER.id
    ):
        doubt = doubt or "is about a fact that has changed since the message"
    return Verdict(command, old, new, event, reply.reason, reply.sources, view.position, reply.doubt or doubt)


def _is_supported(verdict: Verdict) -> bool:
    """Return whether the old fact shares a word with the message or the new fact, other than the speaker's name."""
    new_text = verdict.new.properties.get("text") if verdict.new else ""
    stems = find_stems(str(verdict.old.properties.get("text"))) - find_stems(find_speaker(verdict.event) or "")
    return bool(stems & find_stems(f"{read_content(verdict.event)} {new_text}"))


def _write_entity_verdict(context: StepContext, batch: Batch, reply: EntityVerdict, event: ItemState) -> None:
    with context.read_view() as view:
        old, new = _find_entity(view, reply.old, event), _find_entity(view, reply.new, event)
        if old is None or new is None:
            batch.rejections["entity"] += 1
            return
        if old.root == new.root or find_proposal(view, old.owner, verdict_key(old, new, event)):
            return
        command, doubt = plan_merge(view, old, new)
        verdict = Verdict(command, old, new, event, reply.reason, reply.sources, view.position, reply.doubt or doubt)
    shorter, longer = sorted((set(normalize_name(str(it.properties["name"])).split()) for it in (old, new)), key=len)
    if shorter <= longer or not is_applied(context, verdict):
        write_verdict(context, verdict)
    else:
        pair = {"category": "alias", "external_key": f"{new.id}/{old.id}"}
        write_proposal(context, create_proposal(verdict).model_copy(update=pair))


def _find_entity(view: ReadView, name: str, event: ItemState) -> ItemState | None:
    """Return the only entity of the event's owner and domain with this id or name."""
    item = view.item(name)
    if item and (item.kind, item.owner, item.domain) == ("Entity", event.owner, event.domain):
        return item if is_open(view, item) else None
    entities = _find_named(view, "Entity", normalize_name(name), event)
    return entities[0] if len(entities) == 1 else None


def _find_named(view: ReadView, kind: str, name: str, event: ItemState) -> list[ItemState]:
    items = view.index.items_named(NameQuery(name, (kind,), frozenset([event.owner]), limit=None))
    return [item for item in items if item.domain == event.domain and is_open(view, item)]
