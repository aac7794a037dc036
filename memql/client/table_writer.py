"""Asynchronous requests of a table's sync: read the stored nodes, and write the difference in batches."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from . import operations
from .connection import AsyncConnection
from .core.errors import ClientError, LimitExceededError
from .core.runtime import StatementError
from .queries import AsyncQueries
from .tables.difference import Difference, StoredRows
from .tables.progress import ProgressCallback
from .tables.results import TableChange
from .tables.rows import Rows
from .tables.statements import Statements, read_nodes

_BATCH_ROWS = 1_000
_BATCH_CHARACTERS = 2_000_000
_KEYS_PER_READ = 50_000
_BATCH_LIMITS = ("curated_rows", "curated_steps", "write_bytes", "query_steps")
_MAX_ID_DIGITS = 19

_Step = tuple[str | None, Sequence[Any]]
"""A statement with its rows, or None with the IDs of nodes to restore."""


class AsyncTableWriter:
    """One sync of checked rows. `owner` has the nodes of private types."""

    def __init__(self, connection: AsyncConnection, rows: Rows, owner: str, on_progress: ProgressCallback) -> None:
        self._connection = connection.in_partition(
            "home" if rows.type.is_shared or rows.type.team_owner else f"user:{owner}"
        )
        self._queries = AsyncQueries(self._connection)
        self._rows = rows
        self._statements = Statements(rows.type, rows.key)
        self._owner = owner
        self._on_progress = on_progress
        self._written_count = 0

    async def run(self, *, delete: bool, force: bool, preview: bool) -> TableChange:
        difference = await self._compare(deletes=delete)
        if not force:
            difference.check_deletions()
        restored = await self._find_deleted(list(difference.new_rows))
        change = difference.summarize(restored)
        new_nodes = [self._rows.create_properties(difference.new_rows[key]) for key in change.created]
        if preview:
            return change

        # Deletions come first, since they free unique values.
        steps: list[_Step] = [(self._statements.delete(), difference.deletions)]
        try:
            if restored:
                await self._write([*steps, (None, list(restored.values()))])
                steps = []
                # These nodes have come back with their former values and relations.
                difference = await self._compare(deletes=False)

            steps += [(self._statements.unlink(relation), rows) for relation, rows in difference.unlinks.items()]
            steps += [(self._statements.update(), difference.updates), (self._statements.create(), new_nodes)]
            steps += [(self._statements.link(relation), rows) for relation, rows in difference.links.items()]
            await self._write(steps)
        except ClientError as error:
            if self._written_count:
                error.add_note(f"{self._written_count:,} changes were written before; another sync writes the rest")
            raise
        return change

    async def _compare(self, *, deletes: bool) -> Difference:
        rows = self._rows
        difference = Difference(rows, await self._read(read_nodes(rows.type, rows.properties)), deletes=deletes)
        for field, relation in rows.relations.items():
            keys = [relation.key, rows.key] if relation.target is rows.type else [relation.key]
            targets = await self._read(read_nodes(relation.target, keys))
            links = await self._read(self._statements.read_links(relation))
            difference.compare_relations(field, relation, links, targets)
        rows.raise_problems()
        return difference

    async def _find_deleted(self, keys: list[Any]) -> dict[Any, str]:
        """Return the IDs of the nodes that had these keys when they were deleted; of several, the latest."""
        forms = list(keys)
        if self._rows.key.scalar == "ID":
            numbers = (int(key) for key in keys if key.isdecimal() and len(key) <= _MAX_ID_DIGITS)
            forms += [number for number in numbers if number < 2**63]

        last_keys: dict[str, Any] = {}
        for start in range(0, len(forms), _KEYS_PER_READ):
            nodes = await self._read(self._statements.find_former_nodes(), keys=forms[start : start + _KEYS_PER_READ])
            ids = [id_ for (id_,) in nodes]
            for id_, key, has_ended in await self._read(self._statements.read_versions(), ids=ids) if ids else ():
                last_keys.pop(id_, None)
                if has_ended and not isinstance(key, list):
                    last_keys[id_] = self._rows.normalize(self._rows.key, key)

        new_keys = set(keys)
        return {key: id_ for id_, key in last_keys.items() if key in new_keys}

    async def _read(self, statement: str, **parameters: object) -> StoredRows:
        table = await self._queries.query_all(statement, self._add_owner(statement, parameters))
        return [list(row.values()) for row in table]

    def _add_owner(self, statement: str, parameters: dict[str, object]) -> dict[str, object]:
        return {**parameters, "owner": self._owner} if "$owner" in statement else parameters

    async def _write(self, steps: Sequence[_Step]) -> None:
        total = self._written_count + sum(len(rows) for _, rows in steps)
        for statement, rows in steps:
            for start in range(0, len(rows), _BATCH_ROWS):
                await self._write_batch(statement, rows[start : start + _BATCH_ROWS])
                self._on_progress(self._written_count, total)

    async def _write_batch(self, statement: str | None, rows: Sequence[Any]) -> None:
        """Write rows at once, or in halves if they exceed a limit."""
        if len(rows) == 1 or len(repr(rows)) <= _BATCH_CHARACTERS:
            try:
                await self._send(statement, rows)
                return
            except (StatementError, LimitExceededError) as error:
                is_too_large = isinstance(error, LimitExceededError) or any(
                    name in str(error) for name in _BATCH_LIMITS
                )
                if len(rows) == 1 or not is_too_large:
                    raise

        middle = len(rows) // 2
        await self._write_batch(statement, rows[:middle])
        await self._write_batch(statement, rows[middle:])

    async def _send(self, statement: str | None, rows: Sequence[Any]) -> None:
        if statement is None:
            await self._connection.execute(operations.UNDO, {"input": {"itemIds": rows}})
        else:
            await self._queries.execute(statement, self._add_owner(statement, {"rows": rows}))
        self._written_count += len(rows)
