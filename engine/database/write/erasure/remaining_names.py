"""Find out which names of an entity remain when other items are erased: those in texts that mention it, those of
authors, and the name of an entity to which somebody has linked an item."""

import re
from collections.abc import Iterable, Iterator, Set

import numpy as np

from engine.database.projections.columns.visibility import Mask
from engine.database.write.erasure.origins import find_origins
from engine.database.write.erasure.stored_items import StoredItems, remaining_roots
from engine.model.commands import CONSOLIDATION_ID, SupersedeItem
from engine.model.state import ItemState
from engine.text.analyzer import compose, fold, whole_words_pattern
from engine.text.gazetteer import fold_for_lookup

_REFERENCES = frozenset({"external_key", "reply_to"})
"""Properties that refer to other items or systems, and are not text."""


class RemainingNames:
    """The names that a tenant has without the items for which `is_erased` is true, by root."""

    def __init__(self, data: StoredItems, is_erased: Mask) -> None:
        self._data = data
        self._is_erased = is_erased
        self._authors: Set[str] | None = None

    def forget_authors(self) -> None:
        """Read the names of authors again when they are next needed, since more items are erased."""
        self._authors = None

    def find(self, entity: ItemState, names: Iterable[str]) -> set[str]:
        """Return those of an entity's names that remain."""
        missing_names = set(names)
        remaining_names = {name for name in missing_names if fold_for_lookup(name) in self._author_names()}
        for text in self._texts_about(entity.root):
            missing_names -= remaining_names
            if not missing_names:
                return remaining_names
            remaining_names |= {name for name in missing_names if contains_name(text, name)}
        name = entity.properties.get("name")
        if name in missing_names - remaining_names and self._is_linked_by_somebody(entity.root):
            remaining_names.add(str(name))
        return remaining_names

    def _author_names(self) -> Set[str]:
        """Return the names of all remaining authors, and their first names, which are aliases of their entities."""
        if self._authors is None:
            columns = self._data.columns
            codes = np.unique(columns.column("author")[~self._is_erased[columns.column("root")]])
            full_names = [fold_for_lookup(columns.names[code]) for code in codes.tolist() if code]
            self._authors = {name for full_name in full_names for name in (full_name, full_name.partition(" ")[0])}
        return self._authors

    def _texts_about(self, entity: int) -> Iterator[str]:
        """Yield the texts of the remaining items that are related to the entity, in all versions, newest items
        first."""
        roots = remaining_roots(np.concatenate(self._data.current_relations([entity])), self._is_erased)
        for root in roots[~self._data.are_of_kind(roots, "Entity")][::-1].tolist():
            for version in self._data.index.read_versions(root):
                yield from _texts_of(version)

    def _is_linked_by_somebody(self, entity: int) -> bool:
        """Return whether somebody has linked a remaining item to the entity. Links of consolidation don't count: it
        found the name in a text. Nor do those that an item took over from the one that it supersedes: only the link of
        that one does."""
        rows = self._data.current_relation_rows([entity])
        ends = np.stack([self._data.relation_column(name)[rows] for name in ("source", "target")])
        positions = np.unique(self._data.relation_column("born")[rows[~self._is_erased[ends].any(axis=0)]])
        for position in self._data.positions_of_others(positions, CONSOLIDATION_ID):
            record = self._data.record(position)
            if record.command == SupersedeItem.__name__:
                continue
            origins = find_origins(record, [entity])
            if not origins or not all(self._is_erased[origin] for origin in origins):
                return True
        return False


def _texts_of(version: ItemState) -> Iterator[str]:
    for name, value in version.properties.items():
        if name not in _REFERENCES:
            yield from (member for member in (value if isinstance(value, list) else [value]) if isinstance(member, str))


def contains_name(text: str, name: str) -> bool:
    """Return whether the text contains the name as separate words, as folded by the gazetteer."""
    words = fold_for_lookup(name)
    return bool(words) and re.search(whole_words_pattern(words), fold(compose(text)).text) is not None
