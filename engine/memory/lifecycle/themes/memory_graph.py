"""A weighted graph of memories: the nearest neighbours by meaning or by words, and memories that mention the same rare
entities.

Memories are numbered from 0. The graph is undirected, and the same input gives the same graph.
"""

import zlib
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Any

import numpy as np
from numpy.typing import NDArray

Numbers = NDArray[np.int64]
Weights = NDArray[np.float64]
type Vectors = NDArray[np.float32]

_NEIGHBOURS = 10
"""Nearest neighbours of a memory. With more, themes run into each other; with fewer, they fall apart."""
_MIN_SIMILARITY = 0.1
"""Similarity from which two memories are connected."""
_MEANING_SHARE = 0.6
"""Share of the embeddings in the similarity; the rest is that of the words."""
_MENTION_WEIGHT = 0.5
"""Weight of an entity that only two memories mention."""
_MAX_MENTIONS = 12
"""Memories that may mention an entity which connects them. What more of them mention is a participant of the
conversation or a general term."""
_WORD_DIMENSIONS = 512
"""Dimensions to which words are hashed: few of the words of one text share a dimension."""
_ROWS_PER_BLOCK = 256
_COSINE_STEPS = 10_000
"""Cosines are compared in these steps, because their last bits depend on the processor."""


@dataclass(frozen=True, slots=True)
class MemoryGraph:
    """Edge i connects `sources[i]` with the higher number `targets[i]`. Edges are sorted, and each exists once."""

    count: int
    sources: Numbers
    targets: Numbers
    weights: Weights

    def sum_by_node(self, values: Weights) -> Weights:
        """Return for each node the sum of the values of its edges."""
        return sum_by_number(self.sources, values, self.count) + sum_by_number(self.targets, values, self.count)


def sum_by_number(numbers: Numbers, values: Weights, count: int) -> Weights:
    """Return for each number below `count` the sum of its values."""
    sums: Weights = np.bincount(numbers, values, count).astype(np.float64)  # integers if there are no values
    return sums


def build_graph(vectors: Vectors, words: Sequence[Sequence[str]], entities: Sequence[Sequence[int]]) -> MemoryGraph:
    """Return the graph of memories with these unit vectors (zeros: none), words and mentioned entities."""
    parts = [*_neighbour_edges(_combine_features(vectors, hash_words(words))), _mention_edges(entities)]
    sources, targets, weights = (np.concatenate(part) for part in zip(*parts, strict=True))
    edges, positions = np.unique(sources * len(words) + targets, return_inverse=True)
    return MemoryGraph(
        len(words), edges // len(words), edges % len(words), sum_by_number(positions, weights, len(edges)).round(6)
    )


def _combine_features(vectors: Vectors, word_vectors: Vectors) -> Vectors:
    """Return vectors whose products combine the similarities by meaning and by words.

    What all texts have in common, such as the tone of a conversation, is subtracted: it says nothing about a theme.
    """
    has_vector = np.any(vectors != 0, axis=1)
    if not has_vector.any():
        return word_vectors
    centred = np.where(has_vector[:, None], vectors - vectors[has_vector].mean(axis=0), 0).astype(np.float32)
    parts = (_MEANING_SHARE**0.5 * normalize_rows(centred), (1 - _MEANING_SHARE) ** 0.5 * word_vectors)
    return np.concatenate(parts, axis=1, dtype=np.float32)


def _neighbour_edges(rows: Vectors) -> Iterator[tuple[Numbers, Numbers, Weights]]:
    """Yield blocks of edges from each node to those with the most similar vectors. An edge counts once for each end to
    which the other is among the nearest: a memory that is near to everything is no bridge."""
    limit = min(_NEIGHBOURS, len(rows) - 1)
    for start in range(0, len(rows) if limit > 0 else 0, _ROWS_PER_BLOCK):
        steps = rows[start : start + _ROWS_PER_BLOCK] @ rows.T
        steps *= _COSINE_STEPS
        np.rint(steps, out=steps)
        block = np.arange(len(steps))
        steps[block, start + block] = -_COSINE_STEPS  # itself

        # Each key occurs once: equal cosines are ordered by the number of the memory.
        key_type = np.int32 if len(rows) * (_COSINE_STEPS + 2) < 2**31 else np.int64
        keys: NDArray[np.signedinteger[Any]] = steps.astype(key_type)
        keys *= len(rows)
        keys -= np.arange(len(rows), dtype=keys.dtype)
        keys.partition(-limit, axis=1)
        nearest = -keys[:, -limit:].astype(np.int64) % len(rows)
        cosines = steps[block[:, None], nearest].astype(np.float64) / _COSINE_STEPS
        is_similar = cosines > _MIN_SIMILARITY
        row, column = np.nonzero(is_similar)
        one, other = start + row, nearest[row, column]
        yield np.minimum(one, other), np.maximum(one, other), cosines[row, column] / 2


def _mention_edges(entities: Sequence[Sequence[int]]) -> tuple[Numbers, Numbers, Weights]:
    """Return edges between memories that mention the same entity. The fewer mention it, the more it counts."""
    memories_by_entity: dict[int, list[int]] = {}
    for memory, mentioned in enumerate(entities):
        for entity in sorted(set(mentioned)):
            memories_by_entity.setdefault(entity, []).append(memory)
    edges = [
        (one, other, _MENTION_WEIGHT / (len(memories) - 1))
        for memories in memories_by_entity.values()
        if len(memories) <= _MAX_MENTIONS
        for one, other in combinations(memories, 2)
    ]
    columns = np.array(edges, np.float64).reshape(-1, 3)
    return columns[:, 0].astype(np.int64), columns[:, 1].astype(np.int64), columns[:, 2]


def hash_words(words: Sequence[Sequence[str]]) -> Vectors:
    """Return a unit vector for the words of each text, in which rare words count more; zeros for a text without
    words."""
    frequencies = Counter(word for text in words for word in set(text))
    vectors = np.zeros((len(words), _WORD_DIMENSIONS), np.float32)
    for row, text in zip(vectors, words, strict=True):
        for word in sorted(set(text)):
            if frequencies[word] > 1:
                row[zlib.crc32(word.encode()) % _WORD_DIMENSIONS] += np.log(len(words) / frequencies[word])
    return normalize_rows(vectors)


def normalize_rows(rows: Vectors) -> Vectors:
    """Return the rows scaled to length one; rows of zeros stay."""
    lengths = np.linalg.norm(rows, axis=1, keepdims=True)
    unit_rows: Vectors = np.divide(rows, lengths, out=np.zeros_like(rows), where=lengths > 0)
    return unit_rows
