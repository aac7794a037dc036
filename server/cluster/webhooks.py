"""The webhooks of a cluster. They are in etcd with their progress, so that the next owner of a tenant continues."""

import threading
from collections.abc import Iterator

from engine.database.journal.record_log import NOT_OWNER
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cluster.etcd import (
    ETCD_UNAVAILABLE,
    Condition,
    Delete,
    EtcdError,
    Get,
    Operation,
    Put,
    TransactionResult,
    prefix_end,
)
from server.cluster.log.cluster_log import ClusterLog
from server.cluster.membership import Ownership
from server.cluster.tenants import ClusterTenants
from server.webhooks.store import WebhookChange
from server.webhooks.webhook import Webhook, decode_webhooks, encode_webhooks

_PAGE = 50
"""Tenants whose webhooks are read at once."""
_ATTEMPTS = 3
"""Attempts of a change. Only a request that arrives twice or late, or a new owner, makes one fail."""


class ClusterWebhooks:
    """A `WebhookStore`. Only the owner of a tenant can change its webhooks."""

    def __init__(self, tenants: ClusterTenants) -> None:
        self._tenants = tenants
        self._keys = tenants.keys
        self._lock = threading.Lock()
        self._epochs: dict[bytes, int] = {}
        """The ownership in which each tenant was last open here. While it lasts, this node's journal is complete."""

    def scan(self, registry: TenantRegistry) -> Iterator[tuple[str, bytes, int | None]]:
        start = prefix = self._keys.all_webhooks
        while pairs := self._transact((), Get(start, prefix_end(prefix), _PAGE)).responses[0]:
            for pair in pairs:
                uid, name = self._keys.parse_uid(prefix, pair.key), pair.key.rpartition(b"/")[2].decode()
                if ownership := self._tenants.membership.find_ownership(self._keys.shard_of(uid)):
                    is_complete = self._epochs.get(uid) == ownership.epoch
                    yield name, pair.value, registry.read_position(name) if is_complete else None
            start = pairs[-1].key + b"\0"

    def read(self, tenant: Tenant) -> dict[str, Webhook]:
        self._epochs[tenant.journal.uid] = self._find_ownership(tenant).epoch
        pairs = self._transact((), Get(self._keys.webhooks(tenant.journal.uid, tenant.name))).responses[0]
        return decode_webhooks(pairs[0].value) if pairs else {}

    def update(self, tenant: Tenant, change: WebhookChange) -> None:
        with self._lock:
            if not any(self._try_update(tenant, change) for _ in range(_ATTEMPTS)):
                raise RefusedError(NOT_OWNER)

    def _try_update(self, tenant: Tenant, change: WebhookChange) -> bool:
        key, tenant_key = (
            self._keys.webhooks(tenant.journal.uid, tenant.name),
            self._keys.tenants + tenant.name.encode(),
        )
        pairs, tenants = self._transact((), Get(key), Get(tenant_key)).responses
        if not tenants or tenants[0].value != tenant.journal.uid:  # It was deleted.
            return False
        webhooks = decode_webhooks(pairs[0].value) if pairs else {}
        change(webhooks)
        conditions = (
            Condition(key, pairs[0].changed if pairs else 0, "changed"),
            Condition(tenant_key, tenants[0].changed, "changed"),
            self._find_ownership(tenant).condition,
        )
        return self._transact(conditions, Put(key, encode_webhooks(webhooks)) if webhooks else Delete(key)).succeeded

    def _find_ownership(self, tenant: Tenant) -> Ownership:
        """Return the ownership in which the tenant was opened. A handover refuses new requests, but waits for those
        that have the tenant."""
        if not (isinstance(tenant.log, ClusterLog) and tenant.log.is_current()):
            raise RefusedError(NOT_OWNER)
        return tenant.log.tail.ownership

    def _transact(self, conditions: tuple[Condition, ...], *operations: Operation) -> TransactionResult:
        try:
            return self._tenants.etcd.transact(conditions, operations)
        except EtcdError:
            raise RefusedError(ETCD_UNAVAILABLE) from None
