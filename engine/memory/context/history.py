"""What the people of one owner have said, sentence by sentence, with labels and vectors.

The labels that rank are computed when a message is read. To bound that work, a history has
the newest memories, and of older ones those that the stores find for the labels and subjects that a context needs.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache, cached_property

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.projections.vectors.projection import SENTENCES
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
        self._corpus, self._labels, self._hits = corpus, labels, hits
        self._histories: dict[str, History] = {}

    def read(self, owner: str) -> History:
        if owner not in self._histories:
            corpus = self._corpus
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
            sentences = read_table(self._corpus, owner, self._corpus.select(newest)).rows["dense"]
            sentences = sentences[np.isin(sentences, newest)]
            if len(sentences) > _NEWEST_SENTENCES:
                first = int(np.sort(sentences)[-_NEWEST_SENTENCES])
                return newest[newest >= first]
        return newest

    def _search(self, label: Label, mask: Mask) -> Iterator[Numbers]:
        """Yield the memories that are likeliest to have a label. The classifier is linear, so its weights are a
        query for each store."""
        view, reader = self._corpus.view, self._corpus.messages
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


class History:
    """The sentences of some memories of an owner. Each array has one entry for each sentence."""

    def __init__(self, corpus: Corpus, owner: str, dense_ids: Numbers) -> None:
        self.corpus, self._table = corpus, read_table(corpus, owner, dense_ids)
        self._is_wanted = np.isin(self._table.rows["dense"], dense_ids)
        self.rows, self._labels = self._table.rows[self._is_wanted], self._table.labels[self._is_wanted]

    def read_column(self, name: str) -> NDArray[np.int64]:
        """Return a column of the sentences' versions, such as `valid_from`."""
        values: NDArray[np.int64] = self.corpus.view.scope.columns.column(name)[self.rows["dense"]]
        return values

    def read_probabilities(self, *labels: Act | Subject) -> Probabilities:
        """Return the probability of the likeliest of these labels."""
        probabilities: Probabilities = self._labels[:, [COLUMNS[each] for each in labels]].max(axis=1)
        return probabilities

    def read_annotations(self, *acts: Act) -> Probabilities:
        """Return the probability of the likeliest of these acts in a sentence's conversation, by its annotation."""
        probabilities: Probabilities = self._table.acts[:, [COLUMNS[each] for each in acts]].max(axis=1)[
            self._is_wanted
        ]
        return probabilities

    def match_subjects(self, labels: Labels) -> Probabilities:
        """Return what `Labels.match_subjects` does."""
        matches: Probabilities = np.minimum(self._labels[:, SUBJECT_COLUMNS] @ labels.subjects, 1)
        return matches

    @cached_property
    def vectors(self) -> UnitVectors:
        return self.corpus.read_vectors_at(self.rows["dense"], self.rows["start"])

    @cached_property
    def request_matches(self) -> UnitVectors:
        """The cosines with the request; 0 without vectors."""
        query = self.corpus.query.vector
        if query is None:
            return np.zeros(len(self.rows), np.float32)
        return self.corpus.calibration.convert_matches(self.vectors @ query)

    def find_terms(self, terms: Sequence[str]) -> Iterator[tuple[str, Numbers, NDArray[np.bool_]]]:
        """Yield those of the terms that some sentence has, each with these rows, and whether it is a name there."""
        table, hashes = self._table, np.array([hash_term(term) for term in terms], np.int64)
        firsts, ends = table.hashes.searchsorted(hashes).tolist(), table.hashes.searchsorted(hashes, "right").tolist()
        for term, first, end in zip(terms, firsts, ends, strict=True):
            rows = table.term_rows[first:end]
            if (is_wanted := self._is_wanted[rows]).any():
                yield term, self._own_rows[rows[is_wanted]], table.is_name[first:end][is_wanted]

    @cached_property
    def _own_rows(self) -> Numbers:
        """For each wanted row of the table, that of this history."""
        return np.cumsum(self._is_wanted) - 1

    def read_sentences(self, rows: Iterable[int]) -> list[Sentence | None]:
        """Return the sentences of these rows; None for one in another part of a long text than the context has read."""
        chosen = self.rows[list(rows)]
        places = list(zip(self.corpus.view.items(chosen["dense"]), chosen["start"].tolist(), strict=True))
        return [
            next(iter(message.select((start, start + 1))), None)
            for message, (_, start) in zip(self.corpus.messages.read_around(places), places, strict=True)
        ]

    def sort_rows(self, scores: NDArray[np.floating]) -> Numbers:
        """Return the rows with the highest scores first, and among equal ones the newest."""
        keys = self.rows["start"], self.read_column("root"), self.read_column("valid_from"), scores.round(3)
        return np.lexsort(keys)[::-1]
