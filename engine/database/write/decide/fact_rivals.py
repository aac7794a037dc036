"""Find the facts that can't be true together with another one, and which of the two ends the other.

A fact ends an earlier one about the same subject if it denies it, says the opposite, or gives another object to a
predicate that has one at a time. Its property `exclusivity` makes exceptions.
"""

from collections.abc import Iterator, Mapping
from datetime import datetime

from engine.database.write.decide.decision import DecisionView
from engine.model.events import ItemRecorded
from engine.model.item_names import NameQuery, fact_claim, fact_holders, fact_topic, normalize_name
from engine.model.state import ItemState
from engine.text.facts.changes import is_address, is_region
from memql.catalog.predicates import HOLDER_EXCLUSIVITIES, OPPOSITES
from memql.types.values import Value

Claim = Mapping[str, Value]
"""The properties of a fact."""


def find_rivals(view: DecisionView, claim: Claim, owner: str, domain: str) -> list[ItemState]:
    """Return the facts that say the same as a claim, end it, or are ended by it, in the order of their valid times."""
    candidates = {fact.root: fact for name in _names_of_rivals(view, claim) for fact in read_facts(view, name, owner)}
    rivals = (
        fact
        for fact in candidates.values()
        if fact.domain == domain and (says_same(fact.properties, claim) or conflicts(view, fact.properties, claim))
    )
    return sorted(rivals, key=lambda fact: fact.valid_from)


def find_exclusive_rivals(view: DecisionView, fact: ItemRecorded | ItemState) -> list[ItemState]:
    """Return the fact and those that can't be valid at the same time, whichever of them is the later one."""
    return [
        rival
        for rival in find_rivals(view, fact.properties, fact.owner, fact.domain)
        if says_same(rival.properties, fact.properties)
        or (ends(view, rival.properties, fact.properties) and ends(view, fact.properties, rival.properties))
    ]


def read_facts(view: DecisionView, name: str, owner: str) -> list[ItemState]:
    """Return an owner's facts that are found under a name of `item_names`, whenever they are valid."""
    facts = view.items_named(NameQuery(name, ("Fact",), frozenset([owner]), limit=None))
    return [fact for fact in facts if not (fact.retired or fact.erased)]


def _names_of_rivals(view: DecisionView, claim: Claim) -> Iterator[str]:
    subject, predicate, qualifier, object_ = map(claim.get, ("subject", "predicate", "qualifier", "object"))
    topic, exclusivity = fact_topic(subject, predicate, qualifier), claim.get("exclusivity")
    has_one_object = _is_functional(view, claim) or exclusivity in ("single", "uncertain")
    yield topic if has_one_object and not claim.get("negated") else fact_claim(topic, object_)
    if opposite := OPPOSITES.get(str(predicate)):
        yield fact_claim(fact_topic(subject, opposite, qualifier), object_)
    if exclusivity in HOLDER_EXCLUSIVITIES:
        yield fact_holders(predicate, object_)


def says_same(one: Claim, other: Claim) -> bool:
    """Return whether two facts are one. The same thing at two different times has happened twice."""
    return (
        _are_equal(one, other, "subject", "predicate", "qualifier", "negated")
        and object_key(one) == object_key(other)
        and not (_happened_before(one, other) or _happened_before(other, one))
    )


def are_joint(one: Claim, other: Claim) -> bool:
    """Return whether two facts are one clause's, of several subjects: "Priya and Tom own the billing service"."""
    return "text" in one and _are_equal(one, other, "text", "predicate") and not _are_equal(one, other, "subject")


def conflicts(view: DecisionView, one: Claim, other: Claim) -> bool:
    """Return whether one of two facts ends the other, if it is the later one."""
    return ends(view, one, other) or ends(view, other, one)


def ends(view: DecisionView, later: Claim, earlier: Claim) -> bool:
    """Return whether a fact ends an earlier one."""
    has_same_object = object_key(later) == object_key(earlier)
    has_same_topic = _are_equal(later, earlier, "subject", "predicate", "qualifier")
    exclusivity = later.get("exclusivity")
    if exclusivity == "uncertain" and (later.get("negated") or later.get("predicate") in OPPOSITES):
        return False
    if later.get("negated") or earlier.get("negated"):
        return has_same_topic and has_same_object and not _are_equal(later, earlier, "negated")
    if has_same_topic:
        is_exclusive = exclusivity == "single" or (exclusivity is None and _is_functional(view, later))
        return (
            is_exclusive
            and not has_same_object
            and not _is_within(later, earlier)
            and earlier.get("exclusivity") != "none"
        )
    if _are_equal(later, earlier, "subject", "qualifier"):
        return has_same_object and OPPOSITES.get(str(later.get("predicate"))) == earlier.get("predicate")
    is_handover = exclusivity == "new_holder" and earlier.get("exclusivity") in HOLDER_EXCLUSIVITIES
    return is_handover and has_same_object and _are_equal(later, earlier, "predicate") and not are_joint(later, earlier)


def _is_within(later: Claim, earlier: Claim) -> bool:
    """Return whether a home may be in that of the other fact: Porto in Portugal, "Soho, London" in London. A
    street and a town hold together in either order, unless the later fact tells of a move."""
    if later.get("predicate") != "lives_in":
        return False
    if earlier.get("exclusivity") == "uncertain" and is_region(object_key(earlier)):
        return not is_region(object_key(later))
    if later.get("exclusivity") != "single" and is_address(object_key(later)) != is_address(object_key(earlier)):
        return True
    text = normalize_name(str(later.get("text", "")))
    places = (f"{object_key(later)}{link} {object_key(earlier)}" for link in (",", " in", " near"))
    return any(place in text for place in places)


def object_key(claim: Claim) -> str:
    """Return the object of a fact in the form in which objects are compared."""
    return normalize_name(str(claim.get("object", "")))


def _is_functional(view: DecisionView, claim: Claim) -> bool:
    predicate = view.catalog.predicates.get(str(claim.get("predicate")))
    return predicate is not None and predicate.is_functional


def _are_equal(one: Claim, other: Claim, *names: str) -> bool:
    return all((one.get(name) or None) == (other.get(name) or None) for name in names)


def _happened_before(one: Claim, other: Claim) -> bool:
    end, start = one.get("happened_to"), other.get("happened_from")
    return isinstance(end, datetime) and isinstance(start, datetime) and end <= start
