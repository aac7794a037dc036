"""Decide which tombstones an erasure leaves: see engine/model/tombstones.py."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from engine.database.write.erasure.plan import ErasurePlan
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.commands import EraseItem
from engine.model.documents import read_document_details
from engine.model.events import StateFolded
from engine.model.tombstones import (
    CONTENT_STATE,
    FICTIONAL_STATE,
    IDENTITY_STATE,
    KEPT_OUT_STATE,
    STREAM_STATE,
    WITHHELD_STATE,
    digest_stream,
    leaves_tombstone,
    take_fingerprint,
)
from memql.catalog.catalog import FICTION


def create_tombstones(
    data: StoredItems, command: EraseItem, plan: ErasurePlan, withheld: Sequence[int]
) -> Sequence[StateFolded]:
    """Return the event that records them, if there are any. An owner who is erased begins anew."""
    values: defaultdict[str, dict[int, float]] = defaultdict(dict)
    for name in (STREAM_STATE, KEPT_OUT_STATE, FICTIONAL_STATE) if command.owner else ():
        streams = data.items(root for root, value in data.columns.state.get(name, {}).items() if value)
        for root in (root for root, stream in streams.items() if stream.owner == command.owner):
            values[name][root] = 0.0
    for name, root, value in () if command.owner else _record_marks(data, plan):
        values[name][root] = value
    for root in withheld if plan.erased else ():
        values[WITHHELD_STATE][root] = 1.0
    if not (command.owner or command.allow_resending):
        erased = {each.item.root: each.item for each in plan.erased}
        events = [item for item in erased.values() if item.kind == "Event"]
        streams = data.items({event.stream for event in events})
        for stream, event in ((streams[each.stream], each) for each in events if leaves_tombstone(each)):
            # A long conversation takes several records, of which the first has erased its key.
            digest = data.columns.state.get(STREAM_STATE, {}).get(stream.root) or digest_stream(stream)
            fingerprint = take_fingerprint(digest, event.properties)
            values[IDENTITY_STATE][event.root], values[CONTENT_STATE][event.root] = fingerprint
        for stream in (item for item in erased.values() if item.kind == "Stream"):
            if not (stream.retired or read_document_details(stream)):  # A cleared one could be sent again before.
                values[STREAM_STATE][stream.root] = digest_stream(stream)
    return [StateFolded({name: tuple(pairs.items()) for name, pairs in values.items()}, {})] if values else []


def _record_marks(data: StoredItems, plan: ErasurePlan) -> Iterator[tuple[str, int, float]]:
    """Yield the state values for the marks of the erased streams. Of those with one key, only the last counts."""
    streams = sorted((each.item for each in plan.erased if each.item.kind == "Stream"), key=lambda item: item.root)
    latest = {digest_stream(stream): stream for stream in streams}
    for name, mark, value in ((KEPT_OUT_STATE, "consolidate", False), (FICTIONAL_STATE, FICTION, True)):
        yield from ((name, root, 0.0) for root, digest in data.columns.state.get(name, {}).items() if digest in latest)
        yield from ((name, it.root, digest) for digest, it in latest.items() if it.properties.get(mark) is value)
