"""`ask` with a query. The model is scripted: it writes the queries that the test gives it."""

import pytest

from engine.model.answer_query import MAX_LINKED_NODES
from tests.harness.chat_api import chat_response, read_data
from tests.harness.clients.operations import set_labels
from tests.harness.embedding_api import serve_api
from tests.harness.partitions import open_tenant
from tests.harness.servers.default_server import open_with_defaults

pytestmark = pytest.mark.slow

TYPES = """
"A film that we sell."
type Film @node(domain: ORGANIZATION) @context(fields: ["price"]) { title: String! @name  price: Float  cost: Float }
enum State { "Not paid yet." OPEN PAID }
type Order @node { state: State!  cost: Float  film: Film @relationship(type: "OF", direction: OUT) }
type Member @node(domain: ORGANIZATION) @context(fields: ["points"]) { login: String @unique @user  points: Int }
type Wage @node(team: "hr") { amount: Int }
"""
FILMS = "CREATE (:Film {title: 'Saltmarsh', price: 4.5, cost: 1.25}), (:Film {title: 'Quillon', price: 9.0})"
ORDER = "MATCH (f:Film {title: 'Quillon'}) CREATE (:Order {state: 'OPEN', cost: 2.0})-[:OF]->(f)"
COUNT = "MATCH (:Order)-[:OF]->(:Film) RETURN count(*) AS orders"


class Model:
    def respond(self, handler):
        data = read_data(handler.recorded_request)
        if "question" not in data:
            return chat_response({"facts": []})(handler)
        self.prompts.append(data)
        if "result" in data or not self.queries:
            return chat_response({"answer": f"So it is [{data.get('result', {}).get('label', 'S9')}]."})(handler)
        return chat_response({"query": self.queries.pop(0), "answer": None})(handler)

    def ask(self, user, *queries, **options):
        self.prompts = []
        self.queries = list(queries)
        return user.ask("How many?", **options)


@pytest.fixture(scope="module")
def model():
    return Model()


@pytest.fixture(scope="module")
def server(model):
    with (
        serve_api(model.respond) as api,
        open_with_defaults(settings={"language_model": "openai", "llm.base_url": api.url}) as db,
    ):
        yield db


@pytest.fixture(scope="module", params=[None, 2], ids=["whole", "partitions"])
def shop(server, request):
    with open_tenant(server, request.param) as db:
        db.apply_typedefs(TYPES)
        db.execute(f"{FILMS}, (:Member {{login: 'ann', points: 7}})")
        db.execute("CREATE (:Wage {amount: 5})")
        yield db


def list_outdated(db):
    nodes = db.graphql("{ answers(outdated: true) { nodes { id outdated } } }")["answers"]["nodes"]
    assert all(node["outdated"] for node in nodes)
    return [node["id"] for node in nodes]


def erase(db, id_):
    document = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { ... on Error { message } } }"
    assert db.graphql(document, {"id": id_}) == {"erase": {}}


def test_model_is_told_of_what_it_may_read(shop, model):
    assert model.ask(shop.user("ann")).query is None
    (prompt,) = model.prompts
    assert prompt["types"].splitlines() == [
        "(:Film) /* A film that we sell. */ {title: String!, price: Float}",
        "(:Order) {state: String! of 'OPEN' /* Not paid yet. */ | 'PAID', cost: Float} "
        "Only the user's own are visible.",
        "(:Member) {points: Int}",
        'The user is (:Member {login: "ann"}), if that node exists.',
        "(:Order)-[:OF]->(:Film)",
    ]
    answer = model.ask(shop.user("ann"), "MATCH (m:Member {login: 'ann'}) RETURN m.points AS points")
    assert answer.query.rows == [{"points": 7}]


def test_count_is_the_users_own_and_is_outdated_by_a_new_row(shop, model):
    bea = shop.user("bea")
    nothing = model.ask(bea, COUNT)
    assert (nothing.text, nothing.query.rows) == ("So it is [S1].", [{"orders": 0}])
    bea.execute(ORDER)
    shop.user("bob").execute(ORDER)
    answer = model.ask(bea, COUNT)
    assert (answer.query.text, answer.query.rows, len(answer.sources)) == (COUNT, [{"orders": 1}], 2)

    shop.user("bob").execute(ORDER)
    bea.execute("MATCH (o:Order) SET o.state = 'PAID'")
    assert list_outdated(shop) == [nothing.id]
    bea.execute(ORDER)
    assert [answer.is_outdated for answer in bea.answers(outdated=True)] == [True, True]


@pytest.mark.parametrize(
    "query",
    [
        "MATCH (f:Film RETURN 1",
        "CREATE (:Order {state: 'PAID'})",
        "MATCH (f:Film) RETURN f.cost",
        "MATCH (f:Film) RETURN f {.cost}",
        "MATCH (f:Film) RETURN f['co' + 'st']",
        "MATCH (f:Film) RETURN [x IN collect(f) | x.cost]",
        "MATCH (f:Film) RETURN properties(f)",
        "MATCH (f:Film) RETURN [f]",
        "MATCH (m:Member) RETURN m.login",
        "MATCH (w:Wage) RETURN count(w)",
        "MATCH (e:Event) RETURN e.content",
        "MATCH (f:Film)-[:OF]->(o:Order) RETURN count(*)",
        "CALL db.schema()",
    ],
)
def test_refused_query_is_corrected_once(shop, model, query):
    answer = model.ask(shop.user("cy"), query, "MATCH (o:Order)-[:OF]->(f) WITH o RETURN count(o.cost) AS n")
    assert model.prompts[1]["failed_query"] == query
    assert answer.query.rows == [{"n": 0}]
    assert "1.25" not in str(model.prompts)


def test_second_failure_is_the_last(shop, model):
    assert model.ask(shop.user("cy"), "MATCH", "MATCH", COUNT).query is None
    assert "error" in model.prompts[2]["result"]


def test_no_query_is_offered_with_a_filter_or_without_types(server, shop, model):
    server.user("cy").execute("CREATE (:Lamp)")
    for user, options in ((server.user("cy"), {}), (shop.user("cy"), {"where": {"owner": "cy"}})):
        model.ask(user, **options)
        assert [set(prompt) for prompt in model.prompts] == [{"question", "today", "context"}]


def test_answer_is_erased_with_a_node_behind_its_rows(shop, model):
    dan = shop.user("dan")
    shop.execute("UNWIND range(1, $n) AS n CREATE (:Film {title: 'Reel ' + toString(n)})", n=MAX_LINKED_NODES + 20)
    films = "MATCH (f:Film) WHERE f.title STARTS WITH 'Reel'"
    other = model.ask(dan, "MATCH (f:Film {title: 'Quillon'}) RETURN f.price")
    model.ask(dan, "MATCH (f:Film {title: 'Reel 120'}) RETURN toUpper(f.title)")
    model.ask(dan, "RETURN COLLECT { MATCH (f:Film {title: 'Reel 120'}) RETURN f.title } AS titles")
    model.ask(dan, f"{films} RETURN collect(toUpper(f.title))")
    assert model.ask(dan, f"{films} RETURN f.title ORDER BY size(f.title) DESC").query.truncated
    assert model.prompts[1]["result"]["truncated"]

    erase(shop, dan.query("MATCH (f:Film {title: 'Reel 120'}) RETURN elementId(f) AS id")[0]["id"])
    assert [answer.id for answer in dan.answers() if answer.query] == [other.id]


def test_answer_is_hidden_when_its_reader_leaves_the_team(shop, model):
    shop.team("hr").add("eve")
    eve = shop.user("eve")
    assert model.ask(eve, "MATCH (w:Wage) RETURN sum(w.amount) AS total").query.rows == [{"total": 5}]
    shop.team("hr").remove("eve")
    assert not eve.answers()


def test_withheld_node_is_in_no_row_and_no_search(server, model):
    with open_tenant(server, None) as db:
        db.apply_typedefs("type Note @node { text: String }")
        ann = db.user("ann")
        ann.execute("CREATE (:Note {text: 'I have diabetes and take insulin.'}), (:Note {text: 'The shed is green.'})")
        set_labels(db, withheld=["health"])
        assert model.ask(ann, "MATCH (n:Note) RETURN n.text AS text").query.rows == [{"text": "The shed is green."}]
        assert "insulin" not in ann.tools().call("search", {"text": "diabetes"})
