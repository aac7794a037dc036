"""Score the sentences of the sections that a search has found.

A sentence of a manual seldom repeats its subject. So it is scored with its passage and its section, and with the
sentence before it, which may be the question that it answers. The classifier knows talk, so it has no labels.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping

import numpy as np

from engine.database.search.ranking import MIN_BEST_RELEVANCE, MIN_RELEVANCE, Ranking
from engine.database.search.weights import SECTION_WEIGHTS
from engine.memory.context.candidates import (
    Candidate,
    Hits,
    count_hits,
    measure_length,
    read_sentences,
    sort_candidates,
)
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.chains import find_rises, list_targets
from engine.memory.context.documents.sentences import is_lead_in, is_link_list, remove_copies
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.request import Request
from engine.model.state import ItemState

_OVERSAMPLING = 3
"""The factor by which more hits are read, since many may be copies of each other."""


def find_section_candidates(corpus: Corpus, request: Request, ranking: Ranking) -> list[Candidate]:
    """Return the sentences of the best sections of a ranking, the best first. `corpus` has the ranking's query."""
    sentences = list(read_sentences(corpus, _find_sections(corpus, request, ranking)))
    cosines = np.zeros(len(sentences), np.float32)
    if sentences and corpus.query.vector is not None:
        cosines = corpus.calibration.convert_matches(corpus.read_vectors(sentences) @ corpus.query.vector)

    signals = dict(_read_signals(corpus, dict(zip(sentences, cosines.tolist(), strict=True))))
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
    relevances = hits.read_relevances(rows, np.array([own["meaning"] for own in signals.values()]))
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


def _read_signals(corpus: Corpus, cosines: Mapping[Sentence, float]) -> Iterator[tuple[Sentence, dict[str, float]]]:
    """Yield those of the sentences that can answer something, with their signals."""
    best_cosines: defaultdict[Message, float] = defaultdict(float)
    for sentence, cosine in cosines.items():
        best_cosines[sentence.message] = max(best_cosines[sentence.message], cosine)
    sections = {each.message.item.dense: each.message for each in cosines}
    corpus.load_neighbours(list(sections))
    shares = corpus.words.word_shares

    def match_words(terms: frozenset[str]) -> float:
        return sum(shares[term] for term in sorted(terms.intersection(shares)))

    section_words = {each: match_words(each.terms | each.heading_terms) for each in sections.values()}
    for sentence, cosine in cosines.items():
        section = sentence.message
        if is_link_list(sentence):
            continue
        previous = (
            section if sentence.number else sections.get(corpus.find_neighbour_id(section.item.dense, is_next=False))
        )
        before = previous.sentences[sentence.number - 1] if previous and previous.sentences else None
        signals = {"meaning": cosine, "words": match_words(sentence.terms | section.heading_terms)}
        signals["meaning of its section"] = best_cosines[section]
        signals["words of its section"] = section_words[section]
        signals["meaning before it"] = cosines.get(before, cosine) if before else cosine
        signals["words of its lead-in"] = match_words(before.terms) if before and is_lead_in(before) else 0
        signals["question"] = sentence.is_question
        signals["length"] = measure_length(sentence)
        signals["bias"] = 1
        yield sentence, signals
