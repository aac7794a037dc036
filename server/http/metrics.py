"""Metrics for Prometheus at `/metrics`, for administrators of the whole server and for the token in
`auth.metrics_token_file`: they have the names of tenants.

Counting a request takes a microsecond. Everything else is read when the metrics are requested.
"""

import asyncio
import shutil
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import accumulate
from typing import TYPE_CHECKING, Any

from starlette.datastructures import State
from starlette.requests import Request
from starlette.responses import Response

from engine.runtime.priorities import Priority
from engine.runtime.worker import WorkerPhase
from engine.tenant.partitions.journals import parse_journal_name
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.auth.identity import Identity
from server.auth.metrics_token import has_metrics_token
from server.backup.schedule import find_unprotected_seconds
from server.graphql.subscriptions.operation_stream import OperationStreams
from server.graphql.tenant_access import TenantAccess
from server.http.responses import refusal_response
from server.http.rest.paths import find_prefix

if TYPE_CHECKING:
    from prometheus_client import Metric

LATENCY_BOUNDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""Upper bounds of the buckets for the duration of requests, in seconds."""
_JOURNAL_LABELS = ["tenant", "partition"]


class RequestStatistics:
    """Counts of the requests since the start, by endpoint and status, and their durations."""

    def __init__(self) -> None:
        self.counts: Counter[tuple[str, int]] = Counter()
        self.seconds: defaultdict[str, float] = defaultdict(float)
        self.buckets: defaultdict[str, list[int]] = defaultdict(lambda: [0] * (len(LATENCY_BOUNDS) + 1))

    def add(self, path: str, status: int, seconds: float, *, is_websocket: bool) -> None:
        """Count a request that has ended. The duration of a WebSocket says nothing about the server."""
        endpoint = (
            "graphql" if path.endswith(("/graphql", "/graphql/app")) else "rest" if find_prefix(path) else "other"
        )
        endpoint = "websocket" if is_websocket else endpoint
        self.counts[endpoint, status] += 1
        if not is_websocket:
            self.seconds[endpoint] += seconds
            self.buckets[endpoint][bisect_left(LATENCY_BOUNDS, seconds)] += 1


class MetricsEndpoint:
    """Responds to requests of `/metrics`."""

    def __init__(self, statistics: RequestStatistics, tenants: TenantAccess, streams: OperationStreams) -> None:
        self._statistics = statistics
        self._tenants = tenants
        self._streams = streams

    async def respond(self, request: Request) -> Response:
        if refusal := await _check_access(request):
            return refusal_response(refusal, request.state.request_id)
        from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

        return Response(await asyncio.to_thread(generate_latest, self), media_type=CONTENT_TYPE_LATEST)

    def collect(self) -> Iterable[Metric]:
        """Return all metrics. The library calls this."""
        process = self._tenants.process
        if process is None:
            return self.collect_process()
        return _merge_metrics({process.number: list(self.collect_process())} | process.call_others(_collect_process))

    def collect_process(self) -> Iterator[Metric]:
        """Yield all metrics of this process."""
        from prometheus_client import CollectorRegistry, ProcessCollector

        yield from ProcessCollector(registry=CollectorRegistry()).collect()
        yield from self._collect_requests()
        yield from self._collect_load()
        yield from self._collect_tenants()
        yield from self._collect_model()
        yield from self._collect_storage()
        yield from self._collect_webhooks()
        yield from self._collect_cluster()

    def _collect_requests(self) -> Iterator[Metric]:
        from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily

        requests = CounterMetricFamily("memql_requests", "Requests that have ended.", labels=["endpoint", "status"])
        for (endpoint, status), count in list(self._statistics.counts.items()):
            requests.add_metric([endpoint, str(status)], count)
        yield requests
        durations = HistogramMetricFamily("memql_request_seconds", "Duration of requests.", labels=["endpoint"])
        for endpoint, buckets in list(self._statistics.buckets.items()):
            bounds = [*map(str, LATENCY_BOUNDS), "+Inf"]
            cumulative_counts = list(zip(bounds, accumulate(buckets), strict=True))
            durations.add_metric([endpoint], cumulative_counts, self._statistics.seconds[endpoint])
        yield durations
        yield GaugeMetricFamily("memql_subscriptions", "Running subscriptions.", self._streams.count)
        yield GaugeMetricFamily("memql_websockets", "Open WebSockets.", len(self._streams.connections))

    def _collect_load(self) -> Iterator[Metric]:
        from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily

        queue, chats = self._tenants.contexts, self._tenants.registry.priorities.count(Priority.CHAT)
        yield GaugeMetricFamily("memql_waiting_contexts", "Contexts that wait for their turn.", queue.waiting_count)
        yield GaugeMetricFamily("memql_context_queue_seconds", "Wait of the first of them.", queue.waiting_seconds)
        yield GaugeMetricFamily("memql_waiting_chats", "Chats that wait for consolidation.", chats)
        yield CounterMetricFamily("memql_refused_contexts", "Contexts refused for overload.", queue.refused_count)
        yield CounterMetricFamily("memql_abandoned_contexts", "Contexts cancelled in the queue.", queue.abandoned_count)

    def _collect_tenants(self) -> Iterator[Metric]:
        from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily

        registry, labels = self._tenants.registry, _JOURNAL_LABELS
        records = GaugeMetricFamily("memql_journal_position", "Position of the last record.", labels=labels)
        waiting = GaugeMetricFamily("memql_waiting_writes", "Writes that wait for a commit.", labels=labels)
        failures = CounterMetricFamily(
            "memql_write_failures", "Writes that failed by the server's fault.", labels=labels
        )
        copies = GaugeMetricFamily(
            "memql_copy_lag_records", "Records of its home that a partition lacks.", labels=labels
        )
        labels = ["worker", *labels]
        lag = GaugeMetricFamily("memql_worker_lag_records", "Records that a store or worker is behind.", labels=labels)
        failed = GaugeMetricFamily("memql_worker_failed", "1 if a store or worker has failed.", labels=labels)
        names = registry.open_names()
        for name in names:
            if (tenant := registry.acquire_if_open(name)) is None:
                continue
            try:
                journal = _label_journal(tenant)
                records.add_metric(journal, tenant.position)
                waiting.add_metric(journal, tenant.committer.pending_count)
                failures.add_metric(journal, tenant.committer.failure_count)
                for number, position in self._tenants.copier.find_positions(tenant).items():
                    copies.add_metric([name, str(number)], tenant.position - (position or 1))
                for status in tenant.statuses():
                    lag.add_metric([status.name, *journal], status.target - status.position)
                    failed.add_metric([status.name, *journal], status.phase is WorkerPhase.FAILED)
            finally:
                registry.release(name)
        yield GaugeMetricFamily("memql_open_tenants", "Open tenants.", len(names))
        yield GaugeMetricFamily(
            "memql_failed_tenants", "Tenants that can't be opened.", len(self._tenants.open_failures)
        )
        yield from (records, waiting, failures, copies, lag, failed)

    def _collect_model(self) -> Iterator[Metric]:
        from prometheus_client.core import GaugeMetricFamily

        registry, labels = self._tenants.registry, _JOURNAL_LABELS
        events = GaugeMetricFamily("memql_model_waiting_events", "Events that wait for the model.", labels=labels)
        age = GaugeMetricFamily("memql_model_waiting_seconds", "Age of the oldest of them.", labels=labels)
        failing = GaugeMetricFamily("memql_model_failing", "1 if a failure or a limit delays them.", labels=labels)
        for name in registry.open_names():
            if (tenant := registry.acquire_if_open(name)) is None:
                continue
            try:
                worker, journal = tenant.fact_worker, _label_journal(tenant)
                waiting = worker.count_waiting() if worker else None
                events.add_metric(journal, waiting.count if waiting else 0)
                age.add_metric(journal, waiting.seconds if waiting else 0)
                failing.add_metric(journal, bool(worker and worker.problem))
            finally:
                registry.release(name)
        yield from (events, age, failing)

    def _collect_storage(self) -> Iterator[Metric]:
        from prometheus_client.core import GaugeMetricFamily

        registry, backup = self._tenants.registry, self._tenants.settings.settings.backup
        data = registry.data_directory
        total, _, free = shutil.disk_usage(data if data.exists() else data.anchor or ".")
        yield GaugeMetricFamily("memql_disk_free_bytes", "Free space on the disk of the data directory.", free)
        yield GaugeMetricFamily("memql_disk_total_bytes", "Size of that disk.", total)
        age = find_unprotected_seconds(data, backup.target, registry.clock)
        interval = backup.interval_seconds
        yield GaugeMetricFamily("memql_backup_age_seconds", "Time since the last backup of all tenants.", age)
        yield GaugeMetricFamily("memql_backup_interval_seconds", "Time between two backups; 0 without any.", interval)

    def _collect_webhooks(self) -> Iterator[Metric]:
        from prometheus_client.core import GaugeMetricFamily

        labels, webhooks = ["tenant", "webhook"], self._tenants.webhooks
        failures = GaugeMetricFamily("memql_webhook_failures", "Attempts that have failed in a row.", labels=labels)
        for names, status in webhooks.statuses.copy().items() if webhooks else ():
            failures.add_metric(names, status.failures)
        yield failures

    def _collect_cluster(self) -> Iterator[Metric]:
        from prometheus_client.core import GaugeMetricFamily

        status: Any = self._tenants.registry.source.status()
        if status is None:
            return
        for name, description, value in (
            ("nodes", "Running nodes, as this one sees them.", len(status["nodes"])),
            ("owned_shards", "Shards that this node owns.", status["owned_shards"]),
            ("unowned_shards", "Shards without an owner, as this node sees them.", status["unowned_shards"]),
            ("open_copies", "Tenants of other nodes that this one reads from its replicas.", status["open_copies"]),
            ("has_lease", "1 if this node has a lease in etcd.", status["has_lease"]),
            ("longest_renewal_seconds", "Longest time between two renewals.", status["longest_renewal_interval"]),
        ):
            yield GaugeMetricFamily(f"memql_cluster_{name}", description, float(value))


def _label_journal(journal: Tenant) -> list[str]:
    """Return the values of `_JOURNAL_LABELS`. A series lacks a label without a value."""
    tenant, partition = parse_journal_name(journal.name)
    return [tenant, str(partition)] if journal.catalog.partitions else [tenant]


async def _check_access(request: Request) -> Refusal | None:
    file, authorization = request.app.state.settings.auth.metrics_token_file, request.headers.get("authorization")
    if file and authorization and await asyncio.to_thread(has_metrics_token, authorization, file):
        return None
    identity: Identity | Refusal = await request.app.state.authenticate(request, None)
    return identity if isinstance(identity, Refusal) else identity.check_server_administrator()


def _collect_process(state: State) -> list[Metric]:
    return list(state.metrics.collect_process())


def _merge_metrics(metrics_by_process: Mapping[int, Iterable[Metric] | None]) -> Iterable[Metric]:
    """Return the metrics of several processes, each with the label `process`."""
    from prometheus_client import Metric

    merged: dict[str, Metric] = {}
    for number, metrics in metrics_by_process.items():
        for metric in metrics or ():
            family = merged.setdefault(metric.name, Metric(metric.name, metric.documentation, metric.type))
            family.samples += [
                sample._replace(labels={**sample.labels, "process": str(number)}) for sample in metric.samples
            ]
    return merged.values()
