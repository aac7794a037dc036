"""Search the text index for the words of a text, with the word statistics of what the caller may see.

Tantivy scores with the statistics of the whole index, which would tell one user which words others have used. So each
term is boosted to the weight that it has among the caller's documents, and Tantivy's length factor is divided out of
each hit. Rounding then restores the exact sum of the units (`bm25`): no bit of a score depends on invisible or erased
documents, or on how the index is divided into segments.

Among few documents, one search tells which terms each of them has. Statistics and scores both follow from that.
"""

import math
from collections import Counter
from collections.abc import Mapping, Sequence, Set
from functools import cached_property
from itertools import pairwise
from typing import NamedTuple

import numpy as np
import orjson
from numpy.typing import NDArray
from tantivy import DocAddress, Occur, Query

from engine.database.projections.texts.bm25 import (
    COUNTED_OCCURRENCES,
    UNITS,
    divide_weights,
    inverse_frequency,
    length_factors,
)
from engine.database.projections.texts.documents import (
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
from engine.database.projections.texts.granted_texts import GrantedTexts
from engine.database.projections.texts.selection import (
    SKIP_COST,
    TERMS_PER_SEARCH,
    Clause,
    Selection,
    intersect,
    select_term,
    unite,
)
from engine.database.projections.texts.statistics import CorpusSize, TextSnapshot, add_sizes
from engine.database.projections.texts.terms import tokenize_query

MAX_QUERY_WORDS = 64
"""Words of a query that are used, the rarest first: enough to find documents similar to a pasted page, at a limited
cost."""
MAX_LISTED_DOCUMENTS = 1_000
"""Up to this many qualifying documents are all scored; for more, the best documents are filtered."""
RARE_WORD = 5
"""Number of documents with a word up to which it is rare; among few documents, a quarter of all."""
_HIT_COST = 200
"""Reading a hit costs as much as matching this many documents of a term."""
_MASK_ROWS_PER_DOCUMENT = 100
"""A mask is scanned only if it has at most this many rows for each of the caller's documents."""
_EXACT_LENGTHS = 24
"""Tantivy stores a length as this plus the four highest bits of the rest."""
_NO_HITS: Hits = np.empty(0, np.int64), np.empty(0, np.float32)


class _Term(NamedTuple):
    """A term of the query, its weight in units, and how many documents of the whole index have it."""

    text: str
    units: int
    index_frequency: int
    word: str


class _TermTable(NamedTuple):
    """The caller's documents with any term of the query. `has_term` has a row for each, and a column for each term."""

    terms: list[str]
    addresses: list[DocAddress]
    has_term: NDArray[np.int64]


class WordQuery:
    """The words of one text in one commit of the index. Any of them may match; stop words are ignored, unless there are
    no others. `owners` are those whose private items the caller sees; None for all. It also sees the `granted` ones.
    `further_terms` are searched for too, each counting as so many occurrences in the text."""

    def __init__(
        self,
        snapshot: TextSnapshot,
        text: str,
        owners: Set[str] | None,
        granted: GrantedTexts | None = None,
        further_terms: Mapping[str, float] | None = None,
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
        self._occurrences: dict[str, float] = dict(tokenize_query(text))
        for term, weight in (further_terms or {}).items():
            self._occurrences[term] = self._occurrences.get(term, 0) + weight
        self._granted, self._filtered_count = granted, self._size.documents
        """The second is the number of documents that pass `_visibility_filter`."""
        self._index_terms: dict[str, list[tuple[str, int]]] = {}
        self._table = self._read_table()
        frequencies = self._count_words()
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
    def _counting_filters(self) -> list[Query | None]:
        """The parts of `_audience_filter`. Tantivy reads all documents of a set of values, for each word anew, so a
        catalog of the organization stands alone."""
        others = [audience for audience in self._audiences or () if audience != SHARED]
        if not others or others == self._audiences:
            return [self._audience_filter]
        return [select_values("audience", [SHARED]), select_values("audience", others)]

    @cached_property
    def _visibility_filter(self) -> Query | None:
        """The caller's documents. With granted ones, others of their owners may pass too, which masks leave out."""
        if not self._granted or not self._audience_filter:
            return self._audience_filter
        return Query.boolean_query([(Occur.Should, self._audience_filter), (Occur.Should, self._granted.filter)])

    @property
    def _visible(self) -> Selection:
        return Selection(
            self._visibility_filter or Query.const_score_query(Query.all_query(), 0.0), self._filtered_count
        )

    @property
    def word_weights(self) -> Mapping[str, float]:
        """The weight in BM25 of each term of the query that some document has."""
        return self._weights

    @cached_property
    def word_shares(self) -> dict[str, float]:
        """The share of each term of the query in the weight of all that some document has."""
        total = max(self.full_score, sum(self._weights.values()))
        return {word: weight / total for word, weight in self._weights.items()}

    @cached_property
    def all_shares(self) -> dict[str, float]:
        """Likewise, with the terms that no document has, since the name of a folder may. They share the rest evenly."""
        missing = [word for frequency, word in self._words if not frequency]
        rest = max(1 - math.fsum(self.word_shares.values()), 0)
        return self.word_shares | {word: rest / len(missing) for word in missing}

    @property
    def familiarity(self) -> float:
        """How usual the words are in the caller's documents: 0 if none has any of them, and 1 if all have all."""
        logarithms = [math.log1p(frequency) for frequency, _ in self._words]
        return math.fsum(logarithms) / (len(logarithms) * math.log1p(self._size.documents) or 1)

    def _look_up(self, word: str) -> list[tuple[str, int]]:
        """Return the terms that the index has for the occurrences of a word, each with its number of documents."""
        if (terms := self._index_terms.get(word)) is None:
            terms = self._index_terms[word] = []
            for occurrence in COUNTED_OCCURRENCES:
                term = occurrence_term(word, occurrence)
                if not (frequency := self._searcher.doc_freq("words", term)):
                    break
                terms.append((term, frequency))
        return terms

    def _read_table(self) -> _TermTable | None:
        """Return the terms of each of the caller's documents, if one search can tell them."""
        if self._granted or not self._is_small or len(self._occurrences) > TERMS_PER_SEARCH:
            return None
        terms = [term for word in self._occurrences for term in self._look_up(word)]
        if len(terms) > TERMS_PER_SEARCH:
            return None
        return _TermTable([term for term, _ in terms], *self._visible.find_terms(self._searcher, terms))

    def _count_words(self) -> Counter[str]:
        if self._table is None:
            return Counter({word: self._count_documents(word) for word in self._occurrences})
        counts = dict(zip(self._table.terms, self._table.has_term.sum(axis=0).tolist(), strict=True))
        return Counter({word: counts.get(word, 0) for word in self._occurrences})

    def _count_documents(self, word: str) -> int:
        """Return how many documents of the caller's audiences have the word."""
        frequency = self._searcher.doc_freq("words", word) if self._size.documents else 0
        if not frequency or (self._audiences is None and not self._snapshot.has_deleted):
            return frequency
        query = unite(intersect(selection, select_term(word)) for selection in self._counting_filters)
        count: int = self._searcher.search(query, 1, count=True).count  # type: ignore[attr-defined]
        return count

    def _find_terms(self, units_by_word: Mapping[str, Sequence[int]]) -> list[_Term]:
        """Return the terms that the index has for the words."""
        return [
            _Term(term, units, index_frequency, word)
            for word, word_units in units_by_word.items()
            for (term, index_frequency), units in zip(self._look_up(word), word_units, strict=False)
        ]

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
        ((_, address),) = self._searcher.search(intersect(self._visibility_filter, query), 1, count=False).hits
        _, idf, saturation = orjson.loads(query.explain(self._searcher, address).to_json())["details"]
        return idf["details"][-1]["value"], saturation["details"][-1]["value"]

    @cached_property
    def _clauses(self) -> list[Clause]:
        """A clause for each term. Its score is Tantivy's length factor times the units of the term."""
        document_count, _ = self._index_statistics
        clauses = []
        for term in self._terms:
            boost = term.units / _index_weight(term.index_frequency, document_count)
            query = Query.boost_query(Query.term_query(SCHEMA, "words", term.text, "freq"), boost)
            clauses.append(Clause(query, term.index_frequency))
        return clauses

    def _rescore(self, hits: list[tuple[float, DocAddress]], addresses: list[DocAddress]) -> Scores:
        """Return the caller's scores of these documents."""
        lengths = read_field(self._searcher, "length", addresses)
        index_scores = np.array([score for score, _ in hits])
        units = np.rint(index_scores / length_factors(_stored_lengths(lengths), self._index_statistics[1]))
        return self._score(units, lengths)

    def _score(self, units: NDArray[np.number], lengths: NDArray[np.int64]) -> Scores:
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
        if self._is_small:
            return _select_best(self._all_hits, mask, limit)
        qualifying_count = self._size.documents
        if mask is not None and len(mask) > _MASK_ROWS_PER_DOCUMENT * self._size.documents:
            qualifying_count //= 2  # Most masks select memories, and not their events.
        elif mask is not None and (qualifying_count := int(np.count_nonzero(mask))) <= MAX_LISTED_DOCUMENTS:
            return _select_best(self._search_versions(np.flatnonzero(mask)), None, limit)
        is_restricted = self._audiences is not None and (mask is None or not self._sees_most)
        searched_count = self._filtered_count if is_restricted else self._searcher.num_docs
        # A little more than their share: repeating the search costs more than reading some documents in vain.
        fetch_limit = limit * searched_count * 5 // (4 * qualifying_count) + 16

        # Beside a large handbook, scoring all of a user's messages costs less than fetching until there are enough.
        if mask is not None and qualifying_count < fetch_limit and np.count_nonzero(mask) < fetch_limit:
            return _select_best(self._search_versions(np.flatnonzero(mask)), None, limit)
        if is_restricted:
            return self._fetch_best(self._visible.match_any(self._clauses), searched_count, mask, limit, fetch_limit)
        return self._search_by_rare_words(mask, limit, fetch_limit)

    def _search_by_rare_words(self, mask: Mask | None, limit: int, fetch_limit: int) -> Hits:
        """Search the documents with the rarest words, and others only if their words could suffice to be among the best
        (MaxScore, by Turtle and Flood). Called from Python, Tantivy scores every document that has any word."""
        terms, clauses = self._terms, self._clauses
        hits, full_cost, document_count = _NO_HITS, sum(each.frequency for each in clauses), 0
        starts = [index for index, term in enumerate(terms) if term.text == term.word]
        for start, end in pairwise(starts):
            document_count += terms[start].index_frequency
            if 2 * sum(min(each.frequency, SKIP_COST * document_count) for each in clauses) > full_cost:
                break
            if document_count < fetch_limit:
                continue
            bound = self._bound_score(terms[end:])
            # Before there are hits, the last one is expected to have little more than the last of the rare words.
            if bound < (hits[1][-1] if len(hits[0]) == limit else 2 * self._weights[terms[start].word]):
                rare = Selection(unite(each.query for each in clauses[:end]), document_count)
                hits = self._fetch_best(rare.add_scores(clauses[end:]), document_count, mask, limit, fetch_limit)
                if len(hits[0]) == limit and hits[1][-1] > bound:
                    return hits
        return self._fetch_best(unite(each.query for each in clauses), full_cost, mask, limit, fetch_limit)

    def _bound_score(self, terms: Sequence[_Term]) -> float:
        """Return the highest score of a document with only these terms. Each of them adds to its length."""
        units = np.cumsum(sorted((term.units for term in terms), reverse=True), dtype=np.float64)
        return float(self._score(units, np.arange(1, len(terms) + 1)).max())

    def _fetch_best(self, query: Query, cost: int, mask: Mask | None, limit: int, fetch_limit: int) -> Hits:
        """Return the best versions of a query for which Tantivy visits `cost` documents."""
        max_ratio = max(1.0, self._mean_length / self._index_statistics[1]) * (1 + 1 / UNITS)
        while True:
            hits = self._searcher.search(query, fetch_limit, count=False).hits
            dense, scores = _select_best(self._read_hits(hits), mask, limit)
            if len(hits) < fetch_limit or not hits[-1][0]:
                return dense, scores
            # Documents that are not fetched yet may tie with the last one, or gain by the caller's mean length.
            if len(dense) == limit and scores[-1] > hits[-1][0] * self._unit * max_ratio:
                return dense, scores
            # A repetition spends at least as much on hits as on matching, so five of them fetch every document.
            fetch_limit = max(4 * fetch_limit, cost // _HIT_COST)

    def describe(self, mask: Mask | None) -> str:
        """Return the query of `search` in Tantivy's syntax; empty if it needs none.

        It tells nothing about hidden documents: each word stands for its terms, and has its weight before Tantivy's own
        is divided out. A filter is shown also where the number of hidden documents makes another one cheaper.
        """
        words = " ".join(f"words:{word}^{weight:.2f}" for word, weight in self._weights.items())
        is_listed = mask is not None and not self._is_small and np.count_nonzero(mask) <= MAX_LISTED_DOCUMENTS
        restriction = "dense" if is_listed else None if self._sees_all else "audience"
        return f"+{restriction}:IN ${restriction}_ids +({words})" if words and restriction else words

    def scores(self, dense_ids: DenseIds) -> Scores:
        """Return how well each of these versions matches, in their order; 0 for no match."""
        if not self._terms or not len(dense_ids):
            return np.zeros(len(dense_ids), np.float32)
        hits = self._all_hits if self._is_small else self._search_versions(np.unique(dense_ids))
        return look_up_scores(hits, dense_ids)

    def find_words(self, dense_ids: DenseIds) -> Mask:
        """Return which words each version has, as an array of shape (versions, words of `word_shares`)."""
        versions, indexes = np.unique(dense_ids, return_inverse=True)
        words = [(word, self._searcher.doc_freq("words", word)) for word in self._weights]
        has_word = np.zeros((len(versions), len(words)), np.bool_)
        selection = Selection(select_values("dense", versions.tolist()), len(versions))
        for start in range(0, len(words) if len(versions) else 0, TERMS_PER_SEARCH):
            addresses, has_term = selection.find_terms(self._searcher, words[start : start + TERMS_PER_SEARCH])
            passages, terms = has_term.nonzero()
            rows = np.searchsorted(versions, read_field(self._searcher, "dense", addresses))
            has_word[rows[passages], start + terms] = True
        return has_word[indexes]

    def passages(self, dense_ids: Sequence[int]) -> list[tuple[Spans, Scores]]:
        """Return for each version the characters of its passages (start and end) in order, and how well each matches;
        0 for no match."""
        selection = Selection(select_values("dense", dense_ids), len(dense_ids))
        query = selection.add_scores(self._clauses if self._terms else [])
        hits = find_documents(self._searcher, query, MAX_LISTED_DOCUMENTS)
        addresses = [address for _, address in hits]
        versions, starts, ends = (read_field(self._searcher, name, addresses) for name in ("dense", "start", "end"))
        scores = self._rescore(hits, addresses) if self._terms else np.zeros(len(hits), np.float32)

        order = np.argsort(starts)
        spans = np.column_stack([starts, ends])
        rows_by_version = (order[versions[order] == dense] for dense in dense_ids)
        return [(spans[rows], scores[rows]) for rows in rows_by_version]

    @property
    def _is_small(self) -> bool:
        return self._size.documents <= MAX_LISTED_DOCUMENTS

    @property
    def _sees_most(self) -> bool:
        return 2 * self._size.documents >= self._searcher.num_docs

    @cached_property
    def _all_hits(self) -> Hits:
        if self._table is None:
            return self._search_selection(self._visible)
        terms, addresses, has_term = self._table
        units_by_term = {term.text: term.units for term in self._terms}
        units = has_term @ np.array([units_by_term.get(term, 0) for term in terms], np.int64)
        return self._rank(addresses, self._score(units, read_field(self._searcher, "length", addresses)))

    def _search_versions(self, dense_ids: NDArray[np.integer]) -> Hits:
        if not len(dense_ids):
            return _NO_HITS
        return self._search_selection(Selection(select_values("dense", dense_ids.tolist()), len(dense_ids)))

    def _search_selection(self, selection: Selection) -> Hits:
        return self._read_hits(find_documents(self._searcher, selection.match_any(self._clauses), selection.size))

    def _read_hits(self, hits: list[tuple[float, DocAddress]]) -> Hits:
        matches = [hit for hit in hits if hit[0]]
        addresses = [address for _, address in matches]
        return self._rank(addresses, self._rescore(matches, addresses))

    def _rank(self, addresses: list[DocAddress], scores: Scores) -> Hits:
        """Return the versions of these documents, best first, each with the score of its best passage."""
        dense = read_field(self._searcher, "dense", addresses)
        order = np.lexsort((dense, -scores))
        if len(set(dense.tolist())) < len(dense):
            order = order[np.sort(np.unique(dense[order], return_index=True)[1])]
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
        is_selected = mask[dense[in_range]]
        selection = in_range[is_selected]
        dense, scores = dense[selection], scores[selection]
    return dense[:limit], scores[:limit]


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
