"""Read the time zone of a user, and the times that depend on it."""

from collections.abc import Sequence
from datetime import UTC, datetime, time, tzinfo

from engine.database.read.lookup import find_item
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import SentenceLink, list_own_versions, select_sources
from engine.model.local_time import local_time
from engine.model.reference_resolution import ReferenceContext
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.model.time_zones import TIME_ZONE_KEY, prefer_zone, read_zone, speaker_zone, to_zone
from memql.types.values import micros

_END_OF_DAY = time(23, 59, 59)


def find_zone_entity(view: ReadView, owner: str) -> ItemState | None:
    """Return the entity that holds an owner's time zone, if there is one that the principal may see."""
    reference = ItemReference(key=TIME_ZONE_KEY, owner=owner, domain="user")
    entity = find_item(view, reference, ReferenceContext("timeZone", ("Entity",)))
    return entity if entity and not (entity.retired or entity.erased) else None


def read_time_zone(view: ReadView, owner: str) -> tzinfo | None:
    return read_zone(find_zone_entity(view, owner))


def find_own_zone(view: ReadView, now: datetime | None = None) -> tzinfo:
    """Return the zone of the principal's days: that of `now` unless it is in UTC, or else the one that they have
    chosen, or the offset of their newest memory of a message."""
    owner = view.scope.principal.id
    zone = read_time_zone(view, owner)
    if now and now.utcoffset():
        return prefer_zone(now, zone).tzinfo or UTC
    if zone:
        return zone
    memories = list_own_versions(view.scope, owner, "Memory")
    newest = memories[view.scope.columns.column("stream")[memories] > 0][-1:]
    return next((local_time(memory).tzinfo for memory in view.items(newest.tolist())), None) or UTC


def format_due(view: ReadView, item: ItemState, links: Sequence[SentenceLink], zone: tzinfo) -> str | None:
    """Return when a task or a goal is due, such as `Fri 2026-05-08 15:00`; without the hour if only a day was named.

    One that is derived from the sentences `links` is shown by the clock of their speaker, and any other in `zone`."""
    if not isinstance(due_at := item.properties.get("due_at"), datetime):
        return None
    zones = [zone]
    for memory in view.last_known_items([link.memory for link in select_sources(links)[-1:]]):
        # What was derived before the user chose a zone is counted without its clock changes.
        zones = [speaker_zone(memory, read_time_zone(view, item.owner)), speaker_zone(memory, None)]
    moments = [to_zone(micros(due_at), each) for each in zones]
    if day := next((each for each in moments if each.time() == _END_OF_DAY), None):
        return f"{day:%a %Y-%m-%d}"
    return f"{moments[0]:%a %Y-%m-%d}" + ("" if moments[0].time() == time() else f" {moments[0]:%H:%M}")
