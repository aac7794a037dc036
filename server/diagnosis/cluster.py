"""Check what a node of a cluster depends on: etcd and the archive. Nothing is written to either."""

from collections.abc import Iterator
from contextlib import closing

from engine.database.backup.storage import StorageError, open_storage
from engine.runtime.clock import SystemClock
from server.config.settings import Settings
from server.diagnosis.finding import Finding, describe_problem
from server.installation import find_missing_extra

_MAX_USED_SHARE = 0.8


def check_etcd(settings: Settings) -> Iterator[Finding]:
    if not settings.cluster.etcd:
        return
    if problem := find_missing_extra("cluster", "a cluster"):
        yield describe_problem(problem, "")
        return
    from server.cluster.etcd import EtcdDeniedError, EtcdError
    from server.cluster.keys import ClusterKeys
    from server.cluster.secure_connections import connect_to_etcd, find_certificate_problem
    from server.cluster.status import find_version_problems
    from server.cluster.versions import ClusterVersion

    if problem := find_certificate_problem(settings.cluster):
        yield describe_problem(problem, "check the certificates in `cluster`")
        return
    with closing(connect_to_etcd(settings.cluster, SystemClock())) as etcd:
        try:
            refusal = ClusterVersion(etcd, ClusterKeys(settings.cluster.name)).refresh()
        except EtcdDeniedError:
            yield Finding("problem", "etcd refuses this node", "grant its user readwrite on the prefix /memql/")
            return
        except EtcdError:
            message = f"a majority of etcd at {settings.cluster.etcd} does not respond"
            yield Finding("problem", message, "start it, and check the addresses and certificates")
            return
        members = etcd.read_members()
    yield describe_problem(refusal.problems[0], "") if refusal else Finding("ok", "a majority of etcd responds")
    yield from (Finding("warning", each.message, each.hint) for each in find_version_problems(members))
    for member in members:
        if member.version is None and not member.is_status_denied:
            yield Finding("warning", f"the member {member.address} does not respond", "start it")
        elif member.database_quota and (member.database_size or 0) > _MAX_USED_SHARE * member.database_quota:
            remedy = "compact and defragment it, or raise its quota"
            yield Finding("warning", f"the member {member.address} is almost full", remedy)


def check_archive(settings: Settings) -> Iterator[Finding]:
    if not settings.cluster.etcd:
        return
    if not settings.cluster.archive:
        yield Finding("problem", "the cluster has no archive", "set `cluster.archive`")
        return
    try:
        open_storage(settings.cluster.archive).list_files("server")
    except StorageError as error:
        yield describe_problem(error.refusal.problems[0], "check `cluster.archive` and its credentials")
    else:
        yield Finding("ok", "the archive can be read")
