"""What has become of a sentence that told a task, a goal or an amount. A context never has "I signed up for the race"
without "I have pulled out", nor a figure without its correction."""

import re
from collections.abc import Iterator, Sequence

import numpy as np

from engine.context.corpus import Corpus
from engine.context.messages import Message, Sentence
from engine.context.notes import Note
from engine.context.text import CORRECTED, NO_LONGER_TRUE
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.read.overrides import find_overrides
from engine.read.tracked_items import SentenceLink, read_sentence_links, select_sources
from engine.text.time_expressions import has_time_phrase
from memql.catalog.catalog import FINISHED_STATUSES

_NUMBER = re.compile(r"\d+")


class TrackedChanges:
    """Finds them for the sentences of one context."""

    def __init__(self, corpus: Corpus, messages: Sequence[Message] = ()) -> None:
        """`messages` are likely to be quoted, so what is derived from them is looked up at once."""
        self._corpus = corpus
        self._derived = self._find_derived(messages)
        self._items: dict[Message, list[tuple[ItemState, Sequence[SentenceLink]]]] = {}

    def find_items(self, sentence: Sentence) -> Iterator[tuple[ItemState, Sequence[SentenceLink]]]:
        """Yield the tasks, goals and amounts that a sentence is a source of, each with its links after that one."""
        message = sentence.message
        if message not in self._items:
            self._items[message] = list(self._read_items(message))
        for item, links in self._items[message]:
            for number, link in enumerate(links):
                if link.memory == message.item.root and sentence in message.select((link.start, link.end)):
                    yield item, links[number + 1 :]
                    break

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

    def find_notes(self, sentences: Sequence[Sentence]) -> list[Note]:
        """Return the notes on what somebody has finished or corrected by hand, of which no sentence tells."""
        items = {item.root: item for each in sentences for item, links in self.find_items(each) if not links}
        notes = []
        for item in (each for each in items.values() if each.version > 1):
            status = item.properties.get("status")
            is_only_source = len(select_sources(self._find_links(sentences[0].message, item))) == 1
            if is_only_source and status in FINISHED_STATUSES:
                notes.append(Note(item, f"{NO_LONGER_TRUE}: “{item.properties.get('title')}” is {status}", sentences))
            elif is_only_source and "value" in find_overrides(self._corpus.view, item):
                value, unit = map(item.properties.get, ("value", "unit"))
                notes.append(Note(item, f"{CORRECTED}: {value} {unit}", sentences))
        for item in self.find_statements(sentences, is_changed=True):
            if "text" in find_overrides(self._corpus.view, item):
                notes.append(Note(item, f"{CORRECTED}: {item.properties.get('text')}", sentences))
        return notes

    def find_statements(self, sentences: Sequence[Sentence], *, is_changed: bool = False) -> list[ItemState]:
        """Return the statements that some sentences of one message make; with `is_changed`, only later versions."""
        view, message = self._corpus.view, sentences[0].message
        derived = view.items(versions) if (versions := self._list_derived(message)) else []
        items = [item for item in derived if read_sort(item) == "statement" and (item.version > 1 or not is_changed)]
        links = read_sentence_links(view, items) if items else {}
        return [
            item
            for item in items
            for link in select_sources(links.get(item.root, ()))
            if link.memory == message.item.root
            and not set(sentences).isdisjoint(message.select((link.start, link.end)))
        ]

    def _list_derived(self, message: Message) -> list[int]:
        if _may_be_source(message) and message.item.root not in self._derived:
            self._derived |= self._find_derived([message])
        return self._derived.get(message.item.root, [])

    def _find_links(self, message: Message, item: ItemState) -> Sequence[SentenceLink]:
        return next(links for each, links in self._items[message] if each is item)

    def _find_derived(self, messages: Sequence[Message]) -> dict[int, list[int]]:
        """Return the visible versions that are derived from each message and have a stream, by the message's root."""
        view = self._corpus.view
        derived: dict[int, list[int]] = {each.item.root: [] for each in messages if _may_be_source(each)}
        steps = view.expand(list(derived), "in", ["DERIVED_FROM"])
        versions = view.scope.visible_versions(steps.ends)
        is_wanted = (versions > 0) & (view.scope.columns.column("stream")[steps.ends] > 0)
        for root, version in zip(steps.origins[is_wanted].tolist(), versions[is_wanted].tolist(), strict=True):
            derived[root].append(version)
        return derived

    def _read_items(self, message: Message) -> Iterator[tuple[ItemState, Sequence[SentenceLink]]]:
        view = self._corpus.view
        if not (versions := self._list_derived(message)):
            return
        items = [item for item in view.items(versions) if read_sort(item) in ("task", "goal", "amount")]
        links = read_sentence_links(view, items) if items else {}
        yield from ((item, links.get(item.root, ())) for item in items)


def _may_be_source(message: Message) -> bool:
    return message.is_by_person and bool(message.item.stream)


def read_linked_sentences(corpus: Corpus, link: SentenceLink) -> list[Sentence]:
    """Return the sentences of a link; none if the context may not quote them."""
    versions = corpus.view.scope.visible_versions(np.array([link.memory]))
    places = [(item, link.start) for item in corpus.view.items(corpus.select(versions[versions > 0]).tolist())]
    messages = corpus.messages.read_around(places)
    return [sentence for message in messages for sentence in message.select((link.start, link.end))]
