"""End the tasks of which no message tells the end: orders that the agent has carried out, and guesses that expire.

Time is that of the user's last messages, so an import of old chats gives what the live chat did, and nothing expires
while the user is away.
"""

from dataclasses import replace
from datetime import datetime

from engine.memory.context.calls.call import read_last_calls
from engine.memory.lifecycle.tracking.derived_item import DerivedItem
from engine.memory.lifecycle.tracking.update import Update
from engine.memory.reads.overrides import find_overrides
from engine.model.state import ItemState
from engine.model.tracked_items import CARRIED_OUT, EXPIRED, NOT_CARRIED_OUT, has_ended_silently
from engine.text.english.plain_forms import DUTY, TRACKING_REQUEST
from engine.text.folding import fold
from engine.text.time_expressions import DAY
from memql.types.values import Value, micros

OVERDUE_DAYS = 60
"""After its due time and its last mention, a guessed task expires."""
UNDATED_DAYS = 180
"""Likewise without a due time."""


def end_silently(update: Update, task: DerivedItem, stored: ItemState | None) -> DerivedItem:
    """Return a task that doesn't repeat, with the status and the result of its end if it has had one."""
    if task.properties["status"] != "open":
        return task

    if ending := _find_order_ending(update, task):
        return replace(task, properties={**task.properties, **ending})

    if _is_stale_guess(update, task) and not (stored and find_overrides(update.view, stored)):
        return replace(task, properties={**task.properties, "status": "abandoned", "result": EXPIRED})
    return task


def select_expiring(update: Update) -> list[ItemState]:
    """Return the open tasks that may have expired by now. Their first mention stands in for the last one."""
    return [
        item
        for item in update.stored
        if item.properties.get("status") == "open" and "recurrence" not in item.properties
        if _is_stale(item.properties.get("due_at"), item.valid_from, update.today)
    ]


def select_possible_orders(update: Update) -> list[ItemState]:
    """Return the stored tasks whose status a new call may change."""
    return [it for it in update.select_recent() if it.properties.get("status") == "open" or has_ended_silently(it)]


def _find_order_ending(update: Update, task: DerivedItem) -> dict[str, Value] | None:
    """An order to the agent reads like a note to oneself. It is one if the agent has tried to carry it out, and the
    user has neither called it their own duty nor asked to track it."""
    if task.properties["is_reminder"]:
        return None

    last_source = task.sources[-1]
    calls = read_last_calls(update.view, [last_source.turn.sequence])
    if all(call.stored.is_read_only for call in calls):
        return None

    sentences = (it.turn.text.sentences[it.turn.text.find_sentence(it.start)] for it in task.sources)
    texts = [fold(sentence.text) for sentence in sentences]
    if any(DUTY.search(text) or TRACKING_REQUEST.search(text) for text in texts):
        return None

    if any(call.may_have_written for call in calls):
        return {"status": "done", "result": CARRIED_OUT}
    return {"status": "abandoned", "result": NOT_CARRIED_OUT}


def _is_stale_guess(update: Update, task: DerivedItem) -> bool:
    """What the user has asked to put on a list is no guess, and ends only long after its due time."""
    due_at = task.properties["due_at"]
    if not _is_stale(due_at, micros(task.sources[-1].turn.time), update.today):
        return False
    return due_at is not None or not any(TRACKING_REQUEST.search(fold(it.turn.text.text)) for it in task.sources)


def _is_stale(due_at: Value, last_mention: int, today: int) -> bool:
    if isinstance(due_at, datetime):
        return max(micros(due_at), last_mention) + OVERDUE_DAYS * DAY < today
    return last_mention + UNDATED_DAYS * DAY < today
