"""Read tracked items: the tasks, goals, amounts and threads of an owner, and the sentences that they come from."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.visibility import Numbers, Scope
from engine.database.read.edited_messages import rank_memories
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState, RelationState
from engine.model.tracked_items import TRACKED_KINDS, read_sort
from memql.catalog.catalog import POSSIBLY_OUTDATED_BY


@dataclass(frozen=True, slots=True)
class SentenceLink:
    """The relation from a tracked item to some characters of a memory, which is the relation's target."""

    relation: RelationState
    start: int
    end: int

    @property
    def memory(self) -> int:
        return self.relation.target

    @property
    def is_doubt(self) -> bool:
        """Whether these words may have ended or changed the item, and are no source of it."""
        return self.relation.kind == POSSIBLY_OUTDATED_BY


def list_own_versions(scope: Scope, owner: str, *kinds: str) -> Numbers:
    """Return the visible versions of these kinds that an owner has."""
    scope = scope.for_owner(owner)
    versions = scope.list_versions(scope.visible_of_kinds(*kinds))
    column = scope.columns.column
    is_own = column("owner")[versions] == scope.columns.codes.get(owner, -1)
    own: Numbers = versions[is_own & ~column("erased")[versions]]
    return own


def read_tracked_items(view: ReadView, owner: str, kinds: Sequence[str] = TRACKED_KINDS) -> dict[str, list[ItemState]]:
    """Return the visible tracked items of an owner by their sort, each in the order in which they were first told."""
    column, versions = view.scope.columns.column, list_own_versions(view.scope, owner, *kinds)
    versions = versions[column("stream")[versions] > 0]
    items: defaultdict[str, list[ItemState]] = defaultdict(list)
    for item in view.items(versions[np.lexsort((column("root")[versions], column("valid_from")[versions]))].tolist()):
        if sort := read_sort(item):
            items[sort].append(item)
    return items


def find_linked_memories(view: ReadView, items: Iterable[ItemState]) -> Mapping[int, Sequence[int]]:
    """Return the roots of the memories that these items are linked to, also of forgotten sources, by the roots of the
    items. This reads no relation."""
    steps = view.expand([item.root for item in items], "out", _link_kinds(view))
    memories: defaultdict[int, list[int]] = defaultdict(list)
    columns = view.scope.columns
    is_memory = columns.column("kind")[steps.ends] == columns.codes.get("Memory", -1)
    for root, memory in zip(steps.origins[is_memory].tolist(), steps.ends[is_memory].tolist(), strict=True):
        memories[root].append(memory)
    return memories


def read_sentence_links(view: ReadView, items: Iterable[ItemState]) -> Mapping[int, Sequence[SentenceLink]]:
    """Return the links of these items to sentences, in the order in which those were said, by the items' roots."""
    steps, columns = view.expand([item.root for item in items], "out", _link_kinds(view)), view.scope.columns
    order = np.lexsort((steps.ends, rank_memories(view, steps.ends), columns.column("valid_from")[steps.ends]))
    order = order[columns.column("kind")[steps.ends[order]] == columns.codes.get("Memory", -1)]
    links: defaultdict[int, list[SentenceLink]] = defaultdict(list)
    for relation in view.relations(steps.rows[order].tolist()):
        start, end = relation.properties.get("start"), relation.properties.get("end")
        if isinstance(start, int) and isinstance(end, int):
            links[relation.source].append(SentenceLink(relation, start, end))
    return links


def _link_kinds(view: ReadView) -> list[str]:
    return ["DERIVED_FROM", *([] if view.catalog.is_declared(POSSIBLY_OUTDATED_BY) else [POSSIBLY_OUTDATED_BY])]


def read_tags(item: ItemState) -> list[str]:
    tags = item.properties.get("tags")
    return [tag for tag in tags if isinstance(tag, str)] if isinstance(tags, list) else []


def select_sources(links: Iterable[SentenceLink]) -> list[SentenceLink]:
    return [link for link in links if not link.is_doubt]
