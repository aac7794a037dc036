"""Continue a series whose rule an earlier release has read from only a part of its words.

Such words give no rule now. Its open occurrence would then be withdrawn, and the reminders would stop without a notice.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from typing import TypeAlias

from engine.memory.tracking.tasks.dates import Due
from engine.memory.tracking.tasks.mentions import Plan
from engine.memory.tracking.turns import Source
from engine.model.state import ItemState

FindStored: TypeAlias = Callable[[Source], ItemState | None]
"""It returns the first version of the first task that these very words have given."""


def keep_stored_rule(plan: Plan, source: Source, find_stored: FindStored) -> Plan:
    """Return a plan with the rule of its stored task, if its own repetition isn't understood."""
    if plan.due.rule or not plan.due.words or (task := find_stored(source)) is None:
        return plan
    rule, due_at, title = map(task.properties.get, ("recurrence", "due_at", "title"))
    # A task that has had the words from the start has its rule from a later message.
    if not (isinstance(rule, str) and isinstance(due_at, datetime)) or plan.due.words in str(title):
        return plan
    due_at = due_at.astimezone(source.turn.time.tzinfo)
    due = Due(due_at.date(), due_at.time(), rule=rule)
    return replace(
        plan, due=due, category="appointment" if task.properties.get("category") == "appointment" else "todo"
    )
