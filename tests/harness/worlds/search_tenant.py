"""A tenant for the tests of search: memories of two principals, entities, and chains of relations, generated from one
seed. Also reference implementations that compute the expected scores item by item."""

import itertools
import random
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareLabel
from engine.model.commands import Command, Link, NameEntity, Relate, Remember, ReviseItem
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS

ADA, EVE = Principal("usr_ada"), Principal("usr_eve")
WORDS = "tea coffee river stone paper lamp winter garden milk cup sugar bread salt ship sail wind north harbour".split()
CATEGORY_FRACTIONS = {"half": 0.5, "some": 0.05, "few": 0.005}
"""The fraction of memories that have this category or a rarer one."""


class SearchWorld:
    """An open tenant with generated items. `hidden_items`: whether Eve has items of her own, which Ada never sees."""

    def __init__(
        self, path: Path, *, hidden_items: bool = True, memories: int = 400, limits: Limits | None = None
    ) -> None:
        self.embedder = HashEmbedder()
        limits = limits or Limits(text_commit_ms=0, graph_gather_ms=0, small_tenant_items=0)
        tenant = Tenant.open("t", path, Environment(SystemClock(), limits, embedder=self.embedder))
        assert isinstance(tenant, Tenant)
        self.tenant = tenant
        self.memories: list[str] = []
        self.entities: list[str] = []
        self._dense_ids: dict[str, int] = {}
        self._write_items(random.Random(5), hidden_items, memories)
        assert self.tenant.wait_for_stores(MAX_SECONDS)

    def _write_items(self, rng: random.Random, hidden_items: bool, memories: int) -> None:
        self.write(DeclareLabel(label="Pinned"))
        for number in range(30):
            name = f"{rng.choice(WORDS)} {number}"
            aliases = (rng.choice(WORDS),) if number % 3 else None
            entity_category = "project" if number % 6 == 0 else "place"
            self.entities.append(self.write(NameEntity(name=name, category=entity_category, aliases=aliases)))
        hidden_ids: list[str] = []
        for number in range(memories):
            rarity = rng.random()
            category = next((name for name in ("few", "some", "half") if rarity < CATEGORY_FRACTIONS[name]), None)
            text = " ".join(rng.choices(WORDS, k=rng.randint(3, 12)))
            mentioned_ids = rng.sample(self.entities, 2)
            weights = [rng.choice([1.0, 0.8, 0.25, 1.5, -1.0]) for _ in mentioned_ids]
            links = tuple(
                Link(kind="MENTIONS", target=id_, weight=w) for id_, w in zip(mentioned_ids, weights, strict=True)
            )
            self.memories.append(
                self.write(Remember(text=text, category=category, importance=rng.random(), links=links))
            )
            if number % 4 == 0:
                # Drawn in any case, so that the other items are the same with and without hidden ones.
                hidden_text = " ".join(rng.choices(WORDS, k=4))
                if hidden_items:
                    hidden_ids.append(self.write(Remember(text=hidden_text, category="half", importance=1.0), EVE))
                    self.write(Relate(source=hidden_ids[-1], kind="ABOUT", target=hidden_ids[0]), EVE)
        for source, target in itertools.pairwise(rng.sample(self.memories, memories // 2)):
            self.write(Relate(source=source, kind="SIMILAR_TO", target=target, weight=rng.choice([0.9, 0.5, 0.3])))
        for id_ in rng.sample(self.memories, min(20, memories)):
            self.write(ReviseItem(id=id_, labels=("Pinned",)))

    def write(self, command: Command, principal: Principal = ADA) -> str:
        receipt = self.tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        return receipt.ids[0] if receipt.ids else ""

    def query_rows(self, query: str, **params: Any) -> list[tuple[Any, ...]]:
        result = self.run_query(query, **params)
        assert isinstance(result, QueryResult), result
        return result.rows

    def run_query(self, query: str, **params: Any) -> QueryResult | Refusal:
        assert self.tenant.wait_for_stores(MAX_SECONDS)
        return run(self.tenant, query, params, ADA)

    def dense(self, id_: str) -> int:
        if id_ not in self._dense_ids:
            item = self.read(lambda view: view.item(id_))
            assert item is not None
            self._dense_ids[id_] = item.dense
        return self._dense_ids[id_]

    def read(self, query: Callable[[ReadView], Any]) -> Any:
        return self.tenant.read_sync(query, ADA, ReadOptions(stores=("vectors", "texts")))


# Reference implementations


Scores = dict[str, float]
"""The score of each matching item by its id."""


def semantic_scores(world: SearchWorld, vector: NDArray[np.float32]) -> Scores:
    """Return the cosine similarity of each memory."""

    def compute(view: ReadView) -> Scores:
        items = view.items(np.flatnonzero(view.scope.visible_of_kinds("Memory")))
        rows = view.stores.vectors.unit_vectors(
            world.embedder.model, world.embedder.width, np.array([item.dense for item in items])
        )
        cosines = rows.astype(np.float64) @ (vector / np.linalg.norm(vector)).astype(np.float64)
        return dict(zip([item.id for item in items], cosines.tolist(), strict=True))

    return world.read(compute)  # type: ignore[no-any-return]


def text_scores(world: SearchWorld, words: str) -> Scores:
    """Return the text score of each memory that contains any of the words."""

    def compute(view: ReadView) -> Scores:
        items = view.items(np.flatnonzero(view.scope.visible_of_kinds("Memory")))
        scores = view.word_query(words).scores(np.array([item.dense for item in items]))
        return {item.id: score for item, score in zip(items, scores.tolist(), strict=True) if score > 0}

    return world.read(compute)  # type: ignore[no-any-return]


def graph_scores(world: SearchWorld, start: str, hops: int) -> Scores:
    """Return the score of each memory by its best chain of relations, following all chains one by one."""
    edges: dict[str, list[tuple[str, float]]] = {}
    for source, target, weight in world.query_rows("MATCH (a)-[r]->(b) RETURN a.id, b.id, r.weight"):
        factor = 0.5 * min(max(weight, 0.0), 1.0)
        edges.setdefault(source, []).append((target, factor))
        edges.setdefault(target, []).append((source, factor))
    best = {start: 1.0}
    frontier = {start: 1.0}
    for _ in range(hops):
        next_frontier: Scores = {}
        for node, value in frontier.items():
            for neighbour, factor in edges.get(node, ()):
                if value * factor > max(best.get(neighbour, 0.0), next_frontier.get(neighbour, 0.0)):
                    next_frontier[neighbour] = value * factor
        best.update(next_frontier)
        frontier = next_frontier
    memories = set(world.memories)
    return {id_: value for id_, value in best.items() if id_ in memories and value > 0}


def fuse_scores(
    world: SearchWorld,
    lists: Sequence[tuple[float, Scores]],
    qualifying_ids: set[str],
    max_candidates: int,
    method: str,
    k: float = 60,
) -> Scores:
    """Take the best items of each list, score each of them by all lists, normalize these scores and add them up."""
    qualifying_scores = [
        {id_: np.float32(score) for id_, score in scores.items() if id_ in qualifying_ids} for _, scores in lists
    ]
    best_ids = [
        sorted(scores, key=lambda id_: (-scores[id_], world.dense(id_)))[:max_candidates]
        for scores in qualifying_scores
    ]
    candidates = sorted({id_ for ids in best_ids for id_ in ids})
    totals = np.zeros(len(candidates))
    for weight, scores in zip([weight for weight, _ in lists], qualifying_scores, strict=True):
        raw = np.array([scores.get(id_, 0.0) for id_ in candidates], np.float64)
        ranks = np.array([1 + int((raw > value).sum()) for value in raw])
        min_max = (raw - raw.min()) / np.ptp(raw) if np.ptp(raw) else raw != 0
        scaled = {"rrf": np.where(raw == 0, 0, 1 / (k + ranks)), "minmax": min_max, "none": raw,
                  "zsum": (raw - raw.mean()) / (raw.std() or 1)}[method]  # fmt: skip
        totals += weight * scaled
    return dict(zip(candidates, totals.tolist(), strict=True))
