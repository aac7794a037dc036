"""Say which nodes of a type are the user's, and put those first that a request is about, and then the latest."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.memory.context.records.intent import MIN_OWN_INTENT
from engine.memory.context.records.lookup import MAX_LISTED, SAMPLE_SIZE, Lookup, OwnNodes, RecordList
from engine.memory.reads.user_fields import may_stand_for_reader
from memql.catalog.prompt_rules import NodeDisplay

_MIN_WORD_WEIGHT = 1.2
_MIN_RARE_WORD_WEIGHT = 2.5
"""What a word of a name needs if nothing else says that the request is about the user's records."""
_MAX_NEIGHBOURS = 50
"""Of more, only those are read that the text index finds for the request."""
_SHARE_OF_BEST = 0.6
_MAX_COMPARED = 1_000
"""Of more nodes, only the latest are compared with the words of the request."""


class NamedNeighbour(NamedTuple):
    """A node that the request names by a part of its name, and the versions of the user's nodes that lead to it."""

    display: NodeDisplay
    version: int
    linked: Numbers


def may_be_own(lookup: Lookup, display: NodeDisplay) -> bool:
    nearby_types = [display, *(path.origin for path in lookup.list_paths(display))]
    return lookup.is_by_users(display) or any(nearby.user_property for nearby in nearby_types)


def list_own_nodes(lookup: Lookup, display: NodeDisplay) -> Iterator[OwnNodes]:
    """Yield the node that is the user, or those that they own, or those to which their node leads."""
    if display.user_property:
        if versions := _find_user_nodes(lookup, display):
            yield OwnNodes(display, np.array(versions), "that is the user")
        return

    if lookup.is_by_users(display):
        masks = {"of the user": lookup.find_own_nodes(display)}
    else:
        paths = [path for path in lookup.list_paths(display) if path.origin.user_property]
        masks = {
            f"related to the user by {path.type}": lookup.follow(path, _find_user_nodes(lookup, path.origin))
            for path in paths
        }
    for selection, mask in masks.items():
        if len(nodes := lookup.view.scope.list_versions(mask)):
            yield OwnNodes(display, nodes, selection)


def _find_user_nodes(lookup: Lookup, display: NodeDisplay) -> list[int]:
    view = lookup.view
    return [
        node.dense
        for node in view.items(lookup.find_by_key(display, display.user_property, view.scope.principal.id))
        if may_stand_for_reader(view, node, display.user_property)
    ]


def find_named_neighbours(lookup: Lookup, own: OwnNodes) -> list[NamedNeighbour]:
    """Return the neighbours of the user's nodes whose names have a word of the request: "the mat that I bought"."""
    view = lookup.view
    is_about_own = lookup.intent.own >= MIN_OWN_INTENT

    # The last word of a name says what the thing is, so it needs less weight than the others: a "Desk Lamp" is a lamp.
    words = lookup.search_words
    min_weight = _MIN_WORD_WEIGHT if is_about_own else _MIN_RARE_WORD_WEIGHT
    telling_terms = tokenize_query(" ".join(word.text for word in words if word.weight >= min_weight)).keys()
    nouns = tokenize_query(lookup.text if is_about_own else " ".join(word.text for word in words)).keys()

    named = []
    roots = view.scope.columns.column("root")[own.versions]
    for field in own.display.relations if nouns else ():
        display = view.prompt_rules.displays[field.label]
        if not (display.has_name or is_about_own):  # The words in a key are mostly those of its type.
            continue
        steps = view.expand(roots, field.direction, [field.type])
        ends = view.scope.visible_versions(steps.ends)

        for node in view.items(_narrow_neighbours(lookup, display, ends)):
            terms = list(tokenize_query(str(node.properties.get(display.caption, ""))))
            if not (telling_terms.isdisjoint(terms) and nouns.isdisjoint(terms[-1:])):
                linked = own.versions[np.isin(roots, steps.origins[ends == node.dense])]
                named.append(NamedNeighbour(display, node.dense, linked))
    return named


def _narrow_neighbours(lookup: Lookup, display: NodeDisplay, versions: Numbers) -> Numbers:
    versions = np.unique(versions[lookup.find_nodes(display)[versions]])
    if len(versions) <= _MAX_NEIGHBOURS:
        return versions
    return lookup.corpus.words.search(mask=lookup.to_mask(versions), limit=SAMPLE_SIZE)[0]


def select_latest(lookup: Lookup, own: OwnNodes, matches: Sequence[int] = ()) -> RecordList:
    """Return the first of the nodes: the `matches` in their order, and then the latest."""
    leading = list(dict.fromkeys(matches))[:MAX_LISTED]
    versions = list(dict.fromkeys([*leading, *sort_by_time(lookup, own.display, own.versions)[:MAX_LISTED].tolist()]))

    if len(own.versions) == 1:
        selection = own.selection
    elif 0 < len(leading) < len(own.versions):
        selection = f"{own.selection}, first what the request is about, then the latest"
    else:
        selection = f"{own.selection}, the latest first"
    return RecordList(own.display, versions[:MAX_LISTED], len(own.versions), selection, own=own, matches=leading)


def select_asked(lookup: Lookup, own: OwnNodes, linked: Sequence[int] = ()) -> RecordList:
    """Return a few nodes whole, first those that are `linked` to what the request names. Of many, return the latest,
    and those with words or times of the request: "When did I buy the kettle?"."""
    if len(own.versions) <= MAX_LISTED:
        leading = sort_by_time(lookup, own.display, own.versions[np.isin(own.versions, linked)])
        return select_latest(lookup, own, leading.tolist())

    latest = sort_by_time(lookup, own.display, own.versions)
    versions = latest[(np.arange(len(latest)) < _MAX_COMPARED) | np.isin(latest, linked)][: 2 * _MAX_COMPARED]
    scores = _score_words(lookup, own.display, versions) + np.isin(versions, linked)
    for span in lookup.request.question.time_spans:
        times = lookup.read_times(own.display, versions)
        scores += (span.start <= times) & (times < span.end)
    if not scores.any():
        return select_latest(lookup, own)

    # The latest one stays, since "Has it shipped?" matches those that have, and means the one that hasn't.
    rows = np.flatnonzero(scores >= _SHARE_OF_BEST * scores.max())
    chosen = versions[np.union1d([0], rows)[:SAMPLE_SIZE]].tolist()
    matches = versions[rows[:SAMPLE_SIZE]].tolist()
    selection = f"{own.selection}, the latest and then some that match the request"
    return RecordList(own.display, chosen, len(own.versions), selection, own=own, matches=matches)


def sort_by_time(lookup: Lookup, display: NodeDisplay, versions: Numbers) -> Numbers:
    """Return the latest first: by the type's time, and else by their creation."""
    roots = lookup.view.scope.columns.column("root")[versions]
    return versions[np.lexsort((-roots, -lookup.read_times(display, versions)))]


def _score_words(lookup: Lookup, display: NodeDisplay, versions: Numbers) -> np.ndarray:
    """Return how well each node, or one of its neighbours, matches the words of the request."""
    view = lookup.view
    words = lookup.corpus.words
    roots = view.scope.columns.column("root")[versions]
    order = np.argsort(roots)
    scores = words.scores(versions).copy()
    for field in display.relations:
        steps = view.expand(roots, field.direction, [field.type])
        steps = steps.take(np.arange(min(len(steps.rows), MAX_LISTED * _MAX_COMPARED)))
        rows = order[np.searchsorted(roots, steps.origins, sorter=order)]
        np.maximum.at(scores, rows, words.scores(view.scope.visible_versions(steps.ends)))
    return scores
