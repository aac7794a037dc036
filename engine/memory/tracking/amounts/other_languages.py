"""Find what a person has paid in other languages than English: a price in a sentence that has the label `amount` or a
word for paying."""

import unicodedata
from collections.abc import Iterator
from dataclasses import replace
from datetime import date, datetime
from typing import NamedTuple

from engine.memory.tracking.quantities import UNKNOWN_CURRENCY, Quantity, find_quantities, find_units, is_currency
from engine.text.annotated_text import AnnotatedSentence
from engine.text.folding import fold
from engine.text.label_matching import blank_spans
from engine.text.labels.labels import Act
from engine.text.languages.cues import CLAUSE_BREAK, UNSPACED_LANGUAGES, find_topic_words, has_cue, read_cue
from engine.text.languages.numbers import read_chinese_number
from engine.text.time_expressions import find_local_times, to_datetime
from engine.text.time_expressions.other_languages import translate_times
from memql.text.lazy_pattern import compile_lazily

_POSSIBLE, _LIKELY, _CERTAIN = 0.02, 0.2, 0.7
"""The probabilities of the label that are enough: with a word for paying, without one, and for a bare whole number."""
_MAX_PURPOSE_WORDS = 5
_UNSPACED = compile_lazily("[\u3041-\u9fff]")
_NO_CENTS = compile_lazily(r"(?<=\d)[,.]-")
_SHORT_EURO = compile_lazily(r"(?<=\d\d)e(?= *(?:$|[,.!]))")
_SPLIT_PRICE = compile_lazily(r"(?<![\d.,])(\d{1,3}(?:\.\d{3})?|\d{4,5})(€| [^\W\d]+ )(\d\d)(?![.,]?\d| ?€)")
_PIECES = compile_lazily("(?![钱多])[\u3400-\u9fff]")
"""After a few "块", it shows that they are pieces of something."""
_DIGITS, _POWERS = "零一二两三四五六七八九", "十百千万"
_NUMERALS = f"[{_DIGITS}{_POWERS}]{{0,12}}+(?![{_DIGITS}{_POWERS}])"
_CHINESE_PRICE = compile_lazily(
    rf"(?<![\d{_DIGITS}{_POWERS}])(?<!\d[.,])"
    rf"(?:(?P<digits>\d{{1,9}}(?:,\d{{3}}){{0,2}}(?:\.\d\d?)?)(?:(?P<power>[百千万][1-9]?)|(?=[元块円]))"
    rf"|(?P<numerals>[{_DIGITS[1:]}十]{_NUMERALS}(?=[元块円])|[{_DIGITS[1:]}][百千万]{_NUMERALS}))"
    r"(?:(?P<unit>[元块円])(?P<tenths>[1-9](?!\d))?)?"
)


class Payment(NamedTuple):
    """`span` are the characters of its clause in the message."""

    quantity: Quantity
    purpose: str
    day: date | None
    span: tuple[int, int]


def find_payments(sentence: AnnotatedSentence, language: str, said_at: datetime) -> Iterator[Payment]:
    text, probability = fold(sentence.sincere_words), sentence.labels[Act.AMOUNT]
    if probability < (_POSSIBLE if has_cue(language, "paid", text) else _LIKELY):
        return
    times = find_local_times(text, language, said_at, selector="past")
    day = next((to_datetime(each.time_span.start).astimezone(said_at.tzinfo).date() for each in times), None)
    if day and day > said_at.date():
        return
    prices = _find_prices(text, language, probability)
    breaks = [0, *(each.end() for each in CLAUSE_BREAK.finditer(text)), len(text)]
    for price in prices:
        start = max(each for each in breaks if each <= price.start)
        end = min(each for each in breaks if each >= price.end)
        is_question = sentence.is_question and (end == len(text) or "¿" in text[:end])
        if not _is_own_payment(text[start:end], price.start - start, language, is_question=is_question):
            continue
        # Of "12 € for bread and 5 € for milk", each gets the words up to the other.
        start = price.start if any(start <= each.start < price.start for each in prices) else start
        end = min([end, *(each.start for each in prices if each.start > price.start)])
        clause = f"{text[start : price.start]} {text[price.end : end]}"
        purpose = _find_purpose(clause, language) or _find_purpose(text[:start], language)
        is_clean = all(word in fold(sentence.text) for word in purpose.split())  # Only `text` is without secrets.
        yield Payment(price, purpose if is_clean else "", day, (sentence.start + start, sentence.start + end))


def _is_own_payment(clause: str, price_start: int, language: str, *, is_question: bool) -> bool:
    if has_cue(language, "unreal", clause) or has_cue(language, "negation", clause[:price_start]):
        return False
    if has_cue(language, "other_payer", clause[:price_start]) and not has_cue(language, "own_payment", clause):
        return False
    return not is_question or has_cue(language, "paid", clause)


def _find_prices(text: str, language: str, probability: float) -> list[Quantity]:
    """Return the numbers with a currency. If there is none, return the only one that looks like a price."""
    text = blank_spans(text, ((each.start, each.end) for each in translate_times(text, language)))
    local = list(_find_chinese_prices(text) if language in UNSPACED_LANGUAGES else _find_split_prices(text, language))
    others = (
        _read_local_unit(each, text, language)
        for each in find_quantities(_space_numbers(text))
        if not each.is_spelled and not any(one.start <= each.start < one.end for one in local)
    )
    numbers = sorted((each for each in (*local, *others) if each.value > 0), key=lambda each: each.start)
    if prices := [each for each in numbers if is_currency(each.unit)]:
        return prices
    is_told = probability >= _CERTAIN or has_cue(language, "paid", text)
    bare = [each for each in numbers if not each.unit and (each.has_cents or (is_told and _is_alone(each, text)))]
    hours = [match.span() for match in read_cue(language, "clock").finditer(text)]
    bare = [each for each in bare if not any(start <= each.start < end for start, end in hours)]
    return [replace(bare[0], unit=UNKNOWN_CURRENCY)] if len(bare) == 1 else []


def _is_alone(number: Quantity, text: str) -> bool:
    """Return whether no word follows a number, so that it counts nothing."""
    rest = text[number.end :]
    return not rest.lstrip()[:1].isalpha() or (rest[0] == " " and _UNSPACED.match(rest[1]) is not None)


def _read_local_unit(number: Quantity, text: str, language: str) -> Quantity:
    """Return a number with the local meaning of its sign or its next word. "Pavos" are the speaker's usual money."""
    if language == "zh" and text[number.start] == "¥":
        return replace(number, unit="CNY")
    if word := read_cue(language, "money").match(text[number.end :].lstrip()):
        return replace(number, end=text.index(word[0], number.end) + word.end(), unit=UNKNOWN_CURRENCY)
    return number


def _space_numbers(text: str) -> str:
    """Return the text as `find_quantities` reads it, with each character in its place: "12€" for "12e", and spaces
    for Chinese characters."""
    return _SHORT_EURO.sub("€", _NO_CENTS.sub("  ", _UNSPACED.sub(" ", text)))


def _find_split_prices(text: str, language: str) -> Iterator[Quantity]:
    """Yield those with something between the whole number and the cents: "23€50"."""
    for match in _SPLIT_PRICE.finditer(text):
        unit = "EUR" if match[2] == "€" else ""
        has_own_unit = find_units("".join(text[match.end() :].split()[:1]))
        if unit or (has_cue(language, "cents", match[2]) and not has_own_unit):
            yield Quantity(*match.span(), float(f"{match[1].replace('.', '')}.{match[3]}"), unit, has_cents=True)


def _find_chinese_prices(text: str) -> Iterator[Quantity]:
    for match in _CHINESE_PRICE.finditer(text):
        if match["digits"]:
            power = match["power"] or "一"  # "1万2" is 12,000.
            value = (float(match["digits"].replace(",", "")) + int(power[1:] or 0) / 10) * unicodedata.numeric(power[0])
        else:
            value = read_chinese_number(match["numerals"])
        unit = {None: "", "円": "JPY"}.get(match["unit"], "CNY")
        if match["unit"] != "块" or value >= 10 or not _PIECES.match(text, match.end()):
            yield Quantity(*match.span(), round(value + int(match["tenths"] or 0) / 10, 2), unit)


def _find_purpose(clause: str, language: str) -> str:
    for each in reversed(translate_times(clause, language)):
        clause = f"{clause[: each.start]} {clause[each.end :]}"
    return " ".join(find_topic_words(language, clause, "paid")[:_MAX_PURPOSE_WORDS])
