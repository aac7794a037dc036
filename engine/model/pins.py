"""Tell the versions that only pin or unpin an item from those that correct it."""

from collections.abc import Sequence
from itertools import pairwise

from engine.model.events import ItemRecorded
from engine.model.state import ItemState
from memql.catalog.catalog import PINNED


def is_pin_change(before: ItemState, after: ItemState | ItemRecorded) -> bool:
    """Return whether two versions differ in `pinned`, and in nothing else."""
    return (
        before.properties.get(PINNED) != after.properties.get(PINNED)
        and {**before.properties, PINNED: None} == {**after.properties, PINNED: None}
        and (before.labels, before.valid_from, before.valid_to) == (after.labels, after.valid_from, after.valid_to)
    )


def omit_pin_changes(history: Sequence[ItemState]) -> list[ItemState]:
    """Return the versions of an item, oldest first, without those that only pin or unpin it."""
    return [*history[:1], *(after for before, after in pairwise(history) if not is_pin_change(before, after))]
