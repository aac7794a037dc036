"""Update the insights of a tenant, one group after the other."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass

import structlog

from engine.embedding.contract import Embedder
from engine.lifecycle.batch import WORKER
from engine.lifecycle.insights.derivations import DERIVATIONS
from engine.lifecycle.insights.group_data import GroupData
from engine.lifecycle.insights.groups import GroupKey, find_groups
from engine.lifecycle.insights.insight import DerivedInsight
from engine.lifecycle.insights.reconciliation import InsightChange, Reconciler
from engine.lifecycle.insights.summaries import EntityFacts, find_missing_summaries, plan_summaries
from engine.lifecycle.insights.theme_insights import (
    describe_theme,
    find_communities_of_insights,
    find_ended_communities,
)
from engine.lifecycle.insights.theme_titles import find_untitled_themes, keep_written_title, plan_title
from engine.lifecycle.themes.theme import Theme, analyze_group
from engine.llm.model_extractor import ModelFactExtractor
from engine.model.commands import FoldState, StateInput
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import RefusedError, describe_for_log, unwrap
from engine.tenant_interface import TenantInterface
from memql.compiler import Store
from memql.errors import Reason, Refusal

log = structlog.get_logger(__name__)

_MIN_RANK_CHANGE = 0.1
"""Share by which a rank must change to be written: each new memory changes all ranks a little."""


@dataclass(frozen=True, slots=True)
class InsightUpdater:
    """Updates insights. Several may run at once: what one of them has changed meanwhile, the others leave.

    `wait_ms` is how long it waits for the texts and vectors of the memories.
    """

    tenant: TenantInterface
    embedder: Embedder | None
    wait_ms: int

    def find_groups(self) -> list[GroupKey]:
        """Return the groups that may have insights."""
        with self.tenant.read_view(WORKER) as view:
            return find_groups(view)

    def preview(self, key: GroupKey) -> list[InsightChange]:
        """Return what an update of the group would change. Write nothing."""
        with self._read_view() as view:
            group = GroupData(view, key, self._actor_of)
            return [*self._plan_themes(group).changes, *self._derive(group)]

    def update(self, key: GroupKey) -> list[InsightChange]:
        """Update all insights of a group, and the community and rank of each of its memories. Return the changes. Raise
        `RefusedError` if a store or the embedder is not available.

        Ranks are written last: a memory without one shows that an update is missing or was interrupted.
        """
        with self._read_view() as view:
            group = GroupData(view, key, self._actor_of)
            plan, derived_changes = self._plan_themes(group), list(self._derive(group))
            communities = _state_changes(view, "community", plan.communities)
            ranks = _state_changes(view, "rank", plan.ranks)
        self._fold("community", communities)
        changes = [change for change in (*plan.changes, *derived_changes) if self._write(change)]
        with self.tenant.read_view(WORKER) as view:
            insights = _state_changes(view, "community", find_communities_of_insights(view, key, plan.themes))
        self._fold("community", insights)
        self._fold("rank", ranks)
        return changes

    def update_quickly(self, key: GroupKey) -> list[InsightChange]:
        """Update the insights of a group for which not all memories have to be read. Return the changes."""
        with self._read_view() as view:
            changes = list(self._derive(GroupData(view, key, self._actor_of), is_quick=True))
        return [change for change in changes if self._write(change)]

    def update_by_model(self, key: GroupKey, should_stop: Callable[[], bool]) -> list[InsightChange]:
        """Let the language model, if there is one, write the missing titles and summaries of a group. Return the
        changes. What a failure, a limit or `should_stop` prevents is left to the next update."""
        if not isinstance(self.tenant.extractor, ModelFactExtractor):
            return []
        # No view is open during the calls, which may take minutes.
        with self.tenant.read_view(WORKER) as view:
            reconciler = Reconciler(view, key, self._actor_of)
            themes, entities = find_untitled_themes(reconciler), find_missing_summaries(reconciler)
        writer = self.tenant.extractor.insight_writer
        budget, model = writer.create_budget(), writer.model.name
        changes: list[InsightChange] = []
        summaries: dict[str, DerivedInsight] = {}
        subjects: list[ItemState | EntityFacts] = [*themes, *entities]
        for subject in subjects:
            if should_stop():
                break
            result: object
            if isinstance(subject, ItemState):
                if isinstance(result := writer.write_title(str(subject.properties["text"]), budget), str):
                    changes.append(plan_title(subject, result, model))
            elif isinstance(result := writer.write_summary(subject.texts, budget), tuple):
                summaries[subject.digest] = subject.describe(result[0], result[1], model)
            if isinstance(result, Refusal):
                log.warning("insight not written", problem=describe_for_log(result))
                break
        if summaries:
            with self.tenant.read_view(WORKER) as view:
                changes += plan_summaries(Reconciler(view, key, self._actor_of), summaries)
        return [change for change in changes if self._write(change)]

    def _read_view(self) -> AbstractContextManager[ReadView]:
        stores: Sequence[Store] = ("texts", "vectors") if self.embedder else ("texts",)
        return self.tenant.read_view(
            WORKER, ReadOptions(stores=stores, at_least=self.tenant.position, wait_ms=self.wait_ms)
        )

    def _derive(self, group: GroupData, *, is_quick: bool = False) -> Iterator[InsightChange]:
        reconciler = Reconciler(group.view, group.key, self._actor_of)
        for derivation in DERIVATIONS:
            if not (is_quick and derivation.reads_all_memories):
                yield from reconciler.plan_changes(
                    derivation.category, derivation.derive(group), derivation.end_reason
                )  # fmt: skip
        yield from plan_summaries(reconciler, {})

    def _plan_themes(self, group: GroupData) -> "_ThemePlan":
        view, limits = group.view, self.tenant.limits
        reserved = find_ended_communities(view, group.key)
        analysis = analyze_group(group.memories, limits.theme_memories, limits.theme_evidence, reserved)
        reconciler = Reconciler(view, group.key, self._actor_of)
        stored, derived = reconciler.read_stored("theme"), (describe_theme(view, theme) for theme in analysis.themes)
        insights = (keep_written_title(insight, stored.get(insight.key)) for insight in derived)
        changes = list(reconciler.plan_changes("theme", insights, "too few memories support it"))
        ids = [memory.id for memory in group.memories.memories]
        communities = dict(zip(ids, analysis.communities.tolist(), strict=True))
        ranks = dict(zip(ids, analysis.ranks.round(3).tolist(), strict=True))
        return _ThemePlan(analysis.themes, communities, ranks, changes)

    def _actor_of(self, position: int) -> str:
        record = self.tenant.record(position)
        return record.actor if record else ""

    def _write(self, change: InsightChange) -> bool:
        """Write a change. Return False if something that it depends on has changed since it was read: the next update
        will see that."""
        result = self.tenant.write_sync(change.command, WORKER)
        if isinstance(result, Receipt):
            return True
        if result.reason is Reason.UNAVAILABLE:
            raise RefusedError(result)
        log.info("insight not updated", problem=describe_for_log(result))
        return False

    def _fold(self, name: str, values: Mapping[str, float]) -> None:
        updates = [StateInput(id=id_, set={name: value}) for id_, value in values.items()]
        max_updates = self.tenant.limits.state_per_command
        for start in range(0, len(updates), max_updates):
            unwrap(self.tenant.write_sync(FoldState(items=tuple(updates[start : start + max_updates])), WORKER))


@dataclass(frozen=True, slots=True)
class _ThemePlan:
    """What an update of the themes of a group writes. Communities and ranks are by the ids of memories."""

    themes: Sequence[Theme]
    communities: Mapping[str, int]
    ranks: Mapping[str, float]
    changes: list[InsightChange]


def _state_changes(view: ReadView, name: str, values: Mapping[str, float]) -> dict[str, float]:
    """Return the state values that differ from the current ones; for ranks, by enough to matter."""
    current = view.scope.columns.state.get(name, {})
    min_change = _MIN_RANK_CHANGE if name == "rank" else 0.0
    changes: dict[str, float] = {}
    for id_, value in values.items():
        item = view.index.item(id_)
        old_value = current.get(item.root) if item else value
        if old_value is None or abs(value - old_value) > min_change * old_value:
            changes[id_] = value
    return changes
