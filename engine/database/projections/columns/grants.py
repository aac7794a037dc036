"""The grants of a tenant, the responses of their recipients, and what grants let each principal read.

Access is that of the present, whatever position and time a read asks for: a grant that has ended shows nothing of the
past either. The committer only notes what has changed; readers compute the access, and share it until the next change.
"""

import threading
from collections.abc import Iterator, Set
from itertools import filterfalse
from typing import NamedTuple

import numpy as np
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.dependent_answers import DependentAnswers
from engine.database.projections.columns.grant_selection import GrantSelector
from engine.database.projections.columns.shared_access import NO_SHARED_ACCESS, SharedAccess
from engine.database.projections.columns.version_columns import Columns, Numbers, isin_codes
from engine.limits import Limits
from engine.model.events import (
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    KindDeclared,
    RelationRecorded,
    RelationRetired,
)
from engine.model.grant import ORGANIZATION, Grant, GrantResponse, read_grant, read_response
from engine.model.principal import Principal
from engine.model.record_format import Record
from memql.catalog.access_rules import is_team_owner
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import ANSWER_KIND, ANSWERED_FROM, GRANT_KIND, RESPONSE_KIND
from memql.types.values import FOREVER

_MAX_PRINCIPALS = 1_024
"""Principals whose access is cached."""


class _Responses:
    """Which grants recipients have accepted, and which owners they have blocked. Not thread-safe.

    `readers` are a principal and those for whom it acts. Their responses count for a grant to the organization, and
    those of its recipient for any other.
    """

    def __init__(self, limits: Limits) -> None:
        self._acceptance = limits.grant_acceptance
        self._by_root: dict[int, GrantResponse] = {}
        self._roots: dict[GrantResponse, set[int]] = {}

    def __len__(self) -> int:
        return len(self._by_root)

    def put(self, root: int, response: GrantResponse) -> None:
        self.remove(root)
        self._by_root[root] = response
        self._roots.setdefault(response, set()).add(root)

    def remove(self, root: int) -> bool:
        """Remove the response of an item, and return whether it had one."""
        if response := self._by_root.pop(root, None):
            self._roots[response].remove(root)
            if not self._roots[response]:
                del self._roots[response]
        return response is not None

    def clear(self) -> None:
        self._by_root.clear()
        self._roots.clear()

    def find_roots(self, response: GrantResponse) -> set[int]:
        return set(self._roots.get(response, ()))

    def is_blocked(self, owner: str, recipient: str, readers: Set[str]) -> bool:
        names = [recipient] if recipient else readers
        return any(GrantResponse(name, blocked_owner=owner) in self._roots for name in names)

    def is_pending(self, grant: Grant, readers: Set[str]) -> bool:
        if not (self._acceptance == "required" or (self._acceptance == "from_users" and grant.needs_acceptance)):
            return False
        names = [grant.recipient] if grant.recipient else readers
        return not any(GrantResponse(name, accepted_grant=grant.id) in self._roots for name in names)


class _Selection(NamedTuple):
    """What the grants of one owner to one recipient selected at a position. The last one that has expired did so at
    `expired_at`, and the next one does at `expires_at`."""

    position: int
    expired_at: int
    expires_at: int
    versions: Numbers


class _CachedAccess(NamedTuple):
    position: int
    access: SharedAccess


class Grants:
    """The grants of one tenant. The committer's thread applies records, and any thread may read."""

    def __init__(
        self, index: ItemIndex, columns: Columns, adjacency: Adjacency, catalog: Catalog, limits: Limits
    ) -> None:
        self._columns, self._adjacency = columns, adjacency
        self._lock = threading.Lock()
        """Guards what the committer changes. It is never held while an access is computed, which may take long."""
        self._current: dict[int, Grant] = {}
        """The grants that were not revoked, by root. They may have expired."""
        self._by_recipient: dict[str, dict[str, dict[int, Grant]]] = {}
        """The same, by recipient, owner and root."""
        self._received: dict[str, dict[str, list[int]]] = {}
        """All versions of grants by recipient and owner, also those that have ended."""
        self._recipients: dict[str, set[str]] = {}
        """The recipients of all these, by owner."""
        self._owner_changes: dict[str, int] = {}
        """The last position at which the grants or the items of an owner with grants have changed."""
        self._last_change = self._last_erasure = 0
        self._responses = _Responses(limits)
        self._answers = DependentAnswers(columns)
        self._computing = threading.Lock()
        self._selectors: dict[str, GrantSelector] = {}
        self._selections: dict[tuple[Grant, ...], _Selection] = {}
        self._cleared_at = 0
        self._cache: LRUCache[frozenset[str], _CachedAccess] = LRUCache(_MAX_PRINCIPALS)
        if not catalog.is_declared(ANSWER_KIND):
            self._answers.load(index, adjacency)
        codes = columns.find_codes((GRANT_KIND, RESPONSE_KIND))
        versions = np.flatnonzero(isin_codes(columns.column("kind"), codes)).tolist()
        for _, item in sorted(index.items(versions).items()):
            if catalog.is_built_in(item.kind, item.id) and not item.erased:
                if item.kind == GRANT_KIND:
                    self._add(read_grant(item, item.born))
                else:
                    self._responses.put(item.root, read_response(item))
                if item.retired:
                    self._remove(item.root, 0)

    # The committer's thread

    def apply(self, record: Record, catalog: Catalog) -> None:
        """Apply a record after the adjacency, and before the columns, whose position reads show."""
        with self._lock:
            answers: dict[int, ItemRecorded] = {}
            # Without these, no relation concerns a grant.
            reads_relations = record.item_events or self._owner_changes
            for event in record.events if reads_relations else record.other_events:
                if isinstance(event, ItemRecorded) and catalog.is_built_in(event.kind, event.id):
                    if event.kind == GRANT_KIND and not event.erased:
                        self._add(read_grant(event, record.position))
                    elif event.kind == RESPONSE_KIND and not event.erased:
                        self._responses.put(event.root, read_response(event))
                        self._last_change = record.position
                    elif event.version == 1:
                        answers[event.root] = event
                    elif self._answers.has_answers([ORGANIZATION, event.owner]):
                        self._last_change = record.position
                elif answers and isinstance(event, RelationRecorded) and event.kind == ANSWERED_FROM:
                    if event.source in answers and self._answers.add(answers[event.source], event):
                        self._last_change = record.position
                elif self._owner_changes or self._responses:
                    self._note_change(event, record.position)
            if record.erases_content:
                self._last_change = self._last_erasure = record.position

    def _note_change(self, event: Event, position: int) -> None:
        owner = None
        match event:
            case ItemRecorded() if event.kind != "Event" or event.previous:
                owner = event.owner
            case ItemRetired() | ItemErased():
                self._remove(event.root, position)
            case RelationRecorded(kind="DERIVED_FROM") | RelationRetired():
                source = int(self._adjacency.column("source")[event.row])
                if source < self._columns.count:  # Otherwise it is recorded with this relation.
                    owner = self._columns.names[int(self._columns.column("owner")[source])]
            case KindDeclared() if event.name == GRANT_KIND:
                for root in list(self._current):
                    self._remove(root, position)
                self._received.clear()
                self._last_change = position
            case KindDeclared() if event.name == RESPONSE_KIND:
                self._responses.clear()
                self._last_change = position
        if owner in self._owner_changes:
            self._owner_changes[owner] = self._last_change = position

    def _add(self, grant: Grant) -> None:
        self._current[grant.root] = grant
        self._by_recipient.setdefault(grant.recipient, {}).setdefault(grant.owner, {})[grant.root] = grant
        self._received.setdefault(grant.recipient, {}).setdefault(grant.owner, []).append(grant.dense)
        self._recipients.setdefault(grant.owner, set()).add(grant.recipient)
        self._owner_changes[grant.owner] = self._last_change = grant.born

    def _remove(self, root: int, position: int) -> None:
        if self._responses.remove(root):
            self._last_change = max(position, self._last_change)
        if grant := self._current.pop(root, None):
            by_owner = self._by_recipient[grant.recipient]
            del by_owner[grant.owner][root]
            if not by_owner[grant.owner]:
                del by_owner[grant.owner]
            self._owner_changes[grant.owner] = self._last_change = max(position, self._last_change)

    # Any thread

    def count_in_force(self, owner: str, now: int) -> int:
        with self._lock:
            return sum(grant.owner == owner and grant.valid_to > now for grant in self._current.values())

    def is_in_force(self, dense: int, root: int, now: int) -> bool:
        grant = self._current.get(root)
        return grant is not None and grant.dense == dense and grant.valid_to > now

    def is_pending(self, root: int, principal: Principal, now: int) -> bool:
        """Return whether a grant waits for the acceptance of a principal that has received it."""
        with self._lock:
            grant, readers = self._current.get(root), {principal.id, *principal.owners}
            return grant is not None and grant.valid_to > now and self._responses.is_pending(grant, readers)

    def find_responses(self, response: GrantResponse) -> set[int]:
        with self._lock:
            return self._responses.find_roots(response)

    def find_access(self, principal: Principal, now: int, index: ItemIndex) -> SharedAccess:
        """Return what grants let a principal read now, in microseconds. Call it after the position of the read was
        chosen, and before `index` is used."""
        if principal.admin or not self.concerns(principal):
            return NO_SHARED_ACCESS
        owners = principal.reach.team_owners | {principal.id, *principal.owners}
        with self._lock:
            cached, last_change = self._cache.get(owners), self._last_change
        if cached and cached.position >= last_change and now < cached.access.expires_at:
            access = cached.access
        else:
            with self._computing:
                position = self._columns.position
                access = self._compute_access(owners, now, index, position)
                access = cached.access if cached and cached.access.is_equivalent(access) else access
                with self._lock:
                    self._cache[owners] = _CachedAccess(position, access)
        return access if principal.receives_grants else access.without_grants

    def find_withheld(self, owners: Set[str], granted: Numbers) -> Numbers:
        """Return the answers that quote more than the items of these owners and the `granted` versions."""
        return self._answers.find_withheld(owners, granted, self._columns.position)

    def find_sharers(self, principal: Principal) -> set[str]:
        """Return the owners of the grants to a principal that are not revoked, blocked or pending."""
        with self._lock:
            return {grants[0].owner for grants in self._find_admitted(frozenset({principal.id, *principal.owners}))}

    def list_recipients(self, owners: Set[str]) -> set[str]:
        """Return to whom these owners have ever made a grant."""
        with self._lock:
            return {recipient for owner in owners for recipient in self._recipients.get(owner, ())}

    def concerns(self, principal: Principal) -> bool:
        """Return whether anything was ever shared with a principal, or it has answers from items of others."""
        audiences = ORGANIZATION, principal.id, *principal.owners, *principal.reach.team_owners
        return any(each in self._received for each in audiences) or self._answers.has_answers(audiences)

    def select(self, grant: Grant, index: ItemIndex) -> Numbers:
        """Return the versions that a grant selects, in ascending order."""
        with self._computing:
            position = self._columns.position
            return self._get_selector(grant.owner, position).select([grant], index, position)

    def _compute_access(self, owners: frozenset[str], now: int, index: ItemIndex, position: int) -> SharedAccess:
        columns = self._columns
        users = frozenset(filterfalse(is_team_owner, owners))  # A team receives no grants.
        recipients = (ORGANIZATION, *users)
        with self._lock:
            if len(self._selections) > 2 * (len(self._current) + len(self._responses)):  # Most are outdated.
                self._selections.clear()
                self._selectors.clear()
            versions = [
                dense
                for each in recipients
                for owner, dense_ids in self._received.get(each, {}).items()
                if owner not in owners and not self._responses.is_blocked(owner, each, owners)
                for dense in dense_ids
            ]
            admitted = list(self._find_admitted(users))
            outdated = [grants for grants in admitted if self._is_outdated(grants, now)]
        for grants in outdated:
            in_force = [grant for grant in grants if grant.born <= position and grant.valid_to > now]
            self._selections[grants] = _Selection(
                position,
                max((grant.valid_to for grant in grants if grant.valid_to <= now), default=0),
                min((grant.valid_to for grant in in_force), default=FOREVER),
                self._get_selector(grants[0].owner, position).select(in_force, index, position),
            )
        selections = [(grants[0].owner, self._selections[grants]) for grants in admitted]
        received = np.array(versions, np.int64)
        received = received[received < columns.count]
        received = received[~np.isin(received, list(columns.erased_dense_ids & set(received.tolist())))]
        granted = np.unique(np.concatenate([received, *(selection.versions for _, selection in selections)]))
        return SharedAccess(
            granted,
            self._answers.find_withheld(owners, granted, position),
            frozenset(owner for owner, selection in selections if len(selection.versions)),
            min((selection.expires_at for _, selection in selections), default=FOREVER),
            since_position=position,
            since_time=max((selection.expired_at for _, selection in selections), default=0),
        )

    def _find_admitted(self, owners: frozenset[str]) -> Iterator[tuple[Grant, ...]]:
        """Yield the grants of others to these owners that are neither blocked nor pending, by owner and recipient."""
        for recipient in (ORGANIZATION, *owners):
            for owner, grants in self._by_recipient.get(recipient, {}).items():
                if owner in owners or self._responses.is_blocked(owner, recipient, owners):
                    continue
                if admitted := tuple(each for each in grants.values() if not self._responses.is_pending(each, owners)):
                    yield admitted

    def _is_outdated(self, grants: tuple[Grant, ...], now: int) -> bool:
        """Return whether the selection of these grants is missing or no longer right."""
        selection = self._selections.get(grants)
        changed_at = max(self._owner_changes[grants[0].owner], self._last_erasure)
        return not selection or selection.position < changed_at or now >= selection.expires_at

    def _get_selector(self, owner: str, position: int) -> GrantSelector:
        if self._cleared_at < self._last_erasure:  # Erased versions have lost their labels.
            self._selectors.clear()
            self._cleared_at = position
        if owner not in self._selectors:
            self._selectors[owner] = GrantSelector(self._columns, self._adjacency, owner)
        return self._selectors[owner]
