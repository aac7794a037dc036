"""Random statements with updating clauses do what a simple model does: lists of nodes and relations, and loops.

Two users write to one tenant, each with a model of their own, so neither may change or match the other's nodes.
"""

import random
from collections import Counter
from copy import deepcopy
from dataclasses import dataclass, field

import pytest

from engine.database.query.queries import run
from engine.model.commands import Undo
from engine.runtime.refusals import unwrap
from memql.errors import Refusal
from tests.harness.example_counts import Draws, list_seeds
from tests.harness.oracle.comparison import comparable_result
from tests.harness.worlds.consolidation import ADA, BO, World
from tests.harness.worlds.queries import QuestionGenerator
from tests.harness.worlds.tenants import PRINCIPALS, fill, open_tenant


@dataclass(eq=False)
class Node:
    labels: set
    values: dict

    def describe(self):
        return frozenset(self.labels), frozenset(self.values.items())


@dataclass(eq=False)
class Relation:
    source: Node
    kind: str
    target: Node
    weight: int = 0


@dataclass
class Model:
    nodes: list = field(default_factory=list)
    relations: list = field(default_factory=list)

    def create(self, label, key):
        self.nodes.append(Node({label}, {"id": key}))
        return self.nodes[-1]

    def match(self, label, key):
        return [node for node in self.nodes if label in node.labels and node.values.get("id") == key]

    def relate(self, source, kind, target):
        self.relations.append(Relation(source, kind, target))
        return self.relations[-1]

    def leaving(self, node, kind):
        return [each for each in self.relations if each.source is node and each.kind == kind]

    def describe(self):
        relations = (
            (each.source.describe(), each.kind, each.weight, each.target.describe()) for each in self.relations
        )
        return Counter(map(Node.describe, self.nodes)), Counter(relations)


def count_visit(node):
    node.values["n"] = node.values.get("n", 0) + 1
    return node


def bind_node(rng, model, names, name):
    """Return a clause that binds a new node variable, and the function from a row to its nodes."""
    label, kind, shift = rng.choice("AB"), rng.choice(("R", "PART_OF")), rng.randrange(2)
    pattern, visit = f"({name}:{label} {{id: x + {shift}}})", f"{name}.n = coalesce({name}.n, 0) + 1"
    start = rng.choice(names) if names else None

    def match(row):
        return model.match(label, row["x"] + shift)

    def create(row):
        return [model.create(label, row["x"] + shift)]

    def follow(node):
        return [each.target for each in model.leaving(node, kind)]

    def follow_twice(row):
        firsts = model.leaving(row[start], kind)
        return follow(row[start]) + [b.target for a in firsts for b in model.leaving(a.target, kind) if a is not b]

    def merge_path(row):
        ends = [node for node in follow(row[start]) if node in match(row)]
        return ends or [model.relate(row[start], kind, *create(row)).target]

    choices = [
        (f"CREATE {pattern}", create),
        (f"WITH * MATCH {pattern}", match),
        (f"MERGE {pattern}", lambda row: match(row) or create(row)),
        (f"MERGE {pattern} ON MATCH SET {visit}", lambda row: list(map(count_visit, match(row))) or create(row)),
        (f"MERGE {pattern} ON CREATE SET {visit}", lambda row: match(row) or list(map(count_visit, create(row)))),
        (
            f"WITH * MATCH ({name}:{label}) WHERE {name}.n > 1",
            lambda _: [each for each in model.nodes if label in each.labels and each.values.get("n", 0) > 1],
        ),
    ]
    paths = [
        (f"WITH * MATCH ({start})-[:{kind}]->({name})", lambda row: follow(row[start])),
        (f"WITH * MATCH ({start})-[:{kind}*1..2]->({name})", follow_twice),
        (f"MERGE {pattern}<-[:{kind}]-({start})", merge_path),
    ]
    return rng.choice(choices + paths * bool(names))


def change(rng, model, names):
    """Return a clause that changes the nodes of a row, and the function that does the same. The order of the rows
    doesn't matter to it."""
    a, b, label, key = rng.choice(names), rng.choice(names), rng.choice("AB"), rng.randrange(3)
    return rng.choice([
        (f"SET {a}.n = coalesce({a}.n, 0) + 1", lambda row: count_visit(row[a])),
        (f"SET {a} += {{id: {key}}}", lambda row: row[a].values.update(id=key)),
        (f"SET {a} = {{id: {key}}}", lambda row: setattr(row[a], "values", {"id": key})),
        (f"REMOVE {a}.id", lambda row: row[a].values.pop("id", None)),
        (f"SET {a}:{label}", lambda row: row[a].labels.add(label)),
        (f"REMOVE {a}:{label}", lambda row: row[a].labels.discard(label)),
        (f"CREATE ({a})-[:R]->({b})", lambda row: model.relate(row[a], "R", row[b])),
        (f"FOREACH (i IN range(1, x) | MERGE ({a})-[r:R]->({b}) SET r.weight = coalesce(r.weight, 0) + 1)",
         lambda row: [strengthen(model, row[a], row[b]) for _ in range(row["x"])]),
    ])  # fmt: skip


def strengthen(model, source, target):
    matches = [each for each in model.leaving(source, "R") if each.target is target]
    for relation in matches or [model.relate(source, "R", target)]:
        relation.weight += 1


def write_statement(rng, model):
    """Apply a random statement to the model. Return its text and the rows that it counts; None if it is refused."""
    keys = rng.choices(range(3), k=rng.randint(1, 3))
    clauses, rows, names = [f"UNWIND {keys} AS x"], [{"x": key} for key in keys], []
    for number in range(rng.randint(1, 6)):
        if len(rows) > 30:
            break
        if not names or rng.random() < 0.45:
            text, find_nodes = bind_node(rng, model, names, f"v{number}")
            rows, names = (
                [{**row, f"v{number}": node} for row in rows for node in find_nodes(row)],
                [*names, f"v{number}"],
            )
        elif rng.random() < 0.8:
            text, apply = change(rng, model, names)
            for row in rows:
                apply(row)
        else:
            name, detach = rng.choice(names), rng.choice(("", "DETACH "))
            nodes, text, names = {row[name] for row in rows}, f"{detach}DELETE {name} WITH x", []
            remaining = [each for each in model.relations if nodes.isdisjoint((each.source, each.target))]
            if not detach and remaining != model.relations:
                return " ".join([*clauses, text, "RETURN count(*)"]), None
            model.nodes, model.relations = [each for each in model.nodes if each not in nodes], remaining
        clauses.append(text)
    return " ".join([*clauses, "RETURN count(*)"]), len(rows)


def read_model(tenant, principal):
    nodes = unwrap(run(tenant, "MATCH (n) RETURN id(n), labels(n), properties(n)", {}, principal)).rows
    by_id = {id_: Node(set(labels), values) for id_, labels, values in nodes}
    query = "MATCH (a)-[r]->(b) RETURN id(a), type(r), id(b), coalesce(r.weight, 0)"
    rows = unwrap(run(tenant, query, {}, principal)).rows
    return Model(list(by_id.values()), [Relation(by_id[a], kind, by_id[b], weight) for a, kind, b, weight in rows])


@pytest.mark.parametrize("seed", list_seeds(30))
@pytest.mark.slow
def test_statements_agree_with_the_model(tmp_path, seed):
    """A refused statement leaves nothing, and neither does one that is undone."""
    rng, world, models = random.Random(seed), World(tmp_path, None), {ADA: Model(), BO: Model()}
    try:
        for _ in range(80):
            principal = rng.choice((ADA, BO))
            model = deepcopy(models[principal])
            text, row_count = write_statement(rng, model)
            result = run(world.tenant, text, {}, principal)
            if row_count is None:
                assert isinstance(result, Refusal), text
                assert "still has relations" in str(result), text
            else:
                assert unwrap(result).rows == [(row_count,)], text
                assert read_model(world.tenant, principal).describe() == model.describe(), text
                if model.describe() != models[principal].describe() and (
                    rng.random() < 0.15 or len(model.nodes) + len(model.relations) > 50
                ):
                    world.write(Undo(position=result.position), principal)
                else:
                    models[principal] = model
        world.reopen()
        for principal, model in models.items():
            assert read_model(world.tenant, principal).describe() == model.describe()
    finally:
        world.tenant.close()


WRITES = (
    "CREATE (:Red {n: 1, s: 'tea'})-[:LINKS {n: 2}]->(:Thing {n: 0})-[:ABOUT {weight: 0.5}]->()",
    "MATCH (w:Thing) SET w.n = 3, w:Blue",
    "MATCH (w:Red) WITH w LIMIT 2 DETACH DELETE w",
    "MATCH ()-[w:LINKS]->() SET w.weight = 0.25, w.s = 'ä'",
    "MATCH ()-[w:ABOUT]->() WITH w LIMIT 1 DELETE w",
)


@pytest.mark.parametrize("seed", list_seeds(20))
@pytest.mark.slow
def test_queries_see_a_draft_as_they_see_it_committed(tmp_path, seed):
    """A random query returns the same rows after a write in the same statement as on its own afterwards."""
    rng, draws = random.Random(seed), Draws(40, compared=11)
    with open_tenant(tmp_path) as tenant:
        fill(tenant, rng)
        for _ in draws:
            question, principal = QuestionGenerator(rng).generate(), rng.choice(PRINCIPALS)
            if "recorded_at" in question.text or "valid_from" in question.text:
                continue  # A draft doesn't have the time of its commit.
            text = f"{rng.choice(WRITES)} WITH count(*) AS written {question.text}"
            results = [run(tenant, each, question.parameters, principal) for each in (text, question.text)]
            if not any(isinstance(result, Refusal) for result in results):
                names = [column.name for column in results[0].columns]
                drafted, committed = (comparable_result(question, names, result.rows) for result in results)
                assert drafted == committed, text
                draws.found["compared"] += 1
