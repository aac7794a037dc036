"""Stored amounts and goals as the values that sums take. A person may have removed or changed any property."""

from collections.abc import Iterable
from datetime import date
from typing import cast, get_args

from engine.database.read.tracked_items import read_tags
from engine.memory.tracking.amounts.amount import Period, StoredAmount, Target
from engine.memory.tracking.amounts.kinds import OCCASION_MARK
from engine.model.state import ItemState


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
