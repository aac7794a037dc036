"""Create the tables of a graph file, and copy the rows of one file into another.

The rows pass through Arrow in pieces. Python holds its lock while the engine converts a result, so a piece is small
enough for other threads not to notice.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import compress

import numpy as np
import pyarrow as pa

from engine.database.projections.graph import cypher
from engine.database.projections.graph.database import GraphFile
from engine.database.projections.graph.write_buffer import CHARACTERS_PER_ROW, ROWS_PER_NODE

_ROOTS_PER_PIECE = 8_192
"""The nodes of so many roots, or the relations from them, are converted in some twenty milliseconds."""


class CopyInterruptedError(Exception):
    """The caller no longer wants the copy."""


def create_schema(file: GraphFile, columns: Iterable[str]) -> None:
    """Create all tables in a new file. `columns` are those of the properties of nodes."""
    tables = map(cypher.create_relation_table, cypher.TABLES)
    for statement in (cypher.create_node_table(columns), *tables, cypher.CREATE_META, cypher.START_META):
        file.execute(statement)


def copy_graph(
    source: GraphFile, target: GraphFile, columns: Sequence[str], max_rows: int, is_interrupted: Callable[[], bool]
) -> None:
    """Copy all rows to a new, open file, and checkpoint it. Nobody may write to `source` meanwhile. `max_rows` is the
    size of one write, as for a `WriteBuffer`. Raise `CopyInterruptedError` before a piece if `is_interrupted`."""
    create_schema(target, columns)
    ((declarations,),) = source.fetch_rows(cypher.READ_META)
    target.execute(cypher.WRITE_META, {"declarations": declarations})
    end_root = max((root + 1 for (root,) in source.fetch_rows(cypher.LAST_ROOT)), default=0)
    ((node_count, *value_counts),) = source.fetch_rows(cypher.count_values(columns))
    columns = list(compress(columns, value_counts))  # Most are empty, and would still be converted twice.
    read_rows = partial(_read_rows, source, end_root, max_rows, is_interrupted)
    identities = []
    for nodes in read_rows(partial(cypher.read_nodes, columns), ROWS_PER_NODE):
        sorted_nodes = nodes.rename_columns([*cypher.NODE_COLUMNS, *columns]).sort_by("root").combine_chunks()
        identities.append(sorted_nodes.select(["id", "root"]))
        _write_rows(target, cypher.copy_nodes(columns), sorted_nodes)
    if sum(map(len, identities)) != node_count:
        raise LookupError("nodes are missing in the copy of the graph")
    if identities:
        _copy_relations(source, target, pa.concat_tables(identities).combine_chunks(), read_rows)
    target.checkpoint()


def _copy_relations(
    source: GraphFile, target: GraphFile, nodes: pa.Table, read_rows: partial[Iterator[pa.Table]]
) -> None:
    """Copy the relations of all tables. `nodes` has the ids of all roots, in the order of the roots."""
    roots = nodes["root"].to_numpy()
    for table in cypher.TABLES:
        if not source.fetch_rows(cypher.first_relation(table)):
            continue
        for relations in read_rows(partial(cypher.read_relations, table), 1):
            ends = [nodes["id"].take(np.searchsorted(roots, end.to_numpy())) for end in relations.columns[:2]]
            names = ["from", "to", "root", "row", "weight", "kind"][: relations.num_columns]
            rows = pa.table([*ends, *relations.columns[2:]], names=names).combine_chunks()
            _write_rows(target, cypher.copy_relations(table), rows)


def _read_rows(
    file: GraphFile,
    end_root: int,
    max_rows: int,
    is_interrupted: Callable[[], bool],
    statement: Callable[[range], str],
    row_size: int,
) -> Iterator[pa.Table]:
    """Yield the rows of a statement for all roots, in tables for one write each. A row counts as `row_size` rows of a
    write, and more if it is long."""
    pieces: list[pa.Table] = []
    size = 0
    for first in range(0, end_root, _ROOTS_PER_PIECE):
        if is_interrupted():
            raise CopyInterruptedError
        piece = file.fetch_table(statement(range(first, first + _ROOTS_PER_PIECE)))
        if piece.num_rows:
            pieces.append(piece)
            size += max(piece.num_rows * row_size, piece.nbytes // (4 * CHARACTERS_PER_ROW))
        if pieces and (size >= max_rows or first + _ROOTS_PER_PIECE >= end_root):
            yield pa.concat_tables(pieces)
            pieces, size = [], 0


def _write_rows(file: GraphFile, statement: str, rows: pa.Table) -> None:
    file.load_rows(statement, rows)
    file.checkpoint()  # Ladybug keeps what was written in its page cache until then.
