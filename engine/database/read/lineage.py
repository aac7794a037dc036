"""Follow an item back to what it was derived from, and so on down to events, with the passage of each source."""

import re
from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from engine.database.read.read_view import Derivation, ReadView
from engine.model.state import ItemState, RelationState

_QUOTATION = re.compile(r"“(.+)”$", re.MULTILINE)
"""A quotation at the end of a line, as in the text of a theme."""


@dataclass(frozen=True, slots=True)
class LineageStep:
    """One relation of a lineage, from an item to a source of it.

    `parent` is the index of the step that led to the item, or None for the first item. If `is_repeated`, an earlier
    step led to the same source, and what that one was derived from follows there.
    """

    derivation: Derivation
    parent: int | None
    depth: int
    is_repeated: bool


@dataclass(frozen=True, slots=True)
class Lineage:
    """The first steps of a lineage, nearer ones first, and the number of all."""

    steps: Sequence[LineageStep]
    total: int


def trace_lineage(derivations: Mapping[int, Sequence[Derivation]], root: int, max_steps: int) -> Lineage:
    """Return the lineage of an identity, given the derivations of all items in it."""
    steps: list[LineageStep] = []
    pending: deque[tuple[int, int | None, int]] = deque([(root, None, 1)] if derivations.get(root) else [])
    total, visited = 0, {root}
    while pending:
        item, parent, depth = pending.popleft()
        for derivation in derivations[item]:
            is_repeated = derivation.source in visited
            if total < max_steps:
                steps.append(LineageStep(derivation, parent, depth, is_repeated))
            if not is_repeated and derivations.get(derivation.source):
                pending.append((derivation.source, total, depth + 1))
            visited.add(derivation.source)
            total += 1
    return Lineage(steps, total)


def find_source_spans(view: ReadView, relations: Sequence[RelationState]) -> list[tuple[str, int, int] | None]:
    """Return, for each DERIVED_FROM relation, the text of its source in the version that was read, and the characters
    of the passage that was used: the recorded ones, else those that the derived item quotes, else all. None if the
    source has no text, or was erased."""
    ends = {relation.source for relation in relations} | {relation.target for relation in relations}
    items = {item.root: item for item in view.last_known_items(sorted(ends))}
    spans: list[tuple[str, int, int] | None] = []
    for relation in relations:
        source, derived_item = find_version_read(view, items[relation.target], relation), items[relation.source]
        text = view.catalog.text_of(source.kind, source.properties)
        derived_text = view.catalog.text_of(derived_item.kind, derived_item.properties)
        spans.append((text, *_find_span(text, derived_text, relation)) if text else None)
    return spans


def find_version_read(view: ReadView, item: ItemState, relation: RelationState) -> ItemState:
    """Return the version of a source that was read; the last one if none is recorded, or if the principal may not
    see that one."""
    if not 0 < relation.read_version < item.version:
        return item
    dense = view.index.versions(item.root)[relation.read_version - 1]
    return view.items([dense])[0] if view.scope.accessible_mask[dense] else item


def _find_span(text: str, derived_text: str, relation: RelationState) -> tuple[int, int]:
    start, end = relation.properties.get("start"), relation.properties.get("end")
    if isinstance(start, int) and isinstance(end, int) and 0 <= start < end <= len(text):
        return start, end
    for quotation in (derived_text, *_QUOTATION.findall(derived_text)):
        start = text.find(quotation) if quotation else -1
        while start >= 0:
            end = start + len(quotation)
            if not _is_inside_word(text, start) and not _is_inside_word(text, end):
                return start, end
            start = text.find(quotation, start + 1)
    return 0, len(text)


def _is_inside_word(text: str, index: int) -> bool:
    """Return whether a word continues at this character."""
    return 0 < index < len(text) and text[index - 1].isalnum() and text[index].isalnum()
