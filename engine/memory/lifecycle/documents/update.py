"""Bring the relations of documents up to date: after their sections are consolidated, and after any other change."""

from collections.abc import Iterable, Sequence

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.documents import read_sections
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext, write_state
from engine.memory.lifecycle.documents.links import update_links
from engine.memory.lifecycle.documents.mentions import link_earlier_sections, link_mentions
from engine.memory.lifecycle.documents.relations import write_commands
from engine.memory.lifecycle.documents.subjects import plan_subject
from engine.memory.lifecycle.documents.unused_entities import find_named_entities, plan_validity
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.model.commands import Command, StateInput
from engine.model.documents import is_section
from engine.model.references import DOMAINS
from engine.runtime.turns import InTurns, finish
from engine.text.gazetteer import ORGANIZATION
from memql.catalog.kinds import LINKED_STATE

_DOCUMENTS_PER_TURN = 16


def link_documents(context: StepContext, batch: Batch) -> InTurns[None]:
    """Link the sections of a batch, and the documents whose last ones they are."""
    if streams := {event.stream for event in batch.events if is_section(event)}:
        yield from link_mentions(context, batch)
        yield from _update_documents(context, {it.stream: it.dense for it in batch.events if it.stream in streams})


def update_changed_documents(context: StepContext, key: GroupKey) -> InTurns[None]:
    """Update the documents of a group that have changed in another way than by new sections."""
    changes, columns = context.state.changed_documents, context.tenant.columns
    owners, domains, progress = columns.column("owner"), columns.column("domain"), columns.state.get("consolidated", {})
    own = {
        root: position
        for root, position in changes.copy().items()
        if (columns.names[owners[root]], DOMAINS[domains[root]]) == (key.owner, key.domain)
    }
    if columns.has_copies and key.domain == ORGANIZATION:
        yield from _link_to_copies(context, sorted(own))
    else:
        yield from _update_documents(context, {root: int(progress.get(root, 0)) for root in own})
    for root in (root for root, position in own.items() if changes.get(root) == position):
        if (position := changes.pop(root)) != own[root]:  # It has changed again just now.
            changes.setdefault(root, position)


def link_again(context: StepContext, batches: Sequence[Batch]) -> None:
    """Give the sections of batches that were derived again their mentions, and mark their documents as outdated."""
    for batch in batches:
        finish(link_mentions(context, batch))
    sections = {event.dense: event.stream for batch in batches for event in batch.events if is_section(event)}
    with context.read_view() as view:
        finished = (root for root in set(sections.values()) if _find_last_event(view, root) in sections)
        streams = view.last_known_items(sorted(finished))
    write_state(context.tenant, [StateInput(id=each.id, set={LINKED_STATE: 0}) for each in streams])


def _update_documents(context: StepContext, progress: dict[int, int]) -> InTurns[None]:
    """Update some documents, each given with its last consolidated event. One with later events is updated after them:
    its new sections may name what the old ones did."""
    roots = sorted(progress)
    for start in range(0, len(roots), _DOCUMENTS_PER_TURN):
        with context.read_view() as view:
            position, chunk = view.position, roots[start : start + _DOCUMENTS_PER_TURN]
            ready = [root for root in chunk if _find_last_event(view, root) <= progress[root]]
            # An undo has brought back facts, which must not wait for their entities.
            waiting = _find_changed_items(view, set(chunk) - set(ready))
            commands = list(plan_validity(view, find_named_entities(view, waiting), may_end=False))
        write_commands(context, commands)
        yield from _link_subjects(context, ready, position)
        yield from update_links(context, ready)
        with context.read_view() as view:
            entities = find_named_entities(view, _find_changed_items(view, ready))
            commands = list(plan_validity(view, entities, may_end=True))
            ids = view.index.item_ids(ready).values()
        write_commands(context, commands)
        write_state(context.tenant, [StateInput(id=id_, set={LINKED_STATE: position}) for id_ in ids])
        yield


def _link_to_copies(context: StepContext, roots: Sequence[int]) -> InTurns[None]:
    """Link the private documents of a partition to changed ones of the organization, and to their subjects."""
    columns = context.tenant.columns
    documents = np.array(list(columns.state.get(LINKED_STATE, {})), np.int64)
    if not (len(columns.remove_copies(documents)) or context.state.link_index.is_loaded):
        return
    yield from update_links(context, roots)
    with context.read_view() as view:
        subjects = view.last_known_items(np.unique(view.expand(roots, "out", ["ABOUT"]).ends))
    yield from link_earlier_sections(context, [each for each in subjects if each.kind == "Entity"], view.position)


def _link_subjects(context: StepContext, roots: Sequence[int], position: int) -> InTurns[None]:
    for is_last_attempt in (False, True):
        entities, relations = list[Command](), list[Command]()
        with context.read_view() as view:
            context.state.update_entities(view)
            for stream in (each for each in view.last_known_items(roots) if not (each.retired or each.erased)):
                own_entities, own_relations = plan_subject(context, view, stream, read_sections(view, stream))
                entities += own_entities
                relations += own_relations
        if is_last_attempt or not entities:
            break
        write_commands(context, entities)
    write_commands(context, relations)
    if is_last_attempt:
        with context.read_view() as view:
            subjects = view.last_known_items(np.unique(view.expand(roots, "out", ["ABOUT"]).ends))
            new_subjects = [each for each in subjects if each.kind == "Entity" and each.born > position]
        yield from link_earlier_sections(context, new_subjects, position)


def _find_last_event(view: ReadView, stream: int) -> int:
    return int(view.scope.visible_in_stream(stream, "Event").max(initial=0))


def _find_changed_items(view: ReadView, streams: Iterable[int]) -> Numbers:
    """Return the roots of some streams, and of their items that have changed since they were linked."""
    columns, changed = view.scope.columns, [np.empty(0, np.int64)]
    for stream in streams:
        versions = np.append(columns.by_stream.find([stream], view.scope.count), stream)
        since = columns.state.get(LINKED_STATE, {}).get(stream)
        born, died, numbers = (columns.column(name)[versions] for name in ("born", "died", "version"))
        is_changed = ((died <= view.position) & (died > (since or 0))) | ((numbers > 1) & (born > (since or 0)))
        if since is not None or is_changed.any():
            changed.append(columns.column("root")[versions[is_changed | (since == 0) | (versions == stream)]])
    return np.unique(np.concatenate(changed))
