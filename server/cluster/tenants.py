"""The tenants of a cluster. Those whose shard this node owns can be opened here."""

import shutil
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import orjson

from engine.database.backup.segments import split_segments
from engine.database.backup.storage import BackupStorage
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal, JournalError
from engine.database.journal.record_log import NOT_OWNER
from engine.database.journal.recovery import JOURNAL_NEWER, JournalDamage, open_journal, set_aside_journal
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only, find_uid, read_uid, walk_batches
from engine.model.record_format import GENESIS, RECORD_VERSION, RecordDamage, read_record_version
from engine.runtime.clock import Clock, ClusterClock
from engine.runtime.refusals import RefusedError
from engine.tenant.partitions.journals import create_journal, name_journal, parse_journal_name
from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import OpenedLog
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.errors import Refusal, conflict, not_found
from server.cluster.etcd import (
    ETCD_UNAVAILABLE,
    Condition,
    Delete,
    Etcd,
    EtcdError,
    Get,
    KeyValue,
    Operation,
    Put,
    prefix_end,
)
from server.cluster.keys import DELETED, ClusterKeys, encode_number
from server.cluster.log.archive import ClusterArchive
from server.cluster.log.cluster_log import LOG_DIFFERS, ClusterLog
from server.cluster.log.space import EtcdSpace
from server.cluster.log.tail import LogMismatchError, LogTail, TailChangedError, TrimMark
from server.cluster.membership import Membership, Ownership
from server.config.cluster_settings import ClusterSettings

_INTACT = ("DISK_FULL", JOURNAL_NEWER)
"""Codes of journals that can't be opened, but are not damaged."""
_UID_SECONDS = 5.0
"""Time for which the uid of a tenant is remembered. The tenant may be deleted, and another one get its name."""
_DELETION_SECONDS = 10.0
"""Longest time that the deletion of a tenant waits for other nodes."""
_PAGE = 1_000
_LOGS = 60
"""Logs whose ends are read at once. etcd refuses more than 128 operations."""


class ClusterTenants:
    """The tenants of a cluster, a `TenantSource`. `storage` has their archive."""

    def __init__(
        self, etcd: Etcd, keys: ClusterKeys, membership: Membership, clock: ClusterClock, storage: BackupStorage,
        settings: ClusterSettings,
    ) -> None:  # fmt: skip
        self.etcd = etcd
        self.keys = keys
        self.membership = membership
        self.clock = clock
        self.settings = settings
        self.archive = ClusterArchive(storage, clock)
        self.space = EtcdSpace(etcd, membership, clock, settings)
        self.archive_problem = ""
        """Why some records could not be archived."""
        self.unpurged_places: Mapping[str, tuple[str, ...]] = {}
        """Where content may be left that was erased from tenants of this node."""
        self._uids: dict[str, tuple[bytes, float]] = {}
        """The uid of each tenant that this node has used, and until when it is certain."""
        self._maps: dict[str, tuple[bytes, PartitionMap | None]] = {}
        """The partitions of each tenant that this node has used, after its uid. They never change for that."""
        self._open_logs: dict[str, ClusterLog] = {}

    def names(self) -> list[str]:
        """Return the names of all tenants; without etcd, of those that this node has used."""
        try:
            result = self.etcd.transact((), (Get(self.keys.tenants, prefix_end(self.keys.tenants)),))
        except EtcdError:
            return sorted(self._uids)
        return [pair.key.removeprefix(self.keys.tenants).decode() for pair in result.responses[0]]

    def check_exists(self, name: str) -> Refusal | None:
        try:
            return None if self._find_uid(name) else not_found("tenant", name, "tenant")
        except EtcdError:
            return ETCD_UNAVAILABLE

    def _find_uid(self, name: str) -> bytes | None:
        """Return the uid of a tenant; None if there is none. Raises `EtcdError`, unless the uid was read before."""
        log = self._open_logs.get(name)
        if log and not log.journal.is_closed:  # It is closed before another tenant can get its name.
            return log.tail.uid
        uid, valid_until = self._uids.get(name, (b"", 0))
        now = self.clock.monotonic()
        if now < valid_until:
            return uid
        try:
            pairs = self.etcd.transact((), (Get(self.keys.tenants + name.encode()),)).responses[0]
        except EtcdError:
            if uid:
                return uid
            raise
        if not pairs:
            self._uids.pop(name, None)
            return None
        self._uids[name] = pairs[0].value, now + _UID_SECONDS
        return pairs[0].value

    def find_owner(self, name: str) -> str | None:
        try:
            uid = self._find_uid(name)
        except EtcdError:
            return ""
        return self.membership.find_other_owner(self.keys.shard_of(uid)) if uid else None

    def find_partitions(self, name: str) -> PartitionMap | None:
        """Without etcd, a tenant that is new to this node seems to have none. No request reaches its home meanwhile."""
        with suppress(EtcdError):
            if (uid := self._find_uid(name)) is None:
                self._maps.pop(name, None)
            elif uid != self._maps.get(name, (b"", None))[0]:
                pairs = self.etcd.transact((), (Get(self.keys.partition_map(name)),)).responses[0]
                fields = orjson.loads(pairs[0].value) if pairs else {}
                self._maps[name] = uid, PartitionMap(**fields["map"]) if fields.get("home") == uid.hex() else None
        return self._maps.get(name, (b"", None))[1]

    def are_partitions_known(self, name: str) -> bool:
        log = self._open_logs.get(name)
        is_uid_known = (log is not None and not log.journal.is_closed) or self.is_owner_known(name)
        return is_uid_known and name in self._maps and self._maps[name][0] == self._find_uid(name)

    def is_owner_known(self, name: str) -> bool:
        _, valid_until = self._uids.get(name, (b"", 0))
        return self.clock.monotonic() + _UID_SECONDS / 10 < valid_until  # It must not expire before `find_owner`.

    def status(self) -> dict[str, object]:
        return self.membership.status() | {
            "archive": str(self.archive),
            "archive_problem": self.archive_problem,
            "open_copies": sum(log.is_follower for log in self._list_open_logs()),
            "unarchived_bytes": sum(tail.byte_count for tail in self.open_tails()),
            "etcd_used_bytes": self.space.used_bytes,
            "etcd_quota_bytes": self.space.quota_bytes,
            "unpurged_places": dict(self.unpurged_places),
        }

    # Creating and deleting

    def create(self, name: str) -> bool | Refusal:
        try:
            return self._create(name, self.clock.entropy(16))
        except EtcdError:
            return ETCD_UNAVAILABLE
        except RefusedError as error:
            return error.refusal

    def create_partitioned(self, name: str, partitions: PartitionMap, clock: Clock) -> bool | Refusal:
        if (missing := self.check_exists(name)) is None or missing is ETCD_UNAVAILABLE:
            return missing or False

        with TemporaryDirectory() as folder:
            directories = {partition: Path(folder, str(partition)) for partition in partitions.partitions}
            for partition, directory in directories.items():
                create_journal(directory, partitions, partition, clock)
            refusal = self.add_partitioned(name, partitions, directories)
        return True if refusal is None else refusal.problems[0].code != "TENANT_EXISTS" and refusal

    def _create(self, name: str, uid: bytes) -> bool:
        """Create a tenant with an empty archive. Return False if it exists already."""
        self._identify_archive()
        key = self.keys.tenants + name.encode()
        return self._register(key, uid, TrimMark(0, GENESIS, self.archive.create(uid, name)), (Condition(key, 0),))

    def _register(
        self, key: bytes, uid: bytes, mark: TrimMark, conditions: Sequence[Condition], *operations: Operation
    ) -> bool:
        """Give a name to an archived tenant, if the conditions hold. Otherwise its files are deleted."""
        puts = Put(key, uid), Put(self.keys.trim_mark(uid), mark.encode())
        result = self.etcd.transact(tuple(conditions), (*puts, *operations), (Get(key),))
        # The request may have arrived twice, and succeeded the first time.
        if result.succeeded or any(pair.value == uid for pair in result.responses[0]):
            return True
        self.archive.delete(uid)
        return False

    def add_partitioned(
        self, name: str, partitions: PartitionMap, directories: Mapping[Partition, Path]
    ) -> Refusal | None:
        """Create a tenant from the closed journals of its home and partitions, like `add`. It exists once the home is
        added, which comes last. The next attempt for this name ends an earlier one, and deletes what that has left."""
        home_key, map_key = self.keys.tenants + name.encode(), self.keys.partition_map(name)
        value = orjson.dumps({"home": (read_uid(directories[HOME]) or b"").hex(), "map": partitions})
        try:
            if refusal := self._check_formats(*directories.values()):
                return refusal
            if (replacement := self._plan_replacement(name)) is None:
                return _tenant_exists(name)
            prefix = home_key + b"."
            start = self.etcd.transact(tuple(replacement[0]), (Put(map_key, value), Get(prefix, prefix_end(prefix))))
            if not start.succeeded:
                return _tenant_exists(name)
            is_latest = Condition(map_key, start.revision, "changed")
            for pair in start.responses[-1]:
                deletions = self._list_deletions(pair.value, pair.key.removeprefix(self.keys.tenants).decode())
                self.etcd.transact((is_latest,), (Delete(pair.key), *deletions))
        except EtcdError:
            return ETCD_UNAVAILABLE
        for partition in reversed(partitions.partitions):
            if refusal := self.add(name_journal(name, partition), directories[partition], is_latest):
                return refusal
        self._uids.pop(name, None)
        return None

    def _plan_replacement(self, name: str) -> tuple[list[Condition], list[Operation]] | None:
        """Return the conditions under which a name is free or has a tenant without records, and the operations that end
        this one. Return None if it has records."""
        key = self.keys.tenants + name.encode()
        if not (existing := self.etcd.transact((), (Get(key),)).responses[0]):
            return [Condition(key, 0)], []
        uid, mark_key = existing[0].value, self.keys.trim_mark(existing[0].value)
        marks = self.etcd.transact((), (Get(mark_key),)).responses[0]
        if not marks or TrimMark.decode(marks).position:
            return None
        conditions = [
            Condition(key, existing[0].changed, "changed"),
            Condition(mark_key, marks[0].changed, "changed"),
            Condition(self.keys.log(uid) + encode_number(1), 0),
        ]
        return conditions, self._list_deletions(uid, name)

    def add(self, name: str, directory: Path, *further_conditions: Condition) -> Refusal | None:
        """Create a tenant with the records of a closed journal. It replaces a tenant of that name without records."""
        uid = read_uid(directory)
        assert uid, "the journal was just written"
        try:
            if refusal := self._check_formats(directory):
                return refusal
            self._identify_archive()
            if (replacement := self._plan_replacement(name)) is None:
                return _tenant_exists(name)
            key, (conditions, operations) = self.keys.tenants + name.encode(), replacement
            conditions += further_conditions
            if parse_journal_name(name)[1] != HOME:
                operations.append(Put(self.keys.partition(uid, name), b""))
            mark = self._archive_journal(uid, name, directory)
            return None if self._register(key, uid, mark, conditions, *operations) else _tenant_exists(name)
        except EtcdError:
            return ETCD_UNAVAILABLE
        except RefusedError as error:
            return error.refusal

    def _check_formats(self, *directories: Path) -> Refusal | None:
        """Return a refusal unless all nodes can read these journals. `memql restore` may have another release."""
        version = self.membership.version
        if (refusal := version.refresh()) or version.formats.records == RECORD_VERSION:
            return refusal
        for directory in directories:
            with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
                entries = (
                    entry for batch in walk_batches(db) for entry in batch if not isinstance(entry, RecordDamage)
                )
                newest = max((read_record_version(stored) for stored, _ in entries), default=0)
            if newest > version.formats.records:
                version.advance(without_nodes=True)  # A new cluster may be filled before its first node starts.
            if refusal := version.check_record(newest):
                return refusal
        return None

    def _archive_journal(self, uid: bytes, name: str, directory: Path) -> TrimMark:
        """Write all records of a journal to the archive."""
        mark = TrimMark(0, GENESIS, self.archive.create(uid, name))
        with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
            records = (entry[0] for batch in walk_batches(db) for entry in batch if not isinstance(entry, RecordDamage))
            for group in split_segments(records):
                manifest = self.archive.read_manifest(mark.manifest)
                assert manifest, "it was just written"
                new_manifest = self.archive.extend(uid, manifest, group, is_complete=True)
                mark = TrimMark(group[-1].position, group[-1].hash, new_manifest)
        self.archive.delete_replaced_files(uid, mark.manifest)
        return mark

    def _create_here(self, name: str) -> None:
        """Create a tenant in a shard of this node, which is about to use it. Its uid decides on the shard."""
        uid = self.clock.entropy(16)
        for _ in range(20 * self.keys.shard_count):
            if self.membership.find_ownership(self.keys.shard_of(uid)):
                break
            uid = self.clock.entropy(16)
        self._create(name, uid)

    def delete(self, name: str, delete_files: Callable[[str], Refusal | None]) -> Refusal | None:
        """Delete a tenant. No node writes to it any more. Returns when no running node has files of it, or after some
        seconds; the nodes delete them by themselves."""
        key = self.keys.tenants + name.encode()
        try:
            pairs = self.etcd.transact((), (Get(key),)).responses[0]
            if not pairs:
                return not_found("tenant", name, "tenant")
            uid = pairs[0].value
            operations = Delete(key), Delete(self.keys.partition_map(name)), *self._list_deletions(uid, name)
            self.etcd.transact((Condition(key, pairs[0].changed, "changed"),), operations)
            self._uids.pop(name, None)
            self._wait_for_deletion(uid)
        except EtcdError:
            return ETCD_UNAVAILABLE
        return None

    def _list_deletions(self, uid: bytes, name: str) -> list[Operation]:
        """Return the operations that end a tenant, apart from its name."""
        keys = self.keys
        deleted_keys = (
            keys.trim_mark(uid),
            keys.webhooks(uid, name),
            keys.deadline(uid, name),
            keys.partition(uid, name),
        )
        return [*map(Delete, deleted_keys), Put(keys.purge(uid), DELETED)]

    def _wait_for_deletion(self, uid: bytes) -> None:
        replicas, nodes = self.keys.replicas(uid), self.keys.nodes
        deadline = self.clock.monotonic() + _DELETION_SECONDS
        while self.clock.monotonic() < deadline:
            prefixes = replicas, nodes
            responses = self.etcd.transact(
                (), tuple(Get(it, prefix_end(it), keys_only=True) for it in prefixes)
            ).responses
            remaining, running = ({pair.key.rpartition(b"/")[2] for pair in pairs} for pairs in responses)
            if not remaining & running:
                return
            self.clock.sleep(0.1)

    def refuse_replacement(self) -> Refusal:
        message = "a tenant of a cluster can't be restored or recovered"
        hint = "a node with a damaged journal replaces it by itself; `memql restore` creates new tenants"
        return conflict("CLUSTER_TENANT", message, "tenant", hint)

    def forget_node(self, node: str) -> None:
        """Don't wait for a node whose disk was destroyed to delete erased content. Raises `EtcdError`."""
        key, end = self.keys.all_replicas, prefix_end(self.keys.all_replicas)
        while pairs := self.etcd.transact((), (Get(key, end, _PAGE, keys_only=True),)).responses[0]:
            for pair in pairs:
                if pair.key.endswith(f"/{node}".encode()):
                    self.etcd.transact((), (Delete(pair.key),))
            key = pairs[-1].key + b"\0"

    # Opening

    def open_log(self, name: str, directory: Path, clock: Clock) -> OpenedLog:
        """Open the log of a tenant, and add the records to its journal that this node does not have yet. A damaged
        journal is replaced, since the log has its records."""
        position = 0
        try:
            uid = self._find_uid(name)
            if uid is None and parse_journal_name(name)[1] == HOME:
                self._create_here(name)
                uid = self._find_uid(name)
            tail = self.open_tail(uid) if uid else None
            if tail is None:
                return NOT_OWNER
            tail.refresh()
            tail.add_replica(self.membership.node, name)
            opened_journal = self._open_journal(directory, tail.uid)
            if isinstance(opened_journal, JournalDamage):
                return opened_journal
            journal, index = opened_journal
            position, log = journal.position, self._create_log(tail, journal, name)
            try:
                log.catch_up()
            except BaseException:
                log.close()
                raise
        except EtcdError:
            return ETCD_UNAVAILABLE
        except TailChangedError:
            self._uids.pop(name, None)
            return NOT_OWNER
        except RefusedError as error:
            return error.refusal
        except (LogMismatchError, JournalError) as error:
            hint = _explain_rescue(name, "on the node with the most records")
            return JournalDamage(LOG_DIFFERS, str(error), position, position, hint)
        index.clear_name_cache()
        self._open_logs[name] = log
        return log, index

    def _create_log(self, tail: LogTail, journal: Journal, name: str, *, is_follower: bool = False) -> ClusterLog:
        hint = _explain_rescue(name, f"on the node `{self.membership.node}`")
        return ClusterLog(tail, journal, self.clock, self.space, self.membership.version, hint, is_follower=is_follower)

    def _open_journal(self, directory: Path, uid: bytes) -> tuple[Journal, ItemIndex] | JournalDamage:
        """Open a replica of a journal. A damaged one, and that of a deleted tenant with this name, is replaced."""
        if find_uid(directory) not in (None, uid):
            shutil.rmtree(directory)
        directory.mkdir(parents=True, exist_ok=True)
        opened_journal = open_journal(directory, self.clock, uid)
        if isinstance(opened_journal, JournalDamage) and opened_journal.code not in _INTACT:
            set_aside_journal(directory, self.clock)
            opened_journal = open_journal(directory, self.clock, uid)
        if not isinstance(opened_journal, JournalDamage):
            opened_journal[0].stop_syncing()
        return opened_journal

    def read_owner(self, uid: bytes) -> KeyValue | None:
        """Return the key with the name of the node that owns a tenant."""
        key = self.keys.owners + encode_number(self.keys.shard_of(uid))
        return next(iter(self.etcd.transact((), (Get(key),)).responses[0]), None)

    def read_log_ends(self, positions: Mapping[bytes, int]) -> dict[bytes, tuple[KeyValue | None, bool]]:
        """Return for each uid the mark at which the tail of its log begins, and whether the tail has batches after a
        position."""
        ends, uids = dict[bytes, tuple[KeyValue | None, bool]](), list(positions)
        for start in range(0, len(uids), _LOGS):
            operations = list[Operation]()
            for uid in uids[start : start + _LOGS]:
                prefix = self.keys.log(uid)
                next_batch = Get(prefix + encode_number(positions[uid] + 1), prefix_end(prefix), 1, keys_only=True)
                operations += (Get(self.keys.trim_mark(uid)), next_batch)
            responses = iter(self.etcd.transact((), tuple(operations)).responses)
            for uid, marks, batches in zip(uids[start : start + _LOGS], responses, responses, strict=True):
                ends[uid] = next(iter(marks), None), bool(batches)
        return ends

    def open_replica(self, name: str, uid: bytes, directory: Path, owner: KeyValue) -> tuple[ClusterLog, ItemIndex]:
        """Open the replica of a tenant that another node owns, and add the missing records. Raises what `LogTail`
        raises, and `JournalError`."""
        ownership = self.membership.view_ownership(owner)
        if ownership is None:
            raise TailChangedError("this node has no lease")
        self._identify_archive()
        tail = LogTail(self.etcd, self.keys, ownership, uid, self.archive, self.clock)
        tail.refresh()
        tail.add_replica(self.membership.node, name, is_owner=False)
        opened_journal = self._open_journal(directory, uid)
        if isinstance(opened_journal, JournalDamage):
            raise JournalError(str(opened_journal))
        journal, index = opened_journal
        log = self._create_log(tail, journal, name, is_follower=True)
        try:
            log.catch_up()
        except BaseException:
            log.close()
            raise
        index.clear_name_cache()
        self._open_logs[name] = log
        return log, index

    def take_over(self, tenant: Tenant, ownership: Ownership) -> bool:
        """Let this node write to a replica whose shard it owns now. Return False if it does not own it any more. Raises
        the same as `open_replica`."""
        log = tenant.log
        assert isinstance(log, ClusterLog), "it was opened as a replica"
        log.tail.ownership = ownership
        tenant.follow(log.catch_up)  # The previous owner could append until this node got the shard.
        if log.is_fenced:
            return False
        log.is_follower = False
        tenant.start_writing()
        return True

    def open_tail(self, uid: bytes) -> LogTail | None:
        """Return the tail of a tenant's log; None if another node owns it."""
        ownership = self.membership.find_ownership(self.keys.shard_of(uid))
        if ownership is None:
            return None
        self._identify_archive()
        return LogTail(self.etcd, self.keys, ownership, uid, self.archive, self.clock)

    def _identify_archive(self) -> None:
        """Read which archive the cluster has. The first node creates it."""
        if self.archive.id:
            return
        key = self.keys.archive
        if not self.etcd.transact((), (Get(key),)).responses[0]:
            self.etcd.transact((Condition(key, 0),), (Put(key, self.archive.create_id().encode()),))
        self.archive.id = self.etcd.transact((), (Get(key),)).responses[0][0].value.decode()

    def open_tails(self) -> list[LogTail]:
        """Return the tails to which open tenants append."""
        return [log.tail for log in self._list_open_logs() if not log.is_follower]

    def _list_open_logs(self) -> list[ClusterLog]:
        for name, log in list(self._open_logs.items()):
            if log.journal.is_closed and self._open_logs[name] is log:
                del self._open_logs[name]
        return list(self._open_logs.values())


def _tenant_exists(name: str) -> Refusal:
    hint = "restore it under another name with --to, or delete it first"
    return conflict("TENANT_EXISTS", f"tenant `{name}` has data", "name", hint)


def _explain_rescue(name: str, place: str) -> str:
    """Return what to do if the log of a tenant has lost records that a node still has."""
    return (
        f"{place}: memql backup PLACE --tenant {name}; then memql tenants delete {name} --yes, and memql restore PLACE "
        f"--tenant {name}. docs/guides/cluster.md has the details"
    )
