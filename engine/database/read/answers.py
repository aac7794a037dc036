"""Follow answers to the items that they were given, and changed items to the answers that relied on them.

An answer relies on what it cites, or on all that it was given if it cites nothing: its relation has the weight 1 then.
It is outdated if one of these items has changed since the version that it was given.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal, TypeAlias

import numpy as np

from engine.database.projections.columns.adjacency import RelationSteps
from engine.database.projections.columns.visibility import Numbers
from engine.database.read.lineage import find_version_read
from engine.database.read.read_view import ReadView
from engine.model.documents import is_section, read_body
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.state import ItemState, RelationState, create_item_state
from engine.model.tracked_items import read_sort
from memql.catalog.catalog import ANNOTATION_PROPERTY, ANSWER_KIND, ANSWERED_FROM, PINNED

SourceChange: TypeAlias = Literal["corrected", "superseded", "forgotten"]

_BOOKKEEPING = frozenset(
    {"aliases", "category", "confidence", "importance", "metadata", "payload", "priority", "remind_at", "tags"}
    | {ANNOTATION_PROPERTY, PINNED}
)
"""Properties that say nothing which an answer could repeat."""


@dataclass(frozen=True, slots=True)
class AnswerSource:
    """An item that an answer was given: in that version, and in its last one."""

    relation: RelationState
    given: ItemState
    current: ItemState

    @property
    def is_relied_on(self) -> bool:
        return self.relation.weight > 0

    @property
    def is_cited(self) -> bool:
        return bool(self.relation.properties.get("cited"))

    @property
    def change(self) -> SourceChange | None:
        return find_change(self.given, self.current)


def find_change(before: ItemState, after: ItemState) -> SourceChange | None:
    """Return how a later state of an item takes back what an earlier one said; None if it doesn't."""
    if after.retired:
        return "superseded" if is_section(after) else "forgotten"
    if is_section(after) and read_body(before) == read_body(after) and after.valid_to == before.valid_to:
        return None  # Only the title or the place has changed.
    # The server rewords its insights whenever their memories grow, but these two only after a correction.
    is_derived = (
        after.kind == "Insight" and "method" in after.properties and read_sort(after) not in ("amount", "statement")
    )
    if not is_derived and _statement(before) != _statement(after):
        return "corrected"
    return "superseded" if after.valid_to < before.valid_to else None


def _statement(item: ItemState) -> Mapping[str, object]:
    if read_sort(item) == "statement":
        return {"text": item.properties.get("text")}
    return {name: value for name, value in item.properties.items() if name not in _BOOKKEEPING}


def read_sources(view: ReadView, answers: Sequence[int]) -> dict[int, list[AnswerSource]]:
    """Return the visible items that these answers were given, by the root of the answer, in the order of the context.
    Raise `RefusedError` if they are too many."""
    steps = view.expand(answers, "out", [ANSWERED_FROM])
    sources: dict[int, list[AnswerSource]] = {root: [] for root in answers}
    for source in _load_sources(view, np.sort(steps.rows)):
        sources[source.relation.source].append(source)
    return sources


def _load_sources(view: ReadView, rows: Numbers) -> list[AnswerSource]:
    relations = view.relations(rows.tolist())
    items = {item.root: item for item in view.last_known_items({relation.target for relation in relations})}
    return [
        AnswerSource(relation, find_version_read(view, items[relation.target], relation), items[relation.target])
        for relation in relations
    ]


def find_uses(
    view: ReadView, roots: Sequence[int] | Numbers, *, includes_uncited: bool = False, is_cited: bool | None = None
) -> RelationSteps:
    """Return the relations from these items to the visible answers that relied on them, or that were given them. With
    `is_cited`, only those of a citation, or only the others. Raise `RefusedError` if they are too many."""
    steps = view.expand(roots, "in", [ANSWERED_FROM])
    columns = view.scope.columns
    is_included = columns.column("kind")[steps.ends] == columns.codes.get(ANSWER_KIND, -1)
    if not includes_uncited:
        is_included &= steps.weights > 0
    if is_cited is not None:
        relations = view.relations(steps.rows[is_included].tolist())
        is_included[np.flatnonzero(is_included)] = [
            bool(each.properties.get("cited")) == is_cited for each in relations
        ]
    return steps.take(is_included)


def find_outdated_answers(view: ReadView) -> Numbers:
    """Return the roots of all visible answers that are outdated."""
    scope = view.scope
    has_ended = scope.select(scope.accessible_mask, lambda rows: scope.columns.column("died")[rows] <= view.position)
    changed_roots = np.unique(scope.columns.column("root")[np.flatnonzero(has_ended)])
    sources = _load_sources(view, find_uses(view, changed_roots).rows)
    return np.unique(np.array([source.relation.source for source in sources if source.change], np.int64))


def find_consequences(view: ReadView, events: Iterable[Event]) -> dict[int, list[int]]:
    """Return the visible answers that the events of a record outdate, each with the roots of the changed items on which
    it relied. `view` is the state before the record."""
    changes = [event for event in events if isinstance(event, ItemRecorded | ItemRetired)]
    before = {item.root: item for item in view.last_known_items({event.root for event in changes})}
    after: dict[int, ItemState] = {}
    for event in changes:
        if event.root in before:
            retired = replace(before[event.root], died=view.position + 1)
            after[event.root] = create_item_state(event, 0, 0) if isinstance(event, ItemRecorded) else retired
    changed_roots = [root for root, item in after.items() if find_change(before[root], item)]
    consequences: dict[int, list[int]] = {}
    for source in _load_sources(view, np.sort(find_uses(view, changed_roots).rows)):
        if find_change(source.given, after[source.current.root]):
            consequences.setdefault(source.relation.source, []).append(source.current.root)
    return consequences
