"""What the steps of one context read: the items that it may quote, their words, vectors and neighbours."""

from collections.abc import Sequence
from copy import copy
from datetime import UTC, tzinfo

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.read.read_view import ReadView
from engine.database.search.passages import PassageQuery
from engine.database.search.signals import Vector
from engine.embedding.calibration import REFERENCE
from engine.embedding.openai_compatible import calibrate_for_read
from engine.memory.context.messages import Message, MessageReader, Sentence, read_sentence_vectors
from engine.memory.reads.overrides import tell_erased_facts
from engine.model.state import ItemState
from memql.errors import Refusal


class Corpus:
    """The items of the mask `keep`, for the query of a search, and a reader whose days are those of `zone`."""

    def __init__(self, view: ReadView, keep: Mask, query: PassageQuery, zone: tzinfo = UTC) -> None:
        self.view, self.query, self.zone = view, query, zone
        self.keep = view.scope.columns.remove_erased(keep)
        self.messages = MessageReader(view)
        self.words = query.look_up_words(view)
        self.width = 0 if query.vector is None else len(query.vector)
        embedder = view.embedder
        calibration = calibrate_for_read(embedder) if embedder and embedder.model == query.model else REFERENCE
        self.calibration = REFERENCE if isinstance(calibration, Refusal) else calibration
        self.copies: dict[int, list[ItemState]] = {}
        """For a section, those of other documents that say the same, and aren't quoted."""
        self._vectors: dict[Sentence, Vector] = {}
        self._neighbours: dict[int, tuple[int, int]] = {}

    def with_mask(self, keep: Mask) -> Corpus:
        """Return a corpus of other items that shares the messages of this one."""
        corpus = copy(self)
        corpus.keep, corpus._neighbours = self.view.scope.columns.remove_erased(keep), {}
        return corpus

    def with_query(self, query: PassageQuery) -> Corpus:
        """Return a corpus of the same items and messages for another query of the same model."""
        corpus = copy(self)
        corpus.query = query
        corpus.words = query.look_up_words(self.view)
        corpus.width = 0 if query.vector is None else len(query.vector)
        return corpus

    def select(self, dense_ids: Numbers) -> Numbers:
        """Return those of the versions that a context may quote, in their order."""
        dense_ids = dense_ids[dense_ids < len(self.keep)]
        dense_ids = dense_ids[self.keep[dense_ids]]
        return dense_ids[~tell_erased_facts(self.view, dense_ids)]

    def select_memories(self, dense_ids: Numbers, owner: str) -> Numbers:
        columns = self.view.scope.columns
        is_memory = columns.column("kind")[dense_ids] == columns.codes.get("Memory", -1)
        memories: Numbers = dense_ids[is_memory & (columns.column("owner")[dense_ids] == columns.codes.get(owner, -1))]
        return memories

    def read_vector(self, sentence: Sentence) -> Vector:
        if sentence not in self._vectors:
            self.read_vectors([sentence])
        return self._vectors[sentence]

    def load_vectors(self, sentences: Sequence[Sentence]) -> None:
        """Read at once those that `read_vector` doesn't have yet."""
        if missing := [each for each in sentences if each not in self._vectors]:
            self.read_vectors(missing)

    def read_vectors(self, sentences: Sequence[Sentence]) -> UnitVectors:
        places = np.array([(each.message.item.dense, each.message.offset + each.start) for each in sentences])
        vectors = self.read_vectors_at(places[:, 0], places[:, 1])
        self._vectors.update(zip(sentences, vectors, strict=True))
        return vectors

    def read_vectors_at(self, dense_ids: Numbers, starts: Numbers) -> UnitVectors:
        return read_sentence_vectors(self.view, self.query.model, self.width, dense_ids, starts)

    def convert_similarities(self, cosines: UnitVectors) -> UnitVectors:
        """Return the cosines between texts on the scale of the reference model."""
        low, high = self.calibration.unrelated, self.calibration.similar
        converted: UnitVectors = np.maximum(cosines - low, 0) * np.float32(REFERENCE.similar / max(high - low, 0.01))
        return converted

    def load_neighbours(self, dense_ids: Sequence[int]) -> None:
        """Look up the neighbours of many versions at once."""
        if missing := sorted({dense for dense in dense_ids if dense not in self._neighbours}):
            view = self.view
            roots = view.scope.columns.column("root")[missing]
            try:
                pairs = np.array(
                    view.adjacency.find_adjacent(view.scope, roots, "FOLLOWS", view.limits.expand_relations)
                )
            except OverflowError:
                pairs = np.zeros((2, len(roots)), np.int64)
            pairs[~np.isin(pairs, self.select(pairs.ravel()))] = 0
            self._neighbours.update(zip(missing, zip(*pairs.tolist(), strict=True), strict=True))

    def find_neighbour_id(self, dense: int, *, is_next: bool) -> int:
        """Return the version before or after one in its stream, or 0 if there is none that may be quoted."""
        self.load_neighbours([dense])
        return self._neighbours[dense][is_next]

    def find_neighbour(self, message: Message, *, is_next: bool) -> Message | None:
        """Return the message before or after one in its conversation, if it may be quoted."""
        dense = self.find_neighbour_id(message.item.dense, is_next=is_next)
        neighbour = self.messages.read([dense])[0] if dense else None
        return neighbour if neighbour and neighbour.sentences else None
