"""Decide whether a read may use the file of analyses, and which of them it can trust."""

import zlib
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path

import engine.text
import memql.text
from engine.database.projections.analysis_file import AnalysisKind
from engine.database.read.read_view import ReadView


class StoredAnalyses:
    """The analyses for one view. `vectors` names the model and the state of the vectors that label its sentences.

    A view with withheld words has other texts, and one with grants may not see who has said something. Neither uses
    the file.
    """

    def __init__(self, view: ReadView, vectors: str) -> None:
        self._view, self._vectors = view, vectors
        self._is_usable = not (view.redact or view.scope.shared.owners)
        self._had_vectors = self._has_vectors

    @property
    def _has_vectors(self) -> bool:
        return not self._vectors or self._view.stores.vectors.position >= self._view.position

    @property
    def is_writable(self) -> bool:
        return self._is_usable and self._view.analysis_file.is_in_use and self._had_vectors and self._has_vectors

    @property
    def _producer(self) -> int:
        return zlib.crc32(self._vectors.encode(), _digest_sources())

    def read(self, kind: AnalysisKind, dense_ids: Sequence[int]) -> dict[int, bytes]:
        is_useful = dense_ids and self._is_usable and self._view.analysis_file.is_in_use
        return self._view.analysis_file.read(kind, self._producer, dense_ids) if is_useful else {}

    def write(self, kind: AnalysisKind, analyses: Iterable[tuple[int, bytes]]) -> None:
        """Store analyses by version. They are computed only if they can be stored."""
        if self.is_writable:
            self._view.analysis_file.write(kind, self._producer, dict(analyses))


@cache
def _digest_sources() -> int:
    """Return a checksum of the code, word lists and weights that analyse texts. They change between releases too."""
    digest = zlib.crc32(memql.__version__.encode())
    for folder in (Path(file).parent for file in (__file__, engine.text.__file__, memql.text.__file__)):
        for path in sorted(each for each in folder.rglob("*") if each.suffix in (".py", ".toml", ".npz")):
            digest = zlib.crc32(path.read_bytes(), digest)
    return digest
