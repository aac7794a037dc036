"""Decide which tombstones an erasure leaves: see engine/model/tombstones.py."""

from collections import defaultdict
from collections.abc import Sequence

from engine.model.commands import EraseItem
from engine.model.documents import read_document_details
from engine.model.events import StateFolded
from engine.model.tombstones import (
    CONTENT_STATE,
    IDENTITY_STATE,
    STREAM_STATE,
    digest_stream,
    leaves_tombstone,
    take_fingerprint,
)
from engine.write.erasure.plan import ErasurePlan
from engine.write.erasure.stored_items import StoredItems


def create_tombstones(data: StoredItems, command: EraseItem, plan: ErasurePlan) -> Sequence[StateFolded]:
    """Return the event that records them, if there are any. An owner who is erased begins anew."""
    values: defaultdict[str, dict[int, float]] = defaultdict(dict)
    if command.owner:
        streams = data.items(root for root, value in data.columns.state.get(STREAM_STATE, {}).items() if value)
        for root in (root for root, stream in streams.items() if stream.owner == command.owner):
            values[STREAM_STATE][root] = 0.0
    elif not command.allow_resending:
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
