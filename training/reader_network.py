"""MiniLM with the reader's outputs in PyTorch, and its conversion to the file that the package has."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np
import torch
from numpy.typing import NDArray
from safetensors.torch import load_file
from torch import Tensor
from torch.nn import functional

from engine.embedding.minilm_models import ENGLISH, WEIGHTS
from engine.embedding.minilm_onnx import HEADS, WIDTH, Adapter
from engine.text.annotation.reader import INDEPENDENT_OUTPUTS, OUTPUTS
from engine.text.annotation.spans import WORD_CLASSES
from engine.text.annotation.windows import Segment, Window

RANK = 40
NEW_WEIGHTS = ("segments", "head", "tagger")
"""The beginnings of the names that the published model lacks."""
_FROZEN = ("embeddings.word_embeddings.weight", "embeddings.position_embeddings.weight")
_FIRST_BIAS = -4.0
"""Most labels are rare."""


class Network:
    """`weights` has the published names, and the `NEW_WEIGHTS`."""

    def __init__(self, directory: Path) -> None:
        self._published = load_file(directory / WEIGHTS)
        names = [name for name in self._published if name.startswith(("encoder.", "embeddings.LayerNorm"))]
        self.weights = {name: self._published[name].clone() for name in names}
        first_type = self._published["embeddings.token_type_embeddings.weight"][:1]
        self.weights["segments"] = first_type + 0.01 * torch.randn(len(Segment), WIDTH)
        self.weights["head.weight"] = 0.01 * torch.randn(len(OUTPUTS), WIDTH)
        self.weights["head.bias"] = torch.zeros(len(OUTPUTS))
        self.weights["head.bias"][: len(INDEPENDENT_OUTPUTS)] = _FIRST_BIAS
        self.weights["tagger.weight"] = 0.01 * torch.randn(len(WORD_CLASSES), WIDTH)
        self.weights["tagger.bias"] = torch.tensor([_FIRST_BIAS if each else 0 for each in WORD_CLASSES])
        for weight in self.weights.values():
            weight.requires_grad_()

    def compute_logits(self, windows: Sequence[Window], dropout: float = 0) -> tuple[Tensor, Tensor]:
        """Return the logits for these windows, in the shapes (sentences, `OUTPUTS`) and (words, `WORD_CLASSES`)."""
        length = max(len(each.tokens) for each in windows)
        tokens = torch.tensor([[*each.tokens, *[0] * (length - len(each.tokens))] for each in windows])
        segments = torch.tensor([[*each.segments, *[0] * (length - len(each.tokens))] for each in windows])
        words, positions = (self._published[name] for name in _FROZEN)
        types = functional.embedding(segments, self.weights["segments"])
        rows = self._normalize(words[tokens] + positions[:length] + types, "embeddings.LayerNorm")
        rows = functional.dropout(rows, dropout)
        is_token = torch.arange(length) < torch.tensor([len(each.tokens) for each in windows])[:, None]
        for number in range(ENGLISH.layers):
            rows = self._apply_layer(rows, is_token[:, None, None], f"encoder.layer.{number}.")
        spans = [
            (row * length + start, row * length + end) for row, it in enumerate(windows) for start, end in it.sentences
        ]
        shares = torch.zeros(len(spans), len(windows) * length)
        for row, (start, end) in enumerate(spans):
            shares[row, start:end] = 1 / (end - start)
        firsts = [row * length + token for row, it in enumerate(windows) for each in it.words for token in each]
        rows = rows.flatten(0, 1)
        means, starts = functional.dropout(shares @ rows, dropout), functional.dropout(rows[firsts], dropout)
        return self._linear(means, "head"), self._linear(starts, "tagger")

    def compress(self) -> dict[str, NDArray[np.float16]]:
        """Return the arrays of an `Adapter`, and continue with the weights that they stand for."""
        arrays: dict[str, NDArray[np.float16]] = {}
        for name, weight in self.weights.items():
            difference = weight.detach() - self._published.get(name, 0)
            if name in self._published and difference.ndim == 2:
                left, values, right = torch.linalg.svd(difference, full_matrices=False)
                arrays[f"{name}.left"] = (left[:, :RANK] * values[:RANK]).half().contiguous().numpy()
                arrays[f"{name}.right"] = right[:RANK].half().contiguous().numpy()
            else:
                arrays[name] = difference.half().numpy()
        self.restore(arrays)
        return arrays

    def restore(self, *results: Mapping[str, NDArray[np.float16]]) -> None:
        """Continue with the mean of the weights that these results of `compress` stand for."""
        adapters = [Adapter({name: array.astype(np.float32) for name, array in it.items()}, "") for it in results]
        for name, weight in self.weights.items():
            difference = np.array([each.read_difference(name) for each in adapters]).mean(axis=0)
            weight.data = torch.from_numpy(difference) + self._published.get(name, 0)

    def _apply_layer(self, rows: Tensor, mask: Tensor, layer: str) -> Tensor:
        query, key, value = (
            self._linear(rows, f"{layer}attention.self.{name}").unflatten(2, (HEADS, -1)).transpose(1, 2)
            for name in ("query", "key", "value")
        )
        attended = functional.scaled_dot_product_attention(query, key, value, mask).transpose(1, 2).flatten(2)
        rows = rows + self._linear(attended, f"{layer}attention.output.dense")
        rows = self._normalize(rows, f"{layer}attention.output.LayerNorm")
        expanded = functional.gelu(self._linear(rows, f"{layer}intermediate.dense"))
        return self._normalize(rows + self._linear(expanded, f"{layer}output.dense"), f"{layer}output.LayerNorm")

    def _linear(self, rows: Tensor, name: str) -> Tensor:
        return functional.linear(rows, self.weights[f"{name}.weight"], self.weights[f"{name}.bias"])

    def _normalize(self, rows: Tensor, name: str) -> Tensor:
        return functional.layer_norm(
            rows, (WIDTH,), self.weights[f"{name}.weight"], self.weights[f"{name}.bias"], 1e-12
        )
