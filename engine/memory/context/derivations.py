"""Find the items that were derived from some messages, or from their events."""

from collections import defaultdict
from collections.abc import Iterable, Iterator

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from engine.memory.context.messages import Message
from engine.model.state import ItemState, RelationState


class Derivations:
    """Each array has an entry for each DERIVED_FROM relation, also of an item that has ended or is forgotten."""

    def __init__(self, view: ReadView, messages: Iterable[Message]) -> None:
        own = {each.item.root: each for each in messages}
        self.sources = view.expand(list(own), "out", ["DERIVED_FROM"])
        self.messages = defaultdict(list, {root: [message] for root, message in own.items()})
        """By their own roots, and by those of their sources."""
        for root, source in zip(self.sources.origins.tolist(), self.sources.ends.tolist(), strict=True):
            self.messages[source].append(own[root])
        steps = view.expand(list(self.messages), "in", ["DERIVED_FROM"], include_retired_sources=True)
        self._view, self._rows, self.roots = view, steps.rows, steps.ends
        self.last_versions = view.scope.last_known_versions(steps.ends)
        self.is_visible = view.scope.visible_versions(steps.ends) > 0
        self.is_direct = np.isin(steps.origins, list(own))
        """Whether it leads to the message itself, as those of tracked items do."""

    def read(self, is_wanted: Mask) -> Iterator[tuple[Message, ItemState, RelationState]]:
        """Yield the message, the last version of the item, and the relation of these entries."""
        rows = np.flatnonzero(is_wanted & (self.last_versions > 0))
        if len(rows):
            items, links = self._view.items(self.last_versions[rows]), self._view.relations(self._rows[rows])
            for item, link in zip(items, links, strict=True):
                yield from ((message, item, link) for message in self.messages[link.target])
