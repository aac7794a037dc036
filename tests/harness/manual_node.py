"""A node of a cluster without threads: the test or benchmark decides when it does something."""

from compression import zstd
from pathlib import Path

from engine.database.backup.storage import DirectoryStorage
from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import ClusterClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cluster.archiver import Archiver
from server.cluster.etcd import Etcd
from server.cluster.keys import ClusterKeys
from server.cluster.membership import Membership
from server.cluster.replicas.follower import Follower
from server.cluster.replicas.open_replicas import OpenReplicas
from server.cluster.replicas.purger import Purger
from server.cluster.replicas.tenant_handover import TenantHandover
from server.cluster.tenants import ClusterTenants
from server.config.cluster_settings import ClusterSettings
from tests.harness.files import read_files

KEYS = ClusterKeys("test")


class ManualNode:
    """A node with files in `directory`, where all nodes have their archive."""

    def __init__(
        self,
        name: str,
        directory: Path,
        etcd: Etcd,
        clock: ClusterClock,
        settings: ClusterSettings,
        environment: Environment | None = None,
    ) -> None:
        environment = environment or Environment(clock, Limits(small_tenant_items=0), consolidate=True)
        self.membership = Membership(etcd, KEYS, clock, name, f"http://{name}", 60)
        storage = DirectoryStorage(directory / "archive")
        self.tenants = ClusterTenants(etcd, KEYS, self.membership, clock, storage, settings)
        self.registry = TenantRegistry(directory / name, environment, self.tenants)
        self.archiver = Archiver(self.tenants)
        self.purger = Purger(self.tenants, self.registry)
        self.follower = Follower(self.tenants, self.registry)
        self.replicas = OpenReplicas(self.tenants, self.registry)
        self.handover = TenantHandover(self.tenants, self.registry, self.replicas)
        self.update()

    def update(self) -> None:
        self.membership.renew()
        self.membership.update()
        self.registry.close_fenced()
        self.handover.open()
        self.replicas.open_requested()
        self.replicas.follow()

    def open(self) -> Tenant:
        tenant = self.registry.acquire("t")
        assert isinstance(tenant, Tenant), tenant
        return tenant


def find_in_files(directory: Path, word: str) -> list[Path]:
    """Return the files of a cluster that contain a word. The archive is decompressed."""
    files = []
    for path, content in read_files(directory):
        is_compressed = path.suffix == ".records"
        text = zstd.decompress(content) if is_compressed else content
        files += [path] if word.encode() in text else []
    return files
