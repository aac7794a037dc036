"""Find the stored item that a derived one continues where its key doesn't tell, and the values that it hands on.

The key has the memory and the character at which an item begins. An edit gives the message another memory, and a
correction moves its characters, so items are recognized by their words. What stays, although the messages don't give
it, is what a person has set, and an ending whose report can't be read any more.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from rapidfuzz.distance import OSA

from engine.database.journal.provenance import read_creations, read_endings
from engine.database.read.edited_messages import find_replaced_memories, sort_memories
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import SentenceLink
from engine.memory.lifecycle.tracking.derived_item import DerivedItem, read_origin
from engine.memory.reads.overrides import INHERITED, find_erasures, find_overrides
from engine.model.events import SAME_STATEMENT
from engine.model.principal import RETENTION_ID
from engine.model.state import ItemState
from engine.model.tracked_items import has_ended_silently, read_sort
from engine.text.corrections import differ_by_typos, join_words
from engine.text.speakers import is_from_person
from memql.catalog.kinds import FINISHED_STATUSES
from memql.types.values import Value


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


def inherit_values(view: ReadView, old: Predecessor, item: DerivedItem) -> dict[str, Value]:
    """Return the properties that a new item takes from its retired predecessor."""
    names = find_overrides(view, old.item) - {"external_key"}
    if not old.is_origin:  # A corrected title may repeat the first message, which is forgotten.
        names &= {"status"}
    if item.properties.get("status") == "open" and old.link.memory != item.sources[0].turn.sequence:
        # The report may not be read as such after an edit: a model's reply names the earlier memory.
        reports = [each for each in _read_report(view, old.item)[:1] if each.root != old.link.memory]
        if any(each.born < old.item.died and (not each.retired or _has_expired(view, each)) for each in reports):
            names.add("status")
    values = {name: old.item.properties.get(name) for name in names}
    metadata = own if isinstance(own := values.get("metadata"), dict) else {}
    return values | {"metadata": {**metadata, INHERITED: [*sorted(names)]}} if names else {}


def find_expired_report(view: ReadView, item: ItemState) -> ItemState | None:
    """Return the memory that finished a task or goal, if a retention rule has forgotten it, or its sentence went with a
    fact. Unlike a person who forgets a report, neither means that it was wrong."""
    return next((each for each in _read_report(view, item) if _has_expired(view, each)), None)


def _read_report(view: ReadView, item: ItemState) -> Sequence[ItemState]:
    """Return the later message that finished an item, with the reply that confirmed it, even if they are forgotten."""
    if item.properties.get("status") not in FINISHED_STATUSES or has_ended_silently(item):
        return ()
    rows = view.adjacency.find_current(np.array([item.root]), "out", "DERIVED_FROM", view.position)
    last = view.last_known_items(sort_memories(view, view.adjacency.column("target")[rows])[1:][-2:].tolist())
    return last[-1:] if all(map(is_from_person, last[-1:])) else last


def _has_expired(view: ReadView, memory: ItemState) -> bool:
    memory = memory if memory.retired else view.find_last_revision(memory)
    if memory.erased or (memory.version == 1 and not memory.retired):
        return False
    change = (read_endings if memory.retired else read_creations)(view.index.db, [memory])[memory.dense]
    return change.actor == RETENTION_ID or change.reason == SAME_STATEMENT
