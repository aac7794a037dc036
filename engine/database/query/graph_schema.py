"""Summarize the nodes and relations of a read view by their labels and types.

Only what may have undeclared names is read. The rest, such as a million memories, is counted in the columns, and has
the properties that its kind declares.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from itertools import product
from typing import TypeAlias, TypeVar

import numpy as np

from engine.database.projections.columns.properties import ABSENT, LABELS, NOT_STORED
from engine.database.projections.columns.visibility import Mask, Numbers
from engine.database.query.execution import QueryExecution
from engine.database.read.read_view import ReadView
from engine.database.read.readable_types import find_readable_types
from memql.catalog.catalog import Kind, RelationKind
from memql.types.plain_nodes import PLAIN_KIND, list_labels
from memql.types.values import Value, type_of

K = TypeVar("K")
Properties: TypeAlias = set[tuple[str, str]]
"""Pairs of a name and a type. A name may have several types."""
_ROWS_PER_READ = 2_000


@dataclass(slots=True)
class Summary:
    count: int = 0
    properties: Properties = field(default_factory=set)


@dataclass(frozen=True, slots=True)
class _NodeGroups:
    """The visible nodes, grouped by kind and labels. `numbers` has the group of each root."""

    numbers: Numbers
    labels: list[list[str]]
    properties: Mapping[int, Properties]
    counts: list[int]


class GraphSchema:
    """The summaries of one view. Computing them counts towards the limits of the query."""

    def __init__(self, execution: QueryExecution, view: ReadView) -> None:
        self._execution, self._view, self._columns = execution, view, view.scope.columns
        self.catalog = view.catalog
        self.types = find_readable_types(view)
        self._is_open = view.catalog.open or view.catalog.was_open

    @cached_property
    def nodes(self) -> dict[str, Summary]:
        """The nodes by label; those without any under the empty string."""
        summaries: dict[str, Summary] = {}
        groups = self._groups
        for number, count in enumerate(groups.counts):
            self._add(summaries, groups.labels[number] if count else (), count, groups.properties[number])
        return summaries

    def find_nodes(self, labels: list[str] | None) -> Numbers:
        """Return the roots of the visible nodes with one of these labels or kinds, or of all, ascending."""
        scope, columns = self._view.scope, self._columns
        versions = scope.list_versions(scope.visible_mask)
        if scope.history:
            versions = scope.visible_versions(np.unique(columns.column("root")[versions]))
        if labels is not None:
            names = set(labels)
            is_selected = columns.are_of_kinds(versions, names - {PLAIN_KIND})
            others = np.flatnonzero(~is_selected & self._may_have_labels(versions))
            is_selected[others] = self._have_labels(versions[others], names)
            versions = versions[is_selected]
        return np.sort(columns.column("root")[versions])

    def _may_have_labels(self, versions: Numbers) -> Mask:
        return self._columns.are_of_kinds(versions, (PLAIN_KIND, "Entity")) | bool(self._is_open or self.catalog.labels)

    def _have_labels(self, versions: Numbers, names: set[str]) -> Mask:
        column = self._execution.property_column(LABELS, len(versions))
        if column is None or (column.type_codes[versions] == NOT_STORED).any():
            items = (item for part in self._split(versions) for item in self._view.items(part.tolist()))
            return np.array([not names.isdisjoint(item.labels) for item in items], np.bool_)
        self._execution.count(len(versions))
        keys = np.where(column.type_codes[versions] == ABSENT, -1, column.numbers[versions])
        _, first, groups = np.unique(keys, return_index=True, return_inverse=True)
        return np.array([not names.isdisjoint(each or ()) for each in column.values(versions[first])], np.bool_)[groups]

    def find_relation_types(self) -> set[str]:
        kinds = self._view.adjacency.column("kind")
        return {self._columns.names[code] for rows in self.scan_relations() for code in np.unique(kinds[rows])}

    def summarize_relations(self) -> dict[tuple[str, str, str], Summary]:
        """Return the relations by a label of their source, their type, and a label of their target."""
        summaries: dict[tuple[str, str, str], Summary] = {}
        groups, columns = self._groups, self._columns
        node_kinds, plain_code = columns.column("kind"), columns.codes.get(PLAIN_KIND, -1)
        for rows in self.scan_relations():
            sources, kinds, targets = (self._view.adjacency.column(name)[rows] for name in ("source", "kind", "target"))
            is_plain = (node_kinds[sources] == plain_code) | (node_kinds[targets] == plain_code)
            parts = (groups.numbers[sources], kinds, groups.numbers[targets], is_plain)
            shapes = list(zip(*(part.tolist() for part in parts), strict=True))
            properties: defaultdict[tuple[int, ...], Properties] = defaultdict(set)
            places = np.flatnonzero(is_plain | self._is_open)
            for place, relation in zip(places.tolist(), self._view.relations(rows[places].tolist()), strict=True):
                properties[shapes[place]] |= _find_types(relation.properties)
            for shape, count in Counter(shapes).items():
                source, code, target, has_plain_end = shape
                kind = self.catalog.relation(columns.names[code], is_plain=has_plain_end)
                patterns = product(groups.labels[source], [columns.names[code]], groups.labels[target])
                self._add(summaries, patterns, count, properties[shape] | _list_declared(kind))
        return summaries

    def _add(self, summaries: dict[K, Summary], keys: Iterable[K], count: int, properties: Properties) -> None:
        for key in keys:
            self._execution.count(1 + len(properties))
            self._execution.hold_rows(key not in summaries)
            summary = summaries.setdefault(key, Summary())
            summary.count += count
            summary.properties |= properties

    @cached_property
    def _groups(self) -> _NodeGroups:
        scope, columns = self._view.scope, self._columns
        versions = scope.list_versions(scope.visible_mask)
        roots, kinds = columns.column("root")[versions], columns.column("kind")[versions]
        numbers = np.zeros(scope.count, np.int64)
        codes, numbers[roots] = np.unique(kinds, return_inverse=True)
        shapes: dict[tuple[str, ...], int] = {(columns.names[code],): number for number, code in enumerate(codes)}
        versions = versions[self._may_have_labels(versions)]
        properties: defaultdict[int, Properties] = defaultdict(set)
        for item in (item for part in self._split(versions) for item in self._view.items(part.tolist())):
            numbers[item.root] = number = shapes.setdefault((item.kind, *item.labels), len(shapes))
            kind = self.catalog.kinds.get(item.kind)
            types = _find_types(item.properties)
            properties[number] |= {each for each in types if each[0] not in kind.properties} if kind else types
        for shape, number in shapes.items():
            properties[number] |= _list_declared(self.catalog.kinds.get(shape[0]))
        labels = [list_labels(shape[0], shape[1:]) or [""] for shape in shapes]
        return _NodeGroups(numbers, labels, properties, np.bincount(numbers[np.unique(roots)]).tolist())

    def scan_relations(self, types: list[str] | None = None, is_end: Mask | None = None) -> Iterator[Numbers]:
        """Yield batches of the current relations of these types, or of all, between visible nodes. `is_end` marks the
        roots of some of these nodes, to which it restricts the relations."""
        scope, adjacency = self._view.scope, self._view.adjacency
        for batch in adjacency.current_batches(scope, types):
            rows = np.arange(batch.start, batch.stop) if isinstance(batch, slice) else batch
            ends = (adjacency.column(end)[rows] for end in ("source", "target"))
            sources, targets = (scope.visible_versions(each) > 0 if is_end is None else is_end[each] for each in ends)
            yield from self._split(rows[sources & targets])

    def _split(self, numbers: Numbers) -> Iterator[Numbers]:
        for start in range(0, len(numbers), _ROWS_PER_READ):
            part = numbers[start : start + _ROWS_PER_READ]
            self._execution.count(len(part))
            yield part


def _find_types(properties: Mapping[str, Value]) -> Properties:
    return {(name, type_of(value)) for name, value in properties.items()}


def _list_declared(kind: Kind | RelationKind | None) -> Properties:
    return {(each.name, each.type) for each in kind.properties.values()} if kind else set()
