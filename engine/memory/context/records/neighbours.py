"""Find the neighbours of a typed node in one of its fields, and choose among them without reading them."""

from collections.abc import Set
from dataclasses import replace

import numpy as np

from engine.database.projections.columns.adjacency import RelationSteps
from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.texts.word_query import look_up_scores
from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.memory.context.corpus import Corpus
from engine.model.state import ItemState
from memql.catalog.prompt_rules import ShownRelation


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


def select_steps(corpus: Corpus, steps: RelationSteps, named_roots: Set[int], count: int) -> RelationSteps:
    """Return the steps to the nodes that are named, then to those with words of the request, then the newest."""
    if len(steps.rows) == 1:
        return steps

    scope = corpus.view.scope
    versions = scope.visible_versions(steps.ends)
    mask = np.zeros(scope.count, np.bool_)
    mask[versions] = True
    scores = look_up_scores(corpus.words.search(mask=mask, limit=count), versions)

    is_named = np.isin(steps.ends, list(named_roots))
    order = np.lexsort((-steps.rows, -scores, ~is_named))
    return steps.take(order[:count])


def list_distinct_ends(steps: RelationSteps) -> Numbers:
    """Return the roots of the neighbours, each once, in the order in which they were related."""
    ends = steps.ends[np.argsort(steps.rows)]
    _, first_places = np.unique(ends, return_index=True)
    roots: Numbers = ends[np.sort(first_places)]
    return roots
