"""Read the value and the unit of each figure that is marked as paid, refunded or measured."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from engine.memory.tracking.amounts.kinds import find_content_words
from engine.memory.tracking.clauses import Clause
from engine.memory.tracking.quantities import UNKNOWN_CURRENCY, Quantity, find_quantities, find_units, is_currency
from engine.text.annotation import MarkedSpan, SpanKind
from engine.text.english import amounts as english
from engine.text.folding import fold

_LIST_NUMBER = re.compile(r"\d\d?[.)] ")
_MAX_RUN = 100_000
"""Metres up to which "5k" is a distance."""


@dataclass(frozen=True, slots=True)
class Figure:
    """The quantity of a clause. A bare number has `UNKNOWN_CURRENCY`, and a refund without a figure the value 0."""

    clause: Clause
    quantity: Quantity


def read_figures(clauses: Sequence[Clause]) -> Iterator[Figure]:
    """Yield the figures among the clauses of a sentence. A price that is given again in another currency is one."""
    last: Quantity | None = None
    for clause in clauses:
        is_list_number = clause.head.start == 0 and _LIST_NUMBER.match(clause.text)
        if is_list_number or clause.head.kind not in (SpanKind.PAID, SpanKind.REFUND, SpanKind.MEASURED):
            continue
        text = fold(clause.sentence.sincere_words)
        quantity = _find_quantity(text, clause.head)
        if quantity is None and clause.head.kind is SpanKind.REFUND:
            yield Figure(clause, Quantity(clause.head.start, clause.head.end, 0, UNKNOWN_CURRENCY))
        if quantity is None or (last and (quantity.start < last.end or _is_conversion(text, last, quantity))):
            continue
        complete = _complete_measurement if clause.head.kind is SpanKind.MEASURED else _complete_price
        if last := complete(clause, quantity):
            yield Figure(clause, last)


def _find_quantity(text: str, head: MarkedSpan) -> Quantity | None:
    """Return the quantity at a clause's head. The words before it may hide it, as "at" does in "came in at 12"."""
    quantities = (each for words in (text, text[head.start :].rjust(len(text))) for each in find_quantities(words))
    return next((each for each in quantities if each.start < head.end and head.start < each.end), None)


def _is_conversion(text: str, first: Quantity, second: Quantity) -> bool:
    between = text[first.end : second.start]
    has_two_currencies = all(map(is_currency, (first.unit, second.unit))) and first.unit != second.unit
    return has_two_currencies and not (find_content_words(between) or english.JOINT.search(between))


def _complete_price(clause: Clause, quantity: Quantity) -> Quantity | None:
    rest = clause.text[quantity.end : clause.head.end].strip()
    has_unknown_unit = not quantity.unit and bool(find_content_words(rest)) and not english.AFTER_PRICE.match(rest)
    if (quantity.unit and not is_currency(quantity.unit)) or has_unknown_unit:
        return None
    if english.SPOKEN_PRICE.match(clause.text, quantity.start):
        return None
    cents = sum(each.value for each in find_quantities(rest) if _are_cents(each, quantity))
    value, split = quantity.value + cents / 100, english.SPLIT.search(clause.text, *clause.share)
    # If the whole bill is named too, the marked figure is the share already.
    if split and not any(each.value > value for each in find_quantities(clause.text[slice(*clause.share)])):
        count = split["ways"] or split["people"] or "2"
        value = round(value / (english.NUMBER_WORDS.get(count) or int(count)), 2)
    return replace(quantity, value=value, unit=quantity.unit or UNKNOWN_CURRENCY)


def _are_cents(part: Quantity, price: Quantity) -> bool:
    """Return whether a second number in the span of a price is its cents, as in "12 euro 50"."""
    return bool(price.unit) and not (part.unit or price.has_cents) and part.value in range(1, 100)


def _complete_measurement(clause: Clause, quantity: Quantity) -> Quantity | None:
    """Return the quantity with the unit that its clause implies."""
    if quantity.unit == "GBP":
        return replace(quantity, unit="lb")
    if quantity.unit:
        return None if is_currency(quantity.unit) else quantity
    if len(units := [each for each in find_units(clause.words) if not is_currency(each)]) == 1 and units != ["minutes"]:
        return replace(quantity, unit=units[0])
    if clause.text[quantity.end - 1] == "k" and quantity.value <= _MAX_RUN:
        return replace(quantity, value=quantity.value / 1000, unit="km")
    noun = english.COUNTED_NOUN.match(clause.text, quantity.end)
    if noun and noun[1] not in english.UNCOUNTED_NOUNS:
        return replace(quantity, end=noun.end(), unit=noun[1])
    return replace(quantity, unit=UNKNOWN_CURRENCY)
