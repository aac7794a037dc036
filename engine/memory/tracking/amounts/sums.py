"""Choose the sums that a request asks for, and the days that they cover."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta

from engine.memory.tracking.amounts.kinds import find_topic, remove_kinds
from engine.memory.tracking.amounts.stored import StoredAmount, StoredGoal, count_towards, find_target_unit
from engine.memory.tracking.amounts.sum_text import Days, write_rest, write_sum
from engine.memory.tracking.amounts.topics import Topic, find_missed_topic, find_named_things, find_topics
from engine.memory.tracking.quantities import MAX_SENTENCE_LENGTH, find_units, format_amount, is_currency
from engine.text.english import amounts as english
from engine.text.english.times import MONTHS
from engine.text.folding import fold
from engine.text.labels.labels import Ask, Labels, Subject
from engine.text.languages.cues import has_cue
from engine.text.languages.detection import find_language
from engine.text.time_expressions import find_local_times, find_time_expressions, to_datetime

__all__ = ["StoredAmount", "StoredGoal", "Sum", "count_towards", "format_amount", "summarize_amounts"]

MAX_SUMS = 6
MIN_SUMMED = 5
"""Amounts from which a sum stands for its sentences. Fewer can be quoted, and say more than their sum."""
_MAX_ASKED_PERIODS = 2
_POSSIBLE = 0.1
_MAX_UNKNOWN_WORDS = 2
"""A request with more words that match no amount only mentions money, and doesn't want all spending."""
_DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class Sum:
    """`amounts` are exactly those of `unit` from `first_day` to `last_day` that have one of `kinds` or of `purposes`,
    if either is given. The first line of `text` can stand alone; the others are parts, the most important first."""

    text: str
    amounts: Sequence[StoredAmount]
    goals: Sequence[StoredGoal]
    unit: str
    kinds: Sequence[str]
    purposes: Sequence[str]
    first_day: date
    last_day: date


def summarize_amounts(
    request: str,
    labels: Labels,
    today: date | None,
    amounts: Sequence[StoredAmount],
    goals: Sequence[StoredGoal],
    *,
    is_from_model: bool = False,
) -> list[Sum]:
    """Return the sums that answer a request, the best first; none if it isn't about any. Without `today`, times in the
    request are relative to the latest amount. `is_from_model`: a language model has read the amounts, so that hardly
    any is missing, in whatever language."""
    text = english.EXCLUSION.sub(",", fold(request[-MAX_SENTENCE_LENGTH:]))
    is_impersonal = labels[Ask.GENERAL] > max(0.5, labels[Ask.AMOUNT]) and not english.SPEAKER.search(text)
    is_local = is_from_model and (language := find_language(request)) and has_cue(language, "paid", text)
    if not amounts or is_impersonal or not (Ask.AMOUNT in labels or english.SUMMING.search(text) or is_local):
        return []
    amounts = sorted(amounts, key=lambda each: each.day)
    today = today or amounts[-1].day
    asked_periods = _find_periods(text, today, amounts[0].day)
    periods = asked_periods or [Days(amounts[0].day, max(today, amounts[-1].day))]
    topics = find_topics(text, amounts, goals)
    if topics and (things := find_named_things(text, topics[0], amounts)):
        topics = [things, *(each for each in topics if len(each.select(amounts)) >= MIN_SUMMED)]
    if (language := find_language(request)) and (has_cue(language, "paid", text) or Subject.MONEY in labels):
        # The names of kinds are English, so all spending is summed, and its parts tell the rest.
        topics = [Topic("", unit) for unit in dict.fromkeys(each.unit for each in amounts) if is_currency(unit)]
    is_own_money = english.SPEAKER.search(text) and any(map(is_currency, find_units(text)))
    if labels[Ask.AMOUNT] < _POSSIBLE and not (is_own_money or is_local) and len(find_topic(text)) > _MAX_UNKNOWN_WORDS:
        topics = [each for each in topics if each.name or not is_currency(each.unit)]
    sums: list[Sum] = []
    missed = [other for each in topics[:1] if (other := find_missed_topic(each, amounts))]
    for topic in dict.fromkeys([*topics[:1], *missed, *topics[1:]]):
        for days in periods:
            each = _create_sum(topic, days, amounts, goals, topics, has_sure_kinds=is_from_model)
            if not sums or (each.amounts and all(each.amounts != other.amounts for other in sums)):
                sums.append(each)
    if (
        sums
        and not (asked_periods or sums[0].goals or is_from_model)
        and _may_mislead("" if language else text, topics, amounts)
    ):
        return []
    return sums[:MAX_SUMS]


def _may_mislead(request: str, topics: Sequence[Topic], amounts: Sequence[StoredAmount]) -> bool:
    """Return whether sentences answer better than a sum of all time. One amount is no total: more likely, the others
    weren't recognized. A few are none if the request has a word that they don't account for."""
    summed = {each.id: f"{each.purpose} {each.unit}" for topic in topics for each in topic.select(amounts)}
    rest = find_topic(remove_kinds(english.SUMMING.sub(" ", request))) - find_topic(" ".join(summed.values()))
    return len(summed) == 1 or (0 < len(summed) < MIN_SUMMED and bool(rest))


def _find_periods(text: str, today: date, earliest: date) -> list[Days]:
    """Return the days that the request names. "This week" may also mean the last seven days."""
    days = english.DAY_RANGE.search(text) or english.FIRST_DAY.search(text)
    if days and (named := _resolve_days(days[1], days[2], days[3], today)):
        return [named]
    periods = []
    noon = datetime.combine(today, time(12), UTC)
    if language := find_language(text):
        times = find_local_times(text, language, noon, selector="past")
    else:
        times = find_time_expressions(english.PAST_TENSE + english.spell_out_days(text), noon)
    for each in times:
        first, last = to_datetime(each.time_span.start).date(), to_datetime(each.time_span.end - 1).date()
        if each.relation == "from":
            last = today
        elif each.relation != "during":
            first, last = earliest, first - _DAY if each.relation == "before" else last
        if first <= min(last, today):
            periods.append(Days(first, min(last, today)))
        if each.precision == "week" and first <= today <= last and last - first == 6 * _DAY:
            periods.append(Days(today - 6 * _DAY, today))
    return list(dict.fromkeys(periods))[:_MAX_ASKED_PERIODS]


def _resolve_days(first: str, last: str | None, month: str | None, today: date) -> Days | None:
    """Return the latest days from one day of a month to another, or to today."""
    recent = [today - count * _DAY for count in range(366)]
    in_month = [day for day in recent if not month or MONTHS[day.month - 1].startswith(month[:3])]
    end = next((day for day in in_month if day.day == int(last)), None) if last else today
    start = next((day for day in (recent if last else in_month) if day.day == int(first) and end and day <= end), None)
    if start and end and last and (later := next((day for day in recent if day.day == int(first)), start)) > end:
        return Days(start, end) if month else Days(later, today)  # The range has begun and isn't over.
    return Days(start, end) if start and end else None


def _create_sum(
    topic: Topic,
    days: Days,
    amounts: Sequence[StoredAmount],
    goals: Sequence[StoredGoal],
    topics: Sequence[Topic],
    *,
    has_sure_kinds: bool,
) -> Sum:
    selected, within = topic.select(amounts), days.select(amounts)
    own_goals = [
        goal
        for goal in goals
        if find_target_unit(goal.target, amounts) == topic.unit
        and count_towards(goal.target, amounts) == selected
        and (selected or set(goal.target.kinds) == set(topic.kinds))
    ]
    other = None if topic.is_rest else find_missed_topic(topic, amounts)
    units = dict.fromkeys(each.unit for each in within if each.unit != topic.unit and topic.includes(each))
    if is_currency(topic.unit):
        other_units = list(filter(is_currency, units))
    else:
        other_units = [unit for unit in units if not is_currency(unit) and any(each.unit == unit for each in topics)]
    summed = days.select(selected)
    if topic.is_rest:
        text = write_rest(topic.name, topic.unit, summed, days)
    else:
        missed = other.select(within) if other else []
        text = write_sum(
            topic.name, topic.unit, summed, days, own_goals, missed, other_units, has_sure_kinds=has_sure_kinds
        )
    return Sum(text, summed, own_goals, topic.unit, topic.kinds, sorted(topic.purposes), days.first, days.last)
