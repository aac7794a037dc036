"""End, extend and reopen the validity of facts, with the same result in whatever order they were told.

A fact that is told again only gets another source. So the relation to each source says at which time it asserts the
fact (`asserted_at`). If an older message arrives that ends the fact, it continues from its next assertion.

A fact lasts as long as the longest of its sources, if all of them are events with an end. What it has ended continues
after it, since nothing says otherwise by then. So does what only removed facts have ended: without "I moved to Lisbon",
nothing says that Ada has left Porto.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import dropwhile

from engine.database.write.decide.decision import DecisionView, create_version, neighbours
from engine.database.write.decide.fact_rivals import Claim, ends, find_rivals, object_key, read_facts, says_same
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import EndedFact
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRetired
from engine.model.instruction_scope import SCOPED_PREDICATES, holds_elsewhere
from engine.model.item_names import fact_endings, fact_topic, normalize_name
from engine.model.local_time import known_from
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.catalog.predicates import PARTNER_ROLES
from memql.types.values import FOREVER, Value, micros

_QUALIFIERS: Mapping[str, Sequence[str]] = {"partner": PARTNER_ROLES}
"""The qualifiers of predicates whose facts an event can end."""
_SourceTest = Callable[[RelationState], bool]
"""Returns whether the source to which a relation leads still supports the fact."""


def read_assertion(properties: Mapping[str, Value]) -> int | None:
    """Return the time at which a source asserts a fact, from the properties of the relation to it."""
    time = properties.get("asserted_at")
    return micros(time) if isinstance(time, datetime) else None


def find_assertions(view: DecisionView, fact: ItemState) -> list[int]:
    """Return the times within its validity at which a fact was asserted, in order; without any, when it begins."""
    times = (read_assertion(relation.properties) or fact.valid_from for relation in read_sources(view, fact))
    return sorted({time for time in times if fact.valid_from <= time < fact.valid_to}) or [fact.valid_from]


def end_fact(view: StagedView, fact: ItemState, moment: int, successor: ItemState, resume_at: int = FOREVER) -> None:
    """End a fact at `moment` because of `successor`. It continues at `resume_at` or when it is next asserted, as
    another item."""
    if is_of_other_scope(view, fact, successor):
        return
    assertions = find_assertions(view, fact)
    next_assertion = next((time for time in assertions if time > moment), FOREVER)
    if next_assertion == assertions[0]:  # Only its beginning was dated too early.
        change_validity(view, fact, next_assertion, fact.valid_to)
        return
    if fact.valid_from < moment:
        change_validity(view, fact, fact.valid_from, moment, successor.root)
    else:
        view.add_events([ItemRetired(fact.id, fact.root, fact.dense, successor.root)])
    view.relate(successor.root, "SUPERSEDES", fact.root, view.recorded_at)
    if (start := min(resume_at, next_assertion)) < fact.valid_to:
        _continue_fact(view, fact, start, has_earlier_sources=start != next_assertion)


def is_of_other_scope(view: DecisionView, fact: ItemState, rival: ItemState) -> bool:
    """Return whether a fact holds in a project, or for an agent, that its rival isn't about."""
    if fact.properties.get("predicate") not in SCOPED_PREDICATES:
        return False
    told, later = ([view.item_by_root(it.target) for it in read_sources(view, each)] for each in (fact, rival))
    return holds_elsewhere(fact.properties.get("predicate"), told, later)


def _continue_fact(view: StagedView, fact: ItemState, start: int, *, has_earlier_sources: bool) -> None:
    """Record the rest of an interrupted fact. The sources that assert it from then on move to the new item."""
    continuation = ItemRecorded(
        view.generate_id("fact"), view.next_dense, view.next_dense, 1, 0, "Fact", fact.owner, fact.domain,
        start, fact.valid_to, labels=fact.labels,
        properties={name: value for name, value in fact.properties.items() if name != "external_key"},
        vector=view.vector(fact),
    )  # fmt: skip
    view.add_events([continuation])
    for relation in view.relations_at(fact.root):
        if relation.source != fact.root or relation.kind not in ("SUBJECT", "OBJECT", "DERIVED_FROM"):
            continue
        is_later = (read_assertion(relation.properties) or fact.valid_from) >= start
        if is_later:
            view.add_events([RelationRetired(relation.id, relation.root, relation.row)])
        if is_later or has_earlier_sources or relation.kind != "DERIVED_FROM":
            view.copy_relation(replace(relation, source=continuation.root, weight=1.0, valid_to=FOREVER))


def end_doubts(view: StagedView, fact: ItemState, asserted_at: int) -> None:
    """Retire the links to the events that may have outdated a fact, if it is asserted again after them."""
    if view.catalog.is_declared(POSSIBLY_OUTDATED_BY) or not neighbours(view, POSSIBLY_OUTDATED_BY, fact.root):
        return
    for link in view.relations_at(fact.root):
        if link.kind == POSSIBLY_OUTDATED_BY and known_from(view.item_by_root(link.target)) < asserted_at:
            view.add_events([RelationRetired(link.id, link.root, link.row, "the fact was asserted again")])


def change_validity(view: StagedView, fact: ItemState, valid_from: int, valid_to: int, successor: int = 0) -> None:
    version = create_version(view, fact, view.vector(fact), valid_from=valid_from, valid_to=valid_to, by=successor)
    view.add_events([version])


def read_sources(view: DecisionView, item: ItemState) -> list[RelationState]:
    """Return the relations from an item to its sources."""
    return [each for each in view.relations_at(item.root) if each.kind == "DERIVED_FROM" and each.source == item.root]


# Events that end facts with another predicate


def format_ending(ended: EndedFact) -> str:
    """Return what an event ends as a member of its property `ends`: the predicate, and the last words of the object."""
    return f"{ended.predicate} {normalize_name(ended.object or '')}".rstrip()


def end_known_fact(view: StagedView, ended: EndedFact, event: ItemState, asserted_at: int | None) -> None:
    """End the fact that an event makes untrue, if one is known. It isn't clear which one if there are several that
    differ: who has sold "the car" may have another one."""
    moment = event.valid_from if ended.at is None else micros(ended.at)
    told_at = max(moment, asserted_at or moment)
    facts = _find_ended_facts(view, format_ending(ended), event, moment, told_at)
    if len({object_key(fact.properties) for fact in facts}) != 1:
        return
    for fact in facts:
        is_asserted_since = any(moment <= time <= told_at for time in find_assertions(view, fact))
        end = told_at if is_asserted_since else moment
        # "I work at Norvik now, I quit my job" is about another job.
        if end < fact.valid_to and (fact.valid_from < end or (ended.object and asserted_at)):
            end_fact(view, fact, end, event)


def find_ending_events(view: DecisionView, claim: Claim, owner: str, domain: str) -> Iterator[tuple[int, ItemState]]:
    """Yield the known events that end a fact with these properties, each with the times at which it was asserted."""
    for event in read_facts(view, fact_endings(claim.get("subject"), claim.get("predicate")), owner):
        endings = event.properties.get("ends")
        if event.domain == domain and isinstance(endings, list):
            for ending in (str(ending) for ending in endings if _is_meant(str(ending), claim)):
                times = find_assertions(view, event)
                yield from ((time, event) for time in times if not _means_another(view, ending, event, time, claim))


def _find_ended_facts(view: DecisionView, ending: str, event: ItemState, start: int, end: int) -> list[ItemState]:
    """Return the facts that fit an ending and are valid at some time from `start` up to and including `end`."""
    subject, predicate = event.properties.get("subject"), ending.partition(" ")[0]
    topics = [fact_topic(subject, predicate, role) for role in (None, *_QUALIFIERS.get(predicate, ()))]
    facts = {fact.root: fact for topic in topics for fact in read_facts(view, topic, event.owner)}
    return [
        fact
        for fact in facts.values()
        if (fact.domain, fact.properties.get("subject")) == (event.domain, subject)
        and fact.valid_from <= end
        and start < fact.valid_to
        and _is_meant(ending, fact.properties)
    ]


def _means_another(view: DecisionView, ending: str, event: ItemState, time: int, claim: Claim) -> bool:
    """Return whether an event may as well be about another fact: one that it has ended, or that is still valid."""
    ended = map(view.item_by_root, neighbours(view, "SUPERSEDES", event.root))
    facts = [*_find_ended_facts(view, ending, event, time, time), *(fact for fact in ended if fact.valid_to <= time)]
    return any(
        _is_meant(ending, fact.properties) and object_key(fact.properties) != object_key(claim) for fact in facts
    )


def _is_meant(ending: str, claim: Claim) -> bool:
    predicate, _, words = ending.partition(" ")
    is_affirmed = claim.get("predicate") == predicate and not claim.get("negated")
    has_usual_qualifier = claim.get("qualifier") in (None, *_QUALIFIERS.get(predicate, ()))
    is_measure = claim.get("exclusivity") == "single" and claim.get("predicate") != "uses"
    if is_measure and words and f" {words} " in f" {claim.get('qualifier')} ":  # "metformin twice a day"
        return is_affirmed
    return is_affirmed and (f" {object_key(claim)}".endswith(f" {words}") if words else has_usual_qualifier)


# Facts that end with their events


def _find_lifetime(view: DecisionView, fact: ItemState, supports: _SourceTest | None = None) -> int:
    """Return when the last source of a fact ends; FOREVER if one of them is no event, or if there is none."""
    lifetime = None
    for relation in read_sources(view, fact):
        source = view.item_by_root(relation.target)
        if source.retired or (supports and not supports(relation)):
            continue
        if source.kind != "Event" or source.valid_to == FOREVER:
            return FOREVER
        lifetime = source.valid_to if lifetime is None else max(lifetime, source.valid_to)
    return FOREVER if lifetime is None else lifetime


def shorten_fact(
    view: DecisionView, fact: ItemState, supports: _SourceTest, dense: int, reason: str
) -> ItemRecorded | ItemRetired | None:
    """Return the event that ends a fact with the sources that it has left; None if it doesn't outlast them. `dense` is
    the number of a new version."""
    lifetime = _find_lifetime(view, fact, supports)
    if lifetime >= fact.valid_to:
        return None
    if lifetime <= fact.valid_from:
        return ItemRetired(fact.id, fact.root, fact.dense, 0, reason)
    return create_version(view, fact, view.vector(fact), dense=dense, valid_to=lifetime, reason=reason)


def outlast_rivals(view: StagedView, claim: Claim, rivals: Sequence[ItemState], asserted_at: int, end: int) -> bool:
    """Prepare for a claim that lasts until `end`, longer than a fact that ends with its events: extend that fact if it
    says the same, and postpone what was to continue after it. Return whether any fact has changed."""
    event_count = len(view.events)
    for fact in rivals:
        if not (fact.valid_from <= asserted_at < fact.valid_to < end and fact.valid_to == _find_lifetime(view, fact)):
            continue
        interrupted = [view.item_by_root(root) for root in neighbours(view, "SUPERSEDES", fact.root)]
        for rival in (view.item_by_root(each.root) for each in rivals):
            is_continuation = any(says_same(rival.properties, each.properties) for each in interrupted)
            if rival.retired or rival.valid_from != fact.valid_to or not is_continuation:
                continue
            if ends(view, claim, rival.properties) and end < rival.valid_to:
                change_validity(view, rival, end, rival.valid_to)
            elif ends(view, claim, rival.properties):
                view.add_events([ItemRetired(rival.id, rival.root, rival.dense)])
        if says_same(fact.properties, claim):
            change_validity(view, view.item_by_root(fact.root), fact.valid_from, end)
    return len(view.events) > event_count


# Facts that only removed facts have ended


def reopen_facts(
    view: DecisionView, ended: Iterable[int], removed: Collection[int], next_dense: int, reason: str
) -> Iterator[ItemRecorded]:
    """Yield new versions of the facts that lose their end with the `removed` items, which supersede the `ended` ones.
    Both are given by their roots. A fact then ends when the next one begins that contradicts it."""
    for root in sorted(set(ended)):
        fact = view.item_by_root(root)
        if root in removed or fact.kind != "Fact" or fact.retired or fact.erased:
            continue
        versions = view.recorded_versions(root)
        if not versions or versions[-1].dense != fact.dense:  # The same command has changed it.
            continue
        lasting = dropwhile(lambda version: _successor(view, version) in removed, reversed(versions))
        remaining = next(lasting, versions[0])
        rivals = [
            rival
            for rival in find_rivals(view, fact.properties, fact.owner, fact.domain)
            if rival.root not in removed
            and rival.root != root
            and (says_same(rival.properties, fact.properties) or ends(view, rival.properties, fact.properties))
        ]
        following = next((rival for rival in rivals if rival.valid_from >= fact.valid_to), None)
        valid_to, successor = remaining.valid_to, _successor(view, remaining)
        if following and following.valid_from < valid_to:
            valid_to, successor = following.valid_from, following.root
        if valid_to > fact.valid_to:
            changes = {"valid_to": valid_to, "by": successor, "dense": next_dense, "reason": reason}
            yield create_version(view, fact, view.vector(fact), **changes)
            next_dense += 1


def reopen_unlinked_facts(view: DecisionView, events: Sequence[Event]) -> list[Event]:
    """Return new versions of the facts whose SUPERSEDES relations the events retire. `view` is the state before."""
    after = StagedView(view, events)
    for event in events:
        if isinstance(event, RelationRetired) and (link := view.relation(event.id)) and link.kind == "SUPERSEDES":
            after.add_events([*reopen_facts(after, [link.target], {link.source}, after.next_dense, event.reason)])
    return after.events[len(events) :]


def _successor(view: DecisionView, version: ItemState) -> int:
    """Return the root of the item for which a version was made, to end there; 0 if it was made for another reason."""
    events = view.record(version.born).events
    return next(event.by for event in events if isinstance(event, ItemRecorded) and event.dense == version.dense)
