"""Read the principal's statements for a profile or a context.

Those of messages are stored. A note is an item already, and must count as soon as it is written, so it stands for its
own statements. So does a message from which none are derived, such as one that was stored without an annotation.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.tracked_items import SentenceLink, read_sentence_links, read_tags, select_sources
from engine.memory.context.corpus import Corpus
from engine.memory.context.history import Histories
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.context.statements import instructions
from engine.memory.context.statements.reading import is_decision
from engine.memory.context.statements.sentence_facts import SentenceFacts, find_untold
from engine.memory.context.statements.sequence import StatementReader
from engine.memory.context.statements.statement import GIVEN_UP, KINDS, Statement
from engine.memory.profiles.profile import Profile
from engine.memory.reads.overrides import find_overrides
from engine.memory.reads.profile_items import ProfileItems, Trait, find_profile_items, find_statements_start, read_pin
from engine.model.key_scopes import item_scope
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.text.labels.labels import MIN_PROBABILITY, Act
from engine.text.speakers import Authorship, judge_authorship, list_user_names

_MAX_STATEMENTS = 300
"""The newest statements of a kind that are read. More would fit into no prompt."""
_MAX_NOTE_SENTENCES = 100


@dataclass(frozen=True, slots=True, eq=False)
class OwnStatement:
    """`item` is the stored statement, or else the memory or fact that stands for it. `sentence` said it last."""

    item: ItemState
    sentence: Sentence
    text: str
    topic: str
    tags: Sequence[str]
    is_pinned: bool = False
    is_corrected: bool = False

    @property
    def kind(self) -> Act:
        return _read_kind(self.tags)

    @property
    def is_given_up(self) -> bool:
        return GIVEN_UP in self.tags

    @property
    def order(self) -> tuple[int, float, int, int]:
        return *self.sentence.message.order, self.sentence.number


class OwnStatements:
    """Those that hold, and whose sentences the corpus may quote. All lists have the latest first."""

    def __init__(self, corpus: Corpus, profile: Profile | None) -> None:
        self.corpus, self._view, self._owner = corpus, corpus.view, corpus.view.scope.principal.id
        self._names = list_user_names(profile.entity if profile else None)
        self._time = self._view.now if self._view.scope.valid_at is None else self._view.scope.valid_at
        self._replaced: set[Sentence] = set()

    @cached_property
    def items(self) -> ProfileItems:
        return find_profile_items(self._view, self._owner)

    def read_pinned(self) -> list[OwnStatement]:
        labels = self._view.catalog.settings.pinned_labels
        kinds = [each for each in KINDS if each in labels] if set(labels) <= set(KINDS) else KINDS
        versions = np.intersect1d(self.items.select(Trait.PINNED), self.items.select(Trait.STATEMENT))
        notes = (each for each in self._read_notes(kinds) if each.is_pinned)
        return self._select_holding([*self._read_stored(self._view.items(versions)), *notes])

    def read(self, kinds: Sequence[Act], is_wanted: Callable[[ItemState], bool] = bool) -> list[OwnStatement]:
        """Return those of some kinds. `is_wanted` saves reading the sentences of stored ones that aren't needed."""
        items = list(filter(is_wanted, self._view.items(self.items.select(Trait.STATEMENT))))
        by_kind = ([each for each in items if _read_kind(read_tags(each)) is kind] for kind in kinds)
        stored = [each for own in by_kind for each in self._read_stored(own)]
        return self._select_holding([*stored, *self._read_notes(kinds)])

    def read_decided(self) -> list[Sentence]:
        """Return the sentences of lasting decisions that have no statement, since a fact that holds tells them."""
        view, versions = self._view, self.items.select(Trait.DECISION)[-_MAX_STATEMENTS:]
        sources = view.expand(view.scope.columns.column("root")[versions], "out", ["DERIVED_FROM"])
        events = view.last_known_items(np.unique(sources.ends)[-_MAX_STATEMENTS:].tolist())
        memories = [view.index.root_by_key(item_scope("Memory", self._owner), each.id) for each in events]
        messages = self._read_messages(dict.fromkeys(memories, 0)).values()
        facts = SentenceFacts(view, messages)
        return [
            sentence
            for message in messages
            for sentence in message.sentences
            if (told := facts.find(sentence, Act.DECISION)) and is_decision(sentence)
            if not any(each.is_withdrawn(self._time) for each in told)
        ]

    def find_replaced(self, sentences: Iterable[Sentence]) -> set[Sentence]:
        """Return those of the sentences whose tastes have ended. Read the tastes first."""
        view, own = self._view, {each for each in sentences if each.message.is_by_person}
        facts = SentenceFacts(view, {each.message for each in own})
        replaced = {each for each in own if any(it.is_withdrawn(self._time) for it in facts.find(each, Act.TASTE))}
        has_ended = view.scope.columns.column("valid_to")[facts.derivations.last_versions] <= self._time
        for message, item, link in facts.derivations.read(has_ended & facts.derivations.is_direct):
            start, end = map(link.properties.get, ("start", "end"))
            is_statement = read_sort(item) == "statement" and Act.TASTE in read_tags(item) and not item.retired
            if is_statement and isinstance(start, int) and isinstance(end, int):
                replaced.update(message.select((start, end)))
        return (replaced | self._replaced) & own

    def is_own(self, memory: ItemState) -> bool:
        return memory.owner == self._owner and judge_authorship(memory, self._names) is Authorship.OWN

    def find_neighbour(self, message: Message, is_next: bool) -> Message | None:
        return self.corpus.find_neighbour(message, is_next=is_next)

    def _read_stored(self, items: Sequence[ItemState]) -> Iterator[OwnStatement]:
        items = sorted(items, key=lambda each: (each.valid_from, each.root))[-_MAX_STATEMENTS:]
        links = {root: select_sources(own) for root, own in read_sentence_links(self._view, items).items()}
        messages = self._read_messages({link.memory: link.start for own in links.values() for link in own})
        for item, first in zip(items, self._view.items([each.root for each in items]), strict=True):
            text, derived = (str(each.properties.get("text")) for each in (item, first))
            if sentence := _find_last_sentence(links.get(item.root, ()), messages, derived):
                is_corrected = text != derived and "text" in find_overrides(self._view, item)
                topic, is_pinned = str(item.properties.get("title") or ""), bool(read_pin(self._view, item))
                yield OwnStatement(item, sentence, text, topic, read_tags(item), is_pinned, is_corrected)

    def _read_messages(self, characters: dict[int, int]) -> dict[int, Message]:
        """Return the user's own messages among the memories with these roots, each around a character."""
        scope = self._view.scope
        versions = scope.visible_versions(np.array([root for root in characters if root < scope.count], np.int64))
        memories = filter(self.is_own, self._view.items(self.corpus.select(versions[versions > 0])))
        messages = self.corpus.messages.read_around([(each, characters[each.root]) for each in memories])
        return {each.item.root: each for each in messages}

    def _read_notes(self, kinds: Sequence[Act]) -> Iterator[OwnStatement]:
        if not (kinds and len(self._notes)):
            return
        mask = np.zeros(len(self.corpus.keep), np.bool_)
        mask[self._notes] = True
        history, rows = Histories(self.corpus.with_mask(mask), kinds).read(self._owner), set[int]()
        for kind in [*kinds, *([Act.CHANGE] if Act.TASTE in kinds else [])]:
            likelihood = np.maximum(history.read_annotations(kind), history.read_probabilities(kind))
            minimum = 0 if kind is Act.DECISION else MIN_PROBABILITY  # Some decisions are known by their wording.
            count = min(int(np.count_nonzero(likelihood >= minimum)), _MAX_NOTE_SENTENCES)
            rows.update(history.sort_rows(likelihood)[:count].tolist() if count else ())
        own = [each for each in history.read_sentences(rows) if each and self.is_own(each.message.item)]
        own.sort(key=lambda each: (each.message.order, each.number))
        for each in StatementReader(self.find_neighbour, lambda: filter(instructions.is_clear, own)).follow(own):
            if each.replaced_by:
                self._replaced.add(each.sentence)
            elif each.sentence.annotation.is_from_model:
                continue
            elif each.kind in kinds and not each.has_any(self._view.catalog.settings.ignored_labels):
                yield self._describe_note(each)

    def _describe_note(self, statement: Statement) -> OwnStatement:
        sentence = max((statement.sentence, *statement.repeats), key=lambda each: each.message.order)
        pin = read_pin(self._view, sentence.message.item)
        is_pinned = statement.has_any(self._view.catalog.settings.pinned_labels) if pin is None else pin
        return OwnStatement(sentence.message.item, sentence, sentence.text, statement.topic, statement.tags, is_pinned)

    @cached_property
    def _notes(self) -> Numbers:
        """The memories that stand for their own statements."""
        view, messages = self._view, self.items.select(Trait.MESSAGE)
        domains, notes = view.scope.columns.column("domain")[messages], [self.items.select(Trait.NOTE)]
        for number in np.unique(domains).tolist():
            start = find_statements_start(view.scope.columns, self._owner, DOMAINS[number])
            if start is None or view.position < start or not view.limits.tracking:
                notes.append(messages[domains == number])
        return self.corpus.select(np.concatenate(notes))

    def _select_holding(self, statements: Sequence[OwnStatement]) -> list[OwnStatement]:
        """Leave out those that repeat a fact: a note's, one that a language model has found since, or one that was
        withdrawn. What a person has changed stays."""
        unique = {each.sentence: each for each in reversed(statements)}
        facts = SentenceFacts(self._view, {each.message for each in unique}) if unique else None

        def holds(statement: OwnStatement) -> bool:
            told, terms = facts.find(statement.sentence, statement.kind) if facts else (), find_terms(statement.text)
            if not told or statement.is_corrected or statement.is_given_up:
                return True
            objects = (str(each.first.properties.get("object")) for each in told if each.is_withdrawn(self._time))
            if statement.kind is not Act.HEALTH and any(terms & find_terms(each) for each in objects):
                return False
            return len(statement.text) > len(statement.sentence.text) or bool(
                find_untold(statement.text, statement.kind, told)
            )

        return sorted(filter(holds, unique.values()), key=lambda each: each.order, reverse=True)


def _read_kind(tags: Sequence[str]) -> Act:
    return next((kind for kind in KINDS if kind in tags), Act.ABOUT)


def _find_last_sentence(links: Sequence[SentenceLink], messages: dict[int, Message], text: str) -> Sentence | None:
    """Return the statement's own sentence or its last repeat. The sources before that only explain it."""
    for link in reversed(links):
        if link.memory in messages and (sentences := messages[link.memory].select((link.start, link.end))):
            # After a correction, the characters are those of the earlier text until consolidation has followed.
            return sentences[-1] if link is not links[0] or sentences[-1].terms & find_terms(text) else None
        if link.relation.properties.get("essential") is True:
            break
    return None
