"""An embedder for tests that needs no model. It hashes words, so texts with common words have similar vectors."""

import re
import zlib
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from engine.embedding.calibration import REFERENCE, Calibration
from memql.errors import Refusal, unavailable

EMBEDDER_FAILURE = unavailable("EMBEDDER_FAILED", "the model does not respond", "try again later")


class HashEmbedder:
    """Maps each word to a fixed direction. `calls` records the texts of each call; if `failure` is set, calls return
    it."""

    model = "word-hashes"
    width = 96
    digest = "0"
    passage_tokens = 250
    reads_all_scripts = True
    is_symmetric = False

    def __init__(self) -> None:
        self.failure: Refusal | None = None
        self.calls: list[list[str]] = []

    @staticmethod
    def count_tokens(texts: Sequence[str]) -> list[int]:
        return [len(text.split()) for text in texts]

    def embed(self, texts: Sequence[str]) -> NDArray[np.float32] | Refusal:
        self.calls.append(list(texts))
        if self.failure:
            return self.failure
        rows = np.array([self._embed_text(text) for text in texts])
        unit: NDArray[np.float32] = (rows / np.linalg.norm(rows, axis=1, keepdims=True)).astype(np.float32)
        return unit

    def embed_queries(self, texts: Sequence[str]) -> NDArray[np.float32] | Refusal:
        return self.embed(texts)

    def calibrate(self) -> Calibration:
        return REFERENCE

    def _embed_text(self, text: str) -> NDArray[np.float64]:
        row = np.full(self.width, 1e-3)
        for word in re.findall(r"\w+", text.casefold()):
            rng = np.random.default_rng(zlib.crc32(word.encode()))
            row += rng.normal(size=self.width)
        return row
