"""The committed items and relations of a tenant by number, whoever may see them: an erasure must consider all
sources."""

from collections.abc import Callable, Iterable
from functools import cached_property

import numpy as np
import orjson

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.key_index import create_key
from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.write.uniqueness import CommittedKeys
from engine.model.events import ItemRecorded
from engine.model.record_format import Record
from engine.model.state import NEVER, ItemState
from memql.catalog.catalog import Catalog
from memql.catalog.prompt_rules import PromptRules

STATEMENT_COMMAND = "Curate"
"""The command of records that hold several writes."""
ACCEPTANCE_COMMAND = "AcceptProposal"
"""The command of records that carry out a proposal, of which they have a version too."""


class StoredItems:
    """The data on which one erasure is planned, without items that are added meanwhile. `read_record` returns the
    record at a position."""

    def __init__(
        self,
        index: ItemIndex,
        adjacency: Adjacency,
        keys: CommittedKeys,
        catalog: Catalog,
        read_record: Callable[[int], Record],
    ) -> None:
        self.index = index
        self.columns = keys.columns
        self.catalog = catalog
        self._keys = keys
        self._adjacency = adjacency
        self._count = keys.columns.count
        self._read_record = read_record
        self._records: dict[int, Record] = {}
        self._is_statement: dict[int, bool] = {}

    @property
    def rules(self) -> PromptRules:
        return self._keys.read_rules(self.catalog.typedefs)

    # Items

    @cached_property
    def erased_mask(self) -> Mask:
        """Which identities were erased before, by root."""
        versions = np.fromiter(self.columns.erased_dense_ids, np.int64)
        roots = self.columns.column("root")[versions]
        mask = np.zeros(self._count, np.bool_)
        mask[roots[self._newest_versions(roots) == versions]] = True
        return mask

    def _newest_versions(self, roots: Numbers) -> Numbers:
        return self.columns.newest_versions(roots, self.columns.position)

    def items(self, roots: Iterable[int]) -> dict[int, ItemState]:
        """Return the newest versions of these identities, by root."""
        versions = self._newest_versions(np.fromiter(roots, np.int64))
        return {state.root: state for state in self.index.items(versions.tolist()).values()}

    def find_by_property(self, name: str, value: str) -> Numbers:
        """Return versions among which are all that have this value in a property, also those that have ended."""
        key_index = self._keys.key_indexes.get_index(None, (name,), self._count, self.index, lambda: None)
        return key_index.find([create_key([value])], self._count)[1]

    def are_of_own_kind(self, roots: Numbers) -> Mask:
        return self.columns.are_of_kinds(roots, self.catalog.list_own_kinds())

    def are_of_kind(self, roots: Numbers, kind: str) -> Mask:
        return isin_codes(self.columns.column("kind")[roots], [self.columns.codes.get(kind, -1)])

    def stream_events(self, streams: Iterable[int]) -> Numbers:
        """Return the roots of all events of these streams, ascending."""
        roots = np.unique(self.columns.column("root")[self.columns.by_stream.find(sorted(set(streams)), self._count)])
        events: Numbers = roots[self.are_of_kind(roots, "Event")]
        return events

    def position_of(self, dense: int) -> int:
        """Return the position at which a version was recorded."""
        return int(self.columns.column("born")[dense])

    # Relations

    def relation_rows(self, roots: Iterable[int], kind: str | None = None) -> Numbers:
        """Return all versions of the relations at these identities, of one kind or of all, without erased ones."""
        rows = self._adjacency.rows_at(np.fromiter(roots, np.int64))
        if kind is not None:
            rows = rows[self.relation_column("kind")[rows] == self.columns.codes.get(kind, -1)]
        ends = np.stack([self.relation_column(name)[rows] for name in ("source", "target")])
        included_rows: Numbers = rows[(ends < self._count).all(axis=0)]
        return included_rows

    def relation_versions(self, roots: Numbers) -> Numbers:
        """Return all versions of the relations with these roots."""
        return self._adjacency.versions(roots)

    def relation_column(self, name: str) -> Numbers:
        column: Numbers = self._adjacency.column(name)
        return column

    def current_relation_rows(self, roots: Iterable[int], kind: str | None = None) -> Numbers:
        rows = self.relation_rows(roots, kind)
        current_rows: Numbers = rows[self.relation_column("died")[rows] == NEVER]
        return current_rows

    def current_relations(self, roots: Iterable[int], kind: str | None = None) -> tuple[Numbers, Numbers]:
        """Return sources and targets of the current relations at these identities, of one kind or of all."""
        rows = self.current_relation_rows(roots, kind)
        return self.relation_column("source")[rows], self.relation_column("target")[rows]

    def relation_positions(self, roots: Numbers) -> tuple[int, ...]:
        """Return the positions of the records that hold content of these relations."""
        rows = self.relation_versions(roots)
        positions = np.unique(np.concatenate([self.relation_column(name)[rows] for name in ("born", "died")]))
        return tuple(positions[positions < NEVER].tolist())

    # Records

    def record(self, position: int) -> Record:
        if position not in self._records:
            self._records[position] = self._read_record(position)
        return self._records[position]

    def accepted_proposals(self, roots: Numbers) -> dict[int, int]:
        """Return the proposals whose acceptance wrote a version of these identities, each with one of these."""
        _, versions = self.columns.versions(roots, self.columns.position)
        positions = np.unique(self.columns.column("born")[versions])
        query = "SELECT position FROM records WHERE position IN (SELECT value FROM json_each(?)) AND instr(header, ?)"
        parameters = (orjson.dumps(positions.tolist()).decode(), f'"command":"{ACCEPTANCE_COMMAND}"'.encode())
        proposals: dict[int, int] = {}
        for (position,) in self.index.db.execute(query, parameters).fetchall():
            events = [event for event in self.record(position).events if isinstance(event, ItemRecorded)]
            origin = next(event.root for event in events if event.root in roots)
            proposals |= {event.root: origin for event in events if event.kind == "Proposal"}
        return proposals

    def positions_of_others(self, positions: Numbers, actor: str) -> list[int]:
        """Return those of the positions whose records others than `actor` wrote."""
        query = (
            "SELECT position FROM records WHERE position IN (SELECT value FROM json_each(?)) AND NOT instr(header, ?)"
        )
        parameters = (orjson.dumps(positions.tolist()).decode(), f'"actor":"{actor}"'.encode())
        return [position for (position,) in self.index.db.execute(query, parameters)]

    def positions_of_actor(self, positions: Numbers, actor: str) -> list[int]:
        """Return those of the positions whose records `actor` wrote."""
        query = "SELECT position FROM records WHERE position IN (SELECT value FROM json_each(?)) AND instr(header, ?)"
        parameters = (orjson.dumps(positions.tolist()).decode(), b'"actor":' + orjson.dumps(actor))
        return [position for (position,) in self.index.db.execute(query, parameters)]

    def statement_record(self, root: int) -> Record | None:
        """Return the record that created an item if it holds several writes, else None."""
        position = self.position_of(root)
        if position not in self._is_statement:
            query = "SELECT instr(header, ?) FROM records WHERE position = ?"
            parameters = (f'"command":"{STATEMENT_COMMAND}"'.encode(), position)
            self._is_statement[position] = bool(self.index.db.execute(query, parameters).fetchone()[0])
        return self.record(position) if self._is_statement[position] else None


def remaining_roots(roots: Numbers, excluded: Mask) -> Numbers:
    """Return the distinct roots that are not excluded, in ascending order."""
    distinct: Numbers = np.unique(roots)
    return distinct[~excluded[distinct]]
