"""Let a fact last as long as the longest of its sources, if all of them are events with an end.

What such a fact has ended continues after it (see `fact_validity`), since nothing says otherwise by then.
"""

from collections.abc import Callable, Sequence

from engine.database.write.decide.decision import DecisionView, create_version, neighbours
from engine.database.write.decide.fact_rivals import Claim, ends, says_same
from engine.database.write.decide.fact_validity import change_validity, read_sources
from engine.database.write.decide.staged_view import StagedView
from engine.model.events import ItemRecorded, ItemRetired
from engine.model.state import ItemState, RelationState
from memql.types.values import FOREVER

SourceTest = Callable[[RelationState], bool]
"""Returns whether the source to which a relation leads still supports the fact."""


def find_lifetime(view: DecisionView, fact: ItemState, supports: SourceTest | None = None) -> int:
    """Return when the last source of a fact ends; FOREVER if one of them is no event, or if there is none."""
    lifetime = None
    for relation in read_sources(view, fact):
        source = view.item_by_root(relation.target)
        if source.retired or (supports and not supports(relation)):
            continue
        if source.kind != "Event" or source.valid_to == FOREVER:
            return FOREVER
        lifetime = source.valid_to if lifetime is None else max(lifetime, source.valid_to)
    return FOREVER if lifetime is None else lifetime


def shorten_fact(
    view: DecisionView, fact: ItemState, supports: SourceTest, dense: int, reason: str
) -> ItemRecorded | ItemRetired | None:
    """Return the event that ends a fact with the sources that it has left; None if it doesn't outlast them. `dense` is
    the number of a new version."""
    lifetime = find_lifetime(view, fact, supports)
    if lifetime >= fact.valid_to:
        return None
    if lifetime <= fact.valid_from:
        return ItemRetired(fact.id, fact.root, fact.dense, 0, reason)
    return create_version(view, fact, view.vector(fact), dense=dense, valid_to=lifetime, reason=reason)


def outlast_rivals(view: StagedView, claim: Claim, rivals: Sequence[ItemState], asserted_at: int, end: int) -> bool:
    """Prepare for a claim that lasts until `end`, longer than a fact that ends with its events: extend that fact if it
    says the same, and postpone what was to continue after it. Return whether any fact has changed."""
    event_count = len(view.events)
    for fact in rivals:
        if not (fact.valid_from <= asserted_at < fact.valid_to < end and fact.valid_to == find_lifetime(view, fact)):
            continue
        interrupted = [view.item_by_root(root) for root in neighbours(view, "SUPERSEDES", fact.root)]
        for rival in (view.item_by_root(each.root) for each in rivals):
            is_continuation = any(says_same(rival.properties, each.properties) for each in interrupted)
            if rival.retired or rival.valid_from != fact.valid_to or not is_continuation:
                continue
            if ends(view, claim, rival.properties) and end < rival.valid_to:
                change_validity(view, rival, end, rival.valid_to)
            elif ends(view, claim, rival.properties):
                view.add_events([ItemRetired(rival.id, rival.root, rival.dense)])
        if says_same(fact.properties, claim):
            change_validity(view, view.item_by_root(fact.root), fact.valid_from, end)
    return len(view.events) > event_count
