"""Read the amounts that one message tells, repeats or corrects, each with its value, unit, purpose, kinds and day."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from itertools import islice
from weakref import WeakKeyDictionary

from engine.memory.tracking.amounts.kinds import (
    EXPENSE_KINDS,
    add_parents,
    find_content_words,
    find_fitting_kinds,
    find_kinds,
    find_unit_kinds,
    guess_kinds,
)
from engine.memory.tracking.amounts.other_languages import find_payments
from engine.memory.tracking.clauses import Clause, find_clauses
from engine.memory.tracking.quantities import (
    DISTANCES,
    MAX_SENTENCE_LENGTH,
    READINGS,
    UNKNOWN_CURRENCY,
    Quantity,
    find_quantities,
    find_units,
    is_currency,
    may_have_number,
)
from engine.memory.tracking.readings import Place
from engine.memory.tracking.turns import MAX_MESSAGE_LENGTH, PhraseModel, Turn
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import MarkedSpan, SpanKind
from engine.text.assertions import is_sure
from engine.text.english import amounts as english
from engine.text.english.amount_words import MEASURED_KINDS
from engine.text.english.tasks import PAST
from engine.text.folding import fold
from engine.text.labels.labels import Act
from engine.text.time_expressions import find_time_expressions, to_datetime

MAX_MENTIONS = 40
"""Of one message. Each is read against the whole message, so their number bounds the work."""
_MAX_PURPOSE_WORDS, _LIKELY, _SURE = 7, 0.5, 0.95
_MAX_UNNAMED_DISTANCE = 500
"""In km, miles or yards. More is a mileage, unless the activity is named."""
_MAX_AGE = timedelta(days=62)
_LIST_NUMBER = re.compile(r"\d\d?[.)] ")
_MAX_RUN = 100_000
"""Metres up to which "5k" is a distance."""


@dataclass(frozen=True, slots=True)
class Mention:
    """An amount as one message has it. `span` are its characters.

    `is_new`: it can be an amount by itself. `is_reference`: it points to a known one ("that 40"). `is_another`: it says
    that it is no repetition. `is_correction`: it replaces one, whose value is `old_value` if it says so.
    `is_possible`: it can be an amount of somebody who often tells such. `is_price`: it has cents or was paid.
    `is_measured`: it is no money, although it may lack a unit. `is_refund`: it came back; the value 0 means in full.
    `is_doubtful`: the reader isn't sure that it was paid, and neither a verb nor a known kind of expense says so.
    A language model names the amount that it `changes`, and may give the value as a `share` of that."""

    value: float
    unit: str
    purpose: str
    kinds: Sequence[str]
    day: date | None
    span: tuple[int, int]
    is_new: bool
    is_reference: bool = False
    is_another: bool = False
    is_correction: bool = False
    old_value: float | None = None
    is_possible: bool = False
    is_price: bool = False
    is_measured: bool = False
    is_refund: bool = False
    is_doubtful: bool = False
    changes: Place | None = None
    share: float | None = None


@dataclass(frozen=True, slots=True)
class Figure:
    """The quantity of a clause. A bare number has `UNKNOWN_CURRENCY`, and a refund without a figure the value 0."""

    clause: Clause
    quantity: Quantity


_mentions: WeakKeyDictionary[Turn, Sequence[Mention]] = WeakKeyDictionary()


def read_mentions(turn: Turn, model: PhraseModel) -> Sequence[Mention]:
    """Return the mentions of amounts in a message, in order. The unit of a bare price is `UNKNOWN_CURRENCY`."""
    if turn.reading.amounts is not None:
        return [
            Mention(
                it.value, it.unit, it.purpose, it.kinds, it.day, (it.start, it.end), is_new=not it.is_correction,
                is_another=it.is_another, is_correction=it.is_correction, old_value=it.old_value,
                is_refund=it.is_refund, is_possible=it.is_refund, changes=it.changes, share=it.share,
            )
            for it in turn.reading.amounts
        ]  # fmt: skip
    if len(turn.text.text) > MAX_MESSAGE_LENGTH:
        return ()
    if turn not in _mentions:
        read = _read_local_sentence if model.is_multilingual and turn.language else _read_sentence
        mentions = (each for sentence in turn.text.sentences for each in read(turn, sentence, model))
        _mentions[turn] = list(islice(mentions, MAX_MENTIONS))
    return _mentions[turn]


def _read_sentence(turn: Turn, sentence: AnnotatedSentence, model: PhraseModel) -> Iterator[Mention]:
    if len(sentence.text) > MAX_SENTENCE_LENGTH or not sentence.is_prose:
        return
    annotation, text = turn.annotate(sentence), fold(sentence.sincere_words)
    figures = list(_read_figures(find_clauses(turn, sentence)))
    quantities = list(find_quantities(text)) if may_have_number(text) else []
    is_correction = annotation[Act.CORRECTION] >= _LIKELY or english.CORRECTING.search(text) is not None
    old = _find_old_quantity(quantities, figures, text, is_correction=is_correction)
    is_own = annotation.is_about_writer and not (turn.is_to_person and not english.SPEAKER.search(text))
    is_own = is_own and bool(figures) and is_sure(sentence, Act.AMOUNT, annotation)
    for figure in figures:
        if not old or figure.quantity.start != old.start:
            # "I paid 30 instead of 50" may be a bargain.
            may_be_new = is_own and (not old or (not is_correction and english.PAYING.search(text) is not None))
            yield _create_mention(turn, figure, model, old, may_be_new=may_be_new, is_correction=is_correction)
    is_undecided = sentence.is_question or english.UNDECIDED.search(text)
    if not figures and (is_correction or old) and not is_undecided and (new := [it for it in quantities if it != old]):
        # It needs no mark, since it can only change an amount that fits it.
        purpose, last = _shorten(text[: quantities[0].start], sentence), new[-1]
        yield Mention(
            last.value, last.unit or UNKNOWN_CURRENCY, purpose, add_parents(_find_expense_kinds(purpose)), None,
            (sentence.start, sentence.end), is_new=False, is_correction=True, old_value=old.value if old else None,
        )  # fmt: skip


def _find_old_quantity(
    quantities: Sequence[Quantity], figures: Sequence[Figure], text: str, *, is_correction: bool
) -> Quantity | None:
    """Return the one of two quantities that the other replaces: "14 not 12", "that 12 was actually 14"."""
    if len(quantities) != 2:
        return None
    if denied := [each for each in quantities if english.DENIED.search(text, 0, each.start)]:
        return denied[0]
    if english.CORRECTING.search(text, quantities[0].end, quantities[1].end):
        return quantities[0]
    unmarked = [each for each in quantities if all(each.start != it.quantity.start for it in figures)]
    return unmarked[0] if is_correction and len(unmarked) == 1 else None


def _create_mention(
    turn: Turn, figure: Figure, model: PhraseModel, old: Quantity | None, *, may_be_new: bool, is_correction: bool
) -> Mention:
    clause, quantity = figure.clause, figure.quantity
    is_measured, purpose, day = clause.head.kind is SpanKind.MEASURED, _find_purpose(figure), _find_day(turn, figure)
    kinds = _choose_activity(figure) if is_measured else _choose_expense_kinds(turn, figure, purpose, model)
    is_possible = may_be_new and (not day or turn.time.date() - day <= _MAX_AGE)
    is_paid = not is_measured and english.PAYING.search(clause.text) is not None
    if is_measured:  # Nobody adds up the minutes or the litres of just anything.
        is_clear = quantity.unit != UNKNOWN_CURRENCY and bool(kinds or quantity.unit not in MEASURED_KINDS)
        is_clear |= quantity.unit in DISTANCES and quantity.value <= _MAX_UNNAMED_DISTANCE
        purpose = _name_activity(quantity.unit, purpose)
    else:
        is_named = bool(_find_expense_kinds(purpose)) or _answers_price_question(turn)
        is_clear = quantity.unit != UNKNOWN_CURRENCY or is_paid or is_named
        is_told = PAST.search(clause.text, clause.bounds[0], quantity.start) is not None
        is_clear |= is_told and bool(clause.select(SpanKind.PURPOSE)) and clause.head.probability >= _SURE
    is_doubtful = clause.head.probability < _SURE and not (is_paid or _find_expense_kinds(purpose))
    lead = clause.text[clause.share[0] : quantity.start]
    return Mention(
        quantity.value, quantity.unit, purpose, kinds, day, clause.place, is_possible and is_clear,
        english.DEFINITE.search(lead) is not None, english.ANOTHER.search(clause.text, *clause.share) is not None,
        is_correction or old is not None, old.value if old else None, is_possible, quantity.has_cents or is_paid,
        is_measured, clause.head.kind is SpanKind.REFUND, is_doubtful,
    )  # fmt: skip


def _read_local_sentence(turn: Turn, sentence: AnnotatedSentence, model: PhraseModel) -> Iterator[Mention]:
    assert turn.language
    # Units such as "km" are the same in most languages.
    yield from (each for each in _read_sentence(turn, sentence, model) if not is_currency(each.unit))
    if len(sentence.text) > MAX_SENTENCE_LENGTH or not sentence.is_prose or turn.is_to_person:
        return
    for quantity, purpose, day, span in find_payments(sentence, turn.language, turn.time):
        if not day or turn.time.date() - day <= _MAX_AGE:
            kinds = add_parents(guess_kinds(purpose, model))
            yield Mention(quantity.value, quantity.unit, purpose, kinds, day, span, is_new=True, is_price=True)


# Values and units


def _read_figures(clauses: Sequence[Clause]) -> Iterator[Figure]:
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


# Purposes, kinds and days


def _find_purpose(figure: Figure) -> str:
    """Return a few words for what a figure is about: the surest marked ones, or else those beside it."""
    clause, quantity = figure.clause, figure.quantity
    spans = sorted(clause.select(SpanKind.PURPOSE), key=lambda each: -round(each.probability, 1))
    marked = [clause.text[each.start : each.end] for each in spans]
    start, end = clause.bounds
    nearby = clause.text[quantity.end : end], clause.text[start : quantity.start]
    purposes = [each for words in marked or nearby if (each := _shorten(words, clause.sentence))]
    return next(filter(find_kinds, purposes), purposes[0] if purposes else "")


def _name_activity(unit: str, purpose: str) -> str:
    """Return the word for what was measured, unless the unit tells it. Other words tell only where and how it was."""
    if unit == UNKNOWN_CURRENCY:
        return purpose
    wanted = MEASURED_KINDS.get(unit, set())
    return next((word for word in purpose.split() if wanted.intersection(add_parents(find_kinds(word)))), "")


def _shorten(text: str, sentence: AnnotatedSentence) -> str:
    """Return the words from the first that has content to the last, or as many as a purpose may have."""
    if not (words := find_content_words(text)):
        return ""
    kept = [word for word in words if len(text[words[0].start() : word.end()].split()) <= _MAX_PURPOSE_WORDS]
    purpose = " ".join(text[words[0].start() : kept[-1].end()].split())
    return purpose if purpose in " ".join(fold(sentence.text).split()) else ""  # Only `text` is without secrets.


def _choose_activity(figure: Figure) -> Sequence[str]:
    """Return the kinds of a measurement, by its unit or by the nearest words that name any."""
    clause, unit = figure.clause, figure.quantity.unit
    if implied := find_unit_kinds(unit):
        return add_parents(implied)
    message = "" if unit == "minutes" else fold(clause.sentence.message.sincere_words)
    for text in (clause.words, clause.text, message):
        if kinds := find_fitting_kinds(text, unit):
            return add_parents(kinds[:1])
    return ("weight",) if unit in MEASURED_KINDS and unit in READINGS else ()


def _choose_expense_kinds(turn: Turn, figure: Figure, purpose: str, model: PhraseModel) -> Sequence[str]:
    """Return the kinds by the nearest words that name any, or else by the meaning of the purpose."""
    clause = figure.clause
    if kinds := _find_expense_kinds(purpose) or _find_expense_kinds(clause.words):
        return add_parents(kinds)
    texts, start = [clause.text[slice(*clause.share)]], clause.sentence.start
    if not purpose:
        texts.append(turn.text.sincere_words[max(0, start - MAX_SENTENCE_LENGTH) : start])
        if _answers_price_question(turn):
            texts += (each.text.sincere_words[:MAX_SENTENCE_LENGTH] for each in turn.iterate_earlier(2))
    named = (_find_expense_kinds(fold(text)) for text in texts)
    kinds = guess_kinds(purpose, model) or next(filter(None, named), [])
    return add_parents(kinds[:1])


def _find_expense_kinds(text: str) -> list[str]:
    return [kind for kind in find_kinds(text) if kind in EXPENSE_KINDS]


def _answers_price_question(turn: Turn) -> bool:
    return bool((question := turn.question) and english.PRICE_QUESTION.search(fold(question.text)))


def _find_day(turn: Turn, figure: Figure) -> date | None:
    """Return the past day that is marked beside a figure, or else in its share, before that, or just after it."""
    clause = figure.clause
    marked = " ".join(clause.text[each.start : each.end] for each in clause.select(SpanKind.TIME))
    rest = english.CLAUSE_BREAK.split(clause.text[figure.quantity.end :])[0]
    for words in (marked, clause.words, clause.text[: clause.bounds[0]], rest):
        text = english.PAST_TENSE + english.spell_out_days(words)
        for time in find_time_expressions(text, turn.time):
            day = to_datetime(time.time_span.start).astimezone(turn.time.tzinfo).date()
            if day <= turn.time.date() and not english.PLANNED_FOR.match(text, time.start):
                return day
    return None
