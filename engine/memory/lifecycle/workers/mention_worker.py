"""The worker that links memories to the typed nodes that they name. A tenant without `@name` never starts it.

It follows two positions: one for new memories, and one for nodes that get or lose a name, whose earlier memories the
text index finds. New memories go first, so that an import of nodes doesn't delay a chat's links. Both positions are
recorded now and then, and work that is repeated after a restart writes nothing.
"""

import zlib
from collections import deque
from collections.abc import Sequence
from itertools import islice
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.node_names import NameTable
from engine.database.read.read_options import ANY_TIME, ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, is_temporary, write_state
from engine.memory.lifecycle.mentions import changes
from engine.memory.lifecycle.mentions.identities import ENTITY_RELATIONS, list_changed_entities, plan_identities
from engine.memory.lifecycle.mentions.links import plan_links
from engine.model.commands import Command, StateInput, Values
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired, TypesDeclared
from engine.model.record_format import Record
from engine.runtime.priorities import Priority
from engine.runtime.refusals import RefusedError
from engine.runtime.worker import RetryingWorker, WorkerPhase, WorkerStatus
from memql.catalog.kinds import MENTION_STATE
from memql.catalog.type_constraints import NameProperty
from memql.errors import Refusal

_MEMORIES_PER_TURN, _NODES_PER_TURN = 64, 256
_MAX_UNRECORDED_WORK = 256
"""Memories and nodes after which the progress is recorded: a record for each would slow every chat turn."""
_MAX_STORE_WAIT_MS = 500
_LINKER_VERSION = 1
"""With another number, the stored texts are linked again."""


class _Progress(NamedTuple):
    """The digest of the properties that are names, and the positions up to which memories and nodes are done."""

    digest: int
    memories: int
    nodes: int


class MentionWorker(RetryingWorker):
    """Keeps the MENTIONS and SAME_AS relations to the typed nodes of one tenant up to date."""

    name = "mentions"

    def __init__(self, tenant: TenantInterface) -> None:
        super().__init__(self.name, "memories not linked to nodes")
        self._tenant = tenant
        self._progress = _Progress(0, 0, 0)
        self._last_position = self._changed_at = self._deleted_at = tenant.position
        """The last committed position, the last that may bring work, and the last that may have deleted a node."""
        self.written_at = 0
        """The position of the last link that was written."""
        self._listed_position = 0
        """The changes of nodes up to here are done, or in `_nodes`."""
        self._nodes: deque[tuple[int, int]] = deque()
        """The position of each change that waits, with the root of its node."""
        self._candidates: Numbers = np.empty(0, np.int64)
        """The memories that wait, for the nodes that were last taken from `_nodes`."""
        self._unrecorded_work = 0
        self._joined_position = 0
        """The entities that have changed up to here lead to their nodes."""
        self._ended_at = tenant.position
        """The last position that may have deleted an item or a relation."""

    @property
    def is_needed(self) -> bool:
        """Whether a type has names, or links are left from one that had."""
        return bool(self._tenant.catalog.types.name_properties or self._progress.digest)

    @property
    def has_backlog(self) -> bool:
        """Whether earlier memories wait for their links, after a change of names or types."""
        is_for_types = not self.is_needed or self._progress.digest == _digest(
            self._tenant.catalog.types.name_properties
        )
        return bool(self._nodes or len(self._candidates)) or not is_for_types

    def resume(self) -> None:
        """Continue from the recorded progress. Call this before the thread starts."""
        state = self._tenant.columns.state
        root = self._find_holder() if MENTION_STATE[0] in state else 0
        self._progress = _Progress(*(int(state.get(name, {}).get(root, 0)) for name in MENTION_STATE))
        self._listed_position = self._progress.nodes
        self._joined_position = self._progress.memories
        self._changed_at = self._deleted_at = self._ended_at = self._last_position

    def wake(self) -> None:
        if self.is_needed:
            super().wake()

    def notify(self, records: Sequence[Record]) -> None:
        """Process committed records. Memories, entities, nodes, types and deletions wake the worker."""
        with self._condition:
            self._last_position = records[-1].position
            for record in records if self.is_needed else ():
                has_deletion = any(isinstance(it, ItemRetired) and self._is_node(it.root) for it in record.events)
                self._deleted_at = record.position if has_deletion else self._deleted_at
                has_ending = any(isinstance(event, ItemRetired | RelationRetired) for event in record.events)
                if has_ending or record.erases_content:
                    self._ended_at = record.position
                if has_ending or record.erases_content or any(map(self._is_change, record.events)):
                    self._changed_at = record.position
                    self.wake()

    def _is_node(self, root: int) -> bool:
        columns = self._tenant.columns
        return self._tenant.catalog.is_own_kind(columns.names[int(columns.column("kind")[root])])

    def _is_change(self, event: Event) -> bool:
        if isinstance(event, ItemRecorded):
            return event.kind in ("Memory", "Entity") or self._tenant.catalog.is_own_kind(event.kind)
        if isinstance(event, RelationRecorded):
            return event.kind in ENTITY_RELATIONS
        return isinstance(event, TypesDeclared)

    def status(self) -> WorkerStatus | None:
        """Return the progress; None if the tenant has no names."""
        with self._condition:
            if not self.is_needed:
                return None
            progress = self._progress
            is_for_types = progress.digest == _digest(self._tenant.catalog.types.name_properties)
            done = min(progress.memories, progress.nodes) if is_for_types else 0
            position = self._last_position if done >= self._changed_at else done
            return WorkerStatus(self.name, WorkerPhase.FOLLOWING, position, self._last_position, self._problem)

    # The thread

    def _take_turn(self) -> bool:
        tenant = self._tenant
        if not self.is_needed:
            return False
        tenant.priorities.begin_turn(Priority.IMPORT if self._nodes or len(self._candidates) else Priority.CONTEXT)
        with tenant.read_view(WORKER, ANY_TIME) as view:
            if (table := view.node_names.update(view.catalog, view.index, view.scope.count)) is None:
                return not self._is_closing
            progress = self._list_nodes(view, table)
            new = changes.list_new_memories(view, progress.memories)
            born = view.scope.columns.column("born")[new]
            # A turn ends with a record, since the progress is a position.
            count = int(born.searchsorted(born[:_MEMORIES_PER_TURN][-1], "right")) if len(new) else 0
            earlier = self._candidates[:_MEMORIES_PER_TURN]
            roots = np.union1d(view.scope.columns.column("root")[new[:count]], earlier)
            commands = list(plan_links(view, table, roots)) if len(roots) else []
        self._write(commands)
        if not self._join_entities(table, view.position):
            return False
        self._candidates = self._candidates[len(earlier) :]
        self._unrecorded_work += len(roots)
        progress = progress._replace(memories=int(born[count]) - 1 if count < len(new) else view.position)
        if not len(self._candidates):
            progress = progress._replace(nodes=self._nodes[0][0] - 1 if self._nodes else self._listed_position)
        self._publish(progress)
        if self._nodes and not len(self._candidates):
            self._find_candidates(table)
            return not self._is_closing
        return bool(len(self._candidates) or count < len(new)) and not self._is_closing

    def _join_entities(self, table: NameTable, position: int) -> bool:
        """Let the entities that have changed lead to their nodes. Return False if the worker was closed meanwhile.

        `table` has the names up to `position`, so the next turn looks at the later changes again.
        """
        after = self._joined_position
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            # A view can be ahead of the notifications.
            has_endings = view.position > self._last_position or self._ended_at > after
            roots = list_changed_entities(view, after, has_endings=has_endings)
        for first in range(0, len(roots), _NODES_PER_TURN):
            if self._is_closing:
                return False
            with self._tenant.read_view(WORKER, ANY_TIME) as view:
                commands = list(plan_identities(view, table, roots[first : first + _NODES_PER_TURN]))
            self._write(commands)
        self._joined_position = position
        return True

    def _list_nodes(self, view: ReadView, table: NameTable) -> _Progress:
        """Add the nodes that have changed to those that wait. Return the progress, which other names set back."""
        progress = self._progress
        if (digest := _digest(table.sources)) != progress.digest:
            progress = _Progress(digest, view.position, 0)
            self._nodes, self._candidates, self._listed_position = deque(), self._candidates[:0], 0
            self._joined_position = 0
        nodes = changes.list_renamed_nodes(view, table, after := self._listed_position)
        nodes += changes.list_deleted_nodes(view, table, after) if self._deleted_at > after else []
        nodes += [] if after else [(1, root) for root in changes.list_linked_nodes(view)]
        self._nodes += sorted(nodes)
        self._listed_position = view.position
        return progress

    def _find_candidates(self, table: NameTable) -> None:
        roots = [root for _, root in islice(self._nodes, _NODES_PER_TURN)]
        options = ReadOptions(
            valid_at=None, stores=["texts"], at_least=self._listed_position, wait_ms=_MAX_STORE_WAIT_MS
        )
        try:
            with self._tenant.read_view(WORKER, options) as view:
                # After a large import, reading all memories is quicker than a search for each name.
                is_import = len(self._nodes) > _NODES_PER_TURN
                if is_import and len(memories := changes.list_new_memories(view, 0)) <= len(self._nodes):
                    roots = [root for _, root in self._nodes]
                    self._candidates = np.unique(view.scope.columns.column("root")[memories])
                else:
                    self._candidates = changes.find_candidates(view, table, roots)
        except RefusedError as error:
            if error.refusal.problems[0].code != "STORE_BEHIND":
                raise
            return  # The next turn waits again, after it has linked the new memories.
        for _ in roots:
            self._nodes.popleft()
        self._unrecorded_work += len(roots)

    def _write(self, commands: Sequence[Command]) -> None:
        """A command that is refused for good has an end that was deleted meanwhile."""
        for result in self._tenant.write_batch([(each, None) for each in commands], WORKER) if commands else ():
            if not isinstance(result, Refusal):
                self.written_at = max(self.written_at, result.position)
            elif is_temporary(result):
                raise RefusedError(result)

    def _publish(self, progress: _Progress) -> None:
        if progress.digest == _digest(()) and progress.nodes == self._listed_position:  # The last links are gone.
            progress = _Progress(0, 0, 0)
        if progress.digest != self._progress.digest or self._unrecorded_work >= _MAX_UNRECORDED_WORK:
            with self._tenant.read_view(WORKER, ANY_TIME) as view:
                holders = view.items(filter(None, [self._find_holder()]))
            values: Values = dict(zip(MENTION_STATE, progress, strict=True))
            write_state(self._tenant, [StateInput(id=each.id, set=values) for each in holders])
            self._unrecorded_work = 0
        with self._condition:
            self._progress = progress
            for listener in self._listeners:
                listener()

    def _find_holder(self) -> int:
        """Return the root of the item whose state values are the progress: the first that isn't erased, or else 0."""
        columns = self._tenant.columns
        roots = (root for root in range(1, columns.count) if columns.column("root")[root] == root)
        return next((root for root in roots if root not in columns.erased_dense_ids), 0)


def _digest(sources: Sequence[NameProperty]) -> int:
    """Return a number for the properties that are names. It is never 0, which stands for a tenant without links."""
    properties = [(source.label, source.name, source.has_ordinary_words) for source in sources]
    return zlib.crc32(repr(properties).encode(), _LINKER_VERSION) + 1
