"""Columns of all item versions that decide their visibility, in memory as numpy arrays: one row per dense id.

docs/internals/engine.md#versions-and-their-numbers explains `dense`, `root`, `born` and `died`.
"""

import sqlite3
from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence, Set
from copy import copy
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, Literal, Self

import numpy as np
from numpy.typing import NDArray

from engine.database.journal.index_rows import ITEM_COLUMNS, verified_numbers
from engine.database.journal.item_index import ItemIndex, author_of
from engine.database.journal.journal import JournalError
from engine.database.projections.columns.array_file import Arrays, capacity_for
from engine.database.projections.columns.grouped_rows import GroupedRows
from engine.model.erased_content import REDUCTIONS_STATE, count_reductions
from engine.model.events import ItemErased, ItemRecorded, ItemRetired, StateFolded, VersionsErased
from engine.model.local_time import MAX_CLOCK_SKEW
from engine.model.principal import CONSOLIDATION_ID
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.model.state import NEVER, ItemState
from memql.catalog.kinds import RULE_KIND, RUN_KIND
from memql.types.plain_nodes import PLAIN_KIND

Numbers = NDArray[np.int64]
Mask = NDArray[np.bool_]
Rows = Numbers | slice
type StateValues = dict[str, dict[int, float]]
"""Numbers that have no versions, such as recalls, by name and root."""

_COLUMN_TYPES: Mapping[str, type[np.generic]] = {
    "root": np.int64,
    "version": np.int32,
    "kind": np.int32,
    "owner": np.int32,
    "domain": np.int8,
    "stream": np.int64,
    "author": np.int32,
    "born": np.int64,
    "died": np.int64,
    "valid_from": np.int64,
    "valid_to": np.int64,
    "recorded_at": np.int64,
}
_ALWAYS = np.iinfo(np.int64).min
_MIN_COPIED_ROWS = 32
_get_row_fields = attrgetter("version", "kind", "owner", "domain", "stream", "valid_from", "valid_to")
_ROWS_PER_FETCH = 2_000
_MIN_ARRAY_ITEMS = 8
"""Items from which it is faster to take their numbers from the columns in memory."""
_MAX_COMPARED_CODES = 6
ORGANIZATION_CODE = DOMAINS.index("organization")
SHARED_AUDIENCE = -1
"""In place of the owner's code for items of the organization."""


@dataclass(frozen=True, slots=True)
class Table:
    """Columns by name, of which the first `count` rows are in use. The others are zeros."""

    count: int
    arrays: dict[str, NDArray[Any]]


def load_table(
    db: sqlite3.Connection,
    table: str,
    names: Sequence[str],
    types: Mapping[str, type[np.generic]],
    other_rows: int = 0,
) -> Table:
    """Return those columns of a table of the index that have one of `types`, after verifying the checksums of the rows.
    `names` are all its columns of numbers. `other_rows` are stored elsewhere, and left empty."""
    count = db.execute(f"SELECT count(*) FROM {table}").fetchone()[0] + other_rows + 1
    arrays = {name: np.zeros(capacity_for(count), dtype) for name, dtype in types.items()}
    cursor = db.execute(f"SELECT {', '.join(names)}, sum FROM {table} ORDER BY {names[0]}")
    while rows := cursor.fetchmany(_ROWS_PER_FETCH):
        if (numbers := verified_numbers(rows, names)) is None:
            raise JournalError(f"rows of {table} do not match their checksums")
        if numbers[:, 0].max() >= count:
            break
        for name, array in arrays.items():
            values = numbers[:, names.index(name)]
            array[numbers[:, 0]] = values.view(np.float64) if name == "weight" else values

    if np.count_nonzero(arrays["root"]) + other_rows + 1 != count:
        raise JournalError(f"rows of {table} are missing")
    return Table(count, arrays)


def _are_alike(events: Sequence[ItemRecorded]) -> bool:
    """Return whether these are new plain nodes whose rows differ only in their own numbers, as those of a load do."""
    return events[0].kind == PLAIN_KIND and events[0].version == 1 and len(set(map(_get_row_fields, events))) == 1


def isin_codes(column: NDArray[Any], codes: Sequence[int]) -> Mask:
    """Return where the column holds one of these codes. For a few codes this is much faster than `np.isin`."""
    if len(codes) > _MAX_COMPARED_CODES:
        return np.isin(column, codes)
    mask: Mask = column == codes[0] if len(codes) else np.zeros(len(column), np.bool_)
    for code in codes[1:]:
        mask |= column == code
    return mask


def double_capacity(arrays: dict[str, NDArray[Any]]) -> None:
    """Replace each array by one of twice its length. The new half takes no memory until it is written."""
    for name, array in arrays.items():
        larger = np.zeros(2 * len(array), array.dtype)
        larger[: len(array)] = array
        arrays[name] = larger


def copy_rows(arrays: Mapping[str, NDArray[Any]], count: int, new_count: int) -> dict[str, NDArray[Any]]:
    """Return copies of the first `count` rows, followed by zeros up to `new_count`."""
    return {
        name: np.concatenate([each[:count], np.zeros(new_count - count, each.dtype)]) for name, each in arrays.items()
    }


def _load_items(index: ItemIndex, codes: Mapping[str, int]) -> Table:
    """Read the columns of all versions from the index, and compute those that it lacks."""
    table = load_table(index.db, "items", ITEM_COLUMNS, _COLUMN_TYPES)
    columns, roots = table.arrays, table.arrays["root"]
    is_first = roots == np.arange(len(roots))
    newest = columns["newest_version"] = np.where(is_first, roots, 0)  # by root
    previous = columns["previous_version"] = np.zeros_like(roots)
    for dense in np.flatnonzero(~is_first[: table.count]).tolist():
        root = roots[dense]
        previous[dense] = newest[root]
        newest[root] = dense
    columns["erased"] = np.zeros(len(roots), np.bool_)
    columns["erased"][[dense for (dense,) in index.db.execute("SELECT dense FROM items WHERE body IS NULL")]] = True
    valid_from, is_entity = columns["valid_from"], columns["kind"] == codes.get("Entity", -1)
    recorded_at, is_event = columns["recorded_at"], columns["kind"] == codes.get("Event", -1)
    is_ahead = is_event & (recorded_at < valid_from) & (valid_from <= recorded_at + MAX_CLOCK_SKEW)
    columns["exists_from"] = np.select(
        [is_entity & (valid_from <= recorded_at), is_ahead], [np.int64(_ALWAYS), recorded_at], valid_from
    )
    return table


class Columns:
    """The columns of one tenant, as of `position`. Only the committer's thread writes them; row 0 is unused.

    Readers take arrays through a `Scope`, which fixes the number of rows. This is safe because rows are only ever
    added, and a `died` that is set later is greater than every position that was read before.

    `exists_from` is from when reads at an earlier valid time return an item. Entities existed before somebody mentioned
    or imported them, so theirs is unlimited, unless `valid_from` was in the future when it was recorded. An event
    whose time is only a little ahead of the server's clock exists from when it was recorded.
    """

    def __init__(
        self, index: ItemIndex, position: int, checkpoint: Table | None = None, state: StateValues | None = None
    ) -> None:
        self.position = position
        self._index = index
        self.names = index.read_names()
        self.codes = {name: code for code, name in self.names.items()}
        table = checkpoint or _load_items(index, self.codes)
        self.count, self._columns = table.count, table.arrays
        self._erased_versions = np.flatnonzero(self.column("erased"))
        self.erased_dense_ids: set[int] = set(self._erased_versions.tolist())
        self.last_version_table: tuple[Mask | None, Numbers] = None, np.empty(0, np.int64)
        """A shared mask of visible versions, and these by root."""
        self.has_copies = False
        """Whether this is a partition, whose shared items are read-only copies."""
        self.team_owners: frozenset[str] = frozenset()
        """The owners that stand for the teams which ever had items. `Teams` keeps this up to date."""
        self.erasure_count = 0
        """Records since the start that erased content: caches must not hold it any longer."""
        self.last_begin = int(self.column("exists_from").max())
        """No version begins to exist after this time."""
        self.author_codes = set(np.flatnonzero(np.bincount(self.column("author"))).tolist()) - {0}
        """All authors that items ever had. Copy it before iterating: the committer's thread adds to it."""
        self.state = index.state_values() if state is None else state
        self.reduced_versions = self._list_reductions()
        """The versions that have lost single values, ascending, each once for every erasure that has reduced it."""
        columns = self._columns  # A reference to `self` would be a cycle.
        self.by_audience = GroupedRows(
            lambda rows: np.where(columns["domain"][rows] == ORGANIZATION_CODE, SHARED_AUDIENCE, columns["owner"][rows])
        )
        self.by_stream = GroupedRows(lambda rows: columns["stream"][rows])
        self._by_name = {
            "owner": GroupedRows(lambda rows: columns["owner"][rows]),
            "author": GroupedRows(lambda rows: columns["author"][rows]),
        }
        self.owner_erasures: dict[int, int] = {}
        """For the code of an owner, the `erasure_count` after the last erasure of one of their versions."""
        self.last_current_mask: tuple[object, Mask] = None, np.empty(0, np.bool_)
        """What the last `Scope` computed, and for which reads it holds: most reads are of the newest position."""
        self.last_visible_mask: tuple[Mask | None, int, int, Mask] = None, 0, 0, np.empty(0, np.bool_)
        """The last visible mask, after the current mask and the valid times, from and until before, for which it
        holds."""

    def column(self, name: str, count: int = 0) -> NDArray[Any]:
        """Return the column `name`, one value per dense id; with `count`, only so many."""
        return self._columns[name][: count or self.count]

    def list_recorded(self, after: int, last: int) -> Numbers:
        """Return the versions that were recorded after one position, up to and including another."""
        born = self.column("born")
        return np.arange(bisect_right(born, after, 1), bisect_right(born, last, 1))

    def get_name(self, code: int) -> str:
        """Return the name with a code; an empty one for 0."""
        return self.names[code] if code else ""

    def find_codes(self, names: Iterable[str]) -> list[int]:
        """Return the codes of those names that have one."""
        return [self.codes[name] for name in names if name in self.codes]

    def are_of_kinds(self, versions: Numbers, kinds: Iterable[str]) -> Mask:
        return isin_codes(self.column("kind").take(versions), self.find_codes(kinds))

    def are_put_sections(self, versions: Numbers) -> Mask:
        """Return which of these versions are the event or the memory of a section that was put. Only a put records an
        event and its memory together, one after the other."""
        roots = self.column("root")[versions]
        events = roots - self.are_of_kinds(roots, ["Memory"])
        memories = np.minimum(events + 1, self.count - 1)

        born = self.column("born")
        streams = self.column("stream")
        is_pair = (born[events] == born[memories]) & (streams[events] == streams[memories])
        is_section: Mask = is_pair & self.are_of_kinds(events, ["Event"]) & self.are_of_kinds(memories, ["Memory"])
        return is_section

    def are_copies(self, versions: Numbers) -> Mask:
        """Return which of these versions a partition has copied from its home, as `is_shared` says of one item."""
        if not self.has_copies:
            return np.zeros(len(versions), np.bool_)
        is_instruction = self.column("owner")[versions] == self.codes.get(CONSOLIDATION_ID, -1)
        is_instruction &= ~self.are_of_kinds(versions, [RUN_KIND])
        is_copy: Mask = (self.column("domain")[versions] == ORGANIZATION_CODE) | is_instruction
        is_copy |= isin_codes(self.column("owner")[versions], self.find_codes(self.team_owners))
        return is_copy | self.are_of_kinds(versions, [RULE_KIND])

    def remove_copies(self, versions: Numbers) -> Numbers:
        """Return those of the versions that this journal writes. Workers leave the others to the home."""
        return versions[~self.are_copies(versions)] if self.has_copies else versions

    def find_versions(self, role: Literal["owner", "author"], name: str, count: int | None = None) -> Numbers:
        """Return all versions with this owner or author, ascending; with `count`, only those before it."""
        code = self.codes.get(name, -1)
        versions = self._by_name[role].find([code], count or self.count)
        remaining: Numbers = versions[self._columns[role][versions] == code]  # Erased ones have lost their authors.
        return remaining

    def snapshot(self) -> Arrays:
        """Return all columns, with copies of those that later records change."""
        arrays = {name: self.column(name) for name in self._columns}
        return arrays | {name: arrays[name].copy() for name in ("died", "author", "erased", "newest_version")}

    def expected_rows(self, dense_ids: Sequence[int]) -> Numbers:
        """Return the numbers that the index has for these versions if they are current, as `ITEM_COLUMNS`. The last
        column, the checksum of the content, is undefined."""
        numbers = np.full((len(dense_ids), len(ITEM_COLUMNS)), NEVER)
        numbers[:, 0] = dense_ids
        for name in _COLUMN_TYPES:
            numbers[:, ITEM_COLUMNS.index(name)] = self._columns[name][numbers[:, 0]]
        return numbers

    def read_items(self, index: ItemIndex, dense_ids: Sequence[int]) -> dict[int, ItemState]:
        """Read versions from the index. The numbers of current ones are taken from these columns."""
        if len(dense_ids) < _MIN_ARRAY_ITEMS:
            return index.items(dense_ids)
        items = index.items_with_numbers(self.expected_rows(sorted(set(dense_ids))))
        remaining_ids = set(dense_ids) - items.keys()
        return items | index.items(remaining_ids) if remaining_ids else items

    def has_plain_nodes(self, dense_ids: Numbers) -> bool:
        return PLAIN_KIND in self.codes and bool((self._columns["kind"][dense_ids] == self.codes[PLAIN_KIND]).any())

    def copy_with(
        self, count: int, position: int, items: Sequence[ItemState], deleted: Set[int], names: Set[str]
    ) -> Self:
        """Return a copy of the first `count` rows as of `position`, for a `DraftView`. It has these new or changed
        versions, without the deleted ones, and codes for `names`. Its indexes by owner and stream lack the new rows."""
        result = copy(self)
        result.count = max([count, *(item.dense + 1 for item in items)])
        result.position = position
        result.last_current_mask = None, np.empty(0, np.bool_)
        result.codes, result.names = dict(self.codes), dict(self.names)
        used_names = {name for item in items for name in (item.kind, item.owner, author_of(item)) if name}
        for code, name in enumerate((used_names | names) - result.codes.keys(), max(result.names, default=0) + 1):
            result.codes[name], result.names[code] = code, name
        columns = result._columns = copy_rows(self._columns, count, result.count)
        changed_since = np.flatnonzero(columns["newest_version"] >= count)
        columns["newest_version"][changed_since] = self.newest_versions(changed_since, position)
        for item in items:
            # A changed item lacks an owner that its writer may not know, and keeps the stored one.
            owner = result.codes[item.owner] if item.owner else columns["owner"][item.dense]
            row = {name: getattr(item, name) for name in _COLUMN_TYPES if name != "author"} | {
                "kind": result.codes[item.kind], "owner": owner,
                "domain": DOMAINS.index(item.domain), "author": result.codes.get(author_of(item) or "", 0),
            }  # fmt: skip
            if item.dense >= count:
                row["newest_version"] = item.dense
            for name, value in row.items():
                columns[name][item.dense] = value
        columns["died"][list(deleted)] = position
        return result

    def apply(self, record: Record) -> None:
        """Add the versions of a committed record, and apply its retirements, erasures and state changes."""
        if record.item_events:
            self._append_versions(record.item_events, record)
        erasures: list[ItemErased | VersionsErased] = []
        reductions: list[VersionsErased] = []
        for event in record.other_events:
            match event:
                case ItemRetired():
                    self._columns["died"][event.dense] = record.position
                case VersionsErased() if event.values:
                    reductions.append(event)
                case ItemErased() | VersionsErased():
                    erasures.append(event)
                case StateFolded():
                    self._apply_state(event)
        if erasures:
            self._erase_items(erasures)
        if reductions:
            self._reduce_versions(reductions)
        self.erasure_count += record.erases_content
        self.position = record.position

    def _append_versions(self, events: Sequence[ItemRecorded], record: Record) -> None:
        """Append the versions of these events. Their dense ids are consecutive."""
        first, count = events[0].dense, len(events)
        while first + count > len(self._columns["root"]):
            double_capacity(self._columns)
        if count >= _MIN_COPIED_ROWS and _are_alike(events):
            self._set_version(events[0], record)
            for name, column in self._columns.items():
                is_own_number = name in ("root", "newest_version")
                column[first : first + count] = np.arange(first, first + count) if is_own_number else column[first]
        else:
            for event in events:
                self._set_version(event, record)
        self.count = first + count

    def _set_version(self, event: ItemRecorded, record: Record) -> None:
        """Write one row, and make it the newest version of its identity. Setting slices would take a third less for a
        thousand events, and six times as long for one."""
        columns, dense, root, author = self._columns, event.dense, event.root, author_of(event)
        columns["root"][dense] = root
        columns["version"][dense] = event.version
        columns["kind"][dense] = self.code(event.kind)
        columns["owner"][dense] = self.code(event.owner)
        columns["domain"][dense] = DOMAINS.index(event.domain)
        columns["stream"][dense] = event.stream
        if author:
            columns["author"][dense] = author_code = self.code(author)
            self.author_codes.add(author_code)
        columns["born"][dense] = record.position
        columns["died"][dense] = NEVER
        is_older = event.kind == "Entity" and event.valid_from <= record.recorded_at
        is_ahead = event.kind == "Event" and 0 < event.valid_from - record.recorded_at <= MAX_CLOCK_SKEW
        columns["exists_from"][dense] = _ALWAYS if is_older else record.recorded_at if is_ahead else event.valid_from
        columns["valid_from"][dense] = event.valid_from
        self.last_begin = max(self.last_begin, event.valid_from)
        columns["valid_to"][dense] = event.valid_to
        columns["recorded_at"][dense] = record.recorded_at
        # A version that was retired before ended then, not with this record.
        if event.previous and columns["died"][event.previous] == NEVER:
            columns["died"][event.previous] = record.position
        if root != dense:
            columns["previous_version"][dense] = columns["newest_version"][root]
        columns["newest_version"][root] = dense

    def _erase_items(self, events: Sequence[ItemErased | VersionsErased]) -> None:
        """Mark the erased versions, and clear their authors: their names may have been erased with them."""
        roots = [event.root for event in events if isinstance(event, ItemErased)]
        versions = [dense for event in events if isinstance(event, VersionsErased) for dense in event.versions]
        dense_ids = np.union1d(self.versions(np.array(roots, np.int64), NEVER - 1)[1], versions).astype(np.int64)
        self._columns["erased"][dense_ids] = True
        self.erased_dense_ids = self.erased_dense_ids | set(dense_ids.tolist())  # Readers may iterate over the old set.
        self._erased_versions = np.union1d(self._erased_versions, dense_ids)
        authors = np.unique(self._columns["author"][dense_ids]).tolist()
        self._columns["author"][dense_ids] = 0
        self.owner_erasures.update(dict.fromkeys(self._columns["owner"][dense_ids].tolist(), self.erasure_count + 1))
        if erased_codes := (self.names.keys() & authors) - self._index.read_names(authors).keys():
            names, codes = dict(self.names), dict(self.codes)  # Readers may iterate over the old ones.
            for code in erased_codes:
                del codes[names.pop(code)]
            self.names, self.codes = names, codes

    def _reduce_versions(self, events: Sequence[VersionsErased]) -> None:
        for event in events:
            self._apply_state(count_reductions(event))
            self.owner_erasures[int(self._columns["owner"][event.root])] = self.erasure_count + 1
        self.reduced_versions = self._list_reductions()

    def _list_reductions(self) -> Numbers:
        counts = self.state.get(REDUCTIONS_STATE, {})
        return np.array([dense for dense in sorted(counts) for _ in range(int(counts[dense]))], np.int64)

    def is_reduced(self, dense: int) -> bool:
        """Return whether an erasure has removed single values from a version."""
        return dense in self.state.get(REDUCTIONS_STATE, {})

    def count_removals(self, versions: range = range(NEVER)) -> int:
        """Return how often one of these consecutive versions was erased or reduced, without reading their rows."""
        bounds = [versions.start, versions.stop]
        return sum(int(np.ptp(each.searchsorted(bounds))) for each in (self._erased_versions, self.reduced_versions))

    def remove_erased(self, mask: Mask) -> Mask:
        """Return the mask without erased versions: itself if it has none."""
        erased = self._erased_versions
        erased = erased[: np.searchsorted(erased, len(mask))]
        if mask[erased].any():
            mask = mask.copy()
            mask[erased] = False
        return mask

    def newest_versions(self, roots: Numbers, position: int) -> Numbers:
        """Return, for each identity, its newest version recorded at or before `position` (0: none)."""
        newest, born = self._columns["newest_version"], self._columns["born"]
        versions: Numbers = np.where(roots < len(newest), newest.take(roots, mode="clip"), 0)
        while (is_later := born[versions] > position).any():
            versions[is_later] = self._columns["previous_version"][versions[is_later]]
        return versions

    def code(self, name: str) -> int:
        """Return the code of a name. A new name gets the next free code."""
        if (code := self.codes.get(name)) is None:
            code = self._index.code_of(name)
            self.codes[name] = code
            self.names[code] = name
        return code

    def _apply_state(self, event: StateFolded) -> None:
        """Apply the state values that the event sets and adds, such as the recalls of items."""
        for name, pairs in event.set.items():
            self.state.setdefault(name, {}).update(pairs)
        for name, pairs in event.add.items():
            values = self.state.setdefault(name, {})
            for root, value in pairs:
                values[root] = values.get(root, 0.0) + value

    def versions(self, roots: Numbers, position: int) -> tuple[Numbers, Numbers]:
        """Return every version of these identities recorded at or before `position`, as two arrays: the index of the
        identity in `roots`, and the dense id of the version. The versions of one identity are adjacent, oldest
        first."""
        index_parts, version_parts = [np.empty(0, np.int64)], [np.empty(0, np.int64)]
        indexes, current = np.arange(len(roots)), self.newest_versions(roots, position)
        while (active_rows := np.flatnonzero(current)).size:
            indexes, current = indexes[active_rows], current[active_rows]
            index_parts.append(indexes)
            version_parts.append(current)
            current = self._columns["previous_version"][current]
        root_indexes, dense_ids = np.concatenate(index_parts), np.concatenate(version_parts)
        order = np.lexsort((dense_ids, root_indexes))
        return root_indexes[order], dense_ids[order]
