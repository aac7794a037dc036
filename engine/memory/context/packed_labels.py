"""The probabilities of labels in one byte each, as the analyses of messages store them.

A byte stands for the root of a probability, so that small ones keep their order of magnitude.
"""

import numpy as np
from numpy.typing import NDArray

from engine.text.labels.labels import Labels, Probabilities


def pack_probabilities(probabilities: Probabilities) -> NDArray[np.uint8]:
    packed: NDArray[np.uint8] = np.rint(np.sqrt(probabilities) * 255).astype(np.uint8)
    return packed


def unpack_probabilities(packed: NDArray[np.uint8]) -> Probabilities:
    return np.square(packed / np.float32(255), dtype=np.float32)


def round_labels(labels: Labels) -> Labels:
    """Return them as they are stored, so that a context is the same with and without a stored analysis."""
    return Labels(unpack_probabilities(pack_probabilities(labels.probabilities)))
