"""The step of consolidation that asks whether a new fact replaces an earlier one. Until then both are valid."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from engine.database.read.read_view import ReadView
from engine.database.write.decide.fact_rivals import are_joint, says_same
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.facts.outdated_facts import is_open, read_open_facts
from engine.memory.lifecycle.proposals.outdated_links import link_possibly_outdated
from engine.memory.lifecycle.proposals.proposal_writer import read_input, write_once, write_proposal
from engine.model.commands import Link, Propose, RetireItem, SupersedeItem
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
        if fact.exclusivity or (fact.predicate in predicates and predicates[fact.predicate].is_functional)
    ]
    if not events:
        return
    with context.read_view() as view:
        facts = read_open_facts(view, events)
        pairs = {(old.id, new.id): (old, new) for fact in facts for old, new in _find_pairs(view, fact)}
        sentences = [(old, *sentence) for old, new in pairs.values() for sentence in _read_sentences(view, new)[-1:]]
        settled = list(_find_settled(view, facts))

    for proposal in settled:
        write_once(context, RetireItem(id=proposal.id, reason="a later fact has ended both"))
    for old, event, start, end in sentences:
        link_possibly_outdated(context, old, event, start, end)
    for old, new in pairs.values():
        write_proposal(context, _create_proposal(old, new))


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
    rivals = [each for each in candidates if each.domain == fact.domain and is_open(each)]
    rivals.sort(key=lambda each: (each.valid_from, each.root))
    for old, new in pairwise(rivals):
        is_doubtful = new.properties.get("exclusivity") in _DOUBTFUL or old.properties.get("exclusivity") == "uncertain"
        # An address may be in the town that the new fact has replaced.
        is_street = name == "lives_in" and is_address(str(old.properties.get("object")))
        is_doubtful |= is_street and len(view.expand([new.root], "out", ["SUPERSEDES"]).rows) > 0
        are_compatible = says_same(old.properties, new.properties) or are_joint(old.properties, new.properties)
        if is_doubtful and not are_compatible and fact.root in (old.root, new.root):
            yield old, new


def _find_settled(view: ReadView, facts: Sequence[ItemState]) -> Iterator[ItemState]:
    """Yield the undecided proposals about two facts that these have ended."""
    ended = view.expand([fact.root for fact in facts], "out", ["SUPERSEDES"]).ends
    derived = view.expand(ended, "in", ["DERIVED_FROM"]).ends
    for proposal in view.last_known_items(derived[view.scope.columns.are_of_kinds(derived, ["Proposal"])].tolist()):
        is_pending = proposal.properties.get("category") == _CATEGORY and "decision" not in proposal.properties
        earlier = view.index.item(str(read_input(proposal).get("id")))
        if is_pending and not proposal.retired and earlier and earlier.valid_to != FOREVER:
            yield proposal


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
