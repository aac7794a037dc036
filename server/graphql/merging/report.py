"""The rule for `operations`: one report of a tenant from those of its journals."""

import asyncio
from collections import Counter, defaultdict
from dataclasses import replace
from typing import Any

from engine.database.read.request_times import Durations
from engine.memory.lifecycle.reading_backlog import UnreadEstimate
from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import Partition, describe_partition
from memql.errors import unavailable
from server.graphql.journal_calls.calls import gather
from server.graphql.merging.merges import add_up, add_up_by
from server.graphql.merging.root_field import Answer, FailedPartError, RootField, check_answers
from server.graphql.queries.analytics.performance import Performance, summarize_minutes
from server.graphql.queries.operations import ModelBacklog, ModelState, Operations, Phase, WorkerProgress
from server.graphql.queries.partition_load import PartitionState

_RESPONSE_SECONDS = 10
"""Time after which a journal counts as unavailable. Operators need the report most while one is."""
_WORST_PHASES = Phase.FAILED, Phase.REBUILDING, Phase.OPENING, Phase.FOLLOWING


async def read_operations(field: RootField) -> Operations:
    """A journal may be missing only from a report that says so, which is one with `partitions`."""
    failures: dict[Partition, RefusedError | FailedPartError] = {}

    async def ask(partition: Partition) -> list[Answer]:
        try:
            return check_answers([await asyncio.wait_for(field.run(partition), _RESPONSE_SECONDS)])
        except TimeoutError:
            message = f"{describe_partition(partition)} has not responded in {_RESPONSE_SECONDS} s"
            refusal = unavailable("PARTITION_UNAVAILABLE", message, "retry in a moment", is_temporary=True)
            failures[partition] = RefusedError(refusal)
        except (RefusedError, FailedPartError) as error:
            failures[partition] = error
        return []

    answers = [answer for each in await gather(ask, field.journals) for answer in each]
    if failures and not (answers and answers[0].value.partitions):
        raise next(iter(failures.values()))
    report = _merge(answers, field.context.tenants.settings.settings.limits.slow_queries)
    states, lags = {each.name: each for each in report.partitions}, answers[0].notes["copy_lags"]
    for partition, failure in failures.items():
        problem = (
            failure.refusal.problems[0].message
            if isinstance(failure, RefusedError)
            else failure.answer.errors[0]["message"]
        )
        states[str(partition)] = PartitionState(name=str(partition), load=None, copy_lag=None, problem=problem)
    names = map(str, field.journals) if states else ()
    return replace(report, partitions=[replace(states[name], copy_lag=lags.get(name)) for name in names])


def _merge(answers: list[Answer], max_slow_queries: int) -> Operations:
    parts: list[Operations] = [each.value for each in answers]
    merged = add_up(parts)
    subscriptions = add_up_by(merged.subscriptions, lambda each: (each.principal, each.name))
    backups = [
        replace(backup, newer_records=sum(it.value.position - it.notes["backups"].get(place, 0) for it in answers))
        for backup, place in zip(parts[0].backups, answers[0].notes["backups"], strict=True)
    ]
    return replace(
        merged, workers=_merge_workers(answers), performance=_merge_performance(answers), backups=backups,
        slow_queries=sorted(merged.slow_queries, key=lambda each: -each.started_at)[:max_slow_queries],
        subscriptions=sorted(subscriptions, key=lambda each: -each.count), settings=parts[0].settings,
        embedder=_find_worst([each.embedder for each in parts]),
        language_model=_find_worst([each.language_model for each in parts]),
        model_backlog=_merge_backlogs([each.model_backlog for each in parts if each.model_backlog]),
    )  # fmt: skip


def _merge_workers(answers: list[Answer]) -> list[WorkerProgress]:
    workers = defaultdict[str, list[WorkerProgress]](list)
    for answer in answers:
        for worker in answer.value.workers:
            problem = worker.problem and f"{describe_partition(answer.partition)}: {worker.problem}"
            workers[worker.name].append(replace(worker, problem=problem))
    return [
        replace(add_up(group), phase=min((each.phase for each in group), key=_WORST_PHASES.index))
        for group in workers.values()
    ]


def _merge_performance(answers: list[Answer]) -> Performance:
    """Percentiles don't add up, so the journals send their histograms."""
    parts: list[Performance] = [each.value.performance for each in answers]
    steps: dict[int, Any] = {start: Counter() for start, _ in answers[0].notes["minutes"]}
    for start, pairs in (minute for each in answers for minute in each.notes["minutes"] if minute[0] in steps):
        steps[start].update(dict(pairs))
    last_hour, minutes = summarize_minutes({start: Durations(each) for start, each in steps.items()})
    return Performance(
        last_hour=last_hour, minutes=minutes, caches=add_up_by(add_up(parts).caches, lambda each: each.name),
        consolidation_lag_seconds=max(each.consolidation_lag_seconds for each in parts),
    )  # fmt: skip


def _find_worst(models: list[ModelState]) -> ModelState:
    return max(models, key=lambda each: (each.state == "failed", each.problem is not None, each.state == "loading"))


def _merge_backlogs(backlogs: list[ModelBacklog]) -> ModelBacklog | None:
    if not backlogs:
        return None
    merged = add_up(backlogs)
    unread = UnreadEstimate(merged.unread_messages, merged.estimated_calls, int(merged.estimated_input_tokens))
    seconds = max(each.waiting_seconds for each in backlogs)
    return replace(merged, waiting_seconds=seconds, notice=unread.describe() if unread.calls else None)
