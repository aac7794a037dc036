"""The version of what a cluster stores in etcd: the logs of its tenants, its credentials, and all other keys.

Records and the manifests of the archive have versions of their own.
"""

from memql.errors import Refusal, unavailable
from server.cluster.etcd import Condition, Etcd, Get, Put
from server.cluster.keys import ClusterKeys, encode_number

LOG_FORMAT = 2
"""The version that this release writes. It has a key of its own, which release 0.1.0 never reads, so that nodes of
both releases can run side by side. Version 2 adds accounts and logins to the credentials: once there is one, a node of
0.1.0 can't read the credentials, and refuses all keys."""


def check_log_format(etcd: Etcd, keys: ClusterKeys) -> Refusal | None:
    """Return a refusal if a newer release wrote the log of the cluster. Changes nothing. Raises `EtcdError`."""
    pairs = etcd.transact((), (Get(keys.format),)).responses[0]
    version = int(pairs[0].value, 16) if pairs else 1
    if version <= LOG_FORMAT:
        return None
    details = f"it has format {version}; this MemQL reads up to {LOG_FORMAT}"
    message = f"the log of the cluster `{keys.name}` was written by a newer version of MemQL: {details}"
    return unavailable("CLUSTER_VERSION", message, "install that version here, or a later one")


def record_log_format(etcd: Etcd, keys: ClusterKeys) -> None:
    """Write the version, unless the cluster has this or a later one. Raises `EtcdError`."""
    pairs = etcd.transact((), (Get(keys.format),)).responses[0]
    if not pairs or int(pairs[0].value, 16) < LOG_FORMAT:
        is_unchanged = Condition(keys.format, pairs[0].changed if pairs else 0, "changed")
        etcd.transact((is_unchanged,), (Put(keys.format, encode_number(LOG_FORMAT)),))
