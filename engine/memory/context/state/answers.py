"""Answer a request from the user's tracked items: with lists, sums and threads, as far as it asks for them."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import accumulate

from engine.database.search.weights import SOURCE_SCORES
from engine.memory.context.draft import Draft
from engine.memory.context.packer import Offer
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
_MAX_READ_QUESTION, _MAX_READ_ORDER = 200, 80
"""The characters up to which the reader is asked. It would take a twelfth of the time of a long order's context."""


def offer_answers(draft: Draft, own: OwnItems, request: Request, noted_tasks: Sequence[int]) -> Iterator[Offer]:
    """Offer the sums and lists that the request asks for. `noted_tasks` are the roots of those that it may mean."""
    sums = list(find_sum_lines(own, request))
    asks_for_tasks = _asks_for_tasks(own, request)
    if sums or asks_for_tasks:
        add = partial(_add_sums_and_tasks, draft, own, request, sums, asks_for_tasks=asks_for_tasks)
        yield Offer(SOURCE_SCORES["list"], add, is_elastic=True)
    if noted_tasks:
        yield Offer(SOURCE_SCORES["noted task"], partial(_add_noted_tasks, draft, own, noted_tasks))
    if Ask.PROFILE in request.labels or _asks(request, ABOUT_GOALS):
        yield Offer(SOURCE_SCORES["goals"], partial(_add_goals, draft, own, request), is_elastic=True)


def _add_sums_and_tasks(
    draft: Draft, own: OwnItems, request: Request, sums: Sequence[StateLine], *, asks_for_tasks: bool
) -> None:
    """Add them, and tell the draft which items they cover."""
    small_bytes = min(draft.limit, draft.size + int(_SMALL_SUM_SHARE * draft.budget))
    for line in sums:
        is_large = len(line.items) >= MIN_SUMMED
        max_bytes = draft.limit if is_large or draft.is_answered else small_bytes
        # What is in every prompt may have taken most of a small budget.
        if _add_shortened(draft, line, max_bytes, 0 if draft.state else draft.budget) and is_large:
            draft.cover(line.items)
            draft.is_answered = True

    if asks_for_tasks:
        tasks = WorkLists(own, "Task")
        lists = [tasks.list_to_dos(), tasks.list_appointments()]
        for each in reversed(lists) if _asks(request, ABOUT_CALENDAR) else lists:
            _add_list(draft, each, draft.limit)
            if not draft.state and each.lines:
                _add_list(draft, each, draft.budget, max_lines=1)
        draft.cover(tasks.finished if draft.state else ())


def _add_noted_tasks(draft: Draft, own: OwnItems, roots: Sequence[int]) -> None:
    """Add those of some tasks that are open, with their present times: their first sentences may have earlier ones."""
    if _has_answer_lines(draft):
        return

    tasks = WorkLists(own, "Task")
    lines = {it.items[0].root: it for each in (tasks.list_to_dos(), tasks.list_appointments()) for it in each.lines}
    max_bytes = min(draft.limit, draft.size + int(_SMALL_SUM_SHARE * draft.budget))
    for line in (lines[root] for root in roots if root in lines):
        if draft.add_state([replace(line, heading="Among the open to-dos and appointments")], max_bytes):
            draft.cover(line.items)


def _add_goals(draft: Draft, own: OwnItems, request: Request) -> None:
    if Ask.PROFILE in request.labels or not _has_answer_lines(draft):
        _add_list(draft, WorkLists(own, "Goal").list_goals(), draft.limit)


def _has_answer_lines(draft: Draft) -> bool:
    return any(not line.is_of_node for line in draft.state)


def _asks_for_tasks(own: OwnItems, request: Request) -> bool:
    """The reader knows more wordings than the linear classifier, and is asked if there are tasks to list."""
    if request.labels[Ask.TASKS] >= (_MIN_CUED if _asks(request, ABOUT_OWN_LIST) else MIN_PROBABILITY):
        return True
    max_characters = _MAX_READ_QUESTION if "?" in request.text else _MAX_READ_ORDER
    may_ask = 0 < len(request.text) <= max_characters and bool(own.read("task"))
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
            draft.is_answered = True
            return
