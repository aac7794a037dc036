"""The sentences of one owner's people as arrays, so that all of them can be selected by a label or compared at once.

A table has no texts and is small. It is cached, and extended by the memories that a later context needs.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from engine.context.corpus import Corpus
from engine.context.messages import Sentence
from engine.projections.columns.visibility import Numbers
from engine.text.english import cues
from engine.text.labels.labels import LASTING, MIN_PROBABILITY, SUBJECT_COLUMNS, Act
from engine.text.speakers import is_from_person

_ROW = np.dtype(
    [
        ("dense", np.int64),
        *((name, np.int32) for name in ("start", "term_count")),
        *((name, np.bool_) for name in ("number", "question")),
        ("pronoun", "U3"),
    ],
    align=True,
)
_TERM = np.dtype([("hash", np.int64), ("row", np.int32), ("is_name", np.bool_)], align=True)
_EDGE_SENTENCES = 8
"""Of a long message, this many sentences count at its start and at its end. Between them is usually what was pasted,
so there only own words that say something lasting count."""
_MAX_CACHED_MEMORIES, _BATCH_MEMORIES = 10_000, 100


@dataclass(frozen=True, slots=True)
class SentenceTable:
    """The sentences of the versions `dense_ids`, the probabilities of their acts and subjects in the shape (sentences,
    labels), those of the acts in their annotations, and the sorted `hashes` of their terms, each with its row and
    whether it is a name there. `vector_state` is that of the reader that labelled them."""

    dense_ids: Numbers
    rows: NDArray[np.void]
    labels: NDArray[np.float32]
    acts: NDArray[np.float32]
    hashes: Numbers
    term_rows: NDArray[np.int32]
    is_name: NDArray[np.bool_]
    vector_state: int = 0


_EMPTY = SentenceTable(
    np.empty(0, np.int64),
    np.empty(0, _ROW),
    np.empty((0, SUBJECT_COLUMNS.stop), np.float32),
    np.empty((0, len(Act)), np.float32),
    np.empty(0, np.int64),
    np.empty(0, np.int32),
    np.empty(0, np.bool_),
)


def read_table(corpus: Corpus, owner: str, dense_ids: Numbers) -> SentenceTable:
    """Return a table with these memories of an owner. It may also have others, which the caller must leave out."""
    cache, reader = corpus.view.item_cache, corpus.messages
    table = cached if isinstance(cached := cache.find_analysis(owner), SentenceTable) else _EMPTY
    if len(table.dense_ids) > _MAX_CACHED_MEMORIES or table.vector_state != reader.vector_state:
        table = _EMPTY
    missing = np.setdiff1d(dense_ids, table.dense_ids, assume_unique=True)
    if not len(missing):
        return table
    sentences = list(_read_sentences(corpus, missing.tolist()))
    rows = np.array([_create_row(sentence) for sentence in sentences], _ROW)
    new_terms = [
        (hash(term), row, term in each.names)
        for row, each in enumerate(sentences, len(table.rows))
        for term in each.terms
    ]
    terms = np.array(sorted(new_terms), _TERM)
    places = table.hashes.searchsorted(terms["hash"], "right")
    table = SentenceTable(
        np.concatenate([table.dense_ids, missing]),
        np.concatenate([table.rows, rows]),
        np.vstack([table.labels, *map(_read_labels, sentences)]),
        np.vstack([table.acts, *([each.annotation[act] for act in Act] for each in sentences)], dtype=np.float32),
        np.insert(table.hashes, places, terms["hash"]),
        np.insert(table.term_rows, places, terms["row"]),
        np.insert(table.is_name, places, terms["is_name"]),
        reader.vector_state,
    )
    size = table.rows.nbytes + table.labels.nbytes + table.acts.nbytes + len(table.hashes) * _TERM.itemsize
    cache.add_analysis(owner, table, size, reader.erasure_count)
    return table


def _read_sentences(corpus: Corpus, dense_ids: Sequence[int]) -> Iterator[Sentence]:
    items = list(filter(is_from_person, corpus.view.items(dense_ids)))
    for first in range(0, len(items), _BATCH_MEMORIES):
        for message in corpus.messages.analyze([(item, 0) for item in items[first : first + _BATCH_MEMORIES]]):
            corpus.view.check_deadline()
            sentences = message.sentences if message.is_by_person else []
            if message.is_cut and sentences:
                (end,) = corpus.messages.analyze([(message.item, len(str(message.item.properties["text"])))])
                sentences = sentences + end.sentences
            for number, sentence in enumerate(sentences):
                is_edge = not _EDGE_SENTENCES <= number < len(sentences) - _EDGE_SENTENCES
                if (is_edge and not sentence.is_small_talk) or _is_lasting(sentence):
                    yield sentence


def _is_lasting(sentence: Sentence) -> bool:
    acts = (*LASTING, Act.INSTRUCTION)
    return (
        sentence.is_own and max(sentence.labels.find_max(acts), sentence.annotation.find_max(acts)) >= MIN_PROBABILITY
    )


def _create_row(sentence: Sentence) -> tuple[object, ...]:
    message = sentence.message
    opening = cues.PERSON_PRONOUN.match(sentence.lower) if sentence.number == 0 or message.is_short else None
    start, pronoun = message.offset + sentence.start, opening[1] if opening else ""
    return message.item.dense, start, len(sentence.terms), sentence.has(cues.NUMBER), sentence.is_question, pronoun


def _read_labels(sentence: Sentence) -> NDArray[np.float32]:
    """Return the acts of a sentence, and its subjects. A short message is one thought, and shares these."""
    labels = sentence.labels.probabilities[: SUBJECT_COLUMNS.stop].copy()
    for other in sentence.message.sentences if sentence.message.is_short else ():
        labels[SUBJECT_COLUMNS] = np.maximum(labels[SUBJECT_COLUMNS], other.labels.subjects)
    return labels
