"""The tracked items that a context may use: the principal's own, whose sentences it could also quote."""

from collections.abc import Iterable
from datetime import date
from functools import cached_property

import numpy as np

from engine.database.read.tracked_items import SentenceLink, find_linked_memories, list_own_versions, read_tracked_items
from engine.memory.context.changes import read_linked_sentences
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence
from engine.memory.profiles.profile import Profile
from engine.model.state import ItemState
from engine.model.time_zones import to_zone
from engine.text.speakers import list_user_names
from memql.syntax.quoting import quote_string


class OwnItems:
    """`now` is the present time of the request, in microseconds."""

    def __init__(self, corpus: Corpus, profile: Profile | None, now: int) -> None:
        self.corpus, self.view, self.now, self.zone = corpus, corpus.view, now, corpus.zone
        self.owner = corpus.view.scope.principal.id
        self._names = [None, *list_user_names(profile.entity if profile else None)]
        self.filtered_sorts: set[str] = set()
        """Those of which the filter of the search has left out an item."""

    def read(self, sort: str) -> list[ItemState]:
        """Return the items of a sort that are the user's, and not of somebody else in a group chat."""
        items = [item for item in self._items.get(sort, ()) if item.properties.get("speaker") in self._names]
        memories = find_linked_memories(self.view, items)
        roots = np.array(sorted({root for own in memories.values() for root in own}), np.int64)
        versions = self.view.scope.visible_versions(roots)
        quotable = set(roots[np.isin(versions, self.corpus.select(versions[versions > 0]))].tolist())
        allowed = [item for item in items if quotable.issuperset(memories.get(item.root, ()))]
        if len(allowed) < len(items):
            self.filtered_sorts.add(sort)
        return allowed

    def read_written(self, kind: str) -> list[ItemState]:
        """Return the goals or tasks that a person or a program wrote for the user."""
        versions = self.corpus.select(list_own_versions(self.view.scope, self.owner, kind))
        return self.view.items(versions[self.view.scope.columns.column("stream")[versions] == 0].tolist())

    def read_sentences(self, link: SentenceLink) -> list[Sentence]:
        return read_linked_sentences(self.corpus, link)

    def to_day(self, time: int) -> date:
        """Return the user's day at a time in microseconds."""
        return to_zone(time, self.zone).date()

    def write_condition(self, sort: str, name: str, items: Iterable[ItemState], *, lists_items: bool = False) -> str:
        """Return the condition in MemQL that the node `name` is one of the user's. Where that alone would select more
        than the context could, it lists the items."""
        has_speakers = any("speaker" in item.properties for item in self._items.get(sort, ()))
        if lists_items or has_speakers or sort in self.filtered_sorts:
            return f"{name}.id IN {quote_strings(item.id for item in items)}"
        return f"{name}.owner = {quote_string(self.owner)}"

    @cached_property
    def _items(self) -> dict[str, list[ItemState]]:
        return read_tracked_items(self.view, self.owner)


def quote_strings(texts: Iterable[str]) -> str:
    return f"[{', '.join(map(quote_string, texts))}]"
