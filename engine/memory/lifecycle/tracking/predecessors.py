"""Find the stored item that a derived one continues, where its key doesn't tell.

The key has the memory and the character at which an item begins. An edit gives the message another memory, and a
correction moves its characters, so items are recognized by their words.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from rapidfuzz.distance import OSA

from engine.database.read.edited_messages import find_replaced_memories
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import SentenceLink
from engine.memory.lifecycle.tracking.derived_item import DerivedItem, read_origin
from engine.memory.reads.overrides import find_erasures
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.text.corrections import differ_by_typos, join_words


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
        has_same_text = self.text == item.properties.get("text", item.properties["title"])
        return (self.is_origin and has_same_text) or differ_by_typos(self.words, item.words)

    def measure_distance(self, item: DerivedItem) -> tuple[int, int]:
        return OSA.distance(self.words, item.words), abs(self.link.start - item.sources[0].start)


def find_predecessors(view: ReadView, items: Sequence[DerivedItem]) -> dict[str, Predecessor]:
    """Return the predecessors by the keys of `items`, which are all of one sort that begin in one message."""
    candidates: defaultdict[str, list[tuple[tuple[int, ...], Predecessor]]] = defaultdict(list)
    for old in read_earlier_items(view, items[0]):
        occurrence = read_origin(old.item).occurrence
        matches = (each for each in items if each.occurrence == occurrence and old.matches(each))
        if item := min(matches, key=old.measure_distance, default=None):
            # After several edits, the latest version of the message has what a person set last.
            rank = -old.link.memory, old.measure_distance(item)[0], old.item.retired, -old.item.dense
            candidates[item.key].append((rank, old))
    return {key: min(ranked, key=lambda pair: pair[0])[1] for key, ranked in candidates.items()}


def find_erased_siblings(view: ReadView, item: DerivedItem, kind: str) -> dict[int, int]:
    """Return `find_erasures` for all versions of the message in which an item begins."""
    memory = item.sources[0].turn.sequence
    return find_erasures(view, [memory, *find_replaced_memories(view, memory)], kind)


def read_earlier_items(view: ReadView, derived: DerivedItem) -> Iterator[Predecessor]:
    """Yield the stored items of a derived one's sort and message, also retired ones, and those from before edits."""
    memory, sort = derived.sources[0].turn.sequence, derived.sort
    memories = [memory, *find_replaced_memories(view, memory)]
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
