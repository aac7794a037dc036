"""Find the versions that the grants of one owner select.

A grant shows no history from before it: a version is selected only if it was still current when the grant was recorded.
Grants that differ only in their streams or ids are evaluated together, so a thousand cost little more than one.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.model.grant import Grant
from engine.model.state import NEVER
from memql.catalog.kinds import SHAREABLE_KINDS

_ITEMS_PER_READ = 2_000


class _Form(NamedTuple):
    """What the grants that are evaluated together have in common."""

    kinds: tuple[str, ...]
    labels: tuple[str, ...]
    has_stream: bool
    has_ids: bool
    includes_sources: bool


class GrantSelector:
    """Evaluates the grants of one owner, and keeps what it had to read from the index. Not thread-safe."""

    def __init__(self, columns: Columns, adjacency: Adjacency, owner: str) -> None:
        self._columns, self._adjacency, self._owner = columns, adjacency, owner
        self._roots_by_id: dict[str, int] = {}
        self._versions_by_label: dict[str, list[int]] = {}
        self._last_labelled = 0
        """The last version whose labels were read."""

    def select(self, grants: Sequence[Grant], index: ItemIndex, position: int) -> Numbers:
        """Return the versions that these grants select at a position, in ascending order."""
        columns = self._columns
        if not grants:
            return np.empty(0, np.int64)
        own = columns.by_audience.find([columns.codes[self._owner]], columns.count)
        own = own[columns.column("born")[own] <= position]
        grants_by_form: dict[_Form, list[Grant]] = {}
        for grant in grants:
            form = _Form(grant.kinds, grant.labels, bool(grant.stream_id), bool(grant.item_ids), grant.includes_sources)
            grants_by_form.setdefault(form, []).append(grant)
        parts = [self._select_form(form, similar, own, index, position) for form, similar in grants_by_form.items()]
        return np.unique(np.concatenate(parts))

    def _select_form(
        self, form: _Form, grants: Sequence[Grant], own: Numbers, index: ItemIndex, position: int
    ) -> Numbers:
        column = self._columns.column
        versions = self._find_labelled(form.labels, own, index, position) if form.labels else own
        versions = versions[self._columns.are_of_kinds(versions, form.kinds)]
        starts = self._find_starts(grants, index)
        if form.has_ids:
            since = _look_up(starts, column("root")[versions])
        elif form.has_stream:
            since = _look_up(starts, column("stream")[versions])
            # A fact has no stream of its own: it may have been told in several.
            facts = np.flatnonzero(self._columns.are_of_kinds(versions, ["Fact"]))
            indexes, events = self._find_events(versions[facts], position)
            np.minimum.at(since, facts[indexes], _look_up(starts, column("stream")[events]))
        else:
            since = np.full(len(versions), min(grant.born for grant in grants))
        is_selected: Mask = column("died")[versions] > since
        versions, since = versions[is_selected], since[is_selected]
        if not form.includes_sources:
            return versions
        indexes, events = self._find_events(versions, position)
        since = _look_up(starts, column("stream")[events]) if form.has_stream else since[indexes]
        events = self._columns.newest_versions(events, position)
        events = events[column("died")[events] > since]
        # An event can't be shown without its stream, at any time.
        streams = self._columns.versions(np.unique(column("stream")[events]), position)[1]
        return np.concatenate([versions, np.intersect1d(np.concatenate([events, streams]), own)])

    def _find_starts(self, grants: Sequence[Grant], index: ItemIndex) -> Mapping[int, int]:
        """Return the roots of the streams and items that the grants name, each with the position of the first one."""
        starts = {
            id_: grant.born
            for grant in sorted(grants, key=lambda grant: -grant.born)
            for id_ in grant.item_ids or filter(None, [grant.stream_id])
        }
        if unknown_ids := starts.keys() - self._roots_by_id.keys():
            self._roots_by_id |= index.item_roots(unknown_ids)
        return {self._roots_by_id[id_]: born for id_, born in starts.items() if id_ in self._roots_by_id}

    def _find_events(self, versions: Numbers, position: int) -> tuple[Numbers, Numbers]:
        """Return the events from which these versions are directly derived, as two arrays: the index in `versions`, and
        the root of the event."""
        relation_column, roots = self._adjacency.column, self._columns.column("root")[versions]
        rows = self._adjacency.rows_at(np.unique(roots))
        rows = rows[relation_column("kind")[rows] == self._columns.codes.get("DERIVED_FROM", -1)]
        rows = rows[(relation_column("born")[rows] <= position) & (relation_column("died")[rows] > position)]
        rows = rows[self._columns.are_of_kinds(relation_column("target")[rows], ["Event"])]
        rows = rows[np.argsort(relation_column("source")[rows], kind="stable")]
        indexes, places = find_sorted(relation_column("source")[rows], roots)
        return indexes, relation_column("target")[rows[places]].astype(np.int64)

    def _find_labelled(self, labels: Sequence[str], own: Numbers, index: ItemIndex, position: int) -> Numbers:
        """Return the versions with one of these labels, of the items that still have one."""
        unread = own[own > self._last_labelled]
        unread = unread[self._columns.are_of_kinds(unread, SHAREABLE_KINDS)].tolist()
        for start in range(0, len(unread), _ITEMS_PER_READ):
            for dense, item in sorted(index.items(unread[start : start + _ITEMS_PER_READ]).items()):
                self._last_labelled = dense
                for label in item.labels:
                    self._versions_by_label.setdefault(label, []).append(dense)
        labelled = [dense for label in labels for dense in self._versions_by_label.get(label, ())]
        versions: Numbers = np.intersect1d(np.array(labelled, np.int64), own)
        newest = self._columns.newest_versions(self._columns.column("root")[versions], position)
        return versions[np.isin(newest, versions)]


def _look_up(starts: Mapping[int, int], roots: Numbers) -> Numbers:
    """Return the position of each root; `NEVER` if it has none."""
    keys = np.array([*sorted(starts), NEVER], np.int64)
    positions = np.array([*map(starts.__getitem__, keys[:-1].tolist()), NEVER], np.int64)
    places = np.searchsorted(keys, roots)
    return np.where(keys[places] == roots, positions[places], NEVER)
