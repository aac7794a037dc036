"""The content that an erasure removes from earlier records."""

import struct
from collections.abc import Mapping, Set
from dataclasses import dataclass, replace
from typing import Any

import orjson

from engine.model.events import ItemErased, RelationsErased, VersionsErased
from engine.model.record_format import ERASED_LENGTH, Record, StoredRecord, list_structures, split_frames


@dataclass(frozen=True, slots=True)
class ErasedContent:
    """Whose content is removed from the journal: that of all versions of the items and relations with these roots, and
    of the single item versions with these dense ids."""

    items: Set[int] = frozenset()
    versions: Set[int] = frozenset()
    relations: Set[int] = frozenset()

    def includes(self, structure: Mapping[str, Any]) -> bool:
        """Return whether it includes the frame of the event with that structure."""
        match structure["t"]:
            case "item" | "retired" | "vector":
                return structure.get("root", structure["dense"]) in self.items or structure["dense"] in self.versions
            case "relation" | "unrelated":
                return structure["root"] in self.relations
        return False


def has_erasure(stored_record: StoredRecord) -> bool:
    """Return whether a record erases content. Headers contain no text of users that could look like it."""
    return b'"t":"erased' in stored_record.header


def erased_content(record: Record) -> ErasedContent:
    """Return whose content the record of an erasure removes."""
    items: set[int] = set()
    versions: set[int] = set()
    relations: set[int] = set()
    for event in record.events:
        match event:
            case ItemErased():
                items.add(event.root)
            case VersionsErased():
                versions.update(event.versions)
            case RelationsErased():
                relations.update(event.roots)
    return ErasedContent(items, versions, relations)


def erase_frames(stored_record: StoredRecord, erased: ErasedContent) -> StoredRecord:
    """Return the record without the frames of the erased content, neither content nor salt. The text of a MemQL
    statement that wrote any of it is erased too, since it may quote it."""
    structures = list(list_structures(orjson.loads(stored_record.header)))
    erases_statement = any(erased.includes(structure) for structure, _ in structures)
    is_erased = [
        erases_statement if structure["t"] == "curated" else erased.includes(structure)
        for structure, has_frame in structures
        if has_frame
    ]
    frames: list[bytes] = []
    for is_frame_erased, (salt, content) in zip(is_erased, split_frames(stored_record.frames), strict=True):
        if content is None or is_frame_erased:
            frames.append(struct.pack("<I", ERASED_LENGTH))
        else:
            frames += (struct.pack("<I", len(content)), salt, content)
    return replace(stored_record, frames=b"".join(frames))
