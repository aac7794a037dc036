"""Find the items that a command selects for erasure, and check that its principal may erase them."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.projections.columns.visibility import create_scope
from engine.database.write.decide.access import ACCESS_DENIED
from engine.database.write.erasure.earlier_nodes import find_earlier_nodes
from engine.database.write.erasure.stored_items import StoredItems
from engine.database.write.erasure.user_traces import find_created_for_organization
from engine.model.commands import EraseItem
from engine.model.documents import is_section, read_body, read_document_details
from engine.model.item_names import NameQuery
from engine.model.permissions import may_erase
from engine.model.principal import RETENTION_ID, Principal
from engine.model.references import DOMAINS
from engine.model.state import NEVER, ItemState
from engine.model.tombstones import EARLIER_LIFE_STATE, digest_id
from engine.runtime.refusals import RefusedError
from memql.errors import forbidden, invalid, not_found

_SELECTORS = ("id", "ids", "author", "owner", "derived_from_erased")


@dataclass(frozen=True, slots=True)
class ErasureSelection:
    """The selected items by root, in the order in which they are erased.

    `erased_before` were erased by an earlier command; what was derived from them may still be there. `not_permitted`
    are visible, but belong to others. `in_streams` were selected with their stream, and `earlier_lives` with the item
    to which each is mapped. `spared` have the selected owner, but are the organization's.
    """

    roots: Numbers
    erased_before: Numbers
    not_permitted: Numbers
    in_streams: frozenset[int]
    earlier_lives: Mapping[int, int]
    spared: Sequence[int] = ()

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
    if command.owner and not principal.can_change(command.owner, "user"):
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
            earlier_lives = _EarlierLives(data).find(named_items)
        roots = np.array([*(item.root for item in named_items), *earlier_lives], np.int64)
    else:
        scope = create_scope(data.columns, data.columns.position, principal, None)
        roots = data.columns.remove_copies(_matching_roots(data, command))
        roots = roots[scope.last_known_versions(roots) > 0]
    events = data.stream_events(roots[data.are_of_kind(roots, "Stream")].tolist())
    roots = np.array(list(dict.fromkeys([*roots.tolist(), *events.tolist()])), np.int64)
    spared = find_created_for_organization(data, roots[~data.erased_mask[roots]]) if command.owner else roots[:0]
    roots = roots[~np.isin(roots, spared)]

    is_erased, is_permitted = data.erased_mask[roots], _permitted_mask(data, roots, principal)
    return ErasureSelection(
        roots[~is_erased & is_permitted], roots[is_erased], roots[~is_erased & ~is_permitted],
        frozenset(events.tolist()) if ids else frozenset(), earlier_lives, spared.tolist(),
    )  # fmt: skip


def _find_item(data: StoredItems, id_: str, principal: Principal, place: str) -> ItemState:
    """Return the item with that id, if the principal may erase it."""
    item = data.index.item(id_)
    if item is None or not principal.can_read(item):
        raise RefusedError(not_found("item", id_, place))
    if not item.erased and not may_erase(data.catalog, principal, item):
        if principal.can_erase(item.owner, item.domain):
            message = f"the rules of its type don't let you delete `{id_}`"
            raise RefusedError(forbidden(ACCESS_DENIED, message, place, "ask the staff to erase it"))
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

    if data.catalog.types.has_rules and not principal.admin:
        may_have_type = data.columns.are_of_kinds(roots, data.catalog.list_own_kinds())
        nodes = data.items(roots[may_have_type])
        is_permitted[may_have_type] = [
            may_erase(data.catalog, principal, nodes[root]) for root in roots[may_have_type].tolist()
        ]
    return is_permitted


# Earlier lives


class _EarlierLives:
    """Finds the earlier lives of items. What is removed and written again under its key gets a new id, but for its
    owner it is the same document, memory or message, and its history has the same words.

    They are in the same domain, and of the same owner unless they are documents of the organization.
    """

    def __init__(self, data: StoredItems) -> None:
        self._data = data

    def find(self, items: Sequence[ItemState]) -> dict[int, int]:
        """Return the roots of the earlier lives of these items, oldest first, each with the root of its item."""
        origins = self._find_erased(items) | find_earlier_nodes(self._data, items)
        sections: defaultdict[int, list[ItemState]] = defaultdict(list)
        messages: defaultdict[int, list[ItemState]] = defaultdict(list)
        for item in items:
            if is_section(item) and item.stream:
                sections[item.stream].append(item)
            elif item.kind != "Event":
                origins |= dict.fromkeys(self._find_predecessors(item), item.root)
            else:
                messages[item.stream].append(item)
        for root, stream in self._data.items(messages).items():
            origins |= self._find_ended_messages(messages[root], [root, *self._find_predecessors(stream)])
        for root, stream in self._data.items(sections).items():
            origins.update(self._find_copies(sections[root], [root, *self._find_predecessors(stream)]))
        return {root: origins[root] for root in sorted(origins.keys() - {item.root for item in items})}

    def _find_erased(self, items: Sequence[ItemState]) -> dict[int, int]:
        """Return the lives that an earlier request for one of these items has erased, each with the root of that."""
        marks = self._data.columns.state.get(EARLIER_LIFE_STATE, {})
        by_digest = {digest_id(item): item.root for item in items}
        return {root: by_digest[digest] for root, digest in marks.items() if digest in by_digest}

    def _find_predecessors(self, item: ItemState) -> set[int]:
        """Return the ended items that had the key of this one or, of a document, its file under another key."""
        roots, keys, pending = set[int](), set[object](), [item]
        while pending:
            later = pending.pop()
            candidates = self._find_moved_documents(later)
            if isinstance(key := later.properties.get("external_key"), str) and key not in keys:
                keys.add(key)
                query = NameQuery(key, (later.kind,), frozenset([later.owner]), _is_shared_document(later), limit=None)
                candidates += (
                    it for it in self._data.index.items_named(query) if it.properties.get("external_key") == key
                )
            for candidate in candidates:
                if candidate.root not in roots and _precedes(candidate, later):
                    roots.add(candidate.root)
                    pending.append(candidate)
        return roots

    def _find_moved_documents(self, stream: ItemState) -> list[ItemState]:
        """Return the removed documents whose last file was the first one of this. A sync takes a file for a new one
        if an earlier sync has missed it."""
        file = _identify_file(stream) and _identify_file(self._data.index.read_versions(stream.root)[0])
        return list(self._removed_documents[file]) if file else []

    @cached_property
    def _removed_documents(self) -> defaultdict[tuple[str, str] | None, list[ItemState]]:
        columns = self._data.columns
        documents: defaultdict[tuple[str, str] | None, list[ItemState]] = defaultdict(list)
        for stream in self._read_retired(np.flatnonzero(columns.column("kind") == columns.codes["Stream"])):
            documents[_identify_file(stream)].append(stream)
        return documents

    def _find_copies(self, sections: Sequence[ItemState], streams: list[int]) -> Iterator[tuple[int, int]]:
        """Yield the ended events of these streams that have the text of one of the sections, each with that one."""
        first_versions = self._data.index.items(section.root for section in sections).values()
        by_text = {read_body(section).strip(): section for section in first_versions}
        versions = self._data.columns.by_stream.find(sorted(streams), self._data.columns.count)
        for event in self._read_retired(versions[self._data.are_of_kind(versions, "Event")]):
            if (section := by_text.get(read_body(event).strip())) and event.born < section.born:
                yield event.root, section.root

    def _find_ended_messages(self, messages: Sequence[ItemState], streams: list[int]) -> dict[int, int]:
        """Return the ended events of these streams that are a version of one of the messages, or have the words of such
        a version, each with that message."""
        ended = list(self._read_retired(self._data.stream_events(streams)))
        origins: dict[int, int] = {}
        for name in ("message_id", "content"):
            known = (*messages, *(each for each in ended if each.root in origins))
            roots = {
                _identify_message(it, name): origins.get(it.root, it.root) for it in known if it.properties.get(name)
            }
            origins |= {it.root: roots[key] for it in ended if (key := _identify_message(it, name)) in roots}
        return origins

    def _read_retired(self, versions: Numbers) -> Iterable[ItemState]:
        column = self._data.columns.column
        has_ended = column("died")[versions] != NEVER
        items = self._data.items(np.unique(column("root")[versions[has_ended]]))
        return (item for item in items.values() if item.retired and not item.erased)


def _identify_message(event: ItemState, name: str) -> tuple[object, ...]:
    """The ID of a message means nothing in a conversation that had the same key before."""
    return event.stream * (name == "message_id"), *(event.properties.get(each) for each in (name, "role", "author"))


def _precedes(earlier: ItemState, later: ItemState) -> bool:
    has_ended = earlier.retired or earlier.valid_to <= later.recorded_at
    is_same_type = bool(read_document_details(earlier)) == bool(read_document_details(later))
    has_same_owner = earlier.domain == later.domain and (earlier.owner == later.owner or _is_shared_document(later))
    return earlier.root < later.root and has_ended and is_same_type and has_same_owner


def _is_shared_document(item: ItemState) -> bool:
    return item.kind == "Stream" and item.domain == "organization" and bool(read_document_details(item))


def _identify_file(item: ItemState) -> tuple[str, str] | None:
    collection, digest = map(read_document_details(item).get, ("collection", "digest"))
    return (str(collection), str(digest)) if item.kind == "Stream" and collection and digest else None
