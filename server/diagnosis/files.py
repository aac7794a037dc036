"""Check the data directory: its disk, its permissions, its keys, its journals, its erasures and its backups."""

import os
import shlex
import shutil
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.database.journal.recovery import JournalDamage, inspect_journal
from engine.database.projections.graph.allocator import CLEARING_ADVICE, UNCLEARED_MEMORY, is_new_memory_cleared
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from server.auth.credential_database import KEYS_FILE, SECRET_FILE
from server.auth.key_backup import read_key_files
from server.backup.schedule import find_backup_age, has_tenants
from server.config.auth_settings import ADMIN_KEY
from server.config.settings import Settings
from server.diagnosis.finding import Finding, describe_problem
from server.diagnosis.partitions import describe_journal, list_journals

_GIGABYTE = 10**9
_MIN_FREE_BYTES, _MIN_FREE_SHARE = _GIGABYTE // 2, 0.1
_NETWORK_FILE_SYSTEMS = frozenset({"nfs", "nfs4", "cifs", "smb3", "9p", "fuse.sshfs", "fuse.s3fs", "fuse.gcsfuse"})
_MAX_MANUAL_BACKUP_HOURS = 24 * 7


def check_disk(settings: Settings) -> Iterator[Finding]:
    folder = _find_existing_folder(settings.data)
    total, _, free = shutil.disk_usage(folder)
    message = f"{free / _GIGABYTE:,.1f} of {total / _GIGABYTE:,.1f} GB are free"
    remedy = "free some space: writes fail on a full disk, and an erasure copies stores"
    if free < _MIN_FREE_BYTES:
        yield Finding("problem", message, remedy)
    else:
        yield Finding("warning", message, remedy) if free < _MIN_FREE_SHARE * total else Finding("ok", message)
    file_system = _find_file_system(folder)
    if file_system in _NETWORK_FILE_SYSTEMS:
        message = f"the data directory is on a network file system ({file_system}), where SQLite's locks are unreliable"
        yield Finding("problem", message, "move it to a local disk or a block volume")
    elif file_system in ("tmpfs", "ramfs"):
        yield Finding("warning", "the data directory is in memory, and lost at a restart", "choose another with --data")


def _find_existing_folder(path: Path) -> Path:
    return next(each for each in (path.absolute(), *path.absolute().parents) if each.exists())


def _find_file_system(folder: Path) -> str | None:
    """Return the type of a folder's file system; None on other systems than Linux."""
    with suppress(OSError):
        mounts = (line.split() for line in Path("/proc/self/mounts").read_text().splitlines())
        types = {Path(place.replace("\\040", " ")): type_ for _, place, type_, *_ in mounts}
        return next((types[each] for each in (folder.resolve(), *folder.resolve().parents) if each in types), None)
    return None


def check_permissions(settings: Settings) -> Iterator[Finding]:
    data, folder = settings.data, _find_existing_folder(settings.data)
    findings = []
    if not folder.is_dir() or not os.access(folder, os.W_OK | os.X_OK):
        remedy = "run MemQL as the owner of that directory, or choose another with --data"
        findings.append(Finding("problem", f"{folder} is no directory that this user can write to", remedy))
    elif data.exists():
        if data.stat().st_mode & stat.S_IXOTH and _is_open_to_others(data / "tenants"):
            message = "other users of this machine can read the tenants"
            findings.append(Finding("problem", message, f"chmod 700 {shlex.quote(str(data))}"))
        findings += [
            Finding("problem", f"others than its owner can read {path.name}", f"chmod 600 {shlex.quote(str(path))}")
            for path in (data / name for name in (ADMIN_KEY, KEYS_FILE, SECRET_FILE))
            if path.exists() and path.stat().st_mode & (stat.S_IRGRP | stat.S_IROTH)
        ]
    if os.geteuid() == 0:
        findings.append(Finding("warning", "this runs as root", "run the server, and this check, as a user of its own"))
    # Kubernetes gives a volume to a group, so that is no problem.
    readers = "its owner and its group" if data.exists() and data.stat().st_mode & stat.S_IXGRP else "its owner"
    yield from findings or [Finding("ok", f"only {readers} can read {data}")]


def _is_open_to_others(folder: Path) -> bool:
    return folder.is_dir() and all(
        bool(each.stat().st_mode & stat.S_IXOTH) for each in (folder, next(folder.iterdir(), folder))
    )


def check_keys(settings: Settings) -> Iterator[Finding]:
    try:
        has_keys = bool(read_key_files(settings.data))
    except RefusedError as error:
        yield describe_problem(error.refusal.problems[0], "correct it")
    else:
        if has_keys:
            yield Finding("ok", "the API keys and accounts can be read")


def check_tenants(settings: Settings) -> Iterator[Finding]:
    tenants = list_journals(settings)
    intact = set(tenants)
    for name, directory in ((name, each) for name, journals in tenants.items() for each in journals.values()):
        journal = describe_journal(directory)
        try:
            inspection = inspect_journal(directory)
        except JOURNAL_READ_ERRORS:
            intact.discard(name)
            yield Finding("problem", f"the journal of {journal} can't be read", f"memql verify --tenant {name}")
            continue
        if isinstance(inspection, JournalDamage):
            intact.discard(name)
            problem = inspection.to_refusal(name).problems[0]
            place = "" if directory.name == name else f"in {journal}: "
            yield Finding("problem", place + problem.message, problem.hint)
    if not tenants:
        yield Finding("ok", f"{settings.data} has none yet")
    elif intact:
        yield Finding("ok", f"the newest records of {len(intact):,} of {len(tenants):,} tenants are intact")


def check_erasure(settings: Settings) -> Iterator[Finding]:
    if is_new_memory_cleared():
        yield Finding("ok", "no freed memory gets into the files of graphs")
    else:
        yield Finding("warning", UNCLEARED_MEMORY, CLEARING_ADVICE)


def check_backups(settings: Settings) -> Iterator[Finding]:
    backup = settings.backup
    age = find_backup_age(settings.data, backup.target, SystemClock())
    if settings.cluster.etcd:
        return
    if age is None and not backup.target:
        yield Finding("warning", "there is no backup", "set `backup.target` to another disk or a bucket")
    elif age is None:
        message = f"there is no backup in {backup.target} yet"
        yield (
            Finding("warning", message, "run `memql backup`") if has_tenants(settings.data) else Finding("ok", message)
        )
    else:
        message = f"the last backup was {age / 3600:,.1f} hours ago"
        # A round of a continuous backup can take longer than its few seconds.
        if backup.target and age > 3 * max(backup.interval_seconds, 60 if backup.continuous_seconds else 0):
            yield Finding("problem", message, "run `memql backup`, which says why it fails")
        elif not backup.target and age > _MAX_MANUAL_BACKUP_HOURS * 3600:
            yield Finding("warning", message, "set `backup.target`, so that the server makes them")
        else:
            yield Finding("ok", message)
