"""The tenants of a data directory. They are opened on demand; the least recently used one is closed to open another.

The process must hold the directory's lock (`DirectoryLock`).
"""

import shutil
import threading
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from engine.database.backup.erasures import find_erased_members, find_erasures, remove_members
from engine.database.backup.workspace import RestoreWorkspace, clean_up_restores, place_journal
from engine.database.journal.commit_witness import read_witness
from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.database.journal.record_log import NOT_OWNER
from engine.database.journal.recovery import EVIDENCE, JournalDamage, LossRecovery, accept_loss, find_newer_format
from engine.database.journal.salvage import JOURNAL_FILE, WITNESS_FILE
from engine.environment import Environment
from engine.runtime.clock import Clock, create_ulid
from engine.runtime.durable_files import create_directory, sync_directory
from engine.tenant.partitions.journals import find_journals, parse_journal_name
from engine.tenant.partitions.recovery import check_recovery
from engine.tenant.partitions.restore import copy_home, update_draft
from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import (
    TRASH,
    LocalTenants,
    OpenedLog,
    TenantSource,
    check_journal_name,
    check_tenant_name,
    delete_orphans,
)
from memql.catalog.partitions import HOME, PartitionMap
from memql.errors import Refusal, conflict, not_found, over_limit, unavailable


@dataclass(slots=True)
class _TenantEntry:
    tenant: Tenant | None = None
    leases: int = 0
    last_use: int = 0
    is_closing: bool = False
    is_in_maintenance: bool = False
    """New users are refused. They don't wait, because they could occupy all threads that its last users need."""

    @property
    def available_tenant(self) -> Tenant | None:
        """The tenant, if it is open and new users can acquire it."""
        return None if self.is_closing or self.is_in_maintenance else self.tenant


@dataclass(frozen=True, slots=True)
class TenantSummary:
    """A tenant, the position of its last record, and its size on disk in bytes. With partitions, the position is that
    of its home."""

    name: str
    position: int
    size: int
    partition_count: int = 0


class TenantRegistry:
    """All tenants of a data directory. Thread-safe. In a cluster, `source` has the tenants of all nodes, and those that
    this process owns can be opened."""

    def __init__(
        self,
        data_directory: Path,
        environment: Environment,
        source: TenantSource | None = None,
        *,
        is_shared: bool = False,
    ) -> None:
        """`is_shared`: other processes use the data directory, too. `finish_maintenance` was called before them."""
        self.data_directory = data_directory
        self.clock = environment.clock
        self.embedder = environment.embedder
        self.extractor = environment.extractor
        self.parser = environment.parser
        self.reader = environment.reader
        self.attachment_readers = environment.attachment_readers
        self.priorities = environment.priorities
        self._environment = environment
        self.limits = environment.limits
        self._entries: dict[str, _TenantEntry] = {}
        self._condition = threading.Condition()
        self._use_count = 0
        self.open_listeners: list[Callable[[Tenant], None]] = []
        """They are called with each tenant that was opened, on the thread that did it."""
        self._root = data_directory / "tenants"
        create_directory(self._root)
        self.source = source or LocalTenants(self._root)
        if not is_shared:
            finish_maintenance(data_directory)

    def names(self) -> list[str]:
        """Return the names of all journals: those of the tenants, and those of their partitions."""
        return self.source.names()

    def tenant_names(self) -> list[str]:
        return [name for name in self.names() if parse_journal_name(name)[1] == HOME]

    def exists(self, name: str) -> bool:
        return self.source.check_exists(name) is None

    def directory(self, name: str) -> Path:
        return self._root / name

    def summaries(self) -> list[TenantSummary]:
        """Return all tenants with the positions of their last records and their sizes in bytes."""
        journals = defaultdict[str, list[str]](list)
        for name in self.names():
            journals[parse_journal_name(name)[0]].append(name)
        return [
            TenantSummary(
                tenant, self.read_position(tenant) or 0, sum(_size_on_disk(self.directory(name)) for name in names),
                len(names) - 1,
            )
            for tenant, names in journals.items()
            if tenant in names
        ]  # fmt: skip

    def read_position(self, name: str) -> int | None:
        """Return the position of the last acknowledged record; None if it is unknown."""
        witness = read_witness(self.directory(name) / WITNESS_FILE).state
        return witness.position if witness else None

    def is_open(self, name: str) -> bool:
        return (entry := self._entries.get(name)) is not None and entry.tenant is not None

    def open_names(self) -> list[str]:
        """Return the names of the open tenants."""
        with self._condition:
            return sorted(name for name, entry in self._entries.items() if entry.tenant)

    def is_owned(self, name: str) -> bool:
        """Return whether the tenant is open, and certain to belong to this process, which keeps it."""
        tenant = entry.tenant if (entry := self._entries.get(name)) else None
        return tenant is not None and tenant.log.is_current() and self.source.find_owner(name) is None

    @contextmanager
    def use(self, name: str, *, create: bool = True) -> Iterator[Tenant | Refusal]:
        """Provide the tenant, open for the duration of the block."""
        tenant = self.acquire(name, create=create)
        try:
            yield tenant
        finally:
            if isinstance(tenant, Tenant):
                self.release(name)

    def acquire(self, name: str, *, create: bool = True) -> Tenant | Refusal:
        """Return the tenant, opening it if necessary. It stays open until `release` was called once for each
        `acquire`."""
        if refusal := check_journal_name(name):
            return refusal
        create = create and parse_journal_name(name)[1] == HOME  # An empty journal must never pass for a partition.
        with self._condition:
            entry = self._wait_until_settled(name)
            if entry and entry.is_in_maintenance:
                return _in_maintenance(name)
            if not create and (refusal := self.source.check_exists(name)):
                return refusal
            if entry and entry.tenant:
                return self._lend(entry, entry.tenant) if self.is_owned(name) else NOT_OWNER
            tenants_to_close = self._make_room(name)
            if isinstance(tenants_to_close, Refusal):
                return tenants_to_close
        return self._open(name, partial(self.source.open_log, name), tenants_to_close)

    def acquire_if_open(self, name: str, *, is_replica: bool = False) -> Tenant | None:
        """Return the tenant only if it is already open, otherwise None. Like `acquire`, but never waits. With
        `is_replica`, return the replica of a tenant that another process owns."""
        with self._condition:
            entry = self._entries.get(name)
            tenant = entry.available_tenant if entry else None
            if entry is None or tenant is None or not (tenant.log.is_follower if is_replica else self.is_owned(name)):
                return None
            return self._lend(entry, tenant)

    def open_replica(self, name: str, open_log: Callable[[Path, Clock], OpenedLog]) -> Tenant | None:
        """Open and acquire the replica of a tenant that another process owns. Return None if it is open already, or
        can't be opened."""
        with self._condition:
            if name in self._entries:
                return None
            tenants_to_close = self._make_room(name)
        tenant = None if isinstance(tenants_to_close, Refusal) else self._open(name, open_log, tenants_to_close)
        return tenant if isinstance(tenant, Tenant) else None

    def _open(
        self, name: str, open_log: Callable[[Path, Clock], OpenedLog], tenants_to_close: list[str]
    ) -> Tenant | Refusal:
        """Open the tenant of a new entry for its first user."""
        tenant: Tenant | JournalDamage | Refusal | None = None
        try:
            self._close_tenants(tenants_to_close)
            tenant = Tenant.open(name, self.directory(name), self._environment, open_log)
        finally:
            if not isinstance(tenant, Tenant):
                self._remove_entry(name)
        if isinstance(tenant, JournalDamage):
            return tenant.to_refusal(name)
        if isinstance(tenant, Refusal):
            return tenant
        with self._condition:
            self._entries[name].tenant = tenant
            self._condition.notify_all()
            self._lend(self._entries[name], tenant)
        for listener in self.open_listeners:
            listener(tenant)
        return tenant

    def _lend(self, entry: _TenantEntry, tenant: Tenant) -> Tenant:
        """Return the tenant of an entry to another user. The caller holds the condition."""
        self._use_count += 1
        entry.leases += 1
        entry.last_use = self._use_count
        return tenant

    def release(self, name: str) -> None:
        """Release the tenant. If its journal needs repair, its last user closes it, and it is repaired when next
        opened."""
        with self._condition:
            entry = self._entries[name]
            entry.leases -= 1
            self._condition.notify_all()
            if entry.leases or entry.is_in_maintenance or entry.tenant is None or not entry.tenant.needs_repair:
                return
            entry.is_closing = True
        self._close_tenants([name])

    def open_tenants(self) -> list[Tenant]:
        """Return the open tenants, the most recently used ones first."""
        with self._condition:
            entries = sorted(self._entries.values(), key=lambda entry: -entry.last_use)
            return [entry.tenant for entry in entries if entry.tenant]

    def end_subscriptions(self, is_selected: Callable[[Tenant], bool]) -> list[Tenant]:
        """End the subscriptions to some open tenants, which another process will own. Return those of them that still
        have users."""
        with self._condition:
            selected = [entry for entry in self._entries.values() if entry.tenant and is_selected(entry.tenant)]
        for entry in selected:
            if entry.tenant:
                entry.tenant.end_subscriptions()
        return [entry.tenant for entry in selected if entry.tenant and entry.leases]

    def run_open(self, tenant: Tenant, action: Callable[[], None]) -> None:
        """Run an action on a tenant, unless it is closed. Nobody closes it meanwhile. This does not count as a use."""
        with self._condition:
            entry = self._entries.get(tenant.name)
            if entry is None or entry.available_tenant is not tenant:
                return
            entry.leases += 1
        try:
            action()
        finally:
            self.release(tenant.name)

    def run_closed(self, name: str, action: Callable[[], None]) -> bool:
        """Run an action on the files of a tenant that is not open. Whoever opens it meanwhile waits. Return False, and
        do nothing, if it is in use."""
        with self._condition:
            if name in self._entries:
                return False
            self._entries[name] = _TenantEntry()
        try:
            action()
        finally:
            self._remove_entry(name)
        return True

    def close_fenced(self) -> None:
        """Close the tenants that another process may own by now, as soon as they have no users."""
        self.close_unused(lambda tenant: tenant.log.is_fenced and not tenant.log.is_follower)

    def close_unused(self, is_selected: Callable[[Tenant], bool]) -> None:
        """Close the selected tenants that have no users. End the subscriptions to the others, which are users."""
        with self._condition:
            unused = [entry for entry in self._entries.values() if not entry.leases]
            idle = [entry for entry in unused if (it := entry.available_tenant) and is_selected(it)]
            for entry in idle:
                entry.is_closing = True
        self.end_subscriptions(is_selected)
        self._close_tenants([entry.tenant.name for entry in idle if entry.tenant])

    def _wait_until_settled(self, name: str) -> _TenantEntry | None:
        """Wait while the tenant is being opened or closed, or is a replica that this process is about to put into
        service. Return its entry. The caller holds the condition."""
        while (entry := self._entries.get(name)) and not entry.is_in_maintenance:
            tenant = entry.available_tenant
            if tenant and not (tenant.log.is_follower and self.source.find_owner(name) is None):
                break
            self._condition.wait()
        return entry

    # Maintenance

    def create(self, name: str, partitions: PartitionMap | None = None) -> bool | Refusal:
        """Create an empty tenant. Return False if it exists already."""
        if refusal := check_tenant_name(name):
            return refusal
        return self.source.create_partitioned(name, partitions, self.clock) if partitions else self.source.create(name)

    def delete(self, name: str) -> Refusal | None:
        """Delete one journal, in a cluster on all nodes. Delete the partitions of a tenant before its home."""
        return check_journal_name(name) or self.source.delete(name, self._delete_files)

    def _delete_files(self, name: str) -> Refusal | None:
        with self.maintain(name) as refusal:
            return refusal or self.delete_closed(name)

    def delete_closed(self, name: str) -> Refusal | None:
        """Delete all files of a tenant in maintenance. A deletion that a crash interrupts is finished when the data
        directory is next opened."""
        if not self.directory(name).exists():
            return not_found("tenant", name, "tenant")
        trash = self.data_directory / TRASH / f"{name}-{create_ulid(self.clock)}"
        create_directory(trash.parent)
        self.directory(name).rename(trash)
        sync_directory(self._root)
        shutil.rmtree(trash)
        sync_directory(trash.parent)
        return None

    def purge_files(self, name: str) -> bool:
        """Return whether no file of the tenant holds content that was erased. Opens the tenant if necessary. Copies of
        damaged files are deleted, since the log has the records."""
        with self.use(name, create=False) as tenant:
            if isinstance(tenant, Refusal):
                return False
            shutil.rmtree(tenant.directory / EVIDENCE, ignore_errors=True)
            return not tenant.purge_files()

    def restore(
        self,
        name: str,
        source: str,
        actor: str,
        *,
        replace: bool,
        retire: Callable[[str], Refusal | None] | None = None,
        complete: Callable[[Path], Refusal | None] | None = None,
    ) -> Refusal | None:
        """Put the tenant that was restored in its workspace into service. Without `replace`, there must be no data of
        that name. Content that was erased in it, or in the tenant `source` of the backup, is erased again.
        `retire` calls `retire_partition` in the process that has a partition; by default that is this one.
        `complete` gets the directory of the restored tenant while the current one is closed, to add files to it."""
        if refusal := check_tenant_name(name) or self.source.refuse_replacement():
            return refusal
        workspace = RestoreWorkspace(self.data_directory, name)
        with self.maintain(name) as refusal:
            if refusal:
                return refusal
            if not replace and (self.directory(name) / JOURNAL_FILE).exists() and self.read_position(name) != 0:
                return refuse_replacement(name)
            if workspace.incoming.exists():
                message = f"an earlier restore of `{name}` was interrupted"
                return conflict("RESTORE_RUNNING", message, "name", "restart the server, which finishes it")
            if workspace.tenant.exists():
                if complete and (refusal := complete(workspace.tenant)):
                    return refusal
                journals = find_journals(self._root, name) | find_journals(self._root, source)
                self._repeat_erasures(workspace.tenant, journals.values(), actor)
            partitions = workspace.list_current_partitions()
            is_partitioned = bool(partitions) or place_journal(workspace.tenant, 0).exists()
            if not (workspace.begin_switch() if is_partitioned else workspace.install()):
                return conflict("NOTHING_TO_RESTORE", f"`{name}` was not restored yet", "name", "use `memql restore`")
            if is_partitioned:
                if refusal := next(filter(None, map(retire or self.retire_partition, partitions)), None):
                    return refusal
                # Their users could erase until now.
                self._repeat_erasures(workspace.incoming, [workspace.outgoing / each for each in partitions], actor)
                workspace.finish_switch()
        return None

    def _repeat_erasures(self, draft: Path, journals: Collection[Path], actor: str) -> None:
        remove_members(draft, find_erased_members(journals), self._environment, actor)
        update_draft(draft, find_erasures(journals), self._environment, actor)

    def retire_partition(self, journal: str) -> Refusal | None:
        """Close a partition of a tenant that is being replaced, and take it out of service."""
        with self.maintain(journal) as refusal:
            if not refusal:
                RestoreWorkspace(self.data_directory, parse_journal_name(journal)[0]).retire(journal)
            return refusal

    def recover(self, name: str, actor: str) -> LossRecovery | Refusal:
        """Continue with a damaged journal, without its unreadable records. `actor` accepts the loss."""
        if refusal := self.source.refuse_replacement():
            return refusal
        with self.maintain(name) as refusal:
            if refusal:
                return refusal
            if not self.directory(name).exists():
                return not_found("tenant", name, "tenant")
            if newer_journal := find_newer_format(self.directory(name)):  # Its records would count as lost.
                return newer_journal.to_refusal(name)
            if refusal := check_recovery(self._root, name):
                return refusal
            recovery = accept_loss(self.directory(name), self.clock, actor)
            if (tenant := parse_journal_name(name)[0]) != name:
                with suppress(*JOURNAL_READ_ERRORS):  # A damaged home sends its records once it is recovered.
                    copy_home(self.directory(tenant), self.directory(name), self._environment)
            return recovery

    @contextmanager
    def maintain(self, name: str) -> Iterator[Refusal | None]:
        """Keep the tenant closed during the block, which may change or replace its files. Ends its subscriptions and
        waits for its last users first."""
        if refusal := check_journal_name(name):
            yield refusal
            return
        with self._condition:
            entry = self._wait_until_settled(name) or self._entries.setdefault(name, _TenantEntry())
            is_busy, entry.is_in_maintenance = entry.is_in_maintenance, True
        if is_busy:
            yield _in_maintenance(name)
            return
        try:
            if entry.tenant:
                entry.tenant.end_subscriptions()
                with self._condition:
                    self._condition.wait_for(lambda: not entry.leases)
                entry.tenant.close()
            yield None
        finally:
            self._remove_entry(name)

    def close(self) -> None:
        """Close all tenants. None may be in use."""
        with self._condition:
            names = [name for name, entry in self._entries.items() if entry.tenant]
        self._close_tenants(names)

    def _make_room(self, name: str) -> list[str] | Refusal:
        """Add an entry for a tenant that is to be opened. Return the idle tenants that must be closed before, which new
        users can't acquire any more."""
        maximum = self._environment.limits.open_tenants
        surplus = sum(not entry.is_closing for entry in self._entries.values()) + 1 - maximum
        idle = sorted(
            (entry.last_use, other)
            for other, entry in self._entries.items()
            if entry.available_tenant and not entry.leases
        )
        if len(idle) < surplus:
            return over_limit("open_tenants", maximum, maximum + 1, "tenant")
        names = [other for _, other in idle[: max(surplus, 0)]]
        for other in names:
            self._entries[other].is_closing = True
        self._entries[name] = _TenantEntry()
        return names

    def _close_tenants(self, names: list[str]) -> None:
        """Close all of these tenants, even if one of them fails. Then raise its error."""
        with ExitStack() as stack:
            for name in names:
                stack.callback(self._remove_entry, name)
                if tenant := self._entries[name].tenant:
                    stack.callback(tenant.close)

    def _remove_entry(self, name: str) -> None:
        with self._condition:
            self._entries.pop(name, None)
            self._condition.notify_all()


def finish_maintenance(data_directory: Path) -> None:
    """Finish the restores and deletions that a crash has interrupted, before the data directory is used."""
    clean_up_restores(data_directory)
    shutil.rmtree(data_directory / TRASH, ignore_errors=True)
    delete_orphans(data_directory / "tenants")


def refuse_replacement(name: str) -> Refusal:
    """Return the refusal to restore a tenant that has data."""
    hint = "restore it under another name with --to, or replace what it has with --replace"
    return conflict("TENANT_EXISTS", f"tenant `{name}` has data", "name", hint)


def _size_on_disk(directory: Path) -> int:
    total = 0
    for path in directory.rglob("*"):
        with suppress(FileNotFoundError):  # The stores of an open tenant replace their files.
            total += path.stat().st_size if path.is_file() else 0
    return total


def _in_maintenance(name: str) -> Refusal:
    message = f"tenant `{name}` is being deleted, recovered or restored"
    return unavailable("TENANT_IN_MAINTENANCE", message, "retry in a moment", is_temporary=True)
