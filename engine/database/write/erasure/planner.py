"""Plan an erasure: find everything that was derived from the selected items and from nothing else.

An item is derived from the targets of its DERIVED_FROM relations. It is erased once all of them are, or an
`essential` one. Entities follow
the texts that name them (`entity_content`), and what one statement wrote follows the items for which it was written
(`origins`). Typed nodes lose what erased claims have told (`filled_nodes`).
An answer may quote any item that it was given, so it is erased with each of them, whoever owns it. All
items are considered, whoever sees them. Anything else that the principal may not erase stays, and the plan says so.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from functools import partial

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.write.decide.dependents import is_quotation, restates_event
from engine.database.write.erasure.accepted_changes import (
    AcceptedChange,
    find_accepted_changes,
    outlasts_erasure,
    reduce_work,
)
from engine.database.write.erasure.answers import (
    find_answers_with_relations,
    find_answers_with_values,
    find_quoting_answers,
)
from engine.database.write.erasure.entity_content import QUOTING_PROPERTIES, RemainingNames, reduce_entity
from engine.database.write.erasure.filled_nodes import (
    NodeLoss,
    find_claims_about,
    find_erased_claims,
    find_node_losses,
    find_nodes_with_kept_values,
)
from engine.database.write.erasure.origins import find_origins
from engine.database.write.erasure.plan import ErasedItem, ErasurePlan, HomeErasure, ReducedItem, RetainedItem
from engine.database.write.erasure.repetitions import (
    find_marked_echoes,
    find_remaining_copies,
    find_restating_facts,
    find_unquoted_events,
)
from engine.database.write.erasure.selection import ErasureSelection, select_items
from engine.database.write.erasure.stored_items import StoredItems, remaining_roots
from engine.database.write.erasure.user_traces import find_user_traces
from engine.model.commands import EraseItem, Undo
from engine.model.events import ItemRecorded, RelationRecorded
from engine.model.home_records import COPIER
from engine.model.key_scopes import item_scope
from engine.model.partitions import is_shared
from engine.model.permissions import may_delete, may_erase
from engine.model.pleas import read_erased_ids
from engine.model.principal import RETENTION_ID, Principal
from engine.model.references import DOMAINS
from engine.model.retained_items import Retention
from engine.model.state import NEVER, ItemState
from engine.model.tracked_items import is_tracked
from engine.text.gazetteer import external_key, is_extracted
from memql.catalog.kinds import LASTING


def plan_erasure(
    data: StoredItems,
    command: EraseItem,
    principal: Principal,
    max_items: int | None = None,
    left: Mapping[int, Retention] | None = None,
) -> ErasurePlan:
    """Return what the command erases: the selected items, at most `max_items` of them, and what was derived from them.
    If all of them were erased before, what is left of the derived items follows. Raise `RefusedError` if the principal
    may not erase an item that the command names.

    `left` is what stays although this plan can't find it: echoes, which take an embedder, or what the command has just
    left by its own plan, which could still read the content.
    """
    selection = select_items(data, command, principal)
    planner = _Planner(data, principal, selection)
    selected = selection.take(data, max_items)
    planner.erase_selected(selected, keep_mentioned_entities=command.keep_mentioned_entities)
    restating = planner.erase_restating_facts(selected)
    # The same steps as those of the earlier erasure lead to what it has left.
    earlier = selected[:0] if len(selected) else _add_erased_dependents(data, selection.erased_before)
    planner.erase_derived(np.concatenate([selected, restating, earlier]))

    roots = np.concatenate([selected, selection.erased_before])
    planner.retain_accepted_changes()
    planner.retain_filled_nodes(earlier)
    if not command.derived_from_erased:
        planner.retain_sources(roots)
        planner.retain_team_nodes(roots)
    if (command.id or command.ids) and principal.id != RETENTION_ID:
        planner.retain_copies(roots)
    planner.retain(find_marked_echoes(data, roots.tolist()))
    if command.owner:
        planner.retain_shared_nodes(sorted({*selection.spared, *find_user_traces(data, command.owner)}))
    planner.retain(left or {})
    return planner.create_plan()


def plan_consequences(
    data: StoredItems, roots: Numbers, reduced: Sequence[ReducedItem], relations: Numbers
) -> ErasurePlan:
    """Return what a partition erases of its own items when its home has erased some items and relations, and reduced
    other items."""
    planner = _Planner(data, COPIER, ErasureSelection(roots, roots[:0], roots[:0], frozenset(), {}))
    planner.erase_selected(roots, keep_mentioned_entities=False)
    # Without an erased item of their own, the relations have their sources as origins.
    origins = dict(zip(relations.tolist(), data.relation_column("source")[relations].tolist(), strict=True))
    planner.erase_derived(np.concatenate([roots, planner.erase_answers_from(reduced, origins)]))

    plan = planner.create_plan()
    return replace(
        plan,
        erased=[each for each in plan.erased if not is_shared(each.item)],
        reduced=[each for each in plan.reduced if not is_shared(each.item)],
    )


def plan_with_consequences(
    data: StoredItems, command: EraseItem | None, principal: Principal, home: HomeErasure, left: Mapping[int, Retention]
) -> ErasurePlan:
    """Return, for a preview, the effects on a partition's items of a command, and of an erasure at home."""
    roots = np.array(list(data.index.item_roots(home.items).values()), np.int64)
    copies = filter(None, map(data.index.item, home.lost_values))
    losses = [ReducedItem(it, (), tuple(home.lost_values[it.id]), it.properties, it.labels, it.root) for it in copies]
    relations = np.array([each.root for each in map(data.index.relation, home.relations) if each], np.int64)

    plans = [plan_erasure(data, command, principal, left=left)] if command else []
    plans.append(plan_consequences(data, roots, losses, relations))
    erased = {each.item.root: each for plan in reversed(plans) for each in plan.erased}
    gone = {*erased, *roots.tolist()}
    reduced = {each.item.root: each for plan in plans for each in plan.reduced if each.item.root not in gone}
    retained = {it.item.root: it for plan in plans for it in plan.retained if it.item.root not in gone}
    return replace(
        plans[0], erased=list(erased.values()), reduced=list(reduced.values()),
        retained=[each for each in retained.values() if not is_shared(each.item)],
    )  # fmt: skip


def _add_erased_dependents(data: StoredItems, roots: Numbers) -> Numbers:
    """Return these erased items with the erased ones that were derived from them, directly or not."""
    frontier = roots
    while len(frontier):
        sources, _ = data.current_relations(frontier, "DERIVED_FROM")
        frontier = np.setdiff1d(sources[data.erased_mask[sources]], roots)
        roots = np.concatenate([roots, frontier])
    return roots


class _Planner:
    """Collects what is erased. `_is_erased` has all erased items by root, also those of earlier erasures."""

    def __init__(self, data: StoredItems, principal: Principal, selection: ErasureSelection) -> None:
        self._data = data
        self._principal = principal
        self._selection = selection
        self._is_erased: Mask = data.erased_mask.copy()
        self._erased: dict[int, ErasedItem] = {}
        self._retained = dict.fromkeys(selection.not_permitted.tolist(), Retention("not_permitted", 0))
        self._remaining_names = RemainingNames(data, self._is_erased)
        self._selected_entities: Set[int] = frozenset()
        self._entities: dict[int, int] = {}
        """Entities that may lose something, each with an erased item to which it is related."""
        self._reduced: dict[int, ReducedItem | None] = {}
        """What remains of these entities and of changed tasks, once they are checked; None if they lose nothing."""
        self._changes: list[AcceptedChange] = []
        self._losses: dict[int, NodeLoss] = {}
        """What typed nodes lose with the claims that have filled them."""
        self._former_values: dict[int, ReducedItem] = {}
        """The values of these claims that only answers may still have. They change no version of their node."""

    def erase_selected(self, roots: Numbers, *, keep_mentioned_entities: bool) -> None:
        """Erase the selected items. With `keep_mentioned_entities`, entities stay if remaining texts name them."""
        is_spared = self._data.are_of_kind(roots, "Entity") & keep_mentioned_entities
        self._selected_entities = frozenset(roots[is_spared].tolist())
        self._entities = dict.fromkeys(self._selected_entities, 0)
        items = self._data.items(roots[~is_spared])
        for root in roots[~is_spared].tolist():
            if root in self._selection.in_streams:
                self._erase(ErasedItem(items[root], "in_stream", items[root].stream))
            else:
                self._erase(ErasedItem(items[root], "selected", self._selection.earlier_lives.get(root, 0)))

    def erase_restating_facts(self, roots: Numbers) -> Numbers:
        """Erase the facts that repeat selected ones from the same sentence. Return them."""
        origins = dict(find_restating_facts(self._data, roots, self._is_erased))
        facts = [fact for fact in self._data.items(origins).values() if self._may_erase(fact)]
        for fact in facts:
            self._erase(ErasedItem(fact, "derived", origins[fact.root]))
        return np.array([fact.root for fact in facts], np.int64)

    def _erase(self, erased_item: ErasedItem) -> None:
        root = erased_item.item.root
        self._erased[root], self._is_erased[root] = erased_item, True
        self._retained.pop(root, None)

    def erase_derived(self, roots: Numbers) -> None:
        """Erase what was derived from these erased items alone, and then from that, until there is no more."""
        followed = roots[:0]
        while len(roots):
            followed = np.concatenate([followed, roots])
            self._find_entities(roots)
            steps = (self._erase_dependents, self._erase_proposals, self._erase_answers, self._erase_claims)
            roots = np.concatenate([erase(roots) for erase in steps])
            if not len(roots):
                self._take_back_changes(followed)
                nodes = self._empty_nodes(followed)
                entities = self._erase_unnamed_entities()
                reduced = [*self._former_values.values(), *filter(None, self._reduced.values())]
                answers = self.erase_answers_from(reduced, dict(self._lost_relations()))
                roots = np.concatenate([nodes, entities, answers])
            if len(roots):  # An entity may have its name from one of these texts, or from a merged entity.
                self._remaining_names.forget_authors()
                self._reduced.clear()

    # Items with sources

    def _erase_dependents(self, roots: Numbers) -> Numbers:
        """Erase the items that were derived from `roots` and have no other source. Return them. For what restates an
        event, that event is no source any more once its memory is erased."""
        sources, targets = self._data.current_relations(roots, "DERIVED_FROM")
        is_derived = np.isin(targets, roots)
        origins = dict(zip(sources[is_derived].tolist(), targets[is_derived].tolist(), strict=True))
        memories = find_unquoted_events(self._data, targets, self._is_erased)
        origins = (
            self._find_restatements(memories) | self._find_undone(roots) | self._find_erasure_proposals(roots) | origins
        )
        dependents = remaining_roots(np.array(list(origins), np.int64), self._is_erased)
        dependents = dependents[~self._data.are_of_kind(dependents, "Entity")]
        sources, targets = self._data.current_relations(dependents, "DERIVED_FROM")
        supported_roots = frozenset(sources[~self._is_erased[targets]].tolist())
        is_unquoted = np.isin(targets, list(find_unquoted_events(self._data, targets, self._is_erased)))
        told_roots = frozenset(sources[~self._is_erased[targets] & ~is_unquoted].tolist())
        supported_roots -= self._find_incomplete(supported_roots, targets[self._is_erased[targets]])
        told_roots -= self._find_incomplete(told_roots, targets[self._is_erased[targets] | is_unquoted])
        erased_roots: list[int] = []
        for root, item in self._data.items(dependents).items():
            if self._awaits_erasure(item):
                continue
            if root in (told_roots if restates_event(item) else supported_roots) and not self._quotes_erased_item(item):
                self._retained[root] = Retention("other_sources", origins[root])
            elif not self._may_erase(item):
                self._retained[root] = Retention("not_permitted", origins[root])
            else:
                self._erase(ErasedItem(item, "derived", origins[root]))
                erased_roots.append(root)
        return np.array(erased_roots, np.int64)

    def _find_erasure_proposals(self, roots: Numbers) -> dict[int, int]:
        """Return the proposals to erase one of these events, each with it. One may have outlived its own source."""
        data, events = self._data, self._data.items(roots[self._data.are_of_kind(roots, "Event")]).values()
        by_id, origins = {event.id: event.root for event in events}, dict[int, int]()
        for owner in {event.owner for event in events}:
            versions = data.columns.find_versions("owner", owner, len(self._is_erased))
            proposals = data.items(data.columns.column("root")[versions[data.are_of_kind(versions, "Proposal")]])
            origins |= {
                root: by_id[id_] for root, it in proposals.items() for id_ in read_erased_ids(it) if id_ in by_id
            }
        return origins

    def _awaits_erasure(self, item: ItemState) -> bool:
        """Return whether an item proposes to erase messages that remain. It has only their IDs."""
        ids = read_erased_ids(item)
        return bool(ids) and not self._is_erased[list(self._data.index.item_roots(ids).values())].all()

    def _find_incomplete(self, roots: Set[int], lost_sources: Numbers) -> set[int]:
        """Return those of the items for which one of these sources is essential."""
        rows = self._data.current_relation_rows(roots)
        rows = rows[np.isin(self._data.relation_column("target")[rows], lost_sources)]
        relations = self._data.index.relations(rows.tolist()).values()
        return {it.source for it in relations if it.kind == "DERIVED_FROM" and it.properties.get("essential") is True}

    def _find_undone(self, roots: Numbers) -> dict[int, int]:
        """Return the items whose derivation from one of these was undone, each with it. An undo retires the item with
        its relations, or takes back a version of an insight, and leaves the words in the history."""
        column, rows = self._data.relation_column, self._data.relation_rows(roots, "DERIVED_FROM")
        rows = rows[np.isin(column("target")[rows], roots) & (column("died")[rows] != NEVER)]
        items = self._data.items(column("source")[rows])
        return {
            root: origin
            for root, origin, died in zip(
                *(column(name)[rows].tolist() for name in ("source", "target", "died")), strict=True
            )
            if items[root].died == died or self._quotes_erased_item(items[root])
        }

    def _find_restatements(self, memories: Mapping[int, int]) -> dict[int, int]:
        """Return the items that restate events, each with the memory of its event. `memories` are by event."""
        sources, events = self._data.current_relations(memories, "DERIVED_FROM")
        items = self._data.items(sources)
        pairs = zip(sources.tolist(), events.tolist(), strict=True)
        return {root: memories[event] for root, event in pairs if event in memories and restates_event(items[root])}

    def _erase_proposals(self, roots: Numbers) -> Numbers:
        """Erase the accepted proposals that wrote these items, since they have the same content. Return them."""
        origins = self._data.accepted_proposals(roots)
        erased_roots: list[int] = []
        for root, item in self._data.items(remaining_roots(np.array(list(origins), np.int64), self._is_erased)).items():
            if self._may_erase(item):
                self._erase(ErasedItem(item, "derived", origins[root]))
                erased_roots.append(root)
            else:
                self._retained[root] = Retention("not_permitted", origins[root])
        return np.array(erased_roots, np.int64)

    def _erase_answers(self, roots: Numbers) -> Numbers:
        """Erase the answers that may repeat these items. Return them."""
        return self._erase_by_origin(find_quoting_answers(self._data, roots))

    def erase_answers_from(self, reduced: Iterable[ReducedItem], relations: Mapping[int, int]) -> Numbers:
        """Erase the answers that may repeat what these items have lost, or these relations. Return them."""
        column = self._data.relation_column
        # An answer that has read a relation at an erased node goes with that node.
        between_remaining = {
            root: origin
            for root, origin in relations.items()
            if not (self._is_erased[column("source")[root]] or self._is_erased[column("target")[root]])
        }
        origins = find_answers_with_relations(self._data, between_remaining)
        return self._erase_by_origin(origins | find_answers_with_values(self._data, reduced))

    def _erase_by_origin(self, origins: Mapping[int, int]) -> Numbers:
        roots = remaining_roots(np.array(list(origins), np.int64), self._is_erased)
        for root, item in self._data.items(roots).items():
            self._erase(ErasedItem(item, "derived", origins[root]))
        return roots

    def _quotes_erased_item(self, item: ItemState) -> bool:
        """Return whether an item that was derived from an erased one repeats its words: a theme or a tracked item may
        quote any of its sources, and the memory that quotes an event has that one's id as its external key."""
        if is_quotation(item) or is_tracked(item):
            return True
        key = item.properties.get("external_key")
        event = self._data.index.item(key) if item.kind == "Memory" and isinstance(key, str) else None
        return event is not None and event.kind == "Event" and bool(self._is_erased[event.root])

    def _may_erase(self, item: ItemState) -> bool:
        return may_erase(self._data.catalog, self._principal, item) and not self._is_copy(item)

    def _is_copy(self, item: ItemState) -> bool:
        return self._data.columns.has_copies and is_shared(item)

    # Changes by proposals

    def _take_back_changes(self, sources: Numbers) -> None:
        """Reduce the goals and tasks that were changed because of these erased items."""
        self._changes = list(find_accepted_changes(self._data, sources, self._is_erased))
        for work in reduce_work(self._data, self._changes):
            if self._may_erase(work.item) and not (work.needs_new_version and work.item.retired):
                self._reduced[work.item.root] = work

    def retain_accepted_changes(self) -> None:
        """Add the items that keep a change whose source is erased."""
        for change in self._changes:
            if outlasts_erasure(self._data, change, self._reduced):
                self._retained.setdefault(change.version.root, Retention("other_sources", change.proposal.root))

    # Nodes that texts have filled

    def _erase_claims(self, roots: Numbers) -> Numbers:
        """Erase the claims about these nodes, unless the nodes only go because of other claims. Return them."""
        return self._erase_by_origin(find_claims_about(self._data, np.setdiff1d(roots, list(self._losses))))

    def _empty_nodes(self, roots: Numbers) -> Numbers:
        """Take what the claims among these items have told out of their nodes. Return the nodes that go."""
        erased_roots: list[int] = []
        for loss in list(find_node_losses(self._data, roots, self._is_erased, self._principal)):
            node = loss.node
            root = node.root

            # Also for a copy: no version changes at home for these values, so no record tells a partition of them.
            if values := loss.former_values:
                self._former_values[root] = ReducedItem(node, (), values, node.properties, node.labels, loss.origin)
            if self._is_copy(node):
                continue
            self._losses[root] = loss
            self._reduced[root] = loss.reduction
            if loss.is_erased:
                self._erase(ErasedItem(node, "derived", loss.origin))
                erased_roots.append(root)
        return np.array(erased_roots, np.int64)

    def retain_filled_nodes(self, earlier: Numbers) -> None:
        """Add the nodes that keep a value of an erased claim, also of one among the items that were erased before."""
        origins = find_nodes_with_kept_values(self._data, earlier)
        origins |= {root: loss.kept_claims[0] for root, loss in self._losses.items() if loss.kept_claims}
        for root, node in self._data.items(origins).items():
            is_protected = not may_delete(self._data.catalog, self._principal, node)
            self.retain({root: Retention("not_permitted" if is_protected else "other_sources", origins[root])})

    # Entities

    def _find_entities(self, roots: Numbers) -> None:
        """Add the entities that may lose something with these items: those related to them, those that the same
        statements wrote, and those made of the names of their authors."""
        sources, targets = self._data.current_relations(roots)
        origins = dict(zip(sources.tolist(), targets.tolist(), strict=True))
        origins |= dict(zip(targets.tolist(), sources.tolist(), strict=True))
        origins = self._find_undone(roots) | origins
        for root, item in self._data.items(roots).items():
            if record := self._data.statement_record(root):
                origins |= {event.root: root for event in record.events if isinstance(event, ItemRecorded)}
            author = item.properties.get("author")
            if isinstance(author, str):
                scope, key = item_scope("Entity", item.owner), external_key(author, item.domain)
                origins[self._data.index.root_by_key(scope, key)] = root
        candidates = remaining_roots(np.array(list(origins), np.int64), self._is_erased)
        for entity in candidates[self._data.are_of_kind(candidates, "Entity")].tolist():
            self._entities.setdefault(entity, origins[entity])

    def _erase_unnamed_entities(self) -> Numbers:
        """Find what remains of the entities, and erase those without a name that a remaining text contains. Return
        them."""
        erased_roots: list[int] = []
        for root in sorted(self._entities.keys() - self._reduced.keys() - self._erased.keys()):
            versions = self._data.index.read_versions(root)
            if (self._principal.is_end_user and not self._may_erase(versions[-1])) or self._is_copy(versions[-1]):
                self._reduced[root] = None  # It took nothing from what an end user wrote, and others read it.
                continue
            find_names = partial(self._remaining_names.find, versions[-1])
            entity = reduce_entity(versions, self._find_affected_properties, find_names, self._is_restored)
            # A retired item gets no new version.
            if entity is None or (entity.properties and not (entity.needs_new_version and entity.item.retired)):
                self._reduced[root] = entity and replace(entity, origin=self._entities[root])
            elif is_extracted(versions[0]) or self._may_erase(entity.item):
                self._erase(ErasedItem(entity.item, "unnamed", self._entities[root]))
                erased_roots.append(root)
            else:
                self._reduced[root], self._retained[root] = None, Retention("not_permitted", self._entities[root])
        return np.array(erased_roots, np.int64)

    def _is_restored(self, version: ItemState) -> bool:
        return self._data.record(version.born).command == Undo.__name__

    def _find_affected_properties(self, version: ItemState) -> Set[str]:
        """Return the properties that a version of an entity took from erased items alone."""
        all_properties = version.properties.keys() | {"labels"}
        if version.root in self._selected_entities:
            return all_properties
        record = self._data.record(version.born)
        origins = find_origins(record, [version.root])
        if not all(self._is_erased[origin] for origin in origins):
            return frozenset()
        # An earlier erasure left the names that other texts contain; early releases recorded no sources of entities.
        if is_extracted(version) or record.command == EraseItem.__name__:
            return QUOTING_PROPERTIES
        return all_properties if origins else frozenset()

    # Relations

    def _lost_relations(self) -> Iterator[tuple[int, int]]:
        """Yield the relations that erased claims have told, each with one of these."""
        for loss in self._losses.values():
            yield from ((relation, loss.origin) for relation in loss.relations)

    def _written_relations(self) -> Iterator[tuple[int, int]]:
        """Yield the relations between remaining items that were written for erased ones, each with one of these."""
        yield from self._lost_relations()
        for root in (root for root, each in self._erased.items() if not self._is_copy(each.item)):
            record = self._data.statement_record(root)
            for event in record.events if record else ():
                if not isinstance(event, RelationRecorded) or event.version > 1:
                    continue
                ends = (event.source, event.target)
                origins = find_origins(record, ends) if record and not self._is_erased[[*ends]].any() else ()
                if origins and all(self._is_erased[origin] for origin in origins):
                    yield event.root, root

    # The plan

    def retain(self, items: Mapping[int, Retention]) -> None:
        """Add these items, unless they are erased or have a reason to stay already."""
        for root, retention in items.items():
            if not self._is_erased[root]:
                self._retained.setdefault(root, retention)

    def retain_sources(self, roots: Numbers) -> None:
        """Add the remaining sources of these selected items, and what they have replaced: those may say the same. An
        earlier fact says something else. The sources of a node are the texts that have filled it, and may fill it
        again."""
        claims = find_erased_claims(self._data, roots[self._is_erased[roots]], self._is_erased)
        sources, targets = self._data.current_relations([*roots.tolist(), *claims], "DERIVED_FROM")
        for source, target in zip(sources.tolist(), targets.tolist(), strict=True):
            if self._is_erased[source]:
                self.retain({target: Retention("source", claims.get(source, source))})

        sources, targets = self._data.current_relations(roots, "SUPERSEDES")
        is_left = self._is_erased[sources] & ~self._is_erased[targets] & ~self._data.are_of_kind(targets, "Fact")
        successors = dict(zip(targets[is_left].tolist(), sources[is_left].tolist(), strict=True))
        for root, item in self._data.items(successors).items():
            self._retained.setdefault(
                root, Retention("source" if self._may_erase(item) else "not_permitted", successors[root])
            )

    def retain_team_nodes(self, roots: Numbers) -> None:
        """Add the nodes of teams that lead to these private items, such as an internal note on a ticket. They may tell
        of its owner, and nothing else finds them once the relation is erased."""
        columns = self._data.columns
        if not (team_codes := columns.find_codes(columns.team_owners)):
            return
        owners = columns.column("owner")
        is_private = columns.column("domain")[roots] != DOMAINS.index("organization")
        roots = roots[is_private & self._is_erased[roots] & ~isin_codes(owners[roots], team_codes)]

        # The adjacency lists lack erased relations, and the result of an erasure is planned after it.
        rows = np.flatnonzero(np.isin(self._data.relation_column("target"), roots))
        sources = self._data.relation_column("source")[rows]
        targets = self._data.relation_column("target")[rows]
        is_left = isin_codes(owners[sources], team_codes) & ~self._is_erased[sources]
        for source, target in zip(sources[is_left].tolist(), targets[is_left].tolist(), strict=True):
            self._retained.setdefault(source, Retention("other_sources", target))

    def retain_shared_nodes(self, roots: Iterable[int]) -> None:
        """Add these nodes of the organization or of teams, which tell of the selected owner."""
        for root, node in self._data.items(roots).items():
            self.retain({root: Retention("other_sources" if self._may_erase(node) else "not_permitted", 0)})

    def retain_copies(self, roots: Numbers) -> None:
        """Add the remaining events that may repeat these selected ones."""
        for root, origin in find_remaining_copies(self._data, self._data.items(roots).values(), self._is_erased):
            self._retained.setdefault(root, Retention("source", origin))

    def create_plan(self) -> ErasurePlan:
        retained_items = self._data.items(self._retained)
        return ErasurePlan(
            tuple(self._erased.values()),
            tuple(entity for entity in self._reduced.values() if entity),
            self._relation_roots(),
            dict(self._written_relations()),
            tuple(
                RetainedItem(retained_items[root], *retention)
                for root, retention in self._retained.items()
                if self._principal.can_read(retained_items[root])
            ),
            {
                root: origin
                for root, origin in self._selection.earlier_lives.items()
                if origin in self._erased and root in self._selection.not_permitted
            },
            [*self._selection.spared, *(claim for loss in self._losses.values() for claim in loss.kept_claims)],
        )

    def _relation_roots(self) -> Numbers:
        """Return the relations at erased items. Those of earlier erasures are included unless they show provenance,
        since early releases left them."""
        rows = self._data.relation_rows(self._erased)
        earlier_rows = self._data.relation_rows(self._selection.erased_before) if not self._erased else rows[:0]
        lasting_codes = [self._data.columns.codes.get(kind, -1) for kind in LASTING]
        earlier_rows = earlier_rows[~isin_codes(self._data.relation_column("kind")[earlier_rows], lasting_codes)]
        roots: Numbers = np.unique(self._data.relation_column("root")[np.concatenate([rows, earlier_rows])])
        return roots
