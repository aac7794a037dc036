"""The English MiniLM with the changes of a fine-tuning, which gives a vector for each token. It uses the embedder's
files, and has a session of its own."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from engine.embedding import minilm
from engine.embedding.calibration import Vectors
from engine.embedding.minilm import MiniLM, Precision, Tokenize
from engine.embedding.minilm_models import ENGLISH, TEST_SENTENCES, VOCABULARY
from engine.embedding.minilm_onnx import Adapter
from engine.runtime.cache_files import read_cache_file, write_cache_file
from engine.runtime.refusals import unwrap
from engine.text.annotation.reader import WEIGHTS_FILE, Reader
from memql.errors import Refusal, unavailable

if TYPE_CHECKING:
    from onnxruntime import InferenceSession

_MIN_TEST_COSINE = 0.97
"""Least mean cosine between the vectors of a token in 8 bits and in floats. Rounding alone leaves more than 0.99."""


def open_reader(
    directory: Path, precision: Precision = "auto", weights: Path = WEIGHTS_FILE, embedder: MiniLM | None = None
) -> Reader:
    """Return the reader on the files of MiniLM in a directory. With an `embedder` on the same files, these are checked
    only once, and both have one tokenizer."""
    return Reader(partial(AdaptedMiniLM.load, directory, precision, embedder=embedder), weights)


class AdaptedMiniLM:
    """Implements the reader's `Encoder`. Safe for any thread."""

    def __init__(self, session: InferenceSession, tokenize: Tokenize) -> None:
        self._session, self._tokenize = session, tokenize

    @classmethod
    def load(
        cls,
        directory: Path,
        precision: Precision,
        arrays: Mapping[str, Vectors],
        digest: str,
        embedder: MiniLM | None = None,
    ) -> AdaptedMiniLM | Refusal:
        """Return the model, or why the published files in this directory can't be used."""
        has_same_files = embedder is not None and embedder.directory == directory and embedder.published == ENGLISH
        shared_tokenize = embedder.load_tokenizer() if embedder and has_same_files else None
        if shared_tokenize is None and (refusal := minilm.check_installation(directory)):
            return refusal

        try:
            tokenize = shared_tokenize or minilm.load_tokenizer(directory / VOCABULARY)

            def open_model(is_quantized: bool) -> AdaptedMiniLM:
                adapter = Adapter(arrays, digest)
                return cls(
                    minilm.open_session(directory, ENGLISH, tokenize, adapter, is_quantized=is_quantized), tokenize
                )

            if precision == "int8" or (precision == "auto" and minilm.has_fast_integer_products()):
                try:
                    return _open_tested(open_model, digest)
                except Exception:
                    if precision == "int8":
                        raise
            return open_model(False)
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


def _open_tested(open_model: Callable[[bool], AdaptedMiniLM], digest: str) -> AdaptedMiniLM:
    """Return the model in 8 bits. Raise `ArithmeticError` if it disagrees with floats: ONNX Runtime has other kernels
    for each kind of processor, and some have had faults."""
    name, version = "reader.test-vectors", repr((digest, TEST_SENTENCES))
    if not (content := read_cache_file(name, version)):
        content = _encode_test(open_model(False)).tobytes()
        write_cache_file(name, version, content)
    model = open_model(True)
    vectors = _encode_test(model)
    cosine = (vectors * np.frombuffer(content, np.float32).reshape(vectors.shape)).sum(axis=-1).mean()
    if cosine >= _MIN_TEST_COSINE:  # Written this way, since it may be NaN.
        return model
    raise ArithmeticError("the reader gets other vectors in 8 bits than in floats")


def _encode_test(model: AdaptedMiniLM) -> Vectors:
    tokens = model.tokenize(" ".join(TEST_SENTENCES))
    vectors = unwrap(model.encode(tokens, [0] * len(tokens)))
    return np.asarray(vectors / np.linalg.norm(vectors, axis=-1, keepdims=True), np.float32)
