"""Summarize the nodes and relations of a read view by their labels and types.

Only what may have undeclared names is read. The rest, such as a million memories, is counted in the columns, and has
the properties that its kind declares. Of a large graph, only a sample of each shape is read: its labels, counts and
names of properties are still exact, but a rare type of a value can be missing.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import product

import numpy as np

from engine.database.projections.columns.properties import ABSENT, LABELS, NOT_STORED
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.execution import QueryExecution
from engine.database.read.draft_view import DraftView
from engine.database.read.read_view import ReadView
from engine.database.read.readable_types import find_readable_types
from memql.catalog.kinds import Kind, RelationKind
from memql.types.plain_nodes import PLAIN_KIND, list_labels
from memql.types.values import Value, type_of

type Properties = set[tuple[str, str]]
"""Pairs of a name and a type. A name may have several types."""
MAX_UNSAMPLED_ROWS = 100_000
"""Nodes, and relations, up to which all are read. That takes a second or two for each."""
_SAMPLE_ROWS = 100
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
        self._has_sampled = False

    def announce_sample(self) -> None:
        """Add a notice to the result if the summaries so far have their types from a sample."""
        if self._has_sampled:
            self._execution.add_notice("the graph is large, so the types of its properties are those of a sample")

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
        roots: Numbers = np.sort(columns.column("root")[versions])
        return roots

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
        return {self._columns.names[code] for rows in self._scan_batches() for code in np.unique(kinds[rows])}

    def summarize_relations(self) -> dict[tuple[str, str, str], Summary]:
        """Return the relations by a label of their source, their type, and a label of their target."""
        summaries: dict[tuple[str, str, str], Summary] = {}
        batches = list(self._scan_batches())
        is_sampled = self._choose_sampling(sum(map(len, batches)))
        for rows in batches:
            for pattern, summary in self._summarize_batch(rows, is_sampled=is_sampled):
                source, code, target, has_plain_end = pattern
                name = self._columns.names[code]
                declared = _list_declared(self.catalog.relation(name, is_plain=bool(has_plain_end)))
                keys = product(self._groups.labels[source], [name], self._groups.labels[target])
                self._add(summaries, keys, summary.count, summary.properties | declared)
        return summaries

    def _summarize_batch(self, rows: Numbers, *, is_sampled: bool) -> Iterator[tuple[list[int], Summary]]:
        """Yield the relations by the group of their source, the code of their type, the group of their target, and
        whether an end is a plain node."""
        sources, kinds, targets = (self._view.adjacency.column(name)[rows] for name in ("source", "kind", "target"))
        node_kinds = self._columns.column("kind")
        plain_code = self._columns.codes.get(PLAIN_KIND, -1)
        is_plain = (node_kinds[sources] == plain_code) | (node_kinds[targets] == plain_code)

        parts = [self._groups.numbers[sources], kinds, self._groups.numbers[targets], is_plain]
        firsts, patterns = _group_rows(parts)
        summaries = [Summary(count) for count in np.bincount(patterns).tolist()]

        is_read = is_plain | self._is_open
        if is_sampled:
            shapes = self._view.plain_names.find_shapes("relations", rows)
            is_read &= (shapes == 0) | _select_sample(_group_rows([patterns, shapes])[1])
        for places in self._split(np.flatnonzero(is_read)):
            relations = self._view.relations(rows[places].tolist())
            for pattern, relation in zip(patterns[places].tolist(), relations, strict=True):
                summaries[pattern].properties |= _find_types(relation.properties)

        for first, summary in zip(firsts, summaries, strict=True):
            yield [int(part[first]) for part in parts], summary

    def _choose_sampling(self, row_count: int) -> bool:
        """Return whether only a sample of so many rows is read, and note that for `announce_sample`."""
        # The shapes are those of the stored rows, from which a draft and a redacted view can differ.
        has_stored_rows = not isinstance(self._view, DraftView) and self._view.redact is None
        is_sampled = has_stored_rows and row_count > MAX_UNSAMPLED_ROWS
        self._has_sampled |= is_sampled
        return is_sampled

    def _add[K](self, summaries: dict[K, Summary], keys: Iterable[K], count: int, properties: Properties) -> None:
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
        groups: dict[tuple[str, ...], int] = {(columns.names[code],): number for number, code in enumerate(codes)}

        versions = versions[self._may_have_labels(versions)]
        shapes = np.zeros(len(versions), np.int64)
        is_read = np.ones(len(versions), np.bool_)
        if self._choose_sampling(len(versions)):
            self._execution.count_array(len(versions))
            shapes = self._view.plain_names.find_shapes("nodes", versions)
            is_read = (shapes == 0) | _select_sample(shapes)

        read_groups = []
        properties: defaultdict[int, Properties] = defaultdict(set)
        for item in (item for part in self._split(versions[is_read]) for item in self._view.items(part.tolist())):
            number = groups.setdefault((item.kind, *item.labels), len(groups))
            read_groups.append(number)
            kind = self.catalog.kinds.get(item.kind)
            types = _find_types(item.properties)
            properties[number] |= {each for each in types if each[0] not in kind.properties} if kind else types

        # A node that wasn't read has the labels of the others of its shape.
        group_by_shape = np.zeros(shapes.max(initial=0) + 1, np.int64)
        group_by_shape[shapes[is_read]] = read_groups
        version_groups = group_by_shape[shapes]
        version_groups[is_read] = read_groups
        numbers[columns.column("root")[versions]] = version_groups

        for group, number in groups.items():
            properties[number] |= _list_declared(self.catalog.kinds.get(group[0]))
        labels = [list_labels(group[0], group[1:]) or [""] for group in groups]
        return _NodeGroups(numbers, labels, properties, np.bincount(numbers[np.unique(roots)]).tolist())

    def scan_relations(self, types: list[str] | None = None, is_end: Mask | None = None) -> Iterator[Numbers]:
        """Yield batches of the current relations of these types, or of all, between visible nodes. `is_end` marks the
        roots of some of these nodes, to which it restricts the relations. Each relation counts as a step."""
        for rows in self._scan_batches(types, is_end):
            yield from self._split(rows)

    def _scan_batches(self, types: list[str] | None = None, is_end: Mask | None = None) -> Iterator[Numbers]:
        scope, adjacency = self._view.scope, self._view.adjacency
        for batch in adjacency.current_batches(scope, types):
            rows = np.arange(batch.start, batch.stop) if isinstance(batch, slice) else batch
            ends = (adjacency.column(end)[rows] for end in ("source", "target"))
            sources, targets = (scope.visible_versions(each) > 0 if is_end is None else is_end[each] for each in ends)
            rows = rows[sources & targets]
            self._execution.count_array(len(rows))
            yield rows

    def _split(self, numbers: Numbers) -> Iterator[Numbers]:
        for start in range(0, len(numbers), _ROWS_PER_READ):
            part = numbers[start : start + _ROWS_PER_READ]
            self._execution.count(len(part))
            yield part


def _group_rows(columns: Sequence[Numbers | Mask]) -> tuple[Numbers, Numbers]:
    """Return the first row of each combination of values, and the number of each row's combination."""
    sizes = [int(column.max(initial=0)) + 1 for column in columns]
    keys = np.ravel_multi_index([column.astype(np.int64) for column in columns], sizes)
    _, firsts, groups = np.unique(keys, return_index=True, return_inverse=True)
    return firsts, groups


def _select_sample(groups: Numbers) -> Mask:
    """Mark up to `_SAMPLE_ROWS` rows of each group, at even distances from its first to its last."""
    order = np.argsort(groups, kind="stable")
    _, starts, counts = np.unique(groups[order], return_index=True, return_counts=True)
    is_selected = np.zeros(len(groups), np.bool_)
    for start, count in zip(starts.tolist(), counts.tolist(), strict=True):
        places = np.linspace(start, start + count - 1, min(count, _SAMPLE_ROWS)).round().astype(np.int64)
        is_selected[order[places]] = True
    return is_selected


def _find_types(properties: Mapping[str, Value]) -> Properties:
    return {(name, type_of(value)) for name, value in properties.items()}


def _list_declared(kind: Kind | RelationKind | None) -> Properties:
    return {(each.name, each.type) for each in kind.properties.values()} if kind else set()
