"""What a replaced fact tells: a change, a contradiction, or nothing that is certain.

A change is what was true of somebody until something else became true. Another place or employer alone isn't one, since
who lives in Porto also lives in Portugal: somebody must have said that it's new.

A contradiction is two statements that can't both be true, as long as nothing newer is said. What hardly ever changes is
contradicted whenever the statements were made. What can change is only contradicted by somebody else on the same day.
Who says something else about himself within a day corrects himself.
"""

from collections.abc import Iterator, Mapping

from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.reconciliation import DerivedInsight
from engine.memory.lifecycle.insights.replaced_facts import ReplacedFact, ToldFact
from engine.text.english import read_words
from engine.text.facts.changes import tells_of_change
from engine.text.time_expressions import find_time_expressions
from memql.catalog.predicates import PREDICATES, Predicate
from memql.types.values import FOREVER, instant

_STATED_CHANGES = {
    "lives_in": "{subject} moved from {old} to {new}.",
    "works_at": "{subject} moved from {old} to {new}.",
    "works_as": "{subject} changed jobs, from {old} to {new}.",
}
"""Predicates of which two objects can be true at the same time, and how to describe a change."""
_CHANGES = {
    "favorite": "{subject}'s favourite {qualifier} changed from {old} to {new}.",
    "attribute": "{subject}'s {qualifier} changed from {old} to {new}.",
}
"""Predicates of which another object always means a change."""
_CHANGE_OF_DECLARED = "{subject}: {predicate} changed from {old} to {new}."
_CHANGING_ATTRIBUTES = read_words("words.insights.changing_attributes")
_LASTING = frozenset(["allergic_to", "comes_from", "born_in", "speaks"])
"""Predicates of what hardly ever changes."""
_CHANGING = frozenset(["is", "lives_in", "works_at", "works_as", "studies"])
"""Predicates of what is true or not on a given day. A preference depends on the circumstances."""
_LASTING_ATTRIBUTES = read_words("words.insights.lasting_attributes")


def find_changes(group: GroupData) -> Iterator[DerivedInsight]:
    """Yield the changes that the facts of a group tell. Each is named after the new fact."""
    for pair in group.replaced_facts:
        if wording := _find_wording(pair, group.view.catalog.predicates):
            statement = wording.format(
                subject=pair.subject, predicate=pair.new.predicate.replace("_", " "), qualifier=pair.new.qualifier,
                old=pair.old.object, new=pair.new.object,
            )  # fmt: skip
            yield pair.describe(pair.new.item.id, statement)


def _find_wording(pair: ReplacedFact, predicates: Mapping[str, Predicate]) -> str | None:
    """Return how to describe what has changed, or None if it isn't certain that anything has."""
    old, new, name = pair.old, pair.new, pair.new.predicate
    if old.is_negated or new.is_negated or old.item.retired or pair.is_refinement:
        return None
    if wording := _STATED_CHANGES.get(name):
        if name != "works_as" and not (old.object[:1].isupper() and new.object[:1].isupper()):
            return None  # "A bakery" may be Acme.
        is_recorded = not (new.has_event or pair.is_of_one_day)
        return wording if is_recorded or pair.was_ended or tells_of_change(new.quote.sentence) else None
    if pair.is_of_one_day or (name == "attribute" and new.qualifier not in _CHANGING_ATTRIBUTES):
        return None  # Within a day, people rather correct themselves.
    if name in PREDICATES:
        return _CHANGES.get(name)
    return _CHANGE_OF_DECLARED if name in predicates and predicates[name].is_functional else None


def find_contradictions(group: GroupData) -> Iterator[DerivedInsight]:
    """Yield the contradictions between the facts of a group. Each is named after both facts."""
    for pair in group.replaced_facts:
        old, new = pair.old.item, pair.new.item
        # A fact that was never valid, since the new one is from the same moment, is retired, but wasn't forgotten.
        was_forgotten = new.retired or (old.retired and old.valid_from != new.valid_from)
        if new.valid_to == FOREVER and not was_forgotten and _contradict(pair):
            yield pair.describe(f"{old.id}/{new.id}", f"Two statements about {pair.subject} contradict each other.")


def _contradict(pair: ReplacedFact) -> bool:
    """Return whether the two statements can't both be true."""
    old, new, name = pair.old, pair.new, pair.new.predicate
    if pair.was_ended or (pair.is_of_one_day and old.quote.author == new.quote.author):
        return False
    if old.is_negated != new.is_negated:
        return name in _LASTING or (name in _CHANGING and pair.is_of_one_day)
    if old.is_negated or pair.is_refinement:
        return False
    match name:
        case "birthday":
            days = {_find_birthday(old), _find_birthday(new)}
            return len(days) == 2 and None not in days
        case "attribute":
            return new.qualifier in _LASTING_ATTRIBUTES
    # Two objects for the same moment of what a tenant declared to have one at a time.
    return name not in PREDICATES and old.item.valid_from == new.item.valid_from


def _find_birthday(fact: ToldFact) -> tuple[int, int] | None:
    """Return month and day of a birthday, or None if its text isn't a day."""
    times = find_time_expressions(f"on {fact.object}", instant(fact.item.valid_from))
    if len(times) != 1 or times[0].precision != "day":
        return None
    day = instant(times[0].time_span.start)
    return day.month, day.day
