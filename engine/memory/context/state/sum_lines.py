"""The sums of a user's amounts that a request asks for."""

from collections.abc import Iterator
from dataclasses import replace

from engine.memory.context.model_notes import may_have_readings
from engine.memory.context.request import Request
from engine.memory.context.state.occasion_sums import find_occasion_lines
from engine.memory.context.state.own_items import OwnItems, quote_strings
from engine.memory.context.state_lines import StateLine
from engine.memory.reads.amounts import read_amounts, read_target
from engine.memory.tracking.amounts.amount import StoredGoal
from engine.memory.tracking.amounts.sums import Sum, summarize_amounts
from engine.model.key_scopes import item_scope
from engine.model.state import ItemState
from engine.model.tracked_items import read_first_memory
from memql.catalog.catalog import READING_KIND
from memql.syntax.quoting import quote_string


def find_sum_lines(own: OwnItems, request: Request) -> Iterator[StateLine]:
    """Yield a line for each sum, the best first."""
    if not (amounts := own.read("amount")):
        return
    lines, occasions = list(_sum_by_kinds(own, request, amounts)), list(find_occasion_lines(own, request, amounts))
    # The words of a request may name only a part of an occasion, which would pass for its total.
    if lines and occasions and all(item in occasions[0].items for item in lines[0].items):
        spans = request.question.time_spans
        is_within = all(span.start <= item.valid_from < span.end for span in spans for item in occasions[0].items)
        lines = [] if is_within and lines[0].items else lines[:1]
    if lines and occasions and len(lines[0].items) >= len(amounts):  # The weeks of all spending would leave no room.
        lines[0] = replace(lines[0], rows=lines[0].rows[:2])
    yield from (*lines[:1], *occasions[:1], *lines[1:], *occasions[1:])


def _sum_by_kinds(own: OwnItems, request: Request, amounts: list[ItemState]) -> Iterator[StateLine]:
    open_goals = [
        goal for goal in (*own.read("goal"), *own.read_written("Goal")) if goal.properties.get("status") != "abandoned"
    ]
    goals = [
        StoredGoal(goal.id, str(goal.properties.get("title")), target)
        for goal in open_goals
        if (target := read_target(goal))
    ]
    items = {item.id: item for item in (*amounts, *open_goals)}
    today, stored = own.to_day(own.now), read_amounts(amounts)
    for total in summarize_amounts(
        request.text, request.labels, today, stored, goals, is_from_model=_is_read(own, amounts[0])
    ):
        first, *details = total.text.splitlines()
        first += " (only those that pass the filter)" if "amount" in own.filtered_sorts else ""
        summed = [items[each.id] for each in total.amounts]
        # The newest come first, since an answer can be recorded with only so many.
        given = [*(items[goal.id] for goal in total.goals), *reversed(summed)]
        if given:
            yield StateLine([first, *details], given, _write_query(own, total, summed))


def _is_read(own: OwnItems, amount: ItemState) -> bool:
    key = read_first_memory(amount) if may_have_readings(own.view) else None
    return bool(key and own.view.index.root_by_key(item_scope(READING_KIND, own.owner), key))


def _write_query(own: OwnItems, total: Sum, summed: list[ItemState]) -> str:
    conditions = [own.write_condition("amount", "a", summed)]
    conditions.append(f"a.day >= date('{total.first_day}') AND a.day <= date('{total.last_day}')")
    subjects = [f"any(tag IN a.tags WHERE tag IN {quote_strings(total.kinds)})"] if total.kinds else []
    subjects += [f"a.title IN {quote_strings(total.purposes)}"] if total.purposes else []
    conditions += [f"({' OR '.join(subjects)})"] if subjects else []
    return (
        f"MATCH (a:Insight {{category: 'amount', unit: {quote_string(total.unit)}}}) "
        f"WHERE {' AND '.join(conditions)} RETURN count(a) AS count, sum(a.value) AS total"
    )
