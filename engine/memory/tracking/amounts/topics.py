"""Find what a request wants summed: which kinds or purposes, in which units."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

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
from engine.memory.tracking.amounts.stored import (
    StoredAmount,
    StoredGoal,
    count_towards,
    find_target_unit,
    has_doubtful_kinds,
)
from engine.memory.tracking.quantities import DISTANCES, UNKNOWN_CURRENCY, find_units, is_currency
from engine.text.english import amounts as english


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


def find_topics(text: str, amounts: Sequence[StoredAmount], goals: Sequence[StoredGoal]) -> list[Topic]:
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


def find_named_things(text: str, topic: Topic, amounts: Sequence[StoredAmount]) -> Topic | None:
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


def find_missed_topic(topic: Topic, amounts: Sequence[StoredAmount]) -> Topic | None:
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
