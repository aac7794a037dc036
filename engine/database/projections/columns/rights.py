"""What a principal may read now, by grants, teams and the rules of types. A `Scope` makes one mask of it."""

import threading
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import numpy as np
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.grants import Grants
from engine.database.projections.columns.key_index import KeyIndexes
from engine.database.projections.columns.shared_access import SharedAccess, isin_sorted, unite
from engine.database.projections.columns.teams import Teams
from engine.database.projections.columns.version_columns import Columns, Numbers, isin_codes
from engine.database.projections.columns.visibility import Scope, visible_owners
from engine.model.principal import INTERNAL_PREFIX, Principal
from engine.model.reach import NO_REACH, Reach
from engine.model.references import DOMAINS
from memql.catalog.access_rules import to_team_owner
from memql.catalog.catalog import Catalog

_MAX_PRINCIPALS = 256
_MAX_LABEL_SETS = 64
_ORGANIZATION = DOMAINS.index("organization")


@dataclass(frozen=True, slots=True)
class _LabelledVersions:
    """The versions with some labels among the first `count`, ascending, and their owners. The array stays the same
    object until there are more."""

    count: int = 1
    versions: Numbers = field(default_factory=lambda: np.empty(0, np.int64))
    owners: frozenset[str] = frozenset()


class _CachedAccess(NamedTuple):
    by_grants: SharedAccess
    labelled: Numbers
    access: SharedAccess


class Rights:
    """The rights in one tenant. Thread-safe."""

    def __init__(self, columns: Columns, grants: Grants, teams: Teams, key_indexes: KeyIndexes) -> None:
        self.grants = grants
        self.teams = teams
        self._columns = columns
        self._key_indexes = key_indexes
        self._lock = threading.Lock()
        self._labelled: LRUCache[object, _LabelledVersions] = LRUCache(_MAX_LABEL_SETS)
        self._accesses: LRUCache[object, _CachedAccess] = LRUCache(_MAX_PRINCIPALS)
        self._publishers: tuple[int, ...] = ()
        self._publishers_count = 1

    def resolve(self, principal: Principal, catalog: Catalog) -> Principal:
        """Return the principal with its present reach."""
        reach = self._find_reach(principal, catalog)
        return principal if reach == principal.reach else replace(principal, reach=reach)

    def _find_reach(self, principal: Principal, catalog: Catalog) -> Reach:
        types = catalog.types
        is_needed = self.teams.are_used or types.has_rules or principal.claimed_teams
        # The server's workers act for an owner's items, and not for that owner's teams.
        if not is_needed or principal.admin or principal.id.startswith(INTERNAL_PREFIX):
            return NO_REACH

        teams = principal.claimed_teams | self.teams.list_teams((principal.id, *principal.owners))
        team_owners = frozenset(map(to_team_owner, teams))
        if principal.is_service:
            team_owners |= self._columns.team_owners.union(map(to_team_owner, types.teams))

        labels = frozenset(
            node.label
            for node in types.nodes
            if node.domain != "organization"
            if ("staff" in node.access.read and principal.is_staff)
            or ("team" in node.access.read and to_team_owner(node.access.team) in team_owners)
        )
        return Reach(team_owners, labels, catalog.list_own_kinds() if labels else frozenset())

    def create_scope(
        self, catalog: Catalog, principal: Principal, position: int, valid_at: int | None, now: int, index: ItemIndex
    ) -> Scope:
        """Return what a resolved principal sees. Call it before `index` is used."""
        count = self._columns.count
        shared = self.find_access(principal, now, index)
        publishers = self._find_publishers(count)
        scope = Scope(self._columns, count, position, principal, valid_at, shared=shared, publishers=publishers)
        if not (labels := catalog.types.labels_with_authors):
            return scope
        authored = self._find_labelled(catalog.list_own_kinds(), labels, count, index, is_shared=True)
        return replace(scope, authored=authored.versions, present=position)

    def _find_publishers(self, count: int) -> tuple[int, ...]:
        """Return the codes of the owners of shared streams and events. Only new versions are read."""
        with self._lock:
            if self._publishers_count < count:
                column = self._columns.column
                rows = slice(self._publishers_count, count)
                is_published = isin_codes(column("kind")[rows], self._columns.find_codes(("Stream", "Event")))
                is_published &= column("domain")[rows] == _ORGANIZATION

                self._publishers = tuple({*self._publishers, *column("owner")[rows][is_published].tolist()})
                self._publishers_count = count
            return self._publishers

    def add_typed_nodes(self, scope: Scope, catalog: Catalog, index: ItemIndex) -> Scope:
        """Return the scope with the typed nodes of all users and teams, and with their authors."""
        labels = frozenset(node.label for node in catalog.types.nodes if node.domain != "organization")
        reach = Reach(scope.principal.reach.team_owners, labels, catalog.list_own_kinds())
        labelled = self._find_labelled(reach.kinds, labels, scope.count, index, is_shared=False)

        principal = replace(scope.principal, reach=reach, is_staff=True)
        shared = replace(scope.shared, granted=labelled.versions, nodes=labelled.versions, node_owners=labelled.owners)
        return replace(scope, principal=principal, shared=shared)

    def find_access(self, principal: Principal, now: int, index: ItemIndex) -> SharedAccess:
        """Return the private items of others that a resolved principal may read, apart from those of its teams."""
        count = self._columns.count
        by_grants = self.grants.find_access(principal, now, index)
        reach = principal.reach
        if not reach.labels:
            return by_grants

        labelled = self._find_labelled(reach.kinds, reach.labels, count, index, is_shared=False)
        owners = visible_owners(principal) or frozenset()
        key = owners, reach, principal.receives_grants
        with self._lock:
            cached = self._accesses.get(key)
        if cached and cached.by_grants is by_grants and cached.labelled is labelled.versions:
            return cached.access

        access = self._add_nodes(by_grants, labelled, owners)
        with self._lock:
            self._accesses[key] = _CachedAccess(by_grants, labelled.versions, access)
        return access

    def _add_nodes(self, access: SharedAccess, labelled: _LabelledVersions, owners: frozenset[str]) -> SharedAccess:
        is_own = isin_codes(self._columns.column("owner")[labelled.versions], self._columns.find_codes(owners))
        # Most of the staff own none, and then share one array.
        nodes = labelled.versions[~is_own] if is_own.any() else labelled.versions
        node_owners = labelled.owners - owners if is_own.any() else labelled.owners

        granted = unite(access.granted, nodes) if len(access.granted) else nodes
        withheld = access.withheld
        if len(withheld):
            withheld = np.intersect1d(withheld, self.grants.find_withheld(owners, granted))
        return replace(access, granted=granted, withheld=withheld, nodes=nodes, node_owners=node_owners)

    def _find_labelled(
        self, kinds: frozenset[str], labels: frozenset[str], count: int, index: ItemIndex, *, is_shared: bool
    ) -> _LabelledVersions:
        """Return the shared or the private versions with one of the labels. Only new versions are read."""
        key = kinds, labels, is_shared
        with self._lock:
            labelled = self._labelled.get(key) or _LabelledVersions()
            if labelled.count >= count:
                return labelled

            column = self._columns.column
            rows = slice(labelled.count, count)
            is_candidate = isin_codes(column("kind")[rows], self._columns.find_codes(kinds))
            is_candidate &= (column("domain")[rows] == _ORGANIZATION) == is_shared
            candidates = np.flatnonzero(is_candidate) + labelled.count
            new = self._key_indexes.select_labelled(candidates, labels, index)
            if is_shared:  # An erased node has lost its labels, but not its owner.
                new = unite(new, candidates[column("erased")[candidates]])
                new = unite(new, self._select_later_versions(candidates, labelled.versions, new))

            labelled = replace(labelled, count=count)
            if len(new):
                owners = {self._columns.names[code] for code in np.unique(column("owner")[new]).tolist()}
                all_owners = labelled.owners if owners <= labelled.owners else labelled.owners | owners
                labelled = _LabelledVersions(count, np.concatenate([labelled.versions, new]), all_owners)
            self._labelled[key] = labelled
            return labelled

    def _select_later_versions(self, candidates: Numbers, *first_versions: Numbers) -> Numbers:
        """Return the candidates that began as one of these versions: a review keeps its author under another label."""
        roots = self._columns.column("root")[candidates]
        is_later = np.logical_or.reduce([isin_sorted(roots, versions) for versions in first_versions])
        later: Numbers = candidates[is_later & ~self._columns.column("erased")[roots]]
        return later
