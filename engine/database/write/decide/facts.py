"""Decide what is known about entities: a fact that is known gets further sources, and one that contradicts others ends
their validity, or is ended by those that were told later."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from engine.database.write.decide import items
from engine.database.write.decide.decision import Decision, DecisionView, find_owner, neighbours, require_item
from engine.database.write.decide.fact_rivals import Claim, ends, find_exclusive_rivals, find_rivals, says_same
from engine.database.write.decide.fact_text import describe_fact
from engine.database.write.decide.fact_validity import (
    change_validity,
    end_doubts,
    end_fact,
    end_known_fact,
    find_assertions,
    find_ending_events,
    format_ending,
    is_of_other_scope,
    outlast_rivals,
    read_assertion,
    read_sources,
)
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.validation import Validator
from engine.model.commands import Link, RememberFact, SupersedeItem
from engine.model.events import ItemRecorded, ItemRetired, RelationRecorded
from engine.model.instruction_scope import SCOPED_PREDICATES, holds_elsewhere
from engine.model.label_changes import is_label_change
from engine.model.principal import Principal
from engine.model.reference_resolution import ReferenceContext
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.catalog import PROPERTY_NAME
from memql.catalog.predicates import FACT_CATEGORIES, Predicate
from memql.errors import conflict, invalid, suggest_name
from memql.types.values import FOREVER, Value, instant, micros

_OWN_FIELDS = ("predicate", "object", "qualifier", "negated", "text", "ends")
"""Fields of the command that aren't properties, or that `_fact_properties` converts."""
_IDENTITY = ("subject", "predicate", "qualifier", "negated")
"""Properties that say what a fact is about. They can't be changed."""


def remember_fact(view: DecisionView, command: RememberFact, principal: Principal) -> Decision:
    """Record a fact, or the new sources of one that is known, and end the facts that aren't true anymore."""
    validator = Validator(view.catalog, view.limits)
    predicate = _find_predicate(validator, command)
    start, end = validator.resolve_valid_time(command.valid_from, command.valid_to, "", view.recorded_at)
    validator.raise_problems()
    assert predicate
    owner = find_owner(command.owner, principal, "owner")
    subject = _find_entity(view, command, "subject", owner, principal)
    object_entity = _find_entity(view, command, "object_entity", owner, principal) if command.object_entity else None
    subject_name = _name_in_fact(subject, command.subject, owner, command.domain)
    object_name = _name_in_fact(object_entity, command.object_entity, owner, command.domain) if object_entity else ""
    properties = _fact_properties(command, predicate, subject.id, subject_name, command.object or object_name)
    entities = {"SUBJECT": subject} | ({"OBJECT": object_entity} if object_entity else {})
    links = [Link(kind=kind, target=entity.id, valid_from=instant(start)) for kind, entity in entities.items()]
    new_fact = command.model_copy(
        update={
            **dict.fromkeys(_OWN_FIELDS),
            "owner": owner,
            "properties": {**command.properties, **properties},
            "links": (*links, *command.links),
        }
    )
    assertions = (read_assertion(link.properties) for link in command.links)
    asserted_at = min((time for time in assertions if time is not None and start <= time < end), default=None)
    staged_view = StagedView(view)
    fact = _record_fact(staged_view, new_fact, start, end, start if asserted_at is None else asserted_at, principal)
    for ended in command.ends:
        end_known_fact(staged_view, ended, fact, asserted_at)
    return Decision(tuple(staged_view.events), (fact.id,))


def _record_fact(
    view: StagedView, command: RememberFact, start: int, end: int, asserted_at: int, principal: Principal
) -> ItemState:
    """Record a fact that is true from `start` to `end`, as far as what was asserted at other times allows."""
    claim = {**command.properties, "happened_from": command.happened_from, "happened_to": command.happened_to}
    rivals = find_rivals(view, claim, str(command.owner), command.domain)
    if outlast_rivals(view, claim, rivals, asserted_at, end):
        rivals = find_rivals(view, claim, str(command.owner), command.domain)
    same = [rival for rival in rivals if says_same(rival.properties, claim) and _shares_scope(view, rival, command)]
    others = [rival for rival in rivals if not says_same(rival.properties, claim)]
    endings = list(find_ending_events(view, claim, str(command.owner), command.domain))
    other_assertions = [time for rival in others if rival.valid_to > start for time in find_assertions(view, rival)]
    if any(start < time <= asserted_at for time in (*other_assertions, *(time for time, _ in endings))):
        start = asserted_at  # What is said later counts, also if it dates the change back to before the other.
    next_end, _ = _find_successor(view, claim, asserted_at, others, endings)
    fact = next((each for each in same if each.valid_to > asserted_at and each.valid_from < min(end, next_end)), None)
    if fact:
        if start < fact.valid_from:
            change_validity(view, fact, start, fact.valid_to)
        view.add_events(_add_sources(view, fact, command.links, command.reason, principal))
        end_doubts(view, fact, asserted_at)
        if fact.properties.get("exclusivity") == "none":
            return fact
    else:
        times = {"valid_from": instant(start), "valid_to": None if end == FOREVER else instant(end)}
        created = items.create_item(view, command.model_copy(update=times), principal)
        view.add_events(created.events)
        fact = view.item(created.ids[0])
        assert fact
    ending_events = [event for time, event in endings if time == asserted_at]
    later = _find_told_later(view, command, [*others, *ending_events], asserted_at)
    for rival in (each for each in others if each not in later):
        if rival.valid_from <= asserted_at and start < rival.valid_to and ends(view, claim, rival.properties):
            end_fact(view, rival, start, fact, resume_at=end)
    if successor := next((it for it in later if it in ending_events or ends(view, it.properties, claim)), None):
        end_fact(view, view.item_by_root(fact.root), asserted_at, successor)
    else:
        _end_by_successor(view, view.item_by_root(fact.root), claim, asserted_at, next_end, endings)
    return view.item_by_root(fact.root)


def _shares_scope(view: DecisionView, fact: ItemState, command: RememberFact) -> bool:
    """Return False for a rule of other projects or agents. Each has its own fact, which it can replace by itself."""
    if (predicate := fact.properties.get("predicate")) not in SCOPED_PREDICATES:
        return True
    ids = (link.target.id for link in command.links if link.kind == "DERIVED_FROM" and link.target.id)
    told = [view.item_by_root(each.target) for each in read_sources(view, fact)]
    return not holds_elsewhere(predicate, [*filter(None, map(view.item, ids))], told)


def _find_told_later(
    view: DecisionView, command: RememberFact, rivals: Sequence[ItemState], asserted_at: int
) -> list[ItemState]:
    """For the fact of an edited message, return the rivals that later messages of the same time tell."""
    sources = (link.target.id for link in command.links if link.kind == "DERIVED_FROM" and link.target.id)
    event = next(map(view.item, sources), None) if rivals else None
    if event is None or event.kind != "Event" or (first := _find_first_version(view, event.root)) == event.root:
        return []
    return [
        rival
        for rival in rivals
        for link in read_sources(view, rival)
        if read_assertion(link.properties) == asserted_at and not view.item_by_root(link.target).retired
        if _find_first_version(view, link.target) > first
    ]


def _find_first_version(view: DecisionView, event: int) -> int:
    while (earlier := min(neighbours(view, "SUPERSEDES", event), default=event)) < event:
        event = earlier
    return event


def _find_successor(
    view: DecisionView, claim: Claim, after: int, rivals: Sequence[ItemState], endings: Sequence[tuple[int, ItemState]]
) -> tuple[int, ItemState | None]:
    """Return the first time after an assertion at which a known fact ends it, and that fact."""
    candidates: list[tuple[int, ItemState | None]] = [(FOREVER, None)]
    for rival in rivals:
        if rival.valid_to > after and ends(view, rival.properties, claim):
            candidates += [(time, rival) for time in (rival.valid_from, *find_assertions(view, rival)) if time > after]
    for time, event in endings:
        if time > after:
            happened = event.properties.get("happened_to")
            end = micros(happened) if isinstance(happened, datetime) else time
            candidates.append((end if after < end < time else time, event))
    return min(candidates, key=lambda candidate: candidate[0])


def _end_by_successor(
    view: StagedView, fact: ItemState, claim: Claim, asserted_at: int, moment: int,
    endings: Sequence[tuple[int, ItemState]],
) -> None:  # fmt: skip
    """End a fact that arrives after the one that ends it. That takes a version of its own, so that it continues if the
    other is forgotten."""
    if moment >= fact.valid_to:
        return
    # The rivals have changed, if this fact has interrupted one.
    rivals = find_rivals(view, claim, fact.owner, fact.domain)
    moment, successor = _find_successor(view, claim, asserted_at, rivals, endings)
    if successor and moment < fact.valid_to:
        end_fact(view, fact, moment, successor)


def _find_predicate(validator: Validator, command: RememberFact) -> Predicate | None:
    """Return the predicate of a fact. One that the catalog lacks needs a category, unless the catalog is open."""
    catalog, name, category = validator.catalog, command.predicate, command.properties.get("category")
    if predicate := catalog.predicates.get(name):
        return predicate
    if (catalog.open or category in FACT_CATEGORIES) and PROPERTY_NAME.match(name):
        return Predicate(name, "")
    hint = suggest_name(name, catalog.predicates) or "declare it with `declarePredicate`"
    validator.add_problem("UNKNOWN_PREDICATE", f"no predicate `{name[:80]}`", "predicate", hint)
    return None


def _find_entity(view: DecisionView, command: RememberFact, place: str, owner: str, principal: Principal) -> ItemState:
    context = ReferenceContext(place, ("Entity",), owner, command.domain)
    entity = require_item(view, getattr(command, place), principal, context, "entity")
    if entity.kind != "Entity":
        raise RefusedError(invalid("NO_ENTITY", f"`{entity.id}` is not an entity", place, "name an entity"))
    items.check_current(view, entity, place, is_timed=command.valid_from is not None)
    return entity


def _name_in_fact(entity: ItemState, reference: ItemReference | None, owner: str, domain: str) -> str:
    """Return what a fact calls an entity. A private fact keeps the caller's word for an entity of somebody else, who
    could otherwise choose its text by giving that word to an entity as an alias."""
    if reference and reference.key and domain != "organization" and entity.owner != owner:
        return reference.key
    return str(entity.properties.get("name", ""))


def _fact_properties(
    command: RememberFact, predicate: Predicate, subject_id: str, subject_name: str, object_text: str
) -> dict[str, Value]:
    properties: dict[str, Value] = {
        "subject": subject_id,
        "predicate": command.predicate,
        "object": object_text,
        "text": command.text or describe_fact(subject_name, command, object_text),
    }
    if predicate.category:
        properties["category"] = predicate.category
    if command.qualifier:
        properties["qualifier"] = command.qualifier
    if command.negated:
        properties["negated"] = True
    if command.ends:
        properties["ends"] = list(map(format_ending, command.ends))
    return properties


def merge_facts(view: DecisionView, command: SupersedeItem, principal: Principal) -> Decision:
    """Retire a fact that repeats another one, which gets its sources. Nothing has changed, so none supersedes one."""
    duplicate = items.find_changed_item(view, command, principal, command.if_version)
    fact = items.find_editable_item(view, command.by, principal, ReferenceContext("by"))
    scopes = {(each.kind, each.owner, each.domain) for each in (duplicate, fact)}
    if duplicate.root == fact.root or scopes != {("Fact", fact.owner, fact.domain)}:
        message = "only two entities, or two facts of one owner and domain, can be duplicates"
        raise RefusedError(invalid("INVALID_VALUE", message, "is_duplicate", "leave it out"))
    items.check_reason(view, command.reason)
    links = [
        Link(kind=each.kind, target=source.id, valid_from=instant(each.valid_from), properties=each.properties)
        for each in read_sources(view, duplicate)
        for source in [view.item_by_root(each.target)]
        if not source.erased and source.root != fact.root and principal.can_read(source)
    ]
    retirement = ItemRetired(duplicate.id, duplicate.root, duplicate.dense, fact.root, command.reason or "")
    return Decision((retirement, *_add_sources(view, fact, links, command.reason, principal)), (duplicate.id,))


def _add_sources(
    view: DecisionView, fact: ItemState, new_links: Sequence[Link], reason: str | None, principal: Principal
) -> list[RelationRecorded]:
    """Return the relations to the sources that the fact doesn't have yet. Its text has no words from them, so none
    is essential, and those that only explain another one are left out."""
    known_sources = set(neighbours(view, "DERIVED_FROM", fact.root))
    owner = ItemRecorded(
        fact.id, fact.root, fact.dense, fact.version, 0, fact.kind, fact.owner, fact.domain, fact.valid_from,
        reason=reason or "",
    )  # fmt: skip
    own_links = [
        link.model_copy(update={"properties": {**link.properties, "essential": None}}) if is_essential else link
        for link in new_links
        for is_essential in [link.properties.get("essential") is True]
        if link.kind not in ("SUBJECT", "OBJECT") and (not is_essential or "asserted_at" in link.properties)
    ]
    links = [
        items.RequestedLink(link, f"links[{index}].target", ())
        for index, link in enumerate(own_links)
        if link.kind == "DERIVED_FROM"
    ]
    relations, _ = items.create_relations(view, owner, links, principal)
    new_relations: list[RelationRecorded] = []
    for relation in relations:
        if relation.target not in known_sources:
            row = view.next_row + len(new_relations)
            new_relations.append(replace(relation, row=row, root=row))
            known_sources.add(relation.target)
    return new_relations


def check_revision(view: DecisionView, decision: Decision) -> None:
    """Refuse a correction of a fact that changes what it is about, or after which it would contradict another one."""
    for event in decision.events:
        if not isinstance(event, ItemRecorded) or event.kind != "Fact":
            continue
        previous = view.item_by_root(event.root)
        for name in _IDENTITY:
            if event.properties.get(name) != previous.properties.get(name):
                message = f"`{name}` says what the fact is about, and cannot be changed"
                raise RefusedError(invalid("FIXED", message, f"set.{name}", "forget this fact, and remember another"))
        if not is_label_change(previous, event):
            check_contradictions(view, event)


def check_contradictions(view: DecisionView, fact: ItemRecorded) -> None:
    """Refuse a version of a fact if another fact says something else for the same time."""
    for rival in find_exclusive_rivals(view, fact):
        # Stored facts of opposite predicates may be valid together, and must stay correctable.
        is_other = rival.root != fact.root and rival.properties.get("predicate") == fact.properties.get("predicate")
        if is_other and rival.valid_from < fact.valid_to and fact.valid_from < rival.valid_to:
            stored = view.item_by_root(fact.root)
            if is_of_other_scope(view, stored, rival) or is_of_other_scope(view, rival, stored):
                continue
            message = f"`{rival.id}` says something else for the same time"
            raise RefusedError(conflict("CONTRADICTS", message, "valid_from", "end the validity of that fact first"))
