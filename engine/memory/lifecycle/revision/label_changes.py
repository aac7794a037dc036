"""Apply changed labels of a tenant, and a changed mark of fiction, to what was derived before.

A stream is outdated while its `revised_position` is before the last such change. That is recorded last, and each step
only writes what differs, so a crash or a further change at any point is harmless.
"""

from collections.abc import Sequence

import numpy as np

from engine.database.projections.columns.visibility import create_scope
from engine.database.read.read_options import ANY_TIME
from engine.database.read.tracked_items import list_own_versions
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, StepContext, write_state
from engine.memory.lifecycle.documents.update import update_changed_documents
from engine.memory.lifecycle.forgetting.false_guesses import withdraw_false_guesses
from engine.memory.lifecycle.ignored_sentences import IGNORED_STATE, digest_spans
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.reading_progress import plan_waiting
from engine.memory.lifecycle.revision.derivation import derive_again, revise_events
from engine.memory.lifecycle.tracking.steps import track_group
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.model.commands import StateInput
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.runtime.turns import InTurns
from engine.text.gazetteer import ORGANIZATION
from memql.catalog.kinds import FICTION_STATE

_POSITION_STATE = "revised_position"
_EVENTS_PER_TURN = 32


def find_changed_streams(record: Record) -> list[int]:
    """Return the roots of the streams whose mark of fiction a record may have changed."""
    return [event.root for event in record.item_events if event.version > 1 and event.kind == "Stream"]


def find_outdated_streams(tenant: TenantInterface, key: GroupKey | None = None) -> list[int]:
    """Return the roots of the outdated streams of a group, or of the whole tenant."""
    columns, changed_at = tenant.columns, tenant.catalog.settings.labels_since
    marked, revised = columns.state.get(FICTION_STATE, {}), columns.state.get(_POSITION_STATE, {})
    if not (changed_at or marked):
        return []
    scope, changed = create_scope(columns, columns.position, WORKER, None), tenant.position_at(changed_at)
    if key:
        versions = list_own_versions(scope, key.owner, "Stream")
        versions = versions[columns.column("domain")[versions] == DOMAINS.index(key.domain)]
    else:
        versions = np.flatnonzero(scope.visible_of_kinds("Stream"))
    born, versions = columns.column("born"), columns.remove_copies(versions)
    return [
        root
        for dense, root in zip(versions.tolist(), columns.column("root")[versions].tolist(), strict=True)
        if revised.get(root, born[root]) < max(changed, born[dense] if root in marked else 0)
    ]


def revise_group(context: StepContext, reader: TurnReader, key: GroupKey) -> InTurns[None]:
    """Bring a group up to date with its memories and documents, and with the settings if they have changed."""
    tenant = context.tenant
    # The catalog and the columns of a commit don't appear at the same moment.
    position, settings = tenant.columns.position, tenant.catalog.settings
    streams = find_outdated_streams(tenant, key)
    for stream in streams:
        events = create_scope(tenant.columns, position, WORKER, None).visible_in_stream(stream, "Event")
        events = events[events <= tenant.columns.state.get("consolidated", {}).get(stream, 0)]
        for first in range(0, len(events), _EVENTS_PER_TURN):
            _apply_labels(context, events[first : first + _EVENTS_PER_TURN].tolist())
            yield
    yield from update_changed_documents(context, key)
    if key.domain != ORGANIZATION:
        withdraw_false_guesses(context, reader.model, key.owner)
        yield from track_group(context, reader, key, reads_all=bool(streams))
    if streams:
        with tenant.read_view(WORKER, ANY_TIME) as view:
            revised = view.last_known_items(streams) if view.catalog.settings == settings else []
        write_state(context.tenant, [StateInput(id=each.id, set={_POSITION_STATE: position}) for each in revised])


def _apply_labels(context: StepContext, versions: Sequence[int]) -> None:
    """Revise some events of a stream. Only those with sentences that were left out before may lack facts."""
    batch, columns = revise_events(context, versions, applies_labels=True), context.tenant.columns
    marks = columns.state.get(IGNORED_STATE, {})
    digests = {each.id: digest_spans(batch.ignored.get(each.id, ())) for each in batch.events}
    changed = [each for each in batch.events if marks.get(each.root, 0) != digests[each.id]]
    if changed and not context.extractor.is_slow:
        derive_again(context, [event.dense for event in changed])
    elif changed and (values := plan_waiting(columns, changed[0].stream, changed[0].dense)):  # For `FactWorker`.
        with context.read_view() as view:
            (stream,) = view.last_known_items([changed[0].stream])
        write_state(context.tenant, [StateInput(id=stream.id, set=values)])
    write_state(context.tenant, [StateInput(id=each.id, set={IGNORED_STATE: digests[each.id]}) for each in changed])
