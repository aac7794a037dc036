"""Update the insights of a tenant, one group after the other."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from functools import partial

import structlog
from cachetools import LRUCache

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.embedding.contract import Embedder
from engine.memory.lifecycle.batch import WORKER, write_state
from engine.memory.lifecycle.insights.compression.compressor import Compression, Compressor
from engine.memory.lifecycle.insights.compression.episodes import Episode
from engine.memory.lifecycle.insights.compression.transcript import Transcript
from engine.memory.lifecycle.insights.derivations import DERIVATIONS
from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.groups import GroupKey, find_groups
from engine.memory.lifecycle.insights.reconciliation import DerivedInsight, InsightChange, Reconciler
from engine.memory.lifecycle.insights.summaries import (
    EntityFacts,
    find_missing_summaries,
    find_unsummarized_threads,
    plan_summaries,
    read_thread,
)
from engine.memory.lifecycle.insights.theme_insights import (
    find_communities_of_insights,
    find_untitled_themes,
    plan_themes,
    plan_title,
)
from engine.memory.llm.insight_writer import InsightWriter
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.llm.usage import UsageBudget
from engine.model.commands import StateInput
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, describe_for_log
from memql.compiler import Store
from memql.errors import Reason, Refusal

log = structlog.get_logger(__name__)

_MIN_RANK_CHANGE = 0.1
"""Share by which a rank must change to be written: each new memory changes all ranks a little."""
_REMEMBERED_EPISODES = 50_000
"""Episodes of which an updater remembers that they have nothing to summarize."""
_ModelResult = list[InsightChange] | Refusal | None


@dataclass(slots=True)
class Progress:
    """What a part of an update has written. `remaining_count` is the number of texts that it has left to the next one,
    and `problem` the reason, unless it was told to stop. `seconds_until_quiet`: when another conversation is due."""

    changes: list[InsightChange] = field(default_factory=list)
    remaining_count: int = 0
    problem: Refusal | None = None
    seconds_until_quiet: float | None = None


@dataclass(frozen=True, slots=True)
class InsightUpdater:
    """Updates insights. Several may run at once: what one of them has changed meanwhile, the others leave.

    `wait_ms` is how long it waits for the texts and vectors of the memories.
    """

    tenant: TenantInterface
    embedder: Embedder | None
    wait_ms: int
    _fruitless: LRUCache[str, bool] = field(default_factory=lambda: LRUCache(_REMEMBERED_EPISODES))

    def find_groups(self) -> list[GroupKey]:
        """Return the groups that may have insights."""
        with self.tenant.read_view(WORKER) as view:
            return find_groups(view)

    def preview(self, key: GroupKey) -> list[InsightChange]:
        """Return what an update of the group would change. Write nothing."""
        with self._read_view() as view:
            group = GroupData(view, key, self._actor_of)
            _, theme_changes = plan_themes(group)
            return [*theme_changes, *self._derive(group)]

    def update(self, key: GroupKey) -> list[InsightChange]:
        """Update all insights of a group, and the community and rank of each of its memories. Return the changes. Raise
        `RefusedError` if a store or the embedder is not available.

        Ranks are written last: a memory without one shows that an update is missing or was interrupted.
        """
        with self._read_view() as view:
            group = GroupData(view, key, self._actor_of)
            analysis, changes = plan_themes(group)
            changes += self._derive(group)
            communities = _state_changes(view, "community", analysis.communities)
            ranks = _state_changes(view, "rank", analysis.ranks)
        self._fold("community", communities)
        changes = [change for change in changes if self._write(change)]
        with self.tenant.read_view(WORKER) as view:
            insights = _state_changes(view, "community", find_communities_of_insights(view, key, analysis.themes))
        self._fold("community", insights)
        self._fold("rank", ranks)
        return changes

    def update_quickly(self, key: GroupKey) -> list[InsightChange]:
        """Update the insights of a group for which not all memories have to be read. Return the changes."""
        with self._read_view() as view:
            changes = list(self._derive(GroupData(view, key, self._actor_of), is_quick=True))
        return [change for change in changes if self._write(change)]

    def compress(self, key: GroupKey, should_stop: Callable[[], bool], *, is_dry_run: bool = False) -> Progress:
        """Retire the outdated insights of a group's episodes, and write the missing ones from quotations."""
        with self._read_view() as view:
            compressor = Compressor(Reconciler(view, key, self._actor_of))
            retired = [change for change in compressor.plan_retirements() if is_dry_run or self._write(change)]
            missing = compressor.find_missing(self._fruitless)
        progress = Progress(retired, seconds_until_quiet=compressor.seconds_until_quiet)
        if not (retired or missing):
            return progress
        with self._read_view() as view:
            # `should_stop` limits the time instead: this is no request that somebody waits for.
            compressor = Compressor(Reconciler(replace(view, is_overdue=lambda: False), key, self._actor_of))
            missing = compressor.find_missing(self._fruitless)
            for number, (compression, episode) in enumerate(missing):
                if should_stop():
                    progress.remaining_count = len(missing) - number
                    break
                change = compressor.plan_quotation(compression, episode, self._fruitless)
                progress.changes += [change] if change and (is_dry_run or self._write(change)) else []
        return progress

    def update_by_model(self, key: GroupKey, should_stop: Callable[[], bool]) -> Progress:
        """Let the language model, if there is one, write the missing titles, summaries and procedures of a group. What
        a failure, a limit or `should_stop` prevents is left to the next update."""
        if not isinstance(self.tenant.extractor, ModelFactExtractor):
            return Progress()
        with self.tenant.model_locks.hold({("insights", key)}):  # Two updates would pay for the same texts.
            return self._write_missing_texts(key, self.tenant.extractor.insight_writer, should_stop)

    def _write_missing_texts(self, key: GroupKey, writer: InsightWriter, should_stop: Callable[[], bool]) -> Progress:
        # No view is open during the calls, which may take minutes.
        with self.tenant.read_view(WORKER) as view:
            reconciler = Reconciler(view, key, self._actor_of)
            calls = [
                *(partial(self._write_thread, thread) for thread in find_unsummarized_threads(view, key)),
                *(partial(self._write_title, theme) for theme in find_untitled_themes(reconciler)),
                *(partial(self._write_summary, key, entity) for entity in find_missing_summaries(reconciler)),
                *(partial(self._write_episode, key, *each) for each in Compressor(reconciler).find_quotations()),
            ]
        progress = Progress(remaining_count=len(calls))
        budget = writer.model.create_budget()
        for call in calls:
            if should_stop():
                break
            if isinstance(result := call(writer, budget), Refusal):
                log.warning("insight not written", problem=describe_for_log(result))
                progress.problem = result
                break
            progress.changes += filter(self._write, result or ())
            progress.remaining_count -= 1
        return progress

    def _write_thread(self, thread: ItemState, writer: InsightWriter, budget: UsageBudget) -> _ModelResult:
        with self.tenant.read_view(WORKER) as view:
            text = read_thread(view, thread)
        # A summary of a part would pass for the whole.
        if text is None or sum(map(len, text.sentences)) > writer.model.options.request_characters:
            return None
        result = writer.write_thread_summary(text.sentences, budget)
        return [text.plan_summary(result[0])] if isinstance(result, tuple) else result

    def _write_title(self, theme: ItemState, writer: InsightWriter, budget: UsageBudget) -> _ModelResult:
        if not self._are_current([theme]):
            return None
        title = writer.write_title(str(theme.properties["text"]), budget)
        return [plan_title(theme, title, writer.model.name)] if isinstance(title, str) else title

    def _write_summary(
        self, key: GroupKey, entity: EntityFacts, writer: InsightWriter, budget: UsageBudget
    ) -> _ModelResult:
        if not self._are_current(entity.facts):
            return None
        if not isinstance(result := writer.write_summary(entity.texts, budget), tuple):
            return result
        with self.tenant.read_view(WORKER) as view:
            summaries = {entity.digest: entity.describe(*result, writer.model.name)}
            return list(plan_summaries(Reconciler(view, key, self._actor_of), summaries))

    def _write_episode(
        self, key: GroupKey, compression: Compression, episode: Episode, quotation: ItemState, writer: InsightWriter,
        budget: UsageBudget,
    ) -> _ModelResult:  # fmt: skip
        with self._read_view() as view:
            if not episode.is_current(view):
                return None
            transcript = Transcript(view, episode)
            texts = transcript.shorten(writer.model.options.request_characters)
        insight = compression.write(episode, transcript.days, texts, writer, budget)
        if not isinstance(insight, DerivedInsight):
            return insight
        with self.tenant.read_view(WORKER) as view:
            change = Reconciler(view, key, self._actor_of).plan_creation(compression.category, insight, quotation)
            return [change] if change and episode.is_current(view) else None

    def _are_current(self, items: Sequence[ItemState]) -> bool:
        """Earlier calls may have taken minutes, and what was forgotten meanwhile must not be sent."""
        columns = self.tenant.columns
        return bool((columns.column("died")[[item.dense for item in items]] > columns.position).all())

    def _read_view(self) -> AbstractContextManager[ReadView]:
        stores: Sequence[Store] = ("texts", "vectors") if self.embedder else ("texts",)
        return self.tenant.read_view(
            WORKER, ReadOptions(stores=stores, at_least=self.tenant.position, wait_ms=self.wait_ms)
        )

    def _derive(self, group: GroupData, *, is_quick: bool = False) -> Iterator[InsightChange]:
        reconciler = Reconciler(group.view, group.key, self._actor_of)
        for derivation in DERIVATIONS:
            if not (is_quick and derivation.reads_all_memories):
                yield from reconciler.plan_changes(derivation.category, derivation.derive(group), derivation.end_reason)
        yield from plan_summaries(reconciler, {})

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
        write_state(self.tenant, [StateInput(id=id_, set={name: value}) for id_, value in values.items()])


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
