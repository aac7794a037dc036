"""Find numbers with their currencies or units, and write them."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from engine.text.english import amounts as english
from engine.text.english.amount_words import CURRENCIES, UNITS
from memql.text.lazy_pattern import compile_lazily

UNKNOWN_CURRENCY = "MONEY"
"""The unit of a price whose speaker has named none."""
READINGS = frozenset(["kg", "lb", "bpm"])
"""Units of a state, whose values can't be added."""
DISTANCES = frozenset(["km", "miles", "yards"])
MAX_SENTENCE_LENGTH = 600

_SYMBOLS = {"USD": "$", "EUR": "€", "GBP": "£", "INR": "₹", "JPY": "¥", UNKNOWN_CURRENCY: ""}
_CURRENCIES = {word: code for code, words in CURRENCIES.items() for word in words.split(", ")}
_CURRENCIES |= {code.lower(): code for code in CURRENCIES}
_UNITS: dict[str, tuple[str, float]] = {word: (code, 1) for word, code in _CURRENCIES.items()} | {
    word: (name, factor)
    for name, factors in UNITS.items()
    for words, factor in factors.items()
    for word in words.split()
}
_UNITS |= english.SMALL_COINS
_PREFIXES = [each for each in _CURRENCIES if len(each) <= 3 and each not in {*english.AMBIGUOUS_CODES, "won", "bob"}]


def _any_of(words: list[str]) -> str:
    return "|".join(map(re.escape, sorted(words, key=lambda word: (-len(word), word))))


_SPACED_DIGITS = r"[1-9]\d{0,2}(?:[ \xa0\u2009\u202f']\d{3}){1,2}(?:[.,]\d\d?)?(?![a-z]|[ \xa0\u2009\u202f]\d{3})"
"""Thousands as French, Nordic, Slavic and Swiss writers group them."""
_QUANTITY = compile_lazily(
    rf"(?<![\w/#@])(?<!\d[.,:-])(?<![a-z]-)(?:(?P<idiom>{_any_of([*english.IDIOMS])})\b"
    rf"|(?:(?P<prefix>{_any_of(_PREFIXES)}) ?)?"
    rf"(?:(?P<digits>{_SPACED_DIGITS}|\d{{1,9}}(?:[.,٫٬،⹁]\d{{1,3}}){{0,4}})(?![.,:/-]?\d)|(?P<spelled>{english.SPELLED_NUMBER})\b)"
    rf"(?P<half>{english.AND_A_HALF})?(?: ?(?P<scale>{_any_of([*english.SCALES])})\b)?"
    rf"(?:(?:{english.MORE}| ?)(?P<unit>{_any_of([*_UNITS])})s?)?"
    rf"(?:{english.BEFORE_MINUTES}|(?![\w-])))"
)
_UNIT_WORD = compile_lazily(
    rf"(?<!\w)({_any_of([word for word in _UNITS if len(word) > 1 or not word.isalpha()])})s?(?!\w)"
)
_DIGIT = compile_lazily(r"\d")
_WORD = compile_lazily(r"[a-z]+")
_SPELLED = {*english.NUMBER_WORDS, *english.SCALES, *english.IDIOMS, "hour"}


@dataclass(frozen=True, slots=True)
class Quantity:
    """A number at some characters of a text. `unit` is empty if it has none. `has_cents`: it has two decimals."""

    start: int
    end: int
    value: float
    unit: str
    has_cents: bool = False
    is_spelled: bool = False


def may_have_number(text: str) -> bool:
    return bool(_DIGIT.search(text)) or not _SPELLED.isdisjoint(_WORD.findall(text.lower()))


def may_be_time(value: float) -> bool:
    """Return whether a number with two decimals is like a time of day, as "7.45" is."""
    minutes = round(value * 100) % 100
    return value < 24 and minutes < 60 and minutes % 5 == 0


def is_currency(unit: str) -> bool:
    return unit.isupper()


def find_units(text: str) -> set[str]:
    """Return the units and currencies that a folded text names."""
    return {_UNITS[word][0] for word in _UNIT_WORD.findall(text) if word not in english.AMBIGUOUS_CODES}


def find_quantities(text: str) -> Iterator[Quantity]:
    """Iterate over the numbers of a folded sentence that have a unit or may be a price or a count.

    >>> [(each.value, each.unit) for each in find_quantities("800m at 7, then 12,50 € for lunch")]
    [(0.8, 'km'), (12.5, 'EUR')]
    """
    end = 0
    for match in _QUANTITY.finditer(text):
        if match.start() >= end and (quantity := _read_quantity(match, text)) and quantity.value > 0:
            end = quantity.end
            yield quantity


def _read_quantity(match: re.Match[str], text: str) -> Quantity | None:
    start, end = match.span()
    if match["idiom"]:
        return Quantity(start, end, *english.IDIOMS[match["idiom"]])
    value = _read_digits(match["digits"]) if match["digits"] else _read_spelled(match["spelled"])
    value = (value + 0.5 * bool(match["half"])) * english.SCALES.get(match["scale"], 1)
    unit, factor = _UNITS.get(match["unit"], ("", 1))
    if match["prefix"] and not is_currency(unit):
        unit, factor = _CURRENCIES[match["prefix"]], 1e6 if match["unit"] == "m" else 1
    elif match["unit"] == "p" and value >= 100:  # "1080p"
        return None
    elif match["unit"] == "pound" and english.WEIGHING.search(text):
        unit = "lb"
    elif factor == 60 and text.startswith(english.AND_A_HALF, end):
        value, end = value + 0.5, end + len(english.AND_A_HALF)
    elif factor == 60 and (minutes := english.MINUTES_AFTER_HOURS.match(text, end)):
        value, end = value + int(minutes[1]) / 60, minutes.end()
    is_rate = english.RATE.match(text, end + 1) or english.EACH.match(text, end)
    has_cents = (match["digits"] or "")[-3:-2] in (".", ",") and not match["scale"]
    is_price = has_cents and not may_be_time(value)
    if not (unit or is_rate or is_price) and english.BEFORE_OTHER_NUMBER.search(text, max(0, start - 12), start):
        return None
    if match["prefix"] == "r" and (value < 10 or text[start + 1] == " "):  # "R2", "we r 30"
        return None
    if english.EACH.match(text, end) and (count := english.COUNT_OF_THINGS.search(text, max(0, start - 40), start)):
        value *= english.NUMBER_WORDS.get(count[1]) or int(count[1])
    return Quantity(start, end, round(value * factor, 4), unit, has_cents, bool(match["spelled"]))


def _read_digits(digits: str) -> float:
    """Return the value of "1,250.50", "1 250,50", "1,15,000" or "12,5". A last group of three digits is no fraction,
    unless it is that of a number below 1."""
    *groups, last = re.split(r"\D", digits)
    if not groups or (len(last) == 3 and groups != ["0"]):
        return float("".join([*groups, last]))
    return float(f"{''.join(groups)}.{last}")


def _read_spelled(words: str) -> float:
    """Return the value of "two hundred and six". A word that can't continue it begins the cents: "twenty six ten"."""
    thousands, rest = 0.0, 0.0
    for number, word in enumerate(all_words := _WORD.findall(words)):
        if rest % 100 and english.NUMBER_WORDS.get(word, 0) >= 10:
            return thousands + rest + _read_spelled(" ".join(all_words[number:])) / 100
        if (scale := english.SCALES.get(word)) == 100:
            rest = (rest or 1) * scale
        elif scale:
            thousands, rest = (rest or 1) * scale, 0
        else:
            rest += english.NUMBER_WORDS.get(word, 0)
    return thousands + rest or 1.0


def format_number(value: float, unit: str) -> str:
    """Return a value with its currency's symbol if it has one, but without a unit's name."""
    if is_currency(unit):
        return "-" * (value < 0) + _SYMBOLS.get(unit, "") + f"{abs(value):,.2f}".removesuffix(".00")
    return f"{value:,.2f}".rstrip("0").rstrip(".")


def format_amount(value: float, unit: str) -> str:
    """Return an amount as people write it: "£4.20", "120 CHF", "8,579 steps", "90 minutes (1.5 hours)"."""
    number = format_number(value, unit)
    if unit == "minutes" and value > 60:
        return f"{number} minutes ({format_number(value / 60, '')} hours)"
    return number if unit in _SYMBOLS else f"{number} {unit}"
