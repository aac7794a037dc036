"""Answer a request with the sums of stored amounts."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from engine.text.labels.labels import Labels
from engine.tracking.amounts.amount import Target


@dataclass(frozen=True, slots=True)
class StoredAmount:
    id: str
    value: float
    unit: str
    purpose: str
    kinds: Sequence[str]
    day: date


@dataclass(frozen=True, slots=True)
class StoredGoal:
    id: str
    title: str
    target: Target


@dataclass(frozen=True, slots=True)
class Sum:
    text: str
    amounts: Sequence[StoredAmount]
    goals: Sequence[StoredGoal]
    unit: str
    kinds: Sequence[str]
    purposes: Sequence[str]
    first_day: date
    last_day: date


def summarize_amounts(
    request: str, labels: Labels, today: date | None, amounts: Sequence[StoredAmount], goals: Sequence[StoredGoal]
) -> list[Sum]:
    return []


def format_amount(value: float, unit: str) -> str:
    return f"{value:,g} {unit}"


def count_towards(target: Target, amounts: Sequence[StoredAmount]) -> list[StoredAmount]:
    return [each for each in amounts if each.unit == target.unit]
