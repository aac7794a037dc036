"""Add an owner's unfinished tasks and goals, and their threads, to a graph of entities and facts."""

from dataclasses import replace
from functools import cache

import numpy as np

from engine.database.graph_view.layout import Links
from engine.database.graph_view.subgraph import GraphRequest, Subgraph, select_subgraph
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.lookup import find_entities
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions, read_sentence_links, read_tracked_items
from engine.model.state import ItemState
from engine.text.speakers import THE_USER, find_speaker
from memql.catalog.kinds import FINISHED_STATUSES, WORK_KINDS

_WEIGHT = 0.5
"""That of a link to an item: less than that of a fact."""
_RESERVED_SHARE = 0.4
"""Share of the nodes that is kept for the items. Entities that are named together would leave no room for them."""


def select_owner_graph(view: ReadView, request: GraphRequest, owner: str) -> Subgraph:
    """Return the graph of an owner's facts, with as many of the newest items as fit. A derived one has a link from the
    entity of its speaker, with the row of the relation to its first sentence."""
    work = view.items(list_own_versions(view.scope, owner, *WORK_KINDS).tolist())
    items = [item for item in work if item.properties.get("status") not in FINISHED_STATUSES]
    items += read_tracked_items(view, owner, ["Insight"]).get("thread", ())
    reserved = min(len(items), int(_RESERVED_SHARE * request.max_nodes)) if request.co_mentions else 0
    graph = select_subgraph(view, replace(request, max_nodes=request.max_nodes - reserved))
    shown = sorted(items, key=lambda item: -item.valid_from)[: max(0, request.max_nodes - len(graph.roots))]
    speakers, ends, rows = _link_speakers(view, shown, owner, set(graph.roots.tolist())).T
    roots = np.union1d(graph.roots, np.array([item.root for item in shown], np.int64))
    old = np.searchsorted(roots, graph.roots)
    sources, targets = np.searchsorted(roots, speakers), np.searchsorted(roots, ends)
    degrees = np.bincount(np.concatenate([sources, targets]), minlength=len(roots))
    degrees[old] += graph.degrees
    links = Links(
        np.concatenate([old[graph.links.sources], sources]),
        np.concatenate([old[graph.links.targets], targets]),
        np.concatenate([graph.links.weights, np.full(len(rows), _WEIGHT)]),
    )
    return replace(
        graph, roots=roots, degrees=degrees, rows=np.concatenate([graph.rows, rows]), links=links,
        node_total=graph.node_total + len(items), relation_total=graph.relation_total + len(rows),
    )  # fmt: skip


def _link_speakers(view: ReadView, items: list[ItemState], owner: str, entities: set[int]) -> Numbers:
    """Return the root of the speaker, that of the item and the row of the relation, for each item whose speaker is one
    of these entities. Shape: (links, 3)."""

    @cache
    def find_entity(name: str) -> int | None:
        named = find_entities(view, name, owners=frozenset({owner}))
        return next((entity.root for entity in named if entity.root in entities), None)

    links = [own[0] for own in read_sentence_links(view, items).values()]
    memories = view.last_known_items([link.memory for link in links])
    triples = [
        (speaker, link.relation.source, link.relation.row)
        for link, memory in zip(links, memories, strict=True)
        if (speaker := find_entity(find_speaker(memory) or THE_USER)) is not None
    ]
    return np.array(triples, np.int64).reshape(-1, 3)
