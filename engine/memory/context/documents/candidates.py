"""Score the sentences of the sections that a search has found.

A sentence of a manual seldom repeats its subject. So it is scored with its passage and its section, and with the
sentence before it, which may be the question that it answers. The classifier knows talk, so it has no labels.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import partial

import numpy as np

from engine.database.search.ranking import MIN_BEST_RELEVANCE, MIN_RELEVANCE, Ranking
from engine.database.search.section_signals import estimate_cosines
from engine.database.search.weights import SECTION_WEIGHTS
from engine.memory.context.candidates import (
    Candidate,
    Hits,
    count_hits,
    read_sentences,
    sort_candidates,
)
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.chains import find_rises, list_targets
from engine.memory.context.documents.sentences import find_near_copies, is_lead_in, is_link_list, remove_copies
from engine.memory.context.messages import Message, Sentence, find_phrases
from engine.memory.context.passages import measure_length
from engine.memory.context.request import Request
from engine.memory.context.table_rows import complete_row, find_row
from engine.model.state import ItemState

_OVERSAMPLING = 3
"""The factor by which more hits are read, since many may be copies of each other."""


def find_section_candidates(corpus: Corpus, request: Request, ranking: Ranking) -> list[Candidate]:
    """Return the sentences of the best sections of a ranking, the best first. `corpus` has the ranking's query."""
    sentences = list(read_sentences(corpus, _find_sections(corpus, request, ranking)))
    cosines = np.zeros(len(sentences), np.float32)
    has_vector = np.zeros(len(sentences), np.bool_)
    if sentences and corpus.query.vector is not None:
        vectors = corpus.read_vectors(sentences)
        cosines = corpus.calibration.convert_matches(vectors @ corpus.query.vector)
        has_vector[:] = vectors.any(axis=1)

    words = {each: _match_words(corpus, _read_terms(each)) for each in sentences}
    meanings = estimate_cosines(cosines, has_vector, np.array([*words.values()], np.float32))
    signals = dict(_read_signals(corpus, dict(zip(sentences, meanings.tolist(), strict=True)), words))
    if not signals:
        return []

    hits = Hits(ranking, sentences)
    rows = hits.find_rows(list(signals))
    from_search = {"section": hits.scores[rows], **hits.read_signals(rows)}
    for number, own in enumerate(signals.values()):
        own.update((name, values.item(number)) for name, values in from_search.items())

    scores = {
        sentence: sum(SECTION_WEIGHTS[name] * value for name, value in own.items()) for sentence, own in signals.items()
    }
    rises = find_rises([*list_targets(corpus, ranking, signals)], scores)

    # An estimated cosine ranks a sentence, but makes none relevant.
    measured = dict(zip(sentences, np.where(has_vector, cosines, 0).tolist(), strict=True))
    relevances = hits.read_relevances(rows, np.array([measured[each] for each in signals]))
    has_match = bool(ranking.default_min_relevance < math.inf or cosines.max() >= MIN_BEST_RELEVANCE)

    candidates = []
    for (sentence, own), relevance in zip(signals.items(), relevances.tolist(), strict=True):
        own["second hop"], bridge = rises.get(sentence, (0, None))
        if request.min_relevance is None:
            is_relevant = has_match and max(relevance, own["words of its lead-in"]) >= MIN_RELEVANCE
        else:
            is_relevant = relevance >= request.min_relevance
        candidates.append(Candidate(sentence, scores[sentence] + own["second hop"], is_relevant, own, bridge=bridge))
    return sort_candidates(candidates)


def _find_sections(corpus: Corpus, request: Request, ranking: Ranking) -> list[ItemState]:
    """Return the best hits without their copies. Shared ones take no places from the others."""
    count = count_hits(request) // 2
    hits = corpus.select(ranking.dense_ids)
    is_shared = np.isin(hits, corpus.view.scope.shared.granted)

    sections = []
    for dense_ids in (hits[~is_shared], hits[is_shared]):
        sections += remove_copies(corpus, corpus.view.items(dense_ids[: count * _OVERSAMPLING].tolist()))[:count]
    return sections


def _read_terms(sentence: Sentence) -> frozenset[str]:
    """Return the terms of a sentence with those of its headings, and in a table with those of its row and header."""
    return sentence.terms.union(sentence.message.heading_terms, *(each.terms for each in complete_row(sentence)))


def _match_words(corpus: Corpus, terms: frozenset[str]) -> float:
    """Return the share of the request's words that are among these terms."""
    shares = corpus.words.all_shares
    return math.fsum(shares[term] for term in terms.intersection(shares))


def _read_signals(
    corpus: Corpus, cosines: Mapping[Sentence, float], words: Mapping[Sentence, float]
) -> Iterator[tuple[Sentence, dict[str, float]]]:
    """Yield those of the sentences that can answer something, with their signals. `words` has each one's share of the
    request's words."""
    best_cosines: defaultdict[Message, float] = defaultdict(float)
    for sentence, cosine in cosines.items():
        best_cosines[sentence.message] = max(best_cosines[sentence.message], cosine)
    sections = {each.message.item.dense: each.message for each in cosines}
    corpus.load_neighbours(list(sections))
    shares = corpus.words.all_shares
    match_words = partial(_match_words, corpus)
    phrases = find_phrases(corpus.query.words)

    section_words = {each: match_words(each.terms | each.heading_terms) for each in sections.values()}
    near_copies = find_near_copies(list(sections.values()), shares.keys())
    for sentence, cosine in cosines.items():
        section = sentence.message
        if is_link_list(sentence):
            continue
        previous = (
            section if sentence.number else sections.get(corpus.find_neighbour_id(section.item.dense, is_next=False))
        )
        before = previous.sentences[sentence.number - 1] if previous and previous.sentences else None
        signals = {"meaning": cosine, "words": words[sentence]}
        signals["meaning of its section"] = best_cosines[section]
        signals["words of its section"] = section_words[section]
        signals["meaning before it"] = cosines.get(before, cosine) if before else cosine
        signals["words of its lead-in"] = match_words(before.terms) if before and is_lead_in(before) else 0
        signals["phrases"] = math.fsum(shares.get(term, 0) for pair in phrases & sentence.phrases for term in pair) / 2
        signals["heading"] = len(section.last_heading_terms & shares.keys()) / max(len(section.last_heading_terms), 1)
        signals["own words"] = match_words(sentence.terms)
        signals["row"] = bool(find_row(sentence))
        signals["code"] = not sentence.is_prose and not signals["row"]
        signals["near copy"] = section in near_copies
        signals["question"] = sentence.is_question
        signals["length"] = measure_length(len(sentence.visible_text))
        signals["bias"] = 1
        yield sentence, signals
