"""Find what accepted proposals have changed, when they are erased with their sources.

A goal or task loses the values that came from there, such as an assignee or a date. Its status stays, since agents
would do finished work again. So do other changes, such as a merge of entities, on which later writes have built.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.write.erasure.plan import ReducedItem, removes_any
from engine.database.write.erasure.stored_items import ACCEPTANCE_COMMAND, STATEMENT_COMMAND, StoredItems
from engine.model.commands import ReviseItem
from engine.model.events import REASON_PLACE, ItemRecorded, ValuePlace
from engine.model.state import ItemState
from memql.catalog.kinds import WORK_KINDS
from memql.types.values import Value, iso, micros, parse_instant

_NEEDED = ("title",)
"""No version of a goal or task can be read without these properties."""


class AcceptedChange(NamedTuple):
    """A version that the acceptance of a proposal has written."""

    version: ItemRecorded
    proposal: ItemState


def find_accepted_changes(data: StoredItems, sources: Numbers, is_erased: Mask) -> Iterator[AcceptedChange]:
    """Yield the versions of remaining items that the erased proposals of these sources have written. This needs no
    content, so the result is the same after the erasure."""
    derived, targets = data.current_relations(sources, "DERIVED_FROM")
    derived = np.unique(derived[np.isin(targets, sources) & is_erased[derived]])
    for root in derived[data.are_of_kind(derived, "Proposal")].tolist():
        first, *later = data.index.read_versions(root)
        for proposal in later:
            record = data.record(proposal.born)
            # A verdict is accepted by the statement that proposes it.
            if record.command == (STATEMENT_COMMAND if proposal.born == first.born else ACCEPTANCE_COMMAND):
                for event in record.events:
                    if isinstance(event, ItemRecorded) and event.kind != "Proposal" and not is_erased[event.root]:
                        yield AcceptedChange(event, proposal)


def reduce_work(data: StoredItems, changes: Iterable[AcceptedChange]) -> Iterator[ReducedItem]:
    """Yield the goals and tasks without the values that these changes gave them."""
    changes_by_root: defaultdict[int, list[AcceptedChange]] = defaultdict(list)
    for change in changes:
        if change.version.kind in WORK_KINDS and change.proposal.properties.get("command") == ReviseItem.__name__:
            changes_by_root[change.version.root].append(change)
    for root, own_changes in changes_by_root.items():
        versions = [version for version in data.index.read_versions(root) if not version.erased]
        lost = {place: value for change in own_changes for place, value in _find_lost_values(versions, change)}
        if not lost:
            continue
        newest = versions[-1]
        properties = {name: _find_remaining_value(data, versions, name, lost) for name in newest.properties}

        places: dict[int, tuple[ValuePlace, ...]] = {}
        for dense, name in lost:
            places[dense] = (*places.get(dense, ()), (name, 0, 0))
        for dense in places.keys() & {change.version.dense for change in own_changes}:
            places[dense] += (REASON_PLACE,)
        emptied = sorted(dense for dense, own in places.items() if removes_any(own, _NEEDED))

        yield ReducedItem(
            newest,
            tuple(emptied),
            tuple(sorted({iso(micros(it)) if isinstance(it, datetime) else str(it) for it in lost.values()})),
            {name: value for name, value in properties.items() if value is not None},
            newest.labels,
            own_changes[0].proposal.root,
            {dense: own for dense, own in places.items() if dense not in emptied},
        )


def _find_remaining_value(
    data: StoredItems, versions: Sequence[ItemState], name: str, lost: Container[tuple[int, str]]
) -> Value:
    """Return the last value of a property that isn't erased. A version that was reduced before may have had one."""
    for version in reversed(versions):
        was_erased = name not in version.properties and data.columns.is_reduced(version.dense)
        if (version.dense, name) not in lost and not was_erased:
            return version.properties.get(name)
    return None


def _find_lost_values(versions: Sequence[ItemState], change: AcceptedChange) -> Iterator[tuple[tuple[int, str], Value]]:
    """Yield the values that come from a change, each after the dense id of its version and its name. The version of the
    change itself may have been erased with another one, so they are compared with the proposal."""
    fields = change.proposal.properties.get("input")
    values = fields.get("set") if isinstance(fields, dict) else None
    earlier = [version for version in versions if version.dense < change.version.dense]
    for name, value in values.items() if isinstance(values, dict) and earlier else ():
        if name != "status" and not _has_value(earlier[-1], name, value):
            later = (version for version in versions[len(earlier) :] if _has_value(version, name, value))
            yield from (((version.dense, name), version.properties[name]) for version in later)


def _has_value(version: ItemState, name: str, proposed: Value) -> bool:
    stored = version.properties.get(name)
    if isinstance(stored, datetime) and isinstance(proposed, str):
        return micros(stored) == parse_instant(proposed)
    return stored is not None and stored == proposed


def outlasts_erasure(data: StoredItems, change: AcceptedChange, reduced: Mapping[int, ReducedItem | None]) -> bool:
    """Return whether something of a change remains, given the items that the erasure reduces."""
    version = change.version
    if version.kind == "Fact" and version.by:  # It continues once its successor is gone.
        return False
    reduction = reduced.get(version.root)
    was_taken_back = version.erased or data.columns.is_reduced(version.dense)
    if version.kind not in WORK_KINDS or not (
        was_taken_back or (reduction and reduction.changes_version(version.dense))
    ):
        return True
    versions = [each for each in data.index.read_versions(version.root) if not each.erased]
    statuses = [each.properties.get("status") for each in versions if each.dense < version.dense]
    return statuses[-1:] != [versions[-1].properties.get("status")]
