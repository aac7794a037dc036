"""Every root field has a rule, and an administrator's answers are those of a tenant without partitions."""

import json
import re

import pytest

from server.config.request_limits import RequestLimits
from server.graphql.merging.operations import TABLE
from server.graphql.schema import make_schema
from tests.harness.partitions import name_users, open_tenant, post, read

USERS = [*name_users(3), *name_users(3, "other")[:2]]
TYPES = """
    type Product @node(domain: ORGANIZATION) { name: String! @unique }
    type Cart @node { code: String! @unique }
"""


def test_table_has_each_root_field_once():
    schema = make_schema(RequestLimits())._schema
    roots = schema.query_type, schema.mutation_type, schema.subscription_type
    assert sorted(name for names in TABLE.values() for name in names.split()) == sorted(
        name for root in roots for name in root.fields
    )


def fill(db):
    db.apply_typedefs(TYPES)
    db.put_document("handbook", "Parcels go back within 30 days.", domain="organization")
    for number in range(14):
        place = "domain: ORGANIZATION" if number % 4 == 3 else f'owner: "{USERS[number % 5]}"'
        category = f'category: "c{number % 3}"' if number % 2 else ""
        values = f'text: "note {number * 5 % 14:02}", importance: 0.{number % 3 * 25}, tags: ["t{number % 4}"]'
        read(db, f"mutation {{ remember(input: {{{values}, {place}, {category}}}) {{ __typename }} }}")
    for number, name in enumerate(USERS):
        user = db.user(name)
        user.put_document(f"diary{4 - number}", "Dear diary.")
        user.execute(f"CREATE (:Shelf{number} {{row{number}: 1}})")
        for _ in range(number + 1):
            user.add(f"I live in Lisbon since {2000 + _}.")
        read(db, "{ position(waitForMemories: true) }")
    db.add_retention_rule("old", db.preview_retention(query="MATCH (m:Memory {text: 'none'}) RETURN m"))


@pytest.fixture(scope="module")
def twins(memql_server):
    """Two tenants with the same data: one without partitions, and one with three."""
    with open_tenant(memql_server, None) as whole, open_tenant(memql_server, 3) as divided:
        fill(whole)
        fill(divided)
        yield whole, divided


@pytest.fixture(scope="module")
def searched(memql_server):
    """A tenant with three partitions for searches. They count in its analytics, which would set a twin apart."""
    with open_tenant(memql_server, 3) as db:
        fill(db)
        yield db


def without_ids(data):
    return re.sub(r"[a-z]+_[0-9A-Z]{26}", "ID", json.dumps(data))


@pytest.mark.slow
@pytest.mark.parametrize(
    "query",
    [
        "{ users(first: 4) { totalCount nodes { id eventCount factCount } } }",
        '{ users(search: "other") { totalCount nodes { id } } }',
        "{ a: memories(first: 9) { ...P } b: memories(last: 3) { n: totalCount edges { it: node { text } } } }"
        " fragment P on MemoryConnection { totalCount nodes { text owner } nodes { tags } pageInfo { hasNextPage } }",
        "{ __typename facts(first: 50) { nodes { owner text relations { nodes { kind } } } } streams { totalCount } }",
        '{ items(kinds: ["RetentionRule", "Entity"]) { totalCount nodes { __typename owner } } }',
        f'{{ memories(where: {{and: [{{owner: {{eq: "{USERS[1]}"}}}}]}}) {{ totalCount nodes {{ text }} }} }}',
        "{ memories(where: {domain: {eq: ORGANIZATION}}) { nodes { text } } }",
        """{ memories { aggregate {
            count importance { min max } p: property(name: "importance") { max } priority { avg sum }
            groups(by: [CATEGORY, DOMAIN], first: 3) { totalCount nodes { count keys { by value } } }
        } } }""",
        """{ memories(where: {text: {startsWith: "note"}}) { aggregate {
            importance { avg sum } groups(by: [TAG]) { nodes { keys { value } importance { avg } } }
        } } }""",
        "{ documents(first: 4) { totalCount nodes { key owner sections { text } } pageInfo { hasNextPage } } }",
        "{ documents(domain: ORGANIZATION) { nodes { key } } consolidation { pendingEvents problem } }",
        "{ catalog { labels plainNames { hasNodes labels nodeProperties } } }",
        """{ analytics(first: 3) {
            from to interval totals { events memories facts } series { start events } authors { author events }
            users { principal events memories } streams { events stream { owner } }
            memoryUse { memories neverUsedCount neverUsed { text } } embeddings { memories models { model memories } }
        } }""",
        '{ labelPreview(withheldLabels: ["health"]) { withheld { itemCount } isCountExact } }',
        '{ retentionPreview(rule: {query: "MATCH (m:Memory) RETURN m", allOwners: true}) { itemCount isCountExact } }',
        f'{{ erasurePreview(selection: {{owner: "{USERS[2]}"}}) {{ isEmpty counts {{ outcome kind count }} }} }}',
        '{ memql(query: "RETURN 1 + 1") { ... on MemqlResult { rows } } }',
        "{ memories(first: -1) { totalCount } }",
        '{ memories(after: "p1-0-0") { totalCount } }',
        'mutation { consolidate(input: {after: "evt_none"}) { ... on Error { problems { code place } } } }',
    ],
)
def test_answer_is_that_of_a_tenant_without_partitions(twins, query):
    whole, divided = (post(db, query) for db in twins)
    assert without_ids(divided.get("data")) == without_ids(whole.get("data"))
    assert [each["message"] for each in divided.get("errors", ())] == [it["message"] for it in whole.get("errors", ())]
    assert ("errors" in whole) == ("-" in query), whole


@pytest.mark.slow
@pytest.mark.parametrize(
    "order",
    [
        [],
        [{"property": "text", "direction": "DESC"}],
        [{"property": "category", "nulls": "FIRST"}, {"field": "IMPORTANCE", "direction": "DESC"}],
        [{"field": "RECORDED_AT", "direction": "DESC"}],
    ],
)
def test_merged_pages_follow_each_other_in_both_directions(twins, order):
    query = """query ($order: [ItemOrder!], $first: Int, $after: String, $last: Int, $before: String) {
        memories(orderBy: $order, first: $first, after: $after, last: $last, before: $before) {
            edges { cursor node { text owner } } pageInfo { hasNextPage hasPreviousPage startCursor endCursor }
        }
    }"""

    def read_page(db, **paging):
        page = read(db, query, {"order": order, **paging})["memories"]
        return [each["node"] for each in page["edges"]], page["pageInfo"], [each["cursor"] for each in page["edges"]]

    whole, divided = twins
    expected, (_, _, cursors) = read_page(whole, first=100)[0], read_page(divided, first=100)
    forward, backward, after, before = [], [], None, None
    for remaining in range(len(expected), 0, -7):
        rows, info, _ = read_page(divided, first=7, after=after)
        assert (info["hasNextPage"], info["hasPreviousPage"]) == (remaining > 7, after is not None)
        forward, after = forward + rows, info["endCursor"]
        rows, info, _ = read_page(divided, last=7, before=before)
        assert (info["hasPreviousPage"], info["hasNextPage"]) == (remaining > 7, before is not None)
        backward, before = rows + backward, info["startCursor"]
    assert forward == backward == expected
    assert read_page(divided, after=cursors[3], before=cursors[12])[0] == expected[4:12]


@pytest.mark.slow
def test_ids_are_found_in_every_journal(twins):
    db = twins[1]
    rows = read(db, "{ memories(first: 14) { nodes { id text } } }")["memories"]["nodes"]
    ids = [*(each["id"] for each in rows), "mem_none"]
    found = read(db, "query ($ids: [ID!]!) { nodes(ids: $ids) { id ... on Memory { text } } }", {"ids": ids})
    assert found["nodes"] == [*rows, None]
    bodies = [post(db, "query ($id: ID!) { memory(id: $id) { id text } }", {"id": id_}) for id_ in ids]
    assert [each["data"]["memory"] for each in bodies] == [*rows, None]
    assert {each["extensions"]["partition"] for each in bodies} == {"home", "0", "1", "2"}
    relation = read(db, "{ facts(last: 1) { nodes { relations { nodes { id } } } } }")["facts"]["nodes"][0]
    id_ = relation["relations"]["nodes"][0]["id"]
    assert read(db, f'{{ node(id: "{id_}") {{ id }} }}') == {"node": {"id": id_}}


@pytest.mark.slow
@pytest.mark.parametrize(
    "selection",
    [
        'search(input: {text: "Lisbon"}) { nodes { id } }',
        'promptContext(input: {text: "Lisbon"}) { text }',
        "graph { position }",
        "typedefs { ...on Typedefs { inferred } }",
        "memories(asOf: {position: 2}) { totalCount }",
        'memql(query: "MATCH (m:Memory) RETURN count(m)") { ... on MemqlResult { rows } }',
    ],
)
def test_what_covers_one_journal_needs_its_name(searched, selection):
    body = post(searched, f"{{ {selection} }}")
    (problem,) = body["errors"][0]["extensions"]["problems"]
    assert (problem["code"], "X-MemQL-Partition" in problem["hint"]) == ("PARTITION_REQUIRED", True)
    named = post(searched, f"{{ {selection} }}", partition=f"user:{USERS[1]}")
    assert ("errors" in named, named["extensions"]) == (False, {"partition": "1"})


@pytest.mark.slow
def test_search_runs_where_its_filter_says(searched):
    query = '{ search(input: {text: "Lisbon", where: {owner: {eq: "%s"}}}) { nodes { owner } } }'
    for name in USERS:
        assert {each["owner"] for each in read(searched, query % name)["search"]["nodes"]} == {name}


@pytest.mark.slow
def test_each_returns_the_rows_of_every_journal(twins):
    text = "MATCH (e:Event) WHERE e.domain <> 'organization' WITH count(e) AS n RETURN n, date('2026-01-02') AS day"
    query = "query ($q: String!) { memql(query: $q) { ... on MemqlResult { columns { name } rows timeTypes } } }"
    whole, divided = (read(db, query, {"q": text}, partition="each")["memql"] for db in twins)
    assert [each["name"] for each in divided["columns"]] == ["partition", "n", "day"]
    assert [row[0] for row in divided["rows"]] == ["home", "0", "1", "2"]
    assert sum(row[1] for row in divided["rows"]) == whole["rows"][0][0]
    assert divided["timeTypes"] == {str(n): {"2": "date"} for n in range(4)}
