"""One commit of the text index, with the number and the length of the documents of each audience."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple, TypeAlias

import numpy as np
from tantivy import Searcher

from engine.database.projections.texts.documents import DocumentNumbers


class CorpusSize(NamedTuple):
    """A number of documents, and of the words in them."""

    documents: int = 0
    words: int = 0


AudienceSizes: TypeAlias = Mapping[int, CorpusSize]


@dataclass(frozen=True)
class TextSnapshot:
    """`sizes` has the audiences with documents. `has_deleted` says whether Tantivy's statistics count deleted ones."""

    searcher: Searcher
    sizes: AudienceSizes
    has_deleted: bool

    @cached_property
    def total_size(self) -> CorpusSize:
        return add_sizes(self.sizes.values())


def add_sizes(sizes: Iterable[CorpusSize]) -> CorpusSize:
    return CorpusSize(*map(sum, zip(*sizes, strict=True)))


def count_documents(sizes: dict[int, CorpusSize], documents: DocumentNumbers, sign: int = 1) -> None:
    """Add these documents to the sizes of their audiences, or with `sign` -1 subtract them."""
    audiences, indexes, counts = np.unique(documents.audience, return_inverse=True, return_counts=True)
    lengths = np.bincount(indexes, documents.length).astype(np.int64)
    for audience, count, length in zip(audiences.tolist(), counts.tolist(), lengths.tolist(), strict=True):
        old = sizes.pop(audience, CorpusSize())
        if remaining_count := old.documents + sign * count:
            sizes[audience] = CorpusSize(remaining_count, old.words + sign * length)
