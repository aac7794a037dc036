"""The later statements that consolidation has linked to a fact as possibly outdating it. Unlike those that
`later_statements` scores, they always come with the fact, and with each sentence that told it."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

import numpy as np

from engine.context.corpus import Corpus
from engine.context.messages import Message, Sentence, find_terms
from engine.context.notes import Note
from engine.context.text import MAX_SHOWN_DOUBTS, describe_doubt
from engine.read.doubts import Doubt, may_have_doubts, read_doubts
from engine.read.lineage import find_source_spans
from memql.text.cleaning import clean_message


class DoubtedStatements:
    """Finds them for the sentences of one context."""

    def __init__(self, corpus: Corpus, messages: Sequence[Message]) -> None:
        """`messages` are likely to be quoted, so their doubts are read at once."""
        self._corpus = corpus
        self._loaded: set[Message] = set()
        self._doubts: defaultdict[Sentence, list[Doubt]] = defaultdict(list)
        self._load(messages)

    def find(self, sentence: Sentence) -> Sequence[Doubt]:
        """Return the doubts about the facts that a sentence tells."""
        if sentence.message not in self._loaded:
            self._load([sentence.message])
        return self._doubts.get(sentence, ())

    def find_notes(self, sentences: Sequence[Sentence]) -> list[Note]:
        """Return the notes on some sentences of one message."""
        doubts = select_unquoted(self._corpus, (doubt for each in sentences for doubt in self.find(each)))
        return [Note(sentences[0].message.item, describe_doubt(doubt, quotes=False), sentences) for doubt in doubts]

    def _load(self, messages: Sequence[Message]) -> None:
        view = self._corpus.view
        self._loaded.update(messages)
        if not may_have_doubts(view):
            return
        by_root = {message.item.root: message for message in messages}
        by_source = defaultdict(list, {root: [message] for root, message in by_root.items()})  # An item is its own.
        sources = view.expand(list(by_root), "out", ["DERIVED_FROM"])
        for root, source in zip(sources.origins.tolist(), sources.ends.tolist(), strict=True):
            by_source[source].append(by_root[root])
        derived = view.expand(list(by_source), "in", ["DERIVED_FROM"])
        doubts = read_doubts(view, [*by_source, *derived.ends.tolist()])
        if not doubts:
            return
        for fact, own in doubts.items():  # The fact itself is a hit, or an insight about it.
            self._add((each for message in by_source[fact] for each in message.sentences), own)
        relations = view.relations(derived.rows[np.isin(derived.ends, list(doubts))])
        for relation, passage in zip(relations, find_source_spans(view, relations), strict=True):
            for message in by_source[relation.target]:
                if passage and message.item.kind in ("Memory", "Event"):
                    self._add(locate_passage(message, *passage), doubts[relation.source])

    def _add(self, sentences: Iterable[Sentence], doubts: Sequence[Doubt]) -> None:
        for sentence in sentences:
            self._doubts[sentence] += doubts[:MAX_SHOWN_DOUBTS]


def find_later_sentences(corpus: Corpus, doubt: Doubt) -> list[Sentence]:
    """Return the sentences of a doubt; none if their message can't be a line, as when a filter excludes it."""
    for item in filter(None, (doubt.memory, doubt.event)):
        if len(corpus.select(np.array([item.dense]))):
            (message,) = corpus.messages.read_around([(item, doubt.span[0])])
            return locate_passage(message, str(doubt.event.properties["content"]), *doubt.span)
    return []


def select_unquoted(corpus: Corpus, doubts: Iterable[Doubt]) -> list[Doubt]:
    """Return the doubts that can't be lines, and are therefore mentioned in notes, each sentence once."""
    unique = {(doubt.event.root, doubt.span): doubt for doubt in doubts}
    return [doubt for doubt in unique.values() if not find_later_sentences(corpus, doubt)]


def locate_passage(message: Message, content: str, start: int, end: int) -> list[Sentence]:
    """Return the sentences of a message for these characters of its event's content."""
    if content.startswith(message.text, message.offset):
        return message.select((start, end))
    # The memory lacks a secret, or was corrected.
    terms = find_terms(clean_message(content).excerpt(start, end))
    return [each for each in message.sentences if 2 * len(each.terms & terms) > min(len(terms), len(each.terms))]
