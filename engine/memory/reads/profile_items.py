"""Find an owner's pinned items, statements and notes without reading all their items each time."""

from dataclasses import dataclass
from enum import IntFlag, auto

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Columns, Numbers
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions
from engine.model.documents import is_section
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.model.tracked_items import quotes_event, read_sort
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.labels import Act
from engine.text.speakers import is_from_person
from memql.catalog.kinds import MODEL_LABELS, PINNABLE_KINDS, PINNED
from memql.types.values import FOREVER

STATEMENTS_STATE = "statements_since"
_BATCH_ITEMS = 2_000


class Trait(IntFlag):
    PINNED = auto()
    STATEMENT = auto()
    DECISION = auto()
    MESSAGE = auto()
    """A person's memory from which consolidation derives statements."""
    NOTE = auto()
    """Any other memory of a person: what a program has stored, a transcription, or a message that expires."""
    VITAL = auto()
    """A fact that a language model has labelled as `health`."""


@dataclass(frozen=True, slots=True)
class ProfileItems:
    """Some private versions of an owner in their order, with the traits of each."""

    versions: Numbers
    traits: NDArray[np.uint8]

    def select(self, trait: Trait) -> Numbers:
        selected: Numbers = self.versions[self.traits & int(trait) > 0]
        return selected


def find_profile_items(view: ReadView, owner: str) -> ProfileItems:
    """Return the visible ones. A version never changes, so its traits are cached."""
    columns, key = view.scope.columns, f"\0{owner}"
    erasure_count, versions = columns.erasure_count, np.sort(list_own_versions(view.scope, owner, *PINNABLE_KINDS))
    versions = versions[columns.column("domain")[versions] != DOMAINS.index(ORGANIZATION)]  # Anybody can change those.
    cached, traits = view.item_cache.find_analysis(key), np.zeros(len(versions), np.uint8)
    is_missing = np.ones(len(versions), np.bool_)
    if isinstance(cached, ProfileItems):
        rows = np.minimum(cached.versions.searchsorted(versions), len(cached.versions) - 1)
        is_missing, traits = cached.versions[rows] != versions, cached.traits[rows]
    missing = np.flatnonzero(is_missing)
    for first in range(0, len(missing), _BATCH_ITEMS):
        rows = missing[first : first + _BATCH_ITEMS]
        traits[rows] = [_read_traits(view, item) for item in view.items(versions[rows])]
    items = ProfileItems(versions, traits)
    if len(missing):
        view.item_cache.add_analysis(key, items, versions.nbytes + traits.nbytes, erasure_count)
    return items


def _read_traits(view: ReadView, item: ItemState) -> int:
    traits = Trait.PINNED if read_pin(view, item) else Trait(0)
    if item.kind == "Memory" and is_from_person(item) and not is_section(item):
        return traits | (
            Trait.MESSAGE if item.stream and quotes_event(item) and item.valid_to == FOREVER else Trait.NOTE
        )
    if item.kind == "Fact" and isinstance(labels := item.properties.get(MODEL_LABELS), list) and Act.HEALTH in labels:
        traits |= Trait.VITAL
    if item.kind == "Fact" and item.properties.get("category") == "decision":
        return traits | Trait.DECISION
    return traits | Trait.STATEMENT if read_sort(item) == "statement" else traits


def read_pin(view: ReadView, item: ItemState) -> bool | None:
    """Return the property `pinned`; None if it isn't set, or if the tenant uses the name for something else."""
    value = item.properties.get(PINNED)
    return value if isinstance(value, bool) and not view.catalog.is_redeclared(item.kind, PINNED) else None


def find_statements_start(columns: Columns, owner: str, domain: str) -> int | None:
    """Return the position from which the statements of an owner and domain are stored; None if they aren't yet."""
    versions, starts = columns.find_versions("owner", owner, columns.count), columns.state.get(STATEMENTS_STATE, {})
    is_in_domain = columns.column("domain")[versions] == DOMAINS.index(domain)
    streams = columns.column("stream")[versions[is_in_domain]].tolist()
    return min((int(starts[stream]) for stream in starts.keys() & streams), default=None)
