"""Unpin what a memory tells together with the memory, whose ID is the one that a line of a context has."""

from engine.database.write.decide.decision import Decision, DecisionView, create_version, neighbours
from engine.database.write.decide.dependents import find_quoted_event
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Principal, ReviseItem
from engine.model.tracked_items import read_sort
from memql.catalog.catalog import PINNED


def unpin_derived(view: DecisionView, command: ReviseItem, decision: Decision, principal: Principal) -> Decision:
    """Complete a decision that unpins a memory with new versions of its owner's facts and statements from it."""
    memory = view.item(decision.ids[0]) if command.set.get(PINNED) is False else None
    if memory is None or memory.kind != "Memory":
        return decision
    staged = StagedView(view, decision.events)
    sources = filter(None, (memory, find_quoted_event(view, memory)))
    roots = {root for source in sources for root in neighbours(view, "DERIVED_FROM", source.root, "in")}
    for item in map(view.item_by_root, sorted(roots)):
        is_line = item.kind == "Fact" or read_sort(item) == "statement"
        is_current = not (item.retired or item.erased) and item.valid_to > view.recorded_at
        is_own = item.owner == memory.owner and principal.can_change(item.owner, item.domain)
        may_be_pinned = item.properties.get(PINNED) is not False and not view.catalog.is_redeclared(item.kind, PINNED)
        if is_line and is_current and is_own and may_be_pinned:
            changes = {"properties": {**item.properties, PINNED: False}, "reason": command.reason or ""}
            staged.add_events([create_version(staged, item, view.vector(item), **changes)])
    return Decision(tuple(staged.events), decision.ids)
