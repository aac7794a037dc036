"""Let facts continue that only removed facts have ended. Without "I moved to Lisbon", nothing says that Ada has left
Porto."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import dropwhile

from engine.database.write.decide.decision import DecisionView, create_version
from engine.database.write.decide.fact_rivals import ends, find_rivals, says_same
from engine.database.write.decide.staged_view import StagedView
from engine.model.events import Event, ItemRecorded, RelationRetired
from engine.model.state import ItemState


def reopen_facts(
    view: DecisionView, ended: Iterable[int], removed: Collection[int], next_dense: int, reason: str
) -> Iterator[ItemRecorded]:
    """Yield new versions of the facts that lose their end with the `removed` items, which supersede the `ended` ones.
    Both are given by their roots. A fact then ends when the next one begins that contradicts it."""
    for root in sorted(set(ended)):
        fact = view.item_by_root(root)
        if root in removed or fact.kind != "Fact" or fact.retired or fact.erased:
            continue
        versions = view.recorded_versions(root)
        if not versions or versions[-1].dense != fact.dense:  # The same command has changed it.
            continue
        lasting = dropwhile(lambda version: _successor(view, version) in removed, reversed(versions))
        remaining = next(lasting, versions[0])
        rivals = [
            rival
            for rival in find_rivals(view, fact.properties, fact.owner, fact.domain)
            if rival.root not in removed
            and rival.root != root
            and (says_same(rival.properties, fact.properties) or ends(view, rival.properties, fact.properties))
        ]
        following = next((rival for rival in rivals if rival.valid_from >= fact.valid_to), None)
        valid_to, successor = remaining.valid_to, _successor(view, remaining)
        if following and following.valid_from < valid_to:
            valid_to, successor = following.valid_from, following.root
        if valid_to > fact.valid_to:
            changes = {"valid_to": valid_to, "by": successor, "dense": next_dense, "reason": reason}
            yield create_version(view, fact, view.vector(fact), **changes)
            next_dense += 1


def reopen_unlinked_facts(view: DecisionView, events: Sequence[Event]) -> list[Event]:
    """Return new versions of the facts whose SUPERSEDES relations the events retire. `view` is the state before."""
    after = StagedView(view, events)
    for event in events:
        if isinstance(event, RelationRetired) and (link := view.relation(event.id)) and link.kind == "SUPERSEDES":
            after.add_events([*reopen_facts(after, [link.target], {link.source}, after.next_dense, event.reason)])
    return after.events[len(events) :]


def _successor(view: DecisionView, version: ItemState) -> int:
    """Return the root of the item for which a version was made, to end there; 0 if it was made for another reason."""
    events = view.record(version.born).events
    return next(event.by for event in events if isinstance(event, ItemRecorded) and event.dense == version.dense)
