"""Rules of the protocol that a simulation can switch off. Its checks must notice each of them."""

import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from functools import partial
from typing import Any
from unittest.mock import patch

from engine.database.journal.journal import AppendOutcome
from engine.model.record_format import StoredRecord
from engine.tenant.tenant import Tenant
from server.cluster.etcd import Condition, EtcdError
from server.cluster.log.archive import ArchiveManifest, ClusterArchive
from server.cluster.log.cluster_log import ClusterLog
from server.cluster.log.tail import LogTail, PendingBatch
from server.cluster.membership import Lease, Ownership
from server.cluster.replicas.open_replicas import OpenReplicas
from server.cluster.replicas.purger import Purger
from tests.cluster.simulator.simulated_machine import SimulatedClock
from tests.cluster.simulator.simulated_node import SimulatedNode

_conditions = LogTail._conditions
_append_conditions = LogTail._append_conditions
_write_manifest = ClusterArchive._write_manifest
_extend = Lease._extend
_acquire_replica = OpenReplicas.acquire


def _omit_condition(index: int) -> AbstractContextManager[Any]:
    def conditions(tail: LogTail, batch: PendingBatch) -> tuple[Condition, ...]:
        all_conditions = _append_conditions(tail, batch)
        return all_conditions[:index] + all_conditions[index + 1 :]

    return patch.object(LogTail, "_append_conditions", conditions)


@contextmanager
def _trim_always() -> Iterator[None]:
    """Trim logs without any condition."""

    def append_conditions(tail: LogTail, batch: PendingBatch) -> tuple[Condition, ...]:
        return (*_conditions(tail), Condition(batch.key, 0))

    with (
        patch.object(LogTail, "_append_conditions", append_conditions),
        patch.object(LogTail, "_conditions", lambda tail: ()),
    ):
        yield


def _write_newest_key(archive: ClusterArchive, uid: bytes, manifest: ArchiveManifest) -> str:
    """Delete the previous key as soon as there is another one."""
    return _write_manifest(archive, uid, replace(manifest, keys=manifest.keys[-1:]))


def _extend_from_response(lease: Lease, started_at: float) -> None:
    _extend(lease, lease._clock.boottime())


def _acknowledge_first(log: ClusterLog, batch: Sequence[StoredRecord]) -> AppendOutcome:
    """Acknowledge a batch as soon as the journal has it, and append it to the log meanwhile."""
    pending = log.tail.encode(batch, log.journal.last_hash)
    assert isinstance(log._clock, SimulatedClock)
    scheduler = log._clock.scheduler
    scheduler.spawn(scheduler.current_process, partial(log._put, pending))
    return log.journal.append(batch)


def _commit_first(log: ClusterLog, batch: Sequence[StoredRecord]) -> AppendOutcome:
    """Commit a batch to the journal before the log has it."""
    log._pending = log.tail.encode(batch, log.journal.last_hash)
    log.journal.append(batch)
    return log._put(log._pending)


def _put_once(log: ClusterLog, batch: PendingBatch) -> AppendOutcome:
    """Don't repeat an attempt to append."""
    try:
        return log.tail.append(batch)
    except EtcdError:
        return AppendOutcome.UNKNOWN


@contextmanager
def _repeat_commands() -> Iterator[None]:
    """Write the commands of a batch again, instead of appending the same batch again."""
    with patch.object(ClusterLog, "_put", _put_once), patch.object(SimulatedNode, "repeats_unknown_writes", True):
        yield


def _acquire_any(replicas: OpenReplicas, name: str, max_staleness: float) -> Tenant | None:
    """Return a replica however old it is."""
    return _acquire_replica(replicas, name, math.inf)


def _skip_tail(log: ClusterLog) -> None:
    """Read only where the log was trimmed."""
    log.tail.refresh()


CONTROLS: dict[str, Callable[[], AbstractContextManager[Any]]] = {
    "no-owner-condition": partial(_omit_condition, 0),
    "trim-while-unresolved": partial(_omit_condition, 1),
    "no-position-condition": partial(_omit_condition, 2),
    "no-trim-conditions": _trim_always,
    "key-deleted-too-early": lambda: patch.object(ClusterArchive, "_write_manifest", _write_newest_key),
    "old-keys-remain": lambda: patch.object(
        ArchiveManifest, "has_purged", lambda it, position: position <= it.position
    ),
    "old-replicas-remain": lambda: patch.object(Purger, "_delete_replica", lambda *arguments: True),
    "no-read-guard": lambda: patch.object(ClusterLog, "is_current", lambda log: True),
    "guard-from-response": lambda: patch.object(Lease, "_extend", _extend_from_response),
    "retry-at-new-position": _repeat_commands,
    "acknowledge-before-log": lambda: patch.object(ClusterLog, "append", _acknowledge_first),
    "journal-before-log": lambda: patch.object(ClusterLog, "append", _commit_first),
    "owner-reads-after-handover": lambda: patch.object(Ownership, "give_up", lambda ownership: None),
    "replicas-of-any-age": lambda: patch.object(OpenReplicas, "acquire", _acquire_any),
    "owner-skips-tail": lambda: patch.object(ClusterLog, "catch_up", _skip_tail),
}
