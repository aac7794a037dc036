"""A file with the traits of texts and the sizes of audiences, so that opening the index reads only later documents.

The seal of the index covers the file, and deletes it if it is damaged or belongs to another index.
"""

from pathlib import Path

import numpy as np
from tantivy import Searcher

from engine.database.projections.texts.documents import read_numbers, read_pages
from engine.database.projections.texts.snapshot import AudienceSizes, CorpusSize, add_sizes, count_documents
from engine.database.projections.texts.text_traits import TextTraits

FILE_NAME = "statistics-1.arrays"
"""Format 1: arrays in NumPy's format. The first has audience, documents and words in each row; the traits follow."""
MAX_LATER_DOCUMENTS = 10_000
"""Documents after which the file is written again. Opening reads so many in a hundredth of a second."""


class StatisticsCheckpoint:
    """The checkpoint in the folder of one index."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / FILE_NAME
        self._document_count = 0

    def load(self, searcher: Searcher) -> tuple[TextTraits, AudienceSizes]:
        """Return the statistics of all documents: from the file if there is one, and the rest from the index."""
        traits, sizes = TextTraits(), {}
        if has_file := self._path.exists():
            with self._path.open("rb") as file:
                sizes = {audience: CorpusSize(*size) for audience, *size in np.load(file).tolist()}
                traits.read(file)
        self._document_count = add_sizes(sizes.values()).documents
        for addresses in read_pages(searcher, traits.find_end()):
            documents = read_numbers(searcher, addresses)
            traits.add(documents)
            count_documents(sizes, documents)
        # A release that doesn't know the file seals it unchanged after an erasure.
        if has_file and add_sizes(sizes.values()).documents != searcher.num_docs:
            self.remove()
            return self.load(searcher)
        return traits, sizes

    def update(self, traits: TextTraits, sizes: AudienceSizes, document_count: int) -> None:
        """Write the file if it lacks too many documents."""
        if document_count - self._document_count > MAX_LATER_DOCUMENTS:
            with self._path.open("wb") as file:
                np.save(file, np.array([(audience, *size) for audience, size in sizes.items()], np.int64))
                traits.write(file)
            self._document_count = document_count

    def remove(self) -> None:
        self._path.unlink(missing_ok=True)
        self._document_count = 0
