"""The English MiniLM with the changes of a fine-tuning, which gives a vector for each token. It uses the embedder's
files, and has a session of its own."""

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from engine.embedding import minilm
from engine.embedding.minilm import Precision, Tokenize, Vectors
from engine.embedding.minilm_models import ENGLISH, VOCABULARY
from engine.embedding.minilm_onnx import Adapter
from engine.text.annotation.reader import WEIGHTS_FILE, Reader
from memql.errors import Refusal, unavailable

if TYPE_CHECKING:
    from onnxruntime import InferenceSession


def open_reader(directory: Path, precision: Precision = "auto", weights: Path = WEIGHTS_FILE) -> Reader:
    """Return the reader on the files of MiniLM in a directory."""
    return Reader(partial(AdaptedMiniLM.load, directory, precision), weights)


class AdaptedMiniLM:
    """Implements the reader's `Encoder`. Safe for any thread."""

    def __init__(self, session: "InferenceSession", tokenize: Tokenize) -> None:
        self._session, self._tokenize = session, tokenize

    @classmethod
    def load(
        cls, directory: Path, precision: Precision, arrays: Mapping[str, Vectors], digest: str
    ) -> "AdaptedMiniLM | Refusal":
        """Return the model, or why the published files in this directory can't be used."""
        if refusal := minilm.check_installation(directory):
            return refusal
        is_quantized = precision == "int8" or (precision == "auto" and minilm.has_fast_integer_products())
        try:
            tokenize = minilm.load_tokenizer(directory / VOCABULARY)
            return cls(
                minilm.open_session(directory, ENGLISH, tokenize, Adapter(arrays, digest), is_quantized=is_quantized),
                tokenize,
            )
        except Exception as error:  # neither package has a class for what it raises
            return minilm.refuse_packages(error)

    def tokenize(self, text: str) -> list[int]:
        return self._tokenize(text)

    def encode(self, tokens: Sequence[int], segments: Sequence[int]) -> Vectors | Refusal:
        inputs = {"ids": np.array([tokens], np.int64), "segments": np.array([segments], np.int64)}
        try:
            vectors: Vectors = self._session.run(None, inputs)[0]
        except Exception:  # ONNX Runtime's exceptions have no class of their own
            return unavailable("EMBEDDER_FAILED", "the model could not read a text", "check the free memory")
        return vectors
