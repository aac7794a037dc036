"""The context of one request: its tenant, the principal that it acts for, and the errors for refusals.

This is the only place where GraphQL reaches a tenant. Resolvers state what they need; visibility, position and valid
time are applied by the tenant's read views.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, Callable, Coroutine, Iterable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import Any

from strawberry import Info

from engine.database.journal.record_log import NOT_OWNER
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.backlog import AwaitedEvents
from engine.memory.reads.model_view import withhold_other_authors
from engine.memory.withholding.prompt_view import withhold_words
from engine.model.commands import Command, EraseItem, RecordEvents
from engine.model.partitions import MisplacedWrite
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.model.write_budget import WriteBudget
from engine.runtime import tracing
from engine.runtime.cancellation import Cancellation, current_cancellation, start_in_thread
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantSummary
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition
from memql.compiler import Store
from memql.errors import Reason, Refusal, unavailable
from server.auth.api_keys import KeyStore
from server.auth.identity import Identity, Role
from server.config.request_limits import RequestLimits
from server.graphql.connections.field_loaders import FIELD_LOADERS
from server.graphql.connections.ranking_cache import RankingCache
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context_queue import Ticket
from server.graphql.policy.deadline import Deadline
from server.graphql.tenant_access import MaintenanceWork, TenantAccess
from server.graphql.types.errors import RefusalError
from server.routing.routes import Part, Route

SESSION_POSITION = "atLeast"
"""Extension of a request with the highest position that the client has seen: its reads show at least that one. The
response then has the extension `position`, to be sent with the next request."""
_TURN_EVENTS = 8
"""Events of one write beyond which it counts as a part of an import, and lets contexts go first."""
_OTHER_PARTITIONS = unavailable(
    "PARTITION_DIFFERS",
    "the tenant was replaced just now, or some of its partitions are missing",
    "retry in a moment; if that fails, run `memql verify`",
    is_temporary=True,
)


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
        replica: Tenant | None = None,
        route: Route | None = None,
    ) -> None:
        """`replica` is an acquired replica of the tenant, if the client accepts older data. `route` says which journal
        of a partitioned tenant the request uses."""
        self.identity = identity
        self.principal = identity.principal
        self.rankings = rankings
        self.tenants = tenants
        self.tenant_name = tenant_name
        self.route = route or Route(tenant_name)
        self.limits = limits
        self.write_budget = WriteBudget(tenants.registry.limits.write_bytes)
        self.is_metered = True
        """Whether the cost counts towards the caller's rate limit. False if the operation was charged before."""
        self.deadline: Deadline | None = None
        """When the reads of the operation are stopped; None if it has no deadline."""
        self.session_position = 0
        """The highest position that the client saw before this request, if it says so."""
        self.is_for_prompt = False
        self.awaits_own_events = False
        """Whether the client wants `waitForMemories` to wait for nobody else's events."""
        self.may_skip_wait = False
        """Whether the client lets a statement that uses only its own graph ignore `waitForMemories`."""
        self.lacks_recent_memories = False
        """Whether the request has waited in vain for the memories of the caller's last events."""
        self.response_position = 0
        """The highest position that the response shows."""
        self.is_misplaced = False
        """Whether the operation must be repeated by the owner of the tenant: another node of the cluster got the tenant
        just now, or the replica of this one does not suffice. From then on it is refused here, even if the tenant comes
        back: its later mutations would be carried out twice."""
        self.next_route = self.route
        """Where it is repeated: in another journal of a partitioned tenant if its write belongs there."""
        self.execute_root: Callable[..., Any] | None = None
        """Executes the root fields instead of the executor, if they may concern other journals."""
        self.stream_rule: Callable[..., AsyncGenerator[Any]] | None = None
        """Starts a subscription instead of its source, if it concerns other journals."""
        self.used_journals: set[Partition] = set()
        """Where the operation has run."""
        self.merged_part: Part | None = None
        self._has_effects = self._is_writer = False
        self._started_at = time.perf_counter()
        self._tenant = replica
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
        if isinstance(command, RecordEvents) and len(command.events) > _TURN_EVENTS:
            await self.tenants.contexts.give_way()
        tenant = await self.get_tenant(for_write=True)
        if isinstance(tenant, Refusal):
            return tenant
        self._mark_writer(tenant)
        had_effects, self._has_effects = self._has_effects, True
        position = tenant.position
        result = await self._run_to_end(tenant.write(command, self.principal, idempotency_key, self.write_budget))
        if result is NOT_OWNER:
            self._has_effects = had_effects
            self._notice_move(result)
        if not self.route.partitions:
            return result

        # The erasure of an owner takes them out of their teams, even if the home has none of their items.
        is_refused_erasure = isinstance(command, EraseItem) and isinstance(result, Refusal) and result is not NOT_OWNER
        if is_refused_erasure and self.route.partition == HOME and tenant.position > position:
            return await self._publish(tenant) or result
        return await self._finish_write(tenant, result, had_effects=had_effects)

    async def _finish_write[T](self, tenant: Tenant, result: T | Refusal, *, had_effects: bool) -> T | Refusal:
        """Complete a write to a partitioned tenant: have it repeated in its own journal, or else copied from the home.
        `result` may be a list with the result of each write of a batch."""
        results = result if isinstance(result, list) else [result]
        places = {each.partition if isinstance(each, MisplacedWrite) else None for each in results}
        if len(places) == 1 and (place := places.pop()) is not None:
            self._has_effects = had_effects or self.write_budget.spent > 0
            if not (self._has_effects or self.route.is_fixed):
                self.is_misplaced, self.next_route = True, self.route.to(place)
            return result
        if self.route.partition != HOME or isinstance(result, Refusal):
            return result
        return await self._publish(tenant) or result

    async def _publish(self, home: Tenant) -> Refusal | None:
        """Wait until all partitions show what was written at home."""
        if refusal := await self._run_to_end(self.tenants.copier.publish(home)):
            message = f"this was written, but not all partitions have it yet: {refusal.problems[0].message}"
            hint = "they get it by themselves; to wait for that, retry with the same idempotency key"
            return unavailable("OUTCOME_UNKNOWN", message, hint, is_temporary=refusal.is_temporary)
        return None

    async def find_unpurged_places(self) -> tuple[str, ...]:
        """Wait until no file holds content that was erased from this journal, or from its copies in the partitions.
        Return where it may be left."""
        places = await self.run_on_tenant(Tenant.find_unpurged_places)
        places = ("files",) if isinstance(places, Refusal) else places
        if self.route.partitions and self.route.partition == HOME:
            places += await self.tenants.copier.find_unpurged_places(self.tenant_name, self.route.partitions)
        return places

    def note_effects(self) -> None:
        """Keep the operation from being repeated elsewhere: another journal may have written something for it."""
        self._has_effects = True

    def _mark_writer(self, tenant: Tenant) -> None:
        """Let the tenant stay on this node until the end of the request, if possible."""
        if not self._is_writer:
            self._is_writer = True
            tenant.writer_count += 1

    @property
    def _reads_replica(self) -> bool:
        return self._tenant is not None and self._tenant.log.is_follower

    def needs_owner(self, *, is_read_only: bool) -> bool:
        """Return whether the operation can't run on this replica, because it writes, or the client has seen newer
        data."""
        if self._tenant and self._tenant.log.is_follower:
            self.is_misplaced = not is_read_only or self.session_position > self._tenant.position
        return self.is_misplaced

    def _notice_move(self, result: object) -> None:
        """Set `is_misplaced` if nothing was done because another node has the tenant. A replica that can't respond,
        such as one whose stores are behind, leaves that to the owner."""
        is_unavailable = isinstance(result, Refusal) and result.reason is Reason.UNAVAILABLE
        is_insufficient = self._reads_replica and is_unavailable and not current_cancellation().is_cancelled
        if result is NOT_OWNER or is_insufficient:
            self.is_misplaced |= self._can_move and not self._has_effects

    def show_position(self, position: int) -> None:
        """Note that the response shows the state at this position."""
        self.response_position = max(self.response_position, position)

    def admit_context(self, text: str) -> Ticket:
        """Admit a request for a context, and note that the caller is chatting. Raise `RefusalError` if the server is
        overloaded."""
        ticket = self.tenants.contexts.admit((self.tenant_name, self.principal.id, text))
        self.tenants.registry.priorities.note_chat(self.route.journal, (self.principal.id, *self.principal.owners))
        return ticket

    async def read[T](
        self,
        build: Callable[[ResponseBuilder], T],
        options: ReadOptions,
        needs: Iterable[Store] = (),
        *,
        ticket: Ticket | None = None,
        principal: Principal | None = None,
    ) -> T:
        """Return what `build` makes of one read of the tenant. Raise `RefusalError` if the read is refused. With a
        `ticket`, it waits for its turn among the contexts. `principal` is the caller with other options."""
        reader = principal or self.principal
        tenant = await self.get_tenant()
        if isinstance(tenant, Refusal):
            raise RefusalError(tenant)
        # Of this moment: during an import, each later write would prolong the wait.
        session_position = tenant.readiness.session_position(options, self.principal)
        current_options = await self.wait_for_memories(options)
        if isinstance(current_options, Refusal):
            raise RefusalError(current_options)
        at_least = max(current_options.at_least, session_position)
        options = replace(current_options, stores=tuple(needs), at_least=at_least, session_position=None)

        def read() -> T | Refusal:
            if cancellation.is_cancelled:  # It may have waited for a thread.
                return cancellation.refusal
            return tenant.read_sync(lambda view: build(self.response_builder(view)), reader, options)

        if ticket:
            await self._wait_for_stores(options)
        async with self.tenants.contexts.take_turn(ticket) if ticket else nullcontext():
            with Cancellation().activate() as cancellation:
                running_read = start_in_thread(read)
            try:
                result = await self._run_to_end(running_read)
            except asyncio.CancelledError:
                cancellation.cancel()
                raise
        if isinstance(result, Refusal):
            self._notice_move(result)
            raise RefusalError(result)
        return result

    async def _wait_for_stores(self, options: ReadOptions) -> None:
        """Wait without a turn among the contexts, so that one tenant's late store holds up no other tenant."""
        with tracing.trace("wait for stores"), self.tenants.contexts.await_stores():
            result = await self.run_on_tenant(lambda it: it.readiness.wait(options, options.as_of, self.principal))
        if isinstance(result, Refusal):
            raise RefusalError(result)

    async def read_position(self, options: ReadOptions) -> int:
        """Return the position that a read with these options shows. If it waits for nothing, this needs no thread."""
        tenant = None if self.is_misplaced or options.wait_for_memories else self._find_open_tenant()
        if tenant:
            readiness, position = tenant.readiness, tenant.columns.position
            awaited = max(options.at_least, readiness.min_position, readiness.session_position(options, self.principal))
            if position >= awaited and tenant.log.is_current():
                self.show_position(position)
                return position
        return await self.read(lambda builder: builder.view.position, options)

    async def count_use(self, items: Iterable[ItemState]) -> None:
        """Count that a search has returned these items. An end user changes nothing that others read, not even this."""
        tenant = await self.get_tenant()
        if isinstance(tenant, Tenant):
            hits = list(items)
            self._want_vectors(tenant, hits)
            tenant.count_use(item.id for item in hits if self.principal.can_change(item.owner, item.domain))
            tenant.link_hits(self.principal, hits)

    def _want_vectors(self, tenant: Tenant, hits: Sequence[ItemState]) -> None:
        """Let the documents of hits get their vectors first. Those of a partition's copies come from the home."""
        waiting = set(tenant.deferred_sections.want([item.dense for item in hits]))
        copies = [item.id for item in hits if item.dense in waiting and tenant.columns.has_copies]
        if copies and self.route.partitions:
            self.tenants.copier.want_vectors(self.route.tenant, self.route.partitions, copies)

    async def count_search(self, *, is_empty: bool) -> None:
        """Count a search of the caller, for analytics."""
        tenant = await self.get_tenant()
        if isinstance(tenant, Tenant):
            tenant.count_search(self.principal.id, is_empty=is_empty)

    def count_request(self) -> None:
        """Count the operation with its time so far, if it has used its tenant and is not repeated elsewhere."""
        if self._tenant and not self.is_misplaced:
            self._tenant.request_times.add((time.perf_counter() - self._started_at) * 1e3)

    async def wait_for_memories(
        self, options: ReadOptions, *, for_write: bool = False, only_own: bool = False
    ) -> ReadOptions | Refusal:
        """Wait until the memories that a read includes exist. Return the options for reading them.

        This can take a minute, so it occupies no thread, and the deadline of the operation does not count it.
        """
        tenant = await self.get_tenant(for_write=for_write) if options.wait_for_memories else None
        if not isinstance(tenant, Tenant):
            return tenant or options
        try:
            is_chat = only_own or self.awaits_own_events
            awaited = self._find_awaited_events(tenant, only_own=is_chat)
            # An end user has no part in a sync of the organization's documents.
            deferred_owners = {self.principal.id, *self.principal.owners} if self.principal.is_end_user else None
            route, includes_home = self.route, not only_own and (awaited is None or awaited.includes_organization)
            with self.deadline.paused() if self.deadline else nullcontext():
                if route.partitions and route.partition != HOME and includes_home:
                    copier = self.tenants.copier
                    await copier.wait_for_home(
                        route.tenant, route.partitions, route.partition, options.wait_ms,
                        awaits_deferred=not is_chat and deferred_owners is None,
                    )  # fmt: skip
                progress = tenant.readiness.memory_progress(
                    options.at_least or tenant.position, options.wait_ms, awaited,
                    skips_mentions=options.skips_mentions, awaits_deferred=not is_chat, deferred_owners=deferred_owners,
                )  # fmt: skip
                await progress.wait()
                is_home = route.partitions and route.partition == HOME
                if is_home and (refusal := await self._run_to_end(self.tenants.copier.publish(tenant))):
                    return refusal
        except RefusedError as error:
            self._notice_move(error.refusal)
            return error.refusal
        tenant.readiness.last_writes.add_awaited(self.principal, progress.memory_position)
        at_least = max(options.at_least, progress.memory_position)
        return replace(options, at_least=at_least, wait_for_memories=False, wait_ms=None)

    def _find_awaited_events(self, tenant: Tenant, *, only_own: bool) -> AwaitedEvents | None:
        """Return whose memories the caller can read; None for one that may read or act for everybody."""
        principal = self.principal
        if principal.admin or self.identity.role is Role.SERVICE:
            return None
        owners = frozenset({principal.id, *principal.owners})
        if only_own:  # What a member records in a stream of the organization belongs to the owner of that.
            return AwaitedEvents(owners, includes_organization=not principal.is_end_user)
        owners |= tenant.resolve(principal).reach.team_owners
        return AwaitedEvents(owners | tenant.grants.find_sharers(principal), includes_organization=True)

    async def wait_for_recent_memories(self, options: ReadOptions) -> tuple[ReadOptions, list[str]]:
        """Wait for a moment for the memories of the caller's last events. Return the options for reading them, and a
        notice if some are missing."""
        tenant = await self.get_tenant(for_write=False)
        if self._reads_replica:
            return options, []  # It has no later data than the client accepts.
        position = 0 if isinstance(tenant, Refusal) else tenant.readiness.last_writes.event_position(self.principal)
        if isinstance(tenant, Refusal) or not position:
            return options, []
        wait_ms = tenant.readiness.recent_memory_wait_ms(self.principal)
        waiting = replace(options, at_least=max(options.at_least, position), wait_for_memories=True, wait_ms=wait_ms)
        result = await self.wait_for_memories(replace(waiting, skips_mentions=True), only_own=True)
        tenant.readiness.note_recent_memories(self.principal, are_missing=isinstance(result, Refusal))
        if isinstance(result, ReadOptions):
            return result, []
        is_off = result.problems[0].code == "CONSOLIDATION_OFF"
        self.lacks_recent_memories = not is_off
        notice = f"{result.problems[0].message}; with `waitForMemories: true`, the search waits for the others"
        return options, [] if is_off else [notice]

    async def describe_long_backlog(self) -> str | None:
        """Return a notice if the caller's events will take far longer than a read may wait for them."""
        tenant = await self.get_tenant(for_write=False)
        if isinstance(tenant, Refusal) or self._reads_replica:
            return None

        notice = tenant.readiness.describe_long_backlog(self.principal)
        self.lacks_recent_memories |= notice is not None
        return notice

    @property
    def waits_for_model(self) -> bool:
        """Whether a failure of the language model delays the caller's own events, in the tenant that was read."""
        worker = self._tenant.fact_worker if self._tenant else None
        return worker is not None and any(map(worker.is_delayed, (self.principal.id, *self.principal.owners)))

    @property
    def waits_for_mentions(self) -> bool:
        """Whether earlier memories are still being linked to typed nodes, in the tenant that was read."""
        worker = self._tenant.mention_worker if self._tenant and not self._reads_replica else None
        return worker is not None and worker.has_backlog

    async def run_on_tenant[T](self, work: Callable[[Tenant], T | Refusal], *, for_write: bool = False) -> T | Refusal:
        """Run `work` on the tenant in a thread of its own. Return its result, or the refusal that it raises."""
        tenant = await self.get_tenant(for_write=for_write)
        if isinstance(tenant, Refusal):
            return tenant
        had_effects = self._has_effects
        if for_write:
            self._mark_writer(tenant)
            self._has_effects = True
        try:
            result = await self._run_to_end(start_in_thread(partial(work, tenant)))
        except RefusedError as error:
            result = error.refusal
        self._notice_move(result)
        if for_write and self.route.partitions:
            return await self._finish_write(tenant, result, had_effects=had_effects)
        return result

    async def run_on_keys[T](self, work: Callable[[KeyStore], T | Refusal]) -> T | Refusal:
        """Run `work` on the API keys in a thread of its own."""
        if self.tenants.keys is None:
            return unavailable("NO_KEYS", "this server issues no API keys", "ask its operator for access")
        if self.is_misplaced:
            return NOT_OWNER
        self._has_effects = True
        return await self._run_to_end(start_in_thread(partial(work, self.tenants.keys)))

    async def maintain[T](self, name: str, work: MaintenanceWork[T]) -> T | Refusal:
        """Run `work`, which may close the tenant `name`, in a thread of its own. Only administrators of all tenants may
        do this."""
        if refusal := self.identity.check_server_administrator():
            return refusal
        if self.is_misplaced:
            return NOT_OWNER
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
        return ResponseBuilder(
            withhold_words(withhold_other_authors(view)) if self.is_for_prompt else view,
            self.limits,
            FIELD_LOADERS,
            self.merged_part,
        )

    async def get_tenant(self, *, for_write: bool = False) -> Tenant | Refusal:
        """Return the tenant, which stays open until `close`."""
        if self.is_misplaced:
            return NOT_OWNER
        if tenant := self._find_open_tenant():
            return tenant
        async with self._open_lock:
            if tenant := self._find_open_tenant():
                return tenant
            return await self._run_to_end(self._open_tenant(for_write))

    def _find_open_tenant(self) -> Tenant | None:
        """Return the tenant if it is open. While this request opens it, nothing else may acquire it for the request."""
        if self._tenant is None and not self._open_lock.locked():
            self._tenant = self.tenants.acquire_if_open(self.route.journal)
        return self._tenant if self._tenant and self.route.fits(self._tenant.catalog.partitions) else None

    async def _open_tenant(self, for_write: bool) -> Tenant | Refusal:
        tenant = self._tenant or await self.tenants.acquire(self.route.journal, for_write=for_write)
        if isinstance(tenant, Tenant):
            self._tenant = tenant
            if not self.route.fits(tenant.catalog.partitions):
                return _OTHER_PARTITIONS
        elif tenant.reason is Reason.NOT_FOUND and self.route.partition == HOME:
            return self.tenants.unknown_tenant(self.tenant_name, self.identity)
        elif tenant is NOT_OWNER:
            self.is_misplaced = not self._has_effects
        return tenant

    async def _run_to_end[T](self, work: Coroutine[Any, Any, T] | asyncio.Future[T]) -> T:
        """Run `work` to its end, even if the request is cancelled."""
        task = asyncio.ensure_future(work)
        self._tasks.append(task)
        return await asyncio.shield(task)


ResolverInfo = Info[Context, Any]
"""What a resolver receives of its operation, with the context of the request."""
