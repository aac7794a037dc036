"""What a tracker gets: one speaker's new turns and stored items."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.memory.tracking.amounts.tracker import WINDOW
from engine.memory.tracking.turns import Turn
from engine.model.state import ItemState
from engine.text.time_expressions import DAY

_RECENT = WINDOW.days * DAY
"""How long an amount may be repeated or corrected, and how long a finished task may be mentioned again."""


@dataclass(frozen=True, slots=True)
class Update:
    """What one speaker's items of one sort are derived from. `turns` are those of the window that may concern them,
    `start` is the time at which the window begins, and `earlier` has the roots of the memories before it. `today` is
    that of the window. `memories` has what each stored item is linked to."""

    view: ReadView
    reader: TurnReader
    speaker: str
    start: int
    today: int
    earlier: set[int]
    turns: Sequence[Turn]
    stored: Sequence[ItemState]
    memories: Mapping[int, Sequence[int]]

    def select_recent(self) -> list[ItemState]:
        times = self.view.scope.columns.column("valid_from")
        first = self.start - _RECENT
        return [item for item in self.stored if times[[*self.memories.get(item.root, ())]].max(initial=0) >= first]

    def add_siblings(self, items: Sequence[ItemState]) -> list[ItemState]:
        """Return these items with all that share a message with them: reading it derives those too."""
        roots, count = {item.root for item in items}, -1
        while len(roots) > count:
            count, memories = len(roots), {memory for root in roots for memory in self.memories.get(root, ())}
            roots.update(root for root, own in self.memories.items() if not memories.isdisjoint(own))
        return [item for item in self.stored if item.root in roots]

    def read_all(self, items: Sequence[ItemState]) -> list[Turn]:
        """Return the turns together with those that the items are linked to, in order."""
        sources = self.reader.read_roots({memory for item in items for memory in self.memories.get(item.root, ())})
        return sorted({turn.id: turn for turn in (*sources, *self.turns)}.values(), key=lambda turn: turn.order)

    def read_own(self, memories: Iterable[int]) -> list[Turn]:
        """Return the speaker's turns among the memories with these roots."""
        return [turn for turn in self.reader.read_roots(memories) if self.reader.find_speaker(turn) == self.speaker]
