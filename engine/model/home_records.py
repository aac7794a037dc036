"""The records of a partitioned tenant's home, in the form in which its partitions get them."""

import base64
import hashlib
from collections.abc import Mapping
from typing import Annotated, Any, Self

from pydantic import GetPydanticSchema, SkipValidation
from pydantic_core.core_schema import is_instance_schema

from engine.model.commands import Command, Undo
from engine.model.events import RecordUndone, VectorRecorded
from engine.model.principal import Principal
from engine.model.record_format import Record, RecordDamage, StoredRecord, decode_record

COPIER = Principal("memql:partitions", admin=True, is_end_user=True)
"""The principal for what follows from a copy. As an end user, it changes private items only."""


class CopyRecord(Command):
    """Copy the next record of the home into a partition. `after` is the position of the record before it.

    Dense ids and rows differ between journals. `versions` and `rows` have the ID and the version for each of the home's
    numbers in the record, except those of items that aren't copied.
    """

    record: Annotated[Record, GetPydanticSchema(lambda *_: is_instance_schema(Record))]
    after: int
    versions: SkipValidation[Mapping[int, tuple[str, int]]]
    rows: SkipValidation[Mapping[int, tuple[str, int]]]

    @property
    def needs_committed_data(self) -> bool:
        """Whether it is decided with what only committed records show, such as the positions of content."""
        events = self.record.events
        return self.record.erases_content or any(isinstance(event, VectorRecorded | RecordUndone) for event in events)

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        """Return the command for what `encode_copy` has returned. Raise `ValueError` if its record is damaged."""
        header, frames, hash_ = (base64.b64decode(data[name]) for name in ("header", "frames", "hash"))
        record = decode_record(StoredRecord(data["position"], data["at"], header, frames, hash_))
        if isinstance(record, RecordDamage):
            raise ValueError(f"the record at position {record.position} of the home is damaged: {record.problem}")
        versions, rows = ({number: (id_, it) for number, id_, it in data[name]} for name in ("versions", "rows"))
        return cls(record=record, after=data["after"], versions=versions, rows=rows)


class CheckHomeUndo(Undo):
    """Find whether the private items of a partition let its home undo these records. It is only previewed."""

    home_positions: tuple[int, ...]


def encode_copy(
    stored: StoredRecord, after: int, versions: Mapping[int, tuple[str, int]], rows: Mapping[int, tuple[str, int]]
) -> dict[str, Any]:
    """Return the fields of a `CopyRecord` as JSON data."""
    parts = {name: base64.b64encode(getattr(stored, name)).decode() for name in ("header", "frames", "hash")}
    return parts | {
        "position": stored.position, "at": stored.recorded_at, "after": after,
        "versions": [(number, *each) for number, each in versions.items()],
        "rows": [(number, *each) for number, each in rows.items()],
    }  # fmt: skip


def create_copy_key(home_position: int) -> bytes:
    """Return the key under which a partition's index has the position of a copy, among the idempotency keys."""
    return hashlib.sha256(f"{COPIER.id}\0{home_position}".encode()).digest()[:16]
