"""Read stored amounts and goals, and sum the amounts that count for a goal in each of its recent periods. A person may
have removed or changed any property."""

from calendar import monthrange
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cached_property
from itertools import islice
from math import fsum
from typing import cast, get_args

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions, read_tags, read_tracked_items
from engine.memory.tracking.amounts.amount import Period, StoredAmount, Target, count_towards, find_target_unit
from engine.memory.tracking.amounts.kinds import OCCASION_MARK
from engine.memory.tracking.quantities import READINGS
from engine.model.local_time import local_time
from engine.model.state import ItemState

_DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class PeriodSum:
    """The `count` amounts from `first_day` to `last_day`, both included. Of readings, such as weights, `total` is the
    latest."""

    first_day: date
    last_day: date
    total: float
    unit: str
    count: int


class OwnerAmounts:
    """The visible amounts of one owner, which are read once for all of their goals."""

    def __init__(self, view: ReadView, owner: str) -> None:
        self._view, self._owner = view, owner

    def sum_periods(self, goal: ItemState, limit: int) -> list[PeriodSum]:
        """Return up to `limit` of the latest periods of a goal, in order; none if it has no target.

        They end with the owner's latest memory or amount, since nothing is known about later days. A target without a
        period has one, of all days."""
        if not (target := read_target(goal)):
            return []
        speaker = goal.properties.get("speaker")
        amounts = read_amounts(item for item in self._amounts if item.properties.get("speaker") == speaker)
        counted = sorted(count_towards(target, amounts), key=lambda amount: amount.day)
        days = [local_time(goal).date(), *(amount.day for amount in counted)]
        first, last = min(days), max(*days, self._latest_day)
        spans = _split_backwards(first, last, target.period) if target.period else iter([(first, last)])
        unit = find_target_unit(target, amounts)
        return [_sum_days(counted, *span, unit) for span in islice(spans, limit)][::-1]

    @cached_property
    def _amounts(self) -> Sequence[ItemState]:
        return read_tracked_items(self._view, self._owner, ["Insight"]).get("amount", ())

    @cached_property
    def _latest_day(self) -> date:
        versions = list_own_versions(self._view.scope, self._owner, "Memory")
        latest = versions[np.argsort(self._view.scope.columns.column("valid_from")[versions])[-1:]]
        return next((local_time(memory).date() for memory in self._view.items(latest.tolist())), date.min)


def _sum_days(amounts: Sequence[StoredAmount], first: date, last: date, unit: str) -> PeriodSum:
    values = [amount.value for amount in amounts if first <= amount.day <= last]
    return PeriodSum(first, last, round(fsum(values[-1:] if unit in READINGS else values), 4), unit, len(values))


def _split_backwards(first: date, last: date, period: Period) -> Iterator[tuple[date, date]]:
    """Yield the first and last day of each whole period that has one of these days, the latest first."""
    while True:
        start, end = _find_period(last, period)
        yield start, end
        if start <= first:
            return
        last = start - _DAY


def _find_period(day: date, period: Period) -> tuple[date, date]:
    match period:
        case "day":
            return day, day
        case "week":
            monday = day - day.weekday() * _DAY
            return monday, monday + min(6 * _DAY, date.max - monday)
        case "month":
            return day.replace(day=1), day.replace(day=monthrange(day.year, day.month)[1])
        case "year":
            return date(day.year, 1, 1), date(day.year, 12, 31)


def read_amounts(items: Iterable[ItemState]) -> list[StoredAmount]:
    amounts = []
    for item in items:
        value, unit, day, purpose = map(item.properties.get, ("value", "unit", "day", "title"))
        if isinstance(value, int | float) and isinstance(unit, str) and type(day) is date:
            kinds = [tag for tag in read_tags(item) if not tag.startswith(OCCASION_MARK)]
            amounts.append(StoredAmount(item.id, value, unit, str(purpose or ""), kinds, day))
    return amounts


def read_target(goal: ItemState) -> Target | None:
    value, unit, period, is_maximum = map(goal.properties.get, ("target", "unit", "period", "is_maximum"))
    if not (isinstance(value, int | float) and isinstance(unit, str)):
        return None
    known_period = cast(Period, period) if period in get_args(Period) else None
    return Target(value, unit, known_period, is_maximum is True, read_tags(goal))
