"""Find out what the cosines of an embedding model mean.

Unrelated texts have a cosine near 0 with MiniLM, and near 0.73 with e5. All thresholds were chosen for the English
MiniLM, the reference. The threshold of another model is the cosine that the same share of pairs of fixed texts reaches.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from engine.embedding.calibration_texts import CALIBRATION_TEXTS, SMALL_TALK
from memql.errors import Refusal

Vectors = NDArray[np.float32]
Embed = Callable[[Sequence[str]], Vectors | Refusal]


@dataclass(frozen=True, slots=True)
class Calibration:
    """The cosines of one model that stand for those of the reference."""

    unrelated: float
    """Of two texts that have nothing in common."""
    similar: float
    """Above which two memories are SIMILAR_TO each other."""
    no_match: float
    """Of a query and a text with the relevance 0."""
    full_match: float
    """Of a query and a text with the relevance 1. It may be higher than any cosine."""

    def convert_matches(self, cosines: Vectors) -> Vectors:
        """Return the cosines of texts with a query on the scale of the reference. 0 means no vector, and stays."""
        return np.where(cosines == 0, cosines, (cosines - self.no_match) / (self.full_match - self.no_match))

    def convert_sums(self, products: Vectors, lengths: Vectors, weights: Vectors) -> Vectors:
        """Return the cosines of weighted sums of unit vectors with a query, on the scale of the reference. The
        arguments have, for each sum, its product with the query, its length, and the total weight of its vectors.

        `convert_matches` would overrate them: what all texts have in common adds up, and the rest cancels out.
        """
        matches = (products - self.no_match * weights) / (self.full_match - self.no_match)
        squares = (lengths**2 - self.unrelated * weights**2) / (1 - self.unrelated)
        # The sum of three unrelated vectors is the shortest that is expected.
        reference_lengths = np.sqrt(np.maximum(squares, weights**2 / 3))
        return (matches / np.where(weights > 0, reference_lengths, 1)).astype(np.float32)


REFERENCE = Calibration(unrelated=0.0, similar=0.7, no_match=0.0, full_match=1.0)
"""The English MiniLM. In a conversation, it makes about half a SIMILAR_TO relation for each message."""

_REFERENCE_MEDIAN = 0.049
"""The median cosine of two statements."""
_SIMILAR_QUANTILE = 0.98822
"""Share of the pairs of statements in small talk that are not similar for the reference."""
_MATCH_QUANTILES = {0.1: 0.77729, 0.3: 0.96577}
"""For two cosines of the reference, the share of the pairs of a question and a statement that are below."""
_MAX_HIDDEN_ANSWERS = 1 / 3
"""Share of the answers that may be below the higher of these cosines. It is a fifth for the reference, and half for
e5."""
_MIN_SPAN = 0.01
"""Least difference between the cosines of no match and of a full one."""
_DECIMALS = 3
"""The last digits of an API's vectors differ from one request to the next."""


def measure_calibration(embed: Embed, embed_queries: Embed) -> Calibration | Refusal | None:
    """Embed 120 short texts, and return the calibration of the model, or why they can't be embedded. Return None if the
    model doesn't tell which of them belong together, as one for another language may not."""
    statements, paraphrases, questions = zip(*CALIBRATION_TEXTS, strict=True)
    frames = len(SMALL_TALK)
    messages = [
        *(SMALL_TALK[row % frames].format(text) for row, text in enumerate(statements)),
        *(SMALL_TALK[(row + row // frames) % frames].format(text) for row, text in enumerate(paraphrases)),
    ]
    vectors = embed([*statements, *paraphrases, *messages])
    if isinstance(vectors, Refusal):
        return vectors
    queries = embed_queries(questions)
    if isinstance(queries, Refusal):
        return queries
    plain, framed = np.split(vectors.astype(np.float64), 2)
    cosines = _pair_cosines(plain)
    paraphrase_cosines = np.einsum("ij,ij->i", *np.split(plain, 2))
    no_match, full_match = _measure_matches(queries @ plain.T)
    if np.median(paraphrase_cosines) <= np.quantile(cosines, 0.9) or full_match - no_match < _MIN_SPAN:
        return None
    unrelated = max(0, (np.median(cosines) - _REFERENCE_MEDIAN) / (1 - _REFERENCE_MEDIAN))
    similar = np.quantile(_pair_cosines(framed), _SIMILAR_QUANTILE)
    return Calibration(*(round(float(each), _DECIMALS) for each in (unrelated, similar, no_match, full_match)))


def _measure_matches(cosines: NDArray[np.float64]) -> tuple[float, float]:
    """Return the cosines of the relevances 0 and 1, from those of each question with all statements and paraphrases."""
    low, high = _MATCH_QUANTILES
    low_cosine, high_cosine = np.quantile(cosines, [*_MATCH_QUANTILES.values()]).tolist()
    span = (high_cosine - low_cosine) / (high - low)
    answers = np.concatenate([np.diagonal(half) for half in np.hsplit(cosines, 2)])
    if np.mean(answers < high_cosine) > _MAX_HIDDEN_ANSWERS:
        # No threshold separates the answers of this model from the rest. A needless hit costs less than a hidden one.
        high_cosine = float(answers.min())
    no_match = high_cosine - high * span
    return no_match, no_match + span


def _pair_cosines(vectors: NDArray[np.float64]) -> NDArray[np.float64]:
    cosines: NDArray[np.float64] = (vectors @ vectors.T)[np.tril_indices(len(vectors), -1)]
    return cosines
