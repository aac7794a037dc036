"""A to-do or an appointment, as it follows from what its person has said."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from engine.memory.tracking.turns import Source


@dataclass(frozen=True, slots=True)
class TrackedTask:
    """`sources` has the words that added it, and then those that repeated, moved, finished or abandoned it, in order.
    No two series begin at the same character of a message. `doubts` are later words that may have ended or moved it.

    `due_at` is in the speaker's time zone: the moment if one was named, otherwise the last second of the period.
    `recurrence` is a rule of RFC 5545. Each `occurrence` of such a series, from 0, begins with the same words."""

    title: str
    category: Literal["todo", "appointment"]
    status: Literal["open", "done", "abandoned"]
    due_at: datetime | None
    sources: Sequence[Source]
    doubts: Sequence[Source] = ()
    is_reminder: bool = False
    recurrence: str = ""
    occurrence: int = 0
