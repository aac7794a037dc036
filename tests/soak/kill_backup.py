"""Kill `memql backup` and `memql restore` at their file operations, one after the other.

A killed backup must leave the one before it, or a newer one. A killed restore must leave the tenant as it was, or
completely restored. Repeating the command must then complete it, and leave no other files.

  python -m tests.soak.kill_backup               at each file operation
  python -m tests.soak.kill_backup --step 4      at every fourth
"""

import argparse
import itertools
import os
import shutil
import signal
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from engine.database.backup import segments, tenant_backup
from engine.database.backup.manifest import read_manifest
from engine.database.backup.storage import DirectoryStorage
from engine.database.backup.tenant_backup import TenantBackup, back_up_tenant
from engine.database.backup.tenant_restore import RestoreSource, restore_journal
from engine.database.backup.workspace import RestoreWorkspace
from engine.database.journal.recovery import verify_journal
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem, Remember
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from tests.harness.ledger import ME, Ledger

OPERATIONS = frozenset({"open", "os.rename", "os.remove", "os.mkdir", "os.rmdir", "sqlite3.connect"})
"""The audit events of Python that stand for a file operation."""
TENANT = "t"


def run_until(operation: int, folder: Path, action: Callable[[], object]) -> bool:
    """Run `action` in a child process, and kill it at its file operation with that number in `folder`. Return whether
    it was killed: otherwise it has ended before."""
    child = os.fork()
    if child:
        _, status = os.waitpid(child, 0)
        assert os.WIFSIGNALED(status) or os.WEXITSTATUS(status) == 0, "the command failed"
        return os.WIFSIGNALED(status)
    count = 0

    def kill_at_operation(event: str, arguments: tuple[Any, ...]) -> None:
        nonlocal count
        if event in OPERATIONS and str(folder) in str(arguments[0]):
            count += 1
            if count == operation:
                os.kill(os.getpid(), signal.SIGKILL)

    sys.addaudithook(kill_at_operation)
    try:
        action()
        os._exit(0)
    except BaseException:
        traceback.print_exc()
        os._exit(1)


class World:
    """A tenant with two backups: one of its first records, and one of all of them."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.tenant = folder / "source"
        self.old_backup, self.backup = folder / "old backup", folder / "backup"
        self.tenant.mkdir()
        ledger = Ledger(self.tenant, SystemClock(), Limits())
        receipts = [ledger.write(Remember(text=f"memory {n} {'x' * 3_000}")) for n in range(8)]
        back_up(self.tenant, self.old_backup)
        shutil.copytree(self.old_backup, self.backup)
        self.old_position = ledger.journal.position
        ledger.write(EraseItem(id=receipts[2].ids[0]))
        for n in range(12):
            ledger.write(Remember(text=f"later memory {n} {'x' * 3_000}"))
        self.position = ledger.journal.position
        ledger.close()
        back_up(self.tenant, self.backup)


def back_up(tenant: Path, place: Path) -> None:
    result = back_up_tenant(tenant, DirectoryStorage(place), TENANT, SystemClock(), lambda position, end: None)
    assert isinstance(result, TenantBackup), result


def restore(place: Path, data: Path) -> None:
    """Restore the tenant as `memql restore --replace` does without a server."""
    with closing(open_tenants(data)) as tenants:
        workspace = RestoreWorkspace(data, TENANT)
        with workspace.open() as draft:
            source = RestoreSource(DirectoryStorage(place), TENANT)
            restore_journal(source, draft, SystemClock(), ME.id, lambda position, end: None)
            workspace.complete()
            refusal = tenants.restore(TENANT, TENANT, ME.id, replace=True)
            assert refusal is None, refusal


def open_tenants(data: Path) -> TenantRegistry:
    return TenantRegistry(data, Environment(SystemClock(), Limits()))


def restored_position(directory: Path) -> int:
    """Return the last position before the record of the restore. The journal must be intact."""
    verification = verify_journal(directory)
    assert verification.is_intact, verification
    return verification.record_count - 1


def check_backup(world: World, operation: int) -> bool:
    """Kill a backup at one operation. Return whether it has that many."""
    place = world.folder / "place"
    shutil.copytree(world.old_backup, place)
    was_killed = run_until(operation, place, lambda: back_up(world.tenant, place))
    for minimum in (world.old_position, world.position):
        restored = world.folder / "restored"
        restored.mkdir()
        source = RestoreSource(DirectoryStorage(place), TENANT)
        restore_journal(source, restored, SystemClock(), ME.id, lambda position, end: None)
        assert restored_position(restored) >= minimum
        shutil.rmtree(restored)
        back_up(world.tenant, place)
    manifest = read_manifest(DirectoryStorage(place), TENANT)
    assert manifest
    files = {segment.file for segment in manifest.segments}
    assert len(DirectoryStorage(place).list_files(f"tenants/{TENANT}")) == len(files) + 1, "only the manifest is left"
    shutil.rmtree(place)
    return was_killed


def check_restore(world: World, operation: int, *, has_tenant: bool) -> bool:
    """Kill a restore at one operation. Return whether it has that many."""
    data = world.folder / "data"
    tenant = data / "tenants" / TENANT
    if has_tenant:
        restore(world.old_backup, data)
    was_killed = run_until(operation, data, lambda: restore(world.backup, data))
    open_tenants(data).close()
    assert not list((data / "restoring").glob("*")), "what the killed command has left is deleted"
    if has_tenant or tenant.exists():
        assert restored_position(tenant) in ((world.old_position, world.position) if has_tenant else (world.position,))
    restore(world.backup, data)
    assert restored_position(tenant) == world.position
    shutil.rmtree(data)
    return was_killed


def run_trials(step: int) -> Iterator[str]:
    """Kill each command at every `step`-th file operation. Yield a line for each command."""
    # So that a backup has several files.
    vars(tenant_backup)["SEGMENT_BYTES"] = segments.SEGMENT_BYTES = 10_000
    with tempfile.TemporaryDirectory() as folder:
        world = World(Path(folder))
        commands: dict[str, Callable[[int], bool]] = {
            "backup": lambda operation: check_backup(world, operation),
            "restore": lambda operation: check_restore(world, operation, has_tenant=False),
            "restore --replace": lambda operation: check_restore(world, operation, has_tenant=True),
        }
        for name, check in commands.items():
            count = next(number for number in itertools.count() if not check(1 + number * step))
            assert count, f"{name} was never killed"
            yield f"{name}: killed at {count} file operations"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--step", type=int, default=1)
    for line in run_trials(parser.parse_args().step):
        sys.stdout.write(f"{line}\n")


if __name__ == "__main__":
    main()
