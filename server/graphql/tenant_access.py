"""What all requests of a server share: its tenants, its API keys, and its cluster or its other processes."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Hashable
from functools import partial
from typing import Any

from graphql import DocumentNode, GraphQLError

from engine.tenant.partitions.journals import parse_journal_name
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import check_journal_name, check_tenant_name
from memql.catalog.partitions import Partition, PartitionMap
from memql.errors import Problem, Reason, Refusal, suggest_name, unavailable
from server.auth.accounts import AccountStore
from server.auth.api_keys import KeyStore
from server.auth.identity import Identity
from server.cluster.contract import Cluster
from server.config.import_limits import ImportLimits
from server.config.request_limits import RequestLimits
from server.config.settings import LoadedSettings, Settings
from server.graphql.context_queue import LOCAL_CONCURRENCY, ContextQueue
from server.processes.server_process import ProcessEndedError, ServerProcess
from server.routing.copier import HomeCopier
from server.routing.peers import Peers
from server.webhooks.dispatcher import WebhookDispatcher

_MAX_LISTED_TENANTS = 20
"""Tenants that an error lists."""


class TenantAccess:
    """The tenants, as requests open and release them.

    `open_failures` holds the refusals of the tenants that could not be opened. `keys` is None if this server issues no
    API keys. The tenant `default` always exists; others must be created, unless a write may do it (`create_tenants`).
    """

    def __init__(
        self,
        registry: TenantRegistry,
        keys: KeyStore | None = None,
        *,
        default: str = "default",
        create_tenants: bool = False,
        import_limits: ImportLimits | None = None,
    ) -> None:
        self.import_limits = import_limits or ImportLimits()
        self.registry = registry
        self.keys = keys
        self.accounts: AccountStore | None = None
        """The accounts, which are stored with the keys."""
        self.webhooks: WebhookDispatcher | None = None
        self.open_failures: dict[str, Refusal] = {}
        self.settings = LoadedSettings(Settings(), {})
        """The settings of the process."""
        self.notices: tuple[str, ...] = ()
        """What every search says about this server."""
        self.cluster: Cluster | None = None
        """The cluster to which this server belongs."""
        self.process: ServerProcess | None = None
        """This process, if the server has several."""
        self.count_subscriptions: Callable[[str], Counter[tuple[str, str | None]]] = lambda tenant: Counter()
        """Returns the number of running subscriptions of a tenant by principal and name."""
        self.list_app_documents: Callable[[Tenant], Awaitable[list[DocumentNode]]] = _list_no_documents
        """Returns the documents of the known clients of a tenant's typed API."""
        self.find_app_schema: Callable[[Tenant], Awaitable[Any]]
        """Returns the typed API of a tenant, or a refusal. The endpoint sets it."""
        self.contexts = ContextQueue(registry.priorities, registry.clock, RequestLimits(), LOCAL_CONCURRENCY)
        self.peers = Peers(registry)
        self.copier = HomeCopier(self.peers)
        self.prepare_dispatch: Callable[..., list[GraphQLError]] = lambda execution, operation: []
        """Lets an operation on a partitioned tenant use other journals. Returns why it is refused."""
        self.unfinished_retention: dict[Hashable, tuple[float, list[Partition]]] = {}
        """For each run of retention rules in a partitioned tenant: until when it can go on, and in which journals."""
        self._default = default
        self._create_tenants = create_tenants

    def acquire_if_open(self, name: str) -> Tenant | None:
        """Return the tenant if it is open already. It stays open until `release`."""
        tenant = self.registry.acquire_if_open(name)
        if tenant is not None:
            self.open_failures.pop(name, None)
        return tenant

    async def acquire(self, name: str, *, for_write: bool) -> Tenant | Refusal:
        """Return the tenant, which stays open until `release`. Opening it takes up to seconds and runs in a thread."""
        create = name == self._default or (for_write and self._create_tenants)
        tenant = await asyncio.to_thread(self.registry.acquire, name, create=create)
        if isinstance(tenant, Tenant):
            self.open_failures.pop(name, None)
        elif tenant.reason is Reason.UNAVAILABLE and not tenant.is_temporary:
            self.open_failures[name] = tenant
        return tenant

    def acquire_replica(self, name: str, max_staleness: float) -> Tenant | None:
        """Return this node's replica of a tenant that another one owns, if it is at most that many seconds behind. It
        stays open until `release`."""
        if self.cluster is None or self.registry.is_owned(name):
            return None
        return self.cluster.acquire_replica(name, max_staleness)

    async def find_owner(self, name: str) -> str | None:
        """Return the URL of the node of the cluster that has the tenant, if it is another one. Empty if none has it
        now."""
        source = self.registry.source
        if source.is_owner_known(name):  # A thread would cost more, and have to wait for running reads.
            return source.find_owner(name)
        return None if self.registry.is_owned(name) else await asyncio.to_thread(source.find_owner, name)

    async def find_partitions(self, name: str) -> PartitionMap | Refusal | None:
        """Return how a tenant is partitioned; None if it isn't."""
        source = self.registry.source
        if source.are_partitions_known(name):
            return source.find_partitions(name)
        return await asyncio.to_thread(source.find_partitions, name)

    def count_servers(self, partitions: PartitionMap | None) -> int:
        """Return how many processes or nodes serve the users of a tenant."""
        if partitions is None:
            return 1
        count = self.cluster.node_count if self.cluster else self.settings.settings.processes
        return max(min(count, partitions.count), 1)

    def refresh_owners(self) -> None:
        """Let `find_owner` soon have newer data, since a request has found it outdated."""
        if self.cluster:
            self.cluster.refresh_owners()

    async def release(self, tenant: Tenant) -> None:
        if tenant.needs_repair:  # its last user closes it, which takes time
            await asyncio.to_thread(self.registry.release, tenant.name)
        else:
            self.registry.release(tenant.name)

    def exists(self, name: str) -> bool:
        return name == self._default or self.registry.exists(name)

    def delete(self, name: str) -> Refusal | None:
        """Delete a tenant with its API keys and accounts. These come first: none may give access to a later tenant of
        this name, even after a crash. The home of a partitioned one comes last, so that a deletion can be repeated."""
        if refusal := check_tenant_name(name):
            return refusal
        if self.accounts and self.exists(name) and (refusal := self.accounts.delete_tenant_accounts(name)):
            return refusal
        if self.keys and self.exists(name) and (refusal := self.keys.delete_tenant_keys(name)):
            return refusal
        partitions = [each for each in self.registry.names() if each != name and parse_journal_name(each)[0] == name]
        for journal in sorted(partitions, reverse=True):
            if refusal := self.maintain(journal, partial(_delete_journal, journal)):
                return refusal
        return self.registry.delete(name)

    def maintain[T](self, name: str, work: MaintenanceWork[T]) -> T | Refusal:
        """Run `work`, which may close the tenant `name`, in the process of this server that has the tenant."""
        if self.process and not check_journal_name(name) and (owner := self.process.tenants.assign_owner(name)):
            try:
                return self.process.call(owner, partial(_maintain, name, work))
            except ProcessEndedError:
                message = "the process with this tenant has ended"
                return unavailable("OUTCOME_UNKNOWN", message, "see whether it was done, then retry", is_temporary=True)
        result = work(self)
        if not isinstance(result, Refusal):
            self.open_failures.pop(name, None)
        return result

    def unknown_tenant(self, name: str, identity: Identity) -> Refusal:
        """Return the refusal for a tenant that does not exist. Callers with access to all tenants learn which do."""
        if identity.tenant is None:
            names = self.registry.tenant_names()
            existing = f"the tenants are {', '.join(names[:_MAX_LISTED_TENANTS])}." if names else "there is none yet."
            hint = f"{suggest_name(name, names) or existing} To create it: memql tenants create {name}"
        else:
            hint = "ask an administrator of the server to create it"
        return Refusal(Reason.NOT_FOUND, (Problem("NOT_FOUND", f"there is no tenant `{name}`", "tenant", hint),))


def _delete_journal(name: str, tenants: TenantAccess) -> Refusal | None:
    return tenants.registry.delete(name)


async def _list_no_documents(tenant: Tenant) -> list[DocumentNode]:
    return []


type MaintenanceWork[T] = Callable[[TenantAccess], T | Refusal]
"""Maintains a tenant. It can be pickled, because another process may have the tenant."""


def _maintain[T](name: str, work: MaintenanceWork[T], state: Any) -> T | Refusal:
    """Run `work` in this process, for another one. `state` is that of the application."""
    tenants: TenantAccess = state.tenants
    return tenants.maintain(name, work)
