"""Compare the rows of a table with stored nodes or relations: which are new, which differ, and which are missing."""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

from .fields import Field
from .results import TableChange, refuse
from .rows import Rows, quote_key
from .steps import Step
from .stored import Link, Node


class Difference[Stored: (Node, Link)](ABC):
    """What must be written. `stored` has each node or relation with its key. Problems are added to `rows`."""

    def __init__(self, rows: Rows, stored: Iterable[tuple[Any, Stored]], *, deletes: bool) -> None:
        self.rows = rows
        self.deletes = deletes
        by_key = self._index(stored)
        self._stored_count = len(by_key)

        self.matches: list[Stored | None] = [by_key.pop(key, None) for key in rows.keys]
        """The node or relation of each row."""
        self.new_rows = [row for row, match in enumerate(self.matches) if match is None]
        self.missing: dict[Any, Stored] = {} if deletes else by_key
        self.deleted: dict[Any, Stored] = by_key if deletes else {}
        self.restored: dict[int, Stored] = {}
        """The deleted nodes that new rows bring back, by row."""
        self.updates = self._compare_properties()
        self.changed_rows = set(self.updates)

    @abstractmethod
    def list_steps(self) -> list[Step]:
        """Return the writes in their order."""

    def list_trial_steps(self) -> list[Step]:
        """Return further steps that the server must accept in a preview, but that aren't written."""
        return []

    def check_deletions(self) -> None:
        """Raise `TableError` if most would go, as they would by an export that is empty or was cut off."""
        if 2 * len(self.deleted) > self._stored_count:
            what = "relations" if self.rows.names.link else "nodes"
            message = f"the table lacks {len(self.deleted):,} of the {self._stored_count:,} {what}"
            raise refuse("MOST_ROWS_MISSING", message, "", "check that it is complete; `force` deletes them anyway")

    def summarize(self) -> TableChange:
        keys = self.rows.keys
        updated_rows = sorted(self.changed_rows.difference(self.new_rows))
        return TableChange(
            created=tuple(keys[row] for row in self.new_rows if row not in self.restored),
            updated=tuple(keys[row] for row in updated_rows),
            restored=tuple(keys[row] for row in self.new_rows if row in self.restored),
            deleted=tuple(self.deleted),
            missing=tuple(self.missing),
            unchanged_count=len(keys) - len(self.new_rows) - len(updated_rows),
            notices=self.rows.notices,
        )

    def describe_new(self, row: int, key: Sequence[Field]) -> dict[str, Any]:
        """Return the parameters with which a statement merges a new row by this key, and sets its other values."""
        values = self.rows.create_properties(row)
        parameters: dict[str, Any] = {"values": values}
        for number, field in enumerate(key):
            parameters[f"key{number}"] = self.rows.values[field][row]
            values.pop(field.property, None)
        return parameters

    def _index(self, stored: Iterable[tuple[Any, Stored]]) -> dict[Any, Stored]:
        by_key: dict[Any, Stored] = {}
        for key, entry in stored:
            if is_complete(key) and by_key.setdefault(key, entry) is not entry:
                what = "relations" if self.rows.names.link else "nodes"
                names = ", ".join(field.name for field in self.rows.key_fields)
                message = f"several {what} have the {names} {quote_key(key)}"
                raise refuse("NOT_UNIQUE", message, "", "delete all but one, or add a field to the key")
        return by_key

    def _compare_properties(self) -> dict[int, dict[str, Any]]:
        rows = self.rows
        changes: defaultdict[int, dict[str, Any]] = defaultdict(dict)
        for field in rows.properties:
            for row, (value, match) in enumerate(zip(rows.values[field], self.matches, strict=True)):
                if match is None:
                    continue
                stored = match.values[field]
                is_equal = stored == value or rows.normalize(field, stored) == value
                if not is_equal or (field.scalar == "JSON" and _differ_in_booleans(stored, value)):
                    changes[row][field.property] = value
        return dict(sorted(changes.items()))


def is_complete(key: Any) -> bool:
    return None not in key if isinstance(key, tuple) else key is not None


def _differ_in_booleans(stored: Any, value: Any) -> bool:
    """Return whether one of two equal values has a Boolean where the other has 0 or 1, which Python doesn't tell."""
    if isinstance(stored, dict) and isinstance(value, dict):
        return any(_differ_in_booleans(stored[name], value[name]) for name in value)
    if isinstance(stored, list) and isinstance(value, list):
        return any(map(_differ_in_booleans, stored, value, strict=True))
    return isinstance(stored, bool) != isinstance(value, bool)
