"""The sentences of one owner's people as arrays, so that all of them can be selected by a label or compared at once.

A table has no texts and is small. It is cached, and extended by the memories that a later context needs. The rows of
each memory are also in the file of analyses, from which a table is loaded without reading any item.
"""

import hashlib
import math
from collections.abc import Iterator, Sequence
from compression import zstd
from dataclasses import dataclass
from itertools import batched

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.analysis_file import AnalysisKind
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, MessageReader, Sentence
from engine.memory.context.packed_labels import pack_probabilities, unpack_probabilities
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
_STORED_ROW = np.dtype([("row", _ROW), ("labels", np.uint8, SUBJECT_COLUMNS.stop), ("acts", np.float32, len(Act))])
_TERM = np.dtype([("hash", np.int64), ("is_name", np.bool_)])
_SIZE_BYTES = 4
_EDGE_SENTENCES = 8
"""Of a long message, this many sentences count at its start and at its end. Between them is usually what was pasted,
so there only own words that say something lasting count."""
_MAX_CACHED_MEMORIES, _BATCH_MEMORIES = 10_000, 100
MAX_ANALYSED_CHARACTERS = 250_000
"""What one context analyses for tables, which takes seconds. After an upgrade or a crash, no analysis is stored, and
those of a long history would take more than a read may."""


@dataclass(frozen=True, slots=True)
class SentenceTable:
    """The sentences of the versions `dense_ids`, the probabilities of their acts and subjects in the shape (labels,
    sentences), those of the acts in their annotations, and the sorted `hashes` of their terms, each with its row and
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
    np.empty((SUBJECT_COLUMNS.stop, 0), np.float32),
    np.empty((len(Act), 0), np.float32),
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

    loaded = load_rows(corpus.view, reader, missing.tolist(), MAX_ANALYSED_CHARACTERS)
    parts = list(loaded.values())
    ends = [_SIZE_BYTES + int.from_bytes(part[:_SIZE_BYTES]) for part in parts]
    new = np.frombuffer(b"".join(part[_SIZE_BYTES:end] for part, end in zip(parts, ends, strict=True)), _STORED_ROW)
    terms = np.frombuffer(b"".join(part[end:] for part, end in zip(parts, ends, strict=True)), _TERM)
    term_rows = len(table.rows) + np.repeat(np.arange(len(new)), new["row"]["term_count"])
    order = np.argsort(terms["hash"], kind="stable")
    terms, places = terms[order], table.hashes.searchsorted(terms["hash"][order], "right")
    table = SentenceTable(
        np.concatenate([table.dense_ids, np.fromiter(loaded, np.int64)]),
        np.concatenate([table.rows, new["row"]]),
        np.hstack([table.labels, unpack_probabilities(np.ascontiguousarray(new["labels"].T))]),
        np.hstack([table.acts, np.ascontiguousarray(new["acts"].T)]),
        np.insert(table.hashes, places, terms["hash"]),
        np.insert(table.term_rows, places, term_rows[order]),
        np.insert(table.is_name, places, terms["is_name"]),
        reader.vector_state,
    )
    arrays = table.rows, table.labels, table.acts, table.hashes, table.term_rows, table.is_name
    cache.add_analysis(owner, table, sum(each.nbytes for each in arrays), reader.erasure_count)
    return table


def hash_term(term: str) -> int:
    """Return a number for a term that is the same in every process."""
    return int.from_bytes(hashlib.blake2b(term.encode(), digest_size=8).digest(), signed=True)


def load_rows(
    view: ReadView, reader: MessageReader, dense_ids: Sequence[int], max_characters: float = math.inf
) -> dict[int, bytes]:
    """Return for each memory the size of its rows, these rows, and their terms. Compute and store what is missing,
    the last ones first, until the reader has done so for `max_characters`."""
    stored = reader.stored.read(AnalysisKind.TABLE_ROWS, dense_ids)
    parts = {dense: zstd.decompress(content) for dense, content in stored.items()}
    missing = [dense for dense in reversed(dense_ids) if dense not in parts]
    for batch in batched(missing, _BATCH_MEMORIES, strict=False):
        if reader.table_characters > max_characters:
            reader.lacks_table_rows = True
            break

        items = view.items(batch)
        new = dict.fromkeys((item.dense for item in items), _dump_rows([]))
        # After an upgrade, one context gets here with a whole history, of which it quotes little.
        places = [(item, 0) for item in items if is_from_person(item)]
        for message in reader.analyze(places, stores_analyses=False):
            view.check_deadline()
            new[message.item.dense] = _dump_rows(list(_select_sentences(reader, message)))
            reader.table_characters += len(message.text)
        reader.stored.write(AnalysisKind.TABLE_ROWS, ((dense, zstd.compress(rows)) for dense, rows in new.items()))
        parts |= new
    return {dense: parts[dense] for dense in dense_ids if dense in parts}


def _dump_rows(sentences: Sequence[Sentence]) -> bytes:
    rows = np.zeros(len(sentences), _STORED_ROW)  # With zeros between the fields, and not what the memory had before.
    for number, each in enumerate(sentences):
        rows[number] = _create_row(each), _read_labels(each), [each.annotation[act] for act in Act]
    terms = np.array([(hash_term(term), term in each.names) for each in sentences for term in each.terms], _TERM)
    return rows.nbytes.to_bytes(_SIZE_BYTES) + rows.tobytes() + terms.tobytes()


def _select_sentences(reader: MessageReader, message: Message) -> Iterator[Sentence]:
    sentences = message.sentences if message.is_by_person else []
    if message.is_cut and sentences:
        (end,) = reader.analyze([(message.item, len(str(message.item.properties["text"])))])
        sentences = sentences + end.sentences
    for number, sentence in enumerate(sentences):
        is_edge = not _EDGE_SENTENCES <= number < len(sentences) - _EDGE_SENTENCES
        if (is_edge and not sentence.is_small_talk) or _is_lasting(sentence):
            yield sentence


def _is_lasting(sentence: Sentence) -> bool:
    acts = (*LASTING, Act.INSTRUCTION)
    probability = max(sentence.labels.find_max(acts), sentence.annotation.find_max(acts))
    return probability >= MIN_PROBABILITY and sentence.is_own  # To find pasted text takes longer than the labels.


def _create_row(sentence: Sentence) -> tuple[object, ...]:
    message = sentence.message
    opening = cues.PERSON_PRONOUN.match(sentence.lower) if sentence.number == 0 or message.is_short else None
    start, pronoun = message.offset + sentence.start, opening[1] if opening else ""
    return message.item.dense, start, len(sentence.terms), sentence.has_number, sentence.is_question, pronoun


def _read_labels(sentence: Sentence) -> NDArray[np.uint8]:
    """Return the acts of a sentence, and its subjects. A short message is one thought, and shares these."""
    labels = sentence.labels.probabilities[: SUBJECT_COLUMNS.stop].copy()
    for other in sentence.message.sentences if sentence.message.is_short else ():
        labels[SUBJECT_COLUMNS] = np.maximum(labels[SUBJECT_COLUMNS], other.labels.subjects)
    return pack_probabilities(labels)
