"""Batches of rows, with one column per bound variable.

Nodes and relations are represented by numbers (dense ids and row numbers), and are read only when an expression needs
their values. Most of the rows that a query processes are never read.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain, islice
from typing import Any, Protocol, Self

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import concatenate_ranges
from engine.database.projections.columns.properties import (
    ABSENT,
    DATE,
    DATETIME,
    FLOAT,
    INTEGER,
    LARGE_INTEGER,
    STRING,
    STRING_LIST,
    PropertyColumn,
)
from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.query.lazy_values import LazyGraph
from memql.ir import Variable
from memql.types.comparison import group_key
from memql.types.graph_values import Datum, Node, Relation

type Indexes = NDArray[np.int64]


FIRST_BATCH_ROWS, MAX_BATCH_ROWS = 512, 16_384
"""Rows of the first batch, and the maximum of later ones: a LIMIT is met early, and a long scan takes few steps."""
_JOINED_ROWS = 65_536
OUTER_ROW_BASE = -(2**31) + 1
"""Variables numbered below this hold, within a subplan, the outer row that each row belongs to."""


class Column(Protocol):
    """The values of one variable, one per row."""

    def __len__(self) -> int: ...

    def take(self, rows: Indexes) -> Column:
        """Return the values of these rows, in their order."""
        ...

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        """Return the values in the form that expressions work on."""
        ...

    def keys(self) -> Sequence[object]:
        """Return a hashable key per row; equal keys mean the same value."""
        ...

    def not_null(self) -> Mask:
        """Return where the values are not null."""
        ...


@dataclass(frozen=True, slots=True)
class _Versions:
    """Versions by number; 0 is null.

    `time` is the index of the query's read time at which they were found. `roots` identifies the items or relations
    where one may occur in several versions.
    """

    numbers: Numbers
    time: int = 0
    roots: Numbers | None = None

    @property
    def identities(self) -> Numbers:
        return self.numbers if self.roots is None else self.roots

    def __len__(self) -> int:
        return len(self.numbers)

    def take(self, rows: Indexes) -> Self:
        return type(self)(self.numbers[rows], self.time, None if self.roots is None else self.roots[rows])

    def keys(self) -> Sequence[object]:
        return [number or None for number in self.identities.tolist()]

    def not_null(self) -> Mask:
        return self.numbers > 0


class Nodes(_Versions):
    """Item versions by dense id."""

    __slots__ = ()

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return graph.nodes(self.numbers, self.time)


class Relations(_Versions):
    """Relation versions by row number."""

    __slots__ = ()

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return graph.relations(self.numbers, self.time)


@dataclass(frozen=True, slots=True)
class _Chains:
    """A list of versions per row, as a tuple of their numbers; None is null. `time` is as for `Nodes`. `roots` maps
    the numbers to identities."""

    chains: list[tuple[int, ...] | None]
    time: int = 0
    roots: Numbers | None = None

    def __len__(self) -> int:
        return len(self.chains)

    def take(self, rows: Indexes) -> Self:
        return type(self)([self.chains[row] for row in rows.tolist()], self.time, self.roots)

    def keys(self) -> Sequence[object]:
        if (roots := self.roots) is None:
            return self.chains
        return [None if chain is None else tuple(roots[list(chain)].tolist()) for chain in self.chains]

    def not_null(self) -> Mask:
        return np.array([chain is not None for chain in self.chains], np.bool_)

    def _read_members(self, read: Callable[[Numbers, int], Sequence[Datum]]) -> Sequence[Datum]:
        numbers = sorted({number for chain in self.chains if chain for number in chain})
        by_number = dict(zip(numbers, read(np.array(numbers, np.int64), self.time), strict=True))
        return [None if chain is None else [by_number[number] for number in chain] for chain in self.chains]


class RelationChains(_Chains):
    """Lists of relation versions by row number."""

    __slots__ = ()

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return self._read_members(graph.relations)


class NodeChains(_Chains):
    """Lists of item versions by dense id."""

    __slots__ = ()

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return self._read_members(graph.nodes)


@dataclass(frozen=True, slots=True)
class Values:
    """Values of any other type."""

    values: list[Datum]
    parsed_fields: dict[str, Numbers] = field(default_factory=dict, compare=False, repr=False)
    """For maps, the fields that were read as integers. A load reads each key twice: to look it up, and to compare."""

    def __len__(self) -> int:
        return len(self.values)

    def take(self, rows: Indexes) -> Values:
        fields = {name: numbers[rows] for name, numbers in self.parsed_fields.items()}
        return Values(list(map(self.values.__getitem__, rows.tolist())), fields)

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return self.values

    def keys(self) -> Sequence[object]:
        return [group_key(value) for value in self.values]

    def not_null(self) -> Mask:
        return np.array([value is not None for value in self.values], np.bool_)


@dataclass(frozen=True, slots=True)
class Floats:
    """Floats. Where `absent` is True the value is null."""

    numbers: NDArray[np.float64]
    absent: Mask

    @classmethod
    def of(cls, numbers: NDArray[np.number[Any]]) -> Self:
        """Return a column without nulls."""
        return cls(np.asarray(numbers, np.float64), np.zeros(len(numbers), np.bool_))

    def __len__(self) -> int:
        return len(self.numbers)

    def take(self, rows: Indexes) -> Floats:
        return Floats(self.numbers[rows], self.absent[rows])

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return self.as_list()

    def as_list(self) -> list[Datum]:
        values = self.numbers.tolist()
        return [None if is_null else value for value, is_null in zip(values, self.absent.tolist(), strict=True)]

    def keys(self) -> Sequence[object]:
        return [group_key(value) for value in self.as_list()]

    def not_null(self) -> Mask:
        return ~self.absent


@dataclass(frozen=True, slots=True)
class Ids:
    """Public ids of items, read only when needed. `roots` identifies the items; 0 is null."""

    numbers: Numbers
    roots: Numbers

    def __len__(self) -> int:
        return len(self.numbers)

    def take(self, rows: Indexes) -> Ids:
        return Ids(self.numbers[rows], self.roots[rows])

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return [None if node is None else node.id for node in graph.nodes(self.numbers)]

    def keys(self) -> Sequence[object]:
        return [root or None for root in self.roots.tolist()]

    def not_null(self) -> Mask:
        return self.numbers > 0


@dataclass(frozen=True, slots=True)
class PropertyValues:
    """Rows of a `PropertyColumn`: one property of item versions, or values that were computed for a batch."""

    property_column: PropertyColumn
    numbers: Numbers

    @classmethod
    def of(cls, column: PropertyColumn) -> Self:
        return cls(column, np.arange(column.next_dense))

    def __len__(self) -> int:
        return len(self.numbers)

    def take(self, rows: Indexes) -> PropertyValues:
        return PropertyValues(self.property_column, self.numbers[rows])

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return self.as_list()

    def as_list(self) -> list[Datum]:
        return self.property_column.values(self.numbers)

    def keys(self) -> Sequence[object]:
        return [group_key(value) for value in self.as_list()]

    def not_null(self) -> Mask:
        mask: Mask = self.property_column.type_codes.take(self.numbers) != ABSENT
        return mask

    def has_incomparable_codes(self) -> bool:
        """Return whether only the values themselves tell their order and equality: strings may spell times, and a
        float may equal a large integer."""
        codes = self.property_column.type_codes.take(self.numbers)
        if (codes == LARGE_INTEGER).any() and (codes == FLOAT).any():
            return True
        return bool(((codes == DATE) | (codes == DATETIME)).any() and (codes == STRING).any())

    def has_lists(self) -> bool:
        return bool((self.property_column.type_codes.take(self.numbers) == STRING_LIST).any())


class LazyValues(ABC):
    """Values that consist of nodes, which are read only if the values themselves are needed. Such a column can stand
    wherever `Values` can."""

    @abstractmethod
    def as_list(self) -> list[Datum]: ...

    def datums(self, graph: LazyGraph) -> Sequence[Datum]:
        return self.as_list()

    def keys(self) -> Sequence[object]:
        return [group_key(value) for value in self.as_list()]


class CollectedNodes:
    """Lists of nodes: the members of list n are `members[starts[n]:starts[n + 1]]`."""

    def __init__(self, graph: LazyGraph, members: Nodes, starts: Indexes) -> None:
        self.members = members
        self.starts = starts
        self._graph = graph
        self._lists: dict[int, list[Datum]] = {}

    def read(self, numbers: list[int]) -> list[Datum]:
        """Return these lists as values. Each stays one object, by which the interpreter finds its index of it."""
        missing = np.fromiter(set(numbers) - self._lists.keys(), np.int64)
        begins = self.starts[missing]
        ends = self.starts[missing + 1]
        nodes = iter(self.members.take(concatenate_ranges(begins, ends)).datums(self._graph))
        for number, size in zip(missing.tolist(), (ends - begins).tolist(), strict=True):
            self._lists[number] = list(islice(nodes, size))
        return [self._lists[number] for number in numbers]

    def contains(self, numbers: Indexes, nodes: Nodes) -> Mask:
        """Return whether each of these lists has its node, in any version."""
        return isin_sorted(self._encode(numbers, nodes), self._sorted_members)

    @cached_property
    def _sorted_members(self) -> Numbers:
        numbers = np.arange(len(self.starts) - 1).repeat(np.diff(self.starts))
        return np.sort(self._encode(numbers, self.members))

    def _encode(self, numbers: Indexes, nodes: Nodes) -> Numbers:
        keys: Numbers = (numbers << 32) | self._graph.view.scope.columns.column("root")[nodes.numbers]
        return keys


@dataclass(frozen=True)
class NodeLists(LazyValues):
    """The result of `collect` for nodes: the number of a list for each row."""

    lists: CollectedNodes
    numbers: Indexes

    def __len__(self) -> int:
        return len(self.numbers)

    @property
    def sizes(self) -> Indexes:
        sizes: Indexes = self.lists.starts[self.numbers + 1] - self.lists.starts[self.numbers]
        return sizes

    def take(self, rows: Indexes) -> NodeLists:
        return NodeLists(self.lists, self.numbers[rows])

    def as_list(self) -> list[Datum]:
        return self.lists.read(self.numbers.tolist())

    def not_null(self) -> Mask:
        return np.ones(len(self), np.bool_)


@dataclass(frozen=True)
class Paths(LazyValues):
    """Paths without nulls. `parts` has the nodes and relations from which `build` makes them."""

    parts: Batch
    lengths: Indexes
    build: Callable[[Batch], list[Datum]]

    def __len__(self) -> int:
        return len(self.lengths)

    def take(self, rows: Indexes) -> Paths:
        return Paths(self.parts.take(rows), self.lengths[rows], self.build)

    def as_list(self) -> list[Datum]:
        return self._values

    @cached_property
    def _values(self) -> list[Datum]:
        return self.build(self.parts)

    def not_null(self) -> Mask:
        return np.ones(len(self), np.bool_)


def is_array(column: Column) -> bool:
    """Return whether a column is copied and compared without an object for each row."""
    return isinstance(column, _Versions | Floats | Ids | PropertyValues)


@dataclass(frozen=True, slots=True)
class Batch:
    size: int
    columns: Mapping[Variable, Column]

    def take(self, rows: Indexes) -> Batch:
        return Batch(len(rows), {variable: column.take(rows) for variable, column in self.columns.items()})

    def filter(self, mask: Mask) -> Batch:
        return self if mask.all() else self.take(np.flatnonzero(mask))

    def select(self, variables: frozenset[Variable]) -> Batch:
        """Keep only these variables, and those that hold the rows of an outer plan."""
        if self.columns.keys() <= variables:
            return self
        columns = {
            variable: column
            for variable, column in self.columns.items()
            if variable in variables or variable.number < OUTER_ROW_BASE
        }
        return Batch(self.size, columns)

    def with_columns(self, columns: Mapping[Variable, Column]) -> Batch:
        return Batch(self.size, {**self.columns, **columns})


UNIT = Batch(1, {})


def join_in_parts(batch: Batch, first_size: int, join: Callable[[Batch], tuple[Batch, int]]) -> Iterator[Batch]:
    """Yield the results of `join` for consecutive parts of a batch. It also returns how many rows it had in memory at
    once, which decides the size of the next part."""
    start = 0
    size = first_size
    while start < batch.size:
        part = batch if first_size >= batch.size else batch.take(np.arange(start, min(start + size, batch.size)))
        result, held_rows = join(part)
        yield result

        start += size
        size = max(1, min(8 * size, size * _JOINED_ROWS // max(held_rows, 1)))


def concat_batches(batches: Sequence[Batch]) -> Batch:
    """Concatenate batches that have the same variables."""
    if len(batches) == 1:
        return batches[0]
    variables = batches[0].columns if batches else {}
    columns = {variable: concat_columns([batch.columns[variable] for batch in batches]) for variable in variables}
    return Batch(sum(batch.size for batch in batches), columns)


def concat_columns(columns: Sequence[Column]) -> Column:
    """Concatenate columns of one variable."""
    if len(columns) == 1:
        return columns[0]
    columns = _match_nulls(columns)
    column_types = {type(column) for column in columns}
    if (lazy_values := _concat_lazy_values(columns)) is not None:
        return lazy_values
    if column_types in ({Nodes}, {Relations}):
        return _concat_items([column for column in columns if isinstance(column, Nodes | Relations)])
    if column_types in ({NodeChains}, {RelationChains}):
        lists = [column for column in columns if isinstance(column, NodeChains | RelationChains)]
        timed = max(lists, key=lambda column: column.time)  # Columns of nulls may lack the read time.
        return type(timed)([chain for column in lists for chain in column.chains], timed.time, timed.roots)
    if column_types == {Floats}:
        floats = [(column.numbers, column.absent) for column in columns if isinstance(column, Floats)]
        return Floats(*map(np.concatenate, zip(*floats, strict=True)))
    if column_types == {Ids}:
        ids = [(column.numbers, column.roots) for column in columns if isinstance(column, Ids)]
        return Ids(*map(np.concatenate, zip(*ids, strict=True)))
    if column_types == {PropertyValues}:
        parts = [(each.property_column, each.numbers) for each in columns if isinstance(each, PropertyValues)]
        if all(property_column is parts[0][0] for property_column, _ in parts):
            return PropertyValues(parts[0][0], np.concatenate([numbers for _, numbers in parts]))
        return PropertyValues.of(PropertyColumn.concat(parts))
    if (arrays := _encode_few_values(columns)) is not None:
        return concat_columns(arrays)
    return Values([value for column in columns for value in _stored_values(column)])


def _match_nulls(columns: Sequence[Column]) -> Sequence[Column]:
    """Give columns that have only nulls the kind of the others. A subplan without rows can't know it."""
    if len({type(column) for column in columns}) < 2:
        return columns
    have_values = [column.not_null().any() for column in columns]
    template = columns[int(np.argmax(have_values))]
    return [
        column if has_values else null_column(template, len(column))
        for column, has_values in zip(columns, have_values, strict=True)
    ]


def _encode_few_values(columns: Sequence[Column]) -> list[Column] | None:
    """Return the columns as arrays if most rows are so already. The values of a small batch come from its items."""
    other_rows = sum(len(column) for column in columns if not isinstance(column, PropertyValues))
    if 2 * other_rows >= sum(map(len, columns)):
        return None
    arrays: list[Column] = []
    for column in columns:
        if isinstance(column, PropertyValues):
            arrays.append(column)
        elif (encoded := PropertyColumn.from_values(_stored_values(column))) is not None:
            arrays.append(PropertyValues.of(encoded))
        else:
            return None
    return arrays


def _concat_lazy_values(columns: Sequence[Column]) -> Column | None:
    """Concatenate lists or paths from one operator without reading them; None for other columns."""
    lists = [column for column in columns if isinstance(column, NodeLists)]
    if len(lists) == len(columns) and len({column.lists for column in lists}) == 1:
        return NodeLists(lists[0].lists, np.concatenate([column.numbers for column in lists]))

    paths = [column for column in columns if isinstance(column, Paths)]
    if len(paths) == len(columns) and len({column.build for column in paths}) == 1:
        parts = concat_batches([column.parts for column in paths])
        return Paths(parts, np.concatenate([column.lengths for column in paths]), paths[0].build)
    return None


def _concat_items(columns: Sequence[Nodes | Relations]) -> Column:
    """Concatenate columns of nodes or relations of one read time. Columns of nulls may have any."""
    column_type = type(columns[0])
    numbers, time = np.concatenate([column.numbers for column in columns]), max(column.time for column in columns)
    if all(column.roots is None for column in columns):
        return column_type(numbers, time)
    return column_type(numbers, time, np.concatenate([column.identities for column in columns]))


def _stored_values(column: Column) -> Sequence[Datum]:
    """Return the values of a column that needs no read. Numbers may be in different kinds of columns from one batch to
    the next."""
    if isinstance(column, Floats | PropertyValues | LazyValues):
        return column.as_list()
    assert isinstance(column, Values), "all columns of a variable have the same kind"
    return column.values


def as_floats(column: Column | None, type_codes: Sequence[int] = (FLOAT,)) -> Floats | None:
    """Return the numbers that stand for the values of a column; None unless each is null or has one of these types."""
    if not isinstance(column, PropertyValues):
        return column if isinstance(column, Floats) and FLOAT in type_codes else None
    codes = column.property_column.type_codes.take(column.numbers)
    if not isin_codes(codes, (ABSENT, *type_codes)).all():
        return None
    return Floats(column.property_column.numbers.take(column.numbers), codes == ABSENT)


def as_integers(column: Column) -> NDArray[np.float64] | None:
    """Return the column as floats that are whole numbers, or None unless every value is an integer."""
    if isinstance(column, PropertyValues) and (column.property_column.type_codes[column.numbers] == INTEGER).all():
        return column.property_column.numbers[column.numbers]
    return None


def count_characters(columns: Iterable[Column]) -> int:
    """Return the total number of characters of texts and members of lists in these columns."""
    values = chain.from_iterable(column.values for column in columns if isinstance(column, Values))
    sized_types = (str, list)
    return sum([len(value) for value in values if isinstance(value, sized_types)])


def null_column(like: Column, size: int) -> Column:
    """Return a column of `size` nulls, of the same kind as `like`."""
    match like:
        case Nodes() | Relations():
            return type(like)(np.zeros(size, np.int64))
        case NodeChains() | RelationChains():
            return type(like)([None] * size, like.time)
        case Ids():
            return Ids(np.zeros(size, np.int64), np.zeros(size, np.int64))
        case Floats():
            return Floats(np.zeros(size), np.ones(size, np.bool_))
        case PropertyValues():
            return PropertyValues(PropertyColumn(""), np.zeros(size, np.int64))
    return Values([None] * size)


def dense_ids_of(column: Column) -> Numbers:
    """Return the dense ids of any column of nodes; 0 where the value is null or not a node."""
    if isinstance(column, Nodes):
        return column.numbers
    return np.array([it.state.dense if isinstance(it, Node) else 0 for it in _stored_values(column)], np.int64)


def relations_per_row(column: Column) -> list[tuple[int, ...]]:
    """Return the relations of each row, from a column of relations or of lists of relations. Null has none."""
    match column:
        case RelationChains(chains=chains):
            return [chain or () for chain in chains]
        case Values(values=values) if any(isinstance(value, list) for value in values):
            return [tuple(relation.state.row for relation in value or ()) for value in values]
    return [(row,) if row else () for row in row_numbers(column).tolist()]


def list_relations(column: Column) -> Numbers:
    """Return two lines of numbers: the row of each relation in a column, and the relation."""
    if isinstance(column, Relations):
        rows = np.flatnonzero(column.numbers)
        return np.stack([rows, column.numbers[rows]])
    chains = relations_per_row(column)
    rows = np.arange(len(chains)).repeat([len(chain) for chain in chains])
    return np.stack([rows, np.array([number for chain in chains for number in chain], np.int64)])


def row_numbers(column: Column) -> Numbers:
    """Return the row numbers of any column of relations; 0 where the value is null or not a relation."""
    if isinstance(column, Relations):
        return column.numbers
    return np.array([it.state.row if isinstance(it, Relation) else 0 for it in _stored_values(column)], np.int64)
