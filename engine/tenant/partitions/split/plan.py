"""Find where the items of a journal would go, and what would cross partitions."""

from array import array
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from engine.database.journal.catalog_loader import has_mark, load_catalog
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.provenance import read_creations
from engine.database.write.decide.placement import find_partition_problems
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState, RelationState
from engine.tenant.partitions.split.places import (
    NOWHERE,
    SHARED,
    place_item,
    place_relation,
    walk_items,
    walk_relations,
)
from memql.catalog.kinds import ANSWERED_FROM, GRANT_KIND
from memql.catalog.partitions import PartitionMap

MAX_EXAMPLES = 3


@dataclass(slots=True)
class Crossing:
    """Connections of one kind that partitions would break. If they `block` the split, they are current and somebody
    made them. The others would be left out."""

    blocks: bool
    count: int = 0
    examples: list[str] = field(default_factory=list)


class SplitPlan:
    """The place of each version and relation of a journal without partitions, by its number, and what crosses."""

    def __init__(self, index: ItemIndex, partitions: PartitionMap, now: int) -> None:
        self.partitions, self._index, self._now = partitions, index, now
        self.item_places, self.row_places = array("h", [NOWHERE]), array("h", [NOWHERE])
        self.owners: set[str] = set()
        self.crossings: dict[str, Crossing] = {}
        self.derived_shared_ids: set[str] = set()
        """The organization's items with a private source. An erasure in its partition won't reach them."""
        self._joined_groups: dict[str, set[str]] = {}
        """For each group that is connected to others, all of these."""
        self._is_current = bytearray(1)
        self.is_marked = has_mark(index)
        self.catalog = catalog = load_catalog(index)
        for problem in find_partition_problems(catalog.types):
            self._note("rules of types, which must be changed", problem.place, (problem.message,), blocks=True)
        for item, stream in walk_items(index):
            self._add_item(item, stream)
            if item.kind == GRANT_KIND and catalog.is_built_in(GRANT_KIND, item.id) and self._lasts(item):
                self._check_grant(item)
        for relation, source, target in walk_relations(index):
            self._add_relation(relation, source, target)

    def _lasts(self, version: ItemState | RelationState) -> bool:
        return not version.retired and version.valid_to > self._now

    def _add_item(self, item: ItemState, stream: ItemState | None) -> None:
        self.item_places.append(place := place_item(self.partitions, item))
        self._is_current.append(False)
        self._is_current[item.root] = self._lasts(item)
        self.owners.update([item.owner] if place >= 0 else ())
        if stream is None or (stream_place := place_item(self.partitions, stream)) == SHARED:
            return
        if place >= 0 and self._lasts(item) and not self.partitions.are_grouped((item.owner, stream.owner)):
            self._note("items in a stream of another group", item.id, (item.owner, stream.owner), blocks=True)
        elif place != stream_place:
            self._note("memberships of ended or shared items in a private stream", item.id, (stream.owner,))

    def _check_grant(self, grant: ItemState) -> None:
        if not isinstance(recipient := grant.properties.get("recipient"), str):
            self._note("grants to the organization, which must be revoked", grant.id, (grant.owner,), blocks=True)
        elif not self.partitions.are_grouped((grant.owner, recipient)):
            self.owners.add(recipient)
            self._note("grants between groups", grant.id, (grant.owner, recipient), blocks=True)

    def _add_relation(self, relation: RelationState, source: ItemState, target: ItemState) -> None:
        places, owners = (self.item_places[source.root], self.item_places[target.root]), (source.owner, target.owner)
        self.row_places.append(place := place_relation(*places))
        if relation.kind == "DERIVED_FROM" and places[0] == SHARED and places[1] >= 0 and not source.erased:
            self.derived_shared_ids.add(source.id)
        if min(places) < 0 or self.partitions.are_grouped(owners):
            return
        is_current = self._lasts(relation) and self._is_current[source.root] and self._is_current[target.root]
        if is_current and not self._is_derived(relation):
            self._note("relations between groups", relation.id, owners, blocks=True)
        elif place == NOWHERE:
            name = "relations that the server derived" if is_current else "ended versions of relations"
            self._note(f"{name} between partitions", relation.id, owners)

    def _is_derived(self, relation: RelationState) -> bool:
        """Return whether nobody chose a relation. An answer's sources are recorded with it, and can't be removed."""
        actor = read_creations(self._index.db, [relation])[relation.row].actor
        return relation.kind == ANSWERED_FROM or actor == CONSOLIDATION_ID

    def _note(self, name: str, id_: str, owners: Sequence[str], *, blocks: bool = False) -> None:
        crossing = self.crossings.setdefault(name, Crossing(blocks))
        crossing.count += 1
        crossing.examples += [f"{id_} ({', '.join(owners)})"][: MAX_EXAMPLES - len(crossing.examples)]
        if len(owners) > 1:
            groups = (self._joined_groups.setdefault(it, {it}) for it in map(self.partitions.group_of, owners))
            smaller, larger = sorted(groups, key=len)
            if smaller is not larger:
                larger |= smaller
                self._joined_groups |= dict.fromkeys(smaller, larger)

    def suggest_groups(self) -> dict[str, list[str]]:
        """Return the users of each group that would keep together what crosses, by its name."""
        names = {id(groups): min(groups) for groups in {id(it): it for it in self._joined_groups.values()}.values()}
        users: dict[str, list[str]] = {}
        for owner in sorted(self.owners):
            if groups := self._joined_groups.get(self.partitions.group_of(owner)):
                users.setdefault(names[id(groups)], []).append(owner)
        return users

    def count_places(self) -> list[tuple[int, int, int]]:
        """Return the users, item versions and relation versions of the home, and then of each partition without its
        copies."""
        users = Counter(map(self.partitions.partition_of, self.owners))
        items, rows = Counter(self.item_places), Counter(self.row_places)
        return [(users[place], items[place], rows[place]) for place in (SHARED, *range(self.partitions.count))]
