"""A node of the simulated cluster. It runs the server's code for membership and logs and the real committer on a real
journal, without the stores."""

import shutil
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import cast

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.record_log import NOT_OWNER, RecordLog
from engine.database.journal.recovery import JournalDamage
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns
from engine.database.write.committer import OUTCOME_UNKNOWN, Committer
from engine.database.write.pending_command import PendingCommand
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, CommandRequest
from engine.model.record_format import Receipt
from engine.runtime.refusals import RefusedError
from engine.tenant.readiness import Readiness
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant_source import OpenedLog
from memql.errors import Refusal
from server.cluster.archiver import Archiver
from server.cluster.etcd import EtcdError
from server.cluster.keys import ClusterKeys
from server.cluster.log.cluster_log import ClusterLog
from server.cluster.membership import Membership
from server.cluster.replicas.follower import Follower
from server.cluster.replicas.open_replicas import OpenReplicas
from server.cluster.replicas.purger import Purger
from server.cluster.replicas.tenant_handover import TenantHandover
from server.cluster.tenants import ClusterTenants
from server.config.cluster_settings import ClusterSettings
from tests.cluster.etcd_twin import EtcdTwin
from tests.cluster.simulator.scheduler import Process, Reply, Scheduler
from tests.cluster.simulator.simulated_machine import Network, SimulatedClock, StorageConnection, StorageTwin
from tests.harness.ledger import ME

KEYS = ClusterKeys("sim", shard_count=1)
# etcd becomes full in some simulations.
SETTINGS = ClusterSettings(archive_bytes=3_000, archive_seconds=2, etcd_quota_bytes=30_000)
TENANT = "t"
LEASE_SECONDS = 2
_CLIENT_TIMEOUT_SECONDS = 0.7


class OpenTenant:
    """A tenant that its node owns, or a replica of one."""

    def __init__(self, log: RecordLog, index: ItemIndex, clock: SimulatedClock) -> None:
        assert isinstance(log, ClusterLog)
        self.log = log
        self.columns = Columns(index, log.journal.position)
        adjacency = Adjacency(index, self.columns, log.journal.position)
        environment = Environment(clock, Limits())
        self.committer = Committer(log, index, self.columns, adjacency, environment, lambda records: None)
        self.follow = self.committer.follow
        self.readiness = Readiness(log.journal, self.columns, self.committer.grants, {}, None, clock, Limits())
        self.name = TENANT
        self.journal = log.journal
        self.writer_count = 0

    @property
    def position(self) -> int:
        return self.journal.position

    def start_writing(self) -> None:
        """Do nothing: there is no background work."""

    def wait_for_stores(self, seconds: float) -> bool:
        return True


class NodeFiles:
    """The files of a node, with the methods of `TenantRegistry` that the cluster uses."""

    def __init__(self, node: SimulatedNode) -> None:
        self._node = node

    def directory(self, name: str) -> Path:
        return self._node.directory

    @contextmanager
    def maintain(self, name: str) -> Iterator[Refusal | None]:
        if self._node.is_busy:
            yield NOT_OWNER
            return
        if self._node.tenant:
            self._node.tenant.log.close()
            self._node.tenant = None
        yield None

    def run_closed(self, name: str, action: Callable[[], None]) -> bool:
        if self._node.is_busy or self._node.tenant:
            return False
        self._node.is_busy = True
        try:
            action()
        finally:
            self._node.is_busy = False
        return True

    def open_tenants(self) -> list[OpenTenant]:
        return [self._node.tenant] if self._node.tenant else []

    def end_subscriptions(self, is_selected: Callable[[OpenTenant], bool]) -> list[OpenTenant]:
        """Return the tenant if a request uses it."""
        return self.open_tenants() if self._node.is_busy else []

    # Replicas

    def is_open(self, name: str) -> bool:
        return self._node.tenant is not None

    def open_replica(self, name: str, open_log: Callable[[Path, SimulatedClock], OpenedLog]) -> OpenTenant | None:
        node, opened_log = self._node, list[OpenedLog]()
        if node.is_busy or node.tenant:
            return None
        node.is_opening_replica = True
        try:
            self.run_closed(name, lambda: opened_log.append(open_log(node.directory, node.clock)))
        finally:
            node.is_opening_replica = False
        (log,) = opened_log
        node.tenant = None if isinstance(log, JournalDamage | Refusal) else OpenTenant(*log, node.clock)
        return node.tenant

    def acquire_if_open(self, name: str, *, is_replica: bool) -> OpenTenant | None:
        return self._node.tenant if self._node.has_replica else None

    def release(self, name: str) -> None:
        """Do nothing: what uses a replica does not wait."""

    def run_open(self, tenant: OpenTenant, action: Callable[[], None]) -> None:
        if not self._node.is_busy and self._node.tenant is tenant:
            self._node.is_busy = True
            try:
                action()
            finally:
                self._node.is_busy = False

    def close_unused(self, is_selected: Callable[[OpenTenant], bool]) -> None:
        if self._node.tenant and is_selected(self._node.tenant):
            with self.maintain(TENANT):
                """It is closed."""

    def delete_closed(self, name: str) -> None:
        shutil.rmtree(self._node.directory)
        self._node.directory.mkdir()

    def purge_files(self, name: str) -> bool:
        if self._node.is_busy or self._node.has_replica:
            return False
        self._node.is_busy = True
        tenant = self._node.open_tenant()
        self._node.is_busy = False
        return tenant is not None and tenant.committer.purge_journal()


class SimulatedNode:
    """A node with a directory. `start` it again after `crash`."""

    repeats_unknown_writes = False
    """Whether the node writes a command again if the outcome is unknown. That would be a mistake."""

    def __init__(
        self, name: str, directory: Path, scheduler: Scheduler, twin: EtcdTwin, storage: StorageTwin, random: Random
    ) -> None:
        self.name = name
        self.directory = directory
        self._scheduler = scheduler
        self._storage = storage
        self.clock = SimulatedClock(scheduler, random)
        self.network = Network(scheduler, twin, random)
        self.start()

    def start(self) -> None:
        self.directory.mkdir(exist_ok=True)
        self.process = Process()
        self.tenant: OpenTenant | None = None
        self._queue: list[tuple[PendingCommand | None, Reply]] = []
        self._wakeup = Reply(self._scheduler)
        self._membership = Membership(self.network, KEYS, self.clock, self.name, self.name, LEASE_SECONDS)
        storage = StorageConnection(self.network, self._storage)
        self._tenants = ClusterTenants(self.network, KEYS, self._membership, self.clock, storage, SETTINGS)
        self.is_busy = False
        """Whether a task uses the tenant, or its files."""
        self.is_opening_replica = False
        """Whether that is so because it opens a replica."""
        files = cast(TenantRegistry, NodeFiles(self))
        self.replicas = OpenReplicas(self._tenants, files)
        handover = TenantHandover(self._tenants, files, self.replicas)
        for interval, action in (
            (LEASE_SECONDS / 4, self._membership.renew),
            (None, self._membership.update),
            (0.25, handover.open),
            (0.5, self.replicas.open_requested),
            (0.1, self.replicas.follow),
            (1.0, Archiver(self._tenants).run),
            (1.0, self._tenants.space.run),
            (0.5, Purger(self._tenants, files).run),
            (2.0, Follower(self._tenants, files).run),
        ):
            self._scheduler.spawn(self.process, partial(self._repeat, interval, action))
        self._scheduler.spawn(self.process, self._serve)

    def crash(self) -> None:
        """End the process. SQLite then finds an open transaction in its log, as after a power failure."""
        self._scheduler.kill(self.process)
        if self.tenant:
            self.tenant.log.journal.close()

    def _repeat(self, interval: float | None, action: Callable[[], None]) -> None:
        suppressed = suppress(EtcdError, RefusedError)
        while True:
            with suppressed:
                action()
            self._scheduler.sleep(self._membership.update_seconds if interval is None else interval)

    # Requests

    @property
    def has_replica(self) -> bool:
        """Whether the open tenant belongs to another node, or did until now."""
        return self.tenant is not None and self.tenant.log.is_follower

    def read_replica(self, max_staleness: float) -> int | None:
        """Return the oldest position that a read of this node's replica may show now; None if the owner has to
        respond."""
        is_paused = self.process.is_killed or self._scheduler.time < self.process.paused_until
        tenant = None if is_paused else self.replicas.acquire(TENANT, max_staleness)
        return tenant.readiness.min_position if tenant else None

    def request(self, command: Command | None, key: str | None = None) -> Receipt | Refusal | int | None:
        """Write a command, or return the position that a read shows. None if the node does not respond."""
        if self.process.is_killed:
            return NOT_OWNER  # The connection is refused.
        pending = PendingCommand(CommandRequest(command, ME, key)) if command else None
        reply = Reply(self._scheduler)
        self._scheduler.call_after(0, partial(self._accept, pending, reply), self.process)
        return reply.value if reply.wait(_CLIENT_TIMEOUT_SECONDS) else None

    def _accept(self, pending: PendingCommand | None, reply: Reply) -> None:
        if pending is None and self.tenant and not self.has_replica:
            self._read(self.tenant, reply)
        elif pending is None and self._membership.find_other_owner(0):
            reply.receive(NOT_OWNER)
        else:
            self._queue.append((pending, reply))
            self._wakeup.receive(None)

    def _serve(self) -> None:
        """Answer the waiting requests, as the tenant's thread for writes does."""
        while True:
            if not self._queue:
                self._wakeup = Reply(self._scheduler)
                self._wakeup.wait()
            is_owner = self._membership.find_ownership(0) is not None
            has_replica = self.has_replica or self.is_opening_replica
            if is_owner if has_replica else self.is_busy:
                self._scheduler.sleep(0.01)
                continue
            requests, self._queue = self._queue, []
            if has_replica:
                for _, reply in requests:
                    reply.set(NOT_OWNER)
                continue
            self.is_busy = True
            self._answer(requests)
            self.is_busy = False

    def _answer(self, requests: Sequence[tuple[PendingCommand | None, Reply]]) -> None:
        tenant = self.open_tenant()
        if tenant is None:
            for _, reply in requests:
                reply.set(NOT_OWNER)
            return
        for pending, _ in requests:
            if pending:
                tenant.committer.enqueue(pending)
        while tenant.committer.pending_count:
            tenant.committer.commit_group()
        for pending, reply in requests:
            if pending is None:
                self._read(tenant, reply)
            elif pending.error:
                raise pending.error
            elif self.repeats_unknown_writes and pending.result is OUTCOME_UNKNOWN:
                self._queue.append((PendingCommand(pending.request), reply))
            else:
                reply.set(pending.result)

    def _read(self, tenant: OpenTenant, reply: Reply) -> None:
        position = tenant.columns.position

        def respond() -> None:
            reply.receive(position if tenant.log.is_current() else NOT_OWNER)

        self._scheduler.call_after(0.001, respond, self.process)

    def open_tenant(self) -> OpenTenant | None:
        if self.tenant and self.tenant.log.is_fenced:
            self.tenant.log.close()
            self.tenant = None
        if self.tenant is None:
            opened_log = self._tenants.open_log(TENANT, self.directory, self.clock)
            assert not isinstance(opened_log, JournalDamage), opened_log
            if not isinstance(opened_log, Refusal):
                self.tenant = OpenTenant(*opened_log, self.clock)
        return self.tenant
