"""Read the versions of a document, and how the sections of each differ from those before."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from engine.database.read.read_view import ReadView
from engine.model.documents import (
    is_section,
    read_body,
    read_document_details,
    read_headings,
    read_metadata,
    read_order,
)
from engine.model.state import ItemState

MAX_EDITS = 50
"""Edits that are listed for one version."""

_MAX_CANDIDATES = 500
"""Removed sections with which an added one is compared."""
_MIN_SIMILARITY = 0.5
"""Share of common words from which an added section counts as the new wording of a removed one."""
_SAME_HEADINGS_BONUS = 0.35
"""Below the same headings, a few common words are enough."""
_WORD = re.compile(r"\w+")


@dataclass(frozen=True, slots=True)
class SectionEdit:
    """The memories of a section before and after a version. A new one has no `before`, and a removed one no `after`."""

    before: ItemState | None
    after: ItemState | None


@dataclass(frozen=True, slots=True)
class VersionDifference:
    """What a version did. `edits` are the first `MAX_EDITS`; `is_complete` says whether these are all."""

    added_count: int
    removed_count: int
    moved_count: int
    edits: Sequence[SectionEdit]
    is_complete: bool


def list_versions(view: ReadView, stream: ItemState) -> list[ItemState]:
    """Return the states of a document's stream with which its version changed, oldest first. Others only have a new
    checksum or label."""
    versions = []
    last_number = None
    for state in view.history(stream.id):
        number = read_document_details(state).get("version")
        if number is not None and number != last_number:
            versions.append(state)
            last_number = number
    return versions


def compare_version(view: ReadView, version: ItemState) -> VersionDifference:
    """Return what the record of a version from `list_versions` did to the sections that the principal may see."""
    before = _read_sections_at(view, version, "died")
    after = _read_sections_at(view, version, "born")

    added = [memory for root, memory in after.items() if root not in before]
    removed = [memory for root, memory in before.items() if root not in after]
    moved_count = sum(read_order(before[root]) != read_order(after[root]) for root in before.keys() & after.keys())

    edits = _pair_sections(added[:MAX_EDITS], removed[:_MAX_CANDIDATES])
    is_complete = len(added) <= MAX_EDITS and len(edits) <= MAX_EDITS
    return VersionDifference(len(added), len(removed), moved_count, edits[:MAX_EDITS], is_complete)


def _read_sections_at(view: ReadView, version: ItemState, column: str) -> dict[int, ItemState]:
    """Return the memories that were `born` or `died` with a version, by root, in the document's order."""
    scope = view.scope
    rows = scope.columns.by_stream.find([version.root], scope.count)
    rows = rows[scope.columns.column(column)[rows] == version.born]
    rows = rows[scope.accessible_mask[rows] & scope.columns.are_of_kinds(rows, ["Memory"])]

    memories = [memory for memory in view.items(rows.tolist()) if is_section(memory) and not memory.erased]
    return {memory.root: memory for memory in sorted(memories, key=read_order)}


def _pair_sections(added: Sequence[ItemState], removed: Sequence[ItemState]) -> list[SectionEdit]:
    """Pair added and removed sections, the most similar first. The removed ones that are left come last."""
    old_contents = [_read_content(memory) for memory in removed]
    pairs = [
        (-similarity, new_index, old_index)
        for new_index, new_content in enumerate(map(_read_content, added))
        for old_index, old_content in enumerate(old_contents)
        if (similarity := _measure_similarity(old_content, new_content)) >= _MIN_SIMILARITY
    ]

    unpaired = dict(enumerate(removed))
    predecessors: dict[int, ItemState] = {}
    for _, new_index, old_index in sorted(pairs):
        if new_index not in predecessors and old_index in unpaired:
            predecessors[new_index] = unpaired.pop(old_index)

    edits = [SectionEdit(predecessors.get(index), memory) for index, memory in enumerate(added)]
    return edits + [SectionEdit(memory, None) for memory in unpaired.values()]


@dataclass(frozen=True, slots=True)
class _Content:
    headings: Sequence[str]
    words: frozenset[str]


def _read_content(memory: ItemState) -> _Content:
    words = _WORD.findall(read_body(memory).casefold())
    return _Content(read_headings(read_metadata(memory)), frozenset(words))


def _measure_similarity(old: _Content, new: _Content) -> float:
    common_count = len(old.words & new.words)
    share = common_count / max(len(old.words) + len(new.words) - common_count, 1)
    return share + _SAME_HEADINGS_BONUS * (old.headings == new.headings)
