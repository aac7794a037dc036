"""Path queries on a dense graph with far too many paths to enumerate, and typical questions about paths."""

import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareRelationKind
from engine.model.commands import Command, DeriveInsight, EventInput, Link, NameEntity, RecordEvents, Relate, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

ME = Principal("usr_me", admin=True)


@dataclass
class World:
    """Fifteen people who all know each other, three other related entities, and an insight with its sources."""

    tenant: Tenant
    ids: dict[str, str]

    def write(self, command: Command, *names: str) -> None:
        receipt = self.tenant.write_sync(command, ME)
        assert isinstance(receipt, Receipt), receipt
        self.ids.update(zip(names, (each for each in receipt.ids if not each.startswith("rel_")), strict=False))

    def rows(self, text: str, **params: Any) -> list[tuple[Any, ...]]:
        result = run(self.tenant, text, {**self.ids, **params}, ME)
        assert isinstance(result, QueryResult), result
        return result.rows


@pytest.fixture(scope="module")
def world() -> Iterator[World]:
    with tempfile.TemporaryDirectory() as folder:
        limits = Limits(query_steps=200_000, query_path_relations=100_000, graph_gather_ms=0)
        tenant = Tenant.open("t", Path(folder) / "t", Environment(SystemClock(), limits))
        assert isinstance(tenant, Tenant)
        new_world = World(tenant, {})
        new_world.write(DeclareRelationKind(name="RELATED_TO"))
        new_world.write(DeclareRelationKind(name="KNOWS"))
        people = [f"p{number}" for number in range(15)]
        for name in (*people, "Ada", "Lattice", "Kestrel"):
            new_world.write(NameEntity(name=name), name)
        for source, target in combinations(people, 2):
            new_world.write(Relate(source=new_world.ids[source], kind="KNOWS", target=new_world.ids[target]))
        for source, target, weight in (("Ada", "Lattice", 0.9), ("Lattice", "Kestrel", 0.7), ("Ada", "Kestrel", 0.2)):
            new_world.write(
                Relate(source=new_world.ids[source], kind="RELATED_TO", target=new_world.ids[target], weight=weight)
            )
        event = EventInput(content="Kestrel needs Lattice", author="Ada", role="user")
        new_world.write(RecordEvents(stream="s", events=(event,)), "event")
        new_world.write(
            Remember(text="needs", links=(Link(kind="DERIVED_FROM", target=new_world.ids["event"]),)), "memory"
        )
        insight_source = Link(kind="DERIVED_FROM", target=new_world.ids["memory"])
        new_world.write(DeriveInsight(text="layers", links=(insight_source,)), "insight")
        yield new_world
        tenant.close()


@pytest.mark.parametrize(
    "path",
    [
        "(a {name: 'p0'})-[:KNOWS]-+(b)",
        "(a {name: 'p0'})((x)-[:KNOWS]-(y))+(b)",
        "ACYCLIC (a {name: 'p0'})-[:KNOWS]-+(b)",
        "SHORTEST 1000 (a {name: 'p0'})-[:KNOWS]-{6,}(b)",
        "(a)-[:KNOWS]-{4}(b {name: 'p3'})-[:KNOWS]-{4}(c)",
    ],
)
def test_too_many_paths_exceed_a_limit(world: World, path: str) -> None:
    """The refusal comes soon, names the limit and says what to do."""
    result = run(world.tenant, f"MATCH p = {path} RETURN count(*) AS n", {}, ME)
    assert isinstance(result, Refusal)
    (problem,) = result.problems
    assert problem.code == "Q404"
    assert "`query_steps`" in problem.message or "`query_path_relations`" in problem.message
    assert problem.hint


@pytest.mark.parametrize(
    ("path", "count"),
    [
        ("ANY SHORTEST (a)-[:KNOWS]-+(b)", 15 * 15),
        ("ALL SHORTEST (a {name: 'p0'})-[:KNOWS]-+(b) WHERE a <> b", 14),
        ("ALL SHORTEST (a {name: 'p0'})-[:KNOWS]-{1,}(a)", 14 * 13),
        ("SHORTEST 3 (a {name: 'p0'})-[:KNOWS]-+(b {name: 'p1'})", 3),
        ("SHORTEST 2 GROUPS (a {name: 'p0'})-[:KNOWS]-+(b {name: 'p1'})", 1 + 13),
        ("ANY 4 ACYCLIC (a {name: 'p0'})-[:KNOWS]-+(b)", 14 * 4),
    ],
)
def test_selector_returns_a_few_of_very_many_paths(world: World, path: str, count: int) -> None:
    """For each pair of ends, although there are too many paths to enumerate."""
    assert world.rows(f"MATCH p = {path} RETURN count(*) AS n") == [(count,)]


def test_quantified_relation_leads_to_the_source_event(world: World) -> None:
    query = "MATCH (i:Insight {id: $insight})-[:DERIVED_FROM]->{1,5}(ev:Event) RETURN DISTINCT ev.id"
    assert world.rows(query) == [(world.ids["event"],)]


def test_path_to_the_source_event_agrees_with_provenance(world: World) -> None:
    query = (
        "MATCH p = (i:Insight {id: $insight})-[:DERIVED_FROM]->*(ev:Event) "
        "RETURN i.text, [n IN nodes(p) | n.id] AS chain, provenance(i).sources AS sources"
    )
    chain = [world.ids[name] for name in ("insight", "memory", "event")]
    assert world.rows(query) == [("layers", chain, [world.ids["event"]])]


def test_repeated_group_can_require_strong_relations(world: World) -> None:
    query = (
        "MATCH ((a:Entity)-[r:RELATED_TO]->(b:Entity) WHERE r.weight > 0.6){1,3}(t:Entity {name: 'Kestrel'}) "
        "RETURN [x IN a | x.name] AS through, [x IN r | x.weight] AS weights, t.name"
    )
    expected = [(["Ada", "Lattice"], [0.9, 0.7], "Kestrel"), (["Lattice"], [0.7], "Kestrel")]
    assert sorted(world.rows(query)) == expected


def test_shortest_path_connects_two_entities(world: World) -> None:
    """In either direction, over any relations or only over strong ones."""
    query = (
        "MATCH p = ANY SHORTEST (a:Entity {name: $from})-[:RELATED_TO|KNOWS]-{1,6}(b:Entity {name: $to}) "
        "RETURN [n IN nodes(p) | n.name] AS names, length(p)"
    )
    assert world.rows(query, **{"from": "Kestrel", "to": "Ada"}) == [(["Kestrel", "Ada"], 1)]
    strong_query = query.replace("[:RELATED_TO|KNOWS]", "[r:RELATED_TO|KNOWS WHERE r.weight > 0.5]")
    assert world.rows(strong_query, **{"from": "Kestrel", "to": "Ada"}) == [(["Kestrel", "Lattice", "Ada"], 2)]
