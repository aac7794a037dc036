"""The format of the journal's records.

A record consists of a header and one frame for each event. The header holds the structure of the events: ids, dense
ids, kinds, times, and a salted digest of each frame. A frame holds the content that users wrote. The content of a
single event can therefore be erased permanently, together with its salt, while the hash chain of the headers still
proves that nothing else was changed. A run of relations has one structure, and frames only if it has content.

A frame that has lost single values is **reduced**. It no longer matches its digest, and has a checksum in place of its
salt, without which nobody can test a guess of the values against that digest.
"""

import hashlib
import struct
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from typing import Any

import orjson
from pydantic import TypeAdapter

from engine.model.events import (
    EVENTS,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    RecordCopied,
    RelationRecorded,
    RelationsErased,
    StateFolded,
    TenantConfigured,
    TypesDeclared,
    Vector,
    VectorRecorded,
    VersionsErased,
)
from engine.model.relation_runs import MIN_RUN_ROWS, RUN_TAG, RelationRun, decode_run, encode_run, find_runs, list_rows
from engine.model.retained_items import Retention
from engine.model.state import ItemState, create_item_state
from memql.catalog.tenant_settings import DEFAULT_LABELS
from memql.catalog.type_constraints import TypeConstraints
from memql.errors import Problem
from memql.types.values import FOREVER, Value, properties_from_json, properties_to_json

RECORD_VERSION = 11
"""Version 2 added the events `VersionsErased` and `RelationsErased`; version 3 added `RecordUndone`, and vectors of
passages; version 4 added `VectorRecorded`; version 5 added `IndexDeclared`, `IndexDropped`, `TenantConfigured` and
plain nodes; version 6 added the labels of `TenantConfigured`; version 7 added `TypesDeclared`; version 8 added
`TenantPartitioned`, `RecordCopied` and `DependentsFollowed`; version 9 added runs of relations, access rules,
`MembersChanged` and the items of teams; version 10 added the time and the seed of `StatementExecuted`, the rules
that tie a record to its caller, and the calls of tools, with the settings and the mark by which they are read;
version 11 added the `values` of `VersionsErased`."""
COMMON_RECORD_VERSION = 10
"""That of all records which need no later one, so that a cluster can write them while it is being upgraded."""
MARK = "reads_calls"
"""The key in the header of a journal's first record. Without it, the journal began with `readCalls: false`, and has
to be migrated."""
RUN_STRUCTURE = f'"t":"{RUN_TAG}"'.encode()
"""What the header of a record with a run of relations contains."""
_RUN_SAVING = 20
"""A relation takes about so many times the bytes in a header that it takes in a run."""
GENESIS = bytes(32)
"""The previous hash of the first record."""

SALT_BYTES = 16
ERASED_LENGTH = 0xFFFFFFFF
"""The length field of a frame whose content was erased."""


_ERASURES = frozenset({ItemErased, VersionsErased, RelationsErased})
"""The types of events that remove content."""


@dataclass(frozen=True, slots=True)
class Record:
    """The result of one command. `ids` are returned to the caller, in the order of the command. `key` and `request` are
    digests of the idempotency key and of the request (empty: none)."""

    position: int
    recorded_at: int
    actor: str
    command: str
    events: tuple[Event, ...]
    ids: tuple[str, ...] = ()
    key: bytes = b""
    request: bytes = b""
    item_events: tuple[ItemRecorded, ...] = field(init=False, compare=False, repr=False)
    relation_events: tuple[RelationRecorded, ...] = field(init=False, compare=False, repr=False)
    other_events: tuple[Event, ...] = field(init=False, compare=False, repr=False)
    """The events in three groups, each in its order: a dozen readers look for one of them in every record."""
    relation_runs: tuple[RelationRun, ...] = field(init=False, compare=False, repr=False)

    def __post_init__(self) -> None:
        items: list[Event] = []
        relations: list[Event] = []
        others: list[Event] = []
        for event in self.events:
            group = relations if type(event) is RelationRecorded else items if type(event) is ItemRecorded else others
            group.append(event)
        object.__setattr__(self, "item_events", tuple(items))
        object.__setattr__(self, "relation_events", tuple(relations))
        object.__setattr__(self, "other_events", tuple(others))
        runs = find_runs(self.events) if len(relations) >= MIN_RUN_ROWS else ()
        object.__setattr__(self, "relation_runs", tuple(runs))

    def list_runs_and_events(self) -> list[RelationRun | Event]:
        """Return the events, with each run in place of its relations."""
        parts: list[RelationRun | Event] = list(self.events)
        for run in reversed(self.relation_runs):
            parts[run.start : run.end] = [run]
        return parts

    @property
    def erases_content(self) -> bool:
        """Whether the record removed content of earlier records."""
        return not _ERASURES.isdisjoint(map(type, self.other_events))

    @property
    def reduces_versions(self) -> bool:
        """Whether the record removed single values of earlier records."""
        return any(isinstance(event, VersionsErased) and event.values for event in self.other_events)

    @property
    def is_copy(self) -> bool:
        """Whether it is a partition's copy of a record of the home."""
        return bool(self.events) and isinstance(self.events[-1], RecordCopied)

    @property
    def erased_positions(self) -> frozenset[int]:
        """The positions of the earlier records from which this one removed content."""
        erasures = (event for event in self.events if isinstance(event, ItemErased | VersionsErased | RelationsErased))
        return frozenset(position for event in erasures for position in event.positions)


@dataclass(frozen=True, slots=True)
class StoredRecord:
    """A record as stored in the journal. `hash` covers the header and the hash of the previous record."""

    position: int
    recorded_at: int
    header: bytes
    frames: bytes
    hash: bytes


@dataclass(frozen=True, slots=True)
class RecordDamage:
    """A stored record that differs from what was written, and how. With `is_newer`, it is intact, but has a version
    that this release can't read."""

    position: int
    problem: str
    is_newer: bool = False


_USER_FIELDS = ("labels", "properties", "reason", "description", "statement", "now", "seed")
"""Event fields that hold user content. They are stored in the frame, together with the vector."""
_CONTENT_FIELDS = {each: tuple(name for name in _USER_FIELDS if name in each.__slots__) for each in EVENTS.values()}
"""Those of each type of event."""
_FRAME_FIELDS = frozenset({*_USER_FIELDS, "vector", "erased"})
"""Event fields that are not part of the header."""
_TUPLE_FIELDS: tuple[str, ...] = ("added", "keys", "labels", "positions", "removed", "roots", "spoiled", "versions")
_TUPLE_FIELDS += ("unread_tools", *DEFAULT_LABELS)
_ADDED_SETTINGS = {**DEFAULT_LABELS, "labels_since": 0, "read_calls": None, "unread_tools": ()}
"""The fields that versions 6 and 10 added, with the values that are left out."""


def _encode_structure(event: Event | RelationRun) -> dict[str, Any]:
    """Return the fields of an event that the header holds."""
    if isinstance(event, RelationRecorded):
        fields = {
            "t": "relation",
            "id": event.id,
            "root": event.root,
            "row": event.row,
            "version": event.version,
            "previous": event.previous,
            "kind": event.kind,
            "source": event.source,
            "target": event.target,
            "weight": event.weight,
            "valid_from": event.valid_from,
        }
        if event.valid_to != FOREVER:
            fields["valid_to"] = event.valid_to
        fields["read_version"] = event.read_version
        return fields
    if isinstance(event, RelationRun):
        return encode_run(event)
    if isinstance(event, TypesDeclared):
        return {"t": event.tag, "text": event.text, "constraints": encode_constraints(event.constraints)}
    if not isinstance(event, ItemRecorded):
        fields = {"t": event.tag} | {
            name: getattr(event, name) for name in event.__slots__ if name not in _FRAME_FIELDS
        }
        if isinstance(event, TenantConfigured):
            return {name: value for name, value in fields.items() if value != _ADDED_SETTINGS.get(name)}
        if isinstance(event, VersionsErased) and not event.values:
            del fields["values"]
        return fields
    # Nearly every event is the first version of an item: values that all first versions share are left out.
    fields = {
        "t": "item",
        "id": event.id,
        "dense": event.dense,
        "kind": event.kind,
        "owner": event.owner,
        "domain": event.domain,
        "valid_from": event.valid_from,
    }
    if event.valid_to != FOREVER:
        fields["valid_to"] = event.valid_to
    if event.stream:
        fields["stream"] = event.stream
    if event.version > 1:
        fields |= {"root": event.root, "version": event.version, "previous": event.previous}
    if event.by:
        fields["by"] = event.by
    return fields


@cache
def _constraints_adapter() -> TypeAdapter[TypeConstraints]:
    return TypeAdapter(TypeConstraints)


def encode_constraints(constraints: TypeConstraints) -> Any:
    """Return the constraints of types as JSON data, without the fields that have their defaults."""
    return _constraints_adapter().dump_python(constraints, mode="json", exclude_defaults=True)


def decode_constraints(data: Any) -> TypeConstraints:
    """Return the constraints that `encode_constraints` has made the data of. Raise `ValueError` if it is invalid."""
    return _constraints_adapter().validate_python(data)


def encode_content(event: Event) -> bytes:
    """Return the bytes of a frame: the length of the JSON, the JSON, then the numbers of the vector."""
    if type(event) is RelationRecorded and not event.reason:
        return _prefix_length({"properties": properties_to_json(event.properties)}) if event.properties else b""
    if type(event) is ItemRecorded and event.labels and event.properties and not (event.reason or event.vector):
        # Most nodes of a load, in half the time.
        return _prefix_length({"labels": event.labels, "properties": properties_to_json(event.properties)})

    content: dict[str, Any] = {name: value for name in _CONTENT_FIELDS[type(event)] if (value := getattr(event, name))}
    if not isinstance(properties := content.get("properties", ()), tuple):  # Those of a declaration are a tuple.
        content["properties"] = properties_to_json(properties)
    vector: Vector | None = getattr(event, "vector", None)
    if vector:
        content["model"] = vector.model
        if vector.passages:
            content["passages"] = vector.passages
    if not content:
        return b""
    return _prefix_length(content) + (vector.data if vector else b"")


def _prefix_length(content: dict[str, Any]) -> bytes:
    text = orjson.dumps(content)
    return len(text).to_bytes(4, "little") + text


def encode_vectorless_content(content: dict[str, Any]) -> bytes:
    """Return the bytes of a frame that has this JSON, and no vector."""
    return _prefix_length({name: value for name, value in content.items() if name not in ("model", "passages")})


def may_have_vectors(frames: bytes) -> bool:
    return b'"model":' in frames


def content_json(frame: bytes) -> bytes:
    """Return the JSON of a frame's content, without the vector after it; empty bytes if there is none."""
    return frame[4 : 4 + int.from_bytes(frame[:4], "little")]


def _decode_events(structures: Sequence[dict[str, Any]], contents: Sequence[bytes | None]) -> list[Event]:
    events: list[Event] = []
    frame = 0
    for structure in structures:
        if structure["t"] != RUN_TAG:
            events.append(_decode_event(structure, contents[frame]))
            frame += 1
            continue

        relations = decode_run(structure)
        for relation in relations if structure["has_frames"] else ():
            if content := contents[frame]:
                fields = orjson.loads(content_json(content))
                relation.properties = properties_from_json(fields.get("properties", {}))
                relation.reason = fields.get("reason", "")
            frame += 1
        events += relations

    if frame != len(contents):
        raise ValueError("frames without events")
    return events


def _decode_event(structure: dict[str, Any], content: bytes | None) -> Event:
    """Build an event from its structure and content. Without content (None: erased) those fields stay empty."""
    if structure["t"] == "item":
        return _decode_item(structure, content)
    event_type = EVENTS[structure.pop("t")]
    if event_type is VectorRecorded:
        return VectorRecorded(**structure, vector=_decode_vector(content))
    if event_type is TypesDeclared:
        return TypesDeclared(structure["text"], decode_constraints(structure["constraints"]))
    if content:
        structure |= orjson.loads(content_json(content))
    for name in _TUPLE_FIELDS:
        if name in structure:
            structure[name] = tuple(structure[name])
    if event_type is StateFolded:
        for name in ("set", "add"):
            structure[name] = {key: tuple(map(tuple, pairs)) for key, pairs in structure[name].items()}
    elif event_type is VersionsErased:
        structure["values"] = tuple(map(tuple, structure.get("values", ())))
    elif event_type is RelationRecorded:
        structure["properties"] = properties_from_json(structure.get("properties", {}))
    elif "properties" in structure:
        structure["properties"] = tuple(map(tuple, structure["properties"]))
    return event_type(**structure)


def _decode_item(structure: dict[str, Any], content: bytes | None) -> ItemRecorded:
    fields = orjson.loads(content_json(content)) if content else {}
    vector = _decode_vector(content) if "model" in fields else None
    dense, get = structure["dense"], structure.get
    return ItemRecorded(
        structure["id"], get("root", dense), dense, get("version", 1), get("previous", 0), structure["kind"],
        structure["owner"], structure["domain"], structure["valid_from"], get("valid_to", FOREVER), get("stream", 0),
        tuple(fields.get("labels", ())), _decode_item_properties(structure["kind"], fields.get("properties", {})),
        vector, fields.get("reason", ""), content is None, get("by", 0),
    )  # fmt: skip


def _decode_vector(content: bytes | None) -> Vector | None:
    """Return the vector in a frame; None if it was erased."""
    if not content:
        return None
    text = content_json(content)
    fields = orjson.loads(text)
    return Vector(fields["model"], content[4 + len(text) :], tuple(map(tuple, fields.get("passages", ()))))


def _decode_item_properties(kind: str, properties: dict[str, Any]) -> dict[str, Value]:
    """Return the properties of an item. Streams had no external key at first: their name identified them."""
    if kind == "Stream" and "name" in properties and "external_key" not in properties:
        properties = {"external_key": properties["name"], **properties}
    return properties_from_json(properties)


def digest(salt: bytes, content: bytes) -> bytes:
    return hashlib.sha256(salt + content).digest()


def checksum_reduced_frame(original_digest: bytes, content: bytes) -> bytes:
    """Return what a reduced frame has in place of its salt."""
    return digest(original_digest, content)[:SALT_BYTES]


def is_frame_intact(expected_digest: bytes, salt: bytes, content: bytes) -> bool:
    """Return whether a frame is as it was written, or as an erasure has reduced it."""
    return digest(salt, content) == expected_digest or salt == checksum_reduced_frame(expected_digest, content)


def has_reduced_frames(stored_record: StoredRecord) -> bool:
    """Return whether a frame of an intact record has lost single values."""
    digests = list_frame_digests(orjson.loads(stored_record.header))
    frames = zip(digests, split_frames(stored_record.frames), strict=True)
    return any(content is not None and digest(salt, content) != expected for expected, (salt, content) in frames)


def list_frame_digests(header: dict[str, Any]) -> list[bytes]:
    """Return the digest of each frame, in the order of the header."""
    digests = bytes.fromhex(header["digests"])
    return [digests[start : start + 32] for start in range(0, len(digests), 32)]


def chain_hash(previous: bytes, header: bytes) -> bytes:
    """Return the hash of a record from the hash of the record before it and its own header."""
    return hashlib.sha256(previous + header).digest()


def _encode_frames(events: Sequence[Event], entropy: Callable[[int], bytes]) -> tuple[bytes, bytes]:
    """Return the frames of these events, and their digests."""
    salts = entropy(SALT_BYTES * len(events))
    frames: list[bytes] = []
    digests: list[bytes] = []
    for start, event in zip(range(0, len(salts), SALT_BYTES), events, strict=True):
        content = encode_content(event)
        salted = salts[start : start + SALT_BYTES] + content
        digests.append(hashlib.sha256(salted).digest())
        # A journal that is imported from an export has versions whose content was erased before.
        if type(event) is ItemRecorded and event.erased:
            frames.append(struct.pack("<I", ERASED_LENGTH))
        else:
            frames += (len(content).to_bytes(4, "little"), salted)
    return b"".join(frames), b"".join(digests)


def encode_record(
    record: Record, previous: bytes, entropy: Callable[[int], bytes], *, is_marked: bool = True
) -> StoredRecord:
    """Encode `record` for the journal, after the record whose hash is `previous`. `entropy` returns random bytes, for
    salts. `is_marked` is false for a journal that is written anew from one without the `MARK`."""
    frames, digests = _encode_frames(_list_framed_events(record), entropy)
    fields = {
        "v": RECORD_VERSION if record.reduces_versions else COMMON_RECORD_VERSION,
        "position": record.position,
        "at": record.recorded_at,
        "actor": record.actor,
        "command": record.command,
        "ids": record.ids,
        "key": record.key.hex(),
        "request": record.request.hex(),
        "events": list(map(_encode_structure, record.list_runs_and_events())),
    }
    if record.relation_runs and record.ids == _list_version_ids(record.events):
        fields |= {"ids": (), "has_version_ids": True}
    if is_marked and record.position == 1:
        fields[MARK] = True

    header = orjson.dumps(fields | {"digests": digests.hex()})
    return StoredRecord(record.position, record.recorded_at, header, frames, chain_hash(previous, header))


def _list_framed_events(record: Record) -> list[Event]:
    events = list(record.events)
    for run in reversed(record.relation_runs):
        if not run.has_content:
            del events[run.start : run.end]
    return events


def _list_version_ids(events: Sequence[Event]) -> tuple[str, ...]:
    return tuple([event.id for event in events if type(event) is RelationRecorded or type(event) is ItemRecorded])


def list_structures(header: Mapping[str, Any]) -> Iterator[tuple[Mapping[str, Any], bool]]:
    """Yield the structure of each event, and whether that has a frame. A relation of a run has only its numbers."""
    for structure in header["events"]:
        if structure["t"] != RUN_TAG:
            yield structure, True
            continue
        for row in list_rows(structure):
            yield {"t": RelationRecorded.tag, "root": row, "row": row}, structure["has_frames"]


def read_item_frames(record: Record, stored_record: StoredRecord) -> list[bytes | None]:
    """Return the content of each of the record's `item_events`; None if it was erased."""
    if record.relation_runs:  # Only the header tells a run without frames from one whose frames were all erased.
        structures = list_structures(orjson.loads(stored_record.header))
        tags = [structure["t"] for structure, has_frame in structures if has_frame]
    else:
        tags = [event.tag for event in record.events]
    frames = zip(tags, split_frames(stored_record.frames), strict=True)
    return [content for tag, (_, content) in frames if tag == ItemRecorded.tag]


def weigh_record(stored_record: StoredRecord) -> int:
    """Return about the bytes that a record would have without runs. They tell what it costs to decode."""
    return weigh_header(stored_record.header) + len(stored_record.frames)


def weigh_header(header: bytes) -> int:
    return len(header) * (_RUN_SAVING if RUN_STRUCTURE in header else 1)


def read_record_version(stored_record: StoredRecord) -> int:
    """Return the version of an intact record, with which its header begins."""
    header = stored_record.header
    return int(header[len(b'{"v":') : header.index(b",")])


def split_frames(frames: bytes) -> Iterator[tuple[bytes, bytes | None]]:
    """Yield salt and content of each frame; erased content is None."""
    offset = 0
    while offset < len(frames):
        salt_start = offset + 4
        if (length := int.from_bytes(frames[offset:salt_start], "little")) == ERASED_LENGTH:
            yield b"", None
            offset = salt_start
            continue
        start = salt_start + SALT_BYTES
        offset = start + length
        if offset > len(frames):
            raise ValueError("truncated frame")
        yield frames[salt_start:start], frames[start:offset]


def mark_missing_content(stored_record: StoredRecord, drop_damaged: bool = False) -> StoredRecord | None:
    """Return the record with missing content marked as erased; None if no content is missing. With `drop_damaged`,
    content that does not match its digest counts as missing."""
    frames: list[bytes] = []
    is_incomplete = False
    try:
        digests = list_frame_digests(orjson.loads(stored_record.header))
        for expected_digest, (salt, content) in zip(digests, split_frames(stored_record.frames), strict=True):
            is_damaged = drop_damaged and content is not None and not is_frame_intact(expected_digest, salt, content)
            if content is None or is_damaged:
                is_incomplete = True
                frames.append(struct.pack("<I", ERASED_LENGTH))
            else:
                frames += (struct.pack("<I", len(content)), salt, content)
    except ValueError, struct.error:
        if not drop_damaged:
            return None
        frame_count = len(list_frame_digests(orjson.loads(stored_record.header)))
        return replace(stored_record, frames=struct.pack("<I", ERASED_LENGTH) * frame_count)
    return replace(stored_record, frames=b"".join(frames)) if is_incomplete else None


Upgrade = Callable[[dict[str, Any]], dict[str, Any]]

UPGRADES: Mapping[int, Upgrade] = dict.fromkeys(range(1, RECORD_VERSION), lambda header: header)
"""Functions that convert the header of a record of version n to version n + 1. They run when a record is read; the
journal itself is not rewritten, so that hashes stay valid."""


def decode_record(
    stored_record: StoredRecord, upgrades: Mapping[int, Upgrade] = UPGRADES, current_version: int = RECORD_VERSION
) -> Record | RecordDamage:
    """Decode a stored record, checking each frame against its digest. Callers that read the records in order check the
    hash chain."""
    try:
        header = orjson.loads(stored_record.header)
        if header["position"] != stored_record.position or header["at"] != stored_record.recorded_at:
            return RecordDamage(stored_record.position, "the header has another position or time")
        stored_version = header["v"]
        if stored_version > current_version:
            return RecordDamage(
                stored_record.position,
                f"written in record version {stored_version}; this MemQL reads up to {current_version}",
                is_newer=True,
            )
        for version in range(stored_version, current_version):
            header = upgrades[version](header)
        contents: list[bytes | None] = []
        frames = split_frames(stored_record.frames)
        for expected_digest, (salt, content) in zip(list_frame_digests(header), frames, strict=True):
            if content is not None and not is_frame_intact(expected_digest, salt, content):
                return RecordDamage(
                    stored_record.position, f"the content of event {len(contents) + 1} does not match its digest"
                )
            contents.append(content)
        events = _decode_events(header["events"], contents)
        return Record(
            stored_record.position,
            stored_record.recorded_at,
            header["actor"],
            header["command"],
            tuple(events),
            _list_version_ids(events) if header.get("has_version_ids") else tuple(header["ids"]),
            bytes.fromhex(header["key"]),
            bytes.fromhex(header["request"]),
        )
    except (ValueError, LookupError, TypeError, struct.error, AttributeError) as error:
        return RecordDamage(stored_record.position, f"it cannot be read ({type(error).__name__})")


@dataclass(frozen=True, slots=True)
class SkippedEvent:
    """An event that was not recorded, and why. `index` is its place in the command, counted from 0."""

    index: int
    external_key: str | None
    problems: tuple[Problem, ...]


@dataclass(frozen=True, slots=True)
class Receipt:
    """The result of a durable write. `repeated`: the same request was already written under this idempotency key.
    `unchanged_ids` are those of `ids` that the command left as they were. `record` is None if nothing was recorded.
    `retained` has the roots of the items that the plan of an erasure has left; a repeated request has none."""

    position: int
    recorded_at: int
    ids: tuple[str, ...]
    repeated: bool = field(default=False, compare=False)
    unchanged_ids: tuple[str, ...] = field(default=(), compare=False)
    skipped_events: tuple[SkippedEvent, ...] = field(default=(), compare=False)
    record: Record | None = field(default=None, compare=False, repr=False)
    retained: Mapping[int, Retention] | None = field(default=None, compare=False, repr=False)

    def written_items(self) -> list[ItemState] | None:
        """Return the items of `ids` as the write left them, without reading them. Return None if they have to be read:
        the record doesn't have all of them, or they may have changed since it was written."""
        record = self.record
        if record is None or self.repeated or any(isinstance(event, ItemRetired) for event in record.events):
            return None
        items = {
            event.id: create_item_state(event, record.position, record.recorded_at)
            for event in record.events
            if isinstance(event, ItemRecorded)
        }
        return [items[id_] for id_ in self.ids] if items.keys() >= set(self.ids) else None

    def select(self, ids: tuple[str, ...]) -> Receipt:
        """Return the receipt for some of its ids."""
        return replace(self, ids=ids, unchanged_ids=tuple(id_ for id_ in self.unchanged_ids if id_ in ids))


def create_receipt(record: Record, *, repeated: bool = False, skipped_events: tuple[SkippedEvent, ...] = ()) -> Receipt:
    """Return the receipt of a record. What none of its events changed existed before."""
    unchanged_ids: tuple[str, ...] = ()
    if record.ids != _list_version_ids(record.events):
        changed_ids = {getattr(event, "id", "") for event in record.events}
        unchanged_ids = tuple(dict.fromkeys(id_ for id_ in record.ids if id_ not in changed_ids))
    return Receipt(record.position, record.recorded_at, record.ids, repeated, unchanged_ids, skipped_events, record)
