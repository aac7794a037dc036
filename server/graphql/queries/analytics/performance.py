"""The field `performance` of `operations`: latency, throughput, cache hits and the lag of consolidation."""

from collections import Counter

import strawberry

from engine.database.read.read_view import ReadView
from engine.database.read.request_times import Durations
from engine.memory.lifecycle.state import find_pending_events
from engine.tenant.tenant import Tenant
from server.graphql.types.fields import field
from server.graphql.types.scalars import Timestamp


@strawberry.type(description="The queries and mutations over HTTP that used a tenant in a minute or an hour.")
class RequestLoad:
    start: Timestamp = field("When it begins.")
    requests: int = field("Number of operations.")
    median_milliseconds: float | None = field("Time within which half of them ran, to 5 %; null if there were none.")
    p95_milliseconds: float | None = field("Time within which 95 % of them ran; null if there were none.")


@strawberry.type(description="The lookups in one of a tenant's caches since the tenant was opened.")
class CacheLookups:
    name: str = field("`items`, `relations` or `properties`.")
    hits: float = field("Lookups that were answered from memory.")
    misses: float = field("Lookups that had to read from a file.")


@strawberry.type(
    description="How fast this process serves a tenant. The figures start again when the tenant is opened."
)
class Performance:
    last_hour: RequestLoad = field("The operations of the last hour.")
    minutes: list[RequestLoad] = field("Those of each of its 60 minutes, the present one last.")
    caches: list[CacheLookups] = field("The caches.")
    consolidation_lag_seconds: float = field("Time since the oldest unconsolidated event was recorded; 0 without one.")


def measure_performance(tenant: Tenant, view: ReadView) -> Performance:
    """Return the performance of the tenant. The view must be an administrator's."""
    last_hour, minutes = summarize_minutes(tenant.request_times.read_last_hour())
    recorded_at = view.scope.columns.column("recorded_at")[find_pending_events(view.scope)]
    caches = {
        "items": (tenant.item_cache.hit_count, tenant.item_cache.miss_count),
        "relations": (tenant.relation_cache.hit_count, tenant.relation_cache.miss_count),
        "properties": (tenant.properties.hit_count, tenant.properties.miss_count),
    }
    return Performance(
        last_hour=last_hour,
        minutes=minutes,
        caches=[CacheLookups(name=name, hits=hits, misses=misses) for name, (hits, misses) in caches.items()],
        consolidation_lag_seconds=round((view.now - int(recorded_at.min(initial=view.now))) / 1e6, 3),
    )


def summarize_minutes(minutes: dict[int, Durations]) -> tuple[RequestLoad, list[RequestLoad]]:
    """Return the load of all these minutes, and that of each."""
    hour = Durations(sum((each.steps for each in minutes.values()), Counter[int]()))
    return _summarize(min(minutes), hour), [_summarize(start, durations) for start, durations in minutes.items()]


def _summarize(start: int, durations: Durations) -> RequestLoad:
    median, p95 = (value and round(value, 2) for value in map(durations.find_percentile, (0.5, 0.95)))
    return RequestLoad(
        start=Timestamp(start), requests=durations.steps.total(), median_milliseconds=median, p95_milliseconds=p95
    )
