"""Find what repeats an erased item without being derived from it: copies of a message, and what consolidation has
derived from the same event as a memory or fact. That event stays unless it is selected too."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.write.erasure.stored_items import StoredItems, remaining_roots
from engine.model.documents import is_section
from engine.model.retained_items import Retention
from engine.model.state import ItemState
from engine.model.tombstones import (
    CONTENT_STATE,
    ECHO_STATE,
    digest_id,
    digest_stream,
    leaves_tombstone,
    take_fingerprint,
)
from engine.text.corrections import has_phrase
from engine.text.speakers import is_by_product, is_from_person


def find_remaining_copies(data: StoredItems, items: Iterable[ItemState], is_erased: Mask) -> Iterator[tuple[int, int]]:
    """Yield the events that stay although they may repeat one of the erased `items`, each with that one. This needs
    none of its content, so the result is the same before and after the erasure."""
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


def find_marked_echoes(data: StoredItems, roots: Iterable[int]) -> dict[int, Retention]:
    """Return the messages that an erasure has marked for repeating one of these items."""
    marks = data.columns.state.get(ECHO_STATE, {})
    origins = {digest_id(item): root for root, item in data.items(roots).items()} if marks else {}
    return {root: Retention("source", origins[mark]) for root, mark in marks.items() if mark in origins}


def find_unquoted_events(data: StoredItems, roots: Numbers, is_erased: Mask) -> dict[int, int]:
    """Return those of these items that are remaining events whose memory is erased, each with that memory."""
    events = remaining_roots(roots[data.are_of_kind(roots, "Event")], is_erased)
    sources, targets = data.current_relations(events, "DERIVED_FROM")
    is_erased_memory = is_erased[sources] & data.are_of_kind(sources, "Memory")
    memories = dict(zip(targets[is_erased_memory].tolist(), sources[is_erased_memory].tolist(), strict=True))
    return {
        root: memories[root]
        for root, event in data.items(memories).items()
        # An earlier erasure has removed the key. A memory that a client derived from the event never had it.
        if not (memory := data.index.memory_root(event)) or is_erased[memory]
    }


def find_restating_facts(data: StoredItems, roots: Numbers, is_erased: Mask) -> Iterator[tuple[int, int]]:
    """Yield the facts that come from the sentences of one of these facts alone and have its object, each with that
    one. "I moved to Porto" gives both the move and the home."""
    for root, fact in data.items(roots[data.are_of_kind(roots, "Fact")]).items():
        sentences = {sentence for sentence in _find_sentences(data, root) if not is_erased[sentence[0]]}
        if not sentences:
            continue
        others = remaining_roots(data.current_relations({each[0] for each in sentences}, "DERIVED_FROM")[0], is_erased)
        for other_root, other in data.items(others[data.are_of_kind(others, "Fact")]).items():
            has_object = has_phrase(str(other.properties.get("text")), str(fact.properties.get("object") or ""))
            if has_object and _find_sentences(data, other_root) <= sentences:
                yield other_root, root


def _find_sentences(data: StoredItems, fact: int) -> set[tuple[int, object]]:
    """Return the sources of a fact, each with the character at which its sentence begins."""
    rows = data.current_relation_rows([fact], "DERIVED_FROM")
    rows = rows[data.relation_column("source")[rows] == fact]
    return {(each.target, each.properties.get("start")) for each in data.index.relations(rows.tolist()).values()}
