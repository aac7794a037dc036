"""What the people of one owner have said, sentence by sentence, with labels and vectors.

The labels that rank are computed when a message is read. To bound that work, a history has
the newest memories, and of older ones those that the stores find for the labels and subjects that a context needs.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache, cached_property
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import concatenate_ranges
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.projections.vectors.projection import SENTENCES
from engine.database.projections.vectors.sentence_vectors import SentenceVectors
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence
from engine.memory.context.sentence_table import hash_term, read_table
from engine.runtime.refusals import unwrap
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import COLUMNS, SUBJECT_COLUMNS, Act, Label, Labels, Probabilities, Subject

NEWEST_MEMORIES, _NEWEST_SENTENCES = 2_000, 4_000
_NEWEST_STEP = 400
_OLDER_MEMORIES = 150
"""Older memories that each store returns for a label."""
_LABEL_WORDS = 40
_NO_HITS: Numbers = np.empty(0, np.int64)


class Histories:
    """The histories of one context. Older memories are searched for each of `labels`, and taken from the
    search's `hits`."""

    def __init__(self, corpus: Corpus, labels: Sequence[Label] = (), hits: Numbers = _NO_HITS) -> None:
        self.corpus = corpus
        self._labels = labels
        self._hits = hits
        self._histories: dict[str, History] = {}

    def read(self, owner: str) -> History:
        if owner not in self._histories:
            corpus = self.corpus
            dense_ids = corpus.select_memories(corpus.view.scope.list_versions(corpus.keep), owner)
            newest = self._select_newest(owner, dense_ids)
            if len(newest) < len(dense_ids):
                older = np.zeros(len(corpus.keep), np.bool_)
                older[dense_ids[: -len(newest)]] = True
                found = (each for label in self._labels for each in self._search(label, older))
                hits = corpus.select_memories(self._hits, owner)
                dense_ids = np.unique(np.concatenate([newest, hits, *found]))
            self._histories[owner] = History(corpus, owner, corpus.select(dense_ids))
        return self._histories[owner]

    def _select_newest(self, owner: str, dense_ids: Numbers) -> Numbers:
        """Return the last of these ascending versions: fewer of them if they are long."""
        # After an upgrade, their sentences must be analysed again, so no more are read than needed.
        for count in (*range(_NEWEST_STEP, min(len(dense_ids), NEWEST_MEMORIES), _NEWEST_STEP), NEWEST_MEMORIES):
            newest = dense_ids[-count:]
            sentences = read_table(self.corpus, owner, self.corpus.select(newest)).rows["dense"]
            sentences = sentences[np.isin(sentences, newest)]
            if len(sentences) > _NEWEST_SENTENCES:
                first = int(np.sort(sentences)[-_NEWEST_SENTENCES])
                return newest[newest >= first]
        return newest

    def _search(self, label: Label, mask: Mask) -> Iterator[Numbers]:
        """Yield the memories that are likeliest to have a label. The classifier is linear, so its weights are a
        query for each store."""
        view = self.corpus.view
        reader = self.corpus.messages

        yield view.word_query(_find_words(label)).search(mask=mask, limit=_OLDER_MEMORIES)[0]
        if reader.classifier:
            direction = reader.classifier.find_direction(label)
            for model in (reader.model, reader.model + SENTENCES):
                yield unwrap(
                    view.stores.vectors.search(
                        model, direction, mask=mask, limit=_OLDER_MEMORIES, within=view.scope.rows
                    )
                )[0]


@cache
def _find_words(label: Label) -> str:
    return " ".join(load_word_classifier().find_words(label, _LABEL_WORDS))


class TermMatches(NamedTuple):
    """For each occurrence of some terms: the number of the term, the row of the sentence, and whether it is a name."""

    terms: Numbers
    rows: Numbers
    is_name: Mask


class History:
    """The sentences of some memories of an owner. Each array has one entry for each sentence."""

    def __init__(self, corpus: Corpus, owner: str, dense_ids: Numbers) -> None:
        self.corpus = corpus
        self._table = read_table(corpus, owner, dense_ids)
        self._table_rows = np.flatnonzero(np.isin(self._table.rows["dense"], dense_ids))
        self.rows = self._table.rows.take(self._table_rows)

    def read_column(self, name: str) -> NDArray[np.int64]:
        """Return a column of the sentences' versions, such as `valid_from`."""
        values: NDArray[np.int64] = self.corpus.view.scope.columns.column(name)[self.rows["dense"]]
        return values

    def read_probabilities(self, *labels: Act | Subject) -> Probabilities:
        """Return the probability of the likeliest of these labels."""
        return self._read_likeliest(self._table.labels, labels)

    def read_annotations(self, *acts: Act) -> Probabilities:
        """Return the probability of the likeliest of these acts in a sentence's conversation, by its annotation."""
        return self._read_likeliest(self._table.acts, acts)

    def _read_likeliest(self, table: Probabilities, labels: Sequence[Act | Subject]) -> Probabilities:
        probabilities: Probabilities = table[[COLUMNS[each] for each in labels]].max(axis=0)[self._table_rows]
        return probabilities

    def match_subjects(self, labels: Labels) -> Probabilities:
        """Return what `Labels.match_subjects` does."""
        matches: Probabilities = np.minimum(labels.subjects @ self._subjects, 1)
        return matches

    @cached_property
    def _subjects(self) -> Probabilities:
        return self._table.labels[SUBJECT_COLUMNS].take(self._table_rows, axis=1)

    @cached_property
    def vectors(self) -> SentenceVectors:
        corpus = self.corpus
        store = corpus.view.stores.vectors
        return store.locate_sentences(corpus.query.model, corpus.width, self.rows["dense"], self.rows["start"])

    @cached_property
    def request_matches(self) -> UnitVectors:
        """The cosines with the request; 0 without vectors."""
        query = self.corpus.query.vector
        if query is None:
            return np.zeros(len(self.rows), np.float32)
        return self.corpus.calibration.convert_matches(self.vectors.multiply(query))

    def match_terms(self, terms: Sequence[str]) -> TermMatches:
        table = self._table
        hashes = np.array([hash_term(term) for term in terms], np.int64)
        firsts = table.hashes.searchsorted(hashes)
        ends = table.hashes.searchsorted(hashes, "right")

        entries = concatenate_ranges(firsts, ends)
        rows = self._own_rows.take(table.term_rows.take(entries))
        numbers = np.arange(len(terms)).repeat(ends - firsts)
        is_wanted = rows >= 0
        return TermMatches(numbers[is_wanted], rows[is_wanted], table.is_name.take(entries[is_wanted]))

    def find_terms(self, terms: Sequence[str]) -> Iterator[tuple[str, Numbers, Mask]]:
        """Yield those of the terms that some sentence has, each with these rows, and whether it is a name there."""
        matches = self.match_terms(terms)
        for number, term in enumerate(terms):
            if (is_term := matches.terms == number).any():
                yield term, matches.rows[is_term], matches.is_name[is_term]

    @cached_property
    def _own_rows(self) -> Numbers:
        """For each row of the table, that of this history, or -1."""
        rows = np.full(len(self._table.rows), -1)
        rows[self._table_rows] = np.arange(len(self.rows))
        return rows

    def read_sentences(self, rows: Iterable[int]) -> list[Sentence | None]:
        """Return the sentences of these rows; None for one in another part of a long text than the context has read."""
        chosen = self.rows[list(rows)]
        places = list(zip(self.corpus.view.items(chosen["dense"]), chosen["start"].tolist(), strict=True))
        return [
            next(iter(message.select((start, start + 1))), None)
            for message, (_, start) in zip(self.corpus.messages.read_around(places), places, strict=True)
        ]

    def sort_rows(self, scores: NDArray[np.floating], limit: int | None = None) -> Numbers:
        """Return up to `limit` rows, those with the highest scores first, and among equal ones the newest."""
        scores = scores.round(3)
        lowest = np.partition(scores, -limit)[-limit] if limit and limit < len(scores) else -np.inf
        rows = np.flatnonzero(scores >= lowest)

        keys = self.rows["start"], self.read_column("root"), self.read_column("valid_from"), scores
        best_first: Numbers = rows[np.lexsort([key[rows] for key in keys])[::-1]]
        return best_first[:limit]
