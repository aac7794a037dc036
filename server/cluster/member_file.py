"""The file `cluster.json` in the data directory of a node: which node it is, and of which cluster.

The journals in such a directory are replicas. Nothing may write to them but the node.
"""

from dataclasses import dataclass
from pathlib import Path

import orjson

from engine.runtime.clock import Clock, create_ulid
from engine.runtime.durable_files import replace_file
from memql.errors import Problem
from server.auth.credential_database import SECRET_BYTES, SECRET_FILE, create_private_file
from server.config.settings import Settings
from server.installation import find_missing_extra
from server.text_files import describe_read_error

_FILE = "cluster.json"
ARCHIVE_MISSING = Problem(
    "ARCHIVE_MISSING",
    "a cluster needs an archive: etcd has only the newest records",
    "cluster.archive",
    "set it to a directory that all servers share, or to a bucket such as s3://bucket/folder",
)


@dataclass(frozen=True, slots=True)
class Member:
    """A node of a cluster, with the id of its data directory. Two nodes could have the same name by mistake."""

    cluster: str
    node: str
    id: str


def find_member(data: Path) -> Member | Problem | None:
    """Return the node whose data is in the directory, or the problem if its file is damaged; None if the directory does
    not belong to a cluster."""
    try:
        content = orjson.loads((data / _FILE).read_bytes())
        return Member(content["cluster"], content["node"], content.get("id", content["node"]))
    except FileNotFoundError:
        return None
    except ValueError, KeyError, TypeError:
        hint = "start the node with a new directory that has only keys.secret: it gets its data from the cluster"
        return Problem("CLUSTER_FILE_DAMAGED", f"{data / _FILE} is damaged", "", hint)


def join_cluster(settings: Settings, clock: Clock) -> Problem | None:
    """Create the file if this server joins a cluster, and copy the cluster's secret. Return why it can't start: its
    directory has tenants that the cluster does not know, or belongs to a cluster that the settings don't name."""
    cluster, member = settings.cluster.name if settings.cluster.etcd else None, find_member(settings.data)
    if isinstance(member, Problem):
        return member
    if cluster and (problem := find_missing_extra("cluster", "a cluster")):
        return problem
    if member:
        if member.cluster == cluster and settings.cluster.node in ("", member.node):
            return _copy_secret(settings) if settings.cluster.archive else ARCHIVE_MISSING
        message = f"{settings.data} belongs to the node `{member.node}` of the cluster `{member.cluster}`"
        hint = "set `cluster.etcd`, `cluster.name` and `cluster.node` accordingly, or use another directory"
        return Problem("CLUSTER_MEMBER", message, "", hint)
    if cluster is None:
        return None
    if not settings.cluster.archive:
        return ARCHIVE_MISSING
    if any((settings.data / "tenants").glob("*")):
        message = f"{settings.data} has tenants that are not in the cluster"
        return Problem("CLUSTER_FOREIGN_DATA", message, "", "start the node with an empty directory")
    if problem := _copy_secret(settings):
        return problem
    directory_id = create_ulid(clock).lower()
    node = settings.cluster.node or f"node-{directory_id}"
    with replace_file(settings.data / _FILE) as file:
        file.write(orjson.dumps({"cluster": cluster, "node": node, "id": directory_id}))
    return None


def _copy_secret(settings: Settings) -> Problem | None:
    """Copy `cluster.secret_file` to the data directory. Another secret there is never replaced: keys depend on it."""
    source, target = settings.cluster.secret_file, settings.data / SECRET_FILE
    if source is None:
        return None
    try:
        secret = source.read_bytes()
    except OSError as error:
        message, hint = f"{source} can't be read: {describe_read_error(error)}", "let the server's user read it"
    else:
        if len(secret) != SECRET_BYTES:
            message = f"{source} has {len(secret):,} bytes instead of {SECRET_BYTES}"
            hint = f"for a new cluster, write it with `head -c {SECRET_BYTES} /dev/urandom`"
        elif create_private_file(target, secret) or target.read_bytes() == secret:
            return None
        else:
            message, hint = f"{source} differs from {target}", "both must be the secret that the other nodes have"
    return Problem("SETTING_INVALID", message, "cluster.secret_file", hint)
