"""Remove erased content, and deleted tenants, from all nodes, from the archive and from etcd.

`purge/<uid>` in etcd says that something may be left. It is written in the same transaction as the erasure, and deleted
by the owner of the tenant when nothing is left:

- The owner archives the records up to the erasure. The archive then has neither files with the content, nor the keys of
  the records that etcd had until then.
- Other nodes that have a replica of the tenant delete it. They get another one if they own the tenant again.
- A former owner may still be archiving older records. It counts as a node with a replica, which it deletes only when it
  has finished. So the owner deletes the unused files of the archive again when no replica is left.
"""

from engine.database.journal.salvage import find_uid
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from server.cluster.archiver import archive_tail
from server.cluster.etcd import Condition, Delete, Get, KeyValue, prefix_end
from server.cluster.keys import DELETED
from server.cluster.log.tail import LogMismatchError, LogTail, TailChangedError
from server.cluster.tenants import ClusterTenants


class Purger:
    """Does the part of this node. Call `run` all the time."""

    def __init__(self, tenants: ClusterTenants, registry: TenantRegistry) -> None:
        self._tenants = tenants
        self._registry = registry
        self._completed: set[tuple[bytes, int]] = set()
        """The uids of tenants, with the revisions of their purges, for which this node has nothing left to do as their
        owner. It may still wait for others."""

    def run(self) -> None:
        """Look for content that must be removed, and remove it."""
        tenants, places = self._tenants, dict[str, tuple[str, ...]]()
        prefix = tenants.keys.purges
        problem: Exception | None = None
        purges = {
            bytes.fromhex(pair.key.removeprefix(prefix).decode()): pair
            for pair in tenants.etcd.transact((), (Get(prefix, prefix_end(prefix)),)).responses[0]
        }
        self._completed &= {(uid, purge.changed) for uid, purge in purges.items()}
        for uid, purge in purges.items():
            try:
                with tenants.archive.reserve(uid) as is_reserved:
                    places |= self._purge(uid, purge) if is_reserved else {}
            except TailChangedError:
                pass
            except (RefusedError, LogMismatchError) as error:
                problem = error
        tenants.unpurged_places = places
        if problem:
            raise problem

    def _purge(self, uid: bytes, purge: KeyValue) -> dict[str, tuple[str, ...]]:
        """Do what this node can do for one tenant. If it is the owner, return the name of the tenant with the places
        that are left."""
        tenants, prefix = self._tenants, self._tenants.keys.replicas(uid)
        # First the ownership: a previous owner could add its replica until it has ended.
        is_deleted, tail = purge.value == DELETED, tenants.open_tail(uid)
        replicas = {
            pair.key.removeprefix(prefix).decode(): pair
            for pair in tenants.etcd.transact((), (Get(prefix, prefix_end(prefix)),)).responses[0]
        }
        own_replica = replicas.pop(tenants.membership.node, None)
        if (
            own_replica
            and (is_deleted or self._has_other_owner(uid))
            and not self._delete_replica(uid, own_replica, is_deleted)
        ):
            return {}
        if tail is None:
            return {}
        name = own_replica.value.decode() if own_replica else uid.hex()
        is_completed = (uid, purge.changed) in self._completed
        if not is_completed or not replicas:
            if is_deleted:
                logs = tenants.keys.log(uid), tenants.keys.log_parts(uid)
                tenants.etcd.transact((), tuple(Delete(each, prefix_end(each)) for each in logs))
                tenants.archive.delete(uid)
            else:
                _purge_archive(tail, tenants.membership.node, int(purge.value, 16))
                if own_replica and not is_completed and not self._registry.purge_files(name):
                    return {name: (tenants.membership.node, *replicas)}
            self._completed.add((uid, purge.changed))
        if replicas:
            return {name: tuple(replicas)}
        conditions = (
            Condition(purge.key, purge.changed, "changed"),
            tail.ownership.condition,
        )
        tenants.etcd.transact(conditions, (Delete(purge.key),))
        return {}

    def _has_other_owner(self, uid: bytes) -> bool:
        return bool(self._tenants.membership.find_other_owner(self._tenants.keys.shard_of(uid)))

    def _delete_replica(self, uid: bytes, replica: KeyValue, is_deleted: bool) -> bool:
        """Delete the files of a tenant on this node. Return False if it is busy, or has become the owner."""
        name = replica.value.decode()
        directory = self._registry.directory(name)
        if find_uid(directory) in (uid, None):  # else another tenant has this name now
            with self._registry.maintain(name) as refusal:
                if refusal or not (is_deleted or self._has_other_owner(uid)):
                    return False
                if directory.exists() and find_uid(directory) in (uid, None):
                    self._registry.delete_closed(name)
        self._tenants.etcd.transact((Condition(replica.key, replica.changed, "changed"),), (Delete(replica.key),))
        return True


def _purge_archive(tail: LogTail, node: str, position: int) -> None:
    """Archive a log until neither the archive nor etcd has what the record at that position erased."""
    tail.refresh()
    while not tail.manifest.has_purged(position):
        archive_tail(tail, node, renews_key=True)
        tail.refresh()
    tail.archive.delete_replaced_files(tail.uid, tail.mark.manifest)
