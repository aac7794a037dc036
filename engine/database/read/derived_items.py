"""Tell the goals, tasks and insights that the server has derived from those that somebody wrote, and read the sentences
that they come from."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.visibility import Mask
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import read_sentence_links
from engine.model.state import ItemState
from engine.model.tracked_items import METHOD, TRACKED_KINDS
from memql.text.cleaning import clean_message

_INSIGHT_METHODS = (METHOD, "model_summary")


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
