"""The read view: what one principal sees of a tenant at one position. All queries read through it.

A view exists for the time of one request. Everything it returns is as known at its position, whatever has been written
since; only erasures also apply to the past.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.projections.analysis_file import AnalysisFile
from engine.database.projections.columns.adjacency import Adjacency, Direction, RelationSteps
from engine.database.projections.columns.grants import Grants
from engine.database.projections.columns.key_index import KeyIndexes
from engine.database.projections.columns.plain_names import PlainNameCollector
from engine.database.projections.columns.property_cache import PropertyColumns
from engine.database.projections.columns.rights import Rights
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.columns.visibility import Scope, visible_owners
from engine.database.projections.stores import Stores
from engine.database.projections.texts.property_text import PropertyTextIndex
from engine.database.projections.texts.word_query import WordQuery
from engine.database.read.node_names import NodeNames
from engine.database.read.screening_cache import ScreeningCache
from engine.database.read.type_history import TypeHistory
from engine.database.read.version_cache import VersionCache
from engine.embedding.contract import Embedder
from engine.limits import Limits
from engine.model.label_changes import omit_label_changes
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from engine.model.statement_reads import StatementReads
from engine.runtime.cancellation import current_cancellation
from engine.runtime.refusals import RefusedError
from engine.text.annotation import Reader
from memql.catalog.catalog import Catalog
from memql.catalog.prompt_rules import NO_PROMPT_RULES, PromptRules
from memql.errors import Problem, Reason, Refusal, over_limit


class Derivation(NamedTuple):
    """A DERIVED_FROM relation, given by its row number, and the identity to which it leads."""

    row: int
    source: int


@dataclass(frozen=True, slots=True)
class ReadView:
    """A principal's view of a tenant at a position. `scope` masks what the stores return.

    `position_at` returns the last position recorded at or before a time in microseconds. `latest_position` is the last
    position that this request may show, also in clauses with an AS OF of their own. `missing_vector_count` is how
    many items other than sections have no vector of the embedder's model yet, and `count_unembedded` returns how many
    sections in a mask have none.
    """

    scope: Scope
    index: ItemIndex
    adjacency: Adjacency
    rights: Rights
    properties: PropertyColumns
    key_indexes: KeyIndexes
    stores: Stores
    property_text_index: PropertyTextIndex
    plain_names: PlainNameCollector
    catalog: Catalog
    catalog_for: Callable[[Principal], Catalog]
    limits: Limits
    is_overdue: Callable[[], bool]
    position_at: Callable[[int], int]
    latest_position: int
    item_cache: VersionCache[ItemState]
    relation_cache: VersionCache[RelationState]
    screening_cache: ScreeningCache
    node_names: NodeNames
    type_history: TypeHistory
    analysis_file: AnalysisFile
    label_sentences: Callable[[ReadView, ItemState], Sequence[tuple[str, Mapping[str, float]]]]
    """Returns the sentences of an item with their labels. The memory provides it, for a function of MemQL."""
    embedder: Embedder | None = None
    reader: Reader | None = None
    missing_vector_count: int = 0
    now: int = 0
    """When the read began, in microseconds, whatever times it asks for."""
    prompt_rules: PromptRules = NO_PROMPT_RULES
    count_unembedded: Callable[[Mask], int] = lambda _: 0
    select_early_messages: Callable[[ReadView], Numbers] = lambda _: np.empty(0, np.int64)
    """Returns the principal's events that a search may find in place of the memories that they still lack."""
    list_pleaded_events: Callable[[ReadView], Numbers] = lambda _: np.empty(0, np.int64)
    """Returns the events that a forget request may concern which waits behind a long backlog."""
    is_as_of: bool = False
    """Whether the request has named the position, or its time."""
    redact: Callable[[ItemState], ItemState] | None = None
    """In a view for a prompt, what takes the withheld words out of each item: see engine/memory/withholding."""
    redact_relation: Callable[[RelationState], RelationState] | None = None
    redaction_state: int = 0
    """It changes with what `redact` takes out of a version, so that analyses of the rest can be cached."""
    has_unscreened: bool = False
    """Whether such a view lacks items only because they aren't classified yet."""
    reads: StatementReads | None = None
    """In the view of a statement that writes, where its operators note what they read."""

    @property
    def position(self) -> int:
        return self.scope.position

    @property
    def grants(self) -> Grants:
        return self.rights.grants

    @property
    def own_catalog(self) -> Catalog:
        """The catalog with the names of the plain nodes that the principal sees, which may have to be read."""
        return self.catalog_for(self.scope.principal)

    # Items

    def item(self, id_: str) -> ItemState | None:
        """Return the visible version of the item with that id; None if there is none."""
        (dense,) = self.scope.visible_versions(np.array([self.root_of(id_)])).tolist()
        return self.items([dense])[0] if dense else None

    def root_of(self, id_: str) -> int:
        """Return the identity of the item with that id, visible or not; 0 if there is none."""
        return self.roots_of([id_]).get(id_, 0)

    def roots_of(self, ids: Iterable[str]) -> dict[str, int]:
        """Return the identities of the items with these ids, visible or not. Ids without an item are left out."""
        roots = {id_: root for id_, root in self.index.item_roots(ids).items() if root < self.scope.count}
        if [item.id for item in self.items(roots.values())] != list(roots):
            raise JournalError("the index maps an id to the wrong item")
        return roots

    def items(self, dense_ids: Iterable[int]) -> list[ItemState]:
        """Return these versions, in the given order. Visibility is not checked: pass only visible ones."""
        numbers = np.fromiter(dense_ids, np.int64)
        have_ended = self.scope.columns.column("died")[numbers] <= self.position
        items = self.item_cache.read(
            numbers.tolist(), have_ended.tolist(), partial(self.scope.columns.read_items, self.index)
        )
        if self.scope.hides_owners or self.scope.hides_authors:
            pairs = zip(items, self.scope.have_hidden_owners(numbers).tolist(), strict=True)
            items = [replace(item, owner="") if is_hidden else item for item, is_hidden in pairs]
        return list(map(self.redact, items)) if self.redact else items

    def page(
        self, kinds: Sequence[str] = (), *, after: int = 0, limit: int, stream: int = 0, newest_first: bool = False
    ) -> list[ItemState]:
        """Return up to `limit` items recorded after the version `after`, in the order of recording."""
        if limit > self.limits.read_rows:
            raise RefusedError(over_limit("read_rows", self.limits.read_rows, limit, "first"))
        mask = self._mask(kinds)
        if stream:
            mask = self.scope.select(mask, lambda rows: self.scope.columns.column("stream")[rows] == stream)
        dense_ids = np.flatnonzero(mask)
        if newest_first:
            dense_ids = dense_ids[::-1] if not after else dense_ids[dense_ids < after][::-1]
        elif after:
            dense_ids = dense_ids[dense_ids > after]
        return self.items(dense_ids[:limit])

    def count(self, *kinds: str) -> int:
        """Return the number of visible items of these kinds, or of all kinds."""
        return int(self._mask(kinds).sum())

    def history(self, id_: str) -> list[ItemState]:
        """Return all versions of the item that were known at the position, oldest first, including retired ones."""
        accessible, root = self.scope.accessible_mask, self.root_of(id_)
        versions = self.index.versions(root) if root else ()
        return self.items(dense for dense in versions if dense < len(accessible) and accessible[dense])

    def find_last_revision(self, item: ItemState) -> ItemState:
        """Return the newest version of an item that did more than pin or unpin it."""
        return omit_label_changes(self.history(item.id) or [item])[-1] if item.version > 1 else item

    def relation_history(self, root: int) -> list[RelationState]:
        """Return all versions of the relation that were known at the position, oldest first."""
        return self.relations(self.relation_versions([root]))

    def relation_versions(self, roots: Sequence[int]) -> Numbers:
        """Return the rows of these relations that were known at the position, ascending."""
        rows = self.adjacency.versions(roots)
        known_rows: Numbers = rows[self.adjacency.column("born")[rows] <= self.position]
        return known_rows

    def last_known_items(self, roots: Iterable[int]) -> list[ItemState]:
        """Return the last known versions of these identities, even if they are retired. Provenance leads to such
        items."""
        versions = self.scope.last_known_versions(np.fromiter(roots, np.int64))
        return self.items(versions[versions > 0])

    def word_query(self, text: str, further_terms: Mapping[str, float] | None = None) -> WordQuery:
        """Return the query of the text index for the words of a text, with the statistics of the principal's items."""
        return self.stores.texts.query(text, visible_owners(self.scope.principal), self.scope.shared, further_terms)

    def is_granted(self, item: ItemState) -> bool:
        """Return whether the principal sees a visible item only because its owner has shared it."""
        return not self.scope.principal.can_see(item.owner, item.domain)

    # Relations

    def expand(
        self,
        roots: Sequence[int] | Numbers,
        direction: Direction = "out",
        kinds: Sequence[str] | None = None,
        *,
        include_retired_sources: bool = False,
    ) -> RelationSteps:
        """Return the visible relations from these identities, one step away. See `Adjacency.expand` for
        `include_retired_sources`. Raise `RefusedError` if there are more than `limits.expand_relations`."""
        max_relations = self.limits.expand_relations
        try:
            return self.adjacency.expand(
                self.scope, np.asarray(roots, np.int64), direction, kinds,
                max_relations=max_relations, include_retired_sources=include_retired_sources,
            )  # fmt: skip
        except OverflowError as error:
            raise RefusedError(over_limit("expand_relations", max_relations, int(error.args[0]), "")) from None

    def relations(self, rows: Iterable[int]) -> list[RelationState]:
        """Return these versions of relations, in the given order. Visibility is not checked: pass only rows from
        `expand`."""
        numbers = np.fromiter(rows, np.int64)
        have_ended = self.adjacency.column("died")[numbers] <= self.position
        relations = self.relation_cache.read(numbers.tolist(), have_ended.tolist(), self.index.relations)
        return list(map(self.redact_relation, relations)) if self.redact_relation else relations

    def sources(self, roots: Iterable[int]) -> dict[int, list[ItemState]]:
        """Return, for each identity, the events that it was derived from, directly or indirectly, in the order of
        recording."""
        requested_roots = sorted(set(roots))
        derivations = self.derivations(requested_roots)
        parents = {root: [each.source for each in own] for root, own in derivations.items()}
        kinds, event = self.scope.columns.column("kind"), self.scope.columns.codes.get("Event", -1)
        events = {
            state.root: state
            for state in self.last_known_items(root for root in sorted(parents) if kinds[root] == event)
        }
        return {
            root: [events[ancestor] for ancestor in sorted(_ancestors(parents, root)) if ancestor in events]
            for root in requested_roots
        }

    def derivations(self, roots: Iterable[int]) -> dict[int, list[Derivation]]:
        """Return the derivations of these identities, and of all to which they lead, directly or indirectly."""
        kinds, event = self.scope.columns.column("kind"), self.scope.columns.codes.get("Event", -1)
        derivations: dict[int, list[Derivation]] = {}
        frontier = sorted(set(roots))
        while frontier:
            derivations |= {root: [] for root in frontier}
            # Everything is derived from events, and events from nothing.
            steps = self.expand([root for root in frontier if kinds[root] != event], "out", ["DERIVED_FROM"])
            if self.reads:
                taken = self.reads.note_step(["DERIVED_FROM"], "out")
                taken.origins.add_all(np.array(frontier))
                taken.ends.add_all(steps.ends)
            for row, origin, end in zip(steps.rows.tolist(), steps.origins.tolist(), steps.ends.tolist(), strict=True):
                derivations[origin].append(Derivation(row, end))
            frontier = sorted(set(steps.ends.tolist()) - derivations.keys())
        return derivations

    def _mask(self, kinds: Sequence[str]) -> Mask:
        return self.scope.visible_of_kinds(*kinds) if kinds else self.scope.visible_mask

    def abort_refusal(self) -> Refusal:
        """Return why the read ends early: it was cancelled, or it exceeded its time limit."""
        cancellation = current_cancellation()
        if cancellation.is_cancelled:
            return cancellation.refusal
        message = f"the read took longer than `read_ms` allows ({self.limits.read_ms:,} ms)"
        hint = "request less data, or raise `limits.read_ms`"
        return Refusal(Reason.LIMIT, (Problem("TOO_SLOW", message, "", hint),))

    def check_deadline(self) -> None:
        """Raise `RefusedError` if the read is cancelled or overdue."""
        if self.is_overdue():
            raise RefusedError(self.abort_refusal())

    def state_values(self, root: int) -> Mapping[str, float]:
        """Return the current state values of an item, such as recalls. They are not versioned."""
        return {name: values[root] for name, values in self.scope.columns.state.items() if root in values}


def _ancestors(parents: Mapping[int, Sequence[int]], root: int) -> set[int]:
    ancestors, frontier = {root}, [root]
    while frontier:
        new = [end for end in parents.get(frontier.pop(), ()) if end not in ancestors]
        ancestors.update(new)
        frontier += new
    return ancestors
