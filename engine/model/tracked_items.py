"""The tasks, goals, amounts, threads and statements that consolidation tracks in a person's messages, as items."""

from typing import Literal

from engine.model.state import ItemState
from memql.catalog.kinds import FINISHED_STATUSES, TRACKED_CATEGORIES, WORK_KINDS

Sort = Literal["task", "goal", "amount", "thread", "statement"]
TRACKED_KINDS = (*WORK_KINDS, "Insight")
METHOD = "extractive"
"""The property `method` of a tracked item, by which queries tell it from what a person or a program wrote."""
EXPIRED, CARRIED_OUT, NOT_CARRIED_OUT = "expired", "carried out by the agent", "tried by the agent"
"""The property `result` of a tracked task whose end no message has told."""


def read_sort(item: ItemState) -> str | None:
    """Return the sort of a tracked item; None for any other. Only consolidation can give these kinds a stream. A person
    may change the category of an insight, so its key decides."""
    if not item.stream or item.kind not in TRACKED_KINDS:
        return None
    if item.kind in WORK_KINDS:
        return item.kind.lower()
    prefix = str(item.properties.get("external_key")).partition(":")[0]
    return prefix if prefix in TRACKED_CATEGORIES else None


def read_first_memory(item: ItemState) -> str:
    """Return the ID of the memory in which a tracked item begins."""
    return str(item.properties.get("external_key")).partition(":")[2].partition("/")[0]


def is_tracked(item: ItemState) -> bool:
    return read_sort(item) is not None


def has_ended_silently(item: ItemState) -> bool:
    """Return whether a task has its status from the time that has passed, or from a call of a tool."""
    is_finished = item.properties.get("status") in FINISHED_STATUSES
    return is_finished and item.properties.get("result") in (EXPIRED, CARRIED_OUT, NOT_CARRIED_OUT)


def has_expired(item: ItemState) -> bool:
    return has_ended_silently(item) and item.properties["result"] == EXPIRED


def quotes_event(memory: ItemState) -> bool:
    """Return whether consolidation made the memory. A program's note on an event would count its amounts twice."""
    return str(memory.properties.get("external_key")).startswith("evt_")


def is_key_of_tracked_work(external_key: object) -> bool:
    """Return whether a task or goal is tracked, where only its properties are at hand."""
    return isinstance(external_key, str) and external_key.startswith(("task:mem_", "goal:mem_"))
