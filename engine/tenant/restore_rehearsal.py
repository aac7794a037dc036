"""Rehearse the restore of a tenant: everything that a restore does, in a temporary directory."""

import tempfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from engine.database.backup.tenant_restore import RestoredJournal, RestoreSource
from engine.database.journal.recovery import JournalDamage, ProgressCallback
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError, unwrap
from engine.runtime.worker import WorkerPhase
from engine.tenant.partitions.restore import list_draft, restore_tenant
from engine.tenant.tenant import Tenant
from memql.errors import unavailable

_ACTOR = Principal("memql:rehearsal", admin=True)
_POLL_SECONDS = 1.0


@dataclass(frozen=True, slots=True)
class Rehearsal:
    """What the restored tenant had, and how long it took until all of its stores could answer."""

    journal: RestoredJournal
    item_count: int
    seconds: float


def rehearse_restore(source: RestoreSource, environment: Environment, progress: ProgressCallback) -> Rehearsal:
    """Restore a tenant, build its stores, read it, and delete it. Raise `RefusedError` if any of that fails."""
    clock = environment.clock
    started_at = clock.monotonic()
    with tempfile.TemporaryDirectory(prefix="memql-rehearsal-") as folder:
        journal = restore_tenant(source, Path(folder), environment, _ACTOR.id, progress)
        item_count = sum(
            _read_journal(source.tenant, each, environment) for each in list_draft(Path(folder))[1].values()
        )
        return Rehearsal(journal, item_count, clock.monotonic() - started_at)


def _read_journal(name: str, directory: Path, environment: Environment) -> int:
    """Build the stores of a journal, and return the number of its items, without copies."""
    tenant = Tenant.open(name, directory, environment)
    if isinstance(tenant, JournalDamage):
        raise RefusedError(tenant.to_refusal(name))
    with closing(unwrap(tenant)) as restored:
        while not restored.wait_for_stores(_POLL_SECONDS):
            for status in (each for each in restored.statuses() if each.phase is WorkerPhase.FAILED):
                message = f"the store `{status.name}` of `{name}` could not be built: {status.problem}"
                raise RefusedError(unavailable("STORE_FAILED", message, "check the free space of TMPDIR"))
        return unwrap(restored.read_sync(_count_own_items, _ACTOR))


def _count_own_items(view: ReadView) -> int:
    return len(view.scope.columns.remove_copies(np.flatnonzero(view.scope.visible_mask)))
