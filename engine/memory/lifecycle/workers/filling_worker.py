"""The worker that makes typed nodes follow their claims. It calls no model. A tenant without claims never starts it.

Its progress is recorded now and then, and work that is repeated after a restart writes nothing.
"""

from collections.abc import Sequence

import numpy as np

from engine.database.read.read_options import ANY_TIME
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, write_state
from engine.memory.lifecycle.claims.changes import ChangeFinder
from engine.memory.lifecycle.claims.filling import Filling
from engine.memory.lifecycle.claims.named_nodes import load_names
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.commands import StateInput
from engine.model.events import (
    Event,
    ItemRecorded,
    ItemRetired,
    RelationRecorded,
    RelationRetired,
    StateFolded,
    TypesDeclared,
)
from engine.model.record_format import Record
from engine.runtime.priorities import Priority
from engine.runtime.worker import RetryingWorker, WorkerPhase, WorkerStatus
from memql.catalog.kinds import CLAIM_KIND, FILLED_STATE

_CHANGES_PER_TURN = 256
_MAX_UNRECORDED_CHANGES = 256


class FillingWorker(RetryingWorker):
    """Fills the nodes of one tenant."""

    name = "filling"

    def __init__(self, tenant: TenantInterface) -> None:
        super().__init__(self.name, "nodes not filled from claims")
        self._tenant = tenant
        self._position = 0
        """The changes up to here are done."""
        self._last_position = self._changed_at = tenant.position
        """The last committed position, and the last that may bring work."""
        self.written_at = 0
        self._typedefs = ""
        """Those for which `_position` holds."""
        self._unrecorded_changes = 0
        self._lingering_claims: set[int] = set()
        """They are looked at again with each turn, until the model has read their documents."""

    @property
    def is_needed(self) -> bool:
        return CLAIM_KIND in self._tenant.columns.codes and not self._tenant.catalog.is_declared(CLAIM_KIND)

    def resume(self) -> None:
        """Continue from the recorded progress. Call this before the thread starts."""
        positions = self._tenant.columns.state.get(FILLED_STATE, {})
        self._position = int(max(positions.values(), default=0))
        self._typedefs = self._tenant.catalog.typedefs
        self._changed_at = self._last_position

    def wake(self) -> None:
        if self.is_needed:
            super().wake()

    def notify(self, records: Sequence[Record]) -> None:
        """Process committed records. Claims, nodes, their relations and types wake the worker."""
        with self._condition:
            self._last_position = records[-1].position
            for record in records if self.is_needed else ():
                if record.erases_content or any(map(self._is_change, record.events)):
                    self._changed_at = record.position
                    self.wake()

    def _is_change(self, event: Event) -> bool:
        catalog, columns = self._tenant.catalog, self._tenant.columns
        if isinstance(event, ItemRecorded | ItemRetired):
            kind = columns.names[int(columns.column("kind")[event.root])]
            return kind == CLAIM_KIND or catalog.is_own_kind(kind)
        if isinstance(event, RelationRecorded | RelationRetired):
            target = int(self._tenant.adjacency.column("target")[event.row])
            return catalog.is_own_kind(columns.names[int(columns.column("kind")[target])])
        return isinstance(event, TypesDeclared) or (isinstance(event, StateFolded) and "facts_read" in event.set)

    def status(self) -> WorkerStatus | None:
        """Return the progress; None if the tenant has no claims."""
        with self._condition:
            if not self.is_needed:
                return None
            position = self._last_position if self._position >= self._changed_at else self._position
            return WorkerStatus(self.name, WorkerPhase.FOLLOWING, position, self._last_position, self._problem)

    def wait_for(self, position: int, seconds: float) -> None:
        """Wait until the nodes follow the claims up to a position, but no longer than so many seconds."""

        def is_done() -> bool:
            status = self.status()
            return self._is_closing or status is None or status.position >= position

        with self._condition:
            self._condition.wait_for(is_done, seconds)

    # The thread

    def _take_turn(self) -> bool:
        tenant = self._tenant
        with tenant.read_view(WORKER, ANY_TIME) as view:
            # Other types may let claims count that have waited.
            after = self._position if view.catalog.typedefs == self._typedefs else 0
            changes = ChangeFinder(StoredClaims(view), load_names(view), after).find()
        changes.claims |= self._lingering_claims

        lingering: set[int] = set()
        for part in changes.split(_CHANGES_PER_TURN):
            if self._is_closing:
                return False
            tenant.priorities.begin_turn(Priority.IMPORT)
            filling = Filling(tenant, part)
            filling.run()
            self.written_at = max(self.written_at, filling.position)
            lingering |= filling.lingering_claims
        self._lingering_claims = lingering

        self._unrecorded_changes += len(changes)
        if not lingering and (self._unrecorded_changes >= _MAX_UNRECORDED_CHANGES or (len(changes) and not after)):
            self._record_progress(view.position)
        with self._condition:
            self._position = view.position
            self._typedefs = view.catalog.typedefs
            self._condition.notify_all()
            for listener in self._listeners:
                listener()
        return False

    def _record_progress(self, position: int) -> None:
        """Any item can hold the value. A partition's copies get no state from their home."""
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            columns = view.scope.columns
            claims = np.flatnonzero(columns.column("kind", view.scope.count) == columns.codes[CLAIM_KIND])
            (holder,) = view.items(claims[:1])
        write_state(self._tenant, [StateInput(id=holder.id, set={FILLED_STATE: position})])
        self._unrecorded_changes = 0
