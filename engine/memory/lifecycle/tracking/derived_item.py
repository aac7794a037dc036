"""The properties with which tasks, goals, amounts and threads are stored."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from typing import NamedTuple

from engine.memory.tracking.amounts.amount import TrackedAmount, TrackedGoal
from engine.memory.tracking.quantities import format_amount, is_currency
from engine.memory.tracking.readings import Place
from engine.memory.tracking.tasks.tracker import TrackedTask
from engine.memory.tracking.threads.thread import TrackedThread
from engine.memory.tracking.turns import Source
from engine.model.state import ItemState
from engine.model.tracked_items import Sort
from engine.text.corrections import join_words
from memql.types.values import Value

_MAX_QUOTED_CHARACTERS = 300
_KEY = re.compile(r"\w+:(?P<memory>[^/]+)/(?P<start>\d{1,9})(?:\+(?P<occurrence>\d{1,9}))?")


class Origin(NamedTuple):
    """The ID of the memory and the character at which an item begins. The tasks of a series differ by `occurrence`."""

    memory: str
    start: int
    occurrence: int

    @property
    def place(self) -> Place:
        return self.memory, self.start


def read_origin(item: ItemState) -> Origin:
    """Return what the key of a stored item says."""
    key = _KEY.match(str(item.properties.get("external_key")))
    return Origin(key["memory"], int(key["start"]), int(key["occurrence"] or 0)) if key else Origin("", 0, 0)


@dataclass(frozen=True)
class DerivedItem:
    """An item as it follows from its sources. A property that is None is removed."""

    sort: Sort
    properties: Mapping[str, Value]
    sources: Sequence[Source]
    doubts: Sequence[Source] = ()
    occurrence: int = 0
    valid_to: int | None = None
    """The end of its validity, for a sort that later messages can replace."""

    @property
    def key(self) -> str:
        """What names it as long as its first words stay, whatever is said later."""
        key = f"{self.sort}:{self.sources[0].turn.id}/{self.sources[0].start}"
        return f"{key}+{self.occurrence}" if self.occurrence else key

    @cached_property
    def words(self) -> str:
        """Those with which it begins, without case and punctuation."""
        return join_words(self.sources[0].text)


def describe_task(task: TrackedTask) -> DerivedItem:
    properties = _describe_work(task) | {
        "category": task.category,
        "is_reminder": task.is_reminder or None,
        "recurrence": task.recurrence or None,
        "result": None,
    }
    return DerivedItem("task", properties, task.sources, task.doubts, task.occurrence)


def describe_goal(goal: TrackedGoal) -> DerivedItem:
    properties = _describe_work(goal) | dict.fromkeys(("target", "unit", "period", "is_maximum", "tags"))
    if target := goal.target:
        properties |= {
            "target": float(target.value), "unit": target.unit, "period": target.period,
            "is_maximum": target.is_maximum, "tags": [*target.kinds] or None,
        }  # fmt: skip
    return DerivedItem("goal", properties, goal.sources, goal.doubts)


def _describe_work(work: TrackedTask | TrackedGoal) -> dict[str, Value]:
    return {"title": work.title, "status": work.status, "due_at": _to_utc(work.due_at)}


def describe_amount(amount: TrackedAmount) -> DerivedItem:
    is_expense = is_currency(amount.unit) and amount.value > 0
    purpose = amount.purpose and (f" for {amount.purpose}" if is_expense else f" ({amount.purpose})")
    properties: dict[str, Value] = {
        "text": f"{format_amount(amount.value, amount.unit)}{purpose} on {amount.day}",
        "category": "amount",
        "title": amount.purpose or None,
        "tags": [*amount.kinds] or None,
        "value": float(amount.value),
        "unit": amount.unit,
        "day": amount.day,
    }
    return DerivedItem("amount", properties, amount.sources)


def describe_thread(thread: TrackedThread) -> DerivedItem:
    """The text has only the first sentence: all of them would be stored and embedded again with each new one."""
    properties: dict[str, Value] = {
        "text": f"{thread.title}: “{thread.sources[0].text[:_MAX_QUOTED_CHARACTERS]}”",
        "category": "thread",
        "title": thread.title,
        "tags": [*thread.anchors] or None,
        "memory_count": len({source.turn.id for source in thread.sources}),
    }
    return DerivedItem("thread", properties, thread.sources)


def _to_utc(time: datetime | None) -> datetime | None:
    return time and time.astimezone(UTC)
