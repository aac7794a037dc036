"""Keep etcd's database small. etcd refuses every write, also of leases, once the database has reached its limit.

etcd keeps replaced and deleted values until it is compacted. Then it uses their space again, but its file does not
shrink. What counts is therefore the space in use.
"""

from contextlib import suppress

from engine.runtime.clock import Clock
from memql.errors import Refusal, unavailable
from server.cluster.etcd import Etcd, EtcdDeniedError
from server.cluster.membership import Membership
from server.cluster.status import FILLING_SHARE
from server.config.cluster_settings import ClusterSettings

_COMPACTION_SECONDS = 30
_FULL_SHARE = 0.7
"""Share of the limit from which no records are accepted. The rest is for leases and for archiving."""

LOG_FULL = unavailable(
    "LOG_FULL",
    "etcd is almost full; nothing was written",
    "retry in a moment; if this lasts, `memql cluster status` says why",
    is_temporary=True,
)


class EtcdSpace:
    """The space of etcd's database, as this node has last seen it. Call `run` every second."""

    def __init__(self, etcd: Etcd, membership: Membership, clock: Clock, settings: ClusterSettings) -> None:
        self._etcd = etcd
        self._membership = membership
        self._clock = clock
        self._compacts = settings.compact_etcd
        self.quota_bytes = settings.etcd_quota_bytes
        """The limit of the database: that in the settings, unless etcd reports it."""
        self.used_bytes = 0
        self._has_alarm = False
        self._revision = 0
        """The revision at the last compaction. Whoever reads the changes since then still finds them."""
        self._compacted_at = clock.monotonic()

    @property
    def is_filling(self) -> bool:
        return self.used_bytes >= self.quota_bytes * FILLING_SHARE

    @property
    def is_full(self) -> bool:
        return self._has_alarm or self.used_bytes >= self.quota_bytes * _FULL_SHARE

    def check(self) -> Refusal | None:
        """Return a refusal if no more records must be written."""
        return LOG_FULL if self.is_full else None

    def run(self) -> None:
        """Read how much space is in use, and compact etcd if that is due."""
        usage = self._etcd.read_usage()
        self.used_bytes, self.quota_bytes = usage.used_bytes, usage.quota_bytes or self.quota_bytes
        self._has_alarm = usage.has_alarm
        now = self._clock.monotonic()
        if not self.is_filling and now < self._compacted_at + _COMPACTION_SECONDS:
            return
        # All nodes do it if etcd fills up, in case the leader doesn't.
        if self._compacts and self._revision and (self._membership.is_leader or self.is_filling):
            with suppress(EtcdDeniedError):  # The status of the cluster reports it.
                self._etcd.compact(self._revision)
        self._revision, self._compacted_at = usage.revision, now
