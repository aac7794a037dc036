"""The interface of embedders, which turn a text into a vector that represents its meaning.

The implementations are in this package. Without an embedder (None), searches use words alone and say so in their
results; no vector is ever made up.
"""

from collections.abc import Sequence
from contextlib import AbstractContextManager
from typing import Protocol

from engine.embedding.calibration import Calibration, Vectors
from engine.runtime import tracing
from memql.errors import Refusal


class Embedder(Protocol):
    """An embedding model. Safe to call from several threads."""

    @property
    def model(self) -> str:
        """The name of its vector space, recorded with each vector. Two models never share a name."""
        ...

    @property
    def width(self) -> int:
        """The number of dimensions of a vector."""
        ...

    @property
    def digest(self) -> str:
        """A digest of everything that its vectors depend on: of the weights for a local model, else of the requested
        model."""
        ...

    @property
    def passage_tokens(self) -> int:
        """The number of tokens that one vector represents well. A longer text gets a vector for each passage."""
        ...

    @property
    def reads_all_scripts(self) -> bool:
        """False if its vectors are known to mean little for texts that aren't in Latin letters."""
        ...

    @property
    def is_symmetric(self) -> bool:
        """Whether `embed` and `embed_queries` give a text the same vector."""
        ...

    def count_tokens(self, texts: Sequence[str]) -> Sequence[int]:
        """Return the number of tokens of each text; an estimate if the tokenizer isn't available."""
        ...

    def embed(self, texts: Sequence[str]) -> Vectors | Refusal:
        """Return unit vectors for the texts, in order, with the shape (texts, width), or why that isn't possible.
        The reason of the refusal is `INVALID` if one of the texts is the cause, so that others may succeed."""
        ...

    def embed_queries(self, texts: Sequence[str]) -> Vectors | Refusal:
        """Return vectors like `embed`, for texts that are searched for."""
        ...

    def calibrate(self) -> Calibration | Refusal:
        """Return what the cosines of this model mean, or why that can't be measured now. The first call may embed
        texts."""
        ...


def trace_embedding(model: str, text_count: int, *, is_remote: bool = False) -> AbstractContextManager[None]:
    return tracing.trace_model("embeddings", model, {"memql.texts": text_count}, is_remote=is_remote)
