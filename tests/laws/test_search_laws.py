"""Properties of SEARCH, tested on real stores against reference implementations that score each item.

Filters apply before the limit, equivalent searches return the same rows, hidden items have no effect, and the scores
are as documented.
"""

import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray

from engine.database.projections.texts.property_text import PropertyTextIndex
from engine.database.query.queries import QueryResult
from engine.database.search.search import SearchSession, question_signals
from engine.database.search.signals import SIGNAL_NAMES
from engine.limits import Limits
from engine.model.catalog_commands import DeclareProperty
from engine.model.commands import AddItem, DeriveInsight, EraseItem, NameEntity, Remember, ReviseItem
from memql.errors import Refusal
from memql.explain.plan_tree import walk_nodes
from memql.types.values import iso
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.worlds.search_tenant import (
    ADA,
    Scores,
    SearchWorld,
    fuse_scores,
    graph_scores,
    semantic_scores,
    text_scores,
)
from tests.harness.worlds.search_tenant import WORDS as VOCABULARY

QUERY, WORDS = "winter garden", "tea river stone"
FILTERS = {
    "true": "true",
    "half": "m.category IN ['half', 'some', 'few']",
    "some": "m.category = 'some' OR m.category = 'few'",
    "few": "m.category = 'few'",
    "pattern": "EXISTS { (m)-[:MENTIONS]->(:Entity {category: 'project'}) }",
    "pattern with conditions": "EXISTS { (m)-[r:MENTIONS]->(e:Entity) WHERE r.weight = 0.8 AND e.name CONTAINS 'tea' }",
    "label": "m:Pinned",
    "no pattern": "NOT EXISTS { (m)-[:SIMILAR_TO]-(:Memory) }",
}


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SearchWorld]:
    new_world = SearchWorld(tmp_path_factory.mktemp("search") / "t")
    yield new_world
    new_world.tenant.close()


@pytest.fixture(scope="module")
def world_without_hidden_items(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SearchWorld]:
    new_world = SearchWorld(tmp_path_factory.mktemp("search") / "t", hidden_items=False)
    yield new_world
    new_world.tenant.close()


def qualifying_ids(world: SearchWorld, condition: str) -> set[str]:
    return {id_ for (id_,) in world.query_rows(f"MATCH (m:Memory) WHERE {condition} RETURN m.id")}


def embed_text(world: SearchWorld, text: str) -> NDArray[np.float32]:
    vectors = world.embedder.embed([text])
    assert not isinstance(vectors, Refusal)
    vector: NDArray[np.float32] = vectors[0]
    return vector


def assert_best(rows: list[tuple[str, float]], expected: Scores, limit: int) -> None:
    """Check that the rows are the best of the expected ones, best first. Items with equal scores may be in any
    order."""
    best = sorted(expected.values(), reverse=True)[:limit]
    assert len({id_ for id_, _ in rows}) == len(rows) == min(limit, len(expected))
    assert np.allclose([score for _, score in rows], best, rtol=1e-4, atol=1e-5)
    assert np.allclose([score for _, score in rows], [expected[id_] for id_, _ in rows], rtol=1e-4, atol=1e-5)


@pytest.mark.parametrize("condition", FILTERS.values(), ids=FILTERS.keys())
@pytest.mark.parametrize("limit", [1, 7, 120])
@pytest.mark.slow
def test_filtered_search_returns_the_best_items_up_to_the_limit(world: SearchWorld, condition: str, limit: int) -> None:
    """However few items qualify, and however low their scores are among all items."""
    qualifying = qualifying_ids(world, condition)
    signals = (("SIMILAR TO", semantic_scores(world, embed_text(world, QUERY))), ("MATCHES", text_scores(world, QUERY)))
    for signal, scores in signals:
        score_column = "score.vector(m)" if signal == "SIMILAR TO" else "score.text(m)"
        query = f"SEARCH m:Memory {signal} $q WHERE {condition} LIMIT {limit} RETURN m.id, {score_column}"
        rows = [(id_, score) for id_, score in world.query_rows(query, q=QUERY)]
        assert_best(rows, {id_: score for id_, score in scores.items() if id_ in qualifying}, limit)


@pytest.mark.parametrize("condition", FILTERS.values(), ids=FILTERS.keys())
@pytest.mark.slow
def test_equivalent_searches_return_the_same_rows(world: SearchWorld, condition: str) -> None:
    """The condition is in SEARCH or in a MATCH before it, and the signals are in either order."""
    fusions = ("", "FUSE rrf", "FUSE linear {normalize: 'zscore'}")
    for similar_text, match_text in ((QUERY, WORDS), (QUERY, QUERY)):
        for fusion in fusions:
            query_end = "LIMIT 25 SCORE AS s RETURN m.id, s, rank(m), score(m).parts"
            vector_signal, word_signal = "SIMILAR TO $one WEIGHT 0.7", "MATCHES $other"
            queries = (
                f"SEARCH m:Memory {vector_signal}, {word_signal} {fusion} WHERE {condition} {query_end}",
                f"SEARCH m:Memory {word_signal}, {vector_signal} {fusion} WHERE {condition} {query_end}",
                f"MATCH (m:Memory) WHERE {condition} SEARCH m {vector_signal}, {word_signal} {fusion} {query_end}",
            )
            first_rows, *other_rows = [world.query_rows(query, one=similar_text, other=match_text) for query in queries]
            assert other_rows == [first_rows, first_rows]


@pytest.mark.parametrize(
    ("fusion", "method"),
    [("", "zsum"), ("FUSE zsum", "zsum"), ("FUSE rrf", "rrf"), ("FUSE rrf {k: 5}", "rrf"),
     ("FUSE linear", "minmax"), ("FUSE linear {normalize: 'none'}", "none"),
     ("FUSE linear {normalize: 'zscore'}", "zsum")],
)  # fmt: skip
@pytest.mark.parametrize("condition", ["true", "m.category IN ['half', 'some', 'few']", "m.category = 'few'"])
def test_fused_scores_equal_the_reference(world: SearchWorld, fusion: str, method: str, condition: str) -> None:
    """For three signals with different weights."""
    start_id = world.entities[3]
    signals = [(0.6, semantic_scores(world, embed_text(world, QUERY))), (0.4, text_scores(world, WORDS)),
             (0.3, graph_scores(world, start_id, 2))]  # fmt: skip
    expected = fuse_scores(world, signals, qualifying_ids(world, condition), 80, method, 5 if "5" in fusion else 60)
    query = (
        "MATCH (e:Entity {id: $start}) SEARCH m:Memory SIMILAR TO $q WEIGHT 0.6, MATCHES $w WEIGHT 0.4, "
        f"NEAR e WITHIN 2 WEIGHT 0.3 {fusion} WHERE {condition} LIMIT 40 SCORE AS s "
        "RETURN m.id, s, score.vector(m), score.text(m), score.graph(m), score(m).parts"
    )
    rows = world.query_rows(query, start=start_id, q=QUERY, w=WORDS)
    assert_best([(row[0], row[1]) for row in rows], expected, 40)
    for id_, total, *raw, parts in rows:
        assert np.allclose(raw, [scores.get(id_, 0.0) for _, scores in signals], atol=1e-5)
        assert np.isclose(sum(part["share"] for part in parts), total)
        assert [part["weight"] for part in parts] == [0.4, 0.6, 0.3]


@pytest.mark.parametrize("max_hops", [1, 2, 3, 4])
def test_graph_score_is_that_of_the_best_chain(world: SearchWorld, max_hops: int) -> None:
    """Starting at entities and at a memory, with and without a filter."""
    for start_id in (world.entities[0], world.entities[7], world.memories[11]):
        expected = graph_scores(world, start_id, max_hops)
        for condition in ("true", "m.importance > 0.8"):
            qualifying = qualifying_ids(world, condition)
            query = (
                f"MATCH (a {{id: $start}}) SEARCH m:Memory NEAR a WITHIN {max_hops} WHERE {condition} LIMIT 500 "
                "RETURN m.id, score.graph(m)"
            )
            rows = [(id_, score) for id_, score in world.query_rows(query, start=start_id)]
            assert_best(rows, {id_: score for id_, score in expected.items() if id_ in qualifying}, 500)


def test_near_a_list_uses_the_nearest_node(world: SearchWorld) -> None:
    """Several NEAR signals are scored separately."""
    first_id, second_id = world.entities[0], world.entities[4]
    scores_by_node = [graph_scores(world, start_id, 2) for start_id in (first_id, second_id)]
    best = {
        id_: max(scores.get(id_, 0.0) for scores in scores_by_node) for id_ in {*scores_by_node[0], *scores_by_node[1]}
    }
    query = "MATCH (e:Entity) WHERE e.id IN [$one, $other] WITH collect(e) AS es "
    rows = world.query_rows(
        query + "SEARCH m:Memory NEAR es WITHIN 2 LIMIT 500 RETURN m.id, score.graph(m)", one=first_id, other=second_id
    )
    assert_best([(id_, score) for id_, score in rows], best, 500)
    separate_signals = (
        "MATCH (a:Entity {id: $one}), (b:Entity {id: $other}) SEARCH m:Memory NEAR a WITHIN 2, NEAR b WITHIN 2 "
        "FUSE linear {normalize: 'none'} LIMIT 500 RETURN m.id, score(m)"
    )
    summed = {id_: sum(scores.get(id_, 0.0) for scores in scores_by_node) for id_ in best}
    assert_best(
        [(id_, total) for id_, total in world.query_rows(separate_signals, one=first_id, other=second_id)], summed, 500
    )


VISIBILITY_QUERIES = (
    "SEARCH m:Memory SIMILAR TO $q LIMIT 50 RETURN m.text, score(m), rank(m), score(m).parts",
    "SEARCH m SIMILAR TO $q LIMIT 50 RETURN m.text, score(m), rank(m), score(m).parts",
    "SEARCH m:Memory SIMILAR TO $q, MATCHES 'half few' ON category LIMIT 50 RETURN m.text, score(m), score(m).parts",
    "SEARCH m MATCHES 'half' ON category, aliases FUSE rrf LIMIT 50 RETURN m.text, score(m), score(m).parts",
    "MATCH (e:Entity) WITH e ORDER BY e.name LIMIT 3 SEARCH m NEAR e WITHIN 4 LIMIT 50 RETURN m.text, score(m)",
    "SEARCH m:Memory SIMILAR TO $q WHERE m.importance > 0.9 LIMIT 50 RETURN count(*) AS n, sum(score(m)) AS s",
    "MATCH (m) SEARCH m SIMILAR TO $q FUSE linear RETURN m.text, score(m)",
)


@pytest.mark.parametrize("query", VISIBILITY_QUERIES)
@pytest.mark.slow
def test_hidden_items_do_not_affect_results(
    world: SearchWorld, world_without_hidden_items: SearchWorld, query: str
) -> None:
    """Rows, ranks, scores and their parts are the same as in a tenant without the hidden items."""
    assert world.query_rows(query, q=QUERY) == world_without_hidden_items.query_rows(query, q=QUERY)


def test_hidden_items_affect_text_scores_only_by_word_frequency(
    world: SearchWorld, world_without_hidden_items: SearchWorld
) -> None:
    """The frequency of a word is that in the whole tenant. The rows for a single word do not depend on it."""
    query = "SEARCH m:Memory MATCHES 'harbour' LIMIT 200 RETURN m.text, rank(m)"
    rows, rows_without_hidden_items = world.query_rows(query), world_without_hidden_items.query_rows(query)
    assert {text for text, _ in rows} == {text for text, _ in rows_without_hidden_items}
    assert [rank for _, rank in rows] == list(range(1, len(rows) + 1))


def test_words_and_embedding_of_one_text_rank_like_a_graphql_search(world: SearchWorld) -> None:
    """With the default fusion, rows, scores and their parts are the same as in the GraphQL API."""

    def search_question(view: Any) -> list[tuple[str, float, list[tuple[str, float]]]]:
        ranking = SearchSession(view).search(question_signals(QUERY), view.scope.visible_of_kinds("Memory"))
        return [
            (
                item.id,
                float(ranking.totals[index]),
                [(SIGNAL_NAMES[part.name], float(part.raw[index])) for part in ranking.parts],
            )
            for index, item in enumerate(view.items(ranking.dense_ids[:60].tolist()))
        ]

    query = "SEARCH m:Memory SIMILAR TO $q, MATCHES $q {} LIMIT 60 RETURN m.id, score(m), score(m).parts"
    expected = world.read(search_question)
    for fusion in ("", "FUSE zsum"):
        rows = world.query_rows(query.format(fusion), q=QUERY)
        assert expected == [
            (id_, total, [(part["signal"], part["raw"]) for part in parts]) for id_, total, parts in rows
        ]
    parts = world.query_rows(query.format("FUSE rrf"), q=QUERY)[0][2]
    assert [part["signal"] for part in parts] == ["text", "vector"]


def test_search_similar_to_a_node_uses_its_stored_vector(world: SearchWorld) -> None:
    """No text is embedded, and the score equals `similarity`."""
    earlier_calls = len(world.embedder.calls)
    query = (
        "MATCH (a:Memory) WHERE a.id IN $ids SEARCH m:Memory SIMILAR TO a WHERE m <> a LIMIT 3 "
        "RETURN a.id, m.id, score.vector(m), similarity(a, m), rank(m)"
    )
    rows = world.query_rows(query, ids=world.memories[:20])
    assert len(world.embedder.calls) == earlier_calls
    assert len(rows) == 60
    assert all(
        start_id != found_id and np.isclose(cosine, similarity, atol=1e-5)
        for start_id, found_id, cosine, similarity, _ in rows
    )


def test_rows_with_the_same_text_share_a_search(world: SearchWorld) -> None:
    """A hundred rows with three texts: the texts are embedded in one call, each once."""
    texts = ["winter garden", "milk and sugar", "north wind"]
    earlier_calls = len(world.embedder.calls)
    query = "UNWIND $texts AS t SEARCH m:Memory SIMILAR TO t LIMIT 2 RETURN t, m.id, score(m)"
    rows = world.query_rows(query, texts=[texts[n % 3] for n in range(100)])
    assert [len(call) for call in world.embedder.calls[earlier_calls:]] == [3]
    expected = [row for text in texts for row in world.query_rows(query, texts=[text])]
    assert rows == [row for n in range(100) for row in expected[2 * (n % 3) : 2 * (n % 3) + 2]]


def test_rows_with_different_texts_are_ranked_separately(world: SearchWorld) -> None:
    """After a MATCH, each entity has the best of its own memories, as with the pattern in the WHERE of the SEARCH."""
    ids = world.entities[:5]
    query = (
        "MATCH (e:Entity)<-[:MENTIONS]-(m:Memory) WHERE e.id IN $ids SEARCH m SIMILAR TO e.name LIMIT 3 "
        "RETURN e.id AS e, m.id, rank(m) AS rank, score(m) ORDER BY e, rank"
    )
    filter_query = (
        "MATCH (e:Entity) WHERE e.id IN $ids SEARCH m:Memory SIMILAR TO e.name WHERE (m)-[:MENTIONS]->(e) LIMIT 3 "
        "RETURN e.id AS e, m.id, rank(m) AS rank, score(m) ORDER BY e, rank"
    )
    rows = world.query_rows(query, ids=ids)
    assert len(rows) == 15
    assert rows == world.query_rows(filter_query, ids=ids)


def test_search_in_call_embeds_each_text_once(world: SearchWorld) -> None:
    """The filter is evaluated only once too."""
    earlier_calls = len(world.embedder.calls)
    call_query = (
        "UNWIND $texts AS t CALL (t) { SEARCH m:Memory SIMILAR TO t WHERE m.importance > 0.2 LIMIT 2 "
        "RETURN m, score(m) AS s } RETURN t, m.id, s"
    )
    plain_query = (
        "UNWIND $texts AS t SEARCH m:Memory SIMILAR TO t WHERE m.importance > 0.2 LIMIT 2 RETURN t, m.id, score(m)"
    )
    texts = ["winter garden", "milk and sugar", "winter garden"]
    rows = world.query_rows(call_query, texts=texts)
    assert sum(len(call) for call in world.embedder.calls[earlier_calls:]) == 2
    assert rows == world.query_rows(plain_query, texts=texts)
    profile = world.run_query(f"PROFILE {call_query}", texts=texts)
    assert isinstance(profile, QueryResult)
    assert profile.plan
    (scanned_rows,) = [node.rows for _, node in walk_nodes(profile.plan) if node.operator == "Scan"]
    assert scanned_rows == len(world.memories)


def test_signal_of_weight_zero_finds_no_items_but_returns_scores(world: SearchWorld) -> None:
    """The rows are those of the other signal."""
    word_rows = world.query_rows("SEARCH m:Memory MATCHES 'harbour' LIMIT 200 RETURN m.id, score.text(m)")
    cosines = semantic_scores(world, embed_text(world, QUERY))
    for similar_text in (QUERY, "harbour"):
        rows = world.query_rows(
            "SEARCH m:Memory MATCHES 'harbour', SIMILAR TO $to WEIGHT 0 LIMIT 200 "
            "RETURN m.id, score.text(m), score.vector(m)", to=similar_text,
        )  # fmt: skip
        assert [(id_, text_score) for id_, text_score, _ in rows] == word_rows
        assert similar_text != QUERY or np.allclose(
            [cosine for *_, cosine in rows], [cosines[id_] for id_, *_ in rows], atol=1e-5
        )


def test_number_of_embedded_texts_is_limited(tmp_path: Path) -> None:
    """Equal texts count once. The refusal names the limit."""
    world = SearchWorld(
        tmp_path / "t", memories=10, limits=Limits(text_commit_ms=0, graph_gather_ms=0, search_texts=20)
    )
    query = "UNWIND range(1, $n) AS n SEARCH m:Memory SIMILAR TO 'text ' + toString(n % $of) LIMIT 1 RETURN m.id"
    assert len(world.query_rows(query, n=300, of=20)) == 300
    refusal = world.run_query(query, n=300, of=21)
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "Q404"
    assert "search_texts" in refusal.problems[0].message
    world.tenant.close()


def test_search_accepts_a_vector_parameter(world: SearchWorld) -> None:
    """It finds the same as its text. A vector of another width is refused, and the message contains the required
    width."""
    numbers = [float(number) for number in embed_text(world, QUERY)]
    expected = world.query_rows("SEARCH m:Memory SIMILAR TO $q LIMIT 9 RETURN m.id, score(m)", q=QUERY)
    assert (
        world.query_rows("SEARCH m:Memory SIMILAR TO $v::vector LIMIT 9 RETURN m.id, score(m)", v=numbers) == expected
    )
    for invalid_vector in (numbers[:5], [0.0] * 96):
        refusal = world.run_query("SEARCH m:Memory SIMILAR TO $v::vector RETURN m.id", v=invalid_vector)
        assert isinstance(refusal, Refusal)
        assert ("96 numbers" if len(invalid_vector) == 5 else "finite numbers") in refusal.problems[0].message
    assert isinstance(world.run_query("SEARCH m:Memory SIMILAR TO $v::vector RETURN m.id", v="tea"), Refusal)


@pytest.mark.slow
def test_property_text_index_follows_writes(tmp_path: Path) -> None:
    """New, changed and erased values. AS OF an earlier time, a changed value is still found, an erased one is not."""
    world = SearchWorld(tmp_path / "t", memories=5)
    query = "SEARCH e:Entity MATCHES 'lighthouse' ON aliases RETURN e.name"
    assert world.query_rows(query) == []
    id_ = world.write(NameEntity(name="the tower", aliases=("old lighthouse", "beacon")))
    assert world.query_rows(query) == [("the tower",)]
    earlier_time = iso(world.tenant.clock.now())
    world.write(ReviseItem(id=id_, set={"aliases": ["beacon"]}))
    assert world.query_rows(query) == []
    assert world.query_rows(f"AS OF $before {query}", before=earlier_time) == [("the tower",)]
    world.write(EraseItem(id=id_))
    assert world.query_rows(f"AS OF $before {query}", before=earlier_time) == []
    world.tenant.close()


@pytest.mark.slow
def test_property_text_scores_equal_those_of_the_text_index(tmp_path: Path) -> None:
    """For two properties with the same text, if all items are visible."""
    world = SearchWorld(tmp_path / "t", memories=0, hidden_items=False)
    store_kind(world.tenant, DeclareKind(name="Leaf", text="front", properties={"front": "string", "back": "string"}))
    for id_ in world.entities:
        world.write(EraseItem(id=id_))
    rng = random.Random(3)
    for _ in range(40):
        content = " ".join(rng.choices(VOCABULARY, k=rng.randint(1, 30)))
        world.write(AddItem(kind="Leaf", properties={"front": content, "back": content}))
    for words in ("tea", "tea tea stone", "winter gardens and the rivers", "nothing"):
        query = "SEARCH x:Leaf MATCHES $w {} LIMIT 100 RETURN x.front, score.text(x)"
        front, back = (world.query_rows(query.format(clause), w=words) for clause in ("ON front", "ON back"))
        assert [text for text, _ in front] == [text for text, _ in back]
        assert np.allclose([score for _, score in front], [score for _, score in back], rtol=1e-4)
    world.tenant.close()


def test_words_of_searched_properties_are_limited(tmp_path: Path) -> None:
    """The least recently used property is evicted. Only a property that is too large by itself is refused."""
    world = SearchWorld(tmp_path / "t", memories=0, hidden_items=False)
    properties = dict.fromkeys(("front", "back", "edge"), "string")
    store_kind(world.tenant, DeclareKind(name="Leaf", text="front", properties=properties))
    world.write(AddItem(kind="Leaf", properties={"front": "x", "back": "green tea", "edge": "black tea"}))
    index = world.tenant.property_text_index = PropertyTextIndex(Limits(named_words=3))
    query = "SEARCH x:Leaf MATCHES 'tea' ON {} RETURN x.front"
    for name in ("back", "edge", "back"):
        assert world.query_rows(query.format(name)) == [("x",)]
        assert list(index._cache) == [("Leaf", name)]
    world.write(AddItem(kind="Leaf", properties={"front": "y", "back": "white tea"}))
    result = world.run_query(query.format("back"))
    assert isinstance(result, Refusal)
    assert result.problems[0].code == "Q404"
    assert world.query_rows(query.format("edge")) == [("x",)]
    world.tenant.close()


def test_words_are_searched_in_the_text_property_by_default(world: SearchWorld) -> None:
    for kind, text in (("Memory", "text"), ("Entity", "name"), ("Memory|Entity", "text, name")):
        query = f"SEARCH m:{kind} MATCHES 'winter tea' {{}} LIMIT 100 RETURN m.id, score(m)"
        assert world.query_rows(query.format(f"ON {text}")) == world.query_rows(query.format(""))


def test_search_returns_only_visible_items(world: SearchWorld) -> None:
    owners = {
        owner
        for signal in ("SIMILAR TO $q", "MATCHES 'tea garden half' ON text, category", "MATCHES $q")
        for (owner,) in world.query_rows(f"SEARCH m {signal} LIMIT 1000 RETURN m.owner", q=QUERY)
    }
    assert owners == {ADA.id}
    assert isinstance(world.run_query("SEARCH m MATCHES 'tea' RETURN m.owner"), QueryResult)


EXAMPLE_QUERIES = {
    "a vector search with a filter": (
        "SEARCH m:Memory SIMILAR TO $question WHERE m.confidence > 0.4 LIMIT 10 SCORE AS s "
        "RETURN m.text, s ORDER BY s DESC",
        10,
    ),
    "words in named properties of two kinds": (
        "SEARCH m:Memory|Insight MATCHES '\"latency budget\" OR p95' ON text, title LIMIT 25 SCORE AS s "
        "RETURN labels(m), m.text, s",
        4,
    ),
    "rank fusion, then a MATCH": (
        "SEARCH m:Memory SIMILAR TO $question WEIGHT 0.6, MATCHES $question WEIGHT 0.4 FUSE rrf {k: 60} "
        "WHERE m.confidence > 0.3 LIMIT 50 SCORE AS s MATCH (m)-[:MENTIONS]->(e:Entity) "
        "RETURN m {.id, .text, score: s, entities: collect(e.name)} AS hit ORDER BY s DESC LIMIT 10",
        10,
    ),
    "distance from an entity as a third signal": (
        "MATCH (me:Entity {name: $me}) SEARCH m:Memory SIMILAR TO $question, MATCHES $question, "
        "NEAR me WITHIN 3 WEIGHT 0.3 FUSE linear {normalize: 'minmax'} LIMIT 20 SCORE AS s "
        "RETURN m.text, s, score.vector(m) AS v, score.text(m) AS t, score.graph(m) AS g",
        20,
    ),
    "a pattern as the filter": (
        "SEARCH m:Memory SIMILAR TO $question WHERE EXISTS { (m)-[:MENTIONS]->(:Entity {category: 'project'}) } "
        "LIMIT 10 SCORE AS s RETURN m.id, s",
        10,
    ),
    "items of nearly the same meaning": (
        "MATCH (a:Insight), (b:Insight) WHERE a.id < b.id AND similarity(a, b) > 0.9 "
        "RETURN a.id, b.id, similarity(a, b) AS s ORDER BY s DESC LIMIT 50",
        1,
    ),
    "profiled": (
        "PROFILE SEARCH m:Memory SIMILAR TO $question LIMIT 5 SCORE AS s MATCH (m)-[:MENTIONS]->(e) RETURN e.name, s",
        10,
    ),
}


@pytest.fixture(scope="module")
def world_for_examples(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SearchWorld]:
    """The same world, with items that the example queries find."""
    new_world = SearchWorld(tmp_path_factory.mktemp("office") / "t", memories=60)
    for kind in ("Memory", "Insight"):
        new_world.write(DeclareProperty(kind=kind, name="title", type="string"))
    new_world.write(Remember(text="the latency budget is spent", properties={"title": "a note"}))
    new_world.write(Remember(text="nothing was said", properties={"title": "what p95 means"}))
    for text in ("the budget of the team", "the budget of the team!"):
        new_world.write(DeriveInsight(text=text, properties={"title": "money"}))
    for id_ in new_world.memories:
        new_world.write(ReviseItem(id=id_, set={"confidence": 0.5 if int(id_[-1], 36) % 2 else 0.35}))
    yield new_world
    new_world.tenant.close()


@pytest.mark.parametrize(("query", "row_count"), EXAMPLE_QUERIES.values(), ids=EXAMPLE_QUERIES.keys())
@pytest.mark.slow
def test_example_queries_return_the_expected_rows(world_for_examples: SearchWorld, query: str, row_count: int) -> None:
    me = world_for_examples.query_rows("MATCH (e:Entity) RETURN e.name ORDER BY e.name LIMIT 1")[0][0]
    result = world_for_examples.run_query(query, question="winter garden paper lamp", me=me)
    assert isinstance(result, QueryResult), result
    assert len(result.rows) == row_count
    if "PROFILE" in query:
        assert "Search find m similar to $question" in result.plan_text
    elif "NEAR" in query:
        assert all(s >= 0 and -1 <= v <= 1 and t >= 0 and 0 <= g <= 0.5 for _, s, v, t, g in result.rows)
        assert len({g for *_, g in result.rows}) > 1
    elif "p95" in query:
        assert {text for _, text, _ in result.rows} >= {"the latency budget is spent", "nothing was said"}


@pytest.mark.slow
def test_search_of_declared_kinds_and_labels(tmp_path: Path) -> None:
    """In the text property of a kind, in other properties, by embedding, by label, without a label, and in all
    kinds."""
    world = SearchWorld(tmp_path / "t", memories=5)
    properties = {"body": "string", "title": "string", "steps": "string[]", "extra": "any", "minutes": "integer"}
    store_kind(world.tenant, DeclareKind(name="Recipe", text="body", properties=properties))
    store_kind(world.tenant, DeclareKind(name="Note", properties={"remark": "string"}))
    soup = {"body": "boil the leeks", "title": "Soup", "steps": ["wash", "chop"], "extra": "served cold", "minutes": 20}
    world.write(AddItem(kind="Recipe", properties=soup, labels=("Pinned",)))
    world.write(AddItem(kind="Recipe", properties={"body": "stir the tea", "title": "Cold tea", "extra": 7}))
    world.write(AddItem(kind="Note", properties={"remark": "wash the leeks"}))

    def titles(query: str) -> set[str]:
        return {
            title
            for (title,) in world.query_rows(f"{query} RETURN coalesce(properties(x).title, properties(x).remark)")
        }

    assert titles("SEARCH x:Recipe MATCHES 'leeks soup'") == {"Soup"}
    assert titles("SEARCH x:Recipe MATCHES 'leeks tea' ON title") == {"Cold tea"}
    assert titles("SEARCH x:Recipe MATCHES 'chop cold' ON steps, extra") == {"Soup"}
    assert titles("SEARCH x:Recipe MATCHES 'cold' ON title, extra") == {"Soup", "Cold tea"}
    assert titles("SEARCH x:Recipe|Note MATCHES 'leeks wash' ON body, remark") == {"Soup", "wash the leeks"}
    assert titles("SEARCH x:Pinned MATCHES 'leeks'") == {"Soup"}
    assert titles("SEARCH x:Recipe&!Pinned MATCHES 'tea leeks'") == {"Cold tea"}
    assert titles("SEARCH x MATCHES 'wash' ON remark, steps") == {"Soup", "wash the leeks"}
    assert titles("SEARCH x:Recipe SIMILAR TO 'stir the tea' LIMIT 1") == {"Cold tea"}
    refusal = world.run_query("SEARCH x:Recipe MATCHES 'tea' ON minutes RETURN x")
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].hint.endswith("body, external_key, extra, steps, title")
    world.tenant.close()
