"""Footprints, which say what a query reads, and changes, which say what a record changed.

`is_affected` returns whether a change may alter the rows of a query. It may return true too often, but never false by
mistake. Three rules keep it precise. A new item that a pattern only reaches through relations affects nothing before it
has one, and its relations are changes of their own. A new version affects nothing if the query reads none of the
changed properties. A change that the reader can't see affects nothing.

The order of rows is ignored unless the query asks for one. Where the order decides the result (LIMIT, `collect`, a sum
of floats), every new version counts, since it comes after the older ones.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from memql.catalog.kinds import UNRELATED_TO_MEANING
from memql.ir import Expression
from memql.syntax import ast

# Changes


@dataclass(frozen=True, slots=True)
class RelationEnd:
    """An item at the end of a relation. `owner` is empty if everyone in the tenant can see the item."""

    root: int
    kind: str
    owner: str = ""


@dataclass(frozen=True, slots=True)
class ItemChange:
    """An item was recorded or retired, or has a new version. `changed_properties` is None if its visibility may have
    changed. `labels` are those before and after the change. `neighbours` are the relations that it has or had, each as
    its kind and the root of the other end; None if unknown."""

    item: RelationEnd
    id: str
    labels: frozenset[str] | None = None
    is_new: bool = False
    changed_properties: frozenset[str] | None = None
    neighbours: frozenset[tuple[str, int]] | None = None


@dataclass(frozen=True, slots=True)
class RelationChange:
    """A relation was recorded or retired, or has a new version."""

    kind: str
    source: RelationEnd
    target: RelationEnd
    changed_properties: frozenset[str] | None = None


@dataclass(frozen=True, slots=True)
class Change:
    """What one record changed. `state_values` are names of derived state; `changes_catalog`: the catalog changed;
    `is_unknown`: the change can't be described and may affect anything."""

    items: tuple[ItemChange, ...] = ()
    relations: tuple[RelationChange, ...] = ()
    state_values: frozenset[str] = frozenset()
    changes_catalog: bool = False
    is_unknown: bool = False

    @property
    def kinds(self) -> frozenset[str]:
        """The kinds of the changed items and relations, and the names of changed state values."""
        items, relations = (change.item.kind for change in self.items), (change.kind for change in self.relations)
        return frozenset((*items, *relations, *self.state_values))


# Footprints


@dataclass(frozen=True, slots=True)
class ItemRead:
    """The items that a pattern or a search can match: of these kinds (None: any), with one of these labels, with one of
    these ids. `matches_isolated`: also items without any relation. `linked_to`: only items with a relation of these
    kinds (None: any) to one of these ids."""

    kinds: frozenset[str] | None = None
    labels: frozenset[str] | None = None
    ids: tuple[Expression, ...] | None = None
    matches_isolated: bool = True
    linked_to: tuple[frozenset[str] | None, tuple[Expression, ...]] | None = None
    id_values: frozenset[str] | None = None
    """The values of `ids`, once the parameters are known."""
    linked_id_values: frozenset[str] = frozenset()
    """The values of the ids in `linked_to`, once the parameters are known."""

    def may_include(self, end: RelationEnd, roots: Mapping[str, int]) -> bool:
        """Return whether the end of a relation may be one of these items, as far as its kind and root tell."""
        if self.kinds is not None and end.kind not in self.kinds:
            return False
        return self.id_values is None or end.root in {roots.get(id_) for id_ in self.id_values}

    def matches(self, change: ItemChange, roots: Mapping[str, int]) -> bool:
        """Return whether the changed item may be one of these items."""
        if self.kinds is not None and change.item.kind not in self.kinds:
            return False
        labels = {change.item.kind, *(change.labels or ())}
        if self.labels is not None and change.labels is not None and not self.labels & labels:
            return False
        if self.id_values is not None:
            return change.id in self.id_values
        if self.linked_to is not None and change.neighbours is not None and not change.is_new:
            kinds, ends = self.linked_to[0], {roots.get(id_) for id_ in self.linked_id_values}
            return any(end in ends and (kinds is None or kind in kinds) for kind, end in change.neighbours)
        return self.matches_isolated or not change.is_new


@dataclass(frozen=True, slots=True)
class RelationRead:
    """The relations that a pattern can match: of these kinds (None: any), between these items. `direction` is seen from
    `near`."""

    kinds: frozenset[str] | None
    near: ItemRead
    far: ItemRead
    direction: ast.Direction

    def matches(self, change: RelationChange, roots: Mapping[str, int]) -> bool:
        """Return whether the changed relation may be one of these relations."""
        if self.kinds is not None and change.kind not in self.kinds:
            return False
        ends = change.source, change.target
        matches_forward = (
            self.direction != "in" and self.near.may_include(ends[0], roots) and self.far.may_include(ends[1], roots)
        )
        return matches_forward or (
            self.direction != "out" and self.near.may_include(ends[1], roots) and self.far.may_include(ends[0], roots)
        )


@dataclass(frozen=True, slots=True)
class PropertyRead:
    """The properties (None: all) that a query reads of items or relations of these kinds (None: any)."""

    kinds: frozenset[str] | None
    names: frozenset[str] | None

    def includes(self, kind: str, changed: frozenset[str]) -> bool:
        """Return whether one of the changed properties of that kind is read."""
        return (self.kinds is None or kind in self.kinds) and (self.names is None or bool(self.names & changed))


@dataclass(frozen=True, slots=True)
class Footprint:
    """What a query reads. `signals`: those that its searches use. `follows_clock`: the query reads what is true now, so
    time alone can change the result. `reads_past`: it reads versions that are not current; `reads_as_of`: as of an
    earlier time.

    The last two depend on the reader. `owners`: whose private items are visible (None: everyone's). `roots`: the root
    of each item that is named by its id, if it exists.
    """

    item_reads: tuple[ItemRead, ...] = ()
    relation_reads: tuple[RelationRead, ...] = ()
    item_properties: tuple[PropertyRead, ...] = ()
    relation_properties: tuple[PropertyRead, ...] = ()
    state_values: frozenset[str] = frozenset()
    signals: frozenset[str] = frozenset()
    depends_on_order: bool = False
    follows_clock: bool = True
    reads_everything: bool = False
    reads_past: bool = False
    reads_as_of: bool = False
    owners: frozenset[str] | None = None
    roots: Mapping[str, int] | None = None

    @property
    def reads_unversioned(self) -> bool:
        """Whether the query reads data without versions, so that an earlier result can't be computed again."""
        return bool(self.state_values or self.signals or self.reads_everything or self.reads_as_of)

    @property
    def kinds(self) -> frozenset[str] | None:
        """The kinds of items and relations and the names of state values of which a change must concern one to affect
        the query. None if any change may."""
        kind_sets = [
            *(item_read.kinds for item_read in self.item_reads),
            *(relation_read.kinds for relation_read in self.relation_reads),
        ]
        if self.reads_everything or self.signals or any(kinds is None for kinds in kind_sets):
            return None
        return self.state_values.union(*(kinds for kinds in kind_sets if kinds is not None))

    @property
    def id_values(self) -> frozenset[str]:
        """The ids of the items that the query looks up."""
        return frozenset(id_ for item_read in self.item_reads for id_ in item_read.id_values or ())

    def can_see(self, *ends: RelationEnd) -> bool:
        """Return whether the reader can see all of these items."""
        return self.owners is None or all(not end.owner or end.owner in self.owners for end in ends)


def resolve_footprint(
    footprint: Footprint, evaluate: Callable[[Expression], object], owners: frozenset[str] | None = None
) -> Footprint:
    """Return the footprint of a query with the values of its parameters, for one reader. `evaluate` returns the value
    of a constant expression."""

    def evaluate_ids(ids: tuple[Expression, ...]) -> frozenset[str]:
        values: list[object] = []
        for expression in ids:
            value = evaluate(expression)
            values += value if isinstance(value, list) else [value]
        return frozenset(id_ for id_ in values if isinstance(id_, str))

    def resolve_read(item_read: ItemRead) -> ItemRead:
        if item_read.ids is not None:
            return replace(item_read, id_values=evaluate_ids(item_read.ids))
        if item_read.linked_to is not None:
            return replace(item_read, linked_id_values=evaluate_ids(item_read.linked_to[1]))
        return item_read

    relation_reads = tuple(
        replace(relation_read, near=resolve_read(relation_read.near), far=resolve_read(relation_read.far))
        for relation_read in footprint.relation_reads
    )
    item_reads = tuple(map(resolve_read, footprint.item_reads))
    return replace(footprint, item_reads=item_reads, relation_reads=relation_reads, owners=owners)


def is_affected(footprint: Footprint, change: Change) -> bool:
    """Return whether the change may alter the rows of the query."""
    if change.changes_catalog or change.is_unknown or footprint.reads_everything:
        return True
    if change.state_values & footprint.state_values:
        return True
    if footprint.signals and (change.items or (change.relations and footprint.signals - {"words", "meaning"})):
        # Every item influences the ranking, since word statistics cover the whole tenant, and any relation may lie on a
        # path that decides a distance in the graph.
        return True
    if footprint.signals >= {"words", "meaning"} and any(
        part.kind not in UNRELATED_TO_MEANING and footprint.can_see(part.source, part.target)
        for part in change.relations
    ):
        return True  # The second hop of a question may follow it.
    return any(_is_affected_by_item(footprint, part) for part in change.items) or any(
        _is_affected_by_relation(footprint, part) for part in change.relations
    )


def _is_affected_by_item(footprint: Footprint, change: ItemChange) -> bool:
    roots = footprint.roots or {}
    if not footprint.can_see(change.item) or not any(
        item_read.matches(change, roots) for item_read in footprint.item_reads
    ):
        return False
    if change.changed_properties is None or footprint.depends_on_order:
        return True
    return any(
        property_read.includes(change.item.kind, change.changed_properties)
        for property_read in footprint.item_properties
    )


def _is_affected_by_relation(footprint: Footprint, change: RelationChange) -> bool:
    roots = footprint.roots or {}
    if not footprint.can_see(change.source, change.target):
        return False
    if not any(relation_read.matches(change, roots) for relation_read in footprint.relation_reads):
        return False
    if change.changed_properties is None or footprint.depends_on_order:
        return True
    return any(
        property_read.includes(change.kind, change.changed_properties)
        for property_read in footprint.relation_properties
    )
