"""Select the records that an undo takes back: one, several of the same principal, those of a plea to forget, or a run
of consolidation."""

from collections.abc import Sequence

import numpy as np
import orjson

from engine.database.write.erasure.stored_items import StoredItems
from engine.limits import Limits
from engine.model.commands import CONSOLIDATION_ID, FoldState, Principal, RecordVectors, Undo
from engine.model.events import ItemRecorded
from engine.model.pleas import PLEAS_ID
from engine.model.record_format import Record
from engine.runtime.refusals import RefusedError
from memql.catalog.catalog import RUN_KIND
from memql.errors import Problem, Reason, Refusal, invalid, not_found

_WITHOUT_CHANGES = (FoldState, RecordVectors)
"""Commands whose records change no item or relation, and can be large."""


def select_records(data: StoredItems, command: Undo, principal: Principal, limits: Limits) -> Sequence[Record]:
    """Return the records to undo, in their order. Raise `RefusedError` if there are none, or too many."""
    if (command.position is None) == (command.run is None) or (command.run and command.through is not None):
        hint = "give a `position`, perhaps with `through`, or a `run`"
        raise RefusedError(invalid("BAD_SELECTION", "this doesn't say which records to undo", "position", hint))
    if command.run is not None:
        first, last = _find_run(data, command.run, principal)
        return _read_records_of(data, CONSOLIDATION_ID, first, last, limits)
    position = command.position or 0
    record = data.record(position) if 0 < position <= data.columns.position else None
    if record is None or record.position != position:
        raise RefusedError(unknown_record(position))
    if command.through is None:
        return _read_records_of_plea(data, record) if record.actor == PLEAS_ID else [record]
    if command.through < position:
        message = f"`through` is {command.through}, and `position` is {position}"
        raise RefusedError(invalid("BAD_SELECTION", message, "through", "give the first position in `position`"))
    return _read_records_of(data, record.actor, position, command.through, limits)


def unknown_record(position: int) -> Refusal:
    return not_found("record", str(position), "position")


def _read_records_of_plea(data: StoredItems, record: Record) -> list[Record]:
    """Return all records that have hidden something for the same plea. Each has a version of its proposal."""
    roots = (each.root for each in record.events if isinstance(each, ItemRecorded) and each.kind == "Proposal")
    records = (data.record(version.born) for root in roots for version in data.index.read_versions(root))
    return [each for each in records if each.actor == PLEAS_ID] or [record]


def _find_run(data: StoredItems, id_: str, principal: Principal) -> tuple[int, int]:
    """Return the first and the last position that a run of consolidation covers."""
    run = data.index.item(id_)
    if run is None or run.kind != RUN_KIND or not principal.can_see(run.owner, run.domain):
        raise RefusedError(not_found("run", id_[:80], "run"))
    columns = data.columns
    is_run = columns.column("kind") == columns.codes[RUN_KIND]
    starts = columns.column("born")[is_run & (columns.column("version") == 1)]
    next_start = int(np.min(starts[starts > data.position_of(run.root)], initial=columns.position + 1))
    return data.position_of(run.root) + 1, next_start - 1


def _read_records_of(data: StoredItems, actor: str, first: int, last: int, limits: Limits) -> list[Record]:
    """Return the records that `actor` wrote from the position `first` to `last`, without those that change no items."""
    conditions = " AND instr(header, ?) = 0" * len(_WITHOUT_CHANGES)
    query = f"SELECT position FROM records WHERE position BETWEEN ? AND ? AND instr(header, ?) > 0{conditions}"
    excluded_commands = [f'"command":"{command.__name__}"'.encode() for command in _WITHOUT_CHANGES]
    parameters = (first, last, b'"actor":' + orjson.dumps(actor), *excluded_commands)
    positions = sorted(position for (position,) in data.index.db.execute(query, parameters))
    if len(positions) > limits.undone_records:
        message = f"{len(positions):,} records are more than `undone_records` allows ({limits.undone_records:,})"
        hint = f"undo the last ones first, from position {positions[-limits.undone_records]} through {positions[-1]}"
        raise RefusedError(Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "through", hint),)))
    return [data.record(position) for position in positions]
