"""Deliver the webhooks of the tenants that this process owns.

Each webhook has a task while its tenant is open or something is left to send. A scan starts the tasks after a restart
or a failover. No task keeps its tenant open while it waits, be it for changes or for the receiver.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from dataclasses import dataclass

import structlog

from engine.database.journal.record_log import NOT_OWNER
from engine.runtime.refusals import RefusedError, describe_bug, unwrap
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import Reason
from server.webhooks.outbox import Outbox
from server.webhooks.sender import DeliveryError, WebhookSender
from server.webhooks.webhook import decode_webhooks

log = structlog.get_logger("memql")

_SCAN_SECONDS = 2.0
_BATCH_SECONDS = 1.0
"""Pause after a webhook has caught up, so that a busy tenant sends few requests with many changes."""
_RETRY_SECONDS = (1, 2, 4, 8, 15, 30, 60, 120, 300)
"""Longest pauses after consecutive failures. The last one repeats for ever."""
_THREADS = 4
"""Tenants that are opened or read for webhooks at once."""


@dataclass(slots=True)
class DeliveryStatus:
    """How many attempts have failed in a row, and why the last one did."""

    failures: int = 0
    problem: str | None = None


class WebhookDispatcher:
    """Use it on the thread of the event loop. It sends nothing before `start`."""

    def __init__(self, outbox: Outbox, registry: TenantRegistry) -> None:
        self.outbox = outbox
        self.statuses: dict[tuple[str, str], DeliveryStatus] = {}
        """Those of the webhooks with a task, by tenant and id."""
        self._registry = registry
        self._sender = WebhookSender(registry.clock)
        self._executor = ThreadPoolExecutor(_THREADS, thread_name_prefix="webhook")
        self._tasks: dict[tuple[str, str], asyncio.Task[None]] = {}
        self._scanner: asyncio.Task[None] | None = None

    def start(self) -> None:
        self._scanner = asyncio.create_task(self._scan_repeatedly())

    async def close(self) -> None:
        """End all deliveries, and release their tenants. An interrupted request is repeated after the next start."""
        if self._scanner is None:
            return
        tasks, self._scanner = [self._scanner, *self._tasks.values()], None
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        await self._sender.close()
        await asyncio.to_thread(self._executor.shutdown)

    def start_delivery(self, tenant: str, id_: str) -> None:
        """Start the task of a webhook, unless it runs."""
        if self._scanner is None or (tenant, id_) in self._tasks:
            return

        def discard(_: object) -> None:
            del self._tasks[tenant, id_], self.statuses[tenant, id_]

        status = self.statuses[tenant, id_] = DeliveryStatus()
        # The task must not inherit the deadline and the trace of the request that has created the webhook.
        self._tasks[tenant, id_] = asyncio.create_task(self._deliver(tenant, id_, status), context=Context())
        self._tasks[tenant, id_].add_done_callback(discard)

    def find_status(self, tenant: str, id_: str) -> DeliveryStatus:
        return self.statuses.get((tenant, id_), DeliveryStatus())

    def cancel_delivery(self, tenant: str, id_: str) -> None:
        if task := self._tasks.get((tenant, id_)):
            task.cancel()

    async def _scan_repeatedly(self) -> None:
        logged_problems = set[str]()
        while True:
            pending, problems = await asyncio.get_running_loop().run_in_executor(self._executor, self._scan)
            for tenant, id_ in pending:
                self.start_delivery(tenant, id_)
            for problem in problems - logged_problems:
                log.error("webhooks can't be read", problem=problem)
            logged_problems = problems
            await asyncio.sleep(_SCAN_SECONDS)

    def _scan(self) -> tuple[list[tuple[str, str]], set[str]]:
        """Return the tenant and the id of each webhook that may be behind, and why others could not be read."""
        pending, problems = list[tuple[str, str]](), set[str]()
        try:
            tenants = list(self.outbox.store.scan(self._registry))
        except (RefusedError, OSError) as error:
            return [], {str(error)}
        for name, content, position in tenants:
            try:
                webhooks = decode_webhooks(content).values()
            except RefusedError as error:
                problems.add(f"{name}: {error}")
                continue
            # After a crash, the journal of an open tenant can have a record more than was acknowledged.
            is_open = self._registry.is_open(name)
            pending += [(name, each.id) for each in webhooks if is_open or position is None or each.position < position]
        return pending, problems

    async def _deliver(self, tenant: str, id_: str, status: DeliveryStatus) -> None:
        """Send the requests of a webhook one after the other, and repeat each until it is accepted."""
        while True:
            retry_after = 0.0
            try:
                if not await self._deliver_batch(tenant, id_, status):
                    return
                continue
            except RefusedError as error:
                if error.refusal is NOT_OWNER or error.refusal.reason is Reason.NOT_FOUND:
                    return
                status.problem = str(error.refusal)
            except DeliveryError as error:
                status.problem, retry_after = str(error), error.retry_after
            except Exception as error:  # Without a pause, each scan would run into it again.
                log.error("a webhook can't be prepared", tenant=tenant, webhook=id_, **describe_bug(error))
                status.problem = "the server has failed; its log has the reason"
            log.warning("a webhook failed", tenant=tenant, webhook=id_, problem=status.problem)
            seconds = _RETRY_SECONDS[min(status.failures, len(_RETRY_SECONDS) - 1)]
            status.failures += 1
            # Up to a quarter less, so that the webhooks of one receiver don't all return at once.
            await asyncio.sleep(max(retry_after, seconds * (1 - self._registry.clock.entropy(1)[0] / 1024)))

    async def _deliver_batch(self, name: str, id_: str, status: DeliveryStatus) -> bool:
        """Send the next request, and wait for more changes. Return False if the tenant was closed without any."""
        feed, position, (webhook, request) = await self._run_on_tenant(
            name, lambda tenant: (tenant.record_feed, tenant.record_feed.position, self.outbox.prepare(tenant, id_))
        )
        if request:
            await self._sender.send(request)
            webhook = await self._run_on_tenant(name, lambda tenant: self.outbox.confirm(tenant, webhook))
        status.failures, status.problem = 0, None
        if webhook.position >= position:
            await asyncio.sleep(_BATCH_SECONDS)
        return await feed.wait_for_records(webhook.position)

    async def _run_on_tenant[T](self, name: str, work: Callable[[Tenant], T]) -> T:
        def run() -> T:
            with self._registry.use(name, create=False) as tenant:
                return work(unwrap(tenant))

        return await asyncio.get_running_loop().run_in_executor(self._executor, run)
