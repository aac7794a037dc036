"""Select the part of a graph to show: the strongest nodes or those around some items, and their strongest relations."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from engine.database.graph_view.co_mentions import NO_PAIRS, CoMentions, Pairs, unite_pairs
from engine.database.graph_view.layout import Links
from engine.database.graph_view.readable_pairs import choose_entities, choose_lines
from engine.database.projections.columns.adjacency import Direction, RelationSteps
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.item_queries.adopted_nodes import select_kinds
from engine.database.read.read_view import ReadView
from memql.catalog.adoption import list_declared_kinds
from memql.types.plain_nodes import PLAIN_KIND

HIDDEN_KINDS = (
    "Event",
    "Stream",
    "SavedQuery",
    "RetentionRule",
    "ConsolidationRun",
    "AgentAnswer",
    "AgentCall",
    "AccessGrant",
    "GrantResponse",
    "ModelReading",
    "ModelClaim",
)
"""Kinds that a graph leaves out unless they are requested: the memories of events have the same texts."""
MIN_ENTITIES = 30
"""Nodes up to which a graph of facts is filled with entities that no fact connects, so that a new tenant has a
picture. More of them would hide the facts."""
_FACT_WEIGHT = 1.5
"""What a fact counts when entities are chosen: more than the strongest co-mention, which has 1."""
_SHORTLIST_FACTOR = 3
"""Entities whose co-mentions are confirmed, for each that a graph may have."""
_MIN_CHARACTERS, _CHARACTERS_PER_NODE = 500_000, 500
"""Text that is read to confirm co-mentions: at least, and in a large graph."""


@dataclass(frozen=True, slots=True)
class GraphRequest:
    """What a graph contains. Without `seeds`, identities by root, it has the strongest part of the tenant.

    `hops` is how many relations away from a seed a node may be. Empty `kinds` stand for all but `HIDDEN_KINDS`, and
    `relation_kinds` of None for all. With `facts_as_relations`, the nodes are entities whatever these kinds are, and a
    relation is a fact, from its subject to its object. With `owner`, the nodes are that owner's, or else the facts are.
    With `co_mentions` too, entities are also connected if they are named together, in that owner's memories.
    """

    seeds: tuple[int, ...] | None
    hops: int
    kinds: tuple[str, ...]
    relation_kinds: tuple[str, ...] | None
    min_weight: float
    max_nodes: int
    max_relations: int
    facts_as_relations: bool = False
    owner: str | None = None
    co_mentions: bool = False


@dataclass(frozen=True, slots=True)
class Subgraph:
    """Nodes by root, in ascending order, with the number of all of their relations; the row numbers of the relations
    between them, and the nodes that these connect. The row of a fact is that of its OBJECT relation.

    The totals also count what was left out because of a limit.
    """

    roots: Numbers
    degrees: Numbers
    rows: Numbers
    links: Links
    node_total: int
    relation_total: int
    co_mentions: Pairs = NO_PAIRS
    co_mention_total: int = 0

    @property
    def co_mention_links(self) -> Links:
        sources, targets = np.searchsorted(self.roots, self.co_mentions.ends).T
        return Links(sources, targets, self.co_mentions.weights)

    @property
    def all_links(self) -> Links:
        """The relations and the co-mentions: both pull their ends together."""
        parts = self.links, self.co_mention_links
        return Links(
            np.concatenate([each.sources for each in parts]),
            np.concatenate([each.targets for each in parts]),
            np.concatenate([each.weights for each in parts]),
        )


def select_subgraph(view: ReadView, request: GraphRequest) -> Subgraph:
    """Return the requested part of the graph. Raise `RefusedError` if it reads too many relations."""
    candidates = _find_candidates(view, ["Entity"] if request.facts_as_relations else request.kinds)
    if request.owner is not None and not request.facts_as_relations:
        candidates &= _is_owned(view, np.arange(len(candidates)), request.owner)
    co_mentions, pairs = None, None
    if request.co_mentions:
        max_characters = max(_MIN_CHARACTERS, _CHARACTERS_PER_NODE * request.max_nodes)
        co_mentions = CoMentions(view, np.flatnonzero(candidates), request.owner, request.min_weight, max_characters)
    if request.seeds is None and co_mentions:
        roots, node_total, pairs = _select_named_entities(view, candidates, request, co_mentions)
    elif request.seeds is None and request.facts_as_relations:
        roots, node_total = _select_entities(view, candidates, request)
    elif request.seeds is None:
        roots, node_total = _select_strongest(view, candidates, request)
    else:
        roots, node_total, pairs = _select_neighbourhood(view, candidates, request, co_mentions)
    graph = _connect(view, roots, node_total, request)
    return graph if pairs is None else _add_co_mentions(graph, pairs, request)


def _connect(view: ReadView, roots: Numbers, node_total: int, request: GraphRequest) -> Subgraph:
    """Return the graph of these nodes, with the strongest relations between them."""
    steps = _expand(view, roots, "out", request)
    inner = np.flatnonzero(np.isin(steps.ends, roots) & (steps.ends != steps.origins))
    degrees = _count_by_node(view, steps.origins) + _count_by_node(view, _expand(view, roots, "in", request).origins)
    # The strongest relations first, but each node keeps some, however many the others have.
    strengths = steps.weights[inner] / np.minimum(degrees[steps.origins[inner]], degrees[steps.ends[inner]])
    selection = np.sort(inner[np.argsort(-strengths, kind="stable")[: request.max_relations]])
    sources, targets = (np.searchsorted(roots, ends[selection]) for ends in (steps.origins, steps.ends))
    links = Links(sources, targets, steps.weights[selection])
    return Subgraph(roots, degrees[roots], steps.rows[selection], links, node_total, len(inner))


def _add_co_mentions(graph: Subgraph, pairs: Pairs, request: GraphRequest) -> Subgraph:
    """Return the graph with those of these pairs that it has room for. An arrow says more than a line beside it."""
    facts = np.unique(np.sort(graph.roots[np.stack([graph.links.sources, graph.links.targets], axis=1)]), axis=0)
    arrows = set(map(tuple, facts.tolist()))
    pairs = pairs.take(np.flatnonzero(np.isin(pairs.ends, graph.roots).all(axis=1)))
    pairs = pairs.take(np.array([tuple(ends) not in arrows for ends in pairs.ends.tolist()], np.bool_))
    lines = choose_lines(pairs, facts, np.array(request.seeds or (), np.int64), request.max_relations - len(graph.rows))
    degrees = graph.degrees + np.bincount(np.searchsorted(graph.roots, lines.ends.ravel()), minlength=len(graph.roots))
    return replace(graph, degrees=degrees, co_mentions=lines, co_mention_total=len(pairs.weights))


def _find_candidates(view: ReadView, kinds: Sequence[str]) -> Mask:
    """Return, by root, the visible identities of these kinds."""
    scope = view.scope
    visible = select_kinds(view, scope.visible_mask, kinds)
    if not kinds:
        visible = visible & ~scope.visible_of_kinds(*HIDDEN_KINDS)
    mask = np.zeros(scope.count, np.bool_)
    mask[scope.columns.column("root")[np.flatnonzero(visible)]] = True
    return mask


def _select_strongest(view: ReadView, candidates: Mask, request: GraphRequest) -> tuple[Numbers, int]:
    """Return the candidates whose relations with other candidates have the highest total weight, and their number
    without the limit. Of equal ones, the newest are returned."""
    steps = _expand(view, np.flatnonzero(candidates), "out", request)
    inner = np.flatnonzero(candidates[steps.ends] & (steps.ends != steps.origins))
    strengths = np.zeros(len(candidates))
    for ends in (steps.origins[inner], steps.ends[inner]):
        strengths += np.bincount(ends, steps.weights[inner], len(candidates))
    has_relations = strengths > 0
    # A tenant without relations still has a picture, and so has a node that somebody has just created.
    own_kinds = [PLAIN_KIND, *list_declared_kinds(view.catalog, view.catalog.kinds)]
    selected = has_relations | (candidates & _find_candidates(view, own_kinds)) if has_relations.any() else candidates
    return _take_strongest(np.flatnonzero(selected), strengths, request.max_nodes)


def _select_entities(view: ReadView, entities: Mask, request: GraphRequest) -> tuple[Numbers, int]:
    """Return both ends of the facts between the most connected entities, with others as in `_fill`, and the number of
    entities without the limit. Choosing entities one by one would show many without any of their neighbours."""
    pairs = _find_fact_ends(view, entities, request)
    fact_counts = _count_by_node(view, pairs.ravel())
    # The less connected end counts first, or one entity with many facts would fill the picture with its neighbours.
    weaker, stronger = np.sort(fact_counts[pairs], axis=1).T
    ends = pairs[np.lexsort((-pairs.max(axis=1), -stronger, -weaker))].ravel()
    connected: Numbers = np.sort(ends[np.sort(np.unique(ends, return_index=True)[1])[: request.max_nodes]])
    return _fill(view, connected, entities, fact_counts > 0, request)


def _select_named_entities(
    view: ReadView, entities: Mask, request: GraphRequest, co_mentions: CoMentions
) -> tuple[Numbers, int, Pairs]:
    """Return the entities that facts and co-mentions connect best, with others as in `_fill`, the number of entities
    without the limit, and at least the co-mentions between those that are returned."""
    facts = np.sort(_find_fact_ends(view, entities, request))

    def choose(pairs: Pairs, limit: int) -> Numbers:
        united = unite_pairs([Pairs(facts, np.full(len(facts), _FACT_WEIGHT)), pairs])
        return choose_entities(united, co_mentions.memory_counts, limit)

    estimate = co_mentions.estimate()
    shortlist = choose(estimate, _SHORTLIST_FACTOR * request.max_nodes)
    pairs = co_mentions.confirm(shortlist, shortlist)
    # Only the shortlist was read, so any other entity that shares a memory may be connected.
    is_connected = _count_by_node(view, np.concatenate([facts, pairs.ends]).ravel()) > 0
    is_connected[np.setdiff1d(estimate.ends, shortlist)] = True
    return *_fill(view, choose(pairs, request.max_nodes), entities, is_connected, request), pairs


def _find_fact_ends(view: ReadView, entities: Mask, request: GraphRequest) -> Numbers:
    """Return the subject and the object of each fact between two of these entities. Shape: (facts, 2)."""
    steps = _expand(view, np.flatnonzero(entities), "out", request)
    ends: Numbers = np.stack([steps.origins, steps.ends], axis=1)[entities[steps.ends] & (steps.ends != steps.origins)]
    return ends


def _fill(
    view: ReadView, connected: Numbers, entities: Mask, is_connected: Mask, request: GraphRequest
) -> tuple[Numbers, int]:
    """Return the `connected` entities, and up to `MIN_ENTITIES` those unconnected ones that have most relations of any
    kind: for an owner, only subjects of their facts. Also return the number of entities without the limit."""
    others, total = np.flatnonzero(entities & ~is_connected), int(entities.sum())
    if request.owner is not None:
        facts = view.expand(others, "in", ["SUBJECT"])
        others = np.unique(facts.origins[_is_owned(view, facts.ends, request.owner)])
        total = len(others) + int(np.count_nonzero(is_connected))
    if (missing := min(MIN_ENTITIES, request.max_nodes) - len(connected)) <= 0:
        return connected, total
    degrees = _count_by_node(view, view.expand(others, "in").origins)
    return np.union1d(connected, _take_strongest(others, degrees.astype(np.float64), missing)[0]), total


def _select_neighbourhood(
    view: ReadView, candidates: Mask, request: GraphRequest, co_mentions: CoMentions | None
) -> tuple[Numbers, int, Pairs | None]:
    """Return the seeds and the candidates near them, those with the strongest relations if there are too many, their
    number without the limit, and at least the co-mentions between them."""
    assert request.seeds is not None
    selected = np.unique(np.array(request.seeds, np.int64))
    if request.facts_as_relations:
        selected = selected[candidates[selected]]
    frontier, total = selected, len(selected)
    selected = frontier = selected[-request.max_nodes :]
    confirmed = []
    for _ in range(request.hops):
        view.check_deadline()
        strengths = np.zeros(len(candidates))
        for steps in (_expand(view, frontier, "out", request), _expand(view, frontier, "in", request)):
            strengths += np.bincount(steps.ends, steps.weights, len(candidates))
        if co_mentions:
            confirmed.append(pairs := co_mentions.confirm(frontier))
            strengths += np.bincount(pairs.ends.ravel(), np.repeat(pairs.weights, 2), len(candidates))
        strengths[selected] = 0
        neighbours = np.flatnonzero((strengths > 0) & candidates)
        frontier, count = _take_strongest(neighbours, strengths, request.max_nodes - len(selected))
        total += count
        selected = np.union1d(selected, frontier)
        if not len(frontier):
            break
    return selected, total, unite_pairs([*confirmed, co_mentions.confirm(frontier, frontier)]) if co_mentions else None


def _take_strongest(roots: Numbers, strengths: NDArray[np.float64], limit: int) -> tuple[Numbers, int]:
    order = np.lexsort((-roots, -strengths[roots]))
    return np.sort(roots[order[:limit]]), len(roots)


def _expand(view: ReadView, roots: Numbers, direction: Direction, request: GraphRequest) -> RelationSteps:
    """Return the relations from these identities that are strong enough, with weights from 0.05 to 1."""
    if request.facts_as_relations:
        steps = _follow_facts(view, roots, direction, request.owner)
    else:
        steps = view.expand(roots, direction, request.relation_kinds)
    selection = np.flatnonzero(steps.weights >= request.min_weight)
    weights = np.clip(steps.weights[selection], 0.05, 1)
    return RelationSteps(steps.rows[selection], steps.origins[selection], steps.ends[selection], weights)


def _follow_facts(view: ReadView, entities: Numbers, direction: Direction, owner: str | None) -> RelationSteps:
    """Return a step for each visible fact of these entities: "out" from its subject to its object, "in" the reverse."""
    near_kind, far_kind = ("SUBJECT", "OBJECT") if direction == "out" else ("OBJECT", "SUBJECT")
    near = view.expand(entities, "in", [near_kind])
    facts, indexes = np.unique(near.ends, return_index=True)
    columns = view.scope.columns
    is_followed = columns.column("kind")[facts] == columns.codes.get("Fact", -1)
    if owner is not None:
        is_followed &= _is_owned(view, facts, owner)
    far = view.expand(facts[is_followed], "out", [far_kind])
    pairs = indexes[np.searchsorted(facts, far.origins)]
    rows = far.rows if direction == "out" else near.rows[pairs]
    return RelationSteps(rows, near.origins[pairs], far.ends, far.weights)


def _is_owned(view: ReadView, roots: Numbers, owner: str) -> Mask:
    columns = view.scope.columns
    mask: Mask = view.scope.read_column("owner", roots) == columns.codes.get(owner, -1)
    return mask


def _count_by_node(view: ReadView, roots: Numbers) -> Numbers:
    counts: Numbers = np.bincount(roots, minlength=view.scope.count)
    return counts
