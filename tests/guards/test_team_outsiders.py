"""An outsider's results, counts and errors equal those in a tenant that never had the team's items."""

import json
import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.harness.example_counts import count_examples
from tests.harness.film_shop import OUTCOME, create_holder, open_http
from tests.harness.partitions import open_tenant

pytestmark = pytest.mark.slow

TYPES = """
type Film @node(domain: ORGANIZATION) @context {
  key: String! @unique @name
  notes: [Note!]! @relationship(type: "ON", direction: IN)
}
type Note @node(team: "buyers") @context @access(create: TEAM, update: TEAM, delete: TEAM) {
  key: String! @unique @name
  cost: Int
  films: [Film!]! @relationship(type: "ON", direction: OUT)
}"""
TEAM = "memql:team:buyers"
WORDS = ("Quillon", "Marzipan")
PUBLIC_WRITES = ("MERGE (:Film {key: $word})", "CREATE (:Memory {text: $word + ' is on sale', domain: 'organization'})")
TEAM_WRITES = (
    "MERGE (n:Note {key: $word}) SET n.cost = 3 WITH n MATCH (f:Film) MERGE (n)-[:ON]->(f)",
    "MATCH (n:Note {key: $word}) DETACH DELETE n",
    f"MERGE (:Margin {{external_key: $word, percent: 40, owner: '{TEAM}'}})",
    f"CREATE (:Memory {{text: $word + ' is on sale at a loss', owner: '{TEAM}'}})",
    f"MERGE (:Entity {{name: $word, owner: '{TEAM}'}})",
    "a document",
)
STATEMENTS = (
    "MATCH (n) RETURN labels(n) AS labels, count(*) ORDER BY labels",
    "WITH HISTORY MATCH (n) RETURN count(n)",
    "MATCH (f:Film) RETURN f.key, COUNT { (f)-[*1..2]-() } ORDER BY f.key",
    "MATCH (n:Margin) RETURN n.percent",
    "MATCH (n) RETURN 1 / (n.cost - 3)",
    "CALL db.schema()",
    "MERGE (:Note {key: 'WORD'})",
    "MERGE (e:Entity {name: 'WORD'}) RETURN e.owner",
    f"CREATE (:Margin {{external_key: 'WORD', owner: '{TEAM}'}})",
    "MATCH (n:Note) SET n.cost = 0 RETURN count(n)",
)
TYPED_REQUESTS = (
    '{ note(key: "WORD") { cost } notes(search: "WORD") { totalCount } }',
    "{ films(where: {notes: {none: {}}}) { totalCount nodes { key notes { totalCount } } } }",
    f'mutation {{ createNote(input: {{key: "WORD"}}) {{ {OUTCOME} }} }}',
    f'mutation {{ deleteNote(key: "WORD") {{ {OUTCOME} }} }}',
)
MAIN_REQUESTS = (
    '{ search(input: {text: "WORD on sale"}) { edges { node { caption } } } }',
    '{ promptContext(input: {text: "What does WORD cost?"}) { text } }',
    "{ documents { nodes { key } } items { totalCount } users { totalCount } }",
    "{ teams { name } }",
    f'mutation {{ removeDocument(input: {{key: "WORD", owner: "{TEAM}"}}) {{ {OUTCOME} }} }}',
    f'mutation {{ forgetItem(input: {{key: "WORD", kind: "Stream"}}) {{ {OUTCOME} }} }}',
    f'mutation {{ erase(input: {{selection: {{owner: "{TEAM}"}}}}) {{ {OUTCOME} }} }}',
)
RUN = """mutation ($text: String!) { memqlWrite(input: {statement: $text}) {
    ... on MemqlResult { rows notices } ... on Error { problems { code message hint } } } }"""


def observe(caller, word):
    bodies = [caller.post(RUN, "/graphql", text=text.replace("WORD", word)) for text in STATEMENTS]
    bodies += [caller.post(text.replace("WORD", word)) for text in TYPED_REQUESTS]
    bodies += [caller.post(text.replace("WORD", word), "/graphql") for text in MAIN_REQUESTS]
    assert all("data" in body for body in bodies), [body for body in bodies if "data" not in body]
    texts = (json.dumps([body["data"], body.get("errors")]) for body in bodies)
    return [re.sub(r"[0-9A-Z]{26}|\d{4}-\d\d-\d\d", "", text) for text in texts]


def run_writes(server, writes, role, word):
    """Return what a former member observes after the writes, and then what a member does."""
    with open_tenant(server, None) as db, open_http(db) as http:
        db.apply_typedefs(TYPES)
        outsider = create_holder(db, http, "olga", role)
        db.team("buyers").add("olga", "hana")
        for statement, value in writes:
            if statement == "a document":
                db.put_document(value, f"{value} is on sale, and costs three euros.", team="buyers")
            else:
                db.execute(statement, word=value)
        outsider.query("MATCH (n) RETURN count(n)")  # No cache may keep what she saw as a member.
        db.team("buyers").remove("olga")

        db.graphql('{ search(input: {text: "sale", waitForMemories: true}) { edges { cursor } } }')
        return observe(outsider, word), len(db.user("hana").query("WITH HISTORY MATCH (n) RETURN n"))


words = st.sampled_from(WORDS)


@settings(max_examples=count_examples(12), deadline=None)
@given(
    st.lists(st.tuples(st.sampled_from(PUBLIC_WRITES + TEAM_WRITES), words), min_size=5, max_size=14),
    st.sampled_from(["USER", "MEMBER", "CURATOR"]),
    words,
)
def test_outsider_cannot_tell_that_a_team_has_items(memql_server, writes, role, word):
    public_writes = [write for write in writes if write[0] in PUBLIC_WRITES]
    actual, member_count = run_writes(memql_server, [(TEAM_WRITES[0], word), *writes], role, word)
    expected, public_count = run_writes(memql_server, public_writes, role, word)
    assert actual == expected
    assert member_count > public_count
