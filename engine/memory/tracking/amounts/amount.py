"""Amounts and goals, as they follow from what their person has said."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Literal, TypeAlias

from engine.memory.tracking.turns import Source

Period: TypeAlias = Literal["day", "week", "month", "year"]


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
