"""Amounts and goals, as they follow from what their person has said and as they are stored, and which amounts count
for a goal."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Literal

from engine.memory.tracking.amounts.kinds import find_kinds, find_stems, stem
from engine.memory.tracking.quantities import UNKNOWN_CURRENCY, is_currency
from engine.memory.tracking.turns import Source

Period = Literal["day", "week", "month", "year"]


@dataclass(frozen=True, slots=True)
class TrackedAmount:
    """`unit` is the ISO code of a currency, "MONEY" if none was named, or the name of a unit. `purpose` is what it was
    for, in a few of the speaker's words, and `kinds` are the general words for that, the narrowest first.

    `sources` has the words that first told it, and then those that repeated or corrected it, in order. No two amounts
    begin at the same character of a message. A refund has a negative value, and its purchase as its second source."""

    value: float
    unit: str
    purpose: str
    kinds: Sequence[str]
    day: date
    sources: Sequence[Source]


@dataclass(frozen=True, slots=True)
class Target:
    """The sum that a goal wants in each `period`, or else in all. `is_maximum`: it is a budget, and less is better.
    `kinds` are the words for the amounts that count."""

    value: float
    unit: str
    period: Period | None
    is_maximum: bool
    kinds: Sequence[str]


@dataclass(frozen=True, slots=True)
class TrackedGoal:
    """`sources` has the words that set it, and then those that repeated, changed or ended it, in order. No two goals
    begin at the same character of a message. `doubts` are later words that may have ended it."""

    title: str
    status: Literal["open", "done", "abandoned"]
    due_at: datetime | None
    target: Target | None
    sources: Sequence[Source]
    doubts: Sequence[Source] = ()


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
