"""The reader's test of itself, with an ONNX Runtime whose products of 8-bit integers are wrong."""

import numpy as np
import pytest

from engine.embedding.adapted_minilm import AdaptedMiniLM
from engine.text.annotation.reader import WEIGHTS_FILE, Reader
from memql.errors import Refusal
from tests.harness.minilm_model import MODEL, needs_model


def encode(precision):
    """Return the vectors of a sentence, by the encoder that a reader loads."""
    models = []

    def load(arrays, digest):
        models.append(AdaptedMiniLM.load(MODEL, precision, arrays, digest))
        return models[0]

    Reader(load, WEIGHTS_FILE).load()
    if isinstance(model := models[0], Refusal):
        return model
    tokens = model.tokenize("I paid the rent.")
    return model.encode(tokens, [0] * len(tokens))


@needs_model
@pytest.mark.slow
def test_faulty_kernels_are_not_used(monkeypatch):
    floats = encode("float32")
    assert not isinstance(encode("int8"), Refusal)
    import onnxruntime

    class FaultySession(onnxruntime.InferenceSession):
        def __init__(self, graph, *arguments, **options):
            super().__init__(graph, *arguments, **options)
            self.shift = int(b"Quantize" in graph)

        def run(self, *arguments):
            return [np.roll(output, self.shift) for output in super().run(*arguments)]

    monkeypatch.setattr(onnxruntime, "InferenceSession", FaultySession)
    assert np.array_equal(encode("auto"), floats)
    assert encode("int8").problems[0].code == "EMBEDDER_UNSUPPORTED"
