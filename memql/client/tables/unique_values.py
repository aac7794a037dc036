"""Check the unique keys of a type for a whole table, and order the rows that take over each other's values.

The server checks a batch against what is stored. It can't know what the other batches will take or free.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence, Set
from typing import Any

from .cells import quote_value
from .fields import OWNER, Field, UniqueKey
from .rows import Rows, to_hashable
from .stored import Node

Predecessors = dict[int, set[int]]
"""For each row that takes a value which the sync frees, the rows that free it; none if a deletion does."""


def list_checked_keys(rows: Rows) -> list[tuple[Field, ...]]:
    """Return the fields of each unique key that the rows could break, with `OWNER` if it holds for each owner."""

    def add_owner(key: UniqueKey) -> tuple[Field, ...]:
        is_per_owner = OWNER in rows.values and rows.type.is_private and not key.is_for_tenant
        return tuple(dict.fromkeys((OWNER, *key.fields))) if is_per_owner else key.fields

    return [fields for fields in map(add_owner, rows.type.unique_keys) if not set(rows.key_fields) <= set(fields)]


def check_unique_values(
    rows: Rows,
    read_final: Callable[[int, Field], Any],
    former_nodes: Mapping[Node, int],
    restored_nodes: Set[Node],
    kept_nodes: Collection[Node],
    deleted_nodes: Collection[Node],
) -> Predecessors:
    """Add a problem for each row that would share a unique value after the sync.

    `read_final` returns a row's value after the sync. `former_nodes` has the row of each node that the table has, and
    `kept_nodes` are the others that stay.
    """
    predecessors: Predecessors = {}
    deleted = set(deleted_nodes)
    for fields in list_checked_keys(rows):
        column = next((field for field in reversed(fields) if field in rows.values), None)
        holders: dict[tuple[Any, ...], Node] = {}
        for node in (*deleted_nodes, *kept_nodes, *sorted(former_nodes, key=restored_nodes.__contains__)):
            value = _to_value([rows.normalize(field, node.values[field]) for field in fields])
            if value is None:
                continue
            if node in restored_nodes and value in holders and holders[value] not in deleted:
                message = f"the deleted node of this row had {_describe(fields, value)}, which another has taken"
                rows.add_problem(former_nodes[node], column, "NOT_UNIQUE", message, "erase the deleted node")
            holders[value] = node

        first_rows: dict[tuple[Any, ...], int] = {}
        for row in range(len(rows.keys)):
            value = _to_value([read_final(row, field) for field in fields])
            if value is None:
                continue

            holder = holders.get(value)
            if (first := first_rows.setdefault(value, row)) != row:
                message = f"{_describe(fields, value)} is also in {rows.locate(first)}"
                rows.add_problem(row, column, "NOT_UNIQUE", message, "only one row can have it")
            elif holder is None:
                continue
            elif holder in deleted:
                predecessors.setdefault(row, set())
            elif holder in former_nodes:
                if former_nodes[holder] != row:
                    predecessors.setdefault(row, set()).add(former_nodes[holder])
            else:
                message = f"{_describe(fields, value)} belongs to a node that the table lacks"
                rows.add_problem(row, column, "NOT_UNIQUE", message, "change or delete that node")
    return predecessors


def _to_value(parts: Sequence[Any]) -> tuple[Any, ...] | None:
    """Return the value of a key; None if it lacks a part."""
    return None if None in parts else tuple(map(to_hashable, parts))


def _describe(fields: Sequence[Field], value: Sequence[Any]) -> str:
    return " with ".join(f"the {field.name} {quote_value(part)}" for field, part in zip(fields, value, strict=True))


def order_updates(predecessors: Predecessors) -> Iterator[list[int]]:
    """Yield the rows so that none comes before its predecessors. The rows of one list exchange values in a circle,
    and must be written at once."""
    waiting = {row: others & predecessors.keys() for row, others in predecessors.items()}
    successors: defaultdict[int, list[int]] = defaultdict(list)
    for row, others in waiting.items():
        for other in others:
            successors[other].append(row)

    ready = [row for row, others in waiting.items() if not others]
    for row in ready:
        yield [row]
        del waiting[row]
        for successor in successors[row]:
            waiting[successor].remove(row)
            if not waiting[successor]:
                ready.append(successor)

    remaining = set(waiting)
    for first in (row for row in waiting if row in remaining):
        remaining.remove(first)
        group = [first]
        for row in group:
            neighbours = remaining.intersection([*waiting[row], *successors[row]])
            remaining -= neighbours
            group += neighbours
        yield sorted(group)
