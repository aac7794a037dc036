"""Tell the versions that only pin or label an item from those that correct it."""

from collections.abc import Sequence
from itertools import pairwise

from engine.model.events import ItemRecorded
from engine.model.state import ItemState
from memql.catalog.kinds import ANNOTATION_PROPERTY, MODEL_LABELS, PINNED

_WITHOUT_LABELS = dict.fromkeys((PINNED, ANNOTATION_PROPERTY, MODEL_LABELS))


def is_label_change(before: ItemState, after: ItemState | ItemRecorded) -> bool:
    """Return whether two versions differ in `pinned` or in how they are read, and in nothing else."""
    return (
        any(before.properties.get(name) != after.properties.get(name) for name in _WITHOUT_LABELS)
        and {**before.properties, **_WITHOUT_LABELS} == {**after.properties, **_WITHOUT_LABELS}
        and (before.labels, before.valid_from, before.valid_to) == (after.labels, after.valid_from, after.valid_to)
    )


def omit_label_changes(history: Sequence[ItemState]) -> list[ItemState]:
    """Return the versions of an item, oldest first, without those that only pin or label it."""
    return [*history[:1], *(after for before, after in pairwise(history) if not is_label_change(before, after))]
