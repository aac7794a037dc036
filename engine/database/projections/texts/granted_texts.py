"""The documents of the text index that grants let a caller read. They count for its word statistics like its own."""

from collections.abc import Iterable
from dataclasses import dataclass, field

import numpy as np
from tantivy import Query, Searcher

from engine.database.projections.columns.shared_access import SharedAccess, isin_sorted
from engine.database.projections.texts.documents import DenseIds, audience_of, read_field, select_values
from engine.database.projections.texts.selection import TERMS_PER_SEARCH, Selection
from engine.database.projections.texts.statistics import CorpusSize, TextSnapshot, TextTraits, add_sizes

_DOCUMENTS_PER_VALUE = 20
"""Each value in a filter costs as much as this many documents that pass it, of which few have a word of the query."""
_MIN_CACHED_FREQUENCY = 100
"""Documents of the index that have a word, from which its count is kept. Counting a rarer one costs little."""


@dataclass(frozen=True, slots=True)
class GrantedTexts:
    """`filter` passes the documents of these versions, and may pass others: `filtered_count` in all."""

    dense_ids: DenseIds
    size: CorpusSize
    filter: Query
    filtered_count: int
    _counts: dict[str, int] = field(default_factory=dict)

    def count_documents(self, searcher: Searcher, words: Iterable[str]) -> dict[str, int]:
        """Return how many of the documents have each word. One search counts many words."""
        frequencies = {word: searcher.doc_freq("words", word) for word in words}
        uncounted = [(word, each) for word, each in frequencies.items() if each and word not in self._counts]
        counts: dict[str, int] = {}
        for start in range(0, len(uncounted), TERMS_PER_SEARCH):
            terms = uncounted[start : start + TERMS_PER_SEARCH]
            addresses, has_term = Selection(self.filter, self.filtered_count).find_terms(searcher, terms)
            is_granted = isin_sorted(read_field(searcher, "dense", addresses), self.dense_ids)
            counts.update(zip(dict(terms), has_term[is_granted].sum(axis=0).tolist(), strict=True))
        self._counts.update((word, each) for word, each in counts.items() if frequencies[word] >= _MIN_CACHED_FREQUENCY)
        return {word: counts.get(word) or self._counts.get(word, 0) for word in frequencies}


def find_granted_texts(
    snapshot: TextSnapshot, traits: TextTraits, shared: SharedAccess, earlier: GrantedTexts | None
) -> GrantedTexts | None:
    """Return the granted documents that the index has: `earlier` if they are the same, and None if there are none."""
    passage_counts = traits.passage_counts(shared.granted)
    dense_ids = shared.granted[passage_counts > 0]
    if earlier and np.array_equal(earlier.dense_ids, dense_ids):
        return earlier
    size = CorpusSize(int(passage_counts.sum()), int(traits.word_counts(dense_ids).sum()))
    # A rule may open the nodes of all users, and a filter of their names costs more than it saves.
    if len(dense_ids) and _DOCUMENTS_PER_VALUE * len(shared.node_owners) > snapshot.searcher.num_docs:
        return GrantedTexts(dense_ids, size, Query.all_query(), snapshot.searcher.num_docs)

    audiences = [audience for audience in map(audience_of, shared.all_owners) if audience in snapshot.sizes]
    if not audiences or not len(dense_ids):
        return None
    owners_count = add_sizes(map(snapshot.sizes.__getitem__, audiences)).documents
    if owners_count <= _DOCUMENTS_PER_VALUE * (len(dense_ids) - len(audiences)):
        return GrantedTexts(dense_ids, size, select_values("audience", audiences), owners_count)
    return GrantedTexts(dense_ids, size, select_values("dense", dense_ids.tolist()), size.documents)
