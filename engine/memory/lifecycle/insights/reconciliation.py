"""Compare derived insights with the stored ones, and plan the writes that make them equal.

The external key of a derived insight has its category and its key. Each change is one command: the insight, what it
quotes and its evidence change together. What a person corrected or forgot stays that way.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Any, Literal

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions
from engine.memory.reads.overrides import is_forgotten
from engine.model.commands import (
    Command,
    Curate,
    DeriveInsight,
    Link,
    Relate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
)
from engine.model.key_scopes import item_scope
from engine.model.label_changes import is_label_change
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState, RelationState
from memql.types.values import instant

Category = Literal[
    "theme", "pattern", "change", "contradiction", "question", "summary", "conversation", "procedure", "thread"
]
SUCCESSOR_MARK = "~"
"""Separates the external key of an insight from a number, if an earlier one with the same key has ended."""
ActorLookup = Callable[[int], str]
"""Returns who wrote the record at a position."""
METHOD = "extractive"
STATEMENT = "updateInsights"
"""The command that the audit log shows."""
_MIN_CONFIDENCE_CHANGE, _MIN_WEIGHT_CHANGE = 0.05, 0.1
"""Changes below these are not written: they don't matter to a reader."""


@dataclass(frozen=True, slots=True)
class DerivedInsight:
    """An insight that follows from the data of one owner and domain.

    `key` names it among the insights of its category, and stays the same as data is added. `sources` are the ids of
    items whose words its text repeats: it is erased with any of them. `evidence` has memories with their weights, from
    0 to 1; for a summary, facts. `about` is the id of the entity that it describes. `valid_from` is in
    microseconds; None means from when it is written.
    """

    key: str
    text: str
    confidence: float
    sources: Sequence[str]
    evidence: Mapping[str, float]
    tags: Sequence[str] = ()
    properties: Mapping[str, Any] = field(default_factory=dict)
    about: str | None = None
    valid_from: int | None = None


@dataclass(frozen=True, slots=True)
class InsightChange:
    """An insight to create, revise or retire, with the command for it. `id` is None for a new one."""

    action: Literal["created", "revised", "retired"]
    category: Category
    id: str | None
    text: str
    tags: Sequence[str]
    memory_count: int
    command: Command
    title: str | None = None


@dataclass(frozen=True, slots=True)
class Reconciler:
    """Plans the changes of the insights of one group. They are read in `view`."""

    view: ReadView
    key: GroupKey
    actor_of: ActorLookup

    def plan_changes(
        self, category: Category, insights: Iterable[DerivedInsight], end_reason: str, kept: Collection[str] = ()
    ) -> Iterator[InsightChange]:
        """Yield the changes after which the stored insights of a category are equal to `insights`. Those that no longer
        follow are retired for `end_reason`, unless their keys are in `kept`."""
        stored = self.list_stored(category)
        current = dict(stored)
        # An undo can bring an insight back beside its successor. The one that was written last stays.
        duplicates = [item for key, item in stored if item is not current[key]]
        for insight in insights:
            if item := current.pop(insight.key, None):
                if steps := list(self._plan_revision(item, insight)):
                    yield self._create_change("revised", category, item.id, insight, steps)
            elif change := self.plan_creation(category, insight):
                yield change
        for item in (*(item for key, item in current.items() if key not in kept), *duplicates):
            yield plan_retirement(category, item, end_reason)

    def plan_creation(
        self, category: Category, insight: DerivedInsight, replaced: ItemState | None = None
    ) -> InsightChange | None:
        """Return the change that creates an insight, and retires `replaced` with it; None unless `can_create`."""
        if not (external_key := self._find_free_key(f"{category}:{insight.key}", replaced)):
            return None
        steps = list(self._plan_creation_steps(category, insight, external_key))
        steps += [plan_retirement(category, replaced, "it was written anew").command] if replaced else []
        return self._create_change("created", category, None, insight, steps)

    def list_stored(self, category: Category) -> list[tuple[str, ItemState]]:
        """Return the stored insights of a category with their keys, in the order of writing."""
        items = self.view.items(group_versions(self.view, self.key, "Insight").tolist())
        prefix, keys = f"{category}:", (str(item.properties.get("external_key")) for item in items)
        return [
            (key.removeprefix(prefix).partition(SUCCESSOR_MARK)[0], item)
            for key, item in zip(keys, items, strict=True)
            if key.startswith(prefix)
        ]

    def read_stored(self, category: Category) -> dict[str, ItemState]:
        """Return the stored insights of a category by their keys."""
        return dict(self.list_stored(category))

    def can_create(self, category: Category, key: str, replaced: ItemState | None = None) -> bool:
        """Return whether an insight with this key would be created: there is none but `replaced`, and no person has
        forgotten it."""
        return self._find_free_key(f"{category}:{key}", replaced) is not None

    def _find_free_key(self, external_key: str, replaced: ItemState | None) -> str | None:
        return find_free_key(self.view, item_scope("Insight", self.key.owner), external_key, replaced)

    def _create_change(
        self, action: Literal["created", "revised"], category: Category, id_: str | None, insight: DerivedInsight,
        steps: Sequence[Command],
    ) -> InsightChange:  # fmt: skip
        # Refused if something that the text repeats has changed since it was read.
        command = Curate(
            statement=STATEMENT, read_at=self.view.position, read=tuple(insight.sources), steps=tuple(steps)
        )
        memory_count = insight.properties.get("memory_count", len(insight.evidence))
        title = insight.properties.get("title")
        return InsightChange(action, category, id_, insight.text, insight.tags, memory_count, command, title)

    def _plan_creation_steps(self, category: Category, insight: DerivedInsight, external_key: str) -> Iterator[Command]:
        valid_from = None if insight.valid_from is None else instant(insight.valid_from)
        links = [Link(kind="DERIVED_FROM", target=source, valid_from=valid_from) for source in insight.sources]
        links += [Link(kind="ABOUT", target=insight.about)] if insight.about else []
        yield DeriveInsight(
            text=insight.text, category=category, tags=tuple(insight.tags) or None, confidence=insight.confidence,
            owner=self.key.owner, domain=self.key.domain, external_key=external_key,
            properties={"method": METHOD, **insight.properties},
            links=tuple(links), valid_from=valid_from,
        )  # fmt: skip
        yield from _update_evidence("@0", insight.evidence, ())

    def _plan_revision(self, item: ItemState, insight: DerivedInsight) -> Iterator[Command]:
        """Yield what changes a stored insight. If somebody else wrote its last version, only the evidence changes."""
        if self.has_derived_text(item):
            if changes := _changed_properties(item, insight):
                yield ReviseItem(id=item.id, set=changes, if_version=item.version)
            sources = {source for _, source in self._read_relations(item, "DERIVED_FROM")}
            for source in insight.sources:
                if source not in sources:
                    yield Relate(source=item.id, kind="DERIVED_FROM", target=source)
        yield from _update_evidence(item.id, insight.evidence, self._read_relations(item, "SUPPORTS"))

    def has_derived_text(self, item: ItemState) -> bool:
        """Return whether the server wrote this version of the insight, or an equal one that an undo restored."""
        if self.actor_of(item.born) == CONSOLIDATION_ID:
            return True
        versions = self.view.index.items(self.view.index.versions(item.root)).values()
        return any(
            (version.properties == item.properties or is_label_change(version, item))
            and self.actor_of(version.born) == CONSOLIDATION_ID
            for version in versions
        )

    def _read_relations(self, item: ItemState, kind: str) -> list[tuple[RelationState, str]]:
        """Return the relations of an insight with the ids of their other ends."""
        steps = self.view.expand([item.root], "in" if kind == "SUPPORTS" else "out", [kind])
        ends = {end.root: end.id for end in self.view.last_known_items(steps.ends.tolist())}
        relations = self.view.relations(steps.rows)
        return [(relation, ends[end]) for relation, end in zip(relations, steps.ends.tolist(), strict=True)]


def find_free_key(view: ReadView, scope: str, external_key: str, replaced: ItemState | None = None) -> str | None:
    """Return the external key of a new derived item. Return None if a person has forgotten or replaced it, or if
    another update has created it after the view was opened."""
    for number in count(2):
        if not (root := view.index.root_by_key(scope, external_key)):
            return external_key
        item = next(iter(view.last_known_items([root])), None)
        has_ended = item and item.retired and not is_forgotten(view, item)
        if not (has_ended or (replaced and replaced.root == root)):
            return None
        external_key = f"{external_key.partition(SUCCESSOR_MARK)[0]}{SUCCESSOR_MARK}{number}"
    return None


def plan_retirement(category: Category, item: ItemState, reason: str) -> InsightChange:
    """Return the change that retires this version of an insight."""
    text, tags, title = map(item.properties.get, ("text", "tags", "title"))
    return InsightChange(
        "retired", category, item.id, str(text), [str(tag) for tag in tags] if isinstance(tags, list) else [], 0,
        RetireItem(id=item.id, if_version=item.version, reason=reason), title if isinstance(title, str) else None,
    )  # fmt: skip


def _changed_properties(item: ItemState, insight: DerivedInsight) -> dict[str, Any]:
    new_values = {"text": insight.text, "tags": list(insight.tags) or None, **insight.properties}
    changes = {name: value for name, value in new_values.items() if item.properties.get(name) != value}
    confidence = item.properties.get("confidence")
    if changes or not isinstance(confidence, float) or abs(confidence - insight.confidence) >= _MIN_CONFIDENCE_CHANGE:
        changes["confidence"] = insight.confidence
    return changes


def _update_evidence(
    insight: str, evidence: Mapping[str, float], relations: Sequence[tuple[RelationState, str]]
) -> Iterator[Command]:
    supporting_memories = {memory for _, memory in relations}
    for relation, memory in relations:
        if memory not in evidence:
            yield RetireRelation(id=relation.id)
        elif abs(relation.weight - evidence[memory]) >= _MIN_WEIGHT_CHANGE:
            yield ReviseRelation(id=relation.id, weight=evidence[memory])
    for memory, weight in evidence.items():
        if memory not in supporting_memories:
            yield Relate(source=memory, kind="SUPPORTS", target=insight, weight=weight)
