"""Find the events that stay although they may repeat an erased message. This needs none of its content, so the result
is the same before and after the erasure."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from engine.database.projections.columns.visibility import Mask
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.model.tombstones import CONTENT_STATE, digest_stream, leaves_tombstone, take_fingerprint
from engine.text.speakers import is_by_product, is_from_person


def find_remaining_copies(data: StoredItems, items: Iterable[ItemState], is_erased: Mask) -> Iterator[tuple[int, int]]:
    """Yield the roots of these events, each with that of one of the erased `items`."""
    by_stream: defaultdict[int, list[ItemState]] = defaultdict(list)
    for item in items:
        if item.kind == "Event" and not is_erased[item.stream]:
            by_stream[item.stream].append(item)
    for root, stream in data.items(by_stream).items():
        roots = data.stream_events([root])
        events = [each for _, each in sorted(data.items(roots[~is_erased[roots]]).items()) if not is_section(each)]
        digest = digest_stream(stream)
        origins = {_digest_content(data, digest, each): each.root for each in by_stream[root]}
        for event in events:
            if origin := origins.get(take_fingerprint(digest, event.properties).content):
                yield event.root, origin
        yield from _find_in_turns(events, by_stream[root])
        later, earlier = data.current_relations([each.root for each in by_stream[root]], "SUPERSEDES")
        yield from (pair for pair in zip(later.tolist(), earlier.tolist(), strict=True) if not is_erased[pair[0]])


def _digest_content(data: StoredItems, stream: float, event: ItemState) -> float | None:
    if event.erased:
        return data.columns.state.get(CONTENT_STATE, {}).get(event.root)
    return take_fingerprint(stream, event.properties).content if leaves_tombstone(event) else None


def _find_in_turns(events: Sequence[ItemState], erased: Sequence[ItemState]) -> Iterator[tuple[int, int]]:
    """Yield the calls of tools and the discarded answers between an erased message and the next one of a person. No
    list of memories shows them, so they are easily overlooked."""
    origin, erased_roots = 0, {each.root for each in erased}
    for event in sorted([*events, *erased], key=lambda each: each.root):
        if event.root in erased_roots or is_from_person(event):
            origin = event.root if event.root in erased_roots else 0
        elif origin and is_by_product(event):
            yield event.root, origin
