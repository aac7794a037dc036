"""How common English words and pairs of them are.

The frequencies of words are those of the package `wordfreq`. It knows neither case nor pairs, so these are counted in
our own corpus by `./run train names`.
"""

import math
import zlib
from array import array
from bisect import bisect_left
from functools import cache
from pathlib import Path

import numpy as np

WEIGHTS_FOLDER = Path(__file__).with_name("weights")
UNLISTED_FREQUENCY = 2.5
_HIGH_FREQUENCY = 4.3
_RARE_FREQUENCY = 3.6


@cache
def _load_frequencies() -> dict[str, float]:
    import wordfreq

    # The small list ends at one in a million words, and takes a tenth of the memory of the large one.
    return {word: math.log10(share) + 9 for word, share in wordfreq.get_frequency_dict("en", "small").items()}


def measure_frequency(word: str) -> float:
    """Return the frequency of a folded word on the Zipf scale: 3 is once in a million words, and 6 in a thousand."""
    return _load_frequencies().get(word, UNLISTED_FREQUENCY)


def is_listed(word: str) -> bool:
    return word in _load_frequencies()


def is_frequent(word: str) -> bool:
    return measure_frequency(word) >= _HIGH_FREQUENCY


def is_rare(word: str) -> bool:
    return measure_frequency(word) < _RARE_FREQUENCY and not word.isdigit()


def hash_phrase(phrase: str) -> int:
    return zlib.crc32(phrase.encode(errors="replace"))


@cache
def _load_counts() -> tuple[array[int], array[int]]:
    with np.load(WEIGHTS_FOLDER / "phrases.npz") as arrays:
        return array("I", arrays["hashes"].tobytes()), array("H", arrays["counts"].tobytes())


def count_phrase(phrase: str) -> int:
    """Return how often the corpus repeats a word or a pair in lower case, or a word with a capital in a sentence."""
    hashes, counts = _load_counts()
    code = hash_phrase(phrase)
    index = bisect_left(hashes, code)
    return counts[index] if index < len(hashes) and hashes[index] == code else 0
