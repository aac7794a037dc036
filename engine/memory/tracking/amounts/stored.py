"""Amounts and goals as they are stored, and which amounts count for a goal."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from engine.memory.tracking.amounts.amount import Target
from engine.memory.tracking.amounts.kinds import find_kinds, find_stems, stem
from engine.memory.tracking.quantities import UNKNOWN_CURRENCY, is_currency


@dataclass(frozen=True, slots=True)
class StoredAmount:
    """A `TrackedAmount` with the ID of its item."""

    id: str
    value: float
    unit: str
    purpose: str
    kinds: Sequence[str]
    day: date


@dataclass(frozen=True, slots=True)
class StoredGoal:
    """A `TrackedGoal` that has a target, with the ID of its item."""

    id: str
    title: str
    target: Target


def has_doubtful_kinds(amounts: Sequence[StoredAmount]) -> bool:
    """Return whether a good part of some expenses have purposes that name no kind, which is then only guessed."""
    return 5 * sum(is_currency(each.unit) and not find_kinds(each.purpose) for each in amounts) > len(amounts)


def count_towards(target: Target, amounts: Sequence[StoredAmount]) -> list[StoredAmount]:
    """Return the amounts that count for a target, of all days. A budget without a currency is in the commonest one. A
    measurement that names no activity counts: who aims at 100 km of cycling reports just "24 km"."""
    unit = find_target_unit(target, amounts)
    kinds, stems = set(target.kinds), {stem(kind) for kind in target.kinds}
    return [
        each
        for each in amounts
        if each.unit == unit
        and (
            not kinds
            or kinds.intersection(each.kinds)
            or stems.intersection(find_stems(each.purpose))
            or not (each.kinds or is_currency(unit))
        )
    ]


def find_target_unit(target: Target, amounts: Sequence[StoredAmount]) -> str:
    if target.unit != UNKNOWN_CURRENCY:
        return target.unit
    return Counter([each.unit for each in amounts if is_currency(each.unit)] or [target.unit]).most_common(1)[0][0]
