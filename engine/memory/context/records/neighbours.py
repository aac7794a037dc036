"""Find the neighbours of a typed node in one of its fields, and choose among them without reading them."""

from collections.abc import Callable, Set
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.adjacency import RelationSteps
from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.texts.word_query import look_up_scores
from engine.database.query.item_queries.typed_nodes import TypedNodes, read_relation_property
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.memory.context.corpus import Corpus
from engine.memory.context.records.magnitudes import measure_values
from engine.model.state import ItemState
from memql.catalog.prompt_rules import ShownRelation

_MAX_SCREENED_RELATIONS = 30
"""Three times as many as a line shows."""


class RequestedNames(NamedTuple):
    """The `roots` of the nodes that a request names, and a test of whether it has a part of a node's name."""

    roots: Set[int]
    has_part: Callable[[ItemState], bool]


def follow_field(view: ReadView, node: ItemState, field: ShownRelation) -> RelationSteps:
    """Return the steps from a node to its visible neighbours in a field."""
    steps = view.expand([node.root], field.direction, [field.type])
    steps = steps.take(view.scope.columns.are_of_kinds(steps.ends, view.catalog.list_own_kinds()))

    # Writes are checked, so the labels need to be read only if the types allow several at the other end.
    rules = view.catalog.types.by_relation_type[field.type]
    end_labels = {rule.target if field.direction == "out" else rule.source for rule in rules}
    if len(end_labels) <= 1 or not len(steps.ends):
        return steps

    graph = LazyGraph(replace(view, catalog=view.own_catalog), view.now)
    versions = view.scope.visible_versions(steps.ends)
    return steps.take(TypedNodes(graph, field.label).contains(versions))


def select_steps(
    corpus: Corpus, field: ShownRelation, steps: RelationSteps, names: RequestedNames, count: int
) -> RelationSteps:
    """Return the steps to the nodes that are named, and then others in the field's order. Among equals, those with
    words of the request go first, and then the newest."""
    if len(steps.rows) == 1:
        return steps

    view = corpus.view
    versions = view.scope.visible_versions(steps.ends)
    mask = np.zeros(view.scope.count, np.bool_)
    mask[versions] = True
    hits = corpus.words.search(mask=mask, limit=count)
    scores = look_up_scores(hits, versions)

    is_named = np.isin(steps.ends, list(names.roots))
    # Otherwise the order would hide the "Electric Kettle" from a request about "the kettle".
    is_partly_named = np.isin(steps.ends, [node.root for node in view.items(hits[0]) if names.has_part(node)])

    order = np.lexsort((-steps.rows, -scores, _rank_steps(view, field, steps), ~is_partly_named, ~is_named))
    return steps.take(order[:count])


def sort_steps(view: ReadView, field: ShownRelation, steps: RelationSteps) -> RelationSteps:
    """Return all steps in the field's order. Equal ones stay in the order in which they were related."""
    return steps.take(np.lexsort((steps.rows, _rank_steps(view, field, steps))))


def select_distinct_ends(view: ReadView, field: ShownRelation, steps: RelationSteps, count: int) -> Numbers:
    """Return the roots of the first neighbours in the field's order, each once. Of equal ones, these are the last that
    were related, in the order of that."""
    ranks = _rank_steps(view, field, steps)
    order = np.lexsort((steps.rows, ranks))
    _, first_places = np.unique(steps.ends[order], return_index=True)

    firsts = order[first_places]
    best = np.lexsort((-steps.rows[firsts], ranks[firsts]))[:count]
    places = np.sort(first_places[best])
    roots: Numbers = steps.ends[order[places]]
    return roots


def _rank_steps(view: ReadView, field: ShownRelation, steps: RelationSteps) -> NDArray[np.float64]:
    """Return a number for each step, the lowest for the first in the field's order. Those without a value are last."""
    order = field.order
    if order is None or len(steps.rows) <= 1:
        return np.zeros(len(steps.rows))

    # Screening would read each relation with all its texts, so only the leading ones are screened below.
    graph = LazyGraph(replace(view, catalog=view.own_catalog, redact_relation=None), view.now)
    match order.source:
        case "weight":
            magnitudes = steps.weights
        case "relation":
            magnitudes = measure_values(read_relation_property(graph, order.name, steps.rows), graph)
        case "neighbour":
            versions = view.scope.visible_versions(steps.ends)
            magnitudes = measure_values(TypedNodes(graph, field.label).read_property(order.name, versions), graph)

    ranks = -magnitudes if order.is_descending else magnitudes
    ranks = np.where(magnitudes > -np.inf, ranks, np.inf)
    if order.source == "relation" and view.redact_relation:
        return _screen_ranks(view, order.name, steps, ranks)
    return ranks


def _screen_ranks(view: ReadView, name: str, steps: RelationSteps, ranks: NDArray[np.float64]) -> NDArray[np.float64]:
    """Keep only the ranks of the leading relations whose value isn't withheld, as a date in a text can be."""
    leading = np.lexsort((-steps.rows, ranks))[:_MAX_SCREENED_RELATIONS]
    stored_relations = replace(view, redact_relation=None).relations(steps.rows[leading])

    screened_ranks = ranks.copy()
    has_texts = False
    for place, stored in zip(leading, stored_relations, strict=True):
        if isinstance(stored.properties.get(name), str):
            has_texts = True
            (screened,) = view.relations([stored.row])
            if name not in screened.properties:
                screened_ranks[place] = np.inf

    if has_texts:  # Those behind them would move up without being screened.
        screened_ranks[np.isin(np.arange(len(ranks)), leading, invert=True)] = np.inf
    return screened_ranks
