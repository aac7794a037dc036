"""The score of a text for some words: BM25, with the repetitions of a word and the length as separate factors.

    score = length_factor(length / mean length) · Σ weight of each counted occurrence of a word

The weights are whole multiples of a unit, so that their sum is the same in any order.
"""

import math
from collections.abc import Mapping
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

K1, B = 1.2, 0.75
"""The same values as in Tantivy."""
COUNTED_OCCURRENCES = (1, 2, 3, 5)
"""The occurrences of a word in a text that raise its score. In BM25, all further ones add about as much as the
second."""
UNITS = 1 << 16
"""Units in the sum of all weights of a query. The rounding errors of Tantivy's 24 bits stay far below half a unit."""
_SATURATION = [(K1 + 1) * count / (count + K1) for count in (0, *COUNTED_OCCURRENCES)]
_GAINS = [more - fewer for fewer, more in pairwise(_SATURATION)]


def inverse_frequency(document_frequency: int, document_count: int) -> float:
    """Return the weight of a word: the fewer documents have it, the more it says."""
    return math.log1p((document_count - document_frequency + 0.5) / (document_frequency + 0.5))


def divide_weights(weights: Mapping[str, float]) -> tuple[float, dict[str, list[int]]]:
    """Return the unit for the weights of these words, and the units that each counted occurrence of each word adds."""
    unit = math.fsum(weights.values()) * _SATURATION[-1] / UNITS
    return unit, {word: [round(weight * gain / unit) or 1 for gain in _GAINS] for word, weight in weights.items()}


def length_factors(lengths: NDArray[np.int64], mean_length: float) -> NDArray[np.float64]:
    return (K1 + 1) / (1 + K1 * (1 - B + B * lengths / mean_length))
