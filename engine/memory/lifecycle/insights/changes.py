"""Changes: what was true of somebody until something else became true.

Only a change that is certain becomes an insight. Another place or employer alone isn't one, since who lives in Porto
also lives in Portugal: somebody must have said that it's new.
"""

from collections.abc import Iterator, Mapping

from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.insight import DerivedInsight
from engine.memory.lifecycle.insights.replaced_facts import ReplacedFact
from engine.text.english import read_words
from engine.text.facts.changes import tells_of_change
from memql.catalog.predicates import PREDICATES, Predicate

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
