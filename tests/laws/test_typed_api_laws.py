"""Properties of the typed API: it answers as the same question in MemQL does, and as if hidden nodes didn't exist."""

import json
import random

import pytest

from tests.harness.clients.typed_api import PROBLEMS, TypedApi, pluck
from tests.harness.example_counts import count_examples, list_seeds, read_first_seed

TYPES = """
    type Box { id: Int! @unique, size: Int, name: String, day: Date, tags: [String!]
        parts: [Part!]! @relationship(type: "HAS", direction: OUT, properties: "Has")
        next: Box @relationship(type: "NEXT", direction: OUT)
        total: Int! @cypher(statement: "MATCH (this)-[h:HAS]->(:Part) RETURN sum(h.size) AS n", columnName: "n") }
    type Part { id: Int! @unique, size: Int, name: String, day: Date, tags: [String!]
        boxes: [Box!]! @relationship(type: "HAS", direction: IN, properties: "Has") }
    type Note { id: Int! @unique, size: String, name: Int, boxes: [Box!]! @relationship(type: "HAS", direction: IN) }
    type Has @relationshipProperties { size: Int }
"""
"""Notes are reached by the same relations as parts, and have properties of the same names with other types."""
FIELDS = {
    "Box": {"parts": ("-[{}:HAS]->", "Part", True), "next": ("-[{}:NEXT]->", "Box", False)},
    "Part": {"boxes": ("<-[{}:HAS]-", "Box", True)},
}
OPERATORS = {"eq": "=", "ne": "<>", "gt": ">", "gte": ">=", "lt": "<", "lte": "<="}
WORDS, DAYS = ("tea", "Tea", "rain"), ("2026-01-01", "2026-02-03", "2027-01-01")
ORDERS = {
    "SIZE": "b.size", "NAME": "b.name", "DAY": "b.day", "PARTS_COUNT": "COUNT { (b)-[:HAS]->(:Part) }",
    "NEXT_NAME": "head([(b)-[:NEXT]->(n:Box) | n.name])",
    "TOTAL": "reduce(s = 0, x IN [(b)-[h:HAS]->(:Part) | h.size] | s + coalesce(x, 0))",
}  # fmt: skip
PAGE = """query ($where: BoxFilter, $order: [BoxOrder!], $inner: PartHasFilter, $after: String) {
    boxes(where: $where, orderBy: $order, first: 7, after: $after) {
        totalCount pageInfo { hasNextPage endCursor }
        aggregate { size { sum } groups(by: [NAME]) { nodes { keys { value } count } } }
        nodes { id total next { id } history { totalCount }
            parts(where: $inner, first: 100) { nodes { id } aggregate { properties { size { sum } } } } } } }"""


def create_graph(rng, count):
    """Return the statements that write nodes and relations, each with the owners of its nodes. One of them is `bo`."""
    nodes, statements = [], []
    for id_ in range(count):
        label, (owner, domain) = (
            rng.choice(("Box", "Box", "Part", "Part", "Note")),
            rng.choice((("ann", "user"), ("bo", "user"), ("local", "organization"))),
        )
        values = {"size": rng.randrange(4), "name": json.dumps(rng.choice(WORDS)), "day": f"date('{rng.choice(DAYS)}')"}
        values["tags"] = json.dumps(rng.sample(WORDS, rng.randrange(3)))
        values = (
            {"size": "'big'", "name": 5} if label == "Note" else {k: v for k, v in values.items() if rng.random() < 0.7}
        )
        properties = "".join(f", {name}: {value}" for name, value in values.items())
        statements.append(
            (f"CREATE (n{id_}:{label} {{id: {id_}, owner: '{owner}', domain: '{domain}'{properties}}})", {owner})
        )
        nodes.append((id_, label, owner))
    boxes, others = ([each for each in nodes if (each[1] == "Box") is is_box] for is_box in (True, False))
    for id_, _, owner in boxes:
        targets = [
            (f"HAS {{size: {rng.choice((0, 1, 2, 'null'))}}}", it) for it in rng.choices(others, k=rng.randrange(5))
        ]
        for relation, target in [*targets, *(("NEXT", it) for it in rng.choices(boxes, k=rng.randrange(2)))]:
            statements.append((f"CREATE (n{id_})-[:{relation}]->(n{target[0]})", {owner, target[2]}))
    return statements


async def load(api, statements):
    await api.apply(TYPES)
    await api.run("\n".join(text for text, _ in statements))
    await api.run("MATCH (n:Box|Part) WHERE n.id % 5 = 0 SET n.size = 9")
    await api.run("MATCH (n:Box|Part) WHERE n.id % 11 = 0 DETACH DELETE n")
    # A user's search may miss what others have just written. The writer's own waits until the indexes have it.
    await api.ask('{ boxes(search: "tea") { totalCount } }')


def random_filter(rng, label, variable, depth=0):
    """Return a condition as an input, and as an expression of MemQL."""
    match rng.randrange(9 if depth < 3 else 5):
        case 0 if label == "Box" and rng.random() < 0.4:
            total = ORDERS["TOTAL"].replace("(b)", f"({variable})").replace("[h:", "[hh:").replace("h.size", "hh.size")
            return {"total": {"gt": 1}}, f"{total} > 1"
        case 0:
            return random_comparison(rng, variable)
        case 1:
            operator, day = rng.choice(list(OPERATORS)), rng.choice(DAYS)
            return {"day": {operator: day}}, f"{variable}.day {OPERATORS[operator]} date('{day}')"
        case 2:
            return rng.choice((
                ({"name": {"containsIgnoreCase": "TE"}}, f"toLower({variable}.name) CONTAINS 'te'"),
                ({"name": {"eq": "tea"}}, f"{variable}.name = 'tea'"),
                ({"name": {"isNull": True}}, f"{variable}.name IS NULL"),
            ))  # fmt: skip
        case 3:
            return {"tags": {"has": "tea"}}, f"'tea' IN {variable}.tags"
        case 4:
            ids = rng.sample(range(40), 15)
            return {"id": {"in": ids}}, f"{variable}.id IN {ids}"
        case 5:
            where, condition = random_filter(rng, label, variable, depth + 1)
            return {"not": where}, f"NOT ({condition})"
        case 6:
            operator, parts = (
                rng.choice(("and", "or")),
                [random_filter(rng, label, variable, depth + 1) for _ in range(2)],
            )
            return {operator: [where for where, _ in parts]}, f" {operator} ".join(f"({it})" for _, it in parts)
    name, (arrow, other, is_list) = rng.choice(list(FIELDS[label].items()))
    relation, end = f"r{depth}", f"n{depth}"
    where, condition = (
        random_step(rng, other, relation, end, depth) if is_list else random_filter(rng, other, end, depth + 1)
    )
    quantifier = rng.choice(("some", "every", "none")) if is_list else "some"
    condition = f"NOT coalesce({condition}, false)" if quantifier == "every" else condition
    exists = f"EXISTS {{ MATCH ({variable}){arrow.format(relation)}({end}:{other}) WHERE {condition} }}"
    return {name: {quantifier: where} if is_list else where}, exists if quantifier == "some" else f"NOT {exists}"


def random_comparison(rng, variable):
    operator, value = rng.choice(list(OPERATORS)), rng.randrange(3)
    return {"size": {operator: value}}, f"{variable}.size {OPERATORS[operator]} {value}"


def random_step(rng, label, relation, end, depth):
    (node, on_node), (properties, on_relation) = (
        random_filter(rng, label, end, depth + 1),
        random_comparison(rng, relation),
    )
    return rng.choice((
        ({"node": node}, on_node), ({"properties": properties}, on_relation), ({}, "true"),
        ({"node": node, "properties": properties}, f"({on_node}) AND {on_relation}"),
        ({"or": [{"not": {"node": node}}, {"properties": properties}]}, f"NOT ({on_node}) OR {on_relation}"),
    ))  # fmt: skip


async def read_pages(api, **variables):
    """Return the last page with the nodes of all, and without what depends on positions."""
    nodes, page = [], {"pageInfo": {"hasNextPage": True, "endCursor": None}}
    while page["pageInfo"]["hasNextPage"]:
        page = await api.ask(PAGE, after=page["pageInfo"]["endCursor"], **variables)
        nodes += page["nodes"]
    return {**page, "nodes": nodes, "pageInfo": None}


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "count"), [(0, 40), (1, 40), (2, 150)])
async def test_typed_queries_answer_as_memql_does(caller, seed, count):
    rng = random.Random(read_first_seed() + seed)
    admin = TypedApi(caller.http)
    await load(admin, create_graph(rng, count))
    for _ in range(count_examples(40)):
        api = rng.choice((admin, admin.acting_for("ann")))
        (where, condition), (inner, inner_condition) = (
            random_filter(rng, "Box", "b"),
            random_step(rng, "Part", "h", "p", 1),
        )
        field, direction = rng.choice(list(ORDERS)), rng.choice(("ASC", "DESC"))
        page = await read_pages(api, where=where, order=[{"field": field, "direction": direction}], inner=inner)
        rows = await api.run(f"""MATCH (b:Box) WHERE {condition} WITH b, {ORDERS[field]} AS key
            CALL (b) {{ MATCH (b)-[h:HAS]->(p:Part) WHERE {inner_condition}
                        RETURN collect(p.id) AS ids, sum(h.size) AS sum }}
            RETURN b.id, ids, sum, b.size, b.name ORDER BY key IS NULL, key {direction}, b.id""")
        assert [
            [node["id"], sorted(pluck(node["parts"], "id")), node["parts"]["aggregate"]["properties"]["size"]["sum"]]
            for node in page["nodes"]
        ] == [[id_, sorted(ids), total] for id_, ids, total, *_ in rows], (condition, inner_condition, field)
        assert (page["totalCount"], page["aggregate"]["size"]["sum"]) == (len(rows), sum(row[3] or 0 for row in rows))
        names = [row[4] for row in rows]
        groups = {group["keys"][0]["value"]: group["count"] for group in page["aggregate"]["groups"]["nodes"]}
        assert groups == {name: names.count(name) for name in names}


@pytest.mark.slow
@pytest.mark.parametrize("seed", list_seeds(2))
async def test_user_gets_the_same_answers_and_errors_without_the_hidden_nodes(open_server, tmp_path, seed):
    rng = random.Random(seed)
    statements = create_graph(rng, 40)
    async with open_server() as full, open_server.func(tmp_path / "other") as reduced:
        await load(TypedApi(full.http), statements)
        await load(TypedApi(reduced.http), [each for each in statements if "bo" not in each[1]])
        users = [TypedApi(each.http).acting_for("ann") for each in (full, reduced)]
        for _ in range(count_examples(30)):
            order = [{"field": rng.choice(list(ORDERS))}]
            variables = {
                "where": random_filter(rng, "Box", "b")[0],
                "order": order,
                "inner": random_step(rng, "Part", "h", "p", 1)[0],
            }
            assert await read_pages(users[0], **variables) == await read_pages(users[1], **variables), variables
            one, other = rng.randrange(40), rng.randrange(40)
            mutation = rng.choice((
                f"createBox(input: {{id: {one}, parts: [{{connect: {{id: {other}}}}}]}})",
                f"createPart(input: {{id: {one}}})",
                f"updateBox(id: {one}, input: {{next: {{connect: {{id: {other}}}}}}})", f"deletePart(id: {one})",
                f"updateBox(id: {one}, input: {{id: {other}}})",
            ))  # fmt: skip
            search = f'{{ boxes(search: "{rng.choice(WORDS)}", first: 50) {{ totalCount nodes {{ id }} }} }}'
            for document in (f"mutation {{ {mutation} {{ __typename {PROBLEMS} }} }}", search):
                assert await users[0].post(document) == await users[1].post(document), document
