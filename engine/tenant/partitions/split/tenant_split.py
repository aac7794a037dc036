"""The steps of a split: plan it, write and verify the new journals beside the old ones, and switch.

Until the switch, the tenant's files stay as they are. The caller holds the lock of the data directory.
"""

import shutil
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from engine.database.backup.workspace import RestoreWorkspace, place_journal
from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import JOURNAL_READ_ERRORS, JournalError
from engine.database.journal.recovery import JournalDamage, ProgressCallback, open_journal, verify_journal
from engine.database.read.search_counts import divide_counts
from engine.environment import Environment
from engine.memory.lifecycle.retention.worker import DEADLINE_MARKER, has_deadlines
from engine.runtime.refusals import RefusedError
from engine.tenant.partitions.backup import note_retired_backups
from engine.tenant.partitions.journals import find_journals, read_index
from engine.tenant.partitions.recovery import compare_with_home, find_missing_journals
from engine.tenant.partitions.restore import copy_home
from engine.tenant.partitions.split.division import divide_journal
from engine.tenant.partitions.split.join import JoinedSource, join_journals
from engine.tenant.partitions.split.places import RUNS, SHARED, digest_places
from engine.tenant.partitions.split.plan import SplitPlan
from memql.catalog.partitions import HOME, PartitionMap, describe_partition
from memql.errors import unavailable


class TenantSplit:
    """A split of one tenant. Call `create_plan`, `write` and `switch` in this order, within `open_split`."""

    def __init__(self, workspace: RestoreWorkspace, root: Path, tenant: str, environment: Environment) -> None:
        self._workspace, self._environment, self._clock = workspace, environment, environment.clock
        self.old_journals = find_journals(root, tenant)
        if missing := find_missing_journals(root, tenant):
            raise JournalError(f"{missing[0]} is missing")
        for name, directory in self.old_journals.items():
            if isinstance(opened_journal := open_journal(directory, self._clock), JournalDamage):
                raise RefusedError(opened_journal.to_refusal(tenant))
            opened_journal[0].close()
            if name != tenant:
                copy_home(root / tenant, directory, environment)
                if difference := compare_with_home(root, name):
                    raise JournalError(f"{name}: {difference}")
        self._home = self._source = root / tenant
        with read_index(self._home) as index:
            self.old_partitions = load_catalog(index).partitions
        self.joined_sources: list[JoinedSource] = []
        """The new positions of the records of each old journal; empty if positions stay."""
        self.new_journals: list[Path] = []

    def create_plan(self, partitions: PartitionMap) -> SplitPlan:
        if self.old_partitions:
            self._source = self._workspace.draft / "joined"
            self.joined_sources = join_journals(list(self.old_journals.values()), self._source, self._clock)
        with read_index(self._source) as index:
            return SplitPlan(index, partitions, self._clock.now())

    def write(self, plan: SplitPlan, progress: ProgressCallback) -> int:
        """Write and verify the new journals. Return how many statements have lost their text."""
        draft, partitions = self._workspace.draft, plan.partitions
        with read_index(self._source) as index:
            dropped_count = divide_journal(
                index, plan, draft, self._clock, progress, is_joined=bool(self.old_partitions)
            )
        if self.old_partitions:
            shutil.rmtree(self._source)
        self._verify(partitions)
        self.new_journals = [place_journal(draft, partition) for partition in partitions.partitions]
        divide_counts(self.old_journals.values(), self.new_journals[1:], partitions.partition_of)
        for directory in self.new_journals if has_deadlines(self._home) else ():
            (directory / DEADLINE_MARKER).touch()
        return dropped_count

    def _verify(self, partitions: PartitionMap) -> None:
        """Check every new record, and that each journal has exactly the old versions that belong there."""
        keeps_positions, expected = not self.old_partitions, Counter[int]()
        for directory in self.old_journals.values():
            with read_index(directory) as index:
                sums = digest_places(index, partitions, has_positions=keeps_positions)
            expected.update({place: it for place, it in sums.items() if place >= 0 or directory == self._home})
        for partition in partitions.partitions:
            directory = place_journal(self._workspace.draft, partition)
            verification, places = verify_journal(directory), {SHARED, SHARED if partition == HOME else partition}
            with read_index(directory) as index:
                sums = digest_places(index, partitions, has_positions=keeps_positions)
            if not keeps_positions:  # Old journals have some runs in common, and others not.
                sums[RUNS] = expected[RUNS]
            is_equal = sums == Counter({place: expected[place] for place in (*places, RUNS)})
            if not (is_equal and verification.is_intact and verification.is_index_valid):
                raise JournalError(f"{describe_partition(partition)} would differ from the old data")

    def switch(self) -> list[str]:
        """Put the new journals into service, and delete the old ones. Return the places with backups of these."""
        places = note_retired_backups(self.old_journals, self._workspace.draft, self._clock.now())
        self._workspace.complete()
        self._workspace.begin_switch()
        self._workspace.finish_switch()
        return places


@contextmanager
def open_split(data: Path, tenant: str, environment: Environment) -> Iterator[TenantSplit]:
    """Provide a split, whose files are deleted unless it switches. Raise `RefusedError` if a step fails."""
    workspace = RestoreWorkspace(data, tenant)
    try:
        with workspace.open():
            yield TenantSplit(workspace, data / "tenants", tenant, environment)
    except (*JOURNAL_READ_ERRORS, OSError) as error:
        outcome = "the next start finishes the split" if workspace.incoming.exists() else "the tenant is as it was"
        hint = f"check the free space of the disk, and run memql verify --tenant {tenant}"
        raise RefusedError(unavailable("SPLIT_FAILED", f"{error}; {outcome}", hint)) from error
