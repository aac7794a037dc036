"""Search the text index for the words of a text, with the word statistics of what the caller may see.

Tantivy scores with the statistics of the whole index, which would tell one user which words others have used. So each
term is boosted to the weight that it has among the caller's documents, and Tantivy's length factor is divided out of
each hit. Rounding then restores the exact sum of the units (`bm25`): no bit of a score depends on invisible or erased
documents, or on how the index is divided into segments.
"""

import math
from collections import Counter
from collections.abc import Mapping, Sequence, Set
from functools import cached_property
from typing import Literal, NamedTuple

import numpy as np
import orjson
from numpy.typing import NDArray
from tantivy import DocAddress, Occur, Query

from engine.projections.texts.bm25 import COUNTED_OCCURRENCES, UNITS, divide_weights, inverse_frequency, length_factors
from engine.projections.texts.documents import (
    SCHEMA,
    SHARED,
    DenseIds,
    Hits,
    Mask,
    Scores,
    Spans,
    audience_of,
    find_documents,
    occurrence_term,
    read_field,
    select_values,
)
from engine.projections.texts.granted_texts import GrantedTexts
from engine.projections.texts.snapshot import CorpusSize, TextSnapshot, add_sizes
from engine.projections.texts.terms import tokenize_query

MAX_QUERY_WORDS = 64
"""Words of a query that are used, the rarest first: enough to find documents similar to a pasted page, at a limited
cost."""
MAX_LISTED_DOCUMENTS = 1_000
"""Up to this many qualifying documents are all scored; for more, the best documents are filtered."""
RARE_WORD = 5
"""Number of documents with a word up to which it is rare; among few documents, a quarter of all."""
_EXACT_LENGTHS = 24
"""Tantivy stores a length as this plus the four highest bits of the rest."""
_NO_HITS: Hits = np.empty(0, np.int64), np.empty(0, np.float32)


class _Term(NamedTuple):
    """A term of the query, its weight in units, and how many documents of the whole index have it."""

    text: str
    units: int
    index_frequency: int


class WordQuery:
    """The words of one text in one commit of the index. Any of them may match; stop words are ignored, unless there are
    no others. `owners` are those whose private items the caller sees; None for all. It also sees the `granted` ones."""

    def __init__(
        self, snapshot: TextSnapshot, text: str, owners: Set[str] | None, granted: GrantedTexts | None = None
    ) -> None:
        self._snapshot, self._searcher = snapshot, snapshot.searcher
        self._sees_all = owners is None
        self._audiences: list[int] | None = None
        """The audiences that the caller belongs to, unless these have all documents."""
        if owners is not None:
            audiences = sorted(each for each in (SHARED, *map(audience_of, owners)) if each in snapshot.sizes)
            self._audiences = audiences if len(audiences) < len(snapshot.sizes) else None
        self._size: CorpusSize = (
            snapshot.total_size if self._audiences is None else add_sizes(map(snapshot.sizes.__getitem__, audiences))
        )
        self._occurrences = tokenize_query(text)
        frequencies = Counter({word: self._count_documents(word) for word in self._occurrences})
        self._granted, self._filtered_count = granted, self._size.documents
        """The second is the number of documents that pass `_visibility_filter`."""
        if granted:
            frequencies.update(granted.count_documents(self._searcher, self._occurrences))
            self._size = add_sizes([self._size, granted.size])
            self._filtered_count += granted.filtered_count
        self._words = sorted((frequency, word) for word, frequency in frequencies.items())
        """Each word after the number of the caller's documents that have it."""
        matching_words = [pair for pair in self._words if pair[0]][:MAX_QUERY_WORDS]
        self._weights = {word: self._weigh_word(word, frequency) for frequency, word in matching_words}
        self._unit, units = divide_weights(self._weights)
        self._terms = self._find_terms(units)

    # Statistics

    @cached_property
    def _audience_filter(self) -> Query | None:
        return None if self._audiences is None else select_values("audience", self._audiences)

    @cached_property
    def _visibility_filter(self) -> Query | None:
        """The caller's documents. With granted ones, others of their owners may pass too, which masks leave out."""
        if not self._granted or not self._audience_filter:
            return self._audience_filter
        return Query.boolean_query([(Occur.Should, self._audience_filter), (Occur.Should, self._granted.filter)])

    @property
    def word_shares(self) -> dict[str, float]:
        """The share of each term of the query in the weight of all that some document has."""
        total = max(self.full_score, sum(self._weights.values()))
        return {word: weight / total for word, weight in self._weights.items()}

    def _count_documents(self, word: str) -> int:
        """Return how many documents of the caller's audiences have the word."""
        frequency = self._searcher.doc_freq("words", word) if self._size.documents else 0
        if not frequency or (self._audiences is None and not self._snapshot.has_deleted):
            return frequency
        query = _intersect(self._audience_filter, Query.term_query(SCHEMA, "words", word, "basic"))
        count: int = self._searcher.search(query, 1, count=True).count  # type: ignore[attr-defined]
        return count

    def _find_terms(self, units_by_word: Mapping[str, Sequence[int]]) -> list[_Term]:
        """Return the terms that the index has for the words."""
        terms = []
        for word, word_units in units_by_word.items():
            for occurrence, units in zip(COUNTED_OCCURRENCES, word_units, strict=True):
                term = occurrence_term(word, occurrence)
                if not (index_frequency := self._searcher.doc_freq("words", term)):
                    break
                terms.append(_Term(term, units, index_frequency))
        return terms

    def _weigh_word(self, word: str, frequency: int) -> float:
        return self._occurrences[word] * inverse_frequency(frequency, self._size.documents)

    @property
    def full_score(self) -> float:
        """The score of a document of mean length that has every word of the text once. Rare words count most, and all
        of them the same: a word that nobody has used says no more than one that was used once."""
        if not self._size.documents:
            return 0.0
        rare_frequency = min(RARE_WORD, self._size.documents // 4)
        return sum(self._weigh_word(word, max(each, rare_frequency)) for each, word in self._words[:MAX_QUERY_WORDS])

    @cached_property
    def _index_statistics(self) -> tuple[float, float]:
        """The number of documents and their mean length by which Tantivy scores. It counts deleted ones, and estimates
        after a merge, so they are read from its explanation of a score."""
        query = Query.term_query(SCHEMA, "words", self._terms[0].text, "freq")
        ((_, address),) = self._searcher.search(query, 1, count=False).hits
        _, idf, saturation = orjson.loads(query.explain(self._searcher, address).to_json())["details"]
        return idf["details"][-1]["value"], saturation["details"][-1]["value"]

    @cached_property
    def _query(self) -> Query:
        """The query whose score is Tantivy's length factor times the units of the terms that a document has."""
        document_count, _ = self._index_statistics
        clauses = []
        for term in self._terms:
            boost = term.units / _index_weight(term.index_frequency, document_count)
            clauses.append(
                (Occur.Should, Query.boost_query(Query.term_query(SCHEMA, "words", term.text, "freq"), boost))
            )
        return Query.boolean_query(clauses)

    def _rescore(self, hits: list[tuple[float, DocAddress]], addresses: list[DocAddress]) -> Scores:
        """Return the caller's scores of these documents."""
        lengths = read_field(self._searcher, "length", addresses)
        index_scores = np.array([score for score, _ in hits])
        units = np.rint(index_scores / length_factors(_stored_lengths(lengths), self._index_statistics[1]))
        scores: Scores = (units * self._unit * length_factors(lengths, self._mean_length)).astype(np.float32)
        return scores

    @property
    def _mean_length(self) -> float:
        return self._size.words / self._size.documents

    # Searches

    def search(self, *, mask: Mask | None, limit: int) -> Hits:
        """Return the `limit` versions that match best, among those for which `mask` is true; if it is None, among all
        that the caller sees. Return fewer if fewer match. The mask must have no version that the caller can't see."""
        if not self._terms or limit < 1:
            return _NO_HITS
        assert mask is not None or not self._granted, "only a mask leaves out what was not granted"
        restriction = self._choose_restriction(mask)
        if restriction == "dense" and mask is not None:
            return _select_best(self._search_versions(np.flatnonzero(mask)), None, limit)
        if self._is_small:
            return _select_best(self._all_hits, mask, limit)
        query = _intersect(self._visibility_filter if restriction else None, self._query)
        searched_count = self._filtered_count if restriction else self._searcher.num_docs
        qualifying_count = self._size.documents if mask is None else int(np.count_nonzero(mask))
        # A little more than their share: repeating the search costs more than reading some documents in vain.
        fetch_limit = limit * searched_count * 5 // (4 * qualifying_count) + 16
        max_ratio = max(1.0, self._mean_length / self._index_statistics[1]) * (1 + 1 / UNITS)
        while True:
            hits = self._searcher.search(query, fetch_limit, count=False).hits
            dense, scores = _select_best(self._read_hits(hits), mask, limit)
            # Documents that are not fetched yet may tie with the last one, or gain by the caller's mean length.
            if len(hits) < fetch_limit or (len(dense) == limit and scores[-1] > hits[-1][0] * self._unit * max_ratio):
                return dense, scores
            fetch_limit *= 4

    def find_newest(self, terms: Set[str], limit: int) -> DenseIds:
        """Return the versions of the newest `limit` documents with any of these terms, whatever the words of the query,
        in ascending order. Some may be invisible to the caller."""
        query = _intersect(self._visibility_filter, Query.term_set_query(SCHEMA, "words", sorted(terms)))
        hits = self._searcher.search(query, limit, count=False, order_by_field="dense").hits
        return np.unique(np.array([dense for dense, _ in hits], np.int64))

    def _choose_restriction(self, mask: Mask | None) -> Literal["dense", "audience"] | None:
        """Return the field by which Tantivy restricts a search. Without one, it can skip all documents that can't be
        among the best."""
        if mask is not None and not self._is_small:
            if np.count_nonzero(mask) <= MAX_LISTED_DOCUMENTS:
                return "dense"
            if 2 * self._size.documents >= self._searcher.num_docs:
                return None
        return None if self._audiences is None else "audience"

    def describe(self, mask: Mask | None) -> str:
        """Return the query of `search` in Tantivy's syntax; empty if it needs none.

        It tells nothing about hidden documents: each word stands for its terms, and has its weight before Tantivy's own
        is divided out. The filter for the audience is shown also where few hidden documents make it unnecessary.
        """
        words = " ".join(f"words:{word}^{weight:.2f}" for word, weight in self._weights.items())
        restriction = self._choose_restriction(mask) or (None if self._sees_all else "audience")
        return f"+{restriction}:IN ${restriction}_ids +({words})" if words and restriction else words

    def scores(self, dense_ids: DenseIds) -> Scores:
        """Return how well each of these versions matches, in their order; 0 for no match."""
        if not self._terms or not len(dense_ids):
            return np.zeros(len(dense_ids), np.float32)
        hits = self._all_hits if self._is_small else self._search_versions(np.unique(dense_ids))
        return look_up_scores(hits, dense_ids)

    def passages(self, dense: int) -> tuple[Spans, Scores]:
        """Return the characters of each passage of a version (start and end) in order, and how well it matches; 0 for
        no match."""
        clauses = [
            (Occur.Must, select_values("dense", [dense])),
            *([(Occur.Should, self._query)] if self._terms else []),
        ]
        hits = find_documents(self._searcher, Query.boolean_query(clauses), MAX_LISTED_DOCUMENTS)
        addresses = [address for _, address in hits]
        spans = np.array([read_field(self._searcher, name, addresses) for name in ("start", "end")]).T
        scores = self._rescore(hits, addresses) if self._terms else np.zeros(len(hits), np.float32)
        order = np.argsort(spans[:, 0])
        return spans[order], scores[order]

    @property
    def _is_small(self) -> bool:
        return self._size.documents <= MAX_LISTED_DOCUMENTS

    @cached_property
    def _all_hits(self) -> Hits:
        query = _intersect(self._visibility_filter, self._query)
        return self._read_hits(find_documents(self._searcher, query, self._size.documents))

    def _search_versions(self, dense_ids: NDArray[np.integer]) -> Hits:
        if not len(dense_ids):
            return _NO_HITS
        query = _intersect(select_values("dense", dense_ids.tolist()), self._query)
        return self._read_hits(find_documents(self._searcher, query, len(dense_ids)))

    def _read_hits(self, hits: list[tuple[float, DocAddress]]) -> Hits:
        """Return the versions of these documents, best first, each with the score of its best passage."""
        addresses = [address for _, address in hits]
        dense, scores = read_field(self._searcher, "dense", addresses), self._rescore(hits, addresses)
        order = np.lexsort((dense, -scores))
        _, first = np.unique(dense[order], return_index=True)
        order = order if len(first) == len(order) else order[np.sort(first)]
        return dense[order], scores[order]


def look_up_scores(hits: Hits, dense_ids: DenseIds) -> Scores:
    """Return the scores of these versions among the hits; 0 for those that aren't among them."""
    hit_ids, scores = hits
    if not len(hit_ids):
        return np.zeros(len(dense_ids), np.float32)
    order = np.argsort(hit_ids)
    indexes = order[np.minimum(np.searchsorted(hit_ids, dense_ids, sorter=order), len(order) - 1)]
    return np.where(hit_ids[indexes] == dense_ids, scores[indexes], np.float32(0))


def _select_best(hits: Hits, mask: Mask | None, limit: int) -> Hits:
    """Return the first `limit` hits for which the mask is true. Versions added after it was computed are not in it."""
    dense, scores = hits
    if mask is not None:
        in_range = np.flatnonzero(dense < len(mask))
        selection = in_range[mask[dense[in_range]]]
        dense, scores = dense[selection], scores[selection]
    return dense[:limit], scores[:limit]


def _intersect(selection: Query | None, query: Query) -> Query:
    return query if selection is None else Query.boolean_query([(Occur.Must, selection), (Occur.Must, query)])


def _stored_lengths(lengths: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the lengths as Tantivy rounds them."""
    rests = np.maximum(lengths - _EXACT_LENGTHS, 0)
    dropped_bits = np.maximum(np.frexp(rests)[1] - 4, 0)
    stored: NDArray[np.int64] = lengths - rests + (rests >> dropped_bits << dropped_bits)
    return stored


def _index_weight(frequency: int, document_count: float) -> float:
    """Return Tantivy's weight of a term. It adds 1 in single precision, which changes that of a common term."""
    ratio = np.float32(document_count - frequency + 0.5) / np.float32(frequency + 0.5)
    return math.log(np.float32(1) + ratio) or 1.0
