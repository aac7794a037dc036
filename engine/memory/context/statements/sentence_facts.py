"""Compare statements with the facts of their sentences, so that a profile says each thing once."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise, product

from engine.database.read.edited_messages import find_replaced_events, rank_events
from engine.database.read.read_view import ReadView
from engine.memory.context.derivations import Derivations
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.profiles.sections import Section, has_clear_object, is_health_claim, read_section
from engine.memory.reads.overrides import list_forgotten_facts, tell_recorded_facts
from engine.model.state import ItemState
from engine.text.english.circumstances import UNCLEAR_OBJECT
from engine.text.english.grammar import BETWEEN_CLAUSES, FIRST_PERSON
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask
from engine.text.speakers import find_speaker, is_unnamed_speaker, list_user_names

_TOLD_SHARE, _TOLD_SHARE_OF_TASTE = 0.6, 0.8
"""The share of a clause's words that its facts must have to make it needless."""
_MIN_CLAUSE = 0.15
"""The probability that a further clause needs, given that its sentence is a statement."""
_PASSING_CATEGORIES = ("event", "plan")


@dataclass(frozen=True, eq=False)
class SentenceFact:
    """A fact as it was `first` derived from a sentence, and its `last` version, which may be retired."""

    first: ItemState
    last: ItemState
    view: ReadView
    speaker: str | None
    """Who told it; None if that was in an earlier version of an edited message."""

    @property
    def is_about_other(self) -> bool:
        """Whether it is in another profile than the speaker's, as their daughter's allergy is."""
        if self.speaker is None or self.first.properties.get("category") == "relationship":
            return False
        names = list_user_names(self.view.index.item(str(self.first.properties.get("subject"))))
        return not any(name.casefold() == self.speaker.casefold() or is_unnamed_speaker(name) for name in names)

    @cached_property
    def terms(self) -> frozenset[str]:
        return find_terms(str(self.first.properties.get("text") or ""))

    def is_withdrawn(self, time: int) -> bool:
        """Return whether it has ended by a time, or was corrected or forgotten."""
        is_corrected = self.first.properties.get("text") != self.last.properties.get("text")
        return self.last.retired or self.last.valid_to <= time or is_corrected

    @property
    def has_changed(self) -> bool:
        """Whether it was withdrawn, or has got an end that it didn't have at first."""
        return self.is_withdrawn(self.first.valid_to - 1)

    def can_tell(self, kind: Act) -> bool:
        """Return whether a profile or context shows it where it would show a statement of this kind."""
        predicate, category = map(self.first.properties.get, ("predicate", "category"))
        if kind is Act.HEALTH:
            return is_health_claim(self.first.properties) and read_section(self.first.properties) is Section.CONSTRAINTS
        if kind is Act.INSTRUCTION:
            return predicate in ("rule", "named")
        if kind is Act.DECISION:
            return category == "decision"
        if kind is Act.TASTE:
            return category == "preference" and has_clear_object(self.first)
        return has_clear_object(self.first)


class SentenceFacts:
    """The facts of some messages, each at the sentence that has most of its words."""

    def __init__(self, view: ReadView, messages: Iterable[Message]) -> None:
        self._facts: defaultdict[Sentence, list[SentenceFact]] = defaultdict(list)
        self.derivations = derivations = Derivations(view, messages)
        for message, last, _ in derivations.read(tell_recorded_facts(view, derivations.roots)):
            (first,) = view.items([last.root])
            self._add(view, message, SentenceFact(first, last, view, find_speaker(message.item) or ""))
        events = derivations.sources.ends
        for edit in events[rank_events(view, events) != events].tolist():
            forgotten = list_forgotten_facts(view, find_replaced_events(view, edit))
            for fact, message in product(forgotten, derivations.messages[edit]):
                self._add(view, message, SentenceFact(view.items([fact.root])[0], fact, view, None))

    def _add(self, view: ReadView, message: Message, fact: SentenceFact) -> None:
        item = message.item
        if fact.last.retired and item.version > 1 and fact.last.died in {it.born for it in view.history(item.id)[1:]}:
            return  # The correction of the memory has ended the facts of its earlier words.
        sentence = max(message.sentences, key=lambda each: len(each.terms & fact.terms), default=None)
        if sentence and sentence.terms & fact.terms and fact.first.owner == item.owner:
            self._facts[sentence].append(fact)

    def find(self, sentence: Sentence, kind: Act) -> list[SentenceFact]:
        facts = [each for each in self._facts.get(sentence, ()) if each.can_tell(kind)]
        # A profile soon loses an event, such as the adoption of a dog.
        is_passing = all(each.first.properties.get("category") in _PASSING_CATEGORIES for each in facts)
        return [] if kind is Act.ABOUT and is_passing else facts


def find_untold(text: str, kind: Act, facts: Sequence[SentenceFact]) -> str:
    """Return the clauses of a statement that its facts don't tell, without a request before or after them."""
    foreign = [it for it in facts if kind in (Act.HEALTH, Act.ABOUT) and it.is_about_other and not it.has_changed]
    terms = frozenset(term for each in facts if each not in foreign for term in each.terms)
    if kind is Act.TASTE:
        parts = BETWEEN_CLAUSES.split(text) if terms else ()
        liking = " ".join(each for each in parts if terms & find_terms(each) or not _is_circumstance(each))
        return "" if _is_told(liking, terms, _TOLD_SHARE_OF_TASTE) else text
    edges = [0, *(edge for match in BETWEEN_CLAUSES.finditer(text) for edge in match.span()), len(text)]
    clauses = list(pairwise(edges))[::2]
    if kind in (Act.HEALTH, Act.INSTRUCTION):
        terms = terms.difference(*(each.terms for each in foreign))
        others = [each for each in clauses if terms.isdisjoint(find_terms(text[slice(*each)]))]
        further = [each for each in others if foreign or kind in load_word_classifier().classify(text[slice(*each)])]
        if further and foreign and len(others) < len(clauses):
            return text[further[0][0] : further[-1][1]]
        # A part of these could lose a condition or an exception.
        return text if further or foreign or len(others) == len(clauses) else ""
    untold = [each for each in clauses if not _is_told(text[slice(*each)], terms, _TOLD_SHARE)]
    if len(untold) < len(clauses):
        untold = [each for each in untold if _stands_alone(text[slice(*each)], kind)]
    else:
        untold = [each for each in untold if not _asks(text[slice(*each)], kind)] or untold
    return text[untold[0][0] : untold[-1][1]].strip(" ,") if untold else ""


def _is_told(text: str, terms: frozenset[str], share: float) -> bool:
    own = find_terms(text)
    return bool(own & terms) and len(own & terms) >= min(share * len(own), len(own) - 1)


def _is_circumstance(clause: str) -> bool:
    labels = load_word_classifier().classify(clause)
    return Act.ABOUT in labels and Act.TASTE not in labels


def _stands_alone(clause: str, kind: Act) -> bool:
    is_own = FIRST_PERSON.search(clause) is not None and not UNCLEAR_OBJECT.search(clause)
    return is_own and load_word_classifier().classify(clause)[kind] >= _MIN_CLAUSE


def _asks(clause: str, kind: Act) -> bool:
    labels = load_word_classifier().classify(clause)
    return clause.endswith("?") or labels.find_max(Ask) >= max(MIN_PROBABILITY, labels[kind])
