"""The plan of an erasure: what is removed, what is changed, and what stays although it was derived from it."""

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from engine.database.projections.columns.version_columns import Numbers
from engine.model.events import ValuePlace
from engine.model.principal import Principal
from engine.model.retained_items import RetentionCause
from engine.model.state import ItemState
from memql.catalog.kinds import ANSWER_KIND
from memql.types.values import Value

type ErasureCause = Literal["selected", "in_stream", "derived", "unnamed"]
"""Why an item is erased: it was selected, its stream was, all of its sources are erased, or it is an entity that no
remaining text names."""


@dataclass(frozen=True, slots=True)
class ErasedItem:
    """An item whose content is removed in all versions. `origin` is the root of the erased item from which that follows
    (0: the command has selected it)."""

    item: ItemState
    cause: ErasureCause
    origin: int = 0


@dataclass(frozen=True, slots=True)
class ReducedItem:
    """An entity, goal, task or typed node that stays without what only erased texts said about it. `lost_values` are
    these values. The versions in `places` lose only the values there, and those in `versions` all their content.
    `properties` and `labels` are what it has afterwards. `origin` is the root of an erased item to which it is
    related."""

    item: ItemState
    versions: tuple[int, ...]
    lost_values: tuple[str, ...]
    properties: Mapping[str, Value]
    labels: tuple[str, ...]
    origin: int = 0
    places: Mapping[int, tuple[ValuePlace, ...]] = field(default_factory=dict)

    @property
    def needs_new_version(self) -> bool:
        """Subscribers and the graph learn of the loss by that version. A deleted item can do without it."""
        if self.item.dense in self.versions:
            return True
        is_changed = self.item.dense in self.places or self.properties != self.item.properties
        return is_changed and not self.item.retired

    def changes_version(self, dense: int) -> bool:
        return dense in self.versions or dense in self.places


def locate_values(
    version: ItemState, is_lost: Callable[[str, Value], bool], lists: Container[str] = ()
) -> tuple[ValuePlace, ...]:
    """Return the places of the values and members for which `is_lost` holds, given the name of their property. A list
    that loses all members is removed, unless it is one of `lists`."""
    places: list[ValuePlace] = []
    for name, value in version.properties.items():
        members = value if isinstance(value, list) else [value]
        indexes = [index for index, member in enumerate(members) if is_lost(name, member)]
        if isinstance(value, list) and (len(indexes) < len(members) or name in lists):
            places += ((name, len(members), index) for index in indexes)
        elif indexes:
            places.append((name, 0, 0))
    return tuple(places)


def removes_any(places: Iterable[ValuePlace], names: Container[str]) -> bool:
    """Return whether a version loses one of these properties, or its external key, by which the index finds it."""
    return any(not length and (name in names or name == "external_key") for name, length, _ in places)


@dataclass(frozen=True, slots=True)
class RetainedItem:
    """An item that stays, although it may repeat what is erased. `origin` is the root of the erased item to which it is
    related (0: it was selected itself)."""

    item: ItemState
    cause: RetentionCause
    origin: int


class HomeErasure(NamedTuple):
    """What the home of a partitioned tenant erases, by the IDs that the copies have too."""

    items: Sequence[str]
    lost_values: Mapping[str, Sequence[str]]
    relations: Sequence[str]


@dataclass(frozen=True, slots=True)
class ErasurePlan:
    """What an erasure removes, changes and leaves.

    `relations` are the roots of the relations at erased items. `written_relations` are those between remaining items
    that a statement wrote for erased ones; each is mapped to one of these. `unreached_lives` are the earlier lives that
    the principal may not erase, each with the erased item that followed it. `marked` are the items that get
    `LEFT_STATE`.
    """

    erased: Sequence[ErasedItem]
    reduced: Sequence[ReducedItem]
    relations: Numbers
    written_relations: Mapping[int, int]
    retained: Sequence[RetainedItem]
    unreached_lives: Mapping[int, int]
    marked: Sequence[int]

    def list_ids(self, principal: Principal) -> tuple[str, ...]:
        """Return the ids of the erased items. Whether others got answers from an item is not for its owner to know."""
        items = (erased_item.item for erased_item in self.erased)
        return tuple(it.id for it in items if it.kind != ANSWER_KIND or principal.can_read(it))
