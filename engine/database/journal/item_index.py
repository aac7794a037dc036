"""The index over the journal's records: all versions of items and relations by number, ids, external and idempotency
keys. It is written in the same transaction and can be rebuilt from the records."""

import hashlib
import sqlite3
import struct
import zlib
from array import array
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from itertools import pairwise
from operator import attrgetter
from typing import Any

import numpy as np
import orjson
from numpy.typing import NDArray

from engine.database.journal import relation_blocks
from engine.database.journal.index_rows import (
    BAD_ROW_ERRORS,
    ITEM_BODY,
    ITEM_COLUMNS,
    RELATION_COLUMNS,
    WEIGHT_COLUMN,
    check_numbers,
    column_checksums,
    content_checksum,
    content_checksums,
    decode_contents,
    decode_items,
    decode_relations,
    float_bits,
    row_checksum,
    row_checksums,
    unpack_bodies,
)
from engine.database.journal.journal import JournalError
from engine.database.journal.name_index import DOMAIN_NUMBERS, delete_names, find_roots, insert_names
from engine.database.journal.row_insertion import insert_columns
from engine.database.journal.section_references import PACKED_START, pack_section
from engine.model.erased_content import count_reductions, reduce_content
from engine.model.events import (
    DECLARATION_EVENTS,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    RecordCopied,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StateFolded,
    VersionsErased,
)
from engine.model.home_records import create_copy_key
from engine.model.item_names import NameQuery
from engine.model.key_scopes import holder_rank, item_scope, scoped_key
from engine.model.record_format import (
    Record,
    StoredRecord,
    content_json,
    encode_content,
    read_item_frames,
)
from engine.model.state import NEVER, ItemState, RelationState
from memql.catalog.kinds import LASTING
from memql.types.values import properties_to_json

_ITEM = ", ".join(f"i.{name}" for name in ITEM_COLUMNS)
_SELECT_ITEMS = f"SELECT {_ITEM}, i.sum, i.id, {ITEM_BODY} FROM items i"
_RELATION = ", ".join(f"r.{name}" for name in RELATION_COLUMNS)
_RELATION_FIELDS = attrgetter(
    "id", "row", "root", "version", "kind", "source", "target", "weight", "valid_from", "valid_to", "read_version"
)
_SET_CURRENT = "UPDATE ids SET current = ? WHERE id = ?"
_SET_KEY_HOLDER = "INSERT OR REPLACE INTO externals VALUES (?, ?)"
_ADD_KEY = "INSERT INTO keys VALUES (?, ?, ?)"
_HOME_POSITION = "home_position"
"""A state value of no item, under the root 0."""

type FindFirstUses = Callable[[int, Sequence[int]], tuple[int, int]]
"""Given the number of a name and the versions that lose their authors, returns a dense id and a row of the relations
before which nothing else uses that name."""


class ItemIndex:
    """Read and write the index through one connection. Writes are part of the journal's open transaction."""

    def __init__(self, db: sqlite3.Connection, names: dict[int, str] | None = None) -> None:
        self.db = db
        self._codes: dict[str, int] = {}
        self._names: dict[int, str] = {} if names is None else names
        self.find_first_uses: FindFirstUses = lambda code, erased_versions: (1, 1)
        """Lets an erasure skip the rows that don't use a name; by default it reads all."""

    # Names of kinds, owners and authors

    def code_of(self, name: str) -> int:
        """Return the number of a name, assigning one on first use. After a rollback call `clear_name_cache`."""
        if not (code := self._codes.get(name) or self.find_code(name)):
            code = self._codes[name] = self.db.execute("SELECT count(*) FROM codes").fetchone()[0] + 1
            self.db.execute("INSERT INTO codes VALUES (?, ?, ?)", (code, zlib.crc32(name.encode(), code), name))
        return code

    def find_code(self, name: str) -> int:
        """Return the number of a name; 0 if it has none."""
        if not self._codes:
            self._codes = {name: code for code, name in self.read_names().items()}
        return self._codes.get(name, 0)

    def name_of(self, code: int) -> str:
        if (name := self._names.get(code)) is None:
            self._names |= self.read_names([code])
            if (name := self._names.get(code)) is None:
                raise JournalError(f"the index has no name with the number {code}")
        return name

    def read_names(self, codes: Sequence[int] | None = None) -> dict[int, str]:
        """Return the names with these numbers, or all, by number. Each is verified: a damaged name could be that of
        another owner."""
        condition = "" if codes is None else f"WHERE code IN ({', '.join(map(str, codes))})"
        rows = self.db.execute(f"SELECT code, crc, name FROM codes {condition}").fetchall()
        try:
            is_valid = all(zlib.crc32(name.encode(), code) == crc for code, crc, name in rows)
        except BAD_ROW_ERRORS:
            is_valid = False
        if not is_valid:
            raise JournalError("the names in the index are damaged")
        return {code: name for code, _, name in rows if name}

    def clear_name_cache(self) -> None:
        self._codes.clear()
        self._names.clear()

    # Writing

    def apply(self, record: Record, stored_record: StoredRecord) -> None:
        """Add a record to the index. The record was decided on this state of the index, so it always fits."""
        has_declarations = False
        erased_authors: dict[int, int] = {}
        if record.item_events:
            self._insert_items(read_item_frames(record, stored_record), record)
        if record.relation_events:
            self._insert_relations(record)
        others = record.other_events
        self._end_versions("items", [event.dense for event in others if isinstance(event, ItemRetired)], record)
        self._end_versions("relations", [event.row for event in others if isinstance(event, RelationRetired)], record)
        for event in others:
            match event:
                case ItemRetired() | RelationRetired():
                    continue
                case ItemErased():
                    erased_authors |= self._erase_versions(event, self.versions(event.root))
                case VersionsErased() if event.values:
                    self._reduce_versions(event)
                case VersionsErased():
                    erased_authors |= self._erase_versions(event, event.versions)
                case RelationsErased():
                    self._erase_relations(event.roots)
                case StateFolded():
                    self._apply_state(event)
                case RecordCopied():
                    self._store_state(self.code_of(_HOME_POSITION), [(0, float(event.position))])
                    self.db.execute(_ADD_KEY, (create_copy_key(event.position), b"", record.position))
                case _:
                    has_declarations = has_declarations or isinstance(event, DECLARATION_EVENTS)
        for event in record.item_events:
            if event.version > 1 and (key := scoped_key(event)):
                self._reclaim_key(key, event)
        for code in set(erased_authors.values()) - {0}:
            self._erase_name(code, list(erased_authors))
        if has_declarations:
            self.db.execute("INSERT INTO declarations VALUES (?)", (record.position,))
        if record.key:
            self.db.execute(_ADD_KEY, (record.key, record.request, record.position))

    def _insert_items(self, frames: Sequence[bytes | None], record: Record) -> None:
        """Insert all item versions of a record. One statement per table takes a third of the time of one per row."""
        versions = record.item_events
        # The properties of a stream in an old record differ from those in its event: see `decode_record`.
        bodies = [
            None if frame is None else content_json(encode_content(event) if event.kind == "Stream" else frame)
            for event, frame in zip(versions, frames, strict=True)
        ]
        ids = [event.id for event in versions]
        columns = [*self._list_item_columns(record), content_checksums(ids, [body or b"" for body in bodies])]
        packed_bodies = self._pack_bodies(versions, bodies)
        insert_columns(self.db, "items", [*columns, column_checksums(columns), ids, packed_bodies])
        self._insert_ids("items", "dense", columns[0])

        new_items = [event for event in versions if event.version == 1]
        external_keys = [(_key_digest(*key), event.root) for event in new_items if (key := scoped_key(event))]
        if external_keys:
            self.db.executemany(_SET_KEY_HOLDER, external_keys)
        insert_names(self.db, versions, self.code_of)
        if later := [event for event in versions if event.version > 1]:
            self._end_versions("items", [event.previous for event in later], record)
            self.db.executemany(_SET_CURRENT, [(event.dense, event.id) for event in later])

    def _pack_bodies(self, versions: Sequence[ItemRecorded], bodies: list[bytes | None]) -> list[bytes | None]:
        """Return the contents of a record's items, of which the events of sections refer to their memories."""
        packed = bodies.copy()
        for index, (event, memory) in enumerate(pairwise(versions)):
            if event.kind == "Event" and memory.kind == "Memory" and memory.dense == event.dense + 1:
                body = bodies[index]
                packed[index] = body and pack_section(body, bodies[index + 1] or b"")
        return packed

    def _unpack_row(self, dense: int) -> None:
        """Let a row do without the next one, whose content is about to be erased. Its checksum stays."""
        row = self.db.execute(f"SELECT {ITEM_BODY} FROM items i WHERE dense = ?", (dense,)).fetchone()
        if row and isinstance(row[0], bytes) and row[0].startswith(PACKED_START):
            self.db.execute("UPDATE items SET body = ? WHERE dense = ?", (*unpack_bodies(row), dense))

    def _insert_ids(self, table: str, number: str, numbers: Sequence[int]) -> None:
        """Add the ids of the first versions among the rows that were just inserted, between which are no others."""
        selection = f"SELECT id, root, {number} FROM {table} WHERE {number} BETWEEN ? AND ? AND version = 1"
        self.db.execute(f"INSERT OR FAIL INTO ids {selection}", (min(numbers), max(numbers)))

    def _reclaim_key(self, key: tuple[str, str], event: ItemRecorded) -> None:
        """Let a key that another item took over lead to this one again, if it lasts longer than the other."""
        row = self.db.execute("SELECT root FROM externals WHERE key = ?", (_key_digest(*key),)).fetchone()
        if row is not None and row[0] != event.root:
            self._choose_key_holder(key, (row[0], event.root))

    def _choose_key_holder(self, key: tuple[str, str], roots: Iterable[int]) -> None:
        """Let a key lead to the one of these items that lasts longest, of those that were created with it."""
        holders = [root for root, first_version in self.items(roots).items() if scoped_key(first_version) == key]
        if holder := max(self.items(map(self.newest_version, holders)).values(), key=holder_rank, default=None):
            self.db.execute(_SET_KEY_HOLDER, (_key_digest(*key), holder.root))

    def _release_key(self, key: tuple[str, str], item: ItemState) -> None:
        """Remove the key of an item that is erased, after its names. An earlier item with that key gets it back."""
        deletion = self.db.execute("DELETE FROM externals WHERE key = ? AND root = ?", (_key_digest(*key), item.root))
        if deletion.rowcount and item.kind != "Event":
            query = NameQuery(key[1], (item.kind,), frozenset([item.owner]))
            self._choose_key_holder(key, set(find_roots(self.db, query, self.find_code)) - {item.root})

    def _list_item_columns(self, record: Record) -> list[list[int]]:
        """Return `ITEM_COLUMNS` of the record's items, without the checksum."""
        versions = record.item_events
        names = [(event.kind, event.owner, author_of(event)) for event in versions]
        codes = {
            (kind, owner, author): (self.code_of(kind), self.code_of(owner), self.code_of(author) if author else 0)
            for kind, owner, author in dict.fromkeys(names)
        }
        kinds, owners, authors = map(list, zip(*map(codes.__getitem__, names), strict=True))
        return [
            [event.dense for event in versions],
            [event.root for event in versions],
            [event.version for event in versions],
            kinds,
            owners,
            [DOMAIN_NUMBERS[event.domain] for event in versions],
            [event.stream for event in versions],
            authors,
            [record.position] * len(versions),
            [NEVER] * len(versions),
            [event.valid_from for event in versions],
            [event.valid_to for event in versions],
            [record.recorded_at] * len(versions),
            [NEVER] * len(versions),
        ]

    def _insert_relations(self, record: Record) -> None:
        """Insert all relation versions of a record."""
        others: list[Event] = []
        start = 0
        for run in record.relation_runs:
            others += record.events[start : run.start]
            start = run.start + relation_blocks.insert_blocks(self.db, run, record, self.code_of)
        others += record.events[start:]

        if versions := [event for event in others if type(event) is RelationRecorded]:
            self._insert_relation_rows(versions, record.position, record.recorded_at)
        if later := [event for event in versions if event.version > 1]:
            self._end_versions("relations", [event.previous for event in later], record)
            self.db.executemany(_SET_CURRENT, [(event.row, event.id) for event in later])

    def _unpack_blocks(self, rows: Iterable[int]) -> None:
        """Let these relations have rows of their own, which can be changed."""
        for block in list(relation_blocks.read_blocks(self.db, rows)):
            states = [block.create_state(row, self.name_of) for row in block.rows]
            self._insert_relation_rows(states, block.born, block.recorded_at)
            relation_blocks.delete_block(self.db, block)

    def _insert_relation_rows(
        self, versions: Sequence[RelationRecorded | RelationState], position: int, time: int
    ) -> None:
        fields = zip(*map(_RELATION_FIELDS, versions), strict=True)
        ids, rows, roots, numbers, kinds, sources, targets, weights, valid_from, valid_to, read_versions = fields
        bodies = [
            orjson.dumps(properties_to_json(event.properties)) if event.properties else b"{}" for event in versions
        ]
        codes = {kind: self.code_of(kind) for kind in dict.fromkeys(kinds)}
        born, recorded_at, never = ([value] * len(ids) for value in (position, time, NEVER))

        before = (rows, roots, numbers, [codes[kind] for kind in kinds], sources, targets)
        after = (born, never, valid_from, valid_to, recorded_at, never, read_versions, content_checksums(ids, bodies))
        # SQLite stores -0.0 as 0.0, and so does the addition.
        weight_bits = array("q", array("d", [weight + 0.0 for weight in weights]).tobytes())
        checksums = column_checksums([*before, weight_bits, *after])
        insert_columns(self.db, "relations", [*before, weights, *after, checksums, ids, bodies])
        self._insert_ids("relations", "row", rows)

    def _end_versions(self, table: str, numbers: Sequence[int], record: Record) -> None:
        """End versions: they were the current ones until the position before this record. One that ended earlier was
        retired, and stays so until this record."""
        if not numbers:
            return
        if table == "relations":
            self._unpack_blocks(numbers)
        columns = ITEM_COLUMNS if table == "items" else RELATION_COLUMNS
        condition = f"{columns[0]} IN (SELECT value FROM json_each(?)) AND died = ?"
        query = f"SELECT {', '.join(columns)}, sum FROM {table} WHERE {condition}"
        rows = self.db.execute(query, (orjson.dumps(numbers).decode(), NEVER)).fetchall()
        check_numbers(rows, columns)  # A new checksum would hide the damage.
        ended = [list(row[:-1]) for row in rows]
        for row in ended:
            row[columns.index("died")], row[columns.index("retired_at")] = record.position, record.recorded_at
            if table == "relations":
                row[WEIGHT_COLUMN] = float_bits(row[WEIGHT_COLUMN])
        self.db.executemany(
            f"UPDATE {table} SET died = ?, retired_at = ?, sum = ? WHERE {columns[0]} = ?",
            [
                (record.position, record.recorded_at, checksum, row[0])
                for row, checksum in zip(rows, row_checksums(ended), strict=True)
            ],
        )

    def _update_numbers(self, table: str, key: str, number: int, **changes: int) -> None:
        columns = ITEM_COLUMNS if table == "items" else RELATION_COLUMNS
        row = self.db.execute(f"SELECT {', '.join(columns)}, sum FROM {table} WHERE {key} = ?", (number,)).fetchone()
        check_numbers([row], columns)  # A new checksum would hide the damage.
        numbers = dict(zip(columns, row[:-1], strict=True)) | changes
        bits = [float_bits(value) if name == "weight" else value for name, value in numbers.items()]
        setting = ", ".join(f"{name} = ?" for name in changes)
        self.db.execute(
            f"UPDATE {table} SET {setting}, sum = ? WHERE {key} = ?", (*changes.values(), row_checksum(bits), number)
        )

    def _erase_versions(self, event: ItemErased | VersionsErased, versions: Sequence[int]) -> dict[int, int]:
        """Remove the content of these versions. Return the code of the author of each."""
        states = self.items(self.versions(event.root))
        remaining = (state for dense, state in states.items() if dense not in versions)
        delete_names(self.db, states.values(), remaining, self.code_of)
        if event.root in versions and (key := scoped_key(states[event.root])):
            self._release_key(key, states[event.root])
        crc, authors = content_checksum(event.id, None), {}
        for dense in versions:
            (authors[dense],) = self.db.execute("SELECT author FROM items WHERE dense = ?", (dense,)).fetchone()
            self._update_numbers("items", "dense", dense, crc=crc, author=0)
            self._unpack_row(dense - 1)
            self.db.execute("UPDATE items SET body = NULL WHERE dense = ?", (dense,))
        return authors

    def _reduce_versions(self, event: VersionsErased) -> None:
        """Remove single values from versions. These are never their keys or authors."""
        before = self.read_versions(event.root)
        for dense in event.versions:
            (body,) = unpack_bodies(
                self.db.execute(f"SELECT {ITEM_BODY} FROM items i WHERE dense = ?", (dense,)).fetchone()
            )
            if body is not None:
                rest = content_json(reduce_content(body, event.values))
                self._update_numbers("items", "dense", dense, crc=content_checksum(event.id, rest))
                self.db.execute("UPDATE items SET body = ? WHERE dense = ?", (rest, dense))

        delete_names(self.db, before, self.read_versions(event.root), self.code_of)
        self._apply_state(count_reductions(event))

    def _erase_relations(self, roots: Sequence[int]) -> None:
        """Remove the content of all versions of these relations. An empty body marks those that no read returns any
        more; the others show provenance."""
        self._unpack_blocks(roots)
        query = "SELECT row, kind, id FROM relations WHERE row = :root OR (root = :root AND version > 1)"
        for root in roots:
            for row, kind, id_ in self.db.execute(query, {"root": root}).fetchall():
                body = b"{}" if self.name_of(kind) in LASTING else b""
                self._update_numbers("relations", "row", row, crc=content_checksum(id_, body))
                self.db.execute("UPDATE relations SET body = ? WHERE row = ?", (body, row))

    def _erase_name(self, code: int, erased_versions: Sequence[int]) -> None:
        """Erase an author's name when no item uses it any more, since it is content. Its number is not reused."""
        query = """
            SELECT 1 FROM items WHERE dense >= :dense AND :code IN (author, owner, kind)
            UNION ALL SELECT 1 FROM relations WHERE row >= :row AND kind = :code
            UNION ALL SELECT 1 FROM state WHERE name = :code LIMIT 1"""
        dense, row = self.find_first_uses(code, erased_versions)
        is_used = self.db.execute(query, {"code": code, "dense": dense, "row": row}).fetchone()
        if not is_used and not any(code in block.kinds for block in relation_blocks.scan_blocks(self.db, row)):
            self._codes.pop(self.read_names([code]).get(code, ""), None)
            self._names.pop(code, None)
            self.db.execute("UPDATE codes SET name = '', crc = ? WHERE code = ?", (zlib.crc32(b"", code), code))

    def _apply_state(self, event: StateFolded) -> None:
        query = "SELECT value FROM state WHERE root = ? AND name = ?"
        for name, pairs in event.set.items():
            self._store_state(self.code_of(name), pairs)
        for name, pairs in event.add.items():
            code = self.code_of(name)
            previous = [(root, self.db.execute(query, (root, code)).fetchone(), value) for root, value in pairs]
            self._store_state(code, [(root, (row[0] if row else 0.0) + value) for root, row, value in previous])

    def _store_state(self, code: int, pairs: Iterable[tuple[int, float]]) -> None:
        rows = [(root, code, value, _state_checksum(root, code, value)) for root, value in pairs]
        self.db.executemany("INSERT OR REPLACE INTO state VALUES (?, ?, ?, ?)", rows)

    # Reading

    def item(self, id_: str) -> ItemState | None:
        """Return the newest version of the item with that id, or None."""
        row = self.db.execute(f"{_SELECT_ITEMS} JOIN ids ON i.dense = ids.current WHERE ids.id = ?", (id_,)).fetchone()
        if row is None or id_.startswith("rel_"):
            return None
        (item,) = decode_items([row], self.name_of)
        if item.id != id_ or (item.retired and self.newest_version(item.root) != item.dense):
            raise JournalError(f"the index refers to an old version of item {item.root}, or to the wrong item")
        return item

    def item_roots(self, ids: Iterable[str]) -> dict[str, int]:
        """Return the roots of the items with these ids. They have no checksum: compare the ids of these items."""
        ids_json = orjson.dumps([id_ for id_ in ids if not id_.startswith("rel_")]).decode()
        rows = self.db.execute("SELECT id, root FROM ids WHERE id IN (SELECT value FROM json_each(?))", (ids_json,))
        return dict(rows.fetchall())

    def item_ids(self, roots: Iterable[int]) -> dict[int, str]:
        """Return the ids of these items, each verified. Their content is not decoded."""
        roots_json = orjson.dumps(list(map(int, roots))).decode()
        query = f"SELECT dense, id, crc, {ITEM_BODY} FROM items i WHERE dense IN (SELECT value FROM json_each(?))"
        rows = self.db.execute(query, (roots_json,)).fetchall()
        ids: dict[int, str] = {}
        for (root, id_, crc, _), body in zip(rows, unpack_bodies(row[-1] for row in rows), strict=True):
            try:
                is_valid = content_checksum(id_, body) == crc
            except BAD_ROW_ERRORS:
                is_valid = False
            if not is_valid:
                raise JournalError(f"the index row of version {root} is damaged")
            ids[root] = id_
        return ids

    def items(self, dense_ids: Iterable[int]) -> dict[int, ItemState]:
        """Return versions by their dense ids, each verified against its checksums."""
        ids_json = orjson.dumps(list(map(int, dense_ids))).decode()
        rows = self.db.execute(
            f"{_SELECT_ITEMS} WHERE i.dense IN (SELECT value FROM json_each(?))", (ids_json,)
        ).fetchall()
        return {state.dense: state for state in decode_items(rows, self.name_of)}

    def items_with_numbers(self, numbers: NDArray[np.int64]) -> dict[int, ItemState]:
        """Return versions by their dense ids, each verified. `numbers` has the rows that are expected for them, ordered
        by dense id; see `Columns.expected_rows`. Versions whose row differs are left out.

        Only ids and contents are read, so this takes half as long as `items`.
        """
        ids_json = orjson.dumps(numbers[:, 0].tolist()).decode()
        query = f"""SELECT sum, id, {ITEM_BODY} FROM items i WHERE dense IN (SELECT value FROM json_each(?))
            ORDER BY dense"""
        return decode_contents(self.db.execute(query, (ids_json,)).fetchall(), numbers, self.name_of)

    def newest_version(self, root: int) -> int:
        """Return the dense id of the item's newest version."""
        row = self.db.execute("SELECT max(dense) FROM items WHERE root = ? AND version > 1", (root,)).fetchone()
        return row[0] or root

    def versions(self, root: int) -> list[int]:
        rows = self.db.execute("SELECT dense FROM items WHERE root = ? AND version > 1 ORDER BY dense", (root,))
        return [root, *(dense for (dense,) in rows)]

    def read_versions(self, root: int) -> list[ItemState]:
        """Return all versions of an item, oldest first."""
        return [state for _, state in sorted(self.items(self.versions(root)).items())]

    def find_numbers(self, ids: Collection[str]) -> dict[str, tuple[int, int]]:
        """Return the root and the newest version of each item or relation that exists. They have no checksum."""
        numbers = self._select_numbers(ids)
        if others := [id_ for id_ in ids if id_ not in numbers and id_.startswith("rel_")]:
            rows = relation_blocks.find_block_rows(self.db, others)
            numbers |= {id_: (row, row) for id_, row in rows.items()}
            if len(rows) < len(others):  # The writer may have unpacked a block between the two reads.
                numbers |= self._select_numbers(others)
        return numbers

    def _select_numbers(self, ids: Iterable[str]) -> dict[str, tuple[int, int]]:
        query = "SELECT id, root, current FROM ids WHERE id IN (SELECT value FROM json_each(?))"
        rows = self.db.execute(query, (orjson.dumps(list(ids)).decode(),))
        return {id_: (root, current) for id_, root, current in rows}

    def last_numbers(self) -> tuple[int, int]:
        """Return the last dense id, and the last row of the relations; 0 if there is none."""
        block_row = relation_blocks.find_last_block_row(self.db)
        query = "SELECT (SELECT max(dense) FROM items), (SELECT max(row) FROM relations)"
        dense, row = self.db.execute(query).fetchone()
        return dense or 0, max(row or 0, block_row)

    def relation(self, id_: str) -> RelationState | None:
        """Return the newest version of the relation with that id, or None."""
        if not id_.startswith("rel_"):
            return None
        query = f"""SELECT {_RELATION}, r.sum, r.id, r.body FROM ids JOIN relations r ON r.row = ids.current
            WHERE ids.id = ?"""
        row = self.db.execute(query, (id_,)).fetchone()
        if row is None and (state := relation_blocks.find_block_relation(self.db, id_, self.name_of)):
            return state
        # The writer may have unpacked a block between the two reads.
        if (row := row or self.db.execute(query, (id_,)).fetchone()) is None:
            return None

        (relation,) = decode_relations([row], self.name_of)
        if relation.id != id_ or (relation.retired and self._has_newer_version(relation)):
            raise JournalError(f"the index refers to an old version of relation {relation.root}, or to the wrong one")
        return relation

    def _has_newer_version(self, relation: RelationState) -> bool:
        """Return whether the relation has a later version."""
        sql = "SELECT max(row) FROM relations WHERE root = ? AND version > 1"
        return bool((self.db.execute(sql, (relation.root,)).fetchone()[0] or 0) > relation.row)

    def relations(self, rows: Iterable[int]) -> dict[int, RelationState]:
        """Return versions in the order of their rows, each verified."""
        wanted = set(map(int, rows))
        states = self._select_relations(wanted)
        if len(states) == len(wanted):
            return states

        for block in relation_blocks.read_blocks(self.db, wanted.difference(states)):
            states |= {row: block.create_state(row, self.name_of) for row in wanted.intersection(block.rows)}
        if len(states) < len(wanted):  # The writer may have unpacked a block between the two reads.
            states |= self._select_relations(wanted.difference(states))
        return {row: states[row] for row in sorted(states)}

    def _select_relations(self, rows: Iterable[int]) -> dict[int, RelationState]:
        rows_json = orjson.dumps(list(rows)).decode()
        index_rows = self.db.execute(
            f"SELECT {_RELATION}, r.sum, r.id, r.body FROM relations r WHERE r.row IN (SELECT value FROM json_each(?))",
            (rows_json,),
        ).fetchall()
        return {state.row: state for state in decode_relations(index_rows, self.name_of)}

    def relation_properties(self, rows: list[int]) -> list[dict[str, Any]]:
        """Return the properties of these relations as JSON values, verified. The rows are distinct and ascend."""
        properties: dict[int, dict[str, Any]] = {}
        for block in relation_blocks.read_blocks(self.db, rows):
            properties.update(zip(block.rows, block.properties or [{} for _ in block.rows], strict=True))
        if others := [row for row in rows if row not in properties]:
            properties.update(zip(others, self._select_properties(others), strict=True))
        return [properties[row] for row in rows]

    def _select_properties(self, rows: list[int]) -> list[dict[str, Any]]:
        query = "SELECT row, crc, id, body FROM relations WHERE row IN (SELECT value FROM json_each(?)) ORDER BY row"
        index_rows = self.db.execute(query, (orjson.dumps(rows).decode(),)).fetchall()
        with suppress(*BAD_ROW_ERRORS):
            numbers, checksums, ids, bodies = zip(*index_rows, strict=True)
            if list(numbers) == rows and list(checksums) == content_checksums(ids, bodies):
                return list(orjson.loads(b"[%b]" % b",".join([body or b"{}" for body in bodies])))
        raise JournalError("rows of relations are missing, or do not match their checksums")

    def root_by_key(self, scope: str, key: str) -> int:
        """Return the root of the item with that external key in `scope`, or 0. If several have had it, that is the
        only one that can be true now or later."""
        row = self.db.execute("SELECT root FROM externals WHERE key = ?", (_key_digest(scope, key),)).fetchone()
        if row is None:
            return 0
        item = self.items(row).get(row[0])
        if item is None or scoped_key(item) != (scope, key):
            raise JournalError(f"the index maps an external key to the wrong item, {row[0]}")
        return item.root

    def memory_root(self, event: ItemState) -> int:
        """Return the root of the memory that quotes an event, or 0."""
        return self.root_by_key(item_scope("Memory", event.owner), event.id)

    def items_named(self, query: NameQuery) -> list[ItemState]:
        """Return the newest versions of the items that have or had a name."""
        dense_ids = map(self.newest_version, find_roots(self.db, query, self.find_code))
        return list(self.items(dense_ids).values())

    def find_request(self, key: bytes) -> tuple[bytes, int] | None:
        """Return the digest of the request with that idempotency key, and its record's position; or None."""
        row: tuple[bytes, int] | None = self.db.execute(
            "SELECT request, position FROM keys WHERE key = ?", (key,)
        ).fetchone()
        return row

    def list_copy_positions(self) -> list[int]:
        """Return the positions of a partition's copies. Theirs are the only keys without a request."""
        return [position for (position,) in self.db.execute("SELECT position FROM keys WHERE request = x''")]

    def find_version(self, id_: str, version: int) -> int:
        """Return the dense id of a version of an item, or the row of that of a relation; 0 if there is none."""
        root = self.find_numbers([id_]).get(id_)
        table, number = ("relations", "row") if id_.startswith("rel_") else ("items", "dense")
        query = f"SELECT {number} FROM {table} WHERE root = ? AND version > 1 AND version = ?"
        row = self.db.execute(query, (root[0], version)).fetchone() if root and version > 1 else root
        return int(row[0]) if row else 0

    def home_position(self) -> int:
        """Return the position of the last record of the home that this partition has copied."""
        query = "SELECT value FROM state WHERE root = 0 AND name = (SELECT code FROM codes WHERE name = ?)"
        row = self.db.execute(query, (_HOME_POSITION,)).fetchone()
        return int(row[0]) if row else 0

    def position_of_copy(self, home_position: int) -> int:
        """Return where this partition has a record of the home. One from before a split has kept its position."""
        found = self.find_request(create_copy_key(home_position))
        return found[1] if found else home_position

    def state_values(self) -> dict[str, dict[int, float]]:
        """Return the derived state values: name → root → value."""
        values: dict[str, dict[int, float]] = {}
        for root, code, value, crc in self.db.execute("SELECT root, name, value, crc FROM state WHERE root > 0"):
            try:
                is_valid = _state_checksum(root, code, value) == crc
            except BAD_ROW_ERRORS:
                is_valid = False
            if not is_valid:
                raise JournalError(f"the state values of item {root} are damaged")
            values.setdefault(self.name_of(code), {})[root] = value
        return values

    def declaration_positions(self, after: int = 0) -> list[int]:
        """Return the positions of the records that change the catalog."""
        rows = self.db.execute("SELECT position FROM declarations WHERE position > ? ORDER BY position", (after,))
        return [position for (position,) in rows]


def _state_checksum(root: int, code: int, value: float) -> int:
    return zlib.crc32(struct.pack("<qqd", root, code, value))


def author_of(event: ItemRecorded | ItemState) -> str | None:
    """Return the author of an event or a memory; None for other kinds."""
    author = event.properties.get("author") if event.kind in ("Event", "Memory") else None
    return author if isinstance(author, str) else None


def _key_digest(scope: str, key: str) -> bytes:
    """Return the digest by which the index finds an external key. The key itself is content: SQLite overwrites deleted
    rows, but not the copies that it leaves in other pages when it splits one."""
    return hashlib.sha256(f"{scope}\0{key}".encode()).digest()[:16]
