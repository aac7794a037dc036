"""Rank the facts and plans that a language model has found, by the meaning and words of their notes.

A note has the fact's text, and in English what it matters for, so a request needn't be in the language of the message.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice

import numpy as np

from engine.database.search.weights import FACT_WEIGHTS, SOURCE_SCORES
from engine.memory.context.changes import Changes
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import Draft
from engine.memory.context.messages import find_terms
from engine.memory.context.model_notes import locate_note, may_have_readings, search_notes, select_notes
from engine.memory.context.packer import Offer
from engine.memory.context.profile_facts import ProfileStatement, describe_line
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection
from engine.memory.profiles.profile import read_lines
from engine.memory.profiles.sections import read_model_labels
from engine.memory.reads.profile_items import read_pin
from engine.model.state import ItemState
from engine.model.time_zones import to_zone
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.labels import Act, Ask, Subject, to_signal
from engine.text.languages.detection import find_language
from engine.text.time_expressions import DAY, find_time_expressions

_NOTES_PER_SEARCH, _TOKENS_PER_FACT, _MIN_FACTS = 48, 100, 8
_LEADING_FACTS = 3
_READ_CHARACTERS = 300
"""The end of a request, which is read for its days and language."""


@dataclass(frozen=True, slots=True)
class NotedItems:
    """The user's facts and the roots of their tasks that a request may need, the best first."""

    facts: Sequence[ProfileStatement] = ()
    tasks: Sequence[int] = ()

    def offer_facts(self, selection: Selection, draft: Draft, count: int | None) -> Iterator[Offer]:
        """Offer the first `count` facts, or all. Beside a list or a sum, only the leading ones are added."""

        def add(rank: int, fact: ProfileStatement) -> bool:
            return (draft.is_answered and rank >= _LEADING_FACTS) or selection.add_statement(fact)

        for rank, fact in enumerate(self.facts[:count]):
            yield Offer(SOURCE_SCORES["noted fact"], partial(add, rank, fact))


def find_noted_items(corpus: Corpus, request: Request, now: int) -> NotedItems:
    """Return those whose messages pass the filter of the request."""
    if request.is_overview or not may_have_readings(corpus.view):
        return NotedItems()
    ranked = sorted(_score_notes(corpus, request, now), key=lambda each: (-each[1], -each[0].root))
    count = max(_MIN_FACTS, request.max_tokens // _TOKENS_PER_FACT)
    floor = max([FACT_WEIGHTS["floor"], *(score * FACT_WEIGHTS["share"] for _, score in ranked[:1])])
    if is_unreadable(corpus, request):
        floor, count = -math.inf, 2 * count
    floor = floor if request.min_relevance is None else request.min_relevance
    best = [item for item, score in ranked if score >= floor and not read_pin(corpus.view, item)]
    lines = read_lines(corpus.view, [item for item in best if item.kind == "Fact"], request.scope)
    described = (describe_line(corpus, line) for line in lines)
    allowed = (each for each in described if len(corpus.select(np.array([each.sentence.message.item.dense]))))
    notes = [item for item in (best if floor < 0 else best[:count]) if item.kind != "Fact"]
    return NotedItems(list(islice(allowed, count)), list(dict.fromkeys(_find_tasks(corpus, notes))))


def is_unreadable(corpus: Corpus, request: Request) -> bool:
    """Return whether the embedder lacks the language of a request, so that its cosines tell little."""
    embedder = corpus.view.embedder
    return bool(embedder and not embedder.reads_all_scripts and find_language(request.text[-_READ_CHARACTERS:]))


def _score_notes(corpus: Corpus, request: Request, now: int) -> Iterator[tuple[ItemState, float]]:
    """Yield the current facts of notes, and the notes on sentences themselves, each with its score."""
    weekdays, shares = _find_weekdays(request, now), corpus.words.word_shares
    notes, weekday_terms = list(_search_notes(corpus, weekdays)), find_terms(weekdays)
    subjects = {each.value: max(request.labels[each], request.read_probability(each)) for each in Subject if notes}
    for note, cosine in notes:
        item = note if "start" in note.properties else corpus.view.item(str(note.properties.get("external_key")))
        if item and (item is note or (item.kind, item.owner) == ("Fact", note.owner)) and item.domain != ORGANIZATION:
            labels, terms = read_model_labels(item.properties), find_terms(str(note.properties.get("text")))
            signals = {
                "words": math.sqrt(math.fsum(shares[term] for term in terms if term in shares)),
                "subject": to_signal(max((subjects.get(each, 0.0) for each in labels), default=0.0)),
                "weekday": not terms.isdisjoint(weekday_terms),
                "event": Act.EVENT in labels,
                "general request": request.labels[Ask.GENERAL],
            }
            yield item, cosine + sum(FACT_WEIGHTS[name] * value for name, value in signals.items())


def _find_tasks(corpus: Corpus, notes: Sequence[ItemState]) -> Iterator[int]:
    changes = Changes(corpus)
    for match in filter(None, (locate_note(corpus.view, note) for note in notes)):
        (message,) = corpus.messages.read_around([(match.memory, match.start)])
        for sentence in message.select((match.start, match.start + 1)):
            yield from (item.root for item, _ in changes.find_items(sentence) if item.kind == "Task")


def _find_weekdays(request: Request, now: int) -> str:
    """Return the names of the single days that a request is about: a weekly commitment matters for "tomorrow"."""
    times = find_time_expressions(request.text[-_READ_CHARACTERS:], to_zone(now, request.zone))
    spans = (each.time_span for each in times if each.time_span.end - each.time_span.start <= DAY)
    return " ".join(f"{to_zone(each.start, request.zone):%A}" for each in spans)


def _search_notes(corpus: Corpus, weekdays: str) -> Iterator[tuple[ItemState, float]]:
    """Return the notes that are nearest by meaning or by words, each with its calibrated cosine."""
    view, query, owner = corpus.view, corpus.query, corpus.view.scope.principal.id
    mask = select_notes(view, owner)
    versions, _ = view.stores.texts.query(f"{query.words} {weekdays}", frozenset([owner])).search(
        mask=mask, limit=_NOTES_PER_SEARCH
    )
    cosines = np.zeros(len(versions), np.float32)
    if query.vector is not None:
        nearest = search_notes(view, query.model, query.vector[None], owner, _NOTES_PER_SEARCH)
        versions = np.union1d(versions, np.array([note.dense for note, _ in nearest], np.int64))
        vectors = view.stores.vectors.unit_vectors(query.model, corpus.width, versions)
        cosines = corpus.calibration.convert_matches(vectors @ query.vector)
    return zip(view.items(versions), cosines.tolist(), strict=True)
