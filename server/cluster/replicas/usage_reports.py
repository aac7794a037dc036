"""Report to the owner of a tenant which items the searches of its replicas have found. Otherwise, retention rules would
forget what is only read by way of other nodes. The report also has the numbers of searches, for analytics.

A node writes its counts to etcd. The owner deletes them there, and adds them to its own. As on a single server, the
last ones are missing after a crash.
"""

from itertools import accumulate, islice

import orjson

from engine.database.read.search_counts import SearchCount
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cluster.etcd import Condition, Delete, Get, KeyValue, Put, prefix_end
from server.cluster.tenants import ClusterTenants

_MAX_ITEMS = 20_000
"""Items in a report, since etcd refuses more than 1.5 MB. Further ones are not counted."""
_MAX_SEARCH_BYTES = 400_000
"""Size of the numbers of searches in a report. Further ones wait for the next."""
_SEARCHES = "searches "
"""The start of their keys. They stand among the ids of items."""


class UsageReports:
    """Sends and receives these reports. Call `run` about every minute."""

    def __init__(self, tenants: ClusterTenants, registry: TenantRegistry) -> None:
        self._tenants = tenants
        self._registry = registry

    def run(self) -> None:
        keys = self._tenants.keys
        for tenant in self._registry.open_tenants():
            if tenant.log.is_follower:
                self._send(tenant)
        reports = Get(keys.all_use_reports, prefix_end(keys.all_use_reports))
        for report in self._tenants.etcd.transact((), (reports,)).responses[0]:
            uid = keys.parse_uid(keys.all_use_reports, report.key)
            if self._tenants.membership.find_ownership(keys.shard_of(uid)):
                self._receive(uid, report)

    def _send(self, tenant: Tenant) -> None:
        counts, searches = tenant.take_use_counts(), tenant.search_counts.take()
        if not counts and not searches:
            return
        entries = [(f"{_SEARCHES}{each.quarter} {each.empty} {each.principal}", each.total) for each in searches]
        sizes = accumulate(len(orjson.dumps(entry)) for entry in entries)
        sent = [entry for entry, size in zip(entries, sizes, strict=True) if size <= _MAX_SEARCH_BYTES]
        key = self._tenants.keys.use_reports(tenant.journal.uid) + self._tenants.membership.node.encode()
        value = orjson.dumps((tenant.name, dict((*islice(counts.items(), _MAX_ITEMS), *sent))))
        if self._tenants.etcd.transact((Condition(key, 0),), (Put(key, value),)).succeeded:
            del searches[: len(sent)]
        else:
            tenant.count_use(counts)  # The owner has not read the last report yet.
        tenant.count_reported_searches(searches)

    def _receive(self, uid: bytes, report: KeyValue) -> None:
        name, counts = orjson.loads(report.value)
        searches = [_parse_searches(key, counts.pop(key)) for key in list(counts) if key.startswith(_SEARCHES)]
        condition = Condition(report.key, report.changed, "changed")
        if self._tenants.etcd.transact((condition,), (Delete(report.key),)).succeeded:
            with self._registry.use(name, create=False) as tenant:
                if isinstance(tenant, Tenant) and tenant.journal.uid == uid:  # else it was deleted
                    tenant.count_use(counts)
                    tenant.count_reported_searches(searches)


def _parse_searches(key: str, total: int) -> SearchCount:
    quarter, empty, principal = key.removeprefix(_SEARCHES).split(" ", 2)
    return SearchCount(int(quarter), principal, total, int(empty))
