"""What a principal sees: a `Scope` combines principal, valid time and position into masks over dense ids.

A mask takes one pass over all rows of the columns, or over those that the principal may access if these are few.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.shared_access import NO_SHARED_ACCESS, SharedAccess, isin_sorted, unite
from engine.database.projections.columns.version_columns import (
    ORGANIZATION_CODE,
    SHARED_AUDIENCE,
    Columns,
    Mask,
    Numbers,
    Rows,
    isin_codes,
)
from engine.model.principal import CONSOLIDATION_ID, INTERNAL_PREFIX, ORGANIZATION_ID, Principal
from engine.model.state import NEVER

_MIN_TABLE_LOOKUPS = 4_096
_TABLE_ROWS_PER_LOOKUP = 16
"""A read with so many lookups at once usually has more, which together cost as much as a table of all identities."""
_MIN_ROWS_PER_OWN_ROW = 8
"""Reading a row by its number takes as long as a pass over this many."""


def visible_owners(principal: Principal) -> frozenset[str] | None:
    """Return whose items a principal sees besides shared ones; None for all. Principals with the same owners can share
    results."""
    return None if principal.admin else principal.reach.team_owners | {principal.id, *principal.owners}


@dataclass(frozen=True)
class Scope:
    """What one principal sees at a position and a valid time: masks over all dense ids, and lookups for a few
    identities.

    `valid_at` is the time at which an item must be valid, in microseconds. With `valid_until` it must be valid at any
    time from `valid_at` until before `valid_until`. With `history`, all versions recorded by `position` are visible,
    also those that were superseded by a newer version. `shared` has what grants add to the principal's own items and
    those of its teams and the organization.

    `authored` has the versions of the shared types that users write, if the tenant has such types. Only the staff sees
    the owner of another's version, or one that has ended by the position `present`.

    `publishers` has the codes of those who own a shared stream or event, which only the staff can write.
    """

    columns: Columns
    count: int
    position: int
    principal: Principal
    valid_at: int | None
    valid_until: int | None = None
    history: bool = False
    shared: SharedAccess = NO_SHARED_ACCESS
    authored: Numbers | None = field(default=None, compare=False)
    present: int = 0
    publishers: tuple[int, ...] = field(default=(), compare=False)

    @property
    def hides_owners(self) -> bool:
        """Whether the principal may not learn who else owns a shared item. The server's workers show it to nobody."""
        principal = self.principal
        return not (principal.admin or principal.is_staff or principal.id.startswith(INTERNAL_PREFIX))

    def have_hidden_owners(self, versions: Numbers) -> Mask:
        """Return which versions have an owner that the principal may not know. An item doesn't have the role of its
        owner, so that of an employee is hidden like that of another user."""
        is_hidden: Mask = self.are_by_others(versions) if self.hides_authors else np.zeros(len(versions), np.bool_)
        if not self.hides_owners:
            return is_hidden

        column = self.columns.column
        is_shared = column("domain")[versions] == ORGANIZATION_CODE
        if not is_shared.any():
            return is_hidden

        owners = column("owner")[versions]
        is_shown = isin_codes(owners, self._shown_owner_codes)

        # Readers find the memories and facts of a conversation or a document by its owner.
        is_shown |= column("stream")[versions] > 0
        is_shown |= isin_codes(owners, self.publishers) & self.columns.are_of_kinds(versions, ("Stream", "Fact"))

        is_hidden |= is_shared & ~is_shown
        return is_hidden

    @cached_property
    def _shown_owner_codes(self) -> list[int]:
        reserved_owners = ORGANIZATION_ID, CONSOLIDATION_ID, *self.columns.team_owners
        return [*self._owner_codes, *self.columns.find_codes(reserved_owners)]

    @property
    def hides_authors(self) -> bool:
        return self.authored is not None and not (self.principal.admin or self.principal.is_staff)

    def are_by_others(self, versions: Numbers) -> Mask:
        """Return which versions are shared nodes of other authors."""
        if self.authored is None:
            return np.zeros(len(versions), np.bool_)
        is_own = isin_codes(self._column("owner")[versions], self._owner_codes)
        return isin_sorted(versions, self.authored) & ~is_own

    def list_by_others(self) -> Numbers:
        """Return all such versions, ascending."""
        if self.authored is None:
            return np.empty(0, np.int64)
        versions = self.authored[: self.authored.searchsorted(self.count)]
        others: Numbers = versions[~isin_codes(self._column("owner")[versions], self._owner_codes)]
        return others

    def read_column(self, name: str, versions: Numbers) -> NDArray[Any]:
        """Return a column as the principal sees it: a hidden owner has the code 0."""
        values: NDArray[Any] = self.columns.column(name)[versions]
        return np.where(self.have_hidden_owners(versions), 0, values) if name == "owner" else values

    def _are_past(self, versions: Numbers) -> Mask:
        """An erased version has nothing left to hide, and subscribers must learn of it."""
        is_past: Mask = (self._column("died")[versions] <= self.present) & ~self._column("erased")[versions]
        return is_past

    def _column(self, name: str) -> NDArray[Any]:
        return self.columns.column(name, self.count)

    @cached_property
    def rows(self) -> Rows:
        """Rows outside of which the principal may access nothing: their dense ids if they are few, else all."""
        if not self.principal.admin:
            index, audiences = self.columns.by_audience, [SHARED_AUDIENCE, *self._owner_codes]
            max_rows = self.count // _MIN_ROWS_PER_OWN_ROW - len(self._granted)
            if (rows := index.find_few(audiences, self.count, max_rows)) is not None:
                return unite(rows, self._granted) if len(self._granted) else rows
        return slice(0, self.count)

    @cached_property
    def _granted(self) -> Numbers:
        granted = self.shared.granted
        return granted[: granted.searchsorted(self.count)]

    def remove_erased(self, mask: Mask) -> Mask:
        """Return a mask of accessible versions without the erased ones: itself if it has none."""
        has_erased = isinstance(self.rows, slice) or (mask[self.rows] & self._column("erased")[self.rows]).any()
        return self.columns.remove_erased(mask) if has_erased else mask

    def list_versions(self, mask: Mask) -> Numbers:
        """Return the dense ids of a mask of accessible versions, ascending. Only `rows` are read."""
        rows = self.rows
        return np.flatnonzero(mask) if isinstance(rows, slice) else rows[mask[rows]]

    def select_granted(self, mask: Mask) -> Numbers:
        """Return the versions of a mask that the principal reads only by a grant, in ascending order."""
        granted: Numbers = self._granted[mask[self._granted]]
        return granted

    def for_owner(self, owner: str) -> Scope:
        """Return a scope that has at least what this one has of an owner's items and the shared ones, and never more
        than this one. Its masks may be much cheaper."""
        return replace(self, principal=Principal(owner)) if self.principal.admin else self

    def select(self, mask: Mask | None, condition: Callable[[Rows], Mask | np.bool_]) -> Mask:
        """Return a new mask of the versions in `mask` for which the condition is true. It is tested for `rows` only, so
        the mask must have accessible versions only; without one, the condition must ensure that."""
        rows = self.rows
        matches = condition(rows) if mask is None else mask[rows] & condition(rows)
        if isinstance(rows, slice):
            return np.asarray(matches)
        selection = np.zeros(self.count, np.bool_)
        selection[rows] = matches
        return selection

    @cached_property
    def accessible_mask(self) -> Mask:
        """Versions that the principal may access and that were recorded by `position`, including retired and superseded
        ones."""
        mask = self.select(None, self._is_accessible)
        if self.shared is not NO_SHARED_ACCESS:
            mask[self._granted] = self._column("born")[self._granted] <= self.position
            mask[self.shared.withheld[self.shared.withheld < self.count]] = False
        if self.hides_authors:
            others = self.list_by_others()
            mask[others[self._are_past(others)]] = False
        return mask

    def _is_accessible(self, rows: Rows) -> Mask:
        mask: Mask = (self._column("born")[rows] <= self.position) & (self._column("root")[rows] > 0)
        if not self.principal.admin:
            is_shared = self._column("domain")[rows] == ORGANIZATION_CODE
            mask &= is_shared | isin_codes(self._column("owner")[rows], self._owner_codes)
        return mask

    def matches_position(self, born: Numbers, died: Numbers) -> Mask:
        """Return which rows are current at `position`, given the positions that began and ended them. With `history`,
        return which were recorded by then."""
        is_recorded: Mask = born <= self.position
        return is_recorded if self.history else is_recorded & (died > self.position)

    def matches_valid_time(self, valid_from: Numbers | np.int64, valid_to: Numbers | np.int64) -> Mask | np.bool_:
        """Return which of these valid times, from inclusive and to exclusive, include the valid time of the scope."""
        if self.valid_at is None:
            return np.True_
        end = self.valid_at + 1 if self.valid_until is None else self.valid_until
        mask: Mask | np.bool_ = (valid_from < end) & (valid_to > self.valid_at)
        return mask

    @cached_property
    def current_mask(self) -> Mask:
        """Accessible versions that were current at `position`; with `history`, all accessible versions. Other reads
        share this array."""
        if self.history:
            return self.accessible_mask
        if not isinstance(self.rows, slice):  # Cheap enough not to replace the mask that others share.
            return self.select(self.accessible_mask, lambda rows: self._column("died")[rows] > self.position)
        key = (
            self.position,
            self.count,
            visible_owners(self.principal),
            self.shared,
            self.hides_authors and self.present,
        )
        last_key, mask = self.columns.last_current_mask
        if key != last_key:
            is_applied = self.position <= self.columns.position  # Otherwise its record is being applied.
            mask = self.accessible_mask & (self._column("died") > self.position)
            mask.flags.writeable = False
            if is_applied:
                self.columns.last_current_mask = key, mask
        return mask

    @cached_property
    def visible_mask(self) -> Mask:
        """The versions that reads return: current at `position` and valid at the valid time. Other reads share this
        array."""
        exists_from, valid_to, valid_at = self._column("exists_from"), self._column("valid_to"), self.valid_at
        if valid_at is None or self.valid_until is not None or not isinstance(self.rows, slice):
            return self.select(
                self.current_mask, lambda rows: self.matches_valid_time(exists_from[rows], valid_to[rows])
            )
        last_current_mask, begin, end, mask = self.columns.last_visible_mask
        is_repeated = last_current_mask is self.current_mask
        if is_repeated and begin <= valid_at < end:
            return mask
        mask = self.current_mask & self.matches_valid_time(exists_from, valid_to)
        mask.flags.writeable = False
        end = valid_at + 1
        if is_repeated:  # Reads of a position have ever later times: find out when the next version begins or ends.
            is_upcoming = self.current_mask & (exists_from > valid_at)
            end = int(min(valid_to.min(where=mask, initial=NEVER), exists_from.min(where=is_upcoming, initial=NEVER)))
        self.columns.last_visible_mask = self.current_mask, valid_at, end, mask
        return mask

    @property
    def ended_mask(self) -> Mask:
        """Current versions that are no longer valid at the valid time."""
        return self.select(self.current_mask, lambda rows: self._column("valid_to")[rows] <= (self.valid_at or 0))

    @property
    def upcoming_mask(self) -> Mask:
        """Current versions that are valid only after the valid time."""
        return self.select(self.current_mask, lambda rows: self._column("exists_from")[rows] > (self.valid_at or 0))

    @property
    def forgotten_mask(self) -> Mask:
        """The last versions of items that were retired by `position`, without erased ones."""
        retired = np.flatnonzero(
            self.select(self.accessible_mask, lambda rows: self._column("died")[rows] <= self.position)
        )
        is_last = self.columns.newest_versions(self._column("root")[retired], self.position) == retired
        mask = np.zeros(self.count, np.bool_)
        mask[retired[is_last]] = True
        return self.columns.remove_erased(mask)

    @cached_property
    def last_visible_versions(self) -> Numbers:
        """The last visible version of each identity, indexed by root (0: none). Other reads share this array."""
        mask, last = self.columns.last_version_table
        if mask is self.visible_mask:
            return last

        last = np.zeros(self.count, np.int64)
        visible = self.list_versions(self.visible_mask)
        last[self._column("root")[visible]] = visible
        last.flags.writeable = False
        if self.visible_mask is self.columns.last_visible_mask[-1]:
            self.columns.last_version_table = self.visible_mask, last
        return last

    def visible_versions(self, roots: Numbers) -> Numbers:
        """Return, for each identity, its visible version, and with `history` the last of them (0: none)."""
        if self.history or self._is_table_cheaper(roots):
            last_versions: Numbers = self.last_visible_versions.take(roots, mode="clip")
            last_versions[roots >= self.count] = 0
            return last_versions
        versions = self.last_known_versions(roots)
        is_visible = self._column("died")[versions] > self.position
        is_visible &= self.matches_valid_time(self._column("exists_from")[versions], self._column("valid_to")[versions])
        return np.where(is_visible, versions, 0)

    def _is_table_cheaper(self, roots: Numbers) -> bool:
        """Return whether so many identities are looked up faster in `last_visible_versions`."""
        if len(roots) < _MIN_TABLE_LOOKUPS:
            return False
        return "last_visible_versions" in self.__dict__ or len(roots) * _TABLE_ROWS_PER_LOOKUP > self.count

    def versions(self, roots: Numbers, ignores_valid_time: Mask) -> tuple[Numbers, Numbers]:
        """Return every version of these identities that is visible with `history`, as two arrays: the index of the
        identity in `roots`, and the dense id. Where `ignores_valid_time` is true for an identity, its valid times are
        not checked."""
        root_indexes, versions = self.columns.versions(roots, self.position)
        is_visible = self.accessible_mask[versions]
        is_visible &= ignores_valid_time[root_indexes] | self.matches_valid_time(
            self._column("exists_from")[versions], self._column("valid_to")[versions]
        )
        return root_indexes[is_visible], versions[is_visible]

    def last_known_versions(self, roots: Numbers) -> Numbers:
        """Return, for each identity, its last accessible version recorded by `position` (0: none). It may be retired
        since, or no longer valid."""
        versions = self.columns.newest_versions(roots, self.position)
        if self.principal.admin:
            withheld = self.shared.withheld
            return np.where(isin_sorted(versions, withheld), 0, versions) if len(withheld) else versions
        is_accessible = self._column("domain")[versions] == ORGANIZATION_CODE
        is_accessible |= isin_codes(self._column("owner")[versions], self._owner_codes)
        if self.shared is not NO_SHARED_ACCESS:
            is_accessible |= isin_sorted(versions, self.shared.granted)
            is_accessible &= ~isin_sorted(versions, self.shared.withheld)
        if self.hides_authors:
            is_accessible &= ~(self.are_by_others(versions) & self._are_past(versions))
        return np.where(is_accessible, versions, 0)

    @cached_property
    def _owner_codes(self) -> list[int]:
        return self.columns.find_codes({self.principal.id, *self.principal.owners, *self.principal.reach.team_owners})

    def visible_in_stream(self, stream: int, kind: str) -> Numbers:
        """Return the visible versions of a kind in a stream, ascending, without computing a mask."""
        versions = self.columns.by_stream.find([stream], self.count)
        versions = versions[self._column("kind")[versions] == self.columns.codes.get(kind, -1)]
        visible: Numbers = versions[self.visible_versions(self._column("root")[versions]) == versions]
        return visible

    def visible_of_kinds(self, *kinds: str) -> Mask:
        """Return the mask of visible versions of these kinds."""
        return self.of_kinds(self.visible_mask, *kinds)

    def of_kinds(self, mask: Mask, *kinds: str) -> Mask:
        """Return the part of a mask of accessible versions with those of these kinds."""
        codes = self.columns.find_codes(kinds)
        return self.select(mask, lambda rows: isin_codes(self._column("kind")[rows], codes))


def create_scope(columns: Columns, position: int, principal: Principal, valid_at: int | None) -> Scope:
    """Return what `principal` sees at `position`, without grants. With `valid_at` None, items are visible whatever
    their valid time."""
    return Scope(columns, columns.count, position, principal, valid_at)
