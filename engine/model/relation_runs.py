"""Runs of new relations, as a bulk write creates them. A record's header and the index store these by column.

The relations of a run are first versions with consecutive rows, and are valid from the same time on. Their ids share a
stem, and count up in the last two digits.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from engine.model.events import Event, RelationRecorded
from engine.runtime.clock import ID_DIGIT_PAIRS
from memql.types.values import FOREVER

RUN_TAG = "relations"
MIN_RUN_ROWS = 32


@dataclass(frozen=True, slots=True)
class RelationRun:
    """`start` is the index of its first relation among the events of the record."""

    start: int
    events: Sequence[RelationRecorded]
    kinds: list[str]
    sources: list[int]
    targets: list[int]
    weights: list[float]
    has_content: bool
    """Whether a relation has properties or a reason. If none has, there is nothing to erase, and none has a frame."""

    @property
    def end(self) -> int:
        return self.start + len(self.events)


def find_runs(events: Sequence[Event]) -> Iterator[RelationRun]:
    """Yield the runs among the events of a record. Which they are doesn't depend on content that may be erased."""
    start = 0
    while start <= len(events) - MIN_RUN_ROWS:
        first = events[start]
        is_first = type(first) is RelationRecorded and first.id.endswith(ID_DIGIT_PAIRS[0])
        members = _take_members(events[start : start + len(ID_DIGIT_PAIRS)]) if is_first else []
        if len(members) >= MIN_RUN_ROWS:
            yield RelationRun(
                start,
                members,
                [event.kind for event in members],
                [event.source for event in members],
                [event.target for event in members],
                [event.weight for event in members],
                any(event.properties or event.reason for event in members),
            )
        start += len(members) or 1


def _take_members(events: Sequence[Any]) -> Sequence[RelationRecorded]:
    """Return the first of these events, as far as they are one run."""
    first = events[0]
    stem = first.id[:-2]
    valid_from = first.valid_from
    row = first.row
    for event, digits in zip(events, ID_DIGIT_PAIRS, strict=False):
        is_member = (
            type(event) is RelationRecorded
            and event.id == stem + digits
            and event.row == event.root == row
            and event.version == 1
            and event.valid_from == valid_from
            and event.valid_to == FOREVER
            and not (event.previous or event.read_version)
        )
        if not is_member:
            break
        row += 1
    return events[: row - first.row]


def collapse_column[T](values: list[T]) -> list[T]:
    """Return only the first value if all are the same. Zeros are kept, since they are equal whatever their sign."""
    return values[:1] if values[0] and values.count(values[0]) == len(values) else values


def expand_column[T](values: list[T], count: int) -> list[T]:
    return values * count if len(values) == 1 else values


def encode_run(run: RelationRun) -> dict[str, Any]:
    """Return what a header has in place of the structures of these events."""
    first = run.events[0]
    return {
        "t": RUN_TAG,
        "stem": first.id[:-2],
        "row": first.row,
        "valid_from": first.valid_from,
        "has_frames": run.has_content,
        "kinds": collapse_column(run.kinds),
        "sources": run.sources,
        "targets": run.targets,
        "weights": collapse_column(run.weights),
    }


def decode_run(structure: Mapping[str, Any]) -> list[RelationRecorded]:
    """Return the events of a run in a header, without their content."""
    stem = structure["stem"]
    valid_from = structure["valid_from"]
    rows = list_rows(structure)
    columns = zip(
        rows,
        ID_DIGIT_PAIRS[: len(rows)],
        expand_column(structure["kinds"], len(rows)),
        structure["sources"],
        structure["targets"],
        expand_column(structure["weights"], len(rows)),
        strict=True,
    )
    return [
        RelationRecorded(stem + digits, row, row, 1, 0, kind, source, target, weight, valid_from)
        for row, digits, kind, source, target, weight in columns
    ]


def list_rows(structure: Mapping[str, Any]) -> range:
    """Return the rows of a run in a header, which are also the roots of its relations."""
    return range(structure["row"], structure["row"] + len(structure["sources"]))
