"""Decide what recipients say to grants: they accept one, or block all of an owner.

A response is a private item of the recipient, so the sharer doesn't learn of it. Reads apply it, and it therefore holds
for a grant however that was written.
"""

from collections.abc import Sequence

from engine.database.write.decide.decision import Decision, DecisionView, find_owner
from engine.database.write.decide.declarations import check_built_in
from engine.database.write.decide.items import create_item
from engine.database.write.decide.validation import Validator
from engine.model.commands import AcceptGrant, AddItem, BlockSharer, Principal, UnblockSharer
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.grant import GrantResponse, read_grant, read_response
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.catalog import GRANT_KIND, RESPONSE_KIND
from memql.errors import conflict, forbidden, invalid, not_found
from memql.types.values import FOREVER


def accept_grant(view: DecisionView, command: AcceptGrant, principal: Principal) -> Decision:
    """Accept a grant for its recipient; one to the organization, for the principal alone."""
    item = view.item(command.id)
    if item is None or item.kind != GRANT_KIND or item.erased or not view.catalog.is_built_in(item.kind, item.id):
        raise RefusedError(not_found("grant", command.id, "id"))
    recipient = read_grant(item, item.born).recipient or principal.id
    if not (principal.admin or principal.owns(recipient)):
        if not principal.owns(item.owner):
            raise RefusedError(not_found("grant", command.id, "id"))
        raise RefusedError(forbidden("NOT_YOURS", f"only `{recipient}` can accept this grant", "id", "ask them"))
    if item.retired or item.valid_to <= view.recorded_at:
        raise RefusedError(conflict("RETIRED", "this grant has ended", "id", "ask its owner for another one"))
    if _find_current(view, GrantResponse(recipient, blocked_owner=item.owner)):
        raise RefusedError(invalid("INVALID_VALUE", f"`{item.owner}` is blocked", "id", "unblock them first"))
    return Decision(_record(view, GrantResponse(recipient, accepted_grant=item.id), principal).events, (item.id,))


def block_sharer(view: DecisionView, command: BlockSharer, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    validator.check_name(command.sharer, "sharer")
    validator.raise_problems()
    recipient = find_owner(command.recipient, principal, "recipient")
    if recipient == command.sharer:
        raise RefusedError(invalid("ITSELF", "nobody can block themselves", "sharer", "name the owner of a grant"))
    return _record(view, GrantResponse(recipient, blocked_owner=command.sharer), principal)


def unblock_sharer(view: DecisionView, command: UnblockSharer, principal: Principal) -> Decision:
    recipient = find_owner(command.recipient, principal, "recipient")
    blocks = _find_current(view, GrantResponse(recipient, blocked_owner=command.sharer)) if command.sharer else []
    if not blocks:
        raise RefusedError(not_found("blocked sharer", command.sharer, "sharer"))
    return Decision(tuple(ItemRetired(each.id, each.root, each.dense, 0, "") for each in blocks), (blocks[0].id,))


def _record(view: DecisionView, response: GrantResponse, principal: Principal) -> Decision:
    """Record a response, unless it exists."""
    check_built_in(view, RESPONSE_KIND)
    if existing := _find_current(view, response):
        return Decision((), (existing[0].id,))
    name = "accepted_grant" if response.accepted_grant else "blocked_owner"
    item = AddItem(kind=RESPONSE_KIND, owner=response.recipient, properties={name: getattr(response, name)})
    return create_item(view, item, principal)


def _find_current(view: DecisionView, response: GrantResponse) -> list[ItemState]:
    items = map(view.item_by_root, sorted(view.find_responses(response)))
    return [item for item in items if not item.retired and read_response(item) == response]


def check_responses(view: DecisionView, events: Sequence[Event]) -> None:
    """Check the responses of a record, whichever command wrote them."""
    for event in events:
        if (
            isinstance(event, ItemRecorded)
            and event.kind == RESPONSE_KIND
            and view.catalog.is_built_in(event.kind, event.id)
        ):
            _check_version(view, event)


def _check_version(view: DecisionView, version: ItemRecorded) -> None:
    response = read_response(version)
    if bool(response.accepted_grant) == bool(response.blocked_owner):
        message = "a response has either `accepted_grant` or `blocked_owner`"
        raise RefusedError(invalid("ONE_OF", message, "properties", "give the ID of a grant, or the name of an owner"))
    if version.domain == "organization":
        raise RefusedError(invalid("INVALID_VALUE", "a response is a private item", "domain", "leave it out"))
    if version.valid_from > view.recorded_at or version.valid_to != FOREVER:
        message = "a response holds from now until it is forgotten"
        raise RefusedError(invalid("INVALID_VALUE", message, "valid_to", "leave out the valid time"))
