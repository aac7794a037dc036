"""Answer a request from the user's tracked items: with lists, sums and threads, as far as it asks for them."""

import re
from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate

from engine.memory.context.draft import Draft
from engine.memory.context.request import Request
from engine.memory.context.state.own_items import OwnItems
from engine.memory.context.state.sum_lines import find_sum_lines
from engine.memory.context.state.work_lines import WorkList, WorkLists
from engine.memory.context.state_lines import StateLine
from engine.memory.context.tokens import measure_size
from engine.memory.tracking.amounts.sums import MIN_SUMMED
from engine.text.annotation import LIKELY
from engine.text.english.questions import ABOUT_CALENDAR, ABOUT_GOALS, ABOUT_OWN_LIST
from engine.text.labels.labels import MIN_PROBABILITY, Ask

_SMALL_SUM_SHARE = 0.3
_MAX_LISTED = 200
_MIN_CUED = 0.01
"""The probability of asking for tasks from which a request that names the user's list or calendar does."""
_MAX_READ_CHARACTERS = 200
"""The reader takes about 3 ms for a request of this length."""


def add_sums_and_tasks(draft: Draft, own: OwnItems, request: Request) -> bool:
    """Add the sums and the lists of tasks that the request asks for, and tell the draft which items they cover. Return
    whether they answer it."""
    budget, max_bytes, is_answered = draft.budget, draft.limit, False
    small_bytes = min(max_bytes, draft.size + int(_SMALL_SUM_SHARE * budget))
    for line in find_sum_lines(own, request):
        is_large = len(line.items) >= MIN_SUMMED
        # What is in every prompt may have taken most of a small budget.
        rooms = max_bytes if is_large or is_answered else small_bytes, 0 if draft.state else budget
        if _add_shortened(draft, line, *rooms) and is_large:
            draft.cover(line.items)
            is_answered = True
    sum_count = len(draft.state)
    if _asks_for_tasks(own, request):
        tasks = WorkLists(own, "Task")
        lists = [tasks.list_to_dos(), tasks.list_appointments()]
        for each in reversed(lists) if _asks(request, ABOUT_CALENDAR) else lists:
            _add_list(draft, each, max_bytes)
            if not draft.state and each.lines:
                _add_list(draft, each, budget, max_lines=1)
        draft.cover(tasks.finished if draft.state else ())
    return is_answered or len(draft.state) > sum_count


def add_named_tasks(draft: Draft, own: OwnItems, roots: Sequence[int]) -> None:
    """Add those of some tasks that are open, with their present times: their first sentences may have earlier ones."""
    if roots:
        tasks, max_bytes = WorkLists(own, "Task"), min(draft.limit, draft.size + int(_SMALL_SUM_SHARE * draft.budget))
        lines = {it.items[0].root: it for each in (tasks.list_to_dos(), tasks.list_appointments()) for it in each.lines}
        for line in (lines[root] for root in roots if root in lines):
            if draft.add_state([replace(line, heading="Among the open to-dos and appointments")], max_bytes):
                draft.cover(line.items)


def add_goals(draft: Draft, own: OwnItems, request: Request) -> bool:
    """Add the list of goals if the request asks for it. Return whether any of it has fitted."""
    line_count = len(draft.state)
    if Ask.PROFILE in request.labels or (not draft.state and _asks(request, ABOUT_GOALS)):
        _add_list(draft, WorkLists(own, "Goal").list_goals(), draft.limit)
    return len(draft.state) > line_count


def _asks_for_tasks(own: OwnItems, request: Request) -> bool:
    """The reader knows more wordings than the linear classifier, and is asked if there are tasks to list."""
    if request.labels[Ask.TASKS] >= (_MIN_CUED if _asks(request, ABOUT_OWN_LIST) else MIN_PROBABILITY):
        return True
    may_ask = 0 < len(request.text) <= _MAX_READ_CHARACTERS and bool(own.read("task"))
    return may_ask and request.read_probability(Ask.TASKS) >= LIKELY


def _asks(request: Request, cue: re.Pattern[str]) -> bool:
    return cue.search(request.text) is not None


def _add_shortened(draft: Draft, line: StateLine, max_bytes: int, max_bytes_without_details: int) -> bool:
    """Add a line with as many of its details as fit."""
    shortened = [replace(line, rows=line.rows[:count]) for count in range(len(line.rows), 0, -1)]
    is_added = any(draft.add_state([each], max_bytes) for each in shortened)
    return is_added or draft.add_state(shortened[-1:], max_bytes_without_details)


def _add_list(draft: Draft, work: WorkList, max_bytes: int, max_lines: int = _MAX_LISTED) -> None:
    """Add as much of a list as fits."""
    sizes = accumulate(measure_size(line.text) for line in work.lines[:max_lines])
    for count in range(sum(draft.size + size <= max_bytes for size in sizes), 0, -1):
        if draft.add_state(lines := work.take(count), max_bytes):
            draft.cover(item for line in lines for item in line.items)
            return
