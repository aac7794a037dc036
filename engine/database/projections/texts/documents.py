"""The documents of the text index. A document is a text or a passage of a long one.

A word that occurs again in a document is indexed as another term (`tea`, `tea×2`, `tea×3`), so that every term occurs
once. Tantivy's score is then a product of which the statistics of the whole index can be divided out (`word_query`).
"""

import hashlib
from base64 import b64encode
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, lru_cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
import orjson
from numpy.typing import NDArray
from tantivy import (
    DocAddress,
    FieldType,
    Index,
    Query,
    SchemaBuilder,
    Searcher,
    TextAnalyzerBuilder,
    Tokenizer,
)

from engine.database.projections.texts.bm25 import COUNTED_OCCURRENCES
from engine.database.projections.texts.terms import tokenize
from engine.text.measures import count_names, question_share

DenseIds = NDArray[np.int64]
Scores = NDArray[np.float32]
Mask = NDArray[np.bool_]
type Spans = NDArray[np.int64]
"""The first character of each passage, and the one after its last."""
Hits = tuple[DenseIds, Scores]
"""Dense ids and their BM25 scores, highest first; equal scores are ordered by dense id."""

SHARED = 0
"""The audience of the organization's items."""
_FILLER = "×"
"""The term for other occurrences: they count toward the length. No word contains this character."""
WRITER_HEAP_BYTES = 15_000_000
"""Memory budget of a writer; Tantivy accepts no less."""
PAGE_SIZE = 20_000
"""Range of dense ids per page when all documents are read."""

# One field for all kinds, so that their scores can be compared.
SCHEMA = (
    SchemaBuilder()
    .add_integer_field("dense", indexed=True, fast=True)
    .add_integer_field("root", indexed=True, fast=True)
    .add_integer_field("audience", indexed=True, fast=True)
    .add_integer_field("start", fast=True)
    .add_integer_field("end", fast=True)
    .add_integer_field("length", fast=True)
    .add_integer_field("question_percent", fast=True)
    .add_integer_field("names", fast=True)
    .add_integer_field("is_section", fast=True)  # Left out if it is 0, which spares bulk loads.
    .add_text_field("words", tokenizer_name="terms", index_option="freq")
    # The dictionary is unreadable, so this copy lets anybody search the files for an erased word. Sections do without
    # it, since it would more than double their index.
    .add_bytes_field("stored_words", stored=True)
    .build()
)
TERM_SPLITTER = TextAnalyzerBuilder(Tokenizer.whitespace()).build()


def open_index(folder: Path) -> Index:
    """Open the index in a folder, or create it if there is none."""
    folder.mkdir(parents=True, exist_ok=True)
    index = Index(SCHEMA, path=str(folder))
    index.register_tokenizer("terms", TERM_SPLITTER)
    # Otherwise Tantivy starts a thread per tenant that watches the folder for commits, which we make ourselves.
    index.config_reader("manual")
    return index


@dataclass(slots=True)
class Passage:
    """A text to index. `start` is its first character in the text of the version."""

    dense: int
    root: int
    audience: int
    start: int
    text: str
    is_section: bool = False


class DocumentNumbers(NamedTuple):
    """What is kept in memory about some documents, one value for each. The names are those of their fields."""

    dense: DenseIds
    audience: NDArray[np.int64]
    length: NDArray[np.int64]
    question_percent: NDArray[np.int64]
    names: NDArray[np.int64]
    is_section: NDArray[np.int64]


@lru_cache(maxsize=1_024)
def audience_of(owner: str) -> int:
    """Return the number that stands for the private items of an owner."""
    return int.from_bytes(hashlib.blake2b(owner.encode(), digest_size=8).digest(), signed=True) | 1


def occurrence_term(word: str, occurrence: int) -> str:
    """Return the term of the documents in which a word occurs at least so often."""
    if occurrence == 1:
        return word
    return f"{word}{_FILLER}{occurrence}" if occurrence in COUNTED_OCCURRENCES else _FILLER


def create_documents(passages: Iterable[Passage]) -> tuple[list[str], DocumentNumbers]:
    """Return the documents of some passages as JSON, and their numbers."""
    documents = []
    numbers: list[int] = []
    analyze = cache(_analyze_text)  # For this call only, so that no erased text stays in memory.
    for passage in passages:
        words, length, question_percent, name_count = analyze(passage.text)
        document = {
            "dense": passage.dense,
            "audience": passage.audience,
            "length": length,
            "question_percent": question_percent,
            "names": name_count,
            "root": passage.root,
            "start": passage.start,
            "end": passage.start + len(passage.text),
            "words": words,
        }
        if passage.is_section:
            document["is_section"] = 1
        else:
            document["stored_words"] = b64encode(words.partition(_FILLER)[0].encode()).decode()  # Each word once.
        documents.append(orjson.dumps(document).decode())
        numbers += passage.dense, passage.audience, length, question_percent, name_count, passage.is_section
    return documents, DocumentNumbers(*np.array(numbers, np.int64).reshape(-1, len(DocumentNumbers._fields)).T)


def _analyze_text(text: str) -> tuple[str, int, int, int]:
    """Return the fields `words`, `length`, `question_percent` and `names` of a text."""
    terms = _number_occurrences(tokenize(text))
    return " ".join(terms), len(terms), round(100 * question_share(text)), count_names(text)


def _number_occurrences(words: list[str]) -> list[str]:
    """Return a term for each word: first the distinct words, then the terms of their further occurrences."""
    if len(set(words)) == len(words):
        return words

    counts = Counter(words)
    further = [
        f"{word}{_FILLER}{occurrence}" if occurrence in COUNTED_OCCURRENCES else _FILLER  # `occurrence_term`, inlined
        for word, count in counts.items()
        if count > 1
        for occurrence in range(2, count + 1)
    ]
    return [*counts, *further]


def read_field(searcher: Searcher, name: str, addresses: list[DocAddress]) -> NDArray[np.int64]:
    return np.array(searcher.fast_field_values(name, addresses), np.int64)


def read_numbers(searcher: Searcher, addresses: list[DocAddress]) -> DocumentNumbers:
    required = (read_field(searcher, name, addresses) for name in DocumentNumbers._fields if name != "is_section")
    is_section = [value or 0 for value in searcher.fast_field_values("is_section", addresses)]
    return DocumentNumbers._make([*required, np.array(is_section, np.int64)])


def select_values(field: str, values: Sequence[int]) -> Query:
    """Return a query for the documents with one of these values, which adds nothing to their scores."""
    if len(values) == 1:  # Tantivy skips through the documents of one term, but reads all of those of a set.
        return Query.const_score_query(Query.term_query(SCHEMA, field, values[0], "basic"), 0.0)
    return Query.const_score_query(Query.term_set_query(SCHEMA, field, values), 0.0)


def find_documents(searcher: Searcher, query: Query, expected_count: int) -> list[tuple[float, DocAddress]]:
    """Return all documents that match, with their scores. Tantivy allocates memory for as many as are requested."""
    limit = expected_count + 1
    while len(hits := searcher.search(query, limit, count=False).hits) == limit:
        limit *= 8
    return hits


def read_pages(searcher: Searcher, first_dense: int = 0) -> Iterator[list[DocAddress]]:
    """Yield the addresses of all documents from a dense id on, some thousands at a time. The passages of a version are
    on one page."""
    last = searcher.search(Query.all_query(), 1, count=False, order_by_field="dense").hits
    for start in range(first_dense, last[0][0] + 1 if last else 0, PAGE_SIZE):
        page = Query.range_query(SCHEMA, "dense", FieldType.Integer, start, start + PAGE_SIZE, include_upper=False)
        yield [address for _, address in find_documents(searcher, page, min(2 * PAGE_SIZE, searcher.num_docs))]
