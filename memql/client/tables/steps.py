"""The writes of a sync, and their division into batches."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from .stored import Node

_BATCH_ROWS = 1_000


@dataclass(slots=True, eq=False)
class Change:
    """One row of a statement. `row` is the number of the table's row that causes it, or else `key` names what it
    deletes. A node among the `parameters` stands for its ID. `is_tied`: it must be written with the change before."""

    journal: str
    parameters: dict[str, Any]
    row: int | None
    key: Any = None
    is_tied: bool = False
    new_node: Node | None = None

    @property
    def nodes(self) -> list[Node]:
        return [value for value in self.parameters.values() if type(value) is Node]

    def to_row(self) -> dict[str, Any]:
        return {name: value.id if type(value) is Node else value for name, value in self.parameters.items()}


@dataclass(frozen=True, slots=True)
class Step:
    """A statement with its changes, or None with deleted nodes to restore.

    The server previews each batch on the present data. `early_codes` are the refusals that this may wrongly give,
    since an earlier batch has yet to free a value. The client has checked those rules for the whole table.
    """

    statement: str | None
    changes: Sequence[Change]
    early_codes: tuple[str, ...] = ()

    def list_batches(self) -> Iterator[list[Change]]:
        """Yield the changes in batches, of which each belongs to one journal."""
        groups: defaultdict[str, list[list[Change]]] = defaultdict(list)
        for change in self.changes:
            if change.is_tied:
                groups[change.journal][-1].append(change)
            else:
                groups[change.journal].append([change])

        for journal_groups in groups.values():
            batch: list[Change] = []
            for group in journal_groups:
                if batch and len(batch) + len(group) > _BATCH_ROWS:
                    yield batch
                    batch = []
                batch += group
            yield batch


def halve(batch: Sequence[Change]) -> list[Sequence[Change]]:
    """Return two parts of a batch; none if it can't be divided."""
    borders = [number for number, change in enumerate(batch) if number and not change.is_tied]
    if not borders:
        return []
    middle = borders[len(borders) // 2]
    return [batch[:middle], batch[middle:]]
