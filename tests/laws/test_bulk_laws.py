"""A statement that runs in bulk records the same events as one that runs row by row, or gets the same refusal.

Two tenants get the same random statements of several users, with undos and erasures between them. Only one runs any in
bulk. Their ids and times differ, so these are left out of the comparison.
"""

import random
import re
from contextlib import closing
from dataclasses import asdict
from datetime import date
from itertools import product

import pytest

from engine.database.query.queries import run
from engine.database.query.updates import plan
from engine.database.query.updates.bulk import statement as bulk_statement
from engine.database.read.read_options import ReadOptions
from engine.model.catalog_commands import DeclareTypes
from engine.model.commands import AcceptGrant, CreateGrant, EraseItem, Remember, Undo
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from memql.errors import Refusal
from server.typedefs.parser import parse_typedefs
from tests.harness.example_counts import Draws, list_seeds
from tests.harness.worlds.consolidation import ADA, ADMIN, BO, CLERK, World

PRINCIPALS = (ADA, ADA, BO, CLERK, ADMIN, Principal("usr_cy", is_end_user=True))
KEYS = (*range(12), 2**53, 2**53 + 1, 2**63 - 1, -(2**63), -1, -2, "1", "k", "é", 2.0, True)
VALUES = (
    None,
    None,
    0,
    1,
    1.0,
    2.5,
    -0.0,
    True,
    2**62 + 1,
    "",
    "7",
    " 8",
    "tea",
    "茶",
    [],
    [1, "a"],
    date(2026, 3, 14),
)
UNUSUAL_VALUES = (None, {"a": 1}, [{"a": 1}], [None], "x" * 300, list(range(30)), "usr_bo", "organization")
UNUSUAL_NAMES = ("owner", "domain", "external_key", "metadata", "", "a\nb", "id", "$date")
READS = (
    "MATCH (n:A|B|U) RETURN labels(n), properties(n), n.owner, n.domain",
    "MATCH (a:A|B|U)-[r]->(b) RETURN a.id, type(r), properties(r), b.id",
)


def create_rows(rng):
    rows = []
    for _ in range(rng.randint(1, 7)):
        values = {name: rng.choice(VALUES) for name in rng.sample(("v", "w", "weight", "name"), rng.randrange(4))}
        rows.append({"a": rng.choice(KEYS), "b": rng.choice(KEYS[:4]), "v": rng.choice(VALUES), "map": values})
    if rng.random() < 0.12:
        rng.choice(rows)[rng.choice(("a", "v", "map"))] = rng.choice(UNUSUAL_VALUES)
    elif rng.random() < 0.12:
        rng.choice(rows)["map"][rng.choice(UNUSUAL_NAMES)] = rng.choice((*VALUES, *UNUSUAL_VALUES))
    return rows


def create_assignment(rng, name):
    forms = ("{0}.v = row.v", "{0} += row.map", "{0}.w = row.b, {0}.v = null", "{0} = row.map", "{0}.id = row.b")
    return rng.choices((*forms, "{0}.w = {0}.v"), (4, 4, 2, 1, 1, 1))[0].format(name)


def create_clause(rng, pattern, name):
    if rng.random() < 0.35:
        return f"CREATE {pattern.replace(']-(', ']->(') if '<' not in pattern else pattern}"
    actions = (f"ON {case} SET {create_assignment(rng, name)}" for case in ("CREATE", "MATCH") if rng.random() < 0.3)
    return " ".join(("MERGE", pattern, *actions))


def create_statement(rng):
    names = ["a", "b"][: rng.choice((1, 2, 2))]
    matched_count = rng.choice((0, 0, 1, 2))
    clauses = []
    for number, name in enumerate(names):
        label = rng.choice(("A", "A", "B", "A:B", "U"))
        if number < matched_count:
            key = rng.choice(("row.{}", "row.{}", "toInteger(toString(row.{}))")).format(name)
            clauses.append(f"{'OPTIONAL ' * (rng.random() < 0.1)}MATCH ({name}:{label} {{id: {key}}})")
            continue
        extra = rng.choice(("", "", "", ", domain: 'organization'", ", owner: 'usr_ada'", ", v: row.v"))
        clauses.append(create_clause(rng, f"({name}:{label} {{id: row.{name}{extra}}})", name))
        if rng.random() < 0.3:
            clauses.append(f"SET {create_assignment(rng, name)}")

    ends = (names[0], names[-1])
    for name in ["r", "s"][: rng.randrange(3)]:
        kind = rng.choice(("R", "R", "R", "R", "PART_OF", "DEPENDS_ON", "DERIVED_FROM"))
        relation = f"[{name}:{kind} {rng.choice(('', '', '{w: row.b}', '{weight: row.v}'))}]"
        arrow = rng.choice(("-{}->", "<-{}-", "-{}-")).format(relation)
        clauses.append(create_clause(rng, f"({ends[0]}){arrow}({ends[1]})", name))
        names.append(name)
    if rng.random() < 0.1:
        clauses.append("CREATE (a)-[:R]->(:B {v: row.v})<-[:S]-(:A), (:B)")
    if rng.random() < 0.3 or "MATCH (" in clauses[-1]:
        clauses.append(f"SET {create_assignment(rng, rng.choice(names))}")

    if rng.random() < 0.06:  # Bo may read it by a grant, but not link to it.
        clauses = ["MATCH (m:Memory)", *clauses, "CREATE (a)-[:R]->(m)"]

    body = " ".join(clauses)
    if rng.random() < 0.15:
        return f"UNWIND $rows AS row CALL (row) {{ {body} }} IN TRANSACTIONS OF 4 ROWS"
    results = ("", "", "", "RETURN count(DISTINCT {})", "RETURN id({}), row.v", "RETURN {}.v")
    return f"UNWIND $rows AS row {body} {rng.choice(results).format(rng.choice(names))}"


def describe(result):
    """Return a text without ids. Unlike a comparison of values, it tells 1 from 1.0 and true."""
    parts = result if isinstance(result, Refusal) else (result.rows, result.notices, result.position)
    return re.sub(r"_[0-9A-Z]{26}", "", repr(parts))


def describe_records(tenant, after):
    records = map(tenant.record, range(after + 1, tenant.position + 1))
    # A bulk write records its nodes before its relations. Each group has the same order.
    groups = (record.item_events + record.relation_events + record.other_events for record in records)
    return [repr(asdict(event) | {"id": "", "valid_from": 0}) for events in groups for event in events]


def interfere(rng, tenant, principal):
    """Undo the last record, or erase a node."""
    ids = [id_ for (id_,) in unwrap(run(tenant, "MATCH (n:A) RETURN id(n)", {}, ADA)).rows]
    commands = [Undo(position=tenant.position)]
    if ids:
        commands.append(EraseItem(id=rng.choice(ids)))
    command = rng.choice(commands)
    return type(tenant.write_sync(command, principal if isinstance(command, Undo) else ADA))


def open_tenant(directory):
    world = World(directory, None, text_characters=250, list_members=20, curated_steps=40, curated_rows=10)
    world.reopen(consolidate=False)
    unwrap(run(world.tenant, "CREATE CONSTRAINT FOR (n:U) REQUIRE n.id IS UNIQUE", {}, ADMIN))
    memory = world.write(Remember(text="Ada drinks tea."))
    world.write(AcceptGrant(id=world.write(CreateGrant(recipient=BO.id, item_ids=(memory,)))), BO)
    return closing(world.tenant)


@pytest.mark.slow
@pytest.mark.parametrize("seed", list_seeds(4))
def test_bulk_writes_equal_single_ones(tmp_path, monkeypatch, seed):
    rng = random.Random(seed)
    draws = Draws(100, bulk=21, refused=6)

    def draft_and_count(*arguments):
        findings = bulk_statement.draft_in_bulk(*arguments)
        draws.found["bulk"] += findings is not None
        return findings

    monkeypatch.setattr(plan, "draft_in_bulk", draft_and_count)
    with open_tenant(tmp_path / "bulk") as bulk, open_tenant(tmp_path / "single") as single:
        for step in draws:
            principal = rng.choice(PRINCIPALS)
            text = create_statement(rng)
            parameters = {"rows": create_rows(rng)}
            position = bulk.position

            monkeypatch.setattr(bulk_statement, "MIN_BULK_ROWS", 1)
            result = run(bulk, text, parameters, principal)
            monkeypatch.setattr(bulk_statement, "MIN_BULK_ROWS", 10**9)
            assert describe(result) == describe(run(single, text, parameters, principal)), (text, parameters)
            assert describe_records(bulk, position) == describe_records(single, position), (text, parameters)
            draws.found["refused"] += isinstance(result, Refusal)

            if rng.random() < 0.12:
                assert interfere(random.Random(step), bulk, principal) == interfere(
                    random.Random(step), single, principal
                )

        for principal in (ADA, BO, ADMIN):
            for text, as_of in product(READS, (bulk.position // 2, None)):
                request = (text, {}, principal, ReadOptions(as_of=as_of))
                assert describe(unwrap(run(bulk, *request))) == describe(run(single, *request))


def test_maps_in_json_fields_are_written_in_bulk(tmp_path, monkeypatch):
    types = """type A @node { v: JSON  next: [A!]! @relationship(type: "R", direction: OUT, properties: "Step") }
        type Step @relationshipProperties { v: JSON }"""
    declaration = DeclareTypes(text=types, constraints=unwrap(parse_typedefs(types)).build_constraints())
    values = [{"a": 1, "b": [None, {"c": date(2026, 3, 14)}]}, [{"a": 1}], {}, 2]
    parameters = {"rows": [{"a": number, "v": value, "map": {"v": value}} for number, value in enumerate(values)]}
    are_in_bulk = []

    def draft_and_note(*arguments):
        findings = bulk_statement.draft_in_bulk(*arguments)
        are_in_bulk.append(findings is not None)
        return findings

    monkeypatch.setattr(plan, "draft_in_bulk", draft_and_note)
    with open_tenant(tmp_path / "bulk") as bulk, open_tenant(tmp_path / "single") as single:
        for tenant in (bulk, single):
            unwrap(tenant.write_sync(declaration, ADMIN))
        position = bulk.position
        for clauses in (
            "CREATE (:A {id: row.a, v: row.v})-[:R {v: row.v}]->(:A)",
            "MERGE (a:A {id: row.a + 2}) SET a += row.map",
        ):
            for tenant, minimum in ((bulk, 1), (single, 10**9)):
                monkeypatch.setattr(bulk_statement, "MIN_BULK_ROWS", minimum)
                unwrap(run(tenant, f"UNWIND $rows AS row {clauses}", parameters, ADA))
        assert describe_records(bulk, position) == describe_records(single, position)
    assert are_in_bulk == [True, False, True, False]
