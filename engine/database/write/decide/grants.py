"""Decide grants: an owner lets a principal or the organization read some private memories and facts.

A recipient may accept one, or block all of an owner. Such a response is a private item of the recipient, so the sharer
doesn't learn of it. Reads apply it, and it therefore holds for a grant however that was written.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace

from engine.database.write.decide.decision import Decision, DecisionView, find_owner, may_read, require_item
from engine.database.write.decide.declarations import check_built_in
from engine.database.write.decide.items import check_reason, create_item
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.validation import Validator
from engine.model.commands import AcceptGrant, AddItem, BlockSharer, CreateGrant, RevokeGrant, UnblockSharer
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.grant import Grant, GrantResponse, read_grant, read_response
from engine.model.principal import Principal
from engine.model.reference_resolution import ReferenceContext
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.catalog.access_rules import is_team_owner
from memql.catalog.kinds import GRANT_KIND, RESPONSE_KIND, SHAREABLE_KINDS
from memql.errors import conflict, forbidden, invalid, not_found, over_limit
from memql.types.values import FOREVER, Value

_SELECTORS = ("stream_id", "shared_labels", "shared_kinds", "item_ids")
_PLACES = {"stream_id": "stream", "shared_labels": "labels", "shared_kinds": "kinds"}
"""The fields of `CreateGrant` that have other names than their properties."""


def create_grant(view: DecisionView, command: CreateGrant, principal: Principal) -> Decision:
    """Record a grant. `check_grants` checks it."""
    check_built_in(view, GRANT_KIND)
    owner = find_owner(command.owner, principal, "owner")
    stream = None
    if command.stream:
        stream = require_item(view, command.stream, principal, ReferenceContext("stream", ("Stream",), owner), "stream")
    item_ids = [*dict.fromkeys([*(command.item_ids or ()), *_list_query_results(command)])]
    validator = Validator(view.catalog, view.limits)
    validator.check_limit("list_members", len(item_ids), "query" if command.query else "item_ids")
    for name in ("name", "recipient"):
        validator.check_name(getattr(command, name), name)
    validator.raise_problems()
    values = {
        "name": command.name, "recipient": command.recipient, "organization": command.organization or None,
        "stream_id": stream and stream.id, "shared_labels": command.labels, "shared_kinds": command.kinds,
        "item_ids": item_ids or command.item_ids, "includes_sources": command.include_sources,
    }  # fmt: skip
    properties = {
        name: list(value) if isinstance(value, tuple) else value for name, value in values.items() if value is not None
    }
    item = AddItem(
        kind=GRANT_KIND, owner=owner, valid_to=command.valid_to, properties=properties, reason=command.reason
    )
    return create_item(view, item, principal)


def _list_query_results(command: CreateGrant) -> Sequence[str]:
    if command.query is None:
        return ()
    if command.query_results is None:
        message = "a grant by a query can't be part of a batch"
        raise RefusedError(invalid("INVALID_VALUE", message, "query", "use the mutation `createGrant`, or `itemIds`"))
    if not command.query_results:
        message = "the query returns no private memory or fact of this owner"
        raise RefusedError(invalid("NOTHING_SELECTED", message, "query", "such as MATCH (m:Memory) WHERE … RETURN m"))
    return command.query_results


def revoke_grant(view: DecisionView, command: RevokeGrant, principal: Principal) -> Decision:
    """End a grant, for its owner or for its recipient. One that was revoked before stays so."""
    grant = view.item(command.id)
    if grant is None or not view.catalog.is_built_in(GRANT_KIND, grant.id) or grant.kind != GRANT_KIND:
        raise RefusedError(not_found("grant", command.id, "id"))
    if not principal.can_read(grant) and not is_grant_to(grant, principal):
        if not grant.properties.get("organization"):
            raise RefusedError(not_found("grant", command.id, "id"))
        message = f"only `{grant.owner}` and administrators can revoke this grant to the organization"
        raise RefusedError(forbidden("NOT_YOURS", message, "id", "ask one of them, or use `blockSharer`"))
    if command.reason and not principal.can_read(grant):
        # It would be part of the owner's item, and stay when its author is erased.
        raise RefusedError(invalid("INVALID_VALUE", "only the owner of a grant gives a reason", "reason", "omit it"))
    check_reason(view, command.reason)
    retirement = ItemRetired(grant.id, grant.root, grant.dense, 0, command.reason or "")
    events: tuple[Event, ...] = () if grant.retired or grant.erased else (retirement,)
    if command.block:
        if not is_grant_to(grant, principal):
            raise RefusedError(invalid("INVALID_VALUE", "only the recipient of a grant blocks", "block", "omit it"))
        block = BlockSharer(sharer=grant.owner, recipient=read_grant(grant, 0).recipient)
        events += block_sharer(view, block, principal).events
    return Decision(events, (grant.id,))


def is_grant_to(item: ItemState, principal: Principal) -> bool:
    """Return whether an item is a grant that names the principal, or an owner for whom it acts."""
    recipient = item.properties.get("recipient")
    return item.kind == GRANT_KIND and isinstance(recipient, str) and principal.owns(recipient)


# The rules of all grants


def mark_grants(view: DecisionView, decision: Decision, principal: Principal) -> Decision:
    """Mark the new grants of anybody but the staff as waiting for their recipients, whichever command wrote them.

    Reads can't tell later who is staff: a record doesn't have the role of its actor.
    """
    if principal.admin or principal.is_staff or view.limits.grant_acceptance == "automatic":
        return decision
    marked = {
        version.dense: replace(version, properties={**version.properties, "needs_acceptance": True})
        for version in _list_versions(view, decision.events, GRANT_KIND)
    }
    if not marked:
        return decision

    events = (marked.get(event.dense, event) if isinstance(event, ItemRecorded) else event for event in decision.events)
    return replace(decision, events=tuple(events))


def check_grants(view: DecisionView, events: Sequence[Event], principal: Principal) -> None:
    """Check the grants of a record, whichever command wrote them. `view` is the state before the events."""
    versions = _list_versions(view, events, GRANT_KIND)
    if not versions:
        return
    result = StagedView(view, events)
    for version in versions:
        _check_version(view, version)
        grant = read_grant(version, 0)
        _check_recipient(view, grant, version.properties, principal)
        _check_selection(result, grant, version.properties, principal)
    for owner, count in Counter(version.owner for version in versions).items():
        if (total := view.count_grants(owner) + count) > view.limits.grants_per_owner:
            raise RefusedError(over_limit("grants_per_owner", view.limits.grants_per_owner, total, "owner"))


def _list_versions(view: DecisionView, events: Sequence[Event], kind: str) -> list[ItemRecorded]:
    """Return the versions of a built-in kind, without those of a kind that the tenant has declared under its name."""
    versions = (event for event in events if isinstance(event, ItemRecorded) and event.kind == kind)
    return [version for version in versions if view.catalog.is_built_in(kind, version.id)]


def _check_version(view: DecisionView, version: ItemRecorded) -> None:
    if version.version > 1:
        hint = "revoke it, and create another one"
        raise RefusedError(invalid("GRANTS_ARE_FINAL", "a grant cannot be changed", "id", hint))
    if version.domain == "organization":
        hint = "leave out `domain`; `organization: true` shares with everybody"
        raise RefusedError(invalid("INVALID_VALUE", "a grant is a private item of its owner", "domain", hint))
    if version.valid_from > view.recorded_at:
        raise RefusedError(invalid("INVALID_VALUE", "a grant begins at once", "valid_from", "leave it out"))
    if version.valid_to <= view.recorded_at:
        raise RefusedError(invalid("INVALID_VALUE", "this time has passed", "valid_to", "give one in the future"))
    # An open catalog would accept a misspelled selector, and the grant would share more than was meant.
    for name in sorted(version.properties.keys() - view.catalog.kinds[GRANT_KIND].properties.keys()):
        hint = f"items are selected by {', '.join(_SELECTORS)}"
        raise RefusedError(invalid("UNKNOWN_PROPERTY", f"a grant has no property `{name}`", name, hint))


def _check_recipient(view: DecisionView, grant: Grant, properties: Mapping[str, Value], principal: Principal) -> None:
    is_for_all = bool(properties.get("organization"))
    if is_for_all == ("recipient" in properties) or not (is_for_all or grant.recipient.strip()):
        message = "a grant has either a `recipient` or `organization: true`"
        raise RefusedError(invalid("ONE_OF", message, "recipient", "name the user or agent that may read"))
    if grant.recipient == grant.owner:
        raise RefusedError(invalid("ITSELF", f"`{grant.owner}` owns these items", "recipient", "name somebody else"))
    if is_team_owner(grant.recipient) or is_team_owner(grant.owner):
        hint = "write the items with the team as their owner, or change its members"
        raise RefusedError(invalid("INVALID_VALUE", "a team makes and receives no grants", "recipient", hint))
    allowed = view.limits.user_sharing
    if principal.is_end_user and (allowed == "none" or (is_for_all and allowed != "organization")):
        message = f"the role `user` can't share {'with the organization' if is_for_all else 'anything'} on this server"
        place = "organization" if is_for_all else "recipient"
        raise RefusedError(forbidden("FORBIDDEN", message, place, "see `limits.user_sharing`"))


def _check_selection(view: DecisionView, grant: Grant, properties: Mapping[str, Value], principal: Principal) -> None:
    # An empty list selects nothing, and must not count as no condition.
    for name in (name for name in _SELECTORS if name in properties and not properties[name]):
        raise RefusedError(invalid("EMPTY", "an empty selection shares nothing", _PLACES.get(name, name), "omit it"))
    if not properties.keys() & _SELECTORS:
        hint = 'give a stream, labels, items or a query; `kinds: ["Memory", "Fact"]` shares everything'
        raise RefusedError(invalid("MISSING", "the grant selects nothing", "kinds", hint))
    if grant.item_ids and (grant.stream_id or grant.labels):
        message = "a grant of chosen items has no stream and no labels"
        raise RefusedError(invalid("ONE_OF", message, "item_ids", "create two grants, or use a query alone"))
    for kind in (kind for kind in grant.kinds if kind not in SHAREABLE_KINDS):
        hint = f"one of {', '.join(SHAREABLE_KINDS)}"
        raise RefusedError(invalid("INVALID_VALUE", f"`{kind[:80]}` can't be shared", "kinds", hint))
    validator = Validator(view.catalog, view.limits)
    validator.check_labels(grant.labels, "labels")
    validator.raise_problems()
    if grant.stream_id:
        _check_named_item(view, grant.stream_id, ("Stream",), grant.owner, principal, "stream")
    for id_ in grant.item_ids:
        _check_named_item(view, id_, grant.kinds, grant.owner, principal, "item_ids")


def _check_named_item(
    view: DecisionView, id_: str, kinds: Sequence[str], owner: str, principal: Principal, place: str
) -> None:
    item = view.item(id_)
    if item is None or item.id != id_ or not may_read(view, item, principal):
        raise RefusedError(not_found("item", id_, place))
    if item.kind not in kinds:
        message = f"`{id_}` is of the kind {item.kind}"
        raise RefusedError(invalid("INVALID_VALUE", message, place, f"{' or '.join(kinds)} is expected"))
    if item.domain == "organization":
        message = f"`{id_}` is visible to the whole organization already"
        raise RefusedError(invalid("INVALID_VALUE", message, place, "leave it out"))
    if item.owner != owner:
        message = f"`{id_}` belongs to `{item.owner}`, and only its owner can share it"
        raise RefusedError(forbidden("NOT_YOURS", message, place, "give `owner`, if you act for them"))
    if item.retired or item.erased:
        raise RefusedError(conflict("RETIRED", f"`{id_}` was forgotten", place, "leave it out"))


# What recipients say to grants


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
    if _find_current_responses(view, GrantResponse(recipient, blocked_owner=item.owner)):
        raise RefusedError(invalid("INVALID_VALUE", f"`{item.owner}` is blocked", "id", "unblock them first"))
    return Decision(
        _record_response(view, GrantResponse(recipient, accepted_grant=item.id), principal).events, (item.id,)
    )


def block_sharer(view: DecisionView, command: BlockSharer, principal: Principal) -> Decision:
    validator = Validator(view.catalog, view.limits)
    validator.check_name(command.sharer, "sharer")
    validator.raise_problems()
    recipient = find_owner(command.recipient, principal, "recipient")
    if recipient == command.sharer:
        raise RefusedError(invalid("ITSELF", "nobody can block themselves", "sharer", "name the owner of a grant"))
    return _record_response(view, GrantResponse(recipient, blocked_owner=command.sharer), principal)


def unblock_sharer(view: DecisionView, command: UnblockSharer, principal: Principal) -> Decision:
    recipient = find_owner(command.recipient, principal, "recipient")
    blocks = (
        _find_current_responses(view, GrantResponse(recipient, blocked_owner=command.sharer)) if command.sharer else []
    )
    if not blocks:
        raise RefusedError(not_found("blocked sharer", command.sharer, "sharer"))
    return Decision(tuple(ItemRetired(each.id, each.root, each.dense, 0, "") for each in blocks), (blocks[0].id,))


def _record_response(view: DecisionView, response: GrantResponse, principal: Principal) -> Decision:
    """Record a response, unless it exists."""
    check_built_in(view, RESPONSE_KIND)
    if existing := _find_current_responses(view, response):
        return Decision((), (existing[0].id,))
    name = "accepted_grant" if response.accepted_grant else "blocked_owner"
    item = AddItem(kind=RESPONSE_KIND, owner=response.recipient, properties={name: getattr(response, name)})
    return create_item(view, item, principal)


def _find_current_responses(view: DecisionView, response: GrantResponse) -> list[ItemState]:
    items = map(view.item_by_root, sorted(view.find_responses(response)))
    return [item for item in items if not item.retired and read_response(item) == response]


def check_responses(view: DecisionView, events: Sequence[Event]) -> None:
    """Check the responses of a record, whichever command wrote them."""
    for version in _list_versions(view, events, RESPONSE_KIND):
        _check_response(view, version)


def _check_response(view: DecisionView, version: ItemRecorded) -> None:
    response = read_response(version)
    if bool(response.accepted_grant) == bool(response.blocked_owner):
        message = "a response has either `accepted_grant` or `blocked_owner`"
        raise RefusedError(invalid("ONE_OF", message, "properties", "give the ID of a grant, or the name of an owner"))
    if version.domain == "organization":
        raise RefusedError(invalid("INVALID_VALUE", "a response is a private item", "domain", "leave it out"))
    if version.valid_from > view.recorded_at or version.valid_to != FOREVER:
        message = "a response holds from now until it is forgotten"
        raise RefusedError(invalid("INVALID_VALUE", message, "valid_to", "leave out the valid time"))
