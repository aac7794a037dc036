"""The index of names: which items have a name, with their kind, domain and owner.

It holds digests: names are content, and SQLite may leave copies of deleted rows in other pages.

References are resolved with it. An entity stays listed under the names of its earlier versions, so callers compare the
items themselves.
"""

import hashlib
import sqlite3
from collections.abc import Callable, Iterable, Mapping

import orjson

from engine.model.events import ItemRecorded
from engine.model.item_names import NameQuery, item_names, normalize_name
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from memql.types.values import FOREVER

DOMAIN_NUMBERS: Mapping[str, int] = {domain: number for number, domain in enumerate(DOMAINS)}

_NAMED_KINDS = ("Entity", "Fact")
"""Kinds with names that can change."""
_FIXED_NAMES = frozenset({"external_key", "message_id"})
_Row = tuple[bytes, int, int, int, int]
CodeLookup = Callable[[str], int]
"""Returns the number of the name of a kind or owner; 0 if it has none."""


def insert_names(db: sqlite3.Connection, versions: Iterable[ItemRecorded], code_of: CodeLookup) -> None:
    """Add the names of new versions. Only entities and facts can get new names after their first version."""
    named_versions = (
        event
        for event in versions
        if event.kind in _NAMED_KINDS or (event.version == 1 and event.properties.keys() & _FIXED_NAMES)
    )
    rows = [row for event in named_versions for row in _rows(event, code_of)]
    if rows:
        db.executemany("INSERT OR IGNORE INTO names VALUES (?, ?, ?, ?, ?)", rows)


def delete_names(
    db: sqlite3.Connection, before: Iterable[ItemState], after: Iterable[ItemState], code_of: CodeLookup
) -> None:
    """Delete the names that an item loses by an erasure, given its versions before it and those that remain."""
    old_rows = {row for state in before for row in _rows(state, code_of)}
    remaining_rows = {row for state in after for row in _rows(state, code_of)}
    condition = "name = ? AND domain = ? AND owner = ? AND kind = ? AND root = ?"
    db.executemany(f"DELETE FROM names WHERE {condition}", old_rows - remaining_rows)


def has_names(db: sqlite3.Connection, event: ItemRecorded, code_of: CodeLookup) -> bool:
    """Return whether the index has all names of a version."""
    condition = "name = ? AND domain = ? AND owner = ? AND kind = ? AND root = ?"
    return all(db.execute(f"SELECT 1 FROM names WHERE {condition}", row).fetchone() for row in _rows(event, code_of))


def _rows(item: ItemRecorded | ItemState, code_of: CodeLookup) -> list[_Row]:
    return [
        (_digest_name(name), DOMAIN_NUMBERS[item.domain], code_of(item.owner), code_of(item.kind), item.root)
        for name in item_names(item.kind, item.properties)
    ]


def _digest_name(name: str) -> bytes:
    return hashlib.sha256(normalize_name(name).encode()).digest()[:16]


def find_roots(db: sqlite3.Connection, query: NameQuery, code_of: CodeLookup, last_root: int = FOREVER) -> list[int]:
    """Return the roots, up to `last_root`, of the items that have or had this name. The limit of the query keeps the
    newest of the owners and of the organization: a key that was used again and again names the last of its items."""
    parts: list[tuple[str, tuple[object, ...]]] = [("", ())]
    if query.owners is not None:
        owners = orjson.dumps([code_of(owner) for owner in query.owners]).decode()
        parts = [(" AND domain IN (0, 1, 2) AND owner IN (SELECT value FROM json_each(?))", (owners,))]
    if query.includes_organization:
        parts.append((f" AND domain = {DOMAIN_NUMBERS['organization']}", ()))
    kinds = [code_of(kind) for kind in query.kinds]
    kind_condition = f" AND kind IN ({', '.join('?' * len(kinds))})" if kinds else ""
    # The items of a stream are newer than the stream, so the key skips those of all earlier ones.
    in_stream = " AND root > ? AND (SELECT stream FROM items WHERE dense = names.root) = ?" if query.stream else ""
    streams = (query.stream, query.stream) if query.stream else ()
    name, limit = _digest_name(query.name), -1 if query.limit is None else query.limit
    roots: list[int] = []
    for condition, arguments in parts:
        # Each part uses the primary key, however many items have the name. Those of all owners are too many to sort.
        sql = f"SELECT root FROM names WHERE name = ?{condition}{kind_condition}{in_stream} AND root <= ?"
        values = (name, *arguments, *kinds, *streams, last_root, limit)
        rows = db.execute(f"{sql} LIMIT ?", values).fetchall()
        if condition and len(rows) == limit:
            rows = db.execute(f"{sql} ORDER BY root DESC LIMIT ?", values).fetchall()
        roots += (root for (root,) in rows)
    return list(dict.fromkeys(roots))
