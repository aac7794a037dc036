"""Find what has to be planned again after a position: the names whose meaning or claims may have changed."""

from collections.abc import Iterator
from dataclasses import dataclass, field, fields

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.node_names import NameTable
from engine.memory.lifecycle.claims.named_nodes import NodeLookup
from engine.memory.lifecycle.claims.node_relations import Side
from engine.memory.llm.claims.things import create_name_key
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.claims import OBJECT, SUBJECT
from memql.catalog.extraction_rules import find_audience
from memql.catalog.kinds import CLAIM_KIND

_ROWS_PER_READ = 2_000


@dataclass(slots=True)
class Changes:
    """`claims` and `nodes` are roots. `pairs` have a side and the far end of a relation that people have changed."""

    claims: set[int] = field(default_factory=set)
    nodes: set[int] = field(default_factory=set)
    keys: set[str] = field(default_factory=set)
    pairs: set[tuple[Side, int]] = field(default_factory=set)
    emptied_nodes: set[int] = field(default_factory=set)
    """Those that have lost a claim by an erasure."""

    def __len__(self) -> int:
        return sum(len(getattr(self, part.name)) for part in fields(self))

    def split(self, size: int) -> Iterator[Changes]:
        """Yield parts with up to so many members of each set."""
        members = {part.name: sorted(getattr(self, part.name)) for part in fields(self)}
        for first in range(0, max(map(len, members.values())), size):
            yield Changes(**{name: set(own[first : first + size]) for name, own in members.items()})


class ChangeFinder:
    def __init__(self, claims: StoredClaims, table: NameTable, after: int) -> None:
        self._claims = claims
        self._view = claims.view
        self._columns = claims.view.scope.columns
        self._lookup = NodeLookup(claims.view, table)
        self._after = after

    def find(self) -> Changes:
        view = self._view
        columns = self._columns
        born, died = (columns.column(name, view.scope.count) for name in ("born", "died"))
        versions = np.flatnonzero(self._is_recent(born) | self._is_recent(died))
        claims = self._select(versions, [CLAIM_KIND])
        changes = Changes(claims=set(columns.remove_copies(claims).tolist()))

        # An erased claim no longer tells whose name it has made ambiguous, or what it has ended.
        if columns.column("erased")[claims].any():
            changes.claims.update(self._list_waiting().tolist())

        erased_versions = versions[columns.column("erased")[versions]]
        self._add_relations(changes, columns.column("root")[erased_versions])
        if self._after:  # Else all claims have changed.
            self._add_nodes(changes, versions[columns.are_of_kinds(versions, view.catalog.list_own_kinds())])
        return changes

    def _is_recent(self, positions: Numbers) -> Mask:
        return (positions > self._after) & (positions <= self._view.position)

    def _select(self, versions: Numbers, kinds: list[str]) -> Numbers:
        return np.unique(self._columns.column("root")[versions[self._columns.are_of_kinds(versions, kinds)]])

    def _list_waiting(self) -> Numbers:
        """Return the current claims that are linked to no node."""
        view = self._view
        adjacency = view.adjacency
        roots = self._select(np.flatnonzero(view.scope.visible_of_kinds(CLAIM_KIND)), [CLAIM_KIND])
        rows = adjacency.find_current(roots, "out", SUBJECT, view.position)
        remaining_rows = rows[~adjacency.column("erased")[rows]]
        linked = adjacency.column("source")[remaining_rows]
        return self._columns.remove_copies(np.setdiff1d(roots, linked))

    def _add_relations(self, changes: Changes, erased: Numbers) -> None:
        """Add the ends of the changed links of claims, and the changed relations of the types."""
        view = self._view
        columns = self._columns
        count = view.adjacency.count
        born, died, sources, targets = (
            view.adjacency.column(it)[:count] for it in ("born", "died", "source", "target")
        )
        is_recent = self._is_recent(born) | self._is_recent(died)

        # The links of an erased item are gone without an end.
        is_changed = is_recent | np.isin(sources, erased) | np.isin(targets, erased) if len(erased) else is_recent
        rows = np.flatnonzero(is_changed & (born <= view.position))
        rows = rows[view.adjacency.are_of_kinds(rows, [SUBJECT, OBJECT])]
        rows = rows[columns.are_of_kinds(sources[rows], [CLAIM_KIND]) & ~columns.are_copies(sources[rows])]
        changes.claims.update(sources[rows].tolist())
        changes.nodes.update(targets[rows[view.adjacency.are_of_kinds(rows, [SUBJECT])]].tolist())
        has_erased_source = columns.column("erased")[sources[rows]]
        changes.emptied_nodes.update(targets[rows[has_erased_source]].tolist())

        types = {relation.type for type_ in view.prompt_rules.extraction.values() for relation in type_.relations}
        for type_ in types if self._after else ():
            rows = np.flatnonzero(is_recent & view.adjacency.are_of_kinds(slice(count), [type_]))
            rows = rows[self._have_claims(sources[rows]) | self._have_claims(targets[rows])]
            ends = zip(sources[rows].tolist(), targets[rows].tolist(), strict=True)
            changes.pairs.update((Side(source, type_, "out"), target) for source, target in ends)

    def _have_claims(self, roots: Numbers) -> Mask:
        adjacency = self._view.adjacency
        distinct = np.unique(roots)
        rows = (adjacency.find_current(distinct, "in", kind, self._view.position) for kind in (SUBJECT, OBJECT))
        return np.isin(roots, adjacency.column("target")[np.concatenate(list(rows))])

    def _add_nodes(self, changes: Changes, versions: Numbers) -> None:
        """Add the changed nodes that have claims, and those of their old and new names that claims have."""
        view = self._view
        roots = np.unique(self._columns.column("root")[versions])
        changes.nodes.update(roots[self._have_claims(roots)].tolist())

        types = view.prompt_rules.extraction
        labels = {label for label, type_ in types.items() if type_.may_update}
        labels |= {relation.label for label in labels for relation in types[label].relations}
        versions = view.key_indexes.narrow_to_labels(versions, labels) if labels else versions[:0]
        for first in range(0, len(versions), _ROWS_PER_READ):
            keys = list(set(self._list_keys(versions[first : first + _ROWS_PER_READ], labels)))
            changes.keys.update(self._claims.select_known_keys(keys))

    def _list_keys(self, versions: Numbers, labels: set[str]) -> Iterator[str]:
        for node in self._view.items(versions):
            audience = find_audience(node.owner, node.domain)
            for label in labels.intersection((node.kind, *node.labels)):
                yield from (create_name_key(audience, label, name) for name in self._lookup.list_names(node, label))
