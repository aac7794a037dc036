"""Find the answers that may repeat what an erasure removes. Forgotten ones count too: their history has their text."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

import numpy as np

from engine.database.projections.columns.dependent_answers import is_unused
from engine.database.projections.columns.version_columns import Numbers
from engine.database.write.erasure.plan import ReducedItem
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.answer_query import MAX_LINKED_NODES, AnswerQuery, read_answer_query
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import ANSWER_KIND, ANSWERED_FROM
from memql.types.comparison import as_text
from memql.types.values import Value

_TEXTS = ("question", "content")
_MIN_QUOTED_CHARACTERS = 20
"""Shorter messages, such as "yes", are part of many texts that don't quote them."""

type _QueryTest = Callable[[AnswerQuery, ItemState], bool]
"""Whether a query has read something erased at a version of a node."""


def find_quoting_answers(data: StoredItems, erased: Numbers) -> dict[int, int]:
    """Return the roots of answers, each with the item for which it is erased: one that it was given or that its query
    has read, its stream, or the event with its question or its text."""
    if ANSWER_KIND not in data.columns.codes:
        return {}
    origins = dict(_find_unlinked_readers(data, erased, lambda query, node: True))
    return origins | dict(_find_given_answers(data, erased)) | dict(_find_in_streams(data, erased))


def find_answers_with_values(data: StoredItems, items: Iterable[ReducedItem]) -> dict[int, int]:
    """Return the roots of the answers that repeat a value which one of these items loses, or whose query has read it.
    Each has the origin of that loss."""
    reduced = {each.item.root: each for each in items}
    if not reduced or ANSWER_KIND not in data.columns.codes:
        return {}

    def has_read_lost_value(query: AnswerQuery, node: ItemState) -> bool:
        if node.born > query.position:
            return False
        if node.erased:  # An earlier erasure has emptied this version, so it may have had any of the values.
            return bool(query.properties)

        # Rows can have a value in any form, such as its first letters or a sum.
        values = (node.properties.get(name) for name in query.properties)
        return not set(list_texts(values)).isdisjoint(reduced[node.root].lost_values)

    roots = np.fromiter(reduced, np.int64)
    nodes = dict(_find_readers(data, roots, has_read_lost_value))
    nodes |= _find_mentioning_answers(data, {root: each.lost_values for root, each in reduced.items()})
    return {answer: reduced[node].origin for answer, node in nodes.items()}


def find_answers_with_relations(data: StoredItems, relations: Mapping[int, int]) -> dict[int, int]:
    """Return the roots of the answers that may tell one of these erased relations between nodes that stay. Both are
    mapped to their origins."""
    if not relations or ANSWER_KIND not in data.columns.codes:
        return {}
    rows = data.relation_versions(np.fromiter(relations, np.int64))
    for end in ("source", "target"):
        rows = rows[data.are_of_own_kind(data.relation_column(end)[rows])]

    by_end: dict[int, list[RelationState]] = {}
    for relation in data.index.relations(rows.tolist()).values():
        for root in (relation.source, relation.target):
            by_end.setdefault(root, []).append(relation)
    ends = data.items(by_end)

    def has_followed_relation(query: AnswerQuery, node: ItemState) -> bool:
        followed = (each for each in by_end[node.root] if each.kind in query.relation_types)
        return any(each.source == node.root and each.born <= query.position < each.died for each in followed)

    def list_telling_words(root: int) -> Iterator[str]:
        for relation in by_end[root]:
            yield from _list_names(data, ends[relation.target if relation.source == root else relation.source])
            yield from list_texts(relation.properties.values())

    nodes = dict(_find_readers(data, np.fromiter(by_end, np.int64), has_followed_relation))
    nodes |= _find_mentioning_answers(data, {root: list(list_telling_words(root)) for root in by_end})
    return {answer: relations[by_end[node][0].root] for answer, node in nodes.items()}


def list_texts(values: Iterable[Value]) -> Iterator[str]:
    """Yield these values, and the members of the lists among them, as a text would have them."""
    for value in values:
        members = value if isinstance(value, list) else [value]
        yield from (str(as_text(member)) for member in members if member not in (None, ""))


def _list_names(data: StoredItems, node: ItemState) -> Iterator[str]:
    labels = {node.kind, *node.labels}
    names = {each.name for each in data.catalog.types.name_properties if each.label in labels}
    return list_texts(node.properties.get(name) for name in names)


# Answers that were given an item


def _find_given_answers(data: StoredItems, roots: Numbers) -> Iterable[tuple[int, int]]:
    """Return the answers that were given these items, each with the item, unless it is a shared one left unused."""
    rows = data.relation_rows(roots, ANSWERED_FROM)
    answers, items = data.relation_column("source")[rows], data.relation_column("target")[rows]
    is_included = np.isin(items, roots) & data.are_of_kind(answers, ANSWER_KIND)
    owners = data.columns.column("owner")
    relations = data.index.relations(rows[is_included & (owners[answers] != owners[items])].tolist())
    is_included &= ~np.isin(rows, [row for row, relation in relations.items() if is_unused(relation)])
    return zip(answers[is_included].tolist(), items[is_included].tolist(), strict=True)


def _find_mentioning_answers(data: StoredItems, words: Mapping[int, Sequence[str]]) -> dict[int, int]:
    """Return the answers that were given one of these items and have one of its words, each with that item."""
    given = list(_find_given_answers(data, np.fromiter(words, np.int64)))
    answers = data.items({answer for answer, _ in given})
    return {
        answer: item
        for answer, item in given
        if any(word.casefold() in text.casefold() for text in _read_texts(answers[answer]) for word in words[item])
    }


# Answers from queries


def _find_readers(data: StoredItems, roots: Numbers, test: _QueryTest) -> Iterator[tuple[int, int]]:
    """Yield the answers whose rows may come from one of these nodes and whose query passes the test, each with it."""
    yield from _find_unlinked_readers(data, roots, test)

    given = list(_find_given_answers(data, roots[data.are_of_own_kind(roots)]))
    answers = data.items({answer for answer, _ in given})
    for answer, root in given:
        if query := _read_query(data, answers[answer]):
            versions = (each for each in data.index.read_versions(root) if each.died > query.position)
            if any(test(query, version) for version in versions):
                yield answer, root


def _find_unlinked_readers(data: StoredItems, roots: Numbers, test: _QueryTest) -> Iterator[tuple[int, int]]:
    """Yield the answers whose queries have read too many nodes to link them all, and perhaps one of these."""
    column = data.columns.column
    roots = roots[data.are_of_own_kind(roots)]
    if not len(roots):
        return
    rows = np.flatnonzero(data.relation_column("kind") == data.columns.codes.get(ANSWERED_FROM, -1))
    answers, counts = np.unique(data.relation_column("source")[rows], return_counts=True)
    answers = answers[(counts >= MAX_LINKED_NODES) & (answers > roots.min()) & (answers < len(data.erased_mask))]

    versions = data.columns.versions(roots, data.columns.position)[1].tolist() if len(answers) else []
    nodes = data.index.items(versions).values()
    newest = data.items({node.root for node in nodes if node.erased})
    for root, answer in data.items(answers[data.are_of_kind(answers, ANSWER_KIND)]).items():
        if not (query := _read_query(data, answer)):
            continue
        for node in (node for node in nodes if node.root < root and column("died")[node.dense] > query.position):
            labelled = newest[node.root] if node.erased else node  # An emptied version has lost its labels.
            labels = {node.kind, *labelled.labels}.intersection(query.unlinked_labels)
            is_foreign = node.domain != "organization" and node.owner not in query.owners
            if labels.difference(query.own_labels if is_foreign else ()) and test(query, node):
                yield root, node.root
                break


def _read_query(data: StoredItems, answer: ItemState) -> AnswerQuery | None:
    query = read_answer_query(answer.properties)
    return query and query.before(data.position_of(answer.root))


# Answers in conversations


def _find_in_streams(data: StoredItems, erased: Numbers) -> Iterator[tuple[int, int]]:
    """Yield the answers of erased streams, and those whose question or text was also recorded as an erased event."""
    column = data.columns.column
    count = len(data.erased_mask)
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
