"""The step of consolidation that stores what contexts need to know of new memories, so that none has to compute it."""

from collections.abc import Sequence
from functools import partial

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.context.messages import MessageReader
from engine.memory.context.sentence_table import load_rows
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.store_reads import read_when_ready
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.runtime.turns import InTurns

_MEMORIES_PER_TURN = 50


def store_analyses(context: StepContext, batch: Batch) -> InTurns[None]:
    """Analyse the memories of a batch's messages, once they are written."""
    tenant, events = context.tenant, [event for event in batch.events_with_memories if not is_section(event)]
    for first in range(0, len(events) if tenant.analysis_file.is_in_use else 0, _MEMORIES_PER_TURN):
        if first:
            yield
        analyze = partial(_analyze, events[first : first + _MEMORIES_PER_TURN])
        yield from read_when_ready(tenant, ["vectors"] if context.embedder else [], analyze)


def _analyze(events: Sequence[ItemState], view: ReadView) -> None:
    roots = np.array([view.index.memory_root(it) for it in events], np.int64)
    versions = view.scope.visible_versions(roots[roots < view.scope.count])
    dense_ids, reader = versions[versions > 0].tolist(), MessageReader(view)
    reader.read(dense_ids)
    load_rows(view, reader, dense_ids)
