"""Compare the relations that consolidation has written at a document with those that it should have."""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence

import numpy as np

from engine.database.journal.provenance import read_creations, read_endings
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import WORKER, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import check_result
from engine.model.commands import Command, Curate, Relate, RetireRelation, ReviseRelation, Values
from engine.model.principal import CONSOLIDATION_ID
from engine.model.record_format import Receipt
from engine.model.relation_runs import MIN_RUN_ROWS
from engine.model.state import ItemState, RelationState
from engine.runtime.clock import generate_ascending_ids

_COMMANDS_PER_COMMIT = 256
"""More would keep other writers waiting."""
_STATEMENT = "// what the sections of documents mention"


def plan_relations(
    view: ReadView, source: ItemState, kind: str, targets: Mapping[str, Values], *, is_complete: bool = False
) -> Iterator[Command]:
    """Yield the commands that give an item relations to `targets`, which has their properties by ID. If these are
    complete, its other relations of that kind end. What a person has written or removed stays so."""
    relations, roots = _read_relations(view, source, kind), view.roots_of(targets)
    wanted = {root: id_ for id_, root in roots.items()}
    settled = find_settled(view, relations, wanted)
    for root, id_ in wanted.items():
        if root not in settled:
            yield Relate(source=source.id, kind=kind, target=id_, properties=targets[id_])
    current = (each for each in relations if is_complete and not each.retired)
    if kind == "MENTIONS":  # Those of the user's own nodes are written by their own worker.
        current = (it for it in current if view.scope.columns.are_of_kinds(np.array([it.target]), ["Entity"])[0])
    differing = [it for it in current if it.target not in wanted or it.properties != targets[wanted[it.target]]]
    for relation in select_derived(view, differing):
        if relation.target in wanted:
            yield ReviseRelation(id=relation.id, set=targets[wanted[relation.target]])
        else:
            yield RetireRelation(id=relation.id)


def find_settled(view: ReadView, relations: Sequence[RelationState], wanted: Container[int]) -> set[int]:
    """Return the targets that get no new relation: they have one, or a person has removed it."""
    ended = [relation for relation in relations if relation.retired and relation.target in wanted]
    endings = read_endings(view.index.db, ended) if ended else {}
    removed = {relation.target for relation in ended if endings[relation.row].actor != CONSOLIDATION_ID}
    return removed | {relation.target for relation in relations if not relation.retired}


def select_derived(view: ReadView, relations: Sequence[RelationState]) -> list[RelationState]:
    """Return those versions of relations that consolidation has written."""
    creations = read_creations(view.index.db, relations) if relations else {}
    return [each for each in relations if creations[each.row].actor == CONSOLIDATION_ID]


def write_commands(context: StepContext, commands: Iterable[Command]) -> None:
    """Write commands. One that is refused for good has an end that was forgotten meanwhile."""
    requests = [(command, None) for command in commands]
    for start in range(0, len(requests), _COMMANDS_PER_COMMIT):
        for result in context.tenant.write_batch(requests[start : start + _COMMANDS_PER_COMMIT], WORKER):
            check_result(context, result)


def write_mentions(context: StepContext, commands: Sequence[Command], read_at: int) -> None:
    """Write the commands on the relations of sections with one owner and domain. Many new relations share a record,
    in which they form a run: one with a record of its own takes ten times the space."""
    write_commands(context, (command for command in commands if not isinstance(command, Relate)))

    clock = context.tenant.clock
    additions = [command for command in commands if isinstance(command, Relate)]
    for start in range(0, len(additions), _COMMANDS_PER_COMMIT):
        steps = tuple(additions[start : start + _COMMANDS_PER_COMMIT])
        if len(steps) >= MIN_RUN_ROWS:
            ids = tuple(generate_ascending_ids("rel", len(steps), clock.now(), clock.entropy))
            statement = Curate(statement=_STATEMENT, read_at=read_at, read=(), steps=steps, new_ids=ids)
            (result,) = context.tenant.write_batch([(statement, None)], WORKER)
            if isinstance(result, Receipt):
                check_result(context, result)
                continue
        # If an end was forgotten meanwhile, only its relations are left out.
        write_commands(context, steps)


def _read_relations(view: ReadView, source: ItemState, kind: str) -> list[RelationState]:
    """Return the last version of each relation of a kind from an item, even if it is retired or its target is."""
    column, rows = view.adjacency.column, view.adjacency.rows_at(np.array([source.root]))
    rows = rows[view.adjacency.are_of_kinds(rows, [kind]) & (column("source")[rows] == source.root)]
    if not len(rows):
        return []
    return list({each.root: each for each in view.relations(rows[column("born")[rows] <= view.position])}.values())
