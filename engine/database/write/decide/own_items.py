"""Keep an end user's writes to their own private items.

This is checked on the events of a whole record, so it holds for every command, and for what a command changes
indirectly: a merge, an accepted proposal, an undo.
"""

from collections.abc import Iterator, Sequence

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.grants import is_grant_to
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Principal
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.errors import forbidden


def check_own_items(view: DecisionView, events: Sequence[Event], principal: Principal) -> None:
    """Refuse the events of an end user if they change what is not theirs alone."""
    if not principal.is_end_user:
        return
    result = StagedView(view, events)
    for event in events:
        for item in _find_changed_items(result, event):
            is_declined = isinstance(event, ItemRetired) and is_grant_to(item, principal)
            if not principal.can_change(item.owner, item.domain) and not is_declined:
                message = f"the role `user` writes only private items of its own, and this {_describe(item, principal)}"
                hint = "use the domain USER, or suggest the change with the mutation `propose`"
                if isinstance(event, RelationRecorded | RelationRetired):
                    hint = "a relation belongs to the item at its start: let it start at one of yours, or use `propose`"
                raise RefusedError(forbidden("NOT_YOURS", message, "", hint))


def _find_changed_items(view: DecisionView, event: Event) -> Iterator[ItemState]:
    """Yield the items that an event changes. A relation changes its source, and SUPERSEDES its target too."""
    relation: RelationRecorded | RelationState | None = None
    match event:
        case ItemRecorded() | ItemRetired():
            yield view.item_by_root(event.root)
        case RelationRecorded():
            relation = event
        case RelationRetired():
            relation = view.relation(event.id)
    if relation:
        yield view.item_by_root(relation.source)
        if relation.kind == "SUPERSEDES":
            yield view.item_by_root(relation.target)


def _describe(item: ItemState, principal: Principal) -> str:
    if not principal.can_see(item.owner, item.domain):
        return "changes an item that you may not see"
    return f"writes to the organization ({item.kind})"
