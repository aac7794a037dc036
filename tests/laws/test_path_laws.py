"""Paths on random graphs: quantifiers, groups and selectors return the same paths as an enumeration of all trails, from
whichever end the search starts, with all optimizer rules and with none."""

import random
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, execute
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Relate, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.compiler import compile_query
from memql.errors import Refusal
from memql.optimizer.rules import OPTIMIZER_RULES
from tests.harness.example_counts import list_seeds

ME = Principal("usr_me", admin=True)
KINDS = ("SIMILAR_TO", "SUPPORTS")
LIMITS = Limits(graph_gather_ms=0, query_steps=200_000_000, query_rows_held=50_000_000)
"""High limits, since some queries can only be answered by enumerating many paths."""
SEEDS = list_seeds(25)
QUERIES_PER_GRAPH = 16


# Random graphs


@dataclass(frozen=True)
class Edge:
    id: str
    kind: str
    source: str
    target: str
    weight: float


@dataclass
class Graph:
    """A few memories that are connected only with each other, and the importance of each."""

    name: str
    nodes: dict[str, float] = field(default_factory=dict)
    edges: list[Edge] = field(default_factory=list)


@pytest.fixture(scope="module")
def tenant() -> Iterator[Tenant]:
    with tempfile.TemporaryDirectory() as folder:
        new_tenant = Tenant.open("t", Path(folder) / "t", Environment(SystemClock(), LIMITS))
        assert isinstance(new_tenant, Tenant)
        yield new_tenant
        new_tenant.close()


def create_graph(tenant: Tenant, rng: random.Random, name: str) -> Graph:
    """Create a random graph, which may have parallel relations and cycles."""
    graph = Graph(name)
    for number in range(rng.randrange(2, 6)):
        importance = round(rng.random(), 2)
        command = Remember(text=f"{name} {number}", category=name, importance=importance)
        (id_, *_) = write_memory(tenant, command)
        graph.nodes[id_] = importance
    for _ in range(rng.randrange(1, 7)):
        source, target = rng.sample(sorted(graph.nodes), 2)
        kind, weight = rng.choice(KINDS), round(rng.random(), 2)
        receipt = tenant.write_sync(Relate(source=source, kind=kind, target=target, weight=weight), ME)
        if isinstance(receipt, Receipt):
            graph.edges.append(Edge(receipt.ids[0], kind, source, target, weight))
    return graph


def write_memory(tenant: Tenant, command: Remember) -> tuple[str, ...]:
    receipt = tenant.write_sync(command, ME)
    assert isinstance(receipt, Receipt), receipt
    return receipt.ids


# Queries, and their expected results by enumeration of all trails


@dataclass(frozen=True)
class Step:
    direction: str
    kinds: tuple[str, ...]
    min_weight: float | None = None
    """The weight of the relation must be greater."""


@dataclass(frozen=True)
class RepeatedSteps:
    """A step, or a group of several, with a quantifier. `has_rising_importance`: the first node of the group is less
    important than its last."""

    steps: tuple[Step, ...]
    min_count: int
    max_count: int | None
    is_group: bool
    has_rising_importance: bool = False


type PathPart = Step | RepeatedSteps


@dataclass(frozen=True)
class FoundPath:
    """A path: its nodes and relations, and for each group a list of its nodes in each repetition."""

    nodes: tuple[str, ...]
    edges: tuple[str, ...]
    groups: tuple[tuple[tuple[str, ...], ...], ...] = ()


def enumerate_paths(graph: Graph, start: str, parts: tuple[PathPart, ...]) -> list[FoundPath]:
    """Return all trails from the node `start` through all of these parts, by trying every relation."""
    paths = [FoundPath((start,), ())]
    for part in parts:
        if isinstance(part, Step):
            paths = [extended for path in paths for extended in extend_path(graph, path, (part,))]
            continue
        next_paths: list[FoundPath] = []
        repetitions = [(path, ()) for path in paths]
        for count in range(len(graph.edges) + 1):
            if count >= part.min_count and (part.max_count is None or count <= part.max_count):
                next_paths += [
                    FoundPath(path.nodes, path.edges, (*path.groups, group) if part.is_group else path.groups)
                    for path, group in repetitions
                ]
            next_repetitions: list[tuple[FoundPath, Any]] = []
            for path, group in repetitions:
                for extended in extend_path(graph, path, part.steps):
                    nodes = extended.nodes[len(path.nodes) - 1 :]
                    if not part.has_rising_importance or graph.nodes[nodes[0]] < graph.nodes[nodes[-1]]:
                        next_repetitions.append((extended, (*group, nodes)))
            repetitions = next_repetitions
        paths = next_paths
    return paths


def extend_path(graph: Graph, path: FoundPath, steps: tuple[Step, ...]) -> list[FoundPath]:
    paths = [path]
    for step in steps:
        paths = [
            FoundPath((*prefix.nodes, node), (*prefix.edges, edge.id), prefix.groups)
            for prefix in paths
            for edge in graph.edges
            if edge.id not in prefix.edges and (not step.kinds or edge.kind in step.kinds)
            if step.min_weight is None or edge.weight > step.min_weight
            for node in {
                *([edge.target] if step.direction != "in" and edge.source == prefix.nodes[-1] else []),
                *([edge.source] if step.direction != "out" and edge.target == prefix.nodes[-1] else []),
            }
        ]
    return paths


@dataclass(frozen=True)
class PathQuery:
    parts: tuple[PathPart, ...]
    selector: str
    count: int
    is_acyclic: bool
    bound_ends: str
    """Which ends are bound before the search: "none", "first", "last", "both", or "same" for one variable at both
    ends."""

    @property
    def text(self) -> str:
        pattern = "(a)"
        columns = ["[n IN nodes(p) | n.id] AS nodes", "[r IN relationships(p) | r.id] AS edges"]
        for number, part in enumerate(self.parts):
            pattern += part_text(part, number)
            is_last = number == len(self.parts) - 1
            pattern += ("(a)" if self.bound_ends == "same" else "(b)") if is_last else f"(n{number})"
            if isinstance(part, RepeatedSteps) and part.is_group:
                columns += [
                    f"[x IN g{number}n{index} | x.id] AS g{number}n{index}" for index in range(len(part.steps) + 1)
                ]
        count = f" {self.count}" if self.count > 1 else ""
        keywords = {"all": "", "any": f"ANY{count}", "shortest": f"SHORTEST {self.count}"}
        selector = keywords.get(self.selector, f"SHORTEST {self.count}")
        selector += " ACYCLIC" * self.is_acyclic + " GROUPS" * (self.selector == "lengths")
        bound_clauses = {
            "first": "MATCH (a {category: $w})",
            "last": "MATCH (b {category: $w})",
            "both": "MATCH (a {category: $w}), (b {category: $w})",
        }
        where = " WHERE a.category = $w" if self.bound_ends in ("none", "same") else ""
        query = f"MATCH p = {selector} {pattern}{where} RETURN {', '.join(columns)}"
        return f"{bound_clauses.get(self.bound_ends, '')} {query}"


def part_text(part: PathPart, number: int) -> str:
    if isinstance(part, Step):
        return step_text(part, f"r{number}")
    maximum = "" if part.max_count is None else part.max_count
    quantifier = f"{{{part.min_count},{maximum}}}" if (part.min_count, maximum) != (1, "") else "+"
    if not part.is_group:
        return step_text(part.steps[0], f"r{number}") + quantifier
    group = f"(g{number}n0)"
    for index, step in enumerate(part.steps):
        group += f"{step_text(step, f'g{number}r{index}')}(g{number}n{index + 1})"
    last_index = len(part.steps)
    where = f" WHERE g{number}n0.importance < g{number}n{last_index}.importance" if part.has_rising_importance else ""
    return f"({group}{where}){quantifier}"


def step_text(step: Step, name: str) -> str:
    kinds = f":{'|'.join(step.kinds)}" if step.kinds else ""
    where = f" WHERE {name}.weight > {step.min_weight}" if step.min_weight is not None else ""
    body = f"[{name}{kinds}{where}]"
    return {"out": f"-{body}->", "in": f"<-{body}-", "any": f"-{body}-"}[step.direction]


def random_query(rng: random.Random) -> PathQuery:
    """Return a random query. At most one of its parts repeats without a maximum: with more there are too many paths."""
    parts: list[PathPart] = []
    has_unlimited_part = False
    for _ in range(rng.choice([1, 1, 1, 2, 2, 3])):
        steps = tuple(
            Step(
                rng.choice(["out", "in", "any", "any"]),
                rng.choice([(), (), KINDS[:1], KINDS[1:]]),
                rng.choice([None, None, 0.3]),
            )
            for _ in range(rng.choice([1, 1, 2]))
        )
        part_type = rng.choice(["step", "chain", "chain", "group", "group"])
        min_count = rng.choice([0, 1, 1, 1, 2])
        max_count = None if not has_unlimited_part and rng.random() < 0.4 else max(1, min_count + rng.randrange(3))
        has_unlimited_part |= max_count is None
        if part_type == "step":
            parts.append(steps[0])
        elif part_type == "chain":
            parts.append(RepeatedSteps(steps[:1], min_count, max_count, False))
        else:
            parts.append(RepeatedSteps(steps, min_count, max_count, True, rng.random() < 0.3))
    selector = rng.choice(["all", "any", "shortest", "shortest", "lengths", "lengths"])
    count = 1 if selector == "all" else rng.choice([1, 1, 1, 2, 3])
    bound_ends = rng.choice(["none", "first", "last", "both", "same"])
    return PathQuery(tuple(parts), selector, count, rng.random() < 0.25, bound_ends)


def expected_paths(graph: Graph, query: PathQuery) -> dict[tuple[str, str], list[FoundPath]]:
    """Return all paths that match the query, shorter ones first, by their first and last node."""
    paths_by_ends: dict[tuple[str, str], list[FoundPath]] = defaultdict(list)
    for start in graph.nodes:
        for path in enumerate_paths(graph, start, query.parts):
            ends = (path.nodes[0], path.nodes[-1])
            if query.is_acyclic and len(set(path.nodes)) < len(path.nodes):
                continue
            if query.bound_ends != "same" or ends[0] == ends[1]:
                paths_by_ends[ends].append(path)
    return {ends: sorted(paths, key=lambda path: len(path.edges)) for ends, paths in paths_by_ends.items()}


def run_query(view: ReadView, query: PathQuery, graph: Graph, rules: Any) -> list[FoundPath]:
    compiled = compile_query(query.text, view.catalog, rules)
    assert not isinstance(compiled, Refusal), (query.text, compiled)
    result = execute(view, compiled, {"w": graph.name})
    assert isinstance(result, QueryResult), (query.text, result)
    sizes = [len(part.steps) + 1 for part in query.parts if isinstance(part, RepeatedSteps) and part.is_group]
    paths = []
    for nodes, edges, *lists in result.rows:
        groups, offset = [], 0
        for size in sizes:
            groups.append(tuple(zip(*lists[offset : offset + size], strict=True)))
            offset += size
        paths.append(FoundPath(tuple(nodes), tuple(edges), tuple(groups)))
    return paths


def check_paths(query: PathQuery, expected: dict[tuple[str, str], list[FoundPath]], paths: list[FoundPath]) -> None:
    """Check the paths that a query returned. If its selector leaves a choice, each path must match, and their number
    and lengths must be right."""
    if query.selector == "all":
        assert Counter(paths) == Counter(path for each in expected.values() for path in each), query.text
        return
    paths_by_ends: dict[tuple[str, str], list[FoundPath]] = defaultdict(list)
    for path in paths:
        paths_by_ends[path.nodes[0], path.nodes[-1]].append(path)
    assert paths_by_ends.keys() == expected.keys(), query.text
    for ends, matching_paths in expected.items():
        lengths = sorted(len(path.edges) for path in paths_by_ends[ends])
        assert not Counter(paths_by_ends[ends]) - Counter(matching_paths), query.text
        match query.selector:
            case "any":
                assert len(lengths) == min(query.count, len(matching_paths)), query.text
            case "shortest":
                assert lengths == [len(path.edges) for path in matching_paths[: query.count]], query.text
            case "lengths":
                max_length = sorted({len(path.edges) for path in matching_paths})[: query.count][-1]
                assert Counter(paths_by_ends[ends]) == Counter(
                    path for path in matching_paths if len(path.edges) <= max_length
                ), query.text


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.slow
def test_path_search_equals_enumeration(tenant: Tenant, seed: int) -> None:
    """For every selector, quantifier, group and direction, whichever ends are bound, with and without optimizer
    rules."""
    rng = random.Random(seed)
    graph = create_graph(tenant, rng, f"w{seed}")
    queries = [random_query(rng) for _ in range(QUERIES_PER_GRAPH)]

    def read(view: ReadView) -> None:
        for query in queries:
            expected = expected_paths(graph, query)
            check_paths(query, expected, run_query(view, query, graph, OPTIMIZER_RULES))
            check_paths(query, expected, run_query(view, query, graph, ()))

    tenant.read_sync(read, ME)


@pytest.mark.parametrize("seed", SEEDS)
def test_relations_of_a_path_connect_its_adjacent_nodes(tenant: Tenant, seed: int) -> None:
    rng = random.Random(1_000 + seed)
    graph = create_graph(tenant, rng, f"v{seed}")
    ends_by_relation = {edge.id: {edge.source, edge.target} for edge in graph.edges}
    query = random_query(rng)

    def read(view: ReadView) -> None:
        for path in run_query(view, query, graph, OPTIMIZER_RULES):
            assert len(path.nodes) == len(path.edges) + 1
            assert all(
                {*pair} == ends_by_relation[edge] for pair, edge in zip(pairwise(path.nodes), path.edges, strict=True)
            )

    tenant.read_sync(read, ME)
