"""Find the answers that may repeat what an erasure removes. Forgotten ones count too: their history has their text."""

from collections.abc import Iterable, Iterator

import numpy as np

from engine.database.projections.columns.dependent_answers import is_unused
from engine.database.projections.columns.visibility import Numbers
from engine.database.write.erasure.plan import ReducedItem
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.state import ItemState
from memql.catalog.catalog import ANSWER_KIND, ANSWERED_FROM

_TEXTS = ("question", "content")
_MIN_QUOTED_CHARACTERS = 20
"""Shorter messages, such as "yes", are part of many texts that don't quote them."""


def find_quoting_answers(data: StoredItems, erased: Numbers, entities: Iterable[ReducedItem]) -> dict[int, int]:
    """Return the roots of answers, each with the item for which it is erased: one that it was given, its stream, the
    event with its question or its text, or an entity that has lost a value which it repeats."""
    if ANSWER_KIND not in data.columns.codes:
        return {}
    origins = dict(_find_given_answers(data, erased)) | dict(_find_in_streams(data, erased))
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
