"""This process as a node of a cluster."""

import dataclasses
import os
import shutil
import threading
from collections.abc import Callable, Collection
from contextlib import suppress
from pathlib import Path

import orjson
import structlog

from engine.database.backup.storage import open_storage
from engine.model.record_format import RECORD_VERSION
from engine.runtime.clock import ClusterClock
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Refusal
from server import __version__
from server.cluster.archiver import Archiver
from server.cluster.credentials import SharedCredentials
from server.cluster.etcd import EtcdDeniedError, EtcdError, EtcdFullError, Put
from server.cluster.keys import ClusterKeys
from server.cluster.member_file import Member, find_member
from server.cluster.membership import Membership
from server.cluster.operations.administration import EtcdAdministration
from server.cluster.operations.compatibility import describe_shared_settings, find_join_problem
from server.cluster.replicas.follower import Follower
from server.cluster.replicas.open_replicas import OpenReplicas
from server.cluster.replicas.purger import Purger
from server.cluster.replicas.tenant_handover import TenantHandover
from server.cluster.replicas.usage_reports import UsageReports
from server.cluster.retention import ClusterDeadlines
from server.cluster.secure_connections import connect_to_etcd
from server.cluster.status import ETCD_FULL, ClusterProblem, NodeReport, find_permission_problems, find_version_problems
from server.cluster.tenants import ClusterTenants
from server.cluster.webhooks import ClusterWebhooks
from server.config.settings import Settings

_POLL_SECONDS = 0.05
"""Time between two attempts to reach etcd."""
_MIN_UPDATE_SECONDS = 0.02
"""Shortest time between two updates of the membership, however many requests wait for an owner."""
_KEY_SECONDS = 0.5
"""Time between two looks at the API keys. A revoked key is accepted that long."""
_REPORT_SECONDS = 5.0
_PERMISSION_SECONDS = 30.0
_PROBE_FILE = "disk.probe"
_MIN_FREE_BYTES = 16 * 1024**2
"""Free space below which the disk counts as full."""
_CONNECT_SECONDS = 15.0
"""Time for which a starting node waits for etcd."""


log = structlog.get_logger("memql")


class ClusterNode:
    """The connection to etcd, and the threads that keep this node in the cluster. It is a `Cluster`."""

    def __init__(self, settings: Settings, url: str, clock: ClusterClock, document_ids: Collection[str]) -> None:
        """`document_ids` are those of the trusted documents of this server."""
        options, member = settings.cluster, find_member(settings.data)
        assert isinstance(member, Member), "the server has joined the cluster"
        self._settings = settings
        self._shared_settings = describe_shared_settings(settings, document_ids)
        self._member = member
        self._clock = clock
        self._url = options.url or url
        self._etcd = connect_to_etcd(options, clock)
        self._keys = ClusterKeys(options.name)
        self._membership = Membership(
            self._etcd, self._keys, clock, member.node, self._url, options.lease_seconds
        )  # fmt: skip
        storage = open_storage(options.archive)
        self.tenants = ClusterTenants(self._etcd, self._keys, self._membership, clock, storage, options)
        self.administration = EtcdAdministration(self.tenants, self._etcd.read_members)
        self.credentials = SharedCredentials(settings.data, clock, self._etcd, self._keys)
        self.webhooks = ClusterWebhooks(self.tenants)
        self.deadlines = ClusterDeadlines(self.tenants)
        self._registry: TenantRegistry | None = None
        self._replicas: OpenReplicas | None = None
        self._is_disk_full = False
        self._permission_problems: list[ClusterProblem] | None = None
        self._version_problems: set[ClusterProblem] = set()
        self._started_at = clock.now()
        self._last_state: tuple[list[str], int] = [], 0
        self._logged_state = self._last_state
        self._is_closing = threading.Event()
        self._is_update_requested = threading.Event()
        self._is_update_requested.set()
        self._threads: list[threading.Thread] = []

    def find_start_problem(self) -> Problem | None:
        """Wait for etcd. Return why this node can't join the cluster; if it can, keep too old releases out."""
        deadline = self._clock.monotonic() + _CONNECT_SECONDS
        # A stopped node of an earlier release counts as running until its lease has expired.
        leases_end_at = self._clock.monotonic() + self._settings.cluster.lease_seconds + 1
        while True:
            try:
                if refusal := self._membership.version.refresh():
                    return refusal.problems[0]
                if problem := find_join_problem(self._member, self.administration.list_nodes()):
                    if problem.code != "CLUSTER_VERSION" or self._clock.monotonic() > leases_end_at:
                        return problem
                    self._clock.sleep(_POLL_SECONDS)
                    continue
                self._membership.version.initialize()
                return None
            except EtcdDeniedError as error:
                hint = "grant the user that the certificate names readwrite on the prefix /memql/"
                return Problem("ETCD_DENIED", f"etcd refuses this node ({error})", "cluster.certificate", hint)
            except EtcdFullError:
                return Problem("LOG_FULL", ETCD_FULL.message, "cluster.etcd", ETCD_FULL.hint)
            except EtcdError:
                if self._clock.monotonic() > deadline:
                    hint = "start it, and check the addresses and certificates"
                    message = f"a majority of etcd at {self._settings.cluster.etcd} does not respond"
                    return Problem("ETCD_UNAVAILABLE", message, "cluster.etcd", hint)
                self._clock.sleep(_POLL_SECONDS)

    def retry[T](self, action: Callable[[], T | Refusal]) -> T | Refusal:
        """Repeat what this node needs to start until it succeeds, or has failed for some seconds."""
        deadline = self._clock.monotonic() + _CONNECT_SECONDS
        while isinstance(result := action(), Refusal) and result.is_temporary and self._clock.monotonic() < deadline:
            self._clock.sleep(_POLL_SECONDS)
        return result

    def start(self, registry: TenantRegistry) -> None:
        """Join the cluster. Tenants of the registry that other nodes take over are closed."""
        self._registry = registry
        self._replicas = replicas = OpenReplicas(self.tenants, registry)
        for name, seconds, action in (
            # This thread does nothing else, so that nothing delays it.
            ("lease", _POLL_SECONDS, self._renew),
            ("shards", _MIN_UPDATE_SECONDS, self._update),
            ("handover", 0.25, registry.close_fenced),
            ("open", 0.1, TenantHandover(self.tenants, registry, replicas).open),
            ("open-replicas", 0.5, replicas.open_requested),
            ("take-over", 0.02, replicas.follow),
            ("keys", _KEY_SECONDS, self.credentials.follow),
            ("report", _REPORT_SECONDS, self._report),
            ("version", 1.0, self._membership.version.advance),
            ("disk", 1.0, self._check_disk),
            ("archive", 0.5, Archiver(self.tenants).run),
            ("space", 1.0, self.tenants.space.run),
            ("permissions", _PERMISSION_SECONDS, self._check_etcd_setup),
            ("purge", 0.5, Purger(self.tenants, registry).run),
            ("replicas", 5.0, Follower(self.tenants, registry).run),
            ("deadlines", 1.0, lambda: self.deadlines.publish(registry)),
            ("usage", 60.0, UsageReports(self.tenants, registry).run),
        ):
            thread = threading.Thread(target=self._repeat, args=(seconds, action), name=f"cluster-{name}", daemon=True)
            thread.start()
            self._threads.append(thread)

    def _repeat(self, seconds: float, action: Callable[[], None]) -> None:
        """Run an action again and again, with a pause of some seconds. Errors are logged when they begin."""
        is_failing = False
        while not self._is_closing.is_set():
            try:
                action()
                is_failing = False
            except Exception as error:
                if not is_failing:
                    is_expected = isinstance(error, EtcdError | RefusedError)
                    details = {"problem": str(error)} if is_expected else {"exc_info": error}
                    log.warning("the node can't follow its cluster", **details)
                is_failing = True
            self._is_closing.wait(seconds)

    def _renew(self) -> None:
        """Renew the lease four times in its duration, however long that takes. A failure is repeated at once."""
        next_time = self._clock.monotonic() + self._settings.cluster.lease_seconds / 4 - _POLL_SECONDS
        self._membership.renew()
        if not self._membership.urls:  # It joins with its first update after that.
            self._is_update_requested.set()
        self._is_closing.wait(next_time - self._clock.monotonic())

    def _update(self) -> None:
        self._is_update_requested.wait(self._membership.update_seconds - _MIN_UPDATE_SECONDS)
        self._is_update_requested.clear()
        self._membership.update()
        state = sorted(self._membership.urls), self._membership.owned_shards
        if state == self._last_state != self._logged_state:  # Shards move in several steps.
            log.info("shards of this node", owned=state[1], total=self._keys.shard_count, nodes=" ".join(state[0]))
            self._logged_state = state
        self._last_state = state

    @property
    def node_count(self) -> int:
        return len(set(self._membership.owners.values()))

    @property
    def call_version(self) -> int:
        return self._membership.version.formats.calls

    def refresh_owners(self) -> None:
        self._is_update_requested.set()

    def _check_etcd_setup(self) -> None:
        """Log an unsafe release of etcd, and the permissions that this node lacks, long before etcd fills up."""
        # etcd logs each such attempt, so it is repeated only until it succeeds.
        if self._settings.cluster.compact_etcd and self._permission_problems != []:
            self._etcd.check_compaction()
        members = self._etcd.read_members()
        for problem in set(find_version_problems(members)) - self._version_problems:
            log.warning(problem.message, hint=problem.hint)
            self._version_problems.add(problem)
        problems = list(find_permission_problems(members))
        for problem in problems:
            if problem not in (self._permission_problems or ()):
                log.error(problem.message, hint=problem.hint)
        self._permission_problems = problems

    def _check_disk(self) -> None:
        """Give all shards away while nothing can be written to the data directory. Its tenants could only be read."""
        try:
            (self._settings.data / _PROBE_FILE).write_bytes(bytes(4_096))
            has_space = shutil.disk_usage(self._settings.data).free > _MIN_FREE_BYTES
        except OSError:
            has_space = False
        if not has_space:
            self._membership.drain()  # Again, since the node may have got another lease.
        elif self._is_disk_full:
            self._membership.resume()
        self._is_disk_full = not has_space

    def acquire_replica(self, tenant: str, max_staleness: float) -> Tenant | None:
        return self._replicas.acquire(tenant, max_staleness) if self._replicas else None

    def hand_over(self) -> None:
        """Give all shards to the other nodes before this one stops, and close the replicas of their tenants. Requests
        are still accepted, and forwarded."""
        with suppress(EtcdError):
            self._membership.give_shards_away()
        if self._replicas:
            self._replicas.close()

    def close(self) -> None:
        """Leave the cluster. All tenants must be closed."""
        self._is_closing.set()
        for thread in self._threads:
            thread.join()
        if self._registry:
            self._registry.close()  # A replica may have been opened late.
        with suppress(EtcdError):
            self._report(is_stopped=True)
        with suppress(EtcdError):  # The lease then expires by itself.
            self._membership.leave()
        self._etcd.close()

    def _report(self, *, is_stopped: bool = False) -> None:
        """Write what operators need to know about this node."""
        registry = self._registry
        assert registry
        report = NodeReport(
            id=self._member.id,
            url=self._url,
            version=__version__,
            embedder=registry.embedder.model if registry.embedder else None,
            reported_at=self._clock.now(),
            started_at=self._started_at,
            open_tenants=len(registry.open_names()),
            memory=read_memory_size(),
            free_disk=shutil.disk_usage(self._settings.data).free,
            longest_renewal_interval=round(self._membership.longest_interval, 3),
            is_stopped=is_stopped,
            is_disk_full=self._is_disk_full,
            archive_problem=self.tenants.archive_problem,
            unpurged_places=self.tenants.unpurged_places,
            record_version=RECORD_VERSION,
            cluster_version=self._membership.version.newest,
            settings=self._shared_settings,
        )
        self._etcd.transact(
            (), (Put(self._keys.reports + self._member.node.encode(), orjson.dumps(dataclasses.asdict(report))),)
        )


def read_memory_size() -> int:
    """Return the resident memory of this process in bytes; 0 if the system does not tell it."""
    try:
        return int(Path("/proc/self/statm").read_text("ascii").split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except OSError:
        return 0
