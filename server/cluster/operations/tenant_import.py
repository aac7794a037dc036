"""Add a restored tenant to a cluster. The command `memql restore` does this by itself: it needs no node."""

from contextlib import closing
from pathlib import Path

from engine.database.backup.storage import open_storage
from engine.database.journal.journal import connect
from engine.database.journal.salvage import JOURNAL_FILE
from engine.runtime.clock import SystemClock
from engine.tenant.partitions.journals import create_uid
from engine.tenant.partitions.restore import list_draft
from memql.errors import Refusal, conflict
from server.cluster.keys import ClusterKeys
from server.cluster.membership import Membership
from server.cluster.secure_connections import connect_to_etcd
from server.cluster.tenants import ClusterTenants
from server.config.settings import Settings


def import_tenant(settings: Settings, name: str, source: str, directory: Path) -> Refusal | None:
    """Add the tenant whose journals are in a directory. `source` is its name in the backup."""
    options, keys, clock = settings.cluster, ClusterKeys(settings.cluster.name), SystemClock()
    with closing(connect_to_etcd(options, clock)) as etcd:
        membership = Membership(etcd, keys, clock, "", "", options.lease_seconds)
        tenants = ClusterTenants(etcd, keys, membership, clock, open_storage(options.archive), options)
        if source != name and tenants.check_exists(source) is None:
            message = f"the cluster has the tenant `{source}`: what was erased from it since the backup would return"
            return conflict("TENANT_EXISTS", message, "name", "restore the copy on a single server")
        partitions, directories = list_draft(directory)
        if partitions is None:
            return tenants.add(name, directory)
        for partition, journal in directories.items():
            with closing(connect(journal / JOURNAL_FILE)) as db:  # The uid decides on the shard.
                db.execute("UPDATE meta SET value = ? WHERE name = 'uid'", (create_uid(partitions, partition, clock),))
        return tenants.add_partitioned(name, partitions, directories)
