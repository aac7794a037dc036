"""Follow answers to the items that they were given, and changed items to the answers that relied on them.

An answer relies on what it cites, or on all that it was given if it cites nothing: its relation has the weight 1 then.
It is outdated if one of these items has changed since the version that it was given, or a relation that the line
of a typed node has shown. For the rows of its query, see engine/database/query/answers/changes.py.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal, NamedTuple

import numpy as np

from engine.database.projections.columns.adjacency import RelationSteps
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.lineage import find_version_read
from engine.database.read.node_sources import (
    LABEL_PREFIX,
    find_displays,
    has_lost_relation,
    list_ended_rows,
    read_shown,
)
from engine.database.read.read_view import ReadView
from engine.model.answer_query import AnswerQuery, read_answer_query
from engine.model.documents import is_section, read_body
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.state import ItemState, RelationState, create_item_state
from engine.model.tracked_items import read_sort
from memql.catalog.kinds import ANNOTATION_PROPERTY, ANSWER_KIND, ANSWERED_FROM, PINNED

type SourceChange = Literal["corrected", "superseded", "forgotten"]

_BOOKKEEPING = frozenset(
    {"aliases", "category", "confidence", "importance", "metadata", "payload", "priority", "remind_at", "tags"}
    | {ANNOTATION_PROPERTY, PINNED}
)
"""Properties that say nothing which an answer could repeat."""


@dataclass(frozen=True, slots=True)
class AnswerSource:
    """An item that an answer was given: in that version, and in its last one, with how that takes it back."""

    relation: RelationState
    given: ItemState
    current: ItemState
    change: SourceChange | None

    @property
    def is_relied_on(self) -> bool:
        return self.relation.weight > 0

    @property
    def is_cited(self) -> bool:
        return bool(self.relation.properties.get("cited"))


class _NextRecord(NamedTuple):
    """The events of a record that the view doesn't have, and the items that they change, by root."""

    items: Mapping[int, ItemState]
    events: Sequence[Event]


_NO_RECORD = _NextRecord({}, ())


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


def _load_sources(view: ReadView, rows: Numbers, record: _NextRecord = _NO_RECORD) -> list[AnswerSource]:
    """Return the sources as they are after `record`. The rows are ascending, and with a typed node they have all others
    of its line."""
    relations = view.relations(rows.tolist())
    items = {item.root: item for item in view.last_known_items({relation.target for relation in relations})}
    answers = view.last_known_items({relation.source for relation in relations if view.catalog.types.nodes})
    queries = {answer.root: read_answer_query(answer.properties) for answer in answers}
    sources = []
    first_nodes: dict[tuple[int, str], ItemState] = {}
    for relation in relations:
        given, label = find_version_read(view, items[relation.target], relation), str(relation.properties.get("label"))
        current = record.items.get(relation.target, items[relation.target])
        if (query := queries.get(relation.source)) and query.label == label:
            change = _find_node_change(given, current, partial(_read_queried, query))
        elif label.startswith(LABEL_PREFIX) and find_displays(view, given):
            change = _find_node_change(given, current, partial(read_shown, view))
            node = first_nodes.setdefault((relation.source, label), given)
            if not change and node.root != given.root:
                is_lost = has_lost_relation(view, node, given.root, relation.born, record.events)
                change = "superseded" if is_lost else None
        else:
            change = find_change(given, current)
        sources.append(AnswerSource(relation, given, current, change))
    return sources


def _read_queried(query: AnswerQuery, node: ItemState) -> Sequence[object]:
    return [node.properties.get(name) for name in query.properties]


def _find_node_change(before: ItemState, after: ItemState, read: Callable[[ItemState], object]) -> SourceChange | None:
    """Like `find_change`, for a node of which a model has got only the properties that `read` returns."""
    if after.retired:
        return "forgotten"
    if read(before) != read(after):
        return "corrected"
    return "superseded" if after.valid_to < before.valid_to else None


def _load_dependents(view: ReadView, roots: Numbers, record: _NextRecord = _NO_RECORD) -> list[AnswerSource]:
    """Return the sources on which answers have relied, and which are these items."""
    uses = find_uses(view, roots)
    rows = uses.rows
    if view.prompt_rules.displays:
        of_nodes = view.scope.columns.are_of_kinds(uses.origins, view.catalog.list_own_kinds())
        rows = np.union1d(rows, view.expand(np.unique(uses.ends[of_nodes]), "out", [ANSWERED_FROM]).rows)
    wanted = set(uses.rows.tolist())
    return [each for each in _load_sources(view, np.sort(rows), record) if each.relation.row in wanted]


def _list_ends(view: ReadView, rows: Numbers) -> Numbers:
    """Return the roots at the ends of those of these relations that contexts show."""
    adjacency = view.adjacency
    displays = view.prompt_rules.displays.values()
    rows = rows[adjacency.are_of_kinds(rows, {field.type for each in displays for field in each.relations})]
    return np.union1d(adjacency.column("source")[rows], adjacency.column("target")[rows])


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
    if view.prompt_rules.displays:
        ends = _list_ends(view, np.flatnonzero(view.adjacency.column("died") <= view.position))
        changed_roots = np.union1d(changed_roots, ends)
    sources = _load_dependents(view, changed_roots)
    return np.unique(np.array([source.relation.source for source in sources if source.change], np.int64))


def find_changed_items(view: ReadView, events: Sequence[Event]) -> list[ItemState]:
    """Return the visible items that the events of a record change in a way that outdates answers."""
    return view.last_known_items(_find_changes(view, events)[1])


def _find_changes(view: ReadView, events: Sequence[Event]) -> tuple[dict[int, ItemState], list[int]]:
    """Return the next state of the items that the events end or replace, and the roots of those that really differ."""
    changes = [event for event in events if isinstance(event, ItemRecorded | ItemRetired)]
    changes = [event for event in changes if isinstance(event, ItemRetired) or event.previous]
    before = {item.root: item for item in view.last_known_items({event.root for event in changes})}
    after: dict[int, ItemState] = {}
    for event in changes:
        if event.root in before:
            retired = replace(before[event.root], died=view.position + 1)
            after[event.root] = create_item_state(event, 0, 0) if isinstance(event, ItemRecorded) else retired
    changed = [
        root
        for root, item in after.items()
        if find_change(before[root], item) or read_shown(view, before[root]) != read_shown(view, item)
    ]
    return after, changed


def find_consequences(view: ReadView, events: Sequence[Event]) -> dict[int, list[int]]:
    """Return the visible answers that the events of a record outdate, each with the roots of the changed items on which
    it relied. `view` is the state before the record."""
    after, changed = _find_changes(view, events)
    rows = list_ended_rows(events)
    ends = np.setdiff1d(_list_ends(view, rows[rows < view.adjacency.count]), changed)
    ends = ends[ends < view.scope.count]
    earlier = {each.relation.row for each in _load_dependents(view, ends) if each.change}
    consequences: dict[int, list[int]] = {}
    for source in _load_dependents(view, np.array([*changed, *ends], np.int64), _NextRecord(after, events)):
        if source.change and source.relation.row not in earlier:
            roots = consequences.setdefault(source.relation.source, [])
            roots += [] if source.current.root in roots else [source.current.root]
    return consequences
