"""The content that an erasure removes from earlier records."""

import struct
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from typing import Any

import orjson

from engine.model.events import REASON_PLACE, ItemErased, RelationsErased, StateFolded, ValuePlace, VersionsErased
from engine.model.record_format import (
    ERASED_LENGTH,
    Record,
    StoredRecord,
    checksum_reduced_frame,
    content_json,
    encode_vectorless_content,
    is_frame_intact,
    list_frame_digests,
    list_structures,
    split_frames,
)

REDUCTIONS_STATE = "reductions"
"""A state value under the dense id of a version: how many erasures have reduced it. Derived files that have its
values depend on that."""


@dataclass(frozen=True, slots=True)
class ErasedContent:
    """Whose content is removed from the journal: that of all versions of the items and relations with these roots, and
    of the single item versions with these dense ids. The versions in `values` lose only these."""

    items: Set[int] = frozenset()
    versions: Set[int] = frozenset()
    relations: Set[int] = frozenset()
    values: Mapping[int, Sequence[ValuePlace]] = field(default_factory=dict)

    def includes(self, structure: Mapping[str, Any]) -> bool:
        """Return whether it includes the frame of the event with that structure."""
        match structure["t"]:
            case "vector" if structure["dense"] in self.values:
                return True
            case "item" | "retired" | "vector":
                return structure.get("root", structure["dense"]) in self.items or structure["dense"] in self.versions
            case "relation" | "unrelated":
                return structure["root"] in self.relations
        return False

    def find_values(self, structure: Mapping[str, Any]) -> Sequence[ValuePlace]:
        """Return the single values that the event with that structure loses."""
        return self.values.get(structure["dense"], ()) if structure["t"] == "item" else ()


def has_erasure(stored_record: StoredRecord) -> bool:
    """Return whether a record erases content. Headers contain no text of users that could look like it."""
    return b'"t":"erased' in stored_record.header


def erased_content(record: Record) -> ErasedContent:
    """Return whose content the record of an erasure removes."""
    items: set[int] = set()
    versions: set[int] = set()
    relations: set[int] = set()
    values: dict[int, Sequence[ValuePlace]] = {}
    for event in record.events:
        match event:
            case ItemErased():
                items.add(event.root)
            case VersionsErased() if event.values:
                values |= dict.fromkeys(event.versions, event.values)
            case VersionsErased():
                versions.update(event.versions)
            case RelationsErased():
                relations.update(event.roots)
    return ErasedContent(items, versions, relations, values)


def count_reductions(event: VersionsErased) -> StateFolded:
    """Return the change of state that follows from an event with `values`. It is in no record."""
    return StateFolded({}, {REDUCTIONS_STATE: tuple((dense, 1.0) for dense in event.versions)})


def erase_frames(stored_record: StoredRecord, erased: ErasedContent) -> StoredRecord:
    """Return the record without the frames of the erased content, neither content nor salt, and without the erased
    values. The text of a MemQL statement that wrote any of it is erased too, since it may quote it."""
    header = orjson.loads(stored_record.header)
    structures = list(list_structures(header))
    erases_statement = any(erased.includes(structure) or erased.find_values(structure) for structure, _ in structures)
    framed = [structure for structure, has_frame in structures if has_frame]

    frames: list[bytes] = []
    parts = zip(framed, list_frame_digests(header), split_frames(stored_record.frames), strict=True)
    for structure, digest, (salt, content) in parts:
        is_erased = erases_statement if structure["t"] == "curated" else erased.includes(structure)
        places = erased.find_values(structure)
        # A new checksum would hide the damage of a frame, and nothing tells where a damaged one has the values.
        if content is None or is_erased or (places and not is_frame_intact(digest, salt, content)):
            frames.append(struct.pack("<I", ERASED_LENGTH))
        elif places:
            rest = reduce_content(content_json(content), places)
            frames += (struct.pack("<I", len(rest)), checksum_reduced_frame(digest, rest), rest)
        else:
            frames += (struct.pack("<I", len(content)), salt, content)
    return replace(stored_record, frames=b"".join(frames))


def reduce_content(text: bytes, places: Sequence[ValuePlace]) -> bytes:
    """Return the frame of a version without these values and without a vector, given the JSON of its content."""
    content = orjson.loads(text or b"{}")
    if REASON_PLACE in places:
        content.pop("reason", None)
    if "properties" in content:
        content["properties"] = remove_values(content["properties"], places)
    return encode_vectorless_content(content)


def remove_values(properties: Mapping[str, Any], places: Sequence[ValuePlace]) -> dict[str, Any]:
    """Return the properties, as values or as JSON data, without those at these places. Repeating it changes nothing:
    a journal that is rebuilt or restored applies an erasure to versions that it has reduced already."""
    remaining: dict[str, Any] = {}
    for name, value in properties.items():
        if (name, 0, 0) in places:
            continue
        if isinstance(value, list):
            remaining[name] = [member for index, member in enumerate(value) if (name, len(value), index) not in places]
        else:
            remaining[name] = value
    return remaining
