"""The turns before a request, which say what a follow-up question is about: "What are the fees for that?"."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.texts.terms import tokenize_query
from engine.database.projections.texts.word_query import MAX_QUERY_WORDS
from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.database.search.query_vectors import QueryVectors
from engine.database.search.signals import Background, Vector
from engine.model.documents import is_section
from engine.text.roles import read_role
from memql.text.cleaning import clean_message

MAX_TURNS = 4
_TURN_CHARACTERS = 200
"""A reply names its subject at its start."""
_READ_MEMORIES = 4 * MAX_TURNS
"""Calls of tools may stand between the turns."""


@dataclass(frozen=True, slots=True, eq=False)
class Turns:
    """The starts of the last turns, newest first, and the unit vector of all of them."""

    texts: Sequence[str] = ()
    vector: Vector | None = None

    def to_background(self, request: str, weight: float) -> Background:
        """Return the turns as the background of a search for the request, with this weight against it."""
        own_terms = tokenize_query(request)
        terms = list(tokenize_query("\n".join(self.texts)))[: max(0, MAX_QUERY_WORDS - len(own_terms))]

        # Together, the many words of the turns must not outweigh the few of the request.
        term_weight = weight * math.sqrt(min(1, max(len(own_terms), 1) / max(len(terms), 1)))
        vector = None if self.vector is None else self.vector * np.float32(weight)
        return Background(dict.fromkeys(terms, term_weight), vector)


def embed_turns(query_vectors: QueryVectors, texts: Sequence[str]) -> Turns:
    """Return the turns that a caller has passed, oldest first."""
    starts = [clean_message(text).text[:_TURN_CHARACTERS] for text in reversed(texts[-MAX_TURNS:])]
    starts = [start for start in starts if start.strip()]
    return Turns(starts, _add_vectors(query_vectors.embed_sentences(starts)))


def read_turns(view: ReadView, query_vectors: QueryVectors, stream: int, request: str) -> Turns:
    """Return the last turns of the conversation with the root `stream`, with their stored vectors."""
    versions = view.scope.visible_in_stream(stream, "Memory")[-_READ_MEMORIES:]
    memories = [
        memory
        for memory in view.items(sort_memories(view, versions).tolist())
        if read_role(str(memory.properties.get("role") or "")) not in ("tool", "system") and not is_section(memory)
    ]

    # Some applications store a message before they ask for its context.
    if memories and str(memories[-1].properties.get("text")).strip() == request.strip():
        memories.pop()

    memories = memories[-MAX_TURNS:][::-1]
    texts = [str(memory.properties.get("text") or "")[:_TURN_CHARACTERS] for memory in memories]

    # The vector of a partly withheld message still has the meaning of its withheld words.
    stored = view.scope.columns.read_items(view.index, [memory.dense for memory in memories]) if view.redact else {}
    whole = [memory.dense for memory in memories if stored.get(memory.dense, memory).properties == memory.properties]
    if not (whole and query_vectors.width):
        return Turns(texts)

    dense_ids = np.array(whole, np.int64)
    vectors = view.stores.vectors.unit_vectors(query_vectors.model, query_vectors.width, dense_ids)
    return Turns(texts, _add_vectors(vectors))


def _add_vectors(vectors: Vector | None) -> Vector | None:
    if vectors is None or not vectors.any():
        return None
    total: Vector = vectors.sum(axis=0)
    return total / np.linalg.norm(total)
