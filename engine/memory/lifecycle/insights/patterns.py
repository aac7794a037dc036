"""Patterns: subjects that usually come up on the same weekday, or on the same day of the month.

A subject is a word of the memories. It counts once for each day of which they tell. It only makes a pattern if chance
doesn't explain it: who talks on Mondays only has no pattern on Mondays.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date

from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.groups import group_versions
from engine.memory.lifecycle.insights.reconciliation import SUCCESSOR_MARK, DerivedInsight
from engine.memory.lifecycle.themes.theme import MemoryGroup, count_months

_MIN_DAYS, _MIN_SHARE = 5, 0.75
"""Days on which a subject comes up at least, and the share of them that must fit."""
_MAX_CHANCE, _MAX_KNOWN_CHANCE = 0.01, 0.1
"""Probability that chance makes any such pattern in the group. A known pattern stays up to the second one."""
_MAX_MISSED = 3
"""Weeks or months without the subject after which a pattern has ended."""
_MAX_TAGS = 4
_WEEKDAYS = ("Mondays", "Tuesdays", "Wednesdays", "Thursdays", "Fridays", "Saturdays", "Sundays")
_ENDINGS = {1: "st", 2: "nd", 3: "rd", 21: "st", 22: "nd", 23: "rd", 31: "st"}


def _name_day_of_month(day: int) -> str:
    number = date.fromordinal(date(1970, 1, 1).toordinal() + day).day
    return f"the {number}{_ENDINGS.get(number, 'th')} of the month"


_CALENDARS: Mapping[int, Callable[[int], str]] = {
    7: lambda day: _WEEKDAYS[(day + 3) % 7],  # 1 January 1970 was a Thursday.
    31: _name_day_of_month,
}
"""By the most days that a period has, the name of a day within it. Days are counted from 1970."""


@dataclass(frozen=True, slots=True)
class Pattern:
    """The words that come up on the days with the name `time`, the clearest first, and the memories that say so, by
    their index. `share` is the part of their days that fit."""

    words: Sequence[str]
    time: str
    memories: Sequence[int]
    share: float

    @property
    def key(self) -> str:
        return f"{self.words[0]}/{self.time}"


def find_patterns(group: GroupData) -> Iterator[DerivedInsight]:
    """Yield the patterns of a group. Each is named after its clearest word."""
    insights = group.view.items(group_versions(group.view, group.key, "Insight").tolist())
    external_keys = (str(insight.properties.get("external_key")) for insight in insights)
    keys = {key.partition(SUCCESSOR_MARK)[0].removeprefix("pattern:") for key in external_keys}
    for pattern in detect_patterns(group.memories, keys):
        memories = [group.memories.memories[index] for index in pattern.memories]
        first_memories: dict[str, str] = {}
        for index, memory in zip(pattern.memories, memories, strict=True):
            for word in set(pattern.words).intersection(group.memories.words[index]):
                first_memories.setdefault(word, memory.id)
        yield DerivedInsight(
            pattern.key,
            f"{pattern.words[0].capitalize()} usually comes up on {pattern.time}.",
            pattern.share,
            sources=sorted(set(first_memories.values())),
            evidence={memory.id: 1.0 for memory in memories[-group.view.limits.theme_evidence :]},
            tags=[word for word in pattern.words if word in first_memories],
            properties={
                "memory_count": len(memories),
                "monthly_counts": count_months(memory.time for memory in memories),
            },
        )


def detect_patterns(group: MemoryGroup, known_keys: Collection[str] = ()) -> list[Pattern]:
    """Return the patterns of these memories. One with a key in `known_keys` has precedence."""
    days: defaultdict[str, defaultdict[int, list[int]]] = defaultdict(lambda: defaultdict(list))
    for index, (memory, words) in enumerate(zip(group.memories, group.words, strict=True)):
        for word in words:
            days[word][memory.day].append(index)
    subjects = {word: by_day for word, by_day in days.items() if len(by_day) >= _MIN_DAYS}
    active_days = {memory.day for memory, words in zip(group.memories, group.words, strict=True) if words}
    test_count = len(subjects) * sum(_CALENDARS.keys())
    candidates: list[tuple[bool, float, Pattern]] = []
    for length, name_of in _CALENDARS.items():
        names = {day: name_of(day) for day in active_days}
        active_counts = Counter(names.values())
        for word, by_day in subjects.items():
            ((time, count),) = Counter(names[day] for day in sorted(by_day)).most_common(1)
            fitting_days = [day for day in sorted(by_day) if names[day] == time]
            has_ended = max(active_days) - fitting_days[-1] > _MAX_MISSED * length
            if count < _MIN_DAYS or count < _MIN_SHARE * len(by_day) or has_ended:
                continue
            memories = [index for day in fitting_days for index in by_day[day]]
            pattern = Pattern([word], time, memories, round(count / len(by_day), 2))
            chance = test_count * _tail_probability(len(by_day), count, active_counts[time] / len(active_days))
            is_known = pattern.key in known_keys
            if chance <= (_MAX_KNOWN_CHANCE if is_known else _MAX_CHANCE):
                candidates.append((not is_known, chance, pattern))
    candidates.sort(key=lambda candidate: (*candidate[:2], candidate[2].key))
    return _merge_patterns([pattern for _, _, pattern in candidates], subjects)


def _tail_probability(count: int, successes: int, probability: float) -> float:
    """Return the probability of at least that many successes in `count` independent trials."""
    if probability >= 1:
        return 1.0
    return sum(
        math.exp(
            math.lgamma(count + 1) - math.lgamma(number + 1) - math.lgamma(count - number + 1)
            + number * math.log(probability) + (count - number) * math.log1p(-probability)
        )
        for number in range(successes, count + 1)
    )  # fmt: skip


def _merge_patterns(patterns: Sequence[Pattern], subjects: Mapping[str, Mapping[int, object]]) -> list[Pattern]:
    """Merge patterns of the same time whose words come up on the same days, such as "choir" and "rehearsal"."""
    merged: list[Pattern] = []
    for pattern in patterns:
        days = subjects[pattern.words[0]].keys()
        for index, other in enumerate(merged):
            if other.time == pattern.time and 2 * len(days & subjects[other.words[0]].keys()) >= len(days):
                words = [*other.words, *pattern.words][:_MAX_TAGS]
                merged[index] = Pattern(words, other.time, other.memories, other.share)
                break
        else:
            merged.append(pattern)
    return merged
