"""Find the items that a command selects for erasure, and check that its principal may erase them."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.visibility import Mask, Numbers, isin_codes
from engine.database.write.erasure.earlier_lives import EarlierLives
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.commands import RETENTION_ID, EraseItem, Principal
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import forbidden, invalid, not_found

_SELECTORS = ("id", "ids", "author", "owner", "derived_from_erased")


@dataclass(frozen=True, slots=True)
class ErasureSelection:
    """The selected items by root, in the order in which they are erased.

    `erased_before` were erased by an earlier command; what was derived from them may still be there. `not_permitted`
    are visible, but belong to others. `in_streams` were selected with their stream, and `earlier_lives` with the item
    to which each is mapped.
    """

    roots: Numbers
    erased_before: Numbers
    not_permitted: Numbers
    in_streams: frozenset[int]
    earlier_lives: Mapping[int, int]

    def take(self, data: StoredItems, count: int | None) -> Numbers:
        """Return the roots for a record of at most `count`. If not all fit, earlier lives come first, and their events
        before them: the next record finds them only by the keys of items that are not erased yet."""
        if count is None or len(self.roots) <= count:
            return self.roots
        lives, streams = list(self.earlier_lives), data.columns.column("stream")[self.roots]
        ranks = np.select([np.isin(streams, lives), np.isin(self.roots, lives)], [0, 1], 2)
        return self.roots[np.argsort(ranks, kind="stable")[:count]]


def select_items(data: StoredItems, command: EraseItem, principal: Principal) -> ErasureSelection:
    """Return the visible items that the command selects. Raise `RefusedError` if one that it names is not visible, or
    belongs to others."""
    if sum(bool(getattr(command, name)) for name in _SELECTORS) != 1:
        hint = "to erase several things, send a request for each"
        raise RefusedError(invalid("ONE_OF", "one of `ids`, `author` and `owner` is expected", "selection", hint))
    if command.owner and not (principal.admin or principal.owns(command.owner)):
        # Whether or not there are any items: the refusal must not tell.
        message = f"you do not act for `{command.owner[:80]}`, so you can't see or erase their private items"
        hint = "use a key that acts for this owner, or an administrator's; visible items can be erased by id"
        raise RefusedError(forbidden("NOT_YOURS", message, "owner", hint))
    ids = command.ids or ((command.id,) if command.id else ())
    earlier_lives: dict[int, int] = {}
    if ids:
        places = [f"ids[{index}]" for index in range(len(ids))] if command.ids else ["id"]
        named_items = [_find_item(data, id_, principal, place) for id_, place in zip(ids, places, strict=True)]
        if principal.id != RETENTION_ID:  # Each life has its own period of grace.
            earlier_lives = EarlierLives(data).find(named_items)
        roots = np.array([*(item.root for item in named_items), *earlier_lives], np.int64)
    else:
        scope, roots = data.columns.scope(data.columns.position, principal, None), _matching_roots(data, command)
        roots = roots[scope.last_known_versions(roots) > 0]
    events = data.stream_events(roots[data.are_of_kind(roots, "Stream")].tolist())
    roots = np.array(list(dict.fromkeys([*roots.tolist(), *events.tolist()])), np.int64)
    is_erased, is_permitted = data.erased_mask[roots], _permitted_mask(data, roots, principal)
    return ErasureSelection(
        roots[~is_erased & is_permitted], roots[is_erased], roots[~is_erased & ~is_permitted],
        frozenset(events.tolist()) if ids else frozenset(), earlier_lives,
    )  # fmt: skip


def _find_item(data: StoredItems, id_: str, principal: Principal, place: str) -> ItemState:
    """Return the item with that id, if the principal may erase it."""
    item = data.index.item(id_)
    if item is None or not principal.can_see(item.owner, item.domain):
        raise RefusedError(not_found("item", id_, place))
    if not item.erased and not principal.can_erase(item.owner, item.domain):
        message = f"`{id_}` is not yours, and erasure is permanent"
        raise RefusedError(forbidden("NOT_YOURS", message, place, "forget it, or ask a curator to erase it"))
    return item


def _matching_roots(data: StoredItems, command: EraseItem) -> Numbers:
    """Return the items with the selected author or owner; for `derived_from_erased`, those that were erased before."""
    if command.derived_from_erased:
        return np.flatnonzero(data.erased_mask)
    columns, name = data.columns, command.author or command.owner or ""
    matches = columns.find_versions("author" if command.author else "owner", name)
    roots: Numbers = np.unique(columns.column("root")[matches])
    return roots


def _permitted_mask(data: StoredItems, roots: Numbers, principal: Principal) -> Mask:
    """Return which of these visible items the principal may erase."""
    names, owners = data.columns.names, data.columns.column("owner")[roots]
    is_permitted: Mask = np.zeros(len(roots), np.bool_)
    for number, domain in enumerate(DOMAINS):
        codes = [code for code in np.unique(owners).tolist() if principal.can_erase(names[code], domain)]
        is_permitted |= isin_codes(owners, codes) & (data.columns.column("domain")[roots] == number)
    return is_permitted
