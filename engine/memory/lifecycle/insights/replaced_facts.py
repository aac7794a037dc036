"""Read the facts that others replaced, with the sentences that tell both.

Facts about the same thing that exclude each other are never valid at the same time: a new one ends the one before it.
An event ends a fact too, such as leaving a company; the next fact about the same thing then replaces it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import takewhile

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions, remove_temporary
from engine.memory.lifecycle.insights.reconciliation import ActorLookup, DerivedInsight
from engine.model.item_names import NameQuery, fact_topic, normalize_name
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.text.event_text import clean_content
from engine.text.speaker_labels import label_speaker
from engine.text.time_expressions import DAY
from memql.text.cleaning import clean_text
from memql.types.values import FOREVER


@dataclass(frozen=True, slots=True)
class Quote:
    """What somebody said, and when, in microseconds. `source` is the id of the item with these words. `memory` is that
    of the memory that quotes it, or None."""

    source: str
    author: str
    time: int
    sentence: str
    memory: str | None = None
    utc_offset: int = 0

    @property
    def day(self) -> str:
        """The speaker's day in words: "14 June 2026"."""
        moment = to_local(self.time, self.utc_offset)
        return f"{moment.day} {moment:%B %Y}"

    def __str__(self) -> str:
        speaker = f"{self.author}, " if self.author else ""
        return f"{speaker}{self.day}: “{self.sentence}”"


@dataclass(frozen=True, slots=True)
class ToldFact:
    """A fact, and the sentence that told it first. If it was recorded without an event, this is its own text."""

    item: ItemState
    quote: Quote

    @property
    def predicate(self) -> str:
        return str(self.item.properties.get("predicate"))

    @property
    def qualifier(self) -> str:
        return str(self.item.properties.get("qualifier") or "")

    @property
    def object(self) -> str:
        return str(self.item.properties.get("object") or "")

    @property
    def is_negated(self) -> bool:
        return bool(self.item.properties.get("negated"))

    @property
    def has_event(self) -> bool:
        return self.quote.source != self.item.id


@dataclass(frozen=True, slots=True)
class ReplacedFact:
    """The fact `old` about the entity `subject`, and `new`, which replaced it. `was_ended`: an event had ended the old
    one before."""

    subject: str
    old: ToldFact
    new: ToldFact
    was_ended: bool

    @property
    def is_of_one_day(self) -> bool:
        """Whether both were said within a day."""
        return abs(self.new.quote.time - self.old.quote.time) < DAY

    @property
    def is_refinement(self) -> bool:
        """Whether one object only says the other more precisely: "Dune" and "Dune by Frank Herbert"."""
        old, new = (set(normalize_name(fact.object).split()) for fact in (self.old, self.new))
        return old <= new or new <= old

    def describe(self, key: str, statement: str) -> DerivedInsight:
        """Return an insight with this statement, followed by what was said."""
        facts = self.old, self.new
        quotes = [fact.quote for fact in facts]
        confidences = [fact.item.properties.get("confidence") for fact in facts]
        return DerivedInsight(
            key,
            "\n".join(dict.fromkeys([statement, *map(str, quotes)])),
            confidence=min((each for each in confidences if isinstance(each, float)), default=1.0),
            sources=list(dict.fromkeys([*(fact.item.id for fact in facts), *(quote.source for quote in quotes)])),
            evidence={quote.memory: 1.0 for quote in quotes if quote.memory},
        )


def read_replaced_facts(view: ReadView, key: GroupKey, actor_of: ActorLookup) -> list[ReplacedFact]:
    """Return the facts of a group that were replaced, in the order in which the new ones were recorded."""
    versions = group_versions(view, key, "Fact", includes_ended=True)
    steps = view.expand(view.scope.columns.column("root")[versions], "out", ["SUPERSEDES"])
    items = {item.root: item for item in view.last_known_items(np.union1d(steps.origins, steps.ends))}
    pairs: dict[tuple[int, int], tuple[ItemState, ItemState, bool]] = {}
    for origin, end in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True):
        old, new = items[end], items[origin]
        was_ended = _topic(old) != _topic(new)
        successor = _find_next_fact(view, old) if was_ended else new
        is_in_group = (old.owner, old.domain) == (key.owner, key.domain)  # Anybody can link two facts.
        if successor and is_in_group and not (old.erased or successor.erased):
            pairs[successor.root, old.root] = old, successor, was_ended
    dense_ids = np.array([fact.dense for old, new, _ in pairs.values() for fact in (old, new)], np.int64)
    lasting = set(remove_temporary(view, dense_ids).tolist())
    pairs = {roots: pair for roots, pair in pairs.items() if {pair[0].dense, pair[1].dense} <= lasting}
    quotes = _read_quotes(view, {fact.root for old, new, _ in pairs.values() for fact in (old, new)})

    def tell(fact: ItemState) -> ToldFact:
        own_text = Quote(
            fact.id, actor_of(fact.born), fact.valid_from, clean_text(str(fact.properties.get("text"))).text
        )
        return ToldFact(fact, quotes.get(fact.root, own_text))

    replaced_facts = []
    for _, (old, new, was_ended) in sorted(pairs.items(), key=lambda pair: pair[0]):
        subject = view.index.item(str(new.properties.get("subject")))
        if subject and not subject.erased:
            # A private insight takes no words from an entity of somebody else.
            is_foreign = key.domain != "organization" and subject.owner != key.owner
            name = _name_in_text(new) if is_foreign else str(subject.properties.get("name"))
            replaced_facts.append(ReplacedFact(name, tell(old), tell(new), was_ended))
    return replaced_facts


def _name_in_text(fact: ItemState) -> str:
    """Return the capitalized words with which the text of a fact begins: its subject, if the server wrote the text."""
    words = takewhile(lambda word: word[:1].isupper(), str(fact.properties.get("text")).split())
    return " ".join(words).removesuffix(":").removesuffix("'s") or "Somebody"


def _topic(fact: ItemState) -> str:
    return fact_topic(*(fact.properties.get(name) for name in ("subject", "predicate", "qualifier")))


def _find_next_fact(view: ReadView, old: ItemState) -> ItemState | None:
    """Return the first fact about the same thing after the end of `old`."""
    candidates = view.index.items_named(NameQuery(_topic(old), ("Fact",), frozenset([old.owner]), limit=None))
    return min(
        (
            fact
            for fact in candidates
            if (fact.domain, _topic(fact)) == (old.domain, _topic(old))
            and not fact.retired
            and fact.valid_from >= old.valid_to
        ),
        key=lambda fact: (fact.valid_from, fact.root),
        default=None,
    )


def _read_quotes(view: ReadView, roots: Iterable[int]) -> Mapping[int, Quote]:
    """Return for each of these facts the sentence of the first event from which it was derived."""
    steps = view.expand(sorted(roots), "out", ["DERIVED_FROM"])
    events = {item.root: item for item in view.last_known_items(np.unique(steps.ends)) if item.kind == "Event"}
    quotes: dict[int, Quote] = {}
    for relation in view.relations(steps.rows):
        event, start, end = events.get(relation.target), *(relation.properties.get(name) for name in ("start", "end"))
        if event and not event.erased and event.valid_to == FOREVER and relation.source not in quotes:
            content = clean_content(event)
            sentence = content.excerpt(start, end) if isinstance(start, int) and isinstance(end, int) else content.text
            quotes[relation.source] = quote_event(view, event, sentence)
    return quotes


def quote_event(view: ReadView, event: ItemState, sentence: str) -> Quote:
    """Return a quote of a sentence of an event."""
    author, role = (str(event.properties.get(name) or "") for name in ("author", "role"))
    root = view.index.memory_root(event)
    memories = view.items(dense for dense in view.scope.visible_versions(np.array([root], np.int64)) if dense)
    return Quote(
        event.id, author and label_speaker(author, role), event.valid_from, sentence.strip(),
        memories[0].id if memories else None, utc_offset(event),
    )  # fmt: skip
