"""The sentences of one owner's people as arrays, so that a statement is compared with all of them at once.

A table has no texts and is small. It is cached, and extended by the memories that a later context needs.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from engine.context import cues
from engine.context.corpus import Corpus
from engine.context.messages import Sentence
from engine.context.topics import to_bits
from engine.projections.columns.visibility import Numbers
from engine.projections.texts.terms import tokenize
from engine.text.analyzer import STOP_WORDS
from engine.text.speakers import is_from_person

_ROW = np.dtype(
    [
        *((name, np.int64) for name in ("dense", "topics")),
        *((name, np.int32) for name in ("start", "term_count")),
        *((name, np.bool_) for name in ("change", "news", "number", "question", "remark")),
    ],
    align=True,
)
_TERM = np.dtype([("hash", np.int64), ("row", np.int32), ("is_name", np.bool_)], align=True)
_EDGE_SENTENCES = 8
"""Of a long message, this many sentences count at its start and at its end: between them is usually what was pasted."""
_MAX_CACHED_MEMORIES = 10_000


@dataclass(frozen=True, slots=True)
class SentenceTable:
    """The sentences of the versions `dense_ids`, and their terms in the order of their hashes."""

    dense_ids: Numbers
    rows: NDArray[np.void]
    terms: NDArray[np.void]


_EMPTY = SentenceTable(np.empty(0, np.int64), np.empty(0, _ROW), np.empty(0, _TERM))


def read_table(corpus: Corpus, owner: str, dense_ids: Numbers) -> SentenceTable:
    """Return a table with these memories of an owner. It may also have others, which the caller must leave out."""
    view, cached = corpus.view, corpus.view.item_cache.find_analysis(owner)
    table = cached if isinstance(cached, SentenceTable) and len(cached.dense_ids) <= _MAX_CACHED_MEMORIES else _EMPTY
    missing = np.setdiff1d(dense_ids, table.dense_ids, assume_unique=True)
    if not len(missing):
        return table
    sentences = list(_read_sentences(corpus, missing.tolist()))
    rows = np.array([_create_row(sentence) for sentence in sentences], _ROW)
    new_terms = [
        (hash(term), row, term in each.names)
        for row, each in enumerate(sentences, len(table.rows))
        for term in (*each.terms, *_find_marks(each))
    ]
    terms = np.concatenate([table.terms, np.array(new_terms, _TERM)])
    table = SentenceTable(
        np.concatenate([table.dense_ids, missing]),
        np.concatenate([table.rows, rows]),
        terms[np.argsort(terms["hash"], kind="stable")],
    )
    view.item_cache.add_analysis(owner, table, table.rows.nbytes + table.terms.nbytes, corpus.messages.erasure_count)
    return table


def _read_sentences(corpus: Corpus, dense_ids: Sequence[int]) -> Iterator[Sentence]:
    for item in filter(is_from_person, corpus.view.items(dense_ids)):
        corpus.check_deadline()
        message = corpus.messages.analyze(item, 0)
        sentences = message.sentences if message.is_by_person else []
        if message.is_cut and sentences:
            sentences = sentences + corpus.messages.analyze(item, len(str(item.properties["text"]))).sentences
        edges = sentences[:_EDGE_SENTENCES] + sentences[_EDGE_SENTENCES:][-_EDGE_SENTENCES:]
        yield from (sentence for sentence in edges if not sentence.is_small_talk)


def _find_marks(sentence: Sentence) -> set[str]:
    """Return further terms by which a sentence refers to an earlier one: a word that it denies, and "she" or "he" at
    the start of a message."""
    denied_words = " ".join(word for word in cues.DENIED_WORD.findall(sentence.lower) if word not in STOP_WORDS)
    marks = {f"not {term}" for term in tokenize(denied_words)} if denied_words else set()
    is_opening = sentence.number == 0 or sentence.message.is_short
    return marks | {pronoun[1]} if is_opening and (pronoun := cues.PERSON_PRONOUN.match(sentence.lower)) else marks


def _create_row(sentence: Sentence) -> tuple[object, ...]:
    thought = sentence.message.sentences if sentence.message.is_short else [sentence]
    return (
        sentence.message.item.dense,
        to_bits(topic for each in thought for topic in each.topics),
        sentence.message.offset + sentence.start,
        len(sentence.terms),
        any(each.has(cues.CHANGE) for each in thought),
        any(each.has(cues.NEWS) for each in thought),
        sentence.has(cues.NUMBER),
        sentence.is_question,
        sentence.has(cues.REMARK),
    )
