"""Estimate the tokens of a prompt without knowing the model's tokenizer.

The size of a text is its bytes in UTF-8, of which three count as a token. Letters of some scripts count less than their
bytes, since current tokenizers have learned their words. Their sizes are a little above the most that o200k_base
needed for any of some paragraphs in each script.
"""

import math

import numpy as np

BYTES_PER_TOKEN = 3
"""English prose has more than four, but dates, numbers and code have fewer."""

_LETTER_SIZES = {
    (0x0370, 0x0400): 1.5,  # Greek
    (0x0400, 0x0590): 1.25,  # Cyrillic, Armenian
    (0x0590, 0x0600): 1.5,  # Hebrew
    (0x0600, 0x0700): 1.25,  # Arabic
    (0x0900, 0x0A00): 1.5,  # Devanagari, Bengali
    (0x0A00, 0x0A80): 2.25,  # Gurmukhi
    (0x0B80, 0x0C00): 1.5,  # Tamil
    (0x0C00, 0x0D80): 1.75,  # Telugu, Kannada, Malayalam
    (0x0E00, 0x0E80): 1.75,  # Thai
    (0x1000, 0x10A0): 2.25,  # Myanmar
    (0x10A0, 0x1100): 1.5,  # Georgian
    (0x1780, 0x1800): 2.25,  # Khmer
    (0x3040, 0x3100): 2.25,  # Hiragana, Katakana
    (0xAC00, 0xD7B0): 2.5,  # Hangul
}
"""By ranges of code points. A Chinese character takes up to a token, so it keeps its three bytes."""
_SIZES = np.repeat(np.array([1, 2, 3, 4], np.float32), [0x80, 0x780, 0xF800, 1])
for (_start, _end), _size in _LETTER_SIZES.items():
    _SIZES[_start:_end] = _size


def measure_size(text: str) -> int:
    """Return the size of a text, which is at least its length and at most its bytes."""
    if text.isascii():
        return len(text)
    code_points = np.frombuffer(text.encode("utf-32-le", "surrogatepass"), "<u4")
    return math.ceil(float(_SIZES.take(code_points, mode="clip").sum(dtype=np.float64)))


def estimate_prompt_tokens(text: str) -> int:
    return -(-measure_size(text) // BYTES_PER_TOKEN)
