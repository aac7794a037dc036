"""Choose the facts of a profile, and the section of each. The functions are pure.

Essential facts are those whose absence makes an answer harmful or plainly wrong: constraints such as allergies and
diet, standing instructions, home, work and family. They have their own, larger limit, so that other facts never
displace them.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, IntEnum
from threading import Lock
from typing import NamedTuple

from cachetools import LRUCache, cached

from engine.limits import Limits
from engine.model.item_names import normalize_name
from engine.model.state import ItemState
from engine.text.english.circumstances import UNCLEAR_OBJECT
from engine.text.facts.vocabulary import is_trait
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act
from memql.catalog.kinds import MODEL_LABELS, PINNED
from memql.types.values import Value

Claim = Mapping[str, Value]
"""The properties of a fact."""


class Section(Enum):
    """A part of a profile, with its title. They are shown in this order."""

    ABOUT = "About"
    CONSTRAINTS = "Constraints"
    INSTRUCTIONS = "Instructions"
    PREFERENCES = "Preferences"
    PEOPLE = "People"
    CONNECTIONS = "Connections"
    PLANS = "Plans and decisions"
    RECENT = "Lately"


class _Priority(IntEnum):
    BY_PREDICATE = 0
    """Essential by its predicate, which is more certain than its words."""
    BY_WORDS = 1
    OPTIONAL = 2


_HEALTH_PREDICATES = ("allergic_to", "diagnosed_with")
_ESSENTIAL_PREDICATES = {
    **dict.fromkeys(("named", "lives_in", "works_at", "works_as"), Section.ABOUT),
    **dict.fromkeys(_HEALTH_PREDICATES, Section.CONSTRAINTS),
    "rule": Section.INSTRUCTIONS,
    "family": Section.PEOPLE,
    "partner": Section.PEOPLE,
}
_SECTIONS_OF_CATEGORIES = {
    "preference": Section.PREFERENCES,
    "relationship": Section.PEOPLE,
    "procedure": Section.INSTRUCTIONS,
    "plan": Section.PLANS,
    "decision": Section.PLANS,
    "event": Section.RECENT,
}
_BACKGROUND_PREDICATES = ("born_in", "grows_up_in", "used_to_")
"""Beginnings of the predicates of events that say who somebody is, however long ago they were."""
_WORK_PREDICATES = ("works_", "teaches", "studies")
"""Beginnings of further predicates for what somebody does for a living."""
_DIET_PREDICATES = ("eats", "drinks")
_MIN_HEALTH_PROBABILITY, _CACHED_TEXTS = 0.6, 50_000
_PRECEDENCE = (Section.CONSTRAINTS, Section.INSTRUCTIONS, *Section)
"""The order in which sections get a line if there is little space."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A current fact of an entity. `is_subject` is false if the entity is its object. `time` is when it happened or
    was last told, in microseconds."""

    fact: ItemState
    is_subject: bool
    source_count: int
    has_catalog_predicate: bool
    time: int

    def text_of(self, name: str) -> str:
        """Return a property of the fact; empty if it has none."""
        return str(self.fact.properties.get(name) or "")


class Choice(NamedTuple):
    """A fact of a profile."""

    candidate: Candidate
    section: Section
    is_essential: bool


def choose_facts(candidates: Iterable[Candidate], limits: Limits) -> list[Choice]:
    """Return the facts of a profile, most important first: the essential ones, and then the others, each in turns
    between the sections. Any beginning of the list is therefore a shorter profile."""
    classified = [(candidate, *_place(candidate)) for candidate in candidates]
    counts: Counter[tuple[Section, bool]] = Counter()
    texts: set[str] = set()
    ranked: list[tuple[tuple[bool, int, int], Choice]] = []
    for candidate, section, priority in sorted(classified, key=lambda each: _rank(*each)):
        is_essential = priority < _Priority.OPTIONAL
        turn = counts[section, is_essential]
        if turn >= _max_lines(section, is_essential, limits):
            continue
        if section not in (Section.CONSTRAINTS, Section.INSTRUCTIONS) and not _is_clear(candidate):
            continue
        if (text := normalize_name(candidate.text_of("text"))) not in texts:
            texts.add(text)
            counts[section, is_essential] += 1
            order = not is_essential, turn, _PRECEDENCE.index(section)
            ranked.append((order, Choice(candidate, section, is_essential)))
    return [choice for _, choice in sorted(ranked, key=lambda each: each[0])]


def _is_clear(candidate: Candidate) -> bool:
    """A fact that a person wrote or pinned counts as clear."""
    is_extracted = candidate.source_count > 0 and candidate.fact.version == 1
    return not is_extracted or has_clear_object(candidate.fact)


def has_clear_object(fact: ItemState) -> bool:
    """Return whether a fact can be understood without its conversation."""
    return MODEL_LABELS in fact.properties or not UNCLEAR_OBJECT.search(str(fact.properties.get("object") or ""))


def read_section(fact: Claim) -> Section:
    """Return the section of a fact in the profile of its subject."""
    return _classify(fact, is_subject=True)[0]


def _place(candidate: Candidate) -> tuple[Section, _Priority]:
    section, priority = _classify(candidate.fact.properties, is_subject=candidate.is_subject)
    return section, _Priority.BY_PREDICATE if candidate.fact.properties.get(PINNED) is True else priority


def _classify(fact: Claim, *, is_subject: bool) -> tuple[Section, _Priority]:
    predicate, category, object_text = (str(fact.get(name) or "") for name in ("predicate", "category", "object"))
    section = _SECTIONS_OF_CATEGORIES.get(category, Section.ABOUT)
    essential_section = _ESSENTIAL_PREDICATES.get(predicate)
    if not is_subject and section is not Section.PEOPLE:
        return Section.RECENT if section is Section.RECENT else Section.CONNECTIONS, _Priority.OPTIONAL
    if Act.HEALTH in read_model_labels(fact):
        return Section.CONSTRAINTS, _Priority.BY_PREDICATE
    if essential_section:
        return essential_section, _Priority.BY_PREDICATE
    if predicate.startswith(_BACKGROUND_PREDICATES):
        return Section.ABOUT, _Priority.OPTIONAL
    if (section is Section.ABOUT or predicate in _DIET_PREDICATES) and (predicate == "avoids" or is_health_claim(fact)):
        return Section.CONSTRAINTS, _Priority.BY_WORDS
    if section is Section.ABOUT and predicate.startswith(_WORK_PREDICATES):
        return Section.ABOUT, _Priority.BY_WORDS
    if predicate == "is" and any(is_trait(word, word) for word in object_text.casefold().split()):
        return Section.ABOUT, _Priority.BY_WORDS
    return section, _Priority.OPTIONAL


def read_model_labels(fact: Claim) -> list[str]:
    """Return the kind and the subjects that a language model has given to a fact; nothing if it has none."""
    labels = fact.get(MODEL_LABELS)
    return list(map(str, labels)) if isinstance(labels, list) else []


def has_health_predicate(fact: Claim) -> bool:
    predicate = fact.get("predicate")
    return predicate in _HEALTH_PREDICATES or (predicate in _DIET_PREDICATES and bool(fact.get("negated")))


def is_health_claim(fact: Claim) -> bool:
    """Return whether a fact tells of health or diet. Facts have no vectors, so only their words can show that."""
    if labels := read_model_labels(fact):
        return has_health_predicate(fact) or Act.HEALTH in labels
    return has_health_predicate(fact) or _tells_of_health(str(fact.get("text")))


@cached(LRUCache(_CACHED_TEXTS), key=hash, lock=Lock())
def _tells_of_health(text: str) -> bool:
    """Each context asks this of the same facts. The cache has only hashes, so that an erased text doesn't stay."""
    return load_word_classifier().classify(text)[Act.HEALTH] >= _MIN_HEALTH_PROBABILITY


def _rank(candidate: Candidate, section: Section, priority: _Priority) -> tuple[int, ...]:
    """Return the key by which the best facts of a section come first. Events and plans count by their time alone."""
    newest_first = -candidate.time, -candidate.fact.root
    if section in (Section.RECENT, Section.PLANS):
        return priority, 0, 0, *newest_first
    return priority, -max(candidate.source_count, 1), not candidate.has_catalog_predicate, *newest_first


def _max_lines(section: Section, is_essential: bool, limits: Limits) -> int:
    if is_essential:
        return limits.profile_essential_lines
    return limits.profile_dated_lines if section in (Section.RECENT, Section.PLANS) else limits.profile_section_lines
