"""Read the later sentences that may have outdated facts: the targets of their POSSIBLY_OUTDATED_BY relations."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.read.lineage import find_source_spans
from engine.database.read.read_view import ReadView
from engine.memory.reads.overrides import tell_erased_facts
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.text.cleaning import clean_message


@dataclass(frozen=True, slots=True)
class Doubt:
    """A later sentence: its characters in the content of `event`, and its `text` without secrets. `memory` quotes the
    event; None if the principal sees none."""

    link: RelationState
    event: ItemState
    memory: ItemState | None
    span: tuple[int, int]
    text: str


def may_have_doubts(view: ReadView) -> bool:
    """Return whether the tenant has ever had such a relation."""
    return POSSIBLY_OUTDATED_BY in view.scope.columns.codes and not view.catalog.is_declared(POSSIBLY_OUTDATED_BY)


def read_doubts(view: ReadView, roots: Iterable[int]) -> Mapping[int, Sequence[Doubt]]:
    """Return the doubts of those identities that are facts and have any, the newest first. Raise `RefusedError` if that
    reads too many relations."""
    if not may_have_doubts(view):
        return {}
    steps = view.expand(sorted(set(roots)), "out", [POSSIBLY_OUTDATED_BY])
    if not len(steps.rows):
        return {}
    links = view.relations(steps.rows[~tell_erased_facts(view, steps.ends)])
    items = {item.root: item for item in view.last_known_items(np.union1d(steps.origins, steps.ends))}
    doubts: dict[int, list[Doubt]] = {}
    for link, passage in zip(links, find_source_spans(view, links), strict=True):
        fact, event = items[link.source], items[link.target]
        # Anybody can link the organization's items, and must not write into the profiles of others by that.
        is_own = (fact.kind, event.kind, fact.owner, fact.domain) == ("Fact", "Event", event.owner, event.domain)
        memory_root = view.index.memory_root(event)
        memory = next(iter(view.last_known_items([memory_root] if memory_root < view.scope.count else [])), None)
        is_withdrawn = memory.died <= view.position if memory else _has_erased_memory(view, event)
        if is_own and passage and not is_withdrawn:
            content, start, end = passage
            text = clean_message(content).excerpt(start, end).strip()
            if text or not view.redact:
                doubts.setdefault(fact.root, []).append(Doubt(link, event, memory, (start, end), text))
    return {
        root: sorted(own, key=lambda doubt: (doubt.event.valid_from, doubt.event.root), reverse=True)
        for root, own in doubts.items()
    }


def _has_erased_memory(view: ReadView, event: ItemState) -> bool:
    """Return whether the memory of an event was erased, and its external key with it."""
    derived = view.expand([event.root], "in", ["DERIVED_FROM"], include_retired_sources=True).ends
    return any(item.kind == "Memory" and item.erased for item in view.last_known_items(derived))
