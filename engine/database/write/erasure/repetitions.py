"""Find what repeats an erased item without being derived from it: copies of a message, answers, and what consolidation
has derived from the same event as a memory or fact. That event stays unless it is selected too."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from engine.database.projections.columns.dependent_answers import is_unused
from engine.database.projections.columns.visibility import Mask, Numbers
from engine.database.write.erasure.plan import ReducedItem
from engine.database.write.erasure.stored_items import StoredItems, remaining_roots
from engine.model.answer_query import MAX_LINKED_NODES, read_answer_query
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.model.tombstones import CONTENT_STATE, digest_stream, leaves_tombstone, take_fingerprint
from engine.text.corrections import has_phrase
from engine.text.speakers import is_by_product, is_from_person
from memql.catalog.catalog import ANSWER_KIND, ANSWERED_FROM

_TEXTS = ("question", "content")
_MIN_QUOTED_CHARACTERS = 20
"""Shorter messages, such as "yes", are part of many texts that don't quote them."""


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


# Answers. Forgotten ones count too: their history has their text.


def find_quoting_answers(data: StoredItems, erased: Numbers, entities: Iterable[ReducedItem]) -> dict[int, int]:
    """Return the roots of answers, each with the item for which it is erased: one that it was given, its stream, the
    event with its question or its text, or an entity that has lost a value which it repeats."""
    if ANSWER_KIND not in data.columns.codes:
        return {}
    origins = dict(_find_querying_answers(data, erased))
    origins |= dict(_find_given_answers(data, erased)) | dict(_find_in_streams(data, erased))
    for entity in entities:
        answers = data.items(answer for answer, _ in _find_given_answers(data, np.array([entity.item.root])))
        values = [value.casefold() for value in entity.lost_values]
        for root, answer in answers.items():
            if any(value in text.casefold() for text in _read_texts(answer) for value in values):
                origins[root] = entity.origin
    return origins


def _find_given_answers(data: StoredItems, roots: Numbers) -> Iterable[tuple[int, int]]:
    """Return the answers that were given these items, each with the item, unless it is a shared one left unused."""
    rows = data.relation_rows(roots, ANSWERED_FROM)
    answers, items = data.relation_column("source")[rows], data.relation_column("target")[rows]
    is_included = np.isin(items, roots) & data.are_of_kind(answers, ANSWER_KIND)
    owners = data.columns.column("owner")
    relations = data.index.relations(rows[is_included & (owners[answers] != owners[items])].tolist())
    is_included &= ~np.isin(rows, [row for row, relation in relations.items() if is_unused(relation)])
    return zip(answers[is_included].tolist(), items[is_included].tolist(), strict=True)


def _find_querying_answers(data: StoredItems, roots: Numbers) -> Iterator[tuple[int, int]]:
    """Yield the answers whose queries have read too many nodes to link them all, and perhaps one of these."""
    column = data.columns.column
    roots = roots[data.columns.are_of_kinds(roots, data.catalog.list_own_kinds())]
    if not len(roots):
        return
    rows = np.flatnonzero(data.relation_column("kind") == data.columns.codes.get(ANSWERED_FROM, -1))
    answers, counts = np.unique(data.relation_column("source")[rows], return_counts=True)
    answers = answers[(counts >= MAX_LINKED_NODES) & (answers > roots.min()) & (answers < len(data.erased_mask))]

    versions = data.columns.versions(roots, data.columns.position)[1].tolist() if len(answers) else []
    nodes = data.index.items(versions).values()
    for root, answer in data.items(answers[data.are_of_kind(answers, ANSWER_KIND)]).items():
        if not (query := read_answer_query(answer.properties)):
            continue
        position = query.before(int(column("born")[root])).position
        for node in (node for node in nodes if node.root < root and column("died")[node.dense] > position):
            labels = {node.kind, *node.labels}.intersection(query.unlinked_labels)
            is_foreign = node.domain != "organization" and node.owner not in query.owners
            if labels.difference(query.own_labels if is_foreign else ()):
                yield root, node.root
                break


def _find_in_streams(data: StoredItems, erased: Numbers) -> Iterator[tuple[int, int]]:
    """Yield the answers of erased streams, and those whose question or text was also recorded as an erased event."""
    column, count = data.columns.column, len(data.erased_mask)
    events = erased[data.are_of_kind(erased, "Event")]
    near_streams = np.union1d(erased[data.are_of_kind(erased, "Stream")], column("stream")[events])
    owners = (data.columns.names[code] for code in np.unique(column("owner")[events]).tolist())
    near = [data.columns.find_versions("owner", owner, count) for owner in owners]
    answers = np.unique(np.concatenate([data.columns.by_stream.find(near_streams.tolist(), count), *near]))
    answers = answers[data.are_of_kind(answers, ANSWER_KIND)]
    answers = answers[(column("root")[answers] == answers) & ~data.erased_mask[answers]]
    streams = column("stream")[answers]
    is_in_erased_stream = np.isin(streams, erased)
    yield from zip(answers[is_in_erased_stream].tolist(), streams[is_in_erased_stream].tolist(), strict=True)
    is_near = np.isin(streams, column("stream")[events]) | (
        (streams == 0) & np.isin(column("owner")[answers], column("owner")[events])
    )
    candidates = data.items(answers[is_near & ~is_in_erased_stream])
    events_by_place: dict[int | str, list[ItemState]] = {}
    for event in data.items(events).values() if candidates else ():
        for place in (event.stream, event.owner):
            events_by_place.setdefault(place, []).append(event)
    for root, answer in candidates.items():
        texts, near_events = _read_texts(answer), events_by_place.get(answer.stream or answer.owner, ())
        if origin := next((event.root for event in near_events if _quotes(texts, event)), 0):
            yield root, origin


def _read_texts(answer: ItemState) -> list[str]:
    return [text.strip() for name in _TEXTS if isinstance(text := answer.properties.get(name), str) and text.strip()]


def _quotes(texts: Iterable[str], event: ItemState) -> bool:
    content = str(event.properties.get("content", "")).strip()
    pairs = (sorted((text, content), key=len) for text in texts)
    return any(short == long or (len(short) >= _MIN_QUOTED_CHARACTERS and short in long) for short, long in pairs)
