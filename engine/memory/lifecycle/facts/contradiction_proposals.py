"""The step of consolidation that asks a person if it is uncertain whether a new fact replaces an earlier one.
Until then both are valid, and the earlier one is possibly outdated."""

from collections.abc import Iterator
from itertools import pairwise

from engine.database.read.read_view import ReadView
from engine.database.write.decide.fact_rivals import says_same
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.proposals.outdated_links import link_possibly_outdated
from engine.memory.lifecycle.proposals.proposal_writer import write_proposal
from engine.model.commands import Link, Propose, SupersedeItem
from engine.model.item_names import NameQuery, fact_holders, fact_topic
from engine.model.state import ItemState
from engine.text.facts.changes import is_address
from memql.catalog.predicates import OPPOSITES
from memql.types.values import FOREVER

_CATEGORY = "contradiction"
_DOUBTFUL = ("uncertain", "holder")


def propose_replacements(context: StepContext, batch: Batch) -> None:
    """Propose to end the earlier one of two valid facts that hardly are both true. The facts are read from the events,
    so that those are included which were written before a crash."""
    predicates = context.tenant.catalog.predicates
    events = [
        event
        for event in batch.events
        for fact in batch.facts.get(event.id, ())
        if fact.exclusivity in _DOUBTFUL or (fact.predicate in predicates and predicates[fact.predicate].is_functional)
    ]
    if not events:
        return
    with context.read_view() as view:
        pairs = {
            (old.id, new.id): (old, new) for fact in _read_facts(view, events) for old, new in _find_pairs(view, fact)
        }
        sentences = [(old, *sentence) for old, new in pairs.values() for sentence in _read_sentences(view, new)[-1:]]
    for old, event, start, end in sentences:
        link_possibly_outdated(context, old, event, start, end)
    for old, new in pairs.values():
        write_proposal(context, _create_proposal(old, new))


def _read_facts(view: ReadView, events: list[ItemState]) -> list[ItemState]:
    steps = view.expand(sorted({event.root for event in events}), "in", ["DERIVED_FROM"])
    columns = view.scope.columns
    roots = steps.ends[columns.column("kind")[steps.ends] == columns.codes.get("Fact", -1)]
    return [fact for fact in view.last_known_items(sorted(set(roots.tolist()))) if _is_open(fact)]


def _read_sentences(view: ReadView, fact: ItemState) -> list[tuple[ItemState, int, int]]:
    """Return the events that tell a fact, each with the characters of its sentence."""
    return [
        (event, start, end)
        for source in view.relations(view.expand([fact.root], "out", ["DERIVED_FROM"]).rows)
        for event in view.last_known_items([source.target])
        if isinstance(start := source.properties.get("start"), int)
        and isinstance(end := source.properties.get("end"), int)
        and event.kind == "Event"
    ]


def _find_pairs(view: ReadView, fact: ItemState) -> Iterator[tuple[ItemState, ItemState]]:
    """Yield a fact with the one before it and the one after it, if it is doubtful whether both are true."""
    subject, name, qualifier, object_ = map(fact.properties.get, ("subject", "predicate", "qualifier", "object"))
    exclusivity, predicate = fact.properties.get("exclusivity"), view.catalog.predicates.get(str(name))
    if name in OPPOSITES or (exclusivity is None and not (predicate and predicate.is_functional)):
        return
    topic = fact_holders(name, object_) if "holder" in str(exclusivity) else fact_topic(subject, name, qualifier)
    candidates = view.index.items_named(NameQuery(topic, ("Fact",), frozenset([fact.owner]), limit=None))
    rivals = [each for each in candidates if each.domain == fact.domain and _is_open(each)]
    rivals.sort(key=lambda each: (each.valid_from, each.root))
    for old, new in pairwise(rivals):
        is_doubtful = new.properties.get("exclusivity") in _DOUBTFUL or old.properties.get("exclusivity") == "uncertain"
        # An address may be in the town that the new fact has replaced.
        is_street = name == "lives_in" and is_address(str(old.properties.get("object")))
        is_doubtful |= is_street and len(view.expand([new.root], "out", ["SUPERSEDES"]).rows) > 0
        if is_doubtful and not says_same(old.properties, new.properties) and fact.root in (old.root, new.root):
            yield old, new


def _is_open(fact: ItemState) -> bool:
    """Return whether a fact is affirmed, has no end, and may be replaced."""
    is_replaceable = not fact.properties.get("negated") and fact.properties.get("exclusivity") != "none"
    return is_replaceable and fact.valid_to == FOREVER and not (fact.retired or fact.erased)


def _create_proposal(old: ItemState, new: ItemState) -> Propose:
    """Return the proposal. It quotes only the new fact, with which it is erased."""
    return Propose(
        text=f"“{new.properties.get('text')}” may replace an earlier fact",
        command=SupersedeItem.__name__,
        input={"id": old.id, "by": new.id, "reason": "it contradicts a later fact"},
        category=_CATEGORY,
        owner=new.owner,
        domain=new.domain,  # type: ignore[arg-type]
        external_key=f"{old.id}/{new.id}",
        links=(Link(kind="DERIVED_FROM", target=new.id),),
    )
