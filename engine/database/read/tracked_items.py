"""Read tracked items: the tasks, goals, amounts and threads of an owner, and the sentences that they come from.
Tell the goals, tasks and insights that the server has derived from those that somebody wrote."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.read.edited_messages import rank_memories
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState, RelationState
from engine.model.tracked_items import METHOD, TRACKED_KINDS, read_sort
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.text.cleaning import clean_message

_INSIGHT_METHODS = (METHOD, "model_summary")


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
    is_own = scope.read_column("owner", versions) == scope.columns.codes.get(owner, -1)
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
    is_memory = columns.column("kind")[steps.ends[order]] == columns.codes.get("Memory", -1)
    order = order[is_memory]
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


@dataclass(frozen=True, slots=True)
class CitedSentence:
    """Words of the current version of `memory`, without secrets. `is_doubt`: they may have ended the item."""

    memory: ItemState
    text: str
    is_doubt: bool


def is_derived(item: ItemState) -> bool:
    """Return whether the server has derived a goal, task or insight. Only consolidation can give these a stream."""
    if item.stream:
        return item.kind in TRACKED_KINDS
    return item.kind == "Insight" and item.properties.get("method") in _INSIGHT_METHODS


def find_derived(view: ReadView, candidates: Mask) -> Mask:
    """Return the candidates for which `is_derived` holds. It reads only the insights that have no stream."""
    scope = view.scope
    has_stream = scope.columns.column("stream")[: len(candidates)] > 0
    mask: Mask = scope.of_kinds(candidates, *TRACKED_KINDS) & has_stream
    others = np.flatnonzero(scope.of_kinds(candidates, "Insight") & ~has_stream)
    mask[others] = [is_derived(item) for item in view.items(others.tolist())]
    return mask


def read_cited_sentences(view: ReadView, items: Iterable[ItemState]) -> Mapping[int, Sequence[CitedSentence]]:
    """Return the sentences of these items in the order in which they were said, by the items' roots. Those of memories
    that are forgotten or not visible are left out. Raise `RefusedError` if that reads too many relations."""
    items_by_root = {item.root: item for item in items}
    links = read_sentence_links(view, items_by_root.values())
    roots = np.array(sorted({link.memory for own in links.values() for link in own}), np.int64)
    versions = view.scope.visible_versions(roots)
    memories = {memory.root: memory for memory in view.items(versions[versions > 0].tolist())}
    sentences: dict[int, list[CitedSentence]] = {}
    for root, own in links.items():
        for link in own:
            memory = memories.get(link.memory)
            # Anybody can link the organization's items, and must not put words into the tasks of others by that.
            if memory is None or memory.owner != items_by_root[root].owner:
                continue
            content = str(memory.properties.get("text") or "")
            if 0 <= link.start < (end := min(link.end, len(content))):
                text = clean_message(content).excerpt(link.start, end).strip()
                sentences.setdefault(root, []).append(CitedSentence(memory, text, link.is_doubt))
    return sentences
