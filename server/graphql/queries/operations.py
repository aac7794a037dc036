"""The fields `operations`, `consolidation` and `tenants`: the state of the server and of its tenants."""

import re
from enum import Enum
from pathlib import Path
from typing import Any, cast

import strawberry
from strawberry.scalars import JSON

from engine.database.backup.backup_log import BackupEntry, read_backup_log
from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.read.slow_queries import SlowQuery as MeasuredQuery
from engine.memory.lifecycle.revision.label_changes import find_outdated_streams
from engine.memory.lifecycle.state import find_pending_events
from engine.memory.lifecycle.workers.fact_worker import FactWorker
from engine.memory.lifecycle.workers.worker import ConsolidationWorker
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.runtime.worker import WorkerStatus
from engine.tenant.tenant import Tenant
from engine.text.fact_extractor import FactExtractor
from engine.text.languages.detection import are_often_foreign
from memql.errors import Refusal
from server import __version__
from server.config.embedder_choice import FOREIGN_TEXTS, MULTILINGUAL_ADVICE, SAMPLED_MESSAGES, embedder_status
from server.config.setting_descriptions import setting_descriptions
from server.config.settings import LoadedSettings, setting_fields, setting_value, variable_name
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.queries.analytics.performance import Performance, measure_performance
from server.graphql.queries.partition_load import PartitionState, measure_partition
from server.graphql.tenant_access import TenantAccess
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.scalars import Position, Timestamp, member

_URL_CREDENTIALS = re.compile(r"(?<=//)[^/@\s]+@")


@strawberry.enum(name="WorkerPhase", description="What a background worker is doing.")
class Phase(Enum):
    OPENING = member("opening", "It is opening its files.")
    FOLLOWING = member("following", "It processes new records as they are written.")
    REBUILDING = member("rebuilding", "It is being rebuilt from the journal.")
    FAILED = member("failed", "It has stopped: `problem` says why.")


@strawberry.type(description="A background worker of a tenant: a store, or consolidation.")
class WorkerProgress:
    name: str = field("`graph`, `vectors`, `texts`, `consolidation`, or `facts` for a language model.")
    phase: Phase = field("What it is doing.")
    position: Position = field("Journal position up to which it has processed the records.")
    lag: int = field("Number of journal positions that it is behind.")
    problem: str | None = field("Why it has failed or waits; null if it does not.")


@strawberry.type(description="A MemQL query that took at least `limits.slow_query_ms`.")
class SlowQuery:
    text: str = field("Text of the query, without its parameters. `memqlExplain` returns its plan.")
    principal: strawberry.ID = field("The principal that sent it.")
    started_at: Timestamp = field("When it began.")
    milliseconds: float = field("How long it took.")
    rows: int | None = field("Number of rows; null if it was refused or stopped.")


@strawberry.type(description="Running subscriptions of one principal with the same name.")
class RunningSubscriptions:
    principal: strawberry.ID = field("The principal that subscribed.")
    name: str | None = field("Name of the operation; null if it has none.")
    count: int = field("Number of subscriptions.")


@strawberry.type(description="A model that the server uses.")
class ModelState:
    name: str | None = field("Name of the model; null if there is none.")
    state: str = field("`none`, `loading`, `ready` or `failed`.")
    problem: str | None = field("What is wrong, and what to do; null if nothing is.")


@strawberry.type(description="What the language model has yet to read in a tenant.")
class ModelBacklog:
    waiting_events: int = field("Number of consolidated events that it will read in the background.")
    waiting_seconds: float = field("Time since the oldest of them was recorded; 0 if there is none.")
    problem: str | None = field("The failure or limit that delays them; null if there is none.")
    unread_messages: int = field(
        "Number of messages that were consolidated without a model. Only the mutation `consolidate` reads them."
    )
    estimated_calls: int = field("About how many calls `consolidate` takes for all events; 0 without unread messages.")
    estimated_input_tokens: float = field("About how many input tokens these calls have.")
    notice: str | None = field("The unread messages and their cost as a sentence; null if they take no call.")


@strawberry.type(description="The last backup of a tenant to a place.")
class Backup:
    place: str | None = field("A directory or a bucket; null unless you administer all tenants of the server.")
    position: Position = field("Position of the last journal record in it.")
    created_at: Timestamp = field("When it was made.")
    newer_records: int = field("Number of records that were written since, in all journals of the tenant.")


@strawberry.type(description="A setting of the server.")
class Setting:
    name: str = field("Name, such as `limits.read_rows`.")
    value: JSON | None = field("The value in use.")
    origin: str = field("Where it was set: a flag, a variable, a file, or `default`.")
    variable: str = field("The environment variable that sets it.")
    description: str = field("What the setting is for.")


@strawberry.type(description="The state of a tenant and of its server.")
class Operations:
    version: str = field("Version of the server.")
    position: Position = field("Position of the last journal record, with partitions that of the home.")
    workers: list[WorkerProgress] = field("The stores, and consolidation and the models if they are on.")
    pending_events: int = field("Number of events that have not been consolidated yet.")
    performance: Performance = field("Latency, throughput, cache hits and the lag of consolidation.")
    slow_queries: list[SlowQuery] = field(
        "The last `limits.slow_queries` slow queries of this tenant, newest first. They are forgotten when the "
        "tenant is closed, and when something is erased."
    )
    subscriptions: list[RunningSubscriptions] = field("The running subscriptions of this tenant.")
    embedder: ModelState = field("The embedding model.")
    language_model: ModelState = field("The language model that finds facts.")
    model_backlog: ModelBacklog | None = field("What it has yet to read; null without a model or consolidation.")
    backups: list[Backup] = field(
        "The last backup to each place, newest first, as `memql backup` has noted them beside the tenant's data."
    )
    settings: list[Setting] | None = field(
        "All settings of the server, without secrets; null unless you administer all of its tenants."
    )
    partitions: list[PartitionState] = field(
        "The home and the partitions; empty if the tenant has none. If you select this, an unavailable one is reported "
        "here and left out of the other fields. Otherwise the request fails."
    )


@strawberry.type(
    name="Tenant", description="A tenant: a separate set of data with its own journal, stores and API keys."
)
class TenantSummary:
    name: str = field("Name of the tenant, as in the header `X-MemQL-Tenant`.")
    position: Position = field("Position of the last journal record, with partitions that of its home; 0 for none.")
    bytes: float = field("Size on disk, in bytes.")
    partitions: int = field("Number of its partitions; 0 if it has none.")


async def _list_tenants(info: ResolverInfo) -> list[TenantSummary]:
    summaries = await info.context.list_tenants()
    return [
        TenantSummary(
            name=each.name, position=Position(each.position), bytes=each.size, partitions=each.partition_count
        )
        for each in summaries
    ]


TENANTS = strawberry.field(
    resolver=_list_tenants,
    description="The tenants that you administer: all of them, or the one that your credentials belong to.",
)


@strawberry.type(description="The progress of consolidation, which makes memories from events in the background.")
class Consolidation:
    pending_events: int = field("Number of events that you may see and that have not been consolidated yet.")
    pending_streams: int = field(
        "Number of streams that you may see and to which a change of labels or of `fiction` is yet to be applied."
    )
    problem: str | None = field(
        "What consolidation waits for, such as an embedding model that does not respond; null if it runs."
    )


async def read_consolidation(context: Context) -> Consolidation | None:
    """Return the progress for the caller; None if consolidation is off. Raise `RefusalError` if the tenant can't be
    read."""

    # The tuple tells a result of None from a refusal.
    def work(tenant: Tenant) -> tuple[Consolidation | None] | Refusal:
        status = next((each for each in tenant.statuses() if each.name == ConsolidationWorker.name), None)
        if status is None:
            return (None,)
        with tenant.read_view(context.principal, ANY_TIME) as view:
            pending_count = len(find_pending_events(view.scope))
            streams = len(view.last_known_items(it for it in find_outdated_streams(tenant) if it < view.scope.count))
        return (Consolidation(pending_events=pending_count, pending_streams=streams, problem=status.problem or None),)

    result = await context.run_on_tenant(work)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result[0]


async def resolve_consolidation(info: ResolverInfo) -> Consolidation | None:
    return await read_consolidation(info.context)


async def read_operations(info: ResolverInfo) -> Any:
    """Return the state of the tenant and of the server. Only administrators may call this."""
    context, tenants = info.context, info.context.tenants
    is_server_administrator = context.identity.tenant is None
    lists_partitions = context.route.partitions and "partitions" in (it.name for it in requested_fields(info._raw_info))

    def work(tenant: Tenant) -> Operations | Refusal:
        with tenant.read_view(context.principal, ANY_TIME) as view:
            pending_events, performance = len(find_pending_events(view.scope)), measure_performance(tenant, view)
            embedder, partitions = _embedder_state(tenants, view), []
            if lists_partitions:
                partitions.append(measure_partition(tenants, tenant, view, pending_events, performance.last_hour))
        backups = read_backup_log(tenant.directory)
        if context.merged_part:
            context.merged_part.notes.update(_note_for_merge(tenants, tenant, backups))
        return Operations(
            version=__version__,
            position=Position(tenant.position),
            workers=[_worker_progress(status) for status in tenant.statuses()],
            pending_events=pending_events,
            performance=performance,
            slow_queries=[_slow_query(query) for query in tenant.slow_queries.newest_first()],
            subscriptions=[
                RunningSubscriptions(principal=strawberry.ID(principal), name=name, count=count)
                for (principal, name), count in tenants.count_subscriptions(tenant.name).most_common()
            ],
            embedder=embedder,
            language_model=_language_model_state(tenants.registry.extractor),
            model_backlog=_model_backlog(tenant.fact_worker) if tenant.fact_worker else None,
            backups=_list_backups(backups, tenant.position, with_places=is_server_administrator),
            settings=_list_settings(tenants.settings) if is_server_administrator else None,
            partitions=partitions,
        )

    result = await context.run_on_tenant(work)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result


def _note_for_merge(tenants: TenantAccess, tenant: Tenant, backups: list[BackupEntry]) -> dict[str, Any]:
    positions = tenants.copier.find_positions(tenant)
    return {
        "minutes": [(start, list(it.steps.items())) for start, it in tenant.request_times.read_last_hour().items()],
        "backups": {each.place: each.position for each in backups},
        "copy_lags": {str(number): tenant.position - it for number, it in positions.items() if it is not None},
    }


def _worker_progress(status: WorkerStatus) -> WorkerProgress:
    return WorkerProgress(
        name=status.name, phase=Phase(status.phase.value), position=Position(status.position),
        lag=status.target - status.position, problem=status.problem or None,
    )  # fmt: skip


def _model_backlog(worker: FactWorker) -> ModelBacklog:
    waiting, unread = worker.count_waiting(), worker.estimate_unread()
    return ModelBacklog(
        waiting_events=waiting.count, waiting_seconds=waiting.seconds, problem=worker.problem or None,
        unread_messages=unread.count, estimated_calls=unread.calls, estimated_input_tokens=unread.input_tokens,
        notice=unread.describe() if unread.calls else None,
    )  # fmt: skip


def _slow_query(query: MeasuredQuery) -> SlowQuery:
    return SlowQuery(
        text=query.text, principal=strawberry.ID(query.principal), started_at=Timestamp(query.started_at),
        milliseconds=round(query.milliseconds, 1), rows=query.rows,
    )  # fmt: skip


def _list_backups(entries: list[BackupEntry], position: int, *, with_places: bool) -> list[Backup]:
    return [
        Backup(
            place=_URL_CREDENTIALS.sub("", entry.place) if with_places else None, position=Position(entry.position),
            created_at=Timestamp(entry.created_at), newer_records=max(position - entry.position, 0),
        )
        for entry in entries
    ]  # fmt: skip


def _embedder_state(tenants: TenantAccess, view: ReadView) -> ModelState:
    status = embedder_status(tenants.settings.settings, tenants.registry.embedder)
    return ModelState(name=status.model, state=status.state, problem=status.problem or _advise_on_languages(view))


def _advise_on_languages(view: ReadView) -> str | None:
    if view.embedder is None or view.embedder.reads_all_scripts:
        return None
    events = view.items(view.scope.visible_of_kinds("Event").nonzero()[0][-SAMPLED_MESSAGES:].tolist())
    texts = [str(event.properties.get("content") or "") for event in events]
    return f"{FOREIGN_TEXTS}; {MULTILINGUAL_ADVICE}" if are_often_foreign(texts) else None


def _language_model_state(extractor: FactExtractor) -> ModelState:
    if not isinstance(extractor, ModelFactExtractor):
        return ModelState(name=None, state="none", problem=None)
    problem = extractor.model.problem
    return ModelState(
        name=extractor.model.name, state="failed" if problem else "ready", problem=str(problem) if problem else None
    )


def _list_settings(loaded_settings: LoadedSettings) -> list[Setting]:
    """Return all settings with their origins. Addresses are shown without the passwords that they may contain."""
    return [
        Setting(
            name=name,
            value=cast(JSON, _URL_CREDENTIALS.sub("", str(value)) if isinstance(value, str | Path) else value),
            origin=loaded_settings.origins.get(name, "default"),
            variable=variable_name(name),
            description=setting_descriptions()[name],
        )
        for name, _ in setting_fields()
        for value in [setting_value(loaded_settings.settings, name)]
    ]
