"""All the numbers that a text can be read to have. Which of them it means is for a language model to say."""

import re
import unicodedata
from collections.abc import Iterator
from decimal import Decimal
from itertools import pairwise
from typing import NamedTuple

from engine.text.english import grammar
from engine.text.english.grammar import FACTORS, NUMERALS, SMALL_UNITS
from engine.text.languages.detection import find_language
from engine.text.languages.numbers import read_chinese_number

_SPELLED_LANGUAGES = ("de", "es", "fr", "it", "nl", "pt")
"""Those that text2num reads beside English."""
_CHINESE = re.compile("[零〇一二两三四五六七八九十百][零〇一二两三四五六七八九十百千万]*")
_NUMBER = re.compile(r"(?P<digits>\d{1,30}(?:[.,'’]\d{1,30}){0,10}|(?<![\w.])\.\d{1,30})[ -]?(?P<unit>%|[^\W\d_]+)?")
_GROUPED = re.compile(r"[1-9]\d{0,2}(?P<mark>[.,'’])(?:\d{2,3}(?P=mark))*\d{3}(?:(?!(?P=mark))[.,](?P<fraction>\d+))?")
"""With groups of two digits too, as in India."""
_SIMPLE = re.compile(r"\d*[.,]?\d+")
_QUOTIENT = re.compile(r"(?<![\d/])(?:(\d{1,9}) ?)??(\d{1,2})[/⁄]([1-9]\d?)(?![\d/])")
_FRACTION = re.compile("[¼-¾⅐-⅞]")
_WORD = re.compile(r"[^\W\d_]+")
_MAX_JOINED = 4
_CENTURIES = (1_900, 2_000)


class _Number(NamedTuple):
    start: int
    end: int
    digits: str
    unit: str


def list_readings(text: str) -> set[Decimal]:
    """Return the numbers of a text without their signs, in digits or words, and in any convention.

    >>> sorted(map(str, list_readings("0.125 inch, or 1.250")))
    ['0.125', '1.250', '1250']
    >>> {1_200_000_000, 240, 1987} <= list_readings("€1.2bn, two hundred and forty, nineteen eighty seven")
    True
    """
    readings = {Decimal(NUMERALS[word]) for word in _WORD.findall(text.casefold()) if word in NUMERALS}
    for spelling in spell_in_digits(text):
        numbers = [_Number(*it.span("digits"), it["digits"], it["unit"] or "") for it in _NUMBER.finditer(spelling)]
        for index, number in enumerate(numbers):
            readings.update(_read_scaled(number))
            readings.update(_read_joined(spelling, numbers[index : index + _MAX_JOINED]))
        for whole, numerator, denominator in _QUOTIENT.findall(spelling):
            readings.add(int(whole or 0) + Decimal(numerator) / int(denominator))
    return readings


def spell_in_digits(text: str) -> list[str]:
    """Return a text in lower case: as it is, and with digits for the numbers that it has in words."""
    from text_to_num import alpha2digit  # Only a tenant that fills types needs it.

    plain = unicodedata.normalize("NFKC", _FRACTION.sub(r" \g<0>", text)).casefold()
    plain = plain.encode("utf-8", "replace").decode()

    english = grammar.SPOKEN_ZERO.sub("zero", grammar.ONE_OF.sub("1", grammar.HALF_OF.sub("0.5 ", plain)))
    english = grammar.AND_A_HALF.sub(r"\1.5", alpha2digit(english, "en", 0))
    spellings = [plain, grammar.REPEATED_DIGIT.sub(r"\1 \1", english)]

    spellings.append(_CHINESE.sub(lambda match: f"{read_chinese_number(match[0]):.0f}", plain))
    if (language := find_language(text)) in _SPELLED_LANGUAGES:
        spellings.append(alpha2digit(plain, language, 0))
    return list(dict.fromkeys(spellings))


def _read_digits(digits: str) -> Iterator[Decimal]:
    """Yield the values of digits with separators. What can't be one number is a list, a date or a version."""
    is_simple = _SIMPLE.fullmatch(digits)
    grouped = _GROUPED.fullmatch(digits)
    if is_simple:
        yield Decimal(digits.replace(",", "."))
    if grouped:
        whole = digits[: grouped.start("fraction") - 1] if grouped["fraction"] else digits
        yield Decimal(f"{''.join(filter(str.isdecimal, whole))}.{grouped['fraction'] or ''}")
    if not (is_simple or grouped):
        yield from map(Decimal, re.findall(r"\d+", digits))


def _read_scaled(number: _Number) -> Iterator[Decimal]:
    """Yield the values of a number, also by the word after it: the "m" of "12 m" may be a million, or metres."""
    unit = number.unit.removesuffix("s") if number.unit.isascii() else number.unit[0]  # Chinese has no spaces.
    for value in _read_digits(number.digits):
        yield value
        yield value * FACTORS.get(unit, 1)
        yield value / SMALL_UNITS.get(unit, 1)
    if len(number.digits) == 2:
        yield from (century + Decimal(number.digits) for century in _CENTURIES)


def _read_joined(text: str, numbers: list[_Number]) -> Iterator[Decimal]:
    """Yield what the first number gives with those right after it: "19 87", "1 200 000", and "4.5 1000000" from "four
    and a half million"."""
    digits = numbers[0].digits
    for previous, number in pairwise(numbers):
        if text[previous.end : number.start] != " ":
            return
        if re.fullmatch("10{2,}", number.digits):
            yield from (value * int(number.digits) for value in _read_digits(digits))
        digits += number.digits
        yield from _read_scaled(number._replace(digits=digits))
