"""What a person's earlier amounts tell about a new number: its currency or unit, and whether it is an amount at all."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cached_property

from engine.memory.tracking.amounts.amount import StoredAmount, TrackedAmount
from engine.memory.tracking.amounts.kinds import EXPENSE_KINDS, find_kinds, find_topic
from engine.memory.tracking.amounts.mentions import Mention
from engine.memory.tracking.quantities import UNKNOWN_CURRENCY, is_currency

_NEWEST = 200
_LOGGED_PRICES, _LOGGING_DAYS = 2, timedelta(days=7)
"""A person who has mentioned this many prices within this time is taken to be logging their expenses."""
_LARGER_PRICE = 6
"""The factor by which an uncertain price may exceed the largest of those."""
_FEW_BARE_PRICES, _MANY_NAMING_DAYS = 4, 5
"""A currency is the person's own if they name it among their first few prices, or on this many days."""
_SAME_SIZE = 2.5
"""The factor by which two measurements of one activity may differ."""


class Habits:
    """The newest of the `stored` amounts and of the `tracked` ones after them. Both are in order of time."""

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
