"""What consolidation and people have made of a sentence since it was said: its facts, statements, tasks and amounts may
have ended, been corrected or been put in doubt. A context never has "I signed up for the race" without "I have pulled
out", nor a figure without its correction."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from engine.database.read.lineage import find_source_spans
from engine.database.read.tracked_items import SentenceLink, read_sentence_links, select_sources
from engine.memory.context.corpus import Corpus
from engine.memory.context.derivations import Derivations
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.context.text import CORRECTED, MAX_SHOWN_DOUBTS, NO_LONGER_TRUE, Note, describe_doubt
from engine.memory.reads.doubts import Doubt, read_doubts
from engine.memory.reads.overrides import find_overrides
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.model.tracked_items import has_ended_silently, read_sort
from engine.text.time_expressions import has_time_phrase
from memql.catalog.kinds import FINISHED_STATUSES
from memql.text.cleaning import clean_message
from memql.types.values import FOREVER

_NUMBER = re.compile(r"\d+")


class Changes:
    """Finds them for the sentences of one context."""

    def __init__(self, corpus: Corpus) -> None:
        self._corpus, self._view = corpus, corpus.view
        self._loaded: set[Message] = set()
        self._notes: defaultdict[Message, list[Note]] = defaultdict(list)
        self._doubts: defaultdict[Sentence, list[Doubt]] = defaultdict(list)
        self._items: defaultdict[Message, dict[int, tuple[ItemState, Sequence[SentenceLink]]]] = defaultdict(dict)

    def load(self, messages: Iterable[Message]) -> None:
        """Look up many messages at once, which takes little longer than one."""
        if new := [each for each in dict.fromkeys(messages) if each not in self._loaded]:
            self._loaded.update(new)
            derivations = Derivations(self._view, new)
            self._load_notes(derivations)
            self._load_doubts(derivations)
            self._load_items(derivations)

    def find_doubts(self, sentence: Sentence) -> Sequence[Doubt]:
        """Return the later sentences that may have outdated the facts of a sentence."""
        self.load([sentence.message])
        return self._doubts.get(sentence, ())

    def find_items(self, sentence: Sentence) -> Iterator[tuple[ItemState, Sequence[SentenceLink]]]:
        """Yield the tasks, goals and amounts that a sentence is a source of, each with its links after that one."""
        message = sentence.message
        self.load([message])
        for item, links in self._items[message].values():
            numbers = [number for number, link in enumerate(links) if _is_linked(link, [sentence])]
            if numbers and read_sort(item) != "statement":
                yield item, links[numbers[0] + 1 :]

    def find_statements(self, sentences: Sequence[Sentence]) -> list[ItemState]:
        """Return the statements that some sentences of one message make."""
        self.load([sentences[0].message])
        return [
            item
            for item, links in self._items[sentences[0].message].values()
            if read_sort(item) == "statement" and any(_is_linked(each, sentences) for each in select_sources(links))
        ]

    def find_later(self, sentence: Sentence) -> Iterator[Sentence]:
        """Yield the last sentences about each item of a sentence, unless they only repeat it."""
        for item, links in self.find_items(sentence):
            for link in links[-1:]:
                later = read_linked_sentences(self._corpus, link)
                text = " ".join(each.text for each in later)
                has_ended = link.is_doubt or item.properties.get("status") in FINISHED_STATUSES
                has_other_figure = not set(_NUMBER.findall(text)) <= set(_NUMBER.findall(sentence.text))
                if has_ended or has_other_figure or ("due_at" in item.properties and has_time_phrase(text)):
                    yield from later

    def find_notes(self, sentences: Sequence[Sentence]) -> Iterator[Note]:
        """Yield the notes on some sentences of one message, for the changes that no sentence in a context can tell."""
        view, message = self._view, sentences[0].message
        doubts = {(it.event.root, it.span): it for each in sentences for it in self.find_doubts(each)}
        yield from (note for note in self._notes[message] if any(each in sentences for each in note.sentences))
        for doubt in (each for each in doubts.values() if not read_doubt_sentences(self._corpus, each)):
            yield Note(message.item, describe_doubt(doubt, quotes=False), sentences)
        items = {item.root: item for each in sentences for item, links in self.find_items(each) if not links}
        for item in (each for each in items.values() if each.version > 1):
            title, status, value, unit = map(item.properties.get, ("title", "status", "value", "unit"))
            is_only_source = len(select_sources(self._items[message][item.root][1])) == 1
            if is_only_source and status in FINISHED_STATUSES and not has_ended_silently(item):
                yield Note(item, f"{NO_LONGER_TRUE}: “{title}” is {status}", sentences)
            elif is_only_source and "value" in find_overrides(view, item):
                yield Note(item, f"{CORRECTED}: {value} {unit}", sentences)
        for item in self.find_statements(sentences):
            if item.version > 1 and "text" in find_overrides(view, item):
                yield Note(item, f"{CORRECTED}: {item.properties.get('text')}", sentences)

    def _load_notes(self, derivations: Derivations) -> None:
        """Note the facts that have ended or were corrected."""
        view, columns, versions = self._view, self._view.scope.columns, derivations.last_versions
        is_wanted = (versions != derivations.roots) | (columns.column("valid_to")[versions] != FOREVER)
        is_wanted &= (columns.column("kind")[versions] == columns.codes.get("Fact", -1)) & (versions > 0)
        is_wanted &= columns.column("died")[versions] > view.position
        facts = {(message, fact.root): fact for message, fact, _ in derivations.read(is_wanted)}
        for (message, root), fact in sorted(facts.items(), key=lambda each: each[1].root):
            (first,) = view.items([root])
            text, terms = str(fact.properties.get("text")), find_terms(str(first.properties.get("object") or ""))
            sentences = [each for each in message.sentences if terms & each.terms]
            if root == message.item.root or (not sentences and message.item.kind == "Fact"):
                continue  # They only come from the same message.
            if view.scope.valid_at is not None and fact.valid_to <= view.scope.valid_at:
                note = f"{NO_LONGER_TRUE}: {text}, until {to_local(fact.valid_to, utc_offset(message.item)).date()}"
                self._notes[message].append(Note(fact, note, sentences or message.sentences))
            elif text != first.properties.get("text"):
                self._notes[message].append(Note(fact, f"{CORRECTED}: {text}", sentences or message.sentences))

    def _load_doubts(self, derivations: Derivations) -> None:
        view = self._view
        doubts = read_doubts(view, [*derivations.messages, *derivations.roots[derivations.is_visible].tolist()])
        for root, own in doubts.items():  # The fact itself is a hit, or an insight about it.
            for sentence in (each for message in derivations.messages.get(root, ()) for each in message.sentences):
                self._doubts[sentence] += own[:MAX_SHOWN_DOUBTS]
        for message, fact, link in derivations.read(np.isin(derivations.roots, list(doubts))) if doubts else ():
            if message.item.kind in ("Memory", "Event") and (passage := find_source_spans(view, [link])[0]):
                for sentence in locate_passage(message, *passage):
                    self._doubts[sentence] += doubts[fact.root][:MAX_SHOWN_DOUBTS]

    def _load_items(self, derivations: Derivations) -> None:
        has_stream = self._view.scope.columns.column("stream")[derivations.roots] > 0
        items = [
            (message, item)
            for message, item, _ in derivations.read(derivations.is_visible & derivations.is_direct & has_stream)
            if message.is_by_person and message.item.stream
            if read_sort(item) in ("task", "goal", "amount", "statement")
        ]
        links = read_sentence_links(self._view, {item.root: item for _, item in items}.values()) if items else {}
        for message, item in items:
            self._items[message][item.root] = item, links.get(item.root, ())


def _is_linked(link: SentenceLink, sentences: Sequence[Sentence]) -> bool:
    message = sentences[0].message
    return link.memory == message.item.root and not set(sentences).isdisjoint(message.select((link.start, link.end)))


def read_linked_sentences(corpus: Corpus, link: SentenceLink) -> list[Sentence]:
    """Return the sentences of a link; none if the context may not quote them."""
    versions = corpus.view.scope.visible_versions(np.array([link.memory]))
    places = [(item, link.start) for item in corpus.view.items(corpus.select(versions[versions > 0]).tolist())]
    messages = corpus.messages.read_around(places)
    return [sentence for message in messages for sentence in message.select((link.start, link.end))]


def read_doubt_sentences(corpus: Corpus, doubt: Doubt) -> list[Sentence]:
    """Return the sentences of a doubt; none if their message can't be a line, as when a filter excludes it."""
    for item in filter(None, (doubt.memory, doubt.event)):
        if len(corpus.select(np.array([item.dense]))):
            (message,) = corpus.messages.read_around([(item, doubt.span[0])])
            return locate_passage(message, str(doubt.event.properties["content"]), *doubt.span)
    return []


def locate_passage(message: Message, content: str, start: int, end: int) -> list[Sentence]:
    """Return the sentences of a message for these characters of its event's content."""
    if content.startswith(message.text, message.offset):
        return message.select((start, end))
    # The memory lacks a secret, or was corrected.
    terms = find_terms(clean_message(content).excerpt(start, end))
    return [each for each in message.sentences if 2 * len(each.terms & terms) > min(len(terms), len(each.terms))]
