"""Find a substring in many texts.

Texts are joined and searched together, which is three times faster than searching each of them, as long as few contain
the substring.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

_SEPARATOR = "\0"
_CHUNK_TEXTS = 2_048
"""Texts that are joined: some hundred kilobytes."""
_MAX_MATCHES = 64
"""Matches in a chunk after which its other texts are searched one by one."""


def find_substring(texts: Sequence[str], substring: str) -> NDArray[np.bool_]:
    """Return for each text whether it contains the substring."""
    if not substring or _SEPARATOR in substring:
        return np.array([substring in text for text in texts], np.bool_)
    result = np.zeros(len(texts), np.bool_)
    for start in range(0, len(texts), _CHUNK_TEXTS):
        _search_chunk(texts[start : start + _CHUNK_TEXTS], substring, result[start : start + _CHUNK_TEXTS])
    return result


def _search_chunk(texts: Sequence[str], substring: str, result: NDArray[np.bool_]) -> None:
    """Set `result` to true for the texts that contain the substring."""
    joined = _SEPARATOR.join(texts)
    position = joined.find(substring)
    if position < 0:
        return
    if joined.count(_SEPARATOR) == len(texts) - 1:
        index = end = 0
        for _ in range(_MAX_MATCHES):
            index += joined.count(_SEPARATOR, end, position)
            result[index] = True
            end = joined.find(_SEPARATOR, position)
            position = joined.find(substring, end) if end >= 0 else -1
            if position < 0:
                return
    result[:] = [substring in text for text in texts]
