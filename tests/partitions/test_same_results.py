"""The number of partitions changes nothing for a user: the same steps give each the same items and contexts. For
services and administrators, an answer or a write equals that without partitions, or is refused.

The sentences are model-labelled.
"""

import re
from contextlib import ExitStack

import pytest
from hypothesis import Phase, example, given, note, settings
from hypothesis import strategies as st

from tests.harness.clients.tool_turns import to_turn
from tests.harness.example_counts import count_examples
from tests.harness.partitions import list_differing_copies, name_users, open_tenant, read
from tests.harness.typed_shop import ADMIN, ANN, BEN, CALLERS, CLEO, RELAXED_TYPES, SERVICE, open_shop
from tests.harness.typed_shop import TYPES as SHOP_TYPES

pytestmark = pytest.mark.slow

USERS = [*name_users(4), name_users(4, "other")[1]]
MESSAGES = (
    "I live in Porto and work at Brightwell.", "I moved to Ghent last month.", "I am allergic to peanuts.",
    "Remind me to renew my passport by 3 March 2031.", "I spent 40 euros on the Chai, and it was stale.",
    "My sister Nora teaches chemistry.", "Please forget that I am allergic to peanuts.",
    "The Quillon Depot lost my parcel again.", "I want to run a marathon next year.",
)  # fmt: skip
DOCUMENTS = (
    "# Returns\n\nParcels go back to the Quillon Depot within 30 days.\n\n# Hours\n\nThe desk opens at nine.",
    "# Returns\n\nParcels go back to the Marlow Depot within 14 days. See [the depots](b).",
    "# Quillon Depot\n\nIlse Brandt manages the Quillon Depot. It is closed on Sundays.",
)
NOTES = ("The Chai is sold out until May", "Refunds take five days", "Brightwell gets a discount")
QUESTIONS = (
    "Where do I live?", "Who manages the depot that parcels go back to?", "What does the Chai cost?",
    "What should I avoid eating?", "How long do refunds take?", "What do I have to do?",
    "Did you track parcel P-17?",
)  # fmt: skip
TYPES = """type Product @node(domain: ORGANIZATION) @context(fields: ["price"]) { name: String! @name price: Float }"""
_SETTLE = "{ position(waitForMemories: true) }"
_ITEMS = """MATCH (n) WHERE NOT n:Insight
    RETURN labels(n), n.domain, n.version, coalesce(n.text, n.content, n.title, n.name, n.result), n.valid_to IS NULL"""
_RELATIONS = """MATCH (a)-[r]->(b) WHERE NOT (a:Insight OR b:Insight OR type(r) IN ['RETRIEVED_WITH', 'CITED_WITH'])
    RETURN coalesce(a.text, a.content, a.title, a.name), type(r), coalesce(b.text, b.content, b.title, b.name)"""
"""Themes and the links of use are left out, since timers decide when they are written."""

users, choices = st.sampled_from(USERS), st.integers(0, 9)
steps = st.one_of(
    st.tuples(st.just("say"), users, st.sampled_from(MESSAGES)),
    st.tuples(st.just("say"), users, st.sampled_from(MESSAGES)),
    st.tuples(st.just("call"), users, st.sampled_from(MESSAGES), choices),
    st.tuples(st.just("answer"), users, st.sampled_from(QUESTIONS)),
    st.tuples(st.sampled_from(["forget", "erase"]), users, choices),
    st.tuples(st.just("put_own"), users, st.sampled_from(DOCUMENTS)),
    st.tuples(st.just("put"), st.sampled_from("ab"), st.sampled_from(DOCUMENTS)),
    st.tuples(st.sampled_from(["remove", "erase_document"]), st.sampled_from("ab")),
    st.tuples(st.just("note"), st.sampled_from(NOTES)),
    st.tuples(st.sampled_from(["correct_note", "forget_note", "erase_note"]), choices),
    st.tuples(st.just("price"), st.integers(1, 3)),
)


class Application:
    """Takes steps in one tenant, each to its end. An item is chosen by its place among those that there are."""

    def __init__(self, db):
        self.db, self._has_types = db, False

    def take(self, name, *arguments):
        getattr(self, name)(*arguments)
        for user in USERS:
            self.db.user(user).graphql(_SETTLE)

    def _at_home(self, name, input_):
        operation = f"mutation {{ {name}(input: {{{input_}}}) {{ ... on Error {{ message }} }} }}"
        assert read(self.db, operation, partition="home") == {name: {}}

    def _list_notes(self, choice):
        notes = self.db.user(USERS[0]).query("MATCH (m:Memory {category: 'note'}) RETURN m.id AS id ORDER BY m.id")
        return [notes[choice % len(notes)]["id"]] if len(notes) else []

    def _list_own(self, user, choice):
        own = self.db.user(user).query("MATCH (m:Memory {domain: 'user'}) RETURN m.id AS id ORDER BY m.text, m.id")
        return [own[choice % len(own)]["id"]] if len(own) else []

    def say(self, user, text):
        self.db.user(user, name="Ann").add(text, conversation="chat")

    def call(self, user, text, number):
        calls = [
            ("track_parcel", {"id": f"P-{number}7"}, {"error": "name the depot"}),
            ("track_parcel", {"id": f"P-{number}7", "depot": "Quillon"}, {"status": "lost"}),
        ]
        self.db.user(user, name="Ann").conversation("chat").append(to_turn(text, *calls))

    def answer(self, user, question):
        self.db.user(user).context(question).answered("As it says [1]")

    def forget(self, user, choice):
        for id_ in self._list_own(user, choice):
            self.db.user(user).forget(id_)

    def erase(self, user, choice):
        for id_ in self._list_own(user, choice):
            self.db.user(user).erase([id_])

    def put_own(self, user, text):
        self.db.user(user).put_document("own", text)

    def put(self, key, text):
        self.db.put_document(key, text, domain="organization")

    def _list_documents(self, key):
        return [each for each in self.db.user(USERS[0]).documents(domain="organization") if each.key == key]

    def remove(self, key):
        for _ in self._list_documents(key):
            self.db.remove_document(key, domain="organization")

    def erase_document(self, key):
        for document in self._list_documents(key):
            self._at_home("erase", f'selection: {{ids: ["{document.id}"]}}')

    def note(self, text):
        self._at_home("remember", f'text: "{text}", category: "note", domain: ORGANIZATION')

    def correct_note(self, choice):
        for id_ in self._list_notes(choice):
            self._at_home("correctItem", f'id: "{id_}", set: {{text: "Refunds take {choice + 2} days"}}')

    def forget_note(self, choice):
        for id_ in self._list_notes(choice):
            self._at_home("forgetItem", f'id: "{id_}"')

    def erase_note(self, choice):
        for id_ in self._list_notes(choice):
            self._at_home("erase", f'selection: {{ids: ["{id_}"]}}')

    def price(self, price):
        if not self._has_types:
            self._has_types = self.db.apply_typedefs(TYPES) is not None
        statement = f"MERGE (p:Product {{name: 'Chai', domain: 'organization'}}) SET p.price = {price}.5"
        self._at_home("memqlWrite", f'statement: "{statement}"')

    def observe(self, name):
        """Return what a user sees, without IDs."""
        user = self.db.user(name)
        rows = {query: sorted(str(list(row.values())) for row in user.query(query)) for query in (_ITEMS, _RELATIONS)}
        contexts = {question: _remove_ids(user.context(question).text) for question in QUESTIONS}
        return rows | contexts | {"outdated": sorted(each.is_outdated for each in user.answers())}


def _remove_ids(text):
    return re.sub(r"\b[a-z]+_[0-9A-Z]{26}\b", "ID", text)


# An example takes seconds, which rules out shrinking.
@settings(max_examples=count_examples(4), phases=[Phase.explicit, Phase.generate])
@given(st.lists(steps, min_size=15, max_size=30))
@example([
    ("say", USERS[0], MESSAGES[0]), ("say", USERS[1], MESSAGES[4]), ("put_own", USERS[2], DOCUMENTS[1]),
    ("put", "a", DOCUMENTS[0]), ("put", "b", DOCUMENTS[2]), ("say", USERS[3], MESSAGES[7]), ("price", 1),
    ("note", NOTES[1]), ("answer", USERS[1], QUESTIONS[2]), ("answer", USERS[2], QUESTIONS[4]),
    ("answer", USERS[3], QUESTIONS[1]), ("price", 2), ("correct_note", 0), ("say", USERS[0], MESSAGES[1]),
    ("put", "a", DOCUMENTS[1]), ("erase_document", "b"), ("erase", USERS[0], 0),
    ("call", USERS[3], MESSAGES[7], 1), ("call", USERS[1], MESSAGES[2], 1), ("say", USERS[1], MESSAGES[6]),
])  # fmt: skip
@pytest.mark.timeout(600)
def test_users_see_the_same_with_any_number_of_partitions(memql_server, history):
    with ExitStack() as stack:
        tenants = [Application(stack.enter_context(open_tenant(memql_server, count))) for count in (None, 1, 4)]
        for step in history:
            for application in tenants:
                application.take(*step)
        for user in USERS:
            plain, one, four = (application.observe(user) for application in tenants)
            assert four == one
            assert four == plain
        assert list_differing_copies(memql_server.path, tenants[2].db.tenant_name) == []


# Typed data. In each text, `#` and `%` stand for two small numbers.

QUERIES = (
    "products { nodes { sku n supplier { name range } } }",
    "products(where: {orders: {none: {}}}) { nodes { sku } }",
    "products(where: {sold: {gt: #}}) { totalCount }",
    "products(orderBy: [{field: ORDERS_COUNT}]) { nodes { sku } }",
    "products { aggregate { sold { sum } n { max } } }",
    "product(sku: #) { n orders { nodes { number _owner } } }",
    "suppliers { nodes { products { nodes { sold } } } }",
    "orders { nodes { number size } }",
    "order(number: #) { _owner size repeats { number } products { nodes { sku } } }",
    "order(number: #) { products { nodes { orders { totalCount } } } }",
    "order(number: #) { rank }",
)
MUTATIONS = (
    ("createProduct(input: {sku: #})", ""),
    ("createProduct(input: {sku: #, orders: {connect: {number: %}}})", ""),
    ("updateProduct(sku: #, input: {n: %})", ""),
    ("updateProduct(sku: #, input: {n: %})", "... on ProductPayload { product { sold } }"),
    ("updateProduct(sku: #, input: {orders: {disconnect: {number: %}}})", ""),
    ('updateProduct(sku: #, input: {supplier: {connect: {name: "Leaf"}}})', ""),
    ("deleteProduct(sku: #)", ""),
    ("updateOrder(number: #, input: {n: %})", "... on OrderPayload { order { _owner size } }"),
    ("updateOrder(number: #, input: {products: {connect: {sku: %}}})", ""),
    ("updateOrder(number: #, input: {repeats: {connect: {number: %}}})", ""),
    ("deleteOrder(number: #)", ""),
)
SHARED_STATEMENTS = (
    "MATCH (p:Product) WHERE p.sku > # AND NOT EXISTS { (p)<-[:CONTAINS]-() } DETACH DELETE p RETURN count(*)",
    "MATCH (p:Product {sku: #}) DELETE p",
    "MATCH (p:Product {sku: #}) DETACH DELETE p RETURN count(*)",
    "MATCH (p:Product {sku: #}) SET p.n = COUNT { (p)<-[:CONTAINS]-() }",
    "MATCH (p:Product)<--(:Order {number: #}) SET p.n = %",
    "MATCH (o:Order {number: #}) WITH count(o) AS n MATCH (p:Product {sku: %}) SET p.n = n",
    "MATCH (:Product {sku: #})-[r]-() DELETE r",
    "MERGE (p:Product {sku: #, domain: 'organization'}) SET p.n = %",
)
PRIVATE_STATEMENTS = (
    "CREATE (:Order {number: #})",
    "MATCH (o:Order {number: #}) DETACH DELETE o",
    "MATCH (o:Order)-->(p:Product {sku: #}) SET o.n = COUNT { (p)<--(:Order) }",
)
REFUSALS = "PARTITION_REQUIRED", "SPANS_PARTITIONS"


def fill(text, first, second):
    return text.replace("#", str(first)).replace("%", str(second))


class ShopPair:
    """Takes each step with partitions, and unless it is refused for them, without."""

    def __init__(self, plain, divided):
        self.plain = plain
        self.divided = divided
        self._writes = []

    def compare(self, caller, step):
        divided = step(self.divided)
        if divided.code in REFUSALS and caller in (ADMIN, SERVICE):
            return None
        plain = step(self.plain)
        assert (divided.value, divided.code) == (plain.value, plain.code)
        return {self.plain: plain, self.divided: divided}

    def write(self, caller, step):
        before = self.plain.observe()
        outcomes = self.compare(caller, step)
        after = self.plain.observe()
        assert self.divided.observe() == after
        # A write without an effect returns the position of some earlier record.
        if after != before:
            self._writes.append((caller, outcomes))

    def take(self, caller, kind, text, first, second):
        match kind:
            case "order":
                self.write(caller, lambda shop: shop.order(caller, first, second))
            case "query":
                self.compare(caller, lambda shop: shop.typed(caller, f"{{ {fill(text, first, second)} }}"))
            case "mutate":
                self.write(caller, lambda shop: shop.mutate(caller, fill(text[0], first, second), text[1]))
            case "execute":
                journal = "home" if caller == ADMIN and text in SHARED_STATEMENTS else None
                self.write(caller, lambda shop: shop.execute(caller, fill(text, first, second), journal))
            case "apply":
                self.write(ADMIN, lambda shop: shop.apply(text, "home" if first == 1 else None))
            case "undo" if self._writes:
                author, outcomes = self._writes[-first % len(self._writes)]
                self.write(author, lambda shop: shop.undo(author, outcomes[shop]))


def draw_steps(kind, texts=("",)):
    callers = st.sampled_from((ADMIN, SERVICE)) | st.sampled_from(CALLERS)
    numbers = st.integers(1, 3)
    return st.tuples(callers, st.just(kind), st.sampled_from(texts), numbers, numbers)


shop_steps = st.one_of(
    draw_steps("order"),
    draw_steps("query", QUERIES),
    draw_steps("mutate", MUTATIONS),
    draw_steps("execute", SHARED_STATEMENTS + PRIVATE_STATEMENTS),
    draw_steps("undo"),
)


@settings(max_examples=count_examples(5), phases=[Phase.explicit, Phase.generate])
@given(st.lists(shop_steps, min_size=25, max_size=40, unique=True))
@example([(caller, "query", query, 2, 1) for caller in (ADMIN, SERVICE, ANN) for query in QUERIES])
@example(
    [
        (ADMIN, "apply", RELAXED_TYPES, 2, 1),
        (ANN, "execute", PRIVATE_STATEMENTS[0], 1, 1),
        (ADMIN, "undo", "", 2, 1),
        (ADMIN, "apply", SHOP_TYPES, 1, 1),
    ]
)
@pytest.mark.timeout(600)
def test_typed_data_is_the_same_with_partitions_or_refused(memql_server, history):
    with open_shop(memql_server, None) as plain, open_shop(memql_server) as divided:
        shops = ShopPair(plain, divided)
        for user, number, sku in ((ANN, 1, 1), (CLEO, 1, 1), (BEN, 2, 2)):
            shops.take(user, "order", "", number, sku)
        for step in history:
            note(step)
            shops.take(*step)


def test_order_whose_product_was_deleted_and_restored_is_undone_alike(memql_server):
    with open_shop(memql_server, None) as plain, open_shop(memql_server) as divided:
        shops = ShopPair(plain, divided)
        shops.take(ANN, "order", "", 1, 1)
        shops.take(ADMIN, "execute", "MATCH (p:Product {sku: #}) DETACH DELETE p RETURN count(*)", 1, 1)
        shops.take(ADMIN, "undo", "", 1, 1)
        shops.take(ANN, "undo", "", 3, 1)


@pytest.mark.xfail(reason="partitions accept this undo, and a tenant without partitions refuses it with RETIRED")
def test_deletion_of_a_product_is_undone_alike_after_that_of_its_order(memql_server):
    with open_shop(memql_server, None) as plain, open_shop(memql_server) as divided:
        shops = ShopPair(plain, divided)
        shops.take(ANN, "order", "", 1, 1)
        shops.take(ADMIN, "execute", "MATCH (p:Product {sku: #}) DETACH DELETE p RETURN count(*)", 1, 1)
        shops.take(ANN, "execute", PRIVATE_STATEMENTS[1], 1, 1)
        shops.take(ADMIN, "undo", "", 2, 1)
