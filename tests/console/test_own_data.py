"""A shop's own data looks the same in the console, however it was declared."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

import memql
from engine.model.answer_query import AnswerQuery
from memql.client import Database
from tests.console.api import execute
from tests.console.layout import confirm, find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess
from tests.harness.stored_kinds import DeclareKind, store_tenant

KINDS = (
    DeclareKind(name="Product", prefix="prd", properties={"name": "string", "stock": "integer"}),
    DeclareKind(name="Order", prefix="ord", properties={"status": "string", "number": "integer"}),
)
RELATION_KIND = """mutation {
    declareRelationKind(input: {name: "HAS_LINE", properties: [
        {name: "quantity", type: INTEGER}, {name: "price", type: FLOAT}]}) { __typename }
}"""
TYPES = """
    type Product @node { name: String! stock: Int }
    type Order @node {
        status: String number: Int! @unique
        lines: [Product!]! @relationship(type: "HAS_LINE", direction: OUT, properties: "Line")
    }
    type Line @relationshipProperties { quantity: Int price: Float }
"""
SHOP = """CREATE (:Order {status: 'shipped', number: 10248})-[:HAS_LINE {quantity: 3, price: 4.5}]->
    (:Product {name: 'Chai <b>', stock: 40}), (:Product {name: 'Mug', stock: 9})"""


def open_shop(server: ServerProcess, tenant: str) -> Database:
    if tenant == "shop-kinds":
        store_tenant(server.data, tenant, *KINDS)
    execute(server, f'mutation {{ createTenant(input: {{name: "{tenant}"}}) {{ __typename }} }}')
    db = memql.connect(server.url, tenant=tenant)
    if tenant == "shop-kinds":
        execute(server, RELATION_KIND, tenant=tenant)
    elif tenant == "shop-types":
        db.apply_typedefs(TYPES)
    db.execute(SHOP)
    return db


@pytest.mark.parametrize("tenant", ["shop-labels", "shop-kinds", "shop-types"])
def test_own_data_is_listed_found_and_shown(
    page: Page, example_server: ServerProcess, tenant: str, tmp_path: Path
) -> None:
    open_shop(example_server, tenant).close()
    page.goto(f"/items?tenant={tenant}")
    products = page.get_by_role("navigation", name="Kinds").get_by_role("link", name="Product")
    products.click()
    expect(page.get_by_role("columnheader")).to_have_text(["Name", "Stock"])
    page.get_by_role("button", name="Stock").click()
    expect(page.get_by_role("cell")).to_contain_text(["Mug", "9", "Chai <b>", "40"])
    expect(products).to_have_attribute("aria-current", "page")
    page.get_by_role("searchbox", name="Text contains").fill("cha")
    expect(page.get_by_role("cell")).to_have_text(["PChai <b>", "40"])

    page.keyboard.press("Control+k")
    page.get_by_role("combobox").fill("order 1024")
    page.get_by_role("option", name="Order 10248").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Order 10248")
    expect(page.get_by_role("columnheader")).to_have_text(["Product", "Quantity", "Price"])
    expect(page.get_by_role("cell")).to_have_text(["PChai <b>", "3", "4.5"])
    page.get_by_role("button", name="Edit").click()
    page.get_by_role("menuitem", name="Correct…").click()
    page.get_by_role("dialog").get_by_label("Number").fill("10249")
    confirm(page, "Correct")
    expect(page.get_by_role("heading", level=1)).to_have_text("Order 10249")
    if tenant == "shop-labels":
        assert find_violations(page) == []
        assert find_layout_faults(page, tmp_path / "order") == []
        page.goto(f"/ask?tenant={tenant}&q=chai")
        expect(page.get_by_role("link", name="Chai <b>")).to_be_visible()


def test_audit_says_what_statements_changed(page: Page, example_server: ServerProcess) -> None:
    """Changes are read page by page, and an erasure clears the lines that are on the screen."""
    with open_shop(example_server, "shop-audit") as db:
        db.execute("MATCH (p:Product {stock: 40}) SET p.stock = 6")
        db.execute("UNWIND range(1, 60) AS n CREATE (:Shelf {number: n})")
        page.goto("/audit?tenant=shop-audit&command=memqlWrite")
        lines = page.get_by_role("listitem").get_by_role("button", name="Changed data")
        summaries = ["created 60 Shelf", "Chai <b>Stock 40 → 6", "created 1 Order, 2 Product, 1 HAS_LINE"]
        expect(lines).to_contain_text(summaries)
        lines.first.click()
        shelves = page.get_by_role("link", name="Shelf")
        expect(shelves).to_have_count(50)
        page.get_by_role("button", name="Next").click()
        expect(shelves).to_have_count(10)
        (chai,) = db.query("MATCH (p:Product {stock: 6}) RETURN id(p) AS id")
        erasure = 'mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}, reason: "asked to"}) { __typename } }'
        execute(example_server, erasure, tenant="shop-audit", id=chai["id"])
        expect(page.get_by_role("main")).not_to_contain_text("Chai")


def test_node_has_its_user_its_facts_and_its_answers(page: Page, example_server: ServerProcess) -> None:
    query = AnswerQuery(
        text="MATCH (o:Order) RETURN count(*) AS orders",
        label="S1",
        columns=["orders"],
        rows=[[1]],
        truncated=False,
        position=0,
        time=0,
        labels=[],
        relation_types=[],
        properties=[],
        own_labels=[],
        owners=[],
        unlinked_labels=[],
    )
    with open_shop(example_server, "shop-members") as db:
        db.apply_typedefs(TYPES + "type Member @node { login: String @unique @user }")
        (ids,) = db.user("ann").execute(
            """CREATE (:Member {login: 'ann'})-[:PLACED]->(:Order {number: 777}),
                (e:Entity {name: 'the kettle'})-[:SAME_AS]->(:Product {name: 'Kettle'}),
                (a:AgentAnswer {content: 'One [S1].', executed_query: $query})
            RETURN e.id AS entity, a.id AS answer""",
            query=query.model_dump_json(),
        )
        fact = {"subject": {"id": ids["entity"]}, "predicate": "is", "object": "loud", "text": "The kettle is loud."}
        document = "mutation ($input: RememberFactInput!) { rememberFact(input: $input) { ... on Error { message } } }"
        assert db.user("ann").graphql(document, {"input": fact}) == {"rememberFact": {}}

    page.goto(f"/item/{ids['entity']}?tenant=shop-members")
    page.get_by_text("This is the Product").get_by_role("link").click()
    expect(page.get_by_role("heading", name="Kettle", exact=True)).to_be_visible()
    expect(page.get_by_role("link", name="The kettle is loud.")).to_be_visible()
    page.goto("/users?user=ann&tenant=shop-members")
    expect(page.get_by_role("link", name="777")).to_be_visible()
    page.goto(f"/item/{ids['answer']}?tenant=shop-members")
    expect(page.get_by_text(query.text, exact=True)).to_be_visible()
    expect(page.get_by_role("columnheader", name="orders")).to_be_visible()
    assert find_violations(page) == []
