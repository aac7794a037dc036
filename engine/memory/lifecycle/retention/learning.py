"""Learn from use: turn the hits of searches, and new answers and feedback, into state values and relations.

The state value `learned_version` of an answer is written with what was learned from it, so each citation and each
feedback counts once, also after a crash. The memories and facts that searches return together are only linked if
`limits.linked_hits` is set.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import combinations, islice

import numpy as np

from engine.database.projections.columns.grants import Grants
from engine.database.read import activation
from engine.database.read.answers import read_sources
from engine.database.read.node_sources import find_displays
from engine.database.read.read_view import ReadView
from engine.model.answer_query import read_answer_query
from engine.model.commands import FoldState, RecordUse, Relate, ReviseRelation, StateInput
from engine.model.principal import Principal
from engine.model.state import ItemState
from memql.catalog.kinds import ANSWER_KIND, CITED_WITH, RETRIEVED_WITH

_MAX_PAIRED_ITEMS = 8
"""An answer that cites more is a list, which says little about any two of its items."""
_FEEDBACK_GAINS = {"helpful": activation.HELPFUL, "wrong": activation.WRONG}


def plan_search_counts(view: ReadView, counts: Mapping[str, int], used_at: int) -> FoldState | None:
    """Return the command that records how often searches have returned these items; None if all are gone."""
    items = tuple(
        StateInput(
            id=id_,
            add={"access_count": count},
            set={"accessed_at": used_at, **_activate(view, item.root, count * activation.FOUND)},
        )
        for id_, count in counts.items()
        if (item := view.index.item(id_)) and not item.erased
    )
    return FoldState(items=items) if items else None


def _activate(view: ReadView, root: int, gain: float) -> Mapping[str, float]:
    return {"activation": max(0.0, activation.read_activation(view, root) + gain), "activated_at": view.now}


def find_unlearned_answers(view: ReadView) -> list[int]:
    """Return the dense ids of the answers that are new, or have new feedback."""
    scope = view.scope
    if ANSWER_KIND not in scope.columns.codes or view.catalog.is_declared(ANSWER_KIND):
        return []
    answers = np.flatnonzero(scope.visible_of_kinds(ANSWER_KIND))
    learned = scope.columns.state.get("learned_version", {})
    roots, versions = (scope.columns.column(name)[answers].tolist() for name in ("root", "version"))
    return [
        dense
        for dense, root, version in zip(answers.tolist(), roots, versions, strict=True)
        if learned.get(root, 0) < version
    ]


def plan_learning(view: ReadView, answers: list[int]) -> tuple[RecordUse, int]:
    """Return the command that learns from as many of these answers as fit into a record, and their number."""
    batch = _Batch(view)
    for dense in answers:
        batch.add_answer(view.items([dense])[0])
        if batch.is_full:
            break
    return batch.create_command(), len(batch.answers)


class _Batch:
    """What some answers add to their items, by root."""

    def __init__(self, view: ReadView) -> None:
        self._view = view
        self.answers: list[ItemState] = []
        self._items: dict[int, ItemState] = {}
        self._counts: defaultdict[int, Counter[str]] = defaultdict(Counter)
        self._gains: defaultdict[int, float] = defaultdict(float)
        self._pairs: Counter[tuple[int, int]] = Counter()

    @property
    def is_full(self) -> bool:
        """Whether the next answer might exceed a limit of the record."""
        limits = self._view.limits
        size = len(self.answers) + len(self._items) + len(self._pairs)
        return size + limits.relations_per_command >= limits.state_per_command

    def add_answer(self, answer: ItemState) -> None:
        view = self._view
        learned_version = int(view.state_values(answer.root).get("learned_version", 0))
        query = read_answer_query(answer.properties)
        cited = {
            source.current.root: source.current
            for source in read_sources(view, [answer.root])[answer.root]
            if _is_counted(source.relation.properties) and not source.current.erased
            # To be counted among many says nothing about a node.
            if not (query and query.label == source.relation.properties.get("label"))
        }
        self.answers.append(answer)
        self._items |= cited
        old_feedback = (
            view.history(answer.id)[learned_version - 1].properties.get("feedback") if learned_version else ""
        )
        for root in cited:
            if not learned_version:
                self._add(root, "cite_count", 1, activation.CITED)
            for feedback, sign in ((old_feedback, -1), (answer.properties.get("feedback"), 1)):
                if isinstance(feedback, str) and feedback in _FEEDBACK_GAINS:
                    self._add(root, f"{feedback}_count", sign, _FEEDBACK_GAINS[feedback])
        # Typed nodes are cited together because they are related already, and their graph is the application's.
        paired = sorted(root for root, item in cited.items() if not find_displays(view, item))
        if not learned_version and len(paired) <= _MAX_PAIRED_ITEMS and not view.catalog.is_declared(CITED_WITH):
            self._pairs.update(combinations(paired, 2))

    def _add(self, root: int, counter: str, count: int, gain: float) -> None:
        self._counts[root][counter] += count
        self._gains[root] += count * gain

    def create_command(self) -> RecordUse:
        items = (
            StateInput(id=self._items[root].id, add=dict(counts), set=_activate(self._view, root, self._gains[root]))
            for root, counts in self._counts.items()
        )
        progress = (StateInput(id=answer.id, set={"learned_version": answer.version}) for answer in self.answers)
        relations = _strengthen_relations(self._view, CITED_WITH, self._pairs, self._items)
        return RecordUse(items=(*items, *progress), relations=tuple(relations))


def _strengthen_relations(
    view: ReadView, kind: str, pairs: Mapping[tuple[int, int], int], items: Mapping[int, ItemState]
) -> Iterator[Relate | ReviseRelation]:
    """Yield a change for each pair of roots. Its weight approaches 1: a half after one use, two thirds after two."""
    steps = view.expand(sorted({source for source, _ in pairs}), "out", [kind])
    rows = dict(zip(zip(steps.origins.tolist(), steps.ends.tolist(), strict=True), steps.rows.tolist(), strict=True))
    for (source, target), added_count in pairs.items():
        old = view.relations([rows[source, target]])[0] if (source, target) in rows else None
        old_count = old.properties.get("count") if old else 0
        count = added_count + (max(0, old_count) if isinstance(old_count, int) else 0)
        weight, properties = count / (count + 1), {"count": count}
        if old:
            yield ReviseRelation(id=old.id, weight=weight, set=properties)
        else:
            ends = items[source].id, items[target].id
            yield Relate(source=ends[0], kind=kind, target=ends[1], weight=weight, properties=properties)


def _is_counted(properties: Mapping[str, object]) -> bool:
    """Return whether the answer has cited the item itself, and whoever recorded it could change the item."""
    return bool(properties.get("cited")) and not properties.get("implied") and not properties.get("read_only")


def pair_hits(principal: Principal, hits: Iterable[ItemState], first: int) -> list[tuple[str, str]]:
    """Return the pairs of ids to link among the first hits of a search, each with the older item first."""
    own = {hit.root: hit for hit in islice(hits, first) if hit.kind in ("Memory", "Fact") and principal.owns(hit.owner)}
    pairs = combinations((own[root] for root in sorted(own)), 2)
    return [(source.id, target.id) for source, target in pairs if _can_link(source, target)]


def _can_link(source: ItemState, target: ItemState) -> bool:
    """Return whether both are current and private to one owner: a link tells its readers what was searched for."""
    is_private = source.owner == target.owner and "organization" not in (source.domain, target.domain)
    return is_private and not any(end.retired or end.erased for end in (source, target))


def plan_links(view: ReadView, grants: Grants, pairs: Mapping[tuple[str, str], int]) -> RecordUse | None:
    """Return the command that adds these counts to the links between pairs of ids; None if none can be linked."""
    if view.catalog.is_declared(RETRIEVED_WITH):
        return None
    items = {id_: item for id_ in {id_ for pair in pairs for id_ in pair} if (item := view.index.item(id_))}
    sharers = {owner for owner in {item.owner for item in items.values()} if grants.count_in_force(owner, view.now)}
    # The link of an item that is not valid now would not be found, and be created again.
    versions = view.scope.visible_versions(np.array([item.root for item in items.values()], np.int64))
    items = {
        item.id: item
        for item, dense in zip(items.values(), versions, strict=True)
        if dense and item.owner not in sharers
    }
    counts = {
        (items[source].root, items[target].root): count
        for (source, target), count in pairs.items()
        if source in items and target in items and _can_link(items[source], items[target])
    }
    if not counts:
        return None
    by_root = {item.root: item for item in items.values()}
    return RecordUse(items=(), relations=tuple(_strengthen_relations(view, RETRIEVED_WITH, counts, by_root)))
