"""Find the words of a request that say which records it means: "tents" in "Which tents do you sell?".

A logistic regression scores each word by its neighbours and by how common it is. `./run train records` fits it.
"""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

import orjson

from engine.memory.context.records.intent import WEIGHTS_FOLDER
from engine.text.names.usage import measure_frequency

WORD_WEIGHTS_PATH = WEIGHTS_FOLDER / "search-words.json"
TOKEN = re.compile(r"\w+(?:['’]\w+)?|[.,?!:$€£#]")
_MAX_WORDS = 10
_MIN_PROBABILITY = 0.08
_SHARE_OF_BEST = 0.37
_COMMON_ZIPF = 4.8
"""A rarer neighbour counts only by its frequency, so that the weights hold for any catalog."""


class SearchWord(NamedTuple):
    text: str
    start: int
    probability: float
    rarity: float
    """From 0.5 for the most common words to 4 for those that are rarer than one in a million."""

    @property
    def weight(self) -> float:
        return self.probability * self.rarity


def find_search_words(text: str) -> list[SearchWord]:
    """Return the most likely ones in the order of the text."""
    tokens = list(TOKEN.finditer(text))
    weights = _load_weights()
    words = []
    for token, features in zip(tokens, list_features([token[0] for token in tokens]), strict=True):
        probability = 1 / (1 + math.exp(-sum(weights.get(feature, 0) for feature in features)))
        if probability >= _MIN_PROBABILITY and token[0][0].isalnum():
            rarity = min(max(7 - measure_frequency(token[0].lower()), 0.5), 4)
            if token[0].isdigit():  # The list of frequencies lacks numbers, and short ones are everywhere.
                rarity = min(len(token[0]) / 2, rarity)
            words.append(SearchWord(token[0], token.start(), probability, rarity))

    best = sorted(words, key=lambda word: -word.probability)[:_MAX_WORDS]
    likely = (word for word in best if word.probability >= _SHARE_OF_BEST * best[0].probability)
    return sorted(likely, key=lambda word: word.start)


def list_features(tokens: Sequence[str]) -> Iterator[list[str]]:
    """Yield the names of the features of each token."""
    words = [re.sub("['’]", "", token.lower()) for token in tokens]
    shapes = ["^", "^", *map(_find_shape, words), "$", "$"]
    for index, (token, word) in enumerate(zip(tokens, words, strict=True)):
        second_before, before, shape, after, second_after = shapes[index : index + 5]
        is_marked = token[0].isupper() and before not in ("^", ".", "?", "!")
        yield [
            "bias",
            f"word {word}",
            f"shape {shape}",
            f"frequency {round(2 * measure_frequency(word))}",
            f"capital {is_marked}",
            f"after {before}",
            f"after {second_before} {before}",
            f"before {after}",
            f"before {after} {second_after}",
            f"pair {before} {shape}",
            f"leads {shape} {after}",
        ]


def _find_shape(word: str) -> str:
    if any(map(str.isdigit, word)):
        return "NUMBER" if word.isdigit() else "CODE"
    return word if not word[0].isalpha() or measure_frequency(word) >= _COMMON_ZIPF else "RARE"


@cache
def _load_weights() -> Mapping[str, float]:
    weights: Mapping[str, float] = orjson.loads(WORD_WEIGHTS_PATH.read_bytes())
    return weights
