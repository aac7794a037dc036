"""Read the events of a stream that come before one of them, without a pass over the whole tenant."""

from collections.abc import Iterator

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState

_EVENTS_PER_READ = 8


def read_earlier_events(view: ReadView, event: ItemState, *, backwards: bool) -> Iterator[ItemState]:
    """Yield the events before `event` in its stream. Each is read only shortly before it is needed."""
    columns = view.scope.columns
    versions = columns.by_stream.find([event.stream], event.dense)
    events = versions[columns.are_of_kinds(versions, ["Event"]) & (columns.column("died")[versions] > view.position)]
    events = events[::-1] if backwards else events
    for start in range(0, len(events), _EVENTS_PER_READ):
        yield from view.items(events[start : start + _EVENTS_PER_READ].tolist())
