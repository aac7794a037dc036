"""Read numbers that are written in the words of other languages."""

import re
import unicodedata

from engine.text.languages.cues import UNSPACED_LANGUAGES, read_phrases

_NUMERALS = "零〇一二两三四五六七八九十百"
_VALUES = (*range(1, 21), *range(30, 101, 10))
"""Those of the `numbers` in times.toml."""


def create_count_pattern(language: str) -> str:
    """Return a pattern without groups for a small number, in digits or words."""
    if language in UNSPACED_LANGUAGES:
        return rf"(?<![\d千万第{_NUMERALS}])(?:\d{{1,3}}|[{_NUMERALS}]{{1,3}})"
    if not (words := "|".join(read_phrases("times", language, "numbers"))):
        return r"\d{1,3}"
    joint = "|".join(["[ -]", *(f" {each} " for each in read_phrases("times", language, "and"))])
    return rf"\d{{1,3}}|(?:{words})(?:(?:{joint})(?:{words}))?"


def read_count(text: str, language: str) -> int:
    """Return the number that `create_count_pattern` has matched. Of a range such as "two three", return the end."""
    if text.isdecimal():
        return int(text)
    if language in UNSPACED_LANGUAGES:
        return int(read_chinese_number(text))
    numbers = list(zip(read_phrases("times", language, "numbers"), _VALUES, strict=False))
    values = [value for pattern, value in numbers if re.fullmatch(pattern, text)] or [
        value for word in re.split("[ -]", text) for pattern, value in numbers if re.fullmatch(pattern, word)
    ]
    return sum(values) if values[0] > values[-1] else values[-1]


def read_chinese_number(numerals: str) -> float:
    """Return the value of Chinese numerals. A last digit without a power counts the next lower one.

    >>> [read_chinese_number(each) for each in ("二百三十六", "四百五", "一百零五", "十二", "两万三")]
    [236.0, 450.0, 105.0, 12.0, 23000.0]
    """
    total, digit, power = 0.0, 0.0, 10.0
    for value in (2 if each == "两" else unicodedata.numeric(each) for each in numerals):
        if value >= 10:
            total = (total + digit) * value if value > 1_000 else total + (digit or 1) * value
            digit, power = 0, value
        else:
            digit, power = value, power if value else 10
    return total + digit * power / 10
