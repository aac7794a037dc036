"""The amounts, to-dos, appointments and goals that a language model has read in one message, as they are stored.
What was tracked without an annotation takes the same form."""

from datetime import date, time
from typing import Literal

from pydantic import BaseModel, ConfigDict

Place = tuple[str, int]
"""The id of a memory, and the character at which a task or goal begins in it."""


class _Stored(BaseModel):
    model_config = ConfigDict(frozen=True, allow_inf_nan=False)


class AmountEntry(_Stored):
    """The fields mean what those of a `Mention` do. Some stored entries lack the last three."""

    start: int
    end: int
    value: float
    unit: str
    purpose: str
    kinds: tuple[str, ...]
    day: date | None
    is_another: bool
    is_correction: bool
    old_value: float | None
    is_refund: bool = False
    changes: Place | None = None
    share: float | None = None


class TargetEntry(_Stored):
    """The fields mean what those of a `Target` do."""

    value: float
    unit: str
    period: Literal["day", "week", "month", "year"] | None
    is_maximum: bool
    kinds: tuple[str, ...]


class PlanEntry(_Stored):
    """A new to-do, appointment or goal, or what has become of the one that it `changes`. A change has a title only
    together with a new target."""

    start: int
    end: int
    sort: Literal["todo", "appointment", "goal"]
    title: str
    status: Literal["open", "done", "abandoned"]
    day: date | None
    clock: time | None
    target: TargetEntry | None
    changes: Place | None = None


class DoubtEntry(PlanEntry):
    """Words that may have ended what it `changes`. No language model gives these, so they aren't stored."""


class Reading(_Stored):
    """A part that is None is left to the marked spans."""

    amounts: tuple[AmountEntry, ...] | None = None
    plans: tuple[PlanEntry, ...] | None = None
