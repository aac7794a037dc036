"""Rank the facts of a language model for a request, by the meaning and words of their notes and by their subjects.

A note has the fact's text, and in English what it matters for, so a request needn't be in the language of the message.
"""

import math
from collections.abc import Iterator, Mapping
from itertools import islice

import numpy as np

from engine.context.corpus import Corpus
from engine.context.messages import find_terms
from engine.context.model_notes import may_have_readings, search_notes, select_notes
from engine.context.profile_facts import ProfileStatement, describe_line
from engine.context.request import Request
from engine.model.state import ItemState
from engine.model.time_zones import to_zone
from engine.profiles.profile import read_lines
from engine.profiles.sections import read_model_labels
from engine.read.profile_items import read_pin
from engine.search.weights import FACT_WEIGHTS
from engine.text.labels.labels import Act, Ask, Subject, to_signal
from engine.text.languages.detection import find_language
from engine.text.time_expressions import DAY, find_time_expressions

_NOTES_PER_SEARCH, _TOKENS_PER_FACT, _MIN_FACTS = 48, 100, 8
_DATED_CHARACTERS = 500


def find_matching_facts(corpus: Corpus, request: Request, now: int) -> list[ProfileStatement]:
    """Return the user's facts that the request may need, the best first. Their messages must pass its filter."""
    view = corpus.view
    if request.is_overview or not may_have_readings(view):
        return []
    weekdays, facts, scores = _find_weekdays(request, now), {}, {}
    for note, cosine in _search_notes(corpus, weekdays):
        fact = view.item(str(note.properties.get("external_key")))
        if fact and fact.kind == "Fact" and fact.owner == note.owner:
            signals = _read_signals(corpus, request, fact, find_terms(str(note.properties.get("text"))), weekdays)
            scores[fact.root] = cosine + sum(FACT_WEIGHTS[name] * value for name, value in signals.items())
            facts[fact.root] = fact
    count = max(_MIN_FACTS, request.max_tokens // _TOKENS_PER_FACT)
    floor = max(FACT_WEIGHTS["floor"], max(scores.values(), default=0) - FACT_WEIGHTS["range"])
    if view.embedder and not view.embedder.reads_all_scripts and find_language(request.text[-_DATED_CHARACTERS:]):
        floor, count = 0, 2 * count  # Its cosines tell little more than the language.
    floor = floor if request.min_relevance is None else request.min_relevance
    best = sorted((root for root in scores if scores[root] >= floor), key=lambda root: (-scores[root], -root))
    lines = read_lines(view, [facts[root] for root in best if not read_pin(view, facts[root])], request.scope)
    described = (describe_line(corpus, line) for line in lines)
    allowed = (each for each in described if len(corpus.select(np.array([each.sentence.message.item.dense]))))
    return list(islice(allowed, count))


def _find_weekdays(request: Request, now: int) -> str:
    """Return the names of the single days that a request is about: a weekly commitment matters for "tomorrow"."""
    times = find_time_expressions(request.text[-_DATED_CHARACTERS:], to_zone(now, request.zone))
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


def _read_signals(
    corpus: Corpus, request: Request, fact: ItemState, terms: frozenset[str], weekdays: str
) -> Mapping[str, float]:
    labels, shares = read_model_labels(fact.properties), corpus.words.word_shares
    return {
        "words": math.sqrt(math.fsum(shares[term] for term in terms if term in shares)),
        "subject": to_signal(max((request.labels[each] for each in Subject if each in labels), default=0.0)),
        "weekday": not terms.isdisjoint(find_terms(weekdays)),
        "event": Act.EVENT in labels,
        "general request": request.labels[Ask.GENERAL],
    }
