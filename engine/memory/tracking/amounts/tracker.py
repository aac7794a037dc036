"""Follow what a person spent or measured through their messages: each mention is a new amount, or repeats, corrects
or refunds a recent one."""

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cached_property

from engine.memory.tracking.amounts.amount import StoredAmount, TrackedAmount
from engine.memory.tracking.amounts.kinds import EXPENSE_KINDS, find_kinds, find_topic
from engine.memory.tracking.amounts.mentions import Mention, read_mentions
from engine.memory.tracking.quantities import UNKNOWN_CURRENCY, is_currency
from engine.memory.tracking.turns import PhraseModel, Source, Turn
from engine.text.english.amount_words import RECURRING_KINDS

WINDOW = timedelta(days=31)
"""An older amount is final: no message repeats or corrects it."""
_REPEAT_DAYS = timedelta(days=14)
_NEWEST = 200
_LOGGED_PRICES, _LOGGING_DAYS = 2, timedelta(days=7)
"""A person who has mentioned this many prices within this time is taken to be logging their expenses."""
_LARGER_PRICE = 6
"""The factor by which an uncertain price may exceed the largest of those."""
_FEW_BARE_PRICES, _MANY_NAMING_DAYS = 4, 5
"""A currency is the person's own if they name it among their first few prices, or on this many days."""
_SAME_SIZE = 2.5
"""The factor by which two measurements of one activity may differ."""


def may_concern_amounts(turn: Turn, model: PhraseModel) -> bool:
    """Return whether `track_amounts` could make anything of a message."""
    return bool(read_mentions(turn, model))


def track_amounts(
    turns: Sequence[Turn], model: PhraseModel, earlier: Sequence[StoredAmount] = ()
) -> list[TrackedAmount]:
    """Return the amounts of one person's turns, which are in order of time. If these are only the end of a history,
    `earlier` are the amounts before them, which tell the person's habits."""
    amounts: list[TrackedAmount] = []
    for turn in turns:
        for mention in read_mentions(turn, model):
            habits = Habits(earlier, amounts)
            is_from_model = turn.reading.amounts is not None  # It has read the unit and the kinds itself.
            _apply(mention if is_from_model else habits.complete(mention, turn.time.date()), turn, amounts, habits)
    return amounts


class Habits:
    """What a person's earlier amounts tell about a new number: its currency or unit, and whether it is an amount at
    all. They are the newest of the `stored` amounts and of the `tracked` ones after them, both in order of time."""

    def __init__(self, stored: Sequence[StoredAmount], tracked: Sequence[TrackedAmount]) -> None:
        amounts: list[StoredAmount | TrackedAmount] = [*stored[-_NEWEST:], *tracked[-_NEWEST:]]
        self._prices = [each for each in amounts[-_NEWEST:] if is_currency(each.unit) and each.value > 0]
        self._measurements = [each for each in amounts[-_NEWEST:] if not is_currency(each.unit)]

    @cached_property
    def currency(self) -> str:
        """The currency of a price that names none: the commonest so far. People seldom name their own."""
        counts = Counter(each.unit for each in self._prices)
        return max(counts, key=counts.__getitem__, default=UNKNOWN_CURRENCY)

    def reveals_currency(self, unit: str, day: date) -> bool:
        """Return whether a unit that is named on a day is that of the bare prices so far. After many of these, it may
        be that of a trip."""
        if self.currency != UNKNOWN_CURRENCY or not is_currency(unit):
            return False
        days = {day, *(each.day for each in self._prices if each.unit == unit)}
        return len(self._prices) <= _FEW_BARE_PRICES or len(days) >= _MANY_NAMING_DAYS

    def complete(self, mention: Mention, day: date) -> Mention:
        """Return the mention with the unit and the kinds that earlier amounts suggest. An uncertain mention becomes a
        new amount if it resembles those of the days before `day`."""
        if like := self._find_like_measurement(mention, day):
            value, known = like
            kinds = mention.kinds if mention.unit == known.unit and mention.kinds else known.kinds
            is_new = mention.is_new or mention.is_possible
            purpose = mention.purpose if mention.unit == known.unit else ""
            return replace(mention, value=value, unit=known.unit, purpose=purpose, kinds=kinds, is_new=is_new)
        if is_currency(mention.unit) and not find_kinds(mention.purpose):
            mention = replace(mention, kinds=self._recall_kinds(mention.purpose) or mention.kinds)
        recent = [each.value for each in self._prices if day - each.day <= _LOGGING_DAYS]
        if mention.is_measured or not is_currency(mention.unit) or len(recent) < _LOGGED_PRICES:
            return mention
        if mention.value <= _LARGER_PRICE * max(recent):
            return replace(mention, is_new=mention.is_new or mention.is_possible)
        # If it is wrong, it spoils every sum.
        values = (each.value for each in self._prices if mention.unit in (each.unit, UNKNOWN_CURRENCY))
        is_outlier = mention.value > _LARGER_PRICE * max(values, default=mention.value)
        return replace(mention, is_new=False) if mention.is_doubtful and is_outlier else mention

    def _find_like_measurement(self, mention: Mention, day: date) -> tuple[float, StoredAmount | TrackedAmount] | None:
        """Return the recent measurement of the same activity and the nearest size, with the value in its unit."""
        pairs = []
        for known in (each for each in reversed(self._measurements) if day - each.day <= 2 * _LOGGING_DAYS):
            if mention.unit == known.unit and (not mention.kinds or mention.kinds[0] in known.kinds):
                pairs.append((mention.value, known))
            elif mention.unit == UNKNOWN_CURRENCY and _may_lack_unit(mention, known):
                factors = {"km": (1, 0.001), "minutes": (1, 60)}.get(known.unit, (1,))
                pairs += [(round(mention.value * factor, 4), known) for factor in factors]
        alike = (pair for pair in pairs if _compare_sizes(*pair) <= _SAME_SIZE)
        return min(alike, key=lambda pair: _compare_sizes(*pair), default=None)

    def _recall_kinds(self, purpose: str) -> Sequence[str]:
        """Return the kinds that the person has named beside all words of a purpose before, such as a shop's name."""
        words = find_topic(purpose)
        named = (each for each in reversed(self._prices) if words and words <= find_topic(each.purpose))
        return next((each.kinds for each in named if find_kinds(each.purpose)), ())


def _compare_sizes(value: float, known: StoredAmount | TrackedAmount) -> float:
    return max(value, known.value) / max(min(value, known.value), 1e-4)


def _may_lack_unit(mention: Mention, known: StoredAmount | TrackedAmount) -> bool:
    """Return whether a bare number names the activity of a measurement, or has one decimal and names nothing to buy."""
    if mention.is_price or mention.is_refund:
        return False
    if not set(find_kinds(mention.purpose)).isdisjoint(known.kinds[:1]):
        return len(mention.purpose.split()) <= 2 or mention.value % 1 > 0
    return mention.value % 1 > 0 and set(mention.kinds).isdisjoint(EXPENSE_KINDS) and known.unit != "minutes"


def _apply(mention: Mention, turn: Turn, amounts: list[TrackedAmount], habits: Habits) -> None:
    recent = [number for number in reversed(range(len(amounts))) if turn.time.date() - amounts[number].day < WINDOW]
    comparable = [number for number in recent if amounts[number].value > 0 and _has_same_unit(mention, amounts[number])]
    comparable.sort(key=lambda number: not _shares_words(mention, amounts[number]))
    source = Source(turn, *mention.span)
    if mention.changes:
        _change_named(mention, source, amounts)
        return
    if mention.is_refund:
        amounts += _refund(mention, source, [amounts[number] for number in comparable], amounts)
        return
    for relates in (_corrects, _repeats):
        for number in comparable:
            if relates(mention, turn, known := amounts[number]):
                unit = known.unit if mention.unit == UNKNOWN_CURRENCY else mention.unit
                sources = [*known.sources, source]
                amounts[number] = replace(known, value=mention.value, unit=unit, sources=sources)
                return
    if not mention.is_new:
        return
    unit, day = habits.currency if mention.unit == UNKNOWN_CURRENCY else mention.unit, mention.day or turn.time.date()
    if habits.reveals_currency(unit, day):
        for number in (number for number in recent if amounts[number].unit == UNKNOWN_CURRENCY):
            amounts[number] = replace(amounts[number], unit=unit)
    amounts.append(TrackedAmount(mention.value, unit, mention.purpose, mention.kinds, day, [source]))


def _change_named(mention: Mention, source: Source, amounts: list[TrackedAmount]) -> None:
    """Correct or refund the amount that a language model has named. One that wasn't paid after all stays as 0, so that
    it keeps both sentences."""
    for number, known in enumerate(amounts):
        if known.sources[0].place == mention.changes:
            value = mention.value if mention.share is None else round(known.value * mention.share, 2)
            if mention.is_refund:
                rest = known.value - sum(_list_refunds(known, amounts))
                amounts += [_create_refund(min(value, rest), mention, source, known)] if rest > 0 else []
            else:
                unit = known.unit if mention.unit == UNKNOWN_CURRENCY else mention.unit
                value, sources = math.copysign(value, known.value), [*known.sources, source]
                amounts[number] = replace(known, value=value, unit=unit, day=mention.day or known.day, sources=sources)
            return


def _list_refunds(purchase: TrackedAmount, amounts: Sequence[TrackedAmount]) -> list[float]:
    return [-each.value for each in amounts if each.value < 0 and purchase.sources[0] in each.sources]


def _create_refund(value: float, mention: Mention, source: Source, purchase: TrackedAmount) -> TrackedAmount:
    purpose, day = f"refund of {purchase.purpose}".removesuffix(" of "), mention.day or source.turn.time.date()
    return TrackedAmount(-round(value, 2), purchase.unit, purpose, purchase.kinds, day, [source, purchase.sources[0]])


def _refund(
    mention: Mention, source: Source, purchases: Sequence[TrackedAmount], amounts: Sequence[TrackedAmount]
) -> list[TrackedAmount]:
    """Return the negative amount for a refund of one of these purchases, the likeliest first. Return nothing if the
    purchase isn't among them: no sum has it then."""
    near = {each.id for each in (source.turn, *source.turn.iterate_earlier(2))}
    fitting = [
        *(each for each in purchases if _shares_words(mention, each)),
        *(
            each
            for each in purchases
            if each.value == mention.value and (_shares_topic(mention, each) or not mention.kinds)
        ),
        *(each for each in purchases if not mention.purpose and each.sources[-1].turn.id in near),
    ]
    for known in (each for each in fitting if is_currency(each.unit) and mention.is_possible):
        refunds = _list_refunds(known, amounts)
        rest = round(known.value - sum(refunds), 2)
        value = mention.value or rest * (mention.share or 1)
        if value in refunds:  # It is mentioned again.
            break
        if 0 < value <= rest:
            return [_create_refund(value, mention, source, known)]
    return []


def _has_same_unit(mention: Mention, known: TrackedAmount) -> bool:
    """Return whether both may have one unit. A bare number may correct any: "sorry, 44"."""
    if mention.unit == UNKNOWN_CURRENCY:
        return is_currency(known.unit) or mention.is_correction
    return mention.unit == known.unit or (is_currency(mention.unit) and known.unit == UNKNOWN_CURRENCY)


def _shares_words(mention: Mention, known: TrackedAmount) -> bool:
    return not find_topic(mention.purpose).isdisjoint(find_topic(known.purpose))


def _shares_topic(mention: Mention, known: TrackedAmount) -> bool:
    return _shares_words(mention, known) or any(kind in known.kinds for kind in mention.kinds[:1])


def _corrects(mention: Mention, turn: Turn, known: TrackedAmount) -> bool:
    if not mention.is_correction:
        # A step counter shows the whole day so far.
        is_later_count = mention.unit == "steps" and mention.is_new and mention.value > known.value
        return is_later_count and not mention.is_another and (mention.day or turn.time.date()) == known.day
    is_same_day = mention.day is None or abs(mention.day - known.day).days <= (WINDOW.days if mention.old_value else 0)
    if mention.old_value is not None:
        is_other_thing = mention.kinds and known.kinds and set(mention.kinds).isdisjoint(known.kinds)
        is_old = mention.old_value in (known.value, int(known.value))  # "208.64, not 218"
        return is_old and is_same_day and (not is_other_thing or _shares_words(mention, known))
    is_near = abs(mention.value - known.value) <= min(mention.value, known.value)
    if mention.purpose and _shares_topic(mention, known):
        return is_same_day and (is_near or _shares_words(mention, known))
    told_in = known.sources[-1].turn.id
    return not mention.kinds and any(each.id == told_in for each in (turn, *turn.iterate_earlier(2)))


def _repeats(mention: Mention, turn: Turn, known: TrackedAmount) -> bool:
    is_same_day = (mention.day or turn.time.date()) == known.day
    if mention.value != known.value or mention.is_another:
        return False
    if mention.is_reference:
        return mention.day is None or is_same_day
    if known.sources[-1].turn is turn:
        return False
    if is_same_day:
        return _shares_topic(mention, known) or not mention.purpose or not is_currency(known.unit)
    is_lasting = is_currency(known.unit) and RECURRING_KINDS.isdisjoint(known.kinds)
    is_near = turn.time.date() - known.day <= _REPEAT_DAYS  # A month later, it is the next bill.
    return is_lasting and is_near and mention.day is None and _shares_words(mention, known)
