"""Full-text search in single properties, such as a title, a description or an alias.

The text index covers the text property of each kind, which most searches use. For other properties, the words and their
frequencies are kept in memory: they are read from the index of the journal when a property is first searched, and
extended as versions are added. Scores are those of the text index, over the versions that the principal
sees.
"""

import threading
from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from operator import attrgetter

import numpy as np
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.version_columns import Mask
from engine.database.projections.columns.visibility import Scope
from engine.database.projections.texts.bm25 import (
    COUNTED_OCCURRENCES,
    divide_weights,
    inverse_frequency,
    length_factors,
)
from engine.database.projections.texts.documents import DenseIds, Scores
from engine.database.projections.texts.terms import tokenize, tokenize_query
from engine.limits import Limits
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal

VERSIONS_PER_READ = 2_000
"""Versions read at once, between two checks of the deadline."""


@dataclass(slots=True)
class _Postings:
    """The inverted index of one property of one kind: dense id and length of each version that has words, and for each
    word which of these versions contain it, and how often. Complete up to the version `last_dense`."""

    last_dense: int = 0
    word_count: int = 0
    dense_ids: array[int] = field(default_factory=lambda: array("q"))
    lengths: array[int] = field(default_factory=lambda: array("q"))
    by_word: dict[str, tuple[array[int], array[int]]] = field(default_factory=dict)

    def add(self, dense: int, words: Sequence[str]) -> None:
        for word, count in Counter(words).items():
            indexes, counts = self.by_word.setdefault(word, (array("q"), array("q")))
            indexes.append(len(self.dense_ids))
            counts.append(count)
        self.dense_ids.append(dense)
        self.lengths.append(len(words))
        self.word_count += len(words)


type KindProperty = tuple[str, str]
"""A kind, and the name of one of its properties."""
type DeadlineCheck = Callable[[], None]
"""Called between two steps. Raises an exception to end the read."""


class PropertyTextIndex:
    """The words of those properties of a tenant that have been searched. Thread-safe."""

    def __init__(self, limits: Limits) -> None:
        self._cache: LRUCache[KindProperty, _Postings] = LRUCache(limits.named_words, attrgetter("word_count"))
        self._removal_count = 0
        self._lock = threading.Lock()

    def scores(
        self,
        text: str,
        properties: Sequence[KindProperty],
        scope: Scope,
        index: ItemIndex,
        check_deadline: DeadlineCheck,
    ) -> tuple[DenseIds, Scores, float]:
        """Return dense id and score of every visible version that has a word of the text in one of these properties, by
        dense id. The score is the sum over the properties. Also return the score of a version that has every word once
        in one property of mean length. Raise `RefusedError` if a property has too many words."""
        with self._lock:
            totals: dict[int, float] = {}
            full_score = 0.0
            for name in sorted({name for _, name in properties}):
                of_name = sorted(each for each in properties if each[1] == name)
                postings = [self._load_postings(each, scope, index, check_deadline) for each in of_name]
                scores, property_full_score = _bm25_scores(text, postings, scope.visible_mask)
                for dense, score in scores:
                    totals[dense] = totals.get(dense, 0.0) + score
                full_score = max(full_score, property_full_score)
        dense_ids = np.array(sorted(totals), np.int64)
        return dense_ids, np.array([totals[dense] for dense in dense_ids.tolist()], np.float32), full_score

    def _load_postings(
        self, kind_property: KindProperty, scope: Scope, index: ItemIndex, check_deadline: DeadlineCheck
    ) -> _Postings:
        """Return the postings of that property for all versions in the scope."""
        columns = scope.columns
        if (removal_count := columns.count_removals()) != self._removal_count:
            # Erased words must not stay in memory. Erasures are rare, and reading again is fast.
            self._cache.clear()
            self._removal_count = removal_count
        postings = self._cache.setdefault(kind_property, _Postings())
        kind, name = kind_property
        first = postings.last_dense + 1
        versions = np.flatnonzero(columns.column("kind")[first : scope.count] == columns.codes.get(kind, -1)) + first
        for start in range(0, len(versions), VERSIONS_PER_READ):
            check_deadline()
            chunk = versions[start : start + VERSIONS_PER_READ].tolist()
            remaining = [dense for dense in chunk if dense not in columns.erased_dense_ids]
            items = index.items(remaining)
            for dense in remaining:
                if text := _text_of(items[dense].properties, name):
                    postings.add(dense, tokenize(text))
            postings.last_dense = chunk[-1]
            try:
                self._cache[kind_property] = postings  # Again, by its new size.
            except ValueError:
                del self._cache[kind_property]
                message = f"`{name}` has more than {self._cache.maxsize:,} words (`named_words`)"
                hint = "search the text of the kind, or raise `limits.named_words`"
                raise RefusedError(Refusal(Reason.LIMIT, (Problem("Q404", message, "", hint),))) from None
        postings.last_dense = max(postings.last_dense, scope.count - 1)
        return postings


def _text_of(properties: Mapping[str, object], name: str) -> str:
    value = properties.get(name)
    if isinstance(value, list):
        return "\n".join(text for text in value if isinstance(text, str))
    return value if isinstance(value, str) else ""


def _bm25_scores(
    text: str, postings_of_kinds: Iterable[_Postings], visible_mask: Mask
) -> tuple[list[tuple[int, float]], float]:
    """Return the BM25 scores of each word over the visible versions of all these postings, and the score of a version
    of mean length that has every word once."""
    word_scores: list[tuple[int, float]] = []
    full_score = 0.0
    parts = []
    count, length = 0, 0
    for postings in postings_of_kinds:
        dense_ids, lengths = np.array(postings.dense_ids, np.int64), np.array(postings.lengths, np.int64)
        is_visible = (dense_ids < len(visible_mask)) & visible_mask[np.minimum(dense_ids, len(visible_mask) - 1)]
        parts.append((postings, dense_ids, lengths, is_visible))
        count += int(is_visible.sum())
        length += int(lengths[is_visible].sum())
    if not count:
        return word_scores, full_score
    weights, matches_by_word = {}, {}
    for word, occurrences in tokenize_query(text).items():
        matches = []
        for postings, dense_ids, lengths, is_visible in parts:
            if word in postings.by_word:
                indexes, counts = (np.array(numbers, np.int64) for numbers in postings.by_word[word])
                visible_entries = is_visible[indexes]
                indexes, counts = indexes[visible_entries], counts[visible_entries]
                matches.append((dense_ids[indexes], counts, lengths[indexes]))
        document_frequency = sum(len(dense_ids) for dense_ids, _, _ in matches)
        weight = occurrences * inverse_frequency(document_frequency, count)
        full_score += weight
        if document_frequency:
            weights[word], matches_by_word[word] = weight, matches
    unit, units_by_word = divide_weights(weights)
    for word, matches in matches_by_word.items():
        for dense_ids, counts, lengths in matches:
            units = (counts[:, None] >= np.array(COUNTED_OCCURRENCES)) @ np.array(units_by_word[word])
            scores = units * unit * length_factors(lengths, length / count)
            word_scores += zip(dense_ids.tolist(), scores.tolist(), strict=True)
    return word_scores, full_score
