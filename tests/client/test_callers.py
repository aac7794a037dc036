"""`@caller`, `@user` on a type, `$caller` in computed fields, and the owners of upserts."""

import pytest

from memql.client import ConflictError, ForbiddenError, InvalidInputError
from tests.harness.clients import backup_commands
from tests.harness.film_shop import create_holder, open_http
from tests.harness.partitions import name_users, open_tenant

pytestmark = pytest.mark.slow

ANN, BOB = name_users(2)
PUBLISHED = "@node(domain: ORGANIZATION) @access(create: USER, update: OWNER, delete: OWNER)"
TYPES = f"""
type Profile {PUBLISHED} @user @context {{
  username: String! @unique
  isMe: Boolean! @cypher(statement: "RETURN this.owner = $caller")
  greeting(caller: String): String @cypher(statement: "RETURN $caller")
}}
type Article {PUBLISHED} {{
  title: String! @unique
  author: Profile @relationship(type: "BY", direction: OUT) @caller
}}
type Note @node @access(read: STAFF) {{
  key: String! @unique
  signer: ID @caller
  profile: Profile @relationship(type: "ON", direction: OUT) @caller
}}
type Order @node @access(read: STAFF, create: STAFF, update: STAFF) {{ key: String! @unique  euros: Int }}
type Mutation {{
  sign(user: ID!): Int @access(call: USER, writeAs: STAFF)
    @cypher(statement: "CREATE (:Note {{key: 'signed', signer: $user}})")
}}
"""


@pytest.fixture(scope="module", params=[None, 2], ids=["whole", "partitions"])
def db(memql_server, request):
    with open_tenant(memql_server, request.param) as database:
        database.apply_typedefs(TYPES)
        database.user(ANN).execute("CREATE (:Profile {username: 'ann'})")
        database.user(BOB).execute("CREATE (:Profile {username: 'bob'})")
        yield database


@pytest.fixture(scope="module")
def holders(db):
    with open_http(db) as http:
        roles = {ANN: "USER", BOB: "USER", "backend": "SERVICE"}
        yield {name: create_holder(db, http, name, role) for name, role in roles.items()}


def list_codes(result):
    return [problem["code"] for problem in result.get("problems", ())]


def test_author_is_the_caller(holders):
    create = 'createArticle(input: {title: "%s", author: {connect: {username: "%s"}}})'
    assert list_codes(holders[BOB].mutate(create % ("Forged", "ann"))) == ["ACCESS_DENIED"]
    assert "ids" in holders[BOB].mutate(create % ("Mine", "bob"))

    change = 'updateArticle(title: "Mine", input: {author: {connect: {username: "ann"}}})'
    assert list_codes(holders[BOB].mutate(change)) == ["ACCESS_DENIED"]
    assert "ids" in holders["backend"].mutate(change)
    assert "ids" in holders[BOB].mutate('updateArticle(title: "Mine", input: {title: "Hers"})')


@pytest.mark.parametrize(
    "statement",
    [
        "CREATE (:Note {key: 'a', signer: $other})",
        "UNWIND range(1, 40) AS n CREATE (:Note {key: toString(n), signer: CASE n WHEN 33 THEN $other END})",
        "MATCH (p:Profile {username: 'ann'}) CREATE (:Note {key: 'a'})-[:ON]->(p)",
    ],
)
def test_cypher_cannot_name_another(db, statement):
    with pytest.raises(ForbiddenError, match="ACCESS_DENIED"):
        db.user(BOB).execute(statement, other=ANN)


def test_value_that_the_staff_wrote_stays_but_cannot_be_chosen(db, holders):
    assert "errors" not in holders[BOB].post('mutation { sign(user: "judge") }')
    bob = db.user(BOB)
    bob.execute("MATCH (n:Note {key: 'signed'}) SET n.key = 'kept'")
    with pytest.raises(ForbiddenError, match=r"Note\.signer"):
        bob.execute("MATCH (n:Note {key: 'kept'}) SET n.signer = 'mayor'")
    assert len(bob.execute("MATCH (n:Note {key: 'kept'}) SET n.signer = $me RETURN n.key", me=BOB)) == 1


def test_new_label_brings_the_rules(memql_db):
    bob = memql_db.user(BOB)
    memql_db.apply_typedefs(TYPES)
    memql_db.user(ANN).execute("CREATE (:Profile {username: 'ann'})")
    bob.execute("CREATE (:Draft {key: 'a', signer: $other})", other=ANN)
    with pytest.raises(ForbiddenError, match=r"Note\.signer"):
        bob.execute("MATCH (n:Draft) SET n:Note")


def test_profile_stands_for_its_owner_without_showing_the_id(db, holders):
    page = holders[BOB].ask('{ profiles { nodes { username isMe _owner greeting(caller: "hi") } } }')
    assert [list(node.values()) for node in page["nodes"]] == [["ann", False, "", "hi"], ["bob", True, BOB, "hi"]]
    assert holders[ANN].ask("{ profiles(where: {isMe: {eq: true}}) { nodes { username } } }") == {
        "nodes": [{"username": "ann"}]
    }

    assert f'The user is (:Profile {{owner: "{BOB}"}})' in holders[BOB].ask("{ typeSummary }", "/graphql")
    assert len(holders[BOB].ask("{ userNodeIds }", "/graphql")) == 1
    assert "bob" in db.user(BOB).context("What is in my profile?").text
    with pytest.raises(ConflictError, match="NOT_UNIQUE"):
        db.user(BOB).execute("CREATE (:Profile {username: 'robert'})")


def test_upsert_takes_an_owner(db, holders):
    def upsert(euros, owner=""):
        return holders["backend"].mutate(f'upsertOrder(input: {{key: "k", euros: {euros}}} {owner})')

    assert "ids" in upsert(1, f'owner: "{ANN}"')
    assert list_codes(upsert(2)) == ["OTHER_OWNER"]
    assert "ids" in upsert(3, f'owner: "{BOB}"')
    assert "ids" in upsert(4, f'owner: "{ANN}"')
    assert [
        [row["euros"] for row in db.user(name).query("MATCH (o:Order) RETURN o.euros AS euros")] for name in (ANN, BOB)
    ] == [[4], [3]]

    assert "ids" in holders[ANN].mutate('upsertNote(input: {key: "main"})')
    assert "ids" in holders["backend"].mutate('upsertNote(input: {key: "main", signer: "x"})')
    assert "problems" in holders[BOB].mutate(f'upsertNote(input: {{key: "main", signer: "{BOB}"}}, owner: "{ANN}")')
    assert holders[ANN].ask('{ note(key: "main") { _version } }') == {"_version": 1}


def test_key_of_the_tenant_finds_anybodys_node(memql_server):
    with open_tenant(memql_server, None) as db, open_http(db) as http:
        db.apply_typedefs(TYPES.replace("key: String! @unique  euros", "key: String! @unique(scope: TENANT)  euros"))
        db.execute("CREATE (:Order {key: 'k', owner: 'ann'})")
        backend = create_holder(db, http, "backend", "SERVICE")

        assert "ids" in backend.mutate('upsertOrder(input: {key: "k", euros: 2})')
        assert list_codes(backend.mutate('upsertOrder(input: {key: "k", euros: 3}, owner: "bob")')) == ["NOT_UNIQUE"]
        assert [list(row.values()) for row in db.query("MATCH (o:Order) RETURN o.owner, o.euros")] == [["ann", 2]]


def test_new_rule_counts_the_relations_to_others(memql_db):
    memql_db.apply_typedefs(TYPES.replace("@caller", ""))
    memql_db.user(ANN).execute("CREATE (:Article {title: 'Own'})-[:BY]->(:Profile {username: 'ann'})")
    memql_db.user(BOB).execute("MATCH (p:Profile) CREATE (:Article {title: 'Forged'})-[:BY]->(p)")

    (notice,) = memql_db.apply_typedefs(TYPES).notices
    assert notice.startswith("users have written 1 of the values of `Article.author`, that don't name their writer")


def test_exposure_can_be_accepted(memql_db):
    memql_db.apply_typedefs(TYPES)
    memql_db.user(ANN).execute("CREATE (:Profile {username: 'ann'})")
    assert memql_db.apply_typedefs(None, force=True, accept_exposure=True).is_changed


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("type A { n: Int @caller }", "the ID of one user"),
        ("type A { n: ID! @id @caller }", "remove `@id`"),
        ('type A { a: A @relationship(type: "R", direction: OUT) @caller }', "no `A` stands for a caller"),
        ("type A @node(domain: ORGANIZATION) @user { n: Int }", "belong to no user"),
        ("type A @node @user { n: ID @unique @user }", "on the type and on a field"),
        ('type A @extract(fields: ["n"]) { name: String @name  n: ID @caller }', "no text decides"),
    ],
)
def test_rule_without_a_meaning_is_refused(memql_db, text, message):
    with pytest.raises(InvalidInputError, match=message):
        memql_db.apply_typedefs(text)


def test_export_keeps_the_rules(tmp_path):
    def run(*words):
        return backup_commands.run(*words, "--data", tmp_path / "data")

    file, export = tmp_path / "types.graphql", tmp_path / "export.jsonl"
    file.write_text(TYPES)
    assert run("typedefs", "apply", file).exit_code == 0
    export.write_text(run("export").stdout)

    assert run("import", export, "--tenant", "copy").exit_code == 0
    assert (
        "ACCESS_DENIED"
        in run("query", "CREATE (:Note {key: 'a', signer: 'x'})", "--tenant", "copy", "--as", BOB).output
    )
