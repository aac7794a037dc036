"""Choose the sums that a request asks for: of which kinds or purposes, in which units, and over which days."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta

from engine.memory.tracking.amounts.amount import (
    StoredAmount,
    StoredGoal,
    count_towards,
    find_target_unit,
    has_doubtful_kinds,
)
from engine.memory.tracking.amounts.kinds import (
    find_content_words,
    find_kinds,
    find_stems,
    find_topic,
    iterate_parents,
    keep_distinct,
    remove_kinds,
    stem,
)
from engine.memory.tracking.amounts.sum_text import Days, write_rest, write_sum
from engine.memory.tracking.quantities import DISTANCES, MAX_SENTENCE_LENGTH, UNKNOWN_CURRENCY, find_units, is_currency
from engine.text.english import amounts as english
from engine.text.english.times import MONTHS
from engine.text.folding import fold
from engine.text.labels.labels import Ask, Labels, Subject
from engine.text.languages.cues import has_cue
from engine.text.languages.detection import find_language
from engine.text.time_expressions import find_local_times, find_time_expressions, to_datetime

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


@dataclass(frozen=True, slots=True)
class Topic:
    """What is summed. Without kinds and purposes, it is everything of the unit. `is_rest`: it has the amounts that
    may belong to the topic `name`. `names_things`: it is some things of a kind, to which no other thing belongs."""

    name: str
    unit: str = ""
    kinds: tuple[str, ...] = ()
    purposes: frozenset[str] = frozenset()
    is_rest: bool = False
    names_things: bool = False

    def includes(self, amount: StoredAmount) -> bool:
        """Return whether an amount is about this, whatever its unit."""
        is_named = amount.purpose in self.purposes or any(kind in self.kinds for kind in amount.kinds)
        return is_named or not (self.kinds or self.purposes)

    def select(self, amounts: Sequence[StoredAmount]) -> list[StoredAmount]:
        return [each for each in amounts if each.unit == self.unit and self.includes(each)]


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
    topics = _find_topics(text, amounts, goals)
    if topics and (things := _find_named_things(text, topics[0], amounts)):
        topics = [things, *(each for each in topics if len(each.select(amounts)) >= MIN_SUMMED)]
    if (language := find_language(request)) and (has_cue(language, "paid", text) or Subject.MONEY in labels):
        # The names of kinds are English, so all spending is summed, and its parts tell the rest.
        topics = [Topic("", unit) for unit in dict.fromkeys(each.unit for each in amounts) if is_currency(unit)]
    is_own_money = english.SPEAKER.search(text) and any(map(is_currency, find_units(text)))
    if labels[Ask.AMOUNT] < _POSSIBLE and not (is_own_money or is_local) and len(find_topic(text)) > _MAX_UNKNOWN_WORDS:
        topics = [each for each in topics if each.name or not is_currency(each.unit)]
    sums: list[Sum] = []
    missed = [other for each in topics[:1] if (other := _find_missed_topic(each, amounts))]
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
    other = None if topic.is_rest else _find_missed_topic(topic, amounts)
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


# What is summed


def _find_topics(text: str, amounts: Sequence[StoredAmount], goals: Sequence[StoredGoal]) -> list[Topic]:
    """Return what a folded request names, once for each unit in which it has amounts, the likeliest first."""
    topic = _read_topic(text, amounts)
    units = [unit for unit, _ in Counter(each.unit for each in amounts).most_common()]
    asked, is_about_goals = _find_asked_units(text, units), english.GOALS.search(text)
    if not (asked or topic.name):
        return [_find_goal_topic(goal, amounts) for goal in goals] if is_about_goals and not find_topic(text) else []
    if not asked:
        is_measured = english.MEASURING.search(text)
        named = {each.unit for each in amounts if topic.includes(each)}
        units = [unit for unit in units if unit in named and not (is_measured and is_currency(unit))]
    found = [each for unit in asked or units if (each := _fit_to_unit(topic, unit, amounts)).select(amounts)]
    aimed = [_find_goal_topic(goal, amounts) for goal in goals if set(topic.kinds).intersection(goal.target.kinds)]
    aimed = [each for each in aimed if not asked or each.unit in asked]
    topics = [*aimed, *found] if is_about_goals else [*found, *aimed]
    return topics or [Topic("", unit) for unit in asked[:2] if is_currency(unit)]


def _find_named_things(text: str, topic: Topic, amounts: Sequence[StoredAmount]) -> Topic | None:
    """Return the things that a request names, if its topic is their whole kind and has others too: who asks about the
    boots and the scarf doesn't want all clothes."""
    words = {
        stem(word[0]): word[0] for word in find_content_words(english.SPENDING.sub(" ", text)) if find_topic(word[0])
    }
    selected = topic.select(amounts)
    if not (topic.kinds and is_currency(topic.unit)) or not words.keys().isdisjoint(find_stems(" ".join(topic.kinds))):
        return None
    purposes = frozenset(each.purpose for each in selected if not words.keys().isdisjoint(find_stems(each.purpose)))
    if not purposes or all(each.purpose in purposes for each in selected):
        return None
    used = set(find_stems(" ".join(purposes)))
    name = ", ".join(word for key, word in words.items() if key in used)
    return Topic(name, topic.unit, (), purposes, names_things=True)


def _find_missed_topic(topic: Topic, amounts: Sequence[StoredAmount]) -> Topic | None:
    """Return what a topic may have missed: the amounts of only a more general kind, of a guessed one, or of none."""
    general = {parent for kind in topic.kinds for parent in iterate_parents(kind)}
    missed = [each for each in amounts if each.unit == topic.unit and not topic.includes(each)]
    is_guessing = has_doubtful_kinds([each for each in amounts if each.unit == topic.unit])
    purposes = frozenset(
        each.purpose
        for each in missed
        if not (topic.names_things and each.purpose)
        if not each.kinds or general.intersection(each.kinds[:1]) or (is_guessing and not find_kinds(each.purpose))
    )
    purposes -= {each.purpose for each in topic.select(amounts)}
    return Topic(topic.name, topic.unit, (), purposes, is_rest=True) if purposes else None


def _read_topic(text: str, amounts: Sequence[StoredAmount]) -> Topic:
    """Return the kinds that a request names, and the purposes that have its other words. Beside kinds, these only add
    what has none: "coffee at work" isn't about a lunch at work."""
    text = english.SPENDING.sub(" ", text)
    kinds, rest = keep_distinct(find_kinds(text)), remove_kinds(text)
    named = (word[0] for word in find_content_words(rest) if word[0] not in english.NUMBER_WORDS)
    words = {stem(word): word for word in named if find_topic(word) and not find_units(word)}
    candidates = {each.purpose for each in amounts if words and is_currency(each.unit) and not (kinds and each.kinds)}
    purposes = frozenset(purpose for purpose in candidates if not words.keys().isdisjoint(find_stems(purpose)))
    used = set(find_stems(" ".join(purposes)))
    return Topic(", ".join([*kinds, *(word for key, word in words.items() if key in used)]), "", tuple(kinds), purposes)


def _find_asked_units(text: str, units: Sequence[str]) -> list[str]:
    """Return those of the units that a request names or implies."""
    named, stems = find_units(text), find_stems(text)
    asked = [unit for unit in units if unit in named or stem(unit) in stems]
    if any(map(is_currency, named)) and units and units[0] == UNKNOWN_CURRENCY:
        asked.append(UNKNOWN_CURRENCY)  # The bare prices may be in the named currency.
    if english.DISTANCE.search(text) or DISTANCES.intersection(named):
        return list(dict.fromkeys([*asked, *(unit for unit in units if unit in {*DISTANCES, "lengths", "laps"})]))
    if not asked and english.SPENDING.search(text) and not english.MEASURING.search(text):
        return list(filter(is_currency, units))
    return asked


def _fit_to_unit(topic: Topic, unit: str, amounts: Sequence[StoredAmount]) -> Topic:
    """Return the topic in a unit. It includes the measurements that name no activity, if no other has been named."""
    if is_currency(unit) or any(each.unit == unit and each.kinds and not topic.includes(each) for each in amounts):
        return replace(topic, unit=unit)
    is_named = topic.kinds and any(each.unit == unit and topic.includes(each) for each in amounts)
    return Topic(topic.name if is_named else "", unit)


def _find_goal_topic(goal: StoredGoal, amounts: Sequence[StoredAmount]) -> Topic:
    kinds, counted = tuple(goal.target.kinds), count_towards(goal.target, amounts)
    purposes = frozenset(each.purpose for each in counted if kinds and set(kinds).isdisjoint(each.kinds))
    return _fit_to_unit(Topic(", ".join(kinds), "", kinds, purposes), find_target_unit(goal.target, amounts), amounts)
