"""Decide what is known about entities: a fact that is known gets further sources, and one that contradicts others ends
their validity.

Two facts exclude each other if they have the same subject, predicate and qualifier, and if the predicate has one object
at a time, or if one denies the other. They are never valid at the same time.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from engine.model.commands import EndedFact, Link, Principal, RememberFact
from engine.model.events import ItemRecorded, ItemRetired, RelationRecorded
from engine.model.item_names import NameQuery, fact_claim, fact_topic, normalize_name
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.refusals import RefusedError
from engine.write.decide import items
from engine.write.decide.decision import Decision, DecisionView, create_version, find_owner, neighbours
from engine.write.decide.fact_text import describe_fact
from engine.write.decide.staged_view import StagedView
from engine.write.decide.validation import Validator
from memql.catalog.catalog import PROPERTY_NAME
from memql.catalog.predicates import PARTNER_ROLES, Predicate
from memql.errors import conflict, invalid, not_found, suggest_name
from memql.types.values import FOREVER, Value, instant, micros

_OWN_FIELDS = ("predicate", "object", "qualifier", "negated", "text", "ends")
"""Fields of the command that aren't properties, or that `_fact_properties` converts."""
_QUALIFIERS: Mapping[str, Sequence[str]] = {"partner": PARTNER_ROLES}
"""The qualifiers of predicates whose facts an event can end."""
_IDENTITY = ("subject", "predicate", "qualifier", "negated")
"""Properties that say what a fact is about. They can't be changed."""


def remember_fact(view: DecisionView, command: RememberFact, principal: Principal) -> Decision:
    """Record a fact, or the new sources of one that is known, and end the facts that aren't true anymore."""
    decision = _record_fact(view, command, principal)
    if not command.ends:
        return decision
    staged_view = StagedView(view)
    staged_view.add_events(decision.events)
    fact = staged_view.item(decision.ids[0])
    assert fact
    for ended in command.ends:
        _end_known_fact(staged_view, ended, fact)
    return Decision(tuple(staged_view.events), decision.ids)


def _record_fact(view: DecisionView, command: RememberFact, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    predicate = _find_predicate(validator, command.predicate)
    start, end = validator.resolve_valid_time(command.valid_from, command.valid_to, view.recorded_at, "")
    validator.raise_problems()
    assert predicate
    owner = find_owner(command.owner, principal, "owner")
    subject = _find_entity(view, command, "subject", owner, principal)
    object_entity = _find_entity(view, command, "object_entity", owner, principal) if command.object_entity else None
    subject_name = _name_in_fact(subject, command.subject, owner, command.domain)
    object_name = _name_in_fact(object_entity, command.object_entity, owner, command.domain) if object_entity else ""
    properties = _fact_properties(command, predicate, subject.id, subject_name, command.object or object_name)
    rivals = _find_rivals(view, properties, predicate, owner, command.domain)
    current = [rival for rival in rivals if rival.valid_from <= start < rival.valid_to]
    if same := next((rival for rival in current if _says_same(rival.properties, properties)), None):
        return _add_sources(view, same, command, principal)
    following = next((rival for rival in rivals if start < rival.valid_from < end), None)
    if following and _says_same(following.properties, properties):
        return _extend(view, following, start, current, command, principal)
    if following:
        end = following.valid_from
    links = [Link(kind="SUBJECT", target=subject.id, valid_from=instant(start)), *command.links]
    if object_entity:
        links.insert(1, Link(kind="OBJECT", target=object_entity.id, valid_from=instant(start)))
    command = command.model_copy(
        update={
            **dict.fromkeys(_OWN_FIELDS),
            "properties": {**command.properties, **properties},
            "links": tuple(links),
            "valid_from": instant(start),
            "valid_to": None if end == FOREVER else instant(end),
        }
    )
    staged_view = StagedView(view)
    created = items.create_item(staged_view, command, principal)
    staged_view.add_events(created.events)
    new_fact = staged_view.item(created.ids[0])
    assert new_fact
    for rival in current:
        _end_contradicted_fact(staged_view, rival, new_fact)
    return Decision(tuple(staged_view.events), created.ids)


def _find_predicate(validator: Validator, name: str) -> Predicate | None:
    catalog = validator.catalog
    if predicate := catalog.predicates.get(name):
        return predicate
    if catalog.open and PROPERTY_NAME.match(name):
        return Predicate(name, "")
    hint = suggest_name(name, catalog.predicates) or "declare it with `declarePredicate`"
    validator.add_problem("UNKNOWN_PREDICATE", f"no predicate `{name[:80]}`", "predicate", hint)
    return None


def _find_entity(view: DecisionView, command: RememberFact, place: str, owner: str, principal: Principal) -> ItemState:
    reference: ItemReference = getattr(command, place)
    entity = resolve_reference(
        view, reference, principal, ReferenceContext(place, ("Entity",), owner, command.domain)
    )  # fmt: skip
    if entity is None:
        raise RefusedError(not_found("entity", reference.text, place))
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
    return properties


# Facts that exclude each other


def _find_rivals(
    view: DecisionView, properties: Mapping[str, Value], predicate: Predicate, owner: str, domain: str
) -> list[ItemState]:
    """Return the facts that can't be valid at the same time as one with these properties, in the order of their valid
    times."""
    name = fact_topic(*(properties.get(name) for name in ("subject", "predicate", "qualifier")))
    if not predicate.is_functional or properties.get("negated"):  # Only the same object matters.
        name = fact_claim(name, properties.get("object"))
    candidates = view.items_named(NameQuery(name, ("Fact",), frozenset([owner]), limit=None))
    return sorted(
        (
            fact
            for fact in candidates
            if not (fact.retired or fact.erased)
            and fact.domain == domain
            and all(fact.properties.get(name) == properties.get(name) for name in ("subject", "predicate", "qualifier"))
            and _is_excluded(fact.properties, properties, predicate)
        ),
        key=lambda fact: fact.valid_from,
    )


def _is_excluded(one: Mapping[str, Value], other: Mapping[str, Value], predicate: Predicate) -> bool:
    if _object_key(one) == _object_key(other):
        return True
    return predicate.is_functional and not one.get("negated") and not other.get("negated")


def _says_same(one: Mapping[str, Value], other: Mapping[str, Value]) -> bool:
    return _object_key(one) == _object_key(other) and bool(one.get("negated")) == bool(other.get("negated"))


def _object_key(properties: Mapping[str, Value]) -> str:
    return normalize_name(str(properties.get("object", "")))


def _end_contradicted_fact(view: StagedView, fact: ItemState, new_fact: ItemState) -> None:
    """End the validity of a fact when that of the new one begins. If the new one ends before it, the fact continues
    afterwards, as another item with the same sources."""
    if fact.valid_from < new_fact.valid_from:
        _change_validity(view, fact, fact.valid_from, new_fact.valid_from, new_fact.root)
    else:
        view.add_events([ItemRetired(fact.id, fact.root, fact.dense, new_fact.root)])
    _relate(view, new_fact.root, "SUPERSEDES", fact.root)
    if new_fact.valid_to < fact.valid_to:
        continuation = ItemRecorded(
            view.generate_id("fact"), view.next_dense, view.next_dense, 1, 0, "Fact", fact.owner, fact.domain,
            new_fact.valid_to, fact.valid_to, labels=fact.labels,
            properties={name: value for name, value in fact.properties.items() if name != "external_key"},
            vector=view.vector(fact),
        )  # fmt: skip
        view.add_events([continuation])
        for kind in ("SUBJECT", "OBJECT", "DERIVED_FROM"):
            for root in neighbours(view, kind, fact.root):
                _relate(view, continuation.root, kind, root)


def _end_known_fact(view: StagedView, ended: EndedFact, event: ItemState) -> None:
    """End the fact that an event makes untrue, if one is known. It isn't clear which one if there are several that
    differ: who has sold "the car" may have another one."""
    moment = event.valid_from if ended.at is None else micros(ended.at)
    subject, predicate = event.properties.get("subject"), ended.predicate
    topics = [fact_topic(subject, predicate, role) for role in (None, *_QUALIFIERS.get(predicate, ()))]
    facts = {
        fact.root: fact
        for topic in topics
        for fact in view.items_named(NameQuery(topic, ("Fact",), frozenset([event.owner]), limit=None))
        if (fact.domain, fact.properties.get("subject"), fact.properties.get("predicate"))
        == (event.domain, subject, predicate)
        and fact.valid_from <= moment < fact.valid_to
        and not (fact.retired or fact.erased or fact.properties.get("negated"))
        and f" {_object_key(fact.properties)}".endswith(f" {normalize_name(ended.object or '')}".rstrip())
    }
    if len({_object_key(fact.properties) for fact in facts.values()}) != 1:
        return
    for fact in facts.values():
        if fact.valid_from < moment:
            _change_validity(view, fact, fact.valid_from, moment, event.root)
            _relate(view, event.root, "SUPERSEDES", fact.root)


def _change_validity(view: StagedView, fact: ItemState, valid_from: int, valid_to: int, successor: int = 0) -> None:
    version = create_version(view, fact, view.vector(fact), valid_from=valid_from, valid_to=valid_to, by=successor)
    view.add_events([version])


def _relate(view: StagedView, source: int, kind: str, target: int) -> None:
    read_version = view.item_by_root(target).version if kind == "DERIVED_FROM" else 0
    row = view.next_row
    view.add_events(
        [
            RelationRecorded(
                view.generate_id("rel"), row, row, 1, 0, kind, source, target, 1.0, view.recorded_at,
                read_version=read_version,
            )
        ]
    )  # fmt: skip


# Known facts


def _add_sources(view: DecisionView, fact: ItemState, command: RememberFact, principal: Principal) -> Decision:
    """Return the relations to the sources of the command that the fact doesn't have yet."""
    known_sources = set(neighbours(view, "DERIVED_FROM", fact.root))
    owner = ItemRecorded(
        fact.id, fact.root, fact.dense, fact.version, 0, fact.kind, fact.owner, fact.domain, fact.valid_from,
        reason=command.reason or "",
    )  # fmt: skip
    links = [
        items.RequestedLink(link, f"links[{index}].target", ())
        for index, link in enumerate(command.links)
        if link.kind == "DERIVED_FROM"
    ]
    relations, _ = items.create_relations(view, owner, links, principal)
    new_relations: list[RelationRecorded] = []
    for relation in relations:
        if relation.target not in known_sources:
            row = view.next_row + len(new_relations)
            new_relations.append(replace(relation, row=row, root=row))
            known_sources.add(relation.target)
    return Decision(tuple(new_relations), (fact.id,))


def _extend(
    view: DecisionView, fact: ItemState, start: int, current: Sequence[ItemState], command: RememberFact,
    principal: Principal,
) -> Decision:  # fmt: skip
    """Let a known fact begin earlier, and add the sources of the command."""
    staged_view = StagedView(view)
    _change_validity(staged_view, fact, start, fact.valid_to)
    extended_fact = staged_view.item_by_root(fact.root)
    for rival in current:
        _end_contradicted_fact(staged_view, rival, extended_fact)
    staged_view.add_events(_add_sources(staged_view, extended_fact, command, principal).events)
    return Decision(tuple(staged_view.events), (fact.id,))


def find_rivals(view: DecisionView, fact: ItemRecorded | ItemState) -> list[ItemState]:
    """Return the fact and those that can't be valid at the same time, in the order of their valid times."""
    name = str(fact.properties.get("predicate"))
    predicate = view.catalog.predicates.get(name) or Predicate(name, "")
    return _find_rivals(view, fact.properties, predicate, fact.owner, fact.domain)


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
        check_contradictions(view, event)


def check_contradictions(view: DecisionView, fact: ItemRecorded) -> None:
    """Refuse a version of a fact if another fact says something else for the same time."""
    for rival in find_rivals(view, fact):
        if rival.root != fact.root and rival.valid_from < fact.valid_to and fact.valid_from < rival.valid_to:
            message = f"`{rival.id}` says something else for the same time"
            raise RefusedError(conflict("CONTRADICTS", message, "valid_from", "end the validity of that fact first"))
