"""A grant: which private memories and facts of an owner others may read, and until when."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from engine.model.events import Event, ItemRecorded
from engine.model.state import ItemState
from memql.catalog.kinds import RESPONSE_KIND, SHAREABLE_KINDS
from memql.types.values import Value

ORGANIZATION = ""
"""The recipient of a grant for the whole tenant. No principal has this name."""


@dataclass(frozen=True, slots=True, eq=False)
class Grant:
    """One version of an item of the kind `AccessGrant`, recorded at the position `born`.

    It selects the items of `kinds` that are among `item_ids`, or else those that have one of `labels` and come from the
    stream `stream_id`, as far as these are given.
    """

    id: str
    root: int
    dense: int
    born: int
    valid_to: int
    owner: str
    recipient: str
    kinds: tuple[str, ...]
    labels: tuple[str, ...]
    stream_id: str
    item_ids: tuple[str, ...]
    includes_sources: bool
    needs_acceptance: bool


def read_grant(version: ItemState | ItemRecorded, born: int) -> Grant:
    """Return the grant of a version that was not erased."""
    properties = version.properties
    return Grant(
        version.id, version.root, version.dense, born, version.valid_to, version.owner,
        recipient=str(properties.get("recipient", ORGANIZATION)),
        kinds=_read_texts(properties.get("shared_kinds")) or SHAREABLE_KINDS,
        labels=_read_texts(properties.get("shared_labels")),
        stream_id=str(properties.get("stream_id", "")),
        item_ids=_read_texts(properties.get("item_ids")),
        includes_sources=bool(properties.get("includes_sources")),
        needs_acceptance=bool(properties.get("needs_acceptance")),
    )  # fmt: skip


class GrantResponse(NamedTuple):
    """What an item of the kind `GrantResponse` says: its owner accepts a grant, or blocks those of another owner."""

    recipient: str
    accepted_grant: str = ""
    blocked_owner: str = ""


def read_response(version: ItemState | ItemRecorded) -> GrantResponse:
    grant, owner = (str(version.properties.get(name, "")) for name in ("accepted_grant", "blocked_owner"))
    return GrantResponse(version.owner, grant, owner)


def find_response_roots(events: Iterable[Event], response: GrantResponse) -> set[int]:
    """Return the items of which these events record a version with that response."""
    versions = (event for event in events if isinstance(event, ItemRecorded) and event.kind == RESPONSE_KIND)
    return {version.root for version in versions if read_response(version) == response}


def _read_texts(value: Value) -> tuple[str, ...]:
    return tuple(sorted(set(map(str, value)))) if isinstance(value, list) else ()
