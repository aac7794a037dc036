"""An erasure takes the values of its texts out of old versions, and nothing else. The model's replies are scripted."""

from compression import zstd
from datetime import UTC, datetime

import pytest

from engine.database.journal.salvage import walk_records
from engine.model.record_format import GENESIS, read_record_version
from engine.tenant.partitions.journals import read_index
from tests.harness.clients import backup_commands
from tests.harness.clients.chats import list_memories, to_messages
from tests.harness.erasure_reports import TYPES, create_headers, erase_and_compare
from tests.harness.files import find_in_files
from tests.harness.film_shop import open_http
from tests.harness.partitions import Shop, name_users, open_tenant
from tests.harness.scripted_claims import open_with_claims, wait_for_nodes

pytestmark = pytest.mark.slow

ANN, BOB = name_users(2)
OPTIONAL_BOSS = TYPES.replace("boss: String!", "boss: String").replace("tier: String", "tier: String  price: Int")
HISTORY = "WITH HISTORY MATCH (c:Company) RETURN c.boss, c.products, c.price"


@pytest.fixture(scope="module")
def server():
    with open_with_claims() as opened:
        yield opened[1]


@pytest.fixture(params=[None, 2], ids=["whole", "partitions"])
def db(server, request):
    with open_tenant(server, request.param) as database:
        database.apply_typedefs(OPTIONAL_BOSS)
        yield database


@pytest.fixture
def whole(server):
    with open_tenant(server, None) as database:
        database.apply_typedefs(OPTIONAL_BOSS)
        yield database


def put(db, text, key="notes"):
    db.put_document(key, text, domain="organization")
    wait_for_nodes(db)
    return next(each.id for each in db.documents() if each.key == key)


def edit(db, assignment):
    """Change the company as a person, and return a time at which it has that version."""
    db.in_partition("home").execute(f"MATCH (c:Company) SET {assignment}")
    wait_for_nodes(db)
    return datetime.now(UTC).isoformat()


def read_rows(client, query):
    return [list(row.values()) for row in client.query(query)]


def read_history(client):
    return sorted(read_rows(client, HISTORY), key=str)


def ask_typed(db, query):
    with open_http(db) as http:
        return http.post("/graphql/app", json={"query": query}, headers=create_headers(db)).json()


def tell_and_edit(db):
    """Return a document that has given a company its boss and a product, and the history without that document."""
    db.execute("CREATE (:Company {name: 'Norvik', products: ['ropes']})")
    document = put(db, "Norvik is run by Zqodile. It makes zquorls.")
    edit(db, "c.price = 700")
    edit(db, "c.price = 900")
    history = [[None, ["ropes"], price] for price in (700, 900, 900, None, None)]
    return document, history


def find_words(folder):
    return find_in_files(folder, "qodile") + find_in_files(folder, "quorls")


def run(db, *words):
    result = backup_commands.run(*words, "--data", db.path, "--tenant", db.tenant_name)
    assert result.exit_code == 0, result.output


def test_price_stays_at_its_time(whole):
    document = put(whole, "Norvik is run by Zqodile.")
    time = edit(whole, "c.price = 700")
    edit(whole, "c.price = 900")
    erase_and_compare(whole, ids=[document])

    past = ask_typed(whole, f'{{ companies(asOf: {{time: "{time}"}}) {{ nodes {{ name boss price }} }} }}')
    assert past["data"]["companies"]["nodes"] == [{"name": "Norvik", "boss": None, "price": 700}]
    assert find_words(whole.path / "tenants") == []


def test_history_loses_only_the_values_of_the_text(db):
    document, history = tell_and_edit(db)
    assert erase_and_compare(db, ids=[document]) == {}

    assert read_history(db.user(ANN)) == read_history(db.user(BOB)) == history
    assert find_words(db.path / "tenants") == []
    past = ask_typed(db, "{ companies { nodes { history { nodes { node { boss products price } } } } } }")
    versions = past["data"]["companies"]["nodes"][0]["history"]["nodes"]
    assert sorted((list(each["node"].values()) for each in versions), key=str) == history

    run(db, "verify")
    run(db, "rebuild")
    assert read_history(db.user(ANN)) == history


def test_old_version_is_found_by_its_remaining_words(whole):
    document = put(whole, "Norvik is run by Zqodile.")
    time = edit(whole, "c.tier = 'platinum'")
    edit(whole, "c.tier = 'gold'")
    erase_and_compare(whole, ids=[document])

    def search(word):
        query = f"AS OF datetime('{time}') SEARCH c:Company MATCHES '{word}' RETURN c.tier"
        return read_rows(whole, query)

    assert (search("platinum"), search("Zqodile")) == ([["platinum"]], [])
    run(whole, "rebuild")
    assert (search("platinum"), search("Zqodile")) == ([["platinum"]], [])


@pytest.mark.parametrize("is_backed_up_again", [False, True])
def test_backup_has_the_history_without_the_words(db, tmp_path, is_backed_up_again):
    document, history = tell_and_edit(db)
    run(db, "backup", tmp_path)
    erase_and_compare(db, ids=[document])
    if is_backed_up_again:
        run(db, "backup", tmp_path)
        segments = [zstd.decompress(path.read_bytes()) for path in tmp_path.rglob("*.records")]
        assert segments
        assert not any(b"qodile" in segment for segment in segments)

    run(db, "restore", tmp_path, "--replace")
    run(db, "verify")
    assert read_history(db.user(ANN)) == history
    assert find_in_files(db.path / "tenants", "quorls") == []


def test_echoes_stay_hidden_after_a_restore(db, tmp_path):
    ann = db.user(ANN)
    message = ann.add(to_messages("I have diabetes.", "With diabetes, avoid sweet drinks.")).ids[0]
    ann.add(to_messages("What shall I cook?", "Lentils suit your diabetes. Add some rosemary."))
    wait_for_nodes(db)
    run(db, "backup", tmp_path)
    ann.erase(message)

    run(db, "restore", tmp_path, "--replace")
    assert list_memories(ann) == ["What shall I cook?", "Add some rosemary."]


def test_restore_of_an_earlier_time_lacks_the_words(whole, tmp_path):
    document, _ = tell_and_edit(whole)
    time = edit(whole, "c.tier = 'gold'")
    erase_and_compare(whole, ids=[document])
    run(whole, "backup", tmp_path)

    run(whole, "restore", tmp_path, "--replace", "--as-of", time)
    run(whole, "verify")
    assert [None, ["ropes"], 700] in read_history(whole)
    assert find_words(whole.path / "tenants") == []


def test_export_and_split_keep_the_history(db, tmp_path):
    document, history = tell_and_edit(db)
    erase_and_compare(db, ids=[document])
    run(db, "export", tmp_path / "export.jsonl")
    assert find_words(tmp_path) == []

    shop = Shop(tmp_path / "data")
    shop.run("import", tmp_path / "export.jsonl", "--tenant", shop.tenant)
    shop.run("tenants", "split", shop.tenant, "--partitions", "3")
    shop.run("verify")
    assert sorted((list(row.values()) for row in shop.query(HISTORY, ANN)["rows"]), key=str) == history


def test_only_a_journal_with_reduced_versions_has_the_new_format(whole):
    """Until then, the nodes of a cluster can go back to the release before."""
    directory = whole.path / "tenants" / whole.tenant_name
    document, _ = tell_and_edit(whole)

    def read_formats():
        with read_index(directory) as index:
            records = [entry[0] for entry in walk_records(index.db, 0, GENESIS)]
            return max(map(read_record_version, records)), *index.db.execute("PRAGMA user_version").fetchone()

    assert read_formats() == (10, 11)
    erase_and_compare(whole, ids=[document])
    assert read_formats() == (11, 12)


def test_members_of_a_list_go_one_after_the_other(whole):
    first, second = (put(whole, f"Norvik makes {word}.", key=word) for word in ("axes", "bolts"))
    time = edit(whole, "c.products = c.products + 'ropes'")
    edit(whole, "c.products = ['nails']")

    for document, rest in ((first, ["bolts", "ropes"]), (second, ["ropes"])):
        erase_and_compare(whole, ids=[document])
        assert read_rows(whole, f"AS OF datetime('{time}') MATCH (c:Company) RETURN c.products") == [[rest]]
    run(whole, "verify")


def test_same_value_stays_where_a_person_has_set_it(whole):
    whole.execute("CREATE (:Company {name: 'Norvik'})")
    document = put(whole, "Norvik is run by Odile.")
    for boss in ("Ivo", "Odile", "Al"):
        edit(whole, f"c.boss = '{boss}'")

    ((node,),) = read_rows(whole, "MATCH (c:Company) RETURN elementId(c)")
    assert erase_and_compare(whole, ids=[document]) == {node: "OTHER_SOURCES"}
    assert [row[0] for row in read_history(whole)] == ["Al", "Ivo", "Odile", None, None]


def test_deleted_node_keeps_what_people_have_set(db):
    document, history = tell_and_edit(db)
    db.in_partition("home").execute("MATCH (c:Company) DETACH DELETE c")
    wait_for_nodes(db)

    assert erase_and_compare(db, ids=[document]) == {}
    assert read_history(db.user(ANN)) == [history[0], *history[2:]]
    assert find_words(db.path / "tenants") == []


def test_version_without_its_required_value_says_so(whole):
    whole.apply_typedefs(OPTIONAL_BOSS.replace("boss: String", "boss: String!"), force=True)
    document = put(whole, "Norvik is run by Zqodile.")
    time = edit(whole, "c.price = 700")
    edit(whole, "c.price = 900, c.boss = 'Al'")
    erase_and_compare(whole, ids=[document])

    query = f'{{ companies(asOf: {{time: "{time}"}}) {{ nodes {{ price }} }} }}'
    assert ask_typed(whole, query)["data"]["companies"]["nodes"] == [{"price": 700}]
    assert "by an erasure" in ask_typed(whole, query.replace("price", "boss"))["errors"][0]["message"]
