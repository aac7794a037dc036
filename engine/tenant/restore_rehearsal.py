"""Rehearse the restore of a tenant: everything that a restore does, in a temporary directory."""

import tempfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from engine.database.backup.tenant_restore import RestoredJournal, RestoreSource, restore_journal
from engine.database.journal.recovery import JournalDamage, ProgressCallback
from engine.environment import Environment
from engine.model.commands import Principal
from engine.runtime.refusals import RefusedError, unwrap
from engine.runtime.worker import WorkerPhase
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
        journal = restore_journal(source, Path(folder), clock, _ACTOR.id, progress)
        tenant = Tenant.open(source.tenant, Path(folder), environment)
        if isinstance(tenant, JournalDamage):
            raise RefusedError(tenant.to_refusal(source.tenant))
        with closing(unwrap(tenant)) as restored:
            while not restored.wait_for_stores(_POLL_SECONDS):
                for status in (each for each in restored.statuses() if each.phase is WorkerPhase.FAILED):
                    message = f"the store `{status.name}` of `{source.tenant}` could not be built: {status.problem}"
                    raise RefusedError(unavailable("STORE_FAILED", message, "check the free space of TMPDIR"))
            item_count = unwrap(restored.read_sync(lambda view: view.count(), _ACTOR))
            return Rehearsal(journal, item_count, clock.monotonic() - started_at)
