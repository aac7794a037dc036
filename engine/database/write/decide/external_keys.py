"""Decide whether an external key is free. Of the items that have had a key, at most one is true now or later: its
holder. The keys of forgotten events are not free again, so that sending a conversation twice brings nothing back;
`message_versions` has the exception."""

from collections.abc import Sequence

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.staged_view import StagedView
from engine.model.events import Event, ItemRecorded
from engine.model.key_scopes import item_scope, scoped_key
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import conflict


def find_key_holder(
    view: DecisionView, kind: str, owner: str, key: str, valid_from: int, principal: Principal, *, replaces: bool
) -> ItemState | None:
    """Return the item that keeps a new one, which is true from `valid_from`, from having this key; None if it is free.

    An item that has ended still holds its key for the time before its end: otherwise each attempt to record something
    past would add an item. One that was past when it was recorded gives way only to a caller that `replaces`, so that
    the result of an import doesn't depend on its order. Consolidation relies on its keys to derive nothing twice.
    """
    root = view.root_by_key(item_scope(kind, owner), key)
    if not root:
        return None
    item = view.item_by_root(root)
    if principal.id == CONSOLIDATION_ID or not (item.retired or item.valid_to <= min(valid_from, view.recorded_at)):
        return item
    first = next(iter(view.recorded_versions(root)), None)
    if first and view.record(first.born).actor == CONSOLIDATION_ID:
        return item
    was_past = item.valid_to <= (first or item).recorded_at
    return item if was_past and not (item.retired or replaces) else None


def check_restored_keys(view: DecisionView, events: Sequence[Event], place: str) -> None:
    """Refuse events that make a forgotten or ended item true again, if another one has its key by now. `view` is the
    state before them."""
    restored = [event for event in events if isinstance(event, ItemRecorded) and _is_restored(view, event)]
    if not restored:
        return
    result = StagedView(view, events)
    holders: dict[tuple[str, str], int] = {}
    for event in restored:
        key = scoped_key(event)
        assert key, "only items with a key count as restored"
        root = holders.get(key) or result.root_by_key(*key)
        if root not in (0, event.root) and _is_lasting(result, result.item_by_root(root)):
            message = f"another `{event.kind}` has the external key of `{event.id}` by now"
            raise RefusedError(conflict("EXTERNAL_KEY_TAKEN", message, place, "forget that one first"))
        holders[key] = event.root


def _is_restored(view: DecisionView, event: ItemRecorded) -> bool:
    if event.root >= view.next_dense or event.kind == "Event" or "external_key" not in event.properties:
        return False
    return event.valid_to > view.recorded_at and not _is_lasting(view, view.item_by_root(event.root))


def _is_lasting(view: DecisionView, item: ItemState) -> bool:
    """Return whether an item is true now or later."""
    return not item.retired and item.valid_to > view.recorded_at
