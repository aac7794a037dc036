"""Find the stored item that a derived one continues, where its key doesn't tell.

The key has the memory and the character at which an item begins. An edit gives the message another memory, and a
correction moves its characters, so items are recognized by their words.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from rapidfuzz.distance import OSA
from rapidfuzz.fuzz import partial_ratio

from engine.lifecycle.tracking.derived_item import DerivedItem, read_origin
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.read.edited_messages import find_replaced_memories
from engine.read.read_view import ReadView
from engine.read.tracked_items import SentenceLink
from engine.text.corrections import join_words

_LONG_WORD = 7
"""Letters from which a word may have two typos, and not just one."""
_MIN_QUOTE_RATIO = 85
"""Percent of its characters that a text must have in a row to contain a phrase, despite typos."""


@dataclass(frozen=True, slots=True)
class Predecessor:
    """The last version of an item, which may be retired. `words` are those that its `link` cited when it was written,
    and `text` is the title or text that it was first given."""

    item: ItemState
    link: SentenceLink
    words: str
    text: str

    @property
    def is_origin(self) -> bool:
        """Whether the item began with these words. Otherwise they only mention it again."""
        return self.link.relation.properties.get("essential") is True

    def matches(self, item: DerivedItem) -> bool:
        if read_origin(self.item).occurrence != item.occurrence:
            return False
        has_same_text = self.text == item.properties.get("text", item.properties["title"])
        return (self.is_origin and has_same_text) or _differ_by_typos(self.words, item.words)

    def measure_distance(self, item: DerivedItem) -> tuple[int, int]:
        return OSA.distance(self.words, item.words), abs(self.link.start - item.sources[0].start)


def find_predecessors(view: ReadView, items: Sequence[DerivedItem]) -> dict[str, Predecessor]:
    """Return the predecessors by the keys of `items`, which are all of one sort that begin in one message."""
    memory = items[0].sources[0].turn.sequence
    candidates: defaultdict[str, list[tuple[tuple[int, ...], Predecessor]]] = defaultdict(list)
    for old in _read_linked_items(view, [memory, *find_replaced_memories(view, memory)], items[0].sort):
        if item := min(filter(old.matches, items), key=old.measure_distance, default=None):
            # After several edits, the latest version of the message has what a person set last.
            rank = -old.link.memory, old.measure_distance(item)[0], old.item.retired, -old.item.dense
            candidates[item.key].append((rank, old))
    return {key: min(ranked, key=lambda pair: pair[0])[1] for key, ranked in candidates.items()}


def has_words(memory: ItemState, item: DerivedItem) -> bool:
    """Return whether a memory has an item's title, or the words with which it begins."""
    text, title = (join_words(str(each or "")) for each in (memory.properties.get("text"), item.properties["title"]))
    return max(partial_ratio(title, text), partial_ratio(item.words, text)) >= _MIN_QUOTE_RATIO


def _read_linked_items(view: ReadView, memories: Sequence[int], sort: str) -> Iterator[Predecessor]:
    relations = view.relations(view.adjacency.find_current(np.array(memories), "in", "DERIVED_FROM", view.position))
    items = {item.root: item for item in view.last_known_items({each.source for each in relations})}
    histories = {each.root: view.history(each.id) for each in view.last_known_items({it.target for it in relations})}
    for relation in relations:
        item, (start, end) = items.get(relation.source), map(relation.properties.get, ("start", "end"))
        if not item or item.erased or read_sort(item) != sort or not (isinstance(start, int) and isinstance(end, int)):
            continue
        cited = [each for each in histories[relation.target] if each.born <= relation.born][-1]
        words = join_words(str(cited.properties.get("text") or "")[start:end])
        text = view.catalog.text_of(item.kind, view.items([item.root])[0].properties)
        old = Predecessor(item, SentenceLink(relation, start, end), words, text)
        if old.is_origin or item.retired:
            yield old


def _differ_by_typos(one: str, other: str) -> bool:
    """Return whether two phrases are the same apart from spaces and typos."""
    words, other_words = one.split(), other.split()
    if len(words) != len(other_words):
        return "".join(words) == "".join(other_words)
    return all(old == new or _is_typo(old, new) for old, new in zip(words, other_words, strict=True))


def _is_typo(old: str, new: str) -> bool:
    """Another digit is no typo, nor is another character of a script such as Chinese."""
    return all(map(str.islower, old + new)) and OSA.distance(old, new) <= 1 + (len(new) >= _LONG_WORD)
