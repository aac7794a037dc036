"""Relations that were changed since the last commit, by their ends. Decisions see them on top of the committed ones."""

from collections.abc import Iterable, Sequence
from typing import Literal

from engine.model.events import RelationRecorded, RelationRetired


class RelationChanges:
    """The relations that the events of records or steps have recorded and ended, in their order."""

    def __init__(self) -> None:
        self._by_end: dict[int, list[RelationRecorded]] = {}
        self._ended_rows: set[int] = set()

    def add(self, event: RelationRecorded | RelationRetired) -> None:
        if isinstance(event, RelationRetired):
            self._ended_rows.add(event.row)
            return
        if event.previous:
            self._ended_rows.add(event.previous)
        for root in {event.source, event.target}:
            self._by_end.setdefault(root, []).append(event)

    def recorded_at(self, root: int) -> Sequence[RelationRecorded]:
        """Return the recorded versions of relations that start or end at an item, also those that were ended."""
        return self._by_end.get(root, ())

    def update_neighbours(
        self, neighbours: Iterable[tuple[int, int]], kind: str, root: int, direction: Literal["out", "in"]
    ) -> list[tuple[int, int]]:
        """Return the current relations of `kind` from an item, or to it, each by its row and its other end.
        `neighbours` are those from before these changes."""
        near_end, far_end = ("source", "target") if direction == "out" else ("target", "source")
        recorded = (
            (event.row, getattr(event, far_end))
            for event in self.recorded_at(root)
            if event.kind == kind and getattr(event, near_end) == root
        )
        return [(row, end) for row, end in (*neighbours, *recorded) if row not in self._ended_rows]
