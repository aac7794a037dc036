"""The context of one request: its tenant, the principal that it acts for, and the errors for refusals.

This is the only place where GraphQL reaches a tenant. Resolvers state what they need; visibility, position and valid
time are applied by the tenant's read views.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Coroutine, Iterable
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import Any, TypeAlias, TypeVar

from strawberry import Info

from engine.cancellation import Cancellation, current_cancellation, start_in_thread
from engine.journal.record_log import NOT_OWNER
from engine.model.commands import Command, Principal
from engine.model.record_format import Receipt
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import RefusedError
from engine.tenant.registry import TenantRegistry, TenantSummary
from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import check_tenant_name
from memql.compiler import Store
from memql.errors import Problem, Reason, Refusal, suggest_name, unavailable
from server.auth.api_keys import KeyStore
from server.auth.identity import Identity
from server.cluster.contract import Cluster
from server.config.request_limits import RequestLimits
from server.config.settings import LoadedSettings, Settings
from server.graphql.connections.field_loaders import FIELD_LOADERS
from server.graphql.connections.ranking_cache import RankingCache
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.policy.deadline import Deadline
from server.graphql.types.errors import RefusalError
from server.processes.server_process import ProcessEndedError, ServerProcess

T = TypeVar("T")

_MAX_LISTED_TENANTS = 20
"""Tenants that an error lists."""


SESSION_POSITION = "atLeast"
"""Extension of a request with the highest position that the client has seen: its reads show at least that one. The
response then has the extension `position`, to be sent with the next request."""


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
    ) -> None:
        self.registry = registry
        self.keys = keys
        self.open_failures: dict[str, Refusal] = {}
        self.settings = LoadedSettings(Settings(), {})
        """The settings of the process."""
        self.cluster: Cluster | None = None
        """The cluster to which this server belongs."""
        self.process: ServerProcess | None = None
        """This process, if the server has several."""
        self.count_subscriptions: Callable[[str], Counter[tuple[str, str | None]]] = lambda tenant: Counter()
        """Returns the number of running subscriptions of a tenant by principal and name."""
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

    def acquire_copy(self, name: str, max_staleness: float) -> Tenant | None:
        """Return this node's copy of a tenant that another one owns, if it is at most that many seconds behind. It
        stays open until `release`."""
        if self.cluster is None or self.registry.is_owned(name):
            return None
        return self.cluster.acquire_copy(name, max_staleness)

    async def find_owner(self, name: str) -> str | None:
        """Return the URL of the node of the cluster that has the tenant, if it is another one. Empty if none has it
        now."""
        return None if self.registry.is_owned(name) else await asyncio.to_thread(self.registry.find_owner, name)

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
        """Delete a tenant and its API keys. The keys come first: none may give access to a later tenant of this name,
        even after a crash."""
        if self.keys and self.exists(name) and (refusal := self.keys.delete_tenant_keys(name)):
            return refusal
        return self.registry.delete(name)

    def maintain(self, name: str, work: "MaintenanceWork[T]") -> T | Refusal:
        """Run `work`, which may close the tenant `name`, in the process of this server that has the tenant."""
        if self.process and not check_tenant_name(name) and (owner := self.process.tenants.assign_owner(name)):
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
            names = self.registry.names()
            existing = f"the tenants are {', '.join(names[:_MAX_LISTED_TENANTS])}." if names else "there is none yet."
            hint = f"{suggest_name(name, names) or existing} To create it: memql tenants create {name}"
        else:
            hint = "ask an administrator of the server to create it"
        return Refusal(Reason.NOT_FOUND, (Problem("NOT_FOUND", f"there is no tenant `{name}`", "tenant", hint),))


MaintenanceWork: TypeAlias = Callable[[TenantAccess], T | Refusal]
"""Maintains a tenant. It can be pickled, because another process may have the tenant."""


def _maintain(name: str, work: MaintenanceWork[T], state: Any) -> T | Refusal:
    """Run `work` in this process, for another one. `state` is that of the application."""
    tenants: TenantAccess = state.tenants
    return tenants.maintain(name, work)


class Context:
    """The context of one request. It opens its tenant at the first use and releases it in `close`."""

    _can_move = True
    """Whether the operation can be repeated on another node after its tenant was opened here."""

    def __init__(
        self,
        tenants: TenantAccess,
        tenant_name: str,
        identity: Identity,
        limits: RequestLimits,
        rankings: RankingCache,
        copy: Tenant | None = None,
    ) -> None:
        """`copy` is an acquired copy of the tenant, if the client accepts older data."""
        self.identity = identity
        self.principal = identity.principal
        self.rankings = rankings
        self.tenants = tenants
        self.tenant_name = tenant_name
        self.limits = limits
        self.is_metered = True
        """Whether the cost counts towards the caller's rate limit. False if the operation was charged before."""
        self.deadline: Deadline | None = None
        """When the reads of the operation are stopped; None if it has no deadline."""
        self.session_position = 0
        """The highest position that the client saw before this request, if it says so."""
        self.response_position = 0
        """The highest position that the response shows."""
        self.is_misplaced = False
        """Whether the operation must be repeated by the owner of the tenant: another node of the cluster got the tenant
        just now, or the copy of this one does not suffice."""
        self._has_effects = self._is_writer = False
        self._tenant = copy
        self._open_lock = asyncio.Lock()
        self._tasks: list[asyncio.Future[Any]] = []

    async def close(self) -> None:
        """Release the tenant when all tasks have ended: threads continue even if their request is cancelled."""
        if unfinished := [task for task in self._tasks if not task.done()]:
            await asyncio.gather(*unfinished, return_exceptions=True)
        if self._tenant:
            tenant, self._tenant = self._tenant, None
            tenant.writer_count -= self._is_writer
            self._is_writer = False
            await self.tenants.release(tenant)

    @property
    def read_scope(self) -> tuple[bytes, Principal]:
        """Return the tenant and the principal of the current read. Cached results are valid for these two only."""
        assert self._tenant, "no read has started"
        return self._tenant.journal.uid, self.principal

    async def write(self, command: Command, idempotency_key: str | None) -> Receipt | Refusal:
        """Write one command."""
        tenant = await self._get_tenant(for_write=True)
        if isinstance(tenant, Refusal):
            return tenant
        self._mark_writer(tenant)
        result = await self._run_to_end(tenant.write(command, self.principal, idempotency_key))
        if not self._notice_move(result):
            self._has_effects = True
        return result

    def _mark_writer(self, tenant: Tenant) -> None:
        """Let the tenant stay on this node until the end of the request, if possible."""
        if not self._is_writer:
            self._is_writer = True
            tenant.writer_count += 1

    @property
    def _reads_copy(self) -> bool:
        return self._tenant is not None and self._tenant.log.is_follower

    def needs_owner(self, *, is_read_only: bool) -> bool:
        """Return whether the operation can't run on this copy, because it writes, or the client has seen newer data."""
        if self._tenant and self._tenant.log.is_follower:
            self.is_misplaced = not is_read_only or self.session_position > self._tenant.position
        return self.is_misplaced

    def _notice_move(self, result: object) -> bool:
        """Return whether nothing was done because another node has the tenant. A copy that can't respond, such as one
        whose stores are behind, leaves that to the owner."""
        is_unavailable = isinstance(result, Refusal) and result.reason is Reason.UNAVAILABLE
        is_insufficient = self._reads_copy and is_unavailable and not current_cancellation().is_cancelled
        if result is not NOT_OWNER and not is_insufficient:
            return False
        self.is_misplaced = self._can_move and not self._has_effects
        return True

    def show_position(self, position: int) -> None:
        """Note that the response shows the state at this position."""
        self.response_position = max(self.response_position, position)

    async def read(self, build: Callable[[ResponseBuilder], T], options: ReadOptions, needs: Iterable[Store] = ()) -> T:
        """Return what `build` makes of one read of the tenant. Raise `RefusalError` if the read is refused."""
        tenant = await self._get_tenant()
        if isinstance(tenant, Refusal):
            raise RefusalError(tenant)
        # Of this moment: during an import, each later write would prolong the wait.
        session_position = tenant.readiness.session_position(options, self.principal)
        current_options = await self.wait_for_memories(options)
        if isinstance(current_options, Refusal):
            raise RefusalError(current_options)
        at_least = max(current_options.at_least, session_position)
        options = replace(current_options, stores=tuple(needs), at_least=at_least, session_position=None)
        with Cancellation().activate() as cancellation:
            read = start_in_thread(partial(tenant.read_sync, partial(self._build, build), self.principal, options))
        try:
            result = await self._run_to_end(read)
        except asyncio.CancelledError:
            cancellation.cancel()
            raise
        if isinstance(result, Refusal):
            self._notice_move(result)
            raise RefusalError(result)
        return result

    async def count_use(self, ids: Iterable[str]) -> None:
        """Count that a search has returned these items."""
        tenant = await self._get_tenant()
        if isinstance(tenant, Tenant):
            tenant.count_use(ids)

    async def wait_for_memories(self, options: ReadOptions, *, for_write: bool = False) -> ReadOptions | Refusal:
        """Wait until the memories that a read includes exist. Return the options for reading them.

        This can take a minute, so it occupies no thread, and the deadline of the operation does not count it.
        """
        tenant = await self._get_tenant(for_write=for_write) if options.wait_for_memories else None
        if not isinstance(tenant, Tenant):
            return tenant or options
        try:
            progress = tenant.readiness.memory_progress(options.at_least or tenant.position, options.wait_ms)
            with self.deadline.paused() if self.deadline else nullcontext():
                for delay in progress:
                    if current_cancellation().is_cancelled:
                        return current_cancellation().refusal
                    await asyncio.sleep(delay)
        except RefusedError as error:
            self._notice_move(error.refusal)
            return error.refusal
        at_least = max(options.at_least, progress.memory_position)
        return replace(options, at_least=at_least, wait_for_memories=False, wait_ms=None)

    async def wait_for_recent_memories(self, options: ReadOptions) -> tuple[ReadOptions, list[str]]:
        """Wait for a moment for the memories of the caller's last events. Return the options for reading them, and a
        notice if some are missing."""
        tenant = await self._get_tenant(for_write=False)
        if self._reads_copy:
            return options, []  # It has no later data than the client accepts.
        position = 0 if isinstance(tenant, Refusal) else tenant.readiness.last_writes.event_position(self.principal)
        if isinstance(tenant, Refusal) or not position:
            return options, []
        wait_ms = tenant.readiness.recent_memory_wait_ms()
        result = await self.wait_for_memories(
            replace(options, at_least=max(options.at_least, position), wait_for_memories=True, wait_ms=wait_ms)
        )
        if isinstance(result, ReadOptions):
            return result, []
        tenant.readiness.note_missing_memories()
        is_off = result.problems[0].code == "CONSOLIDATION_OFF"
        notice = f"{result.problems[0].message}; with `waitForMemories: true`, the search waits for the others"
        return options, [] if is_off else [notice]

    async def run_on_tenant(self, work: Callable[[Tenant], T | Refusal], *, for_write: bool = False) -> T | Refusal:
        """Run `work` on the tenant in a thread of its own. Return its result, or the refusal that it raises."""
        tenant = await self._get_tenant(for_write=for_write)
        if isinstance(tenant, Refusal):
            return tenant
        if for_write:
            self._mark_writer(tenant)
            self._has_effects = True
        try:
            result = await self._run_to_end(start_in_thread(partial(work, tenant)))
        except RefusedError as error:
            result = error.refusal
        self._notice_move(result)
        return result

    async def run_on_keys(self, work: Callable[[KeyStore], T | Refusal]) -> T | Refusal:
        """Run `work` on the API keys in a thread of its own."""
        if self.tenants.keys is None:
            return unavailable("NO_KEYS", "this server issues no API keys", "ask its operator for access")
        self._has_effects = True
        return await self._run_to_end(start_in_thread(partial(work, self.tenants.keys)))

    async def maintain(self, name: str, work: MaintenanceWork[T]) -> T | Refusal:
        """Run `work`, which may close the tenant `name`, in a thread of its own. Only administrators of all tenants may
        do this."""
        if refusal := self.identity.check_server_administrator():
            return refusal
        self._has_effects = True
        await self.close()  # The tenant can't be closed while this request uses it.
        return await self._run_to_end(start_in_thread(partial(self.tenants.maintain, name, work)))

    async def list_tenants(self) -> list[TenantSummary]:
        """Return the tenants that the caller has access to."""
        summaries = await asyncio.to_thread(self.tenants.registry.summaries)
        return [summary for summary in summaries if self.identity.tenant in (None, summary.name)]

    def check_tenant(self) -> Refusal | None:
        """Return a refusal if the tenant of this request does not exist."""
        is_missing = not self.tenants.exists(self.tenant_name)
        return self.tenants.unknown_tenant(self.tenant_name, self.identity) if is_missing else None

    def response_builder(self, view: ReadView) -> ResponseBuilder:
        """Return a builder for the response to this request, on that read view."""
        self.show_position(view.position)
        return ResponseBuilder(view, self.limits, FIELD_LOADERS)

    async def _get_tenant(self, *, for_write: bool = False) -> Tenant | Refusal:
        if tenant := self._find_open_tenant():
            return tenant
        async with self._open_lock:
            if tenant := self._find_open_tenant():
                return tenant
            return await self._run_to_end(self._open_tenant(for_write))

    def _find_open_tenant(self) -> Tenant | None:
        """Return the tenant if it is open. While this request opens it, nothing else may acquire it for the request."""
        if self._tenant is None and not self._open_lock.locked():
            self._tenant = self.tenants.acquire_if_open(self.tenant_name)
        return self._tenant

    async def _open_tenant(self, for_write: bool) -> Tenant | Refusal:
        tenant = await self.tenants.acquire(self.tenant_name, for_write=for_write)
        if isinstance(tenant, Tenant):
            self._tenant = tenant
        elif tenant.reason is Reason.NOT_FOUND:
            return self.tenants.unknown_tenant(self.tenant_name, self.identity)
        elif tenant is NOT_OWNER:
            self.is_misplaced = not self._has_effects
        return tenant

    async def _run_to_end(self, work: "Coroutine[Any, Any, T] | asyncio.Future[T]") -> T:
        """Run `work` to its end, even if the request is cancelled."""
        task = asyncio.ensure_future(work)
        self._tasks.append(task)
        return await asyncio.shield(task)

    def _build(self, build: Callable[[ResponseBuilder], T], view: ReadView) -> T | Refusal:
        builder = self.response_builder(view)
        result = build(builder)
        return builder.refusal or result


ResolverInfo: TypeAlias = Info[Context, Any]
"""What a resolver receives of its operation, with the context of the request."""
