"""The query page: write MemQL with help, read results and plans, watch live rows, and preview changes."""

import re
from urllib.parse import quote

import pytest
from playwright.sync_api import Page, expect

from tests.console.api import execute
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import wait_until

SLOW_QUERIES = "{ operations { slowQueries { text rows } } }"
TEA_SHOP = """CREATE (leaf:Supplier {name: 'Leaf & Co', domain: 'organization'}),
    (leaf)-[:SUPPLIES {cost: 2.5}]->(:Product {name: 'Chai', price: 4, domain: 'organization'}),
    (leaf)-[:SUPPLIES]->(:Product {name: 'Secret blend'})"""


@pytest.fixture(scope="module")
def tea_shop(example_server: ServerProcess) -> None:
    """A tenant with type definitions, of whose nodes users see all but one."""
    write_input = "mutation ($input: MemqlWriteInput!) { memqlWrite(input: $input) { __typename } }"
    typedefs = """mutation {
        applyTypedefs(input: {text: "type Product @node { name: String! }", acceptExposure: true}) { __typename } }"""
    execute(example_server, 'mutation { createTenant(input: {name: "tea"}) { __typename } }')
    execute(example_server, write_input, tenant="tea", input={"statement": TEA_SHOP})
    execute(example_server, typedefs, tenant="tea")


def open_query(page: Page, query: str, extra: str = "", tenant: str = "demo") -> None:
    page.goto(f"/query?tenant={tenant}&q={quote(query)}{extra}")


def test_beginner_runs_an_example_and_sees_where_its_time_went(page: Page) -> None:
    page.goto("/query?tenant=demo")
    assert find_violations(page) == []
    page.get_by_role("button", name="What is here").click()
    expect(page.get_by_role("gridcell", name="Memory", exact=True)).to_be_visible()
    assert find_violations(page) == []
    page.get_by_role("tab", name="Plan").click()
    expect(page.get_by_role("button", name="Read items")).to_be_visible()
    page.get_by_role("button", name="Read items").click()
    expect(page.get_by_role("complementary", name="Details of the step")).to_contain_text("Reads all items of a kind")
    assert find_violations(page) == []
    page.reload()
    expect(page.get_by_role("tab", name="Plan")).to_have_attribute("aria-selected", "true")


def test_plan_names_the_store_of_a_pattern_and_why(page: Page) -> None:
    query = "MATCH (t:Task)-[:PART_OF]->(g:Goal {status: 'active'}) RETURN t.title"
    operation = f'{{ memql(query: "PROFILE {query}") {{ ... on MemqlResult {{ plan }} }} }}'
    request = {"data": {"query": operation}, "headers": {"x-memql-tenant": "demo"}}
    wait_until(lambda: "[graph]" in page.request.post("/graphql", **request).text())  # The first one starts the store.
    open_query(page, f"EXPLAIN {query}")
    page.get_by_role("textbox", name="Query in MemQL").press("Control+Enter")
    page.get_by_role("tab", name="Plan").click()
    page.get_by_role("button", name="Match a pattern").click()
    details = page.get_by_role("complementary", name="Details of the step")
    expect(details).to_contain_text("the graph store: a pattern without a bound start")
    expect(details).to_contain_text("[r0:`PART_OF`]")
    assert find_violations(page) == []


def test_query_is_written_mended_and_run_by_keyboard_alone(page: Page) -> None:
    """The place of the mistake counts an emoji as one character, and the editor as two."""
    page.goto("/query?tenant=demo")
    editor = page.get_by_role("textbox", name="Query in MemQL")
    expect(editor).to_be_focused()
    page.keyboard.type("MATCH (m:Mem")
    expect(page.get_by_role("option", name="Memory")).to_be_visible()
    page.wait_for_timeout(150)  # The editor ignores Enter right after suggestions appear: it may be meant for the text.
    page.keyboard.press("Enter")
    page.keyboard.type(") WHERE '🫖' <> m.txet RETURN m.author AS author, m LIMIT 3")
    expect(page.get_by_role("button", name="Change to text")).to_be_visible()
    page.keyboard.press("Control+.")
    expect(editor).to_contain_text("'🫖' <> m.text RETURN")
    page.keyboard.press("Control+Enter")
    expect(page.get_by_text("3 rows")).to_be_visible()
    page.keyboard.press("Escape")
    page.keyboard.press("Tab")
    expect(page.get_by_role("button", name="Run")).to_be_focused()
    page.get_by_role("grid").focus()
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page.get_by_role("complementary", name="Row 2")).to_be_visible()


def test_relation_is_shown_with_its_kind_and_ends(page: Page) -> None:
    requests: list[str] = []
    page.on("request", lambda request: requests.append(request.post_data or ""))
    open_query(page, "MATCH (:Memory)-[r:MENTIONS]->(:Entity {name: 'Pump Two'}) RETURN r LIMIT 5")
    page.get_by_role("textbox", name="Query in MemQL").press("Control+Enter")
    cells = page.get_by_role("gridcell")
    expect(cells).to_have_text([re.compile(r"MENTIONS → .*Pump Two$")] * 5)
    expect(cells.get_by_role("img", name="Memory")).to_have_count(5)
    assert len({body for body in requests if "RelationEnds" in body}) == 1  # A change in the tenant repeats it.
    assert find_violations(page) == []
    cells.first.get_by_role("link").last.click()
    expect(page).to_have_url(re.compile("/item/ent_"))


@pytest.mark.usefixtures("tea_shop")
def test_result_is_drawn_beside_its_table_and_explored(page: Page) -> None:
    """The query returns no relation, and its nodes only in a map and a list."""
    open_query(page, "MATCH (s:Supplier), (p:Product {name: 'Chai'}) RETURN {s: s, all: [p]} AS shop", tenant="tea")
    picture, selection = page.get_by_role("application"), page.get_by_role("complementary", name="Selected")
    expect(picture).to_have_accessible_name("Picture of 2 nodes, 1 relation")
    expect(page.get_by_role("gridcell").get_by_role("link")).to_contain_text(["Leaf & Co", "Chai"])
    picture.get_by_text("SUPPLIES").click()
    expect(selection).to_contain_text("cost2.5")
    page.keyboard.press("ArrowLeft")
    expect(selection).to_contain_text("nameLeaf & Co")
    page.keyboard.press("Enter")
    expect(picture.get_by_role("img", name="Product Secret blend")).to_be_visible()
    selection.get_by_role("button", name="Collapse").click()
    expect(picture).to_have_accessible_name("Picture of 2 nodes, 1 relation")

    supplier = picture.get_by_role("img", name="Supplier")
    before = supplier.get_attribute("transform") or ""
    supplier.drag_to(picture, target_position={"x": 100, "y": 100})
    expect(supplier).not_to_have_attribute("transform", before)
    before = picture.get_attribute("viewBox") or ""
    page.mouse.wheel(0, 100)
    expect(picture).not_to_have_attribute("viewBox", before)
    supplier.dblclick()
    expect(picture).to_have_accessible_name("Picture of 3 nodes, 2 relations")
    assert find_violations(page) + find_layout_faults(page) == []


def test_large_result_says_what_its_picture_leaves_out(page: Page) -> None:
    open_query(page, "MATCH (e:Event) RETURN e LIMIT 301")
    expect(page.get_by_role("application", name="Picture of 300 nodes")).to_be_visible()
    expect(page.get_by_text("A picture has at most 300 nodes")).to_be_visible()


@pytest.mark.usefixtures("tea_shop")
def test_schema_counts_what_the_caller_sees_and_leads_to_queries(page: Page) -> None:
    schema = page.get_by_role("complementary", name="Schema")
    page.goto("/query?tenant=tea")
    expect(schema.get_by_role("button", name="Product 2", exact=True)).to_be_visible()
    expect(page.get_by_role("button", name="Supplier SUPPLIES Product")).to_be_visible()
    expect(schema.get_by_role("group", name="Diagram").get_by_role("img", name="SUPPLIES")).to_be_attached()
    schema.get_by_role("button", name="Properties of Product").click()
    schema.get_by_role("button", name="price integer 1").click()
    expect(page.get_by_role("textbox", name="Query in MemQL")).to_have_text("price")

    page.goto("/query?tenant=tea&as=ann")
    schema.get_by_role("button", name="SUPPLIES Supplier → Product 1").click()
    expect(page.get_by_role("gridcell")).to_have_text(re.compile("Leaf & CoSUPPLIES → .*Chai$"))
    with page.expect_response(lambda response: "CALL (id)" in (response.request.post_data or "")) as neighbours:
        page.get_by_role("application").get_by_role("img", name="Supplier").dblclick()
    assert "Chai" in neighbours.value.text()
    assert "Secret" not in neighbours.value.text()


def test_error_leads_to_its_place(page: Page) -> None:
    open_query(page, "MATCH (m:Memory)\nRETURN '🫖', nme")
    page.get_by_role("button", name="line 2").click()
    assert page.evaluate("getSelection().toString()") == "nme"


def test_parameters_are_fields_and_part_of_the_address(page: Page) -> None:
    page.goto("/query?tenant=demo")
    page.get_by_role("textbox", name="Query in MemQL").fill(
        "MATCH (e:Entity {name: $name}) RETURN e LIMIT $limit::int?"
    )
    page.get_by_role("textbox", name="$name").fill("Hester")
    page.get_by_role("textbox", name="$limit").fill("many")
    page.get_by_role("button", name="Run").click()
    expect(page.get_by_text("Enter a value such as 10")).to_be_visible()
    page.get_by_role("textbox", name="$limit").fill("1")
    page.get_by_role("button", name="Run").click()
    expect(page.get_by_role("gridcell", name="Hester")).to_be_visible()
    page.reload()
    expect(page.get_by_role("textbox", name="$name")).to_have_value("Hester")
    expect(page.get_by_role("gridcell", name="Hester")).to_be_visible()


def test_write_shows_its_changes_first_and_can_be_undone(page: Page) -> None:
    """An address alone changes nothing. The texts of people are shown as texts."""
    text = "<img src=x onerror=alert(1)> tea"
    open_query(page, f"REMEMBER (m:Memory {{text: '{text}'}}) RETURN m")
    expect(page.get_by_role("heading", name="Nothing has changed yet")).to_be_visible()
    page.get_by_role("button", name="Make this change").click()
    expect(page.get_by_role("gridcell", name=text)).to_be_visible()
    expect(page.get_by_role("link", name="See it in the audit log")).to_have_attribute("href", re.compile("record="))
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_text("Undone at position")).to_be_visible()


def test_a_constraint_has_no_undo(page: Page) -> None:
    open_query(page, "CREATE CONSTRAINT FOR (w:Wagon) REQUIRE w.serial IS UNIQUE")
    with page.expect_response(lambda response: "CountUndoEffects" in (response.request.post_data or "")):
        page.get_by_role("button", name=re.compile("^Make th")).click()
    expect(page.get_by_role("link", name="See it in the audit log")).to_be_visible()
    expect(page.get_by_role("button", name="Undo")).to_have_count(0)


def test_transactions_name_the_command_that_undoes_all_of_them(page: Page) -> None:
    open_query(page, "UNWIND [1, 2] AS i CALL (i) { CREATE (:Wagon {serial: i}) } IN TRANSACTIONS OF 1 ROW")
    expect(page.get_by_text("the first transaction, for 1 of 2 rows")).to_be_visible()
    with page.expect_response(lambda response: "CountUndoEffects" in (response.request.post_data or "")):
        page.get_by_role("button", name=re.compile("^Make th")).click()
    expect(page.get_by_text("written in 2 transactions; `memql undo")).to_be_visible()
    expect(page.get_by_role("button", name="Undo")).to_have_count(0)


def test_a_running_query_is_stopped_by_escape(page: Page, example_server: ServerProcess) -> None:
    """The server stops too: it lists the query among the slow ones, without rows."""
    query = "UNWIND range(1, 20000) AS a UNWIND range(1, 20000) AS b WITH a, b WHERE a * b = 7 RETURN count(*) AS n"
    open_query(page, query)
    expect(page.get_by_role("button", name="Stop")).to_be_visible()
    assert find_violations(page) == []
    page.keyboard.press("Escape")
    expect(page.get_by_text("You stopped the query.")).to_be_visible()
    row_counts: list[int | None] = []
    while not row_counts:
        page.wait_for_timeout(100)
        queries = execute(example_server, SLOW_QUERIES)["operations"]["slowQueries"]
        row_counts = [each["rows"] for each in queries if each["text"] == query]
    assert row_counts == [None]
    page.get_by_role("button", name="Run it again").click()
    page.get_by_role("button", name="Stop").click()
    expect(page.get_by_role("button", name="Run it again")).to_be_visible()


def test_live_query_updates_in_place(page: Page) -> None:
    open_query(page, "LIVE MATCH (t:Task) WHERE t.title STARTS WITH 'Live' RETURN t.title AS title")
    expect(page.get_by_text("Live · 0 rows")).to_be_visible()
    other = page.context.new_page()
    open_query(other, "REMEMBER (t:Task {title: 'Live one'})")
    other.get_by_role("button", name="Make this change").click()
    expect(page.get_by_role("gridcell", name="Live one")).to_be_visible()
    expect(page.get_by_text("1 row · 1 update")).to_be_visible()


def test_ten_thousand_rows_render_only_what_is_visible(page: Page) -> None:
    open_query(page, "UNWIND range(1, 10000) AS n RETURN n, 'row ' + toString(n) AS text")
    grid = page.get_by_role("grid")
    expect(page.get_by_text("10,000 rows")).to_be_visible()
    grid.focus()
    page.keyboard.press("Control+End")
    expect(page.get_by_role("gridcell", name="row 10000")).to_be_visible()
    assert grid.get_by_role("row").count() < 60
    with page.expect_download() as download:
        page.get_by_role("button", name="CSV").click()
    assert len(download.value.path().read_text().splitlines()) == 10_001


def test_query_is_saved_and_opened_again(page: Page) -> None:
    open_query(page, "MATCH (s:Stream) RETURN count(s) AS streams")
    page.get_by_role("button", name="Save…").click()
    page.get_by_role("textbox", name="Name").fill("Number of streams")
    assert find_violations(page) == []
    page.get_by_role("button", name="Save", exact=True).click()
    page.get_by_role("button", name="Close MATCH").click()
    page.get_by_role("button", name="Open…").click()
    page.get_by_role("textbox", name="Search").fill("streams")
    page.get_by_role("button", name="Number of streams", exact=True).click()
    expect(page.get_by_role("gridcell")).to_be_visible()


def test_graphql_is_completed_and_run(page: Page) -> None:
    page.goto("/query?tenant=demo&language=graphql")
    editor = page.get_by_role("textbox", name="Operation in GraphQL")
    expect(page.get_by_role("complementary", name="Schema")).to_be_visible()
    editor.fill("")
    page.keyboard.type("{ streams { total")
    page.get_by_role("option", name="totalCount").click()
    page.keyboard.press("Control+Enter")
    expect(page.get_by_role("textbox", name="JSON", exact=True)).to_contain_text('"totalCount":')
    assert find_violations(page) == []
    expect(page.get_by_role("navigation", name="Language")).to_have_text("MemQLGraphQL")


@pytest.mark.usefixtures("tea_shop")
def test_typed_api_has_its_own_schema_example_and_address(page: Page) -> None:
    page.goto("/query?tenant=tea")
    page.get_by_role("link", name="Typed GraphQL").click()
    expect(page.get_by_role("complementary", name="Schema")).to_contain_text("createProduct")
    expect(page.get_by_role("textbox", name="Operation in GraphQL")).to_contain_text("products(first: 5)")
    page.get_by_role("button", name="Run").click()
    expect(page).to_have_url(re.compile("q="))
    page.reload()
    expect(page.get_by_role("textbox", name="JSON", exact=True)).to_contain_text('"name": "Chai"')

    # Each tab keeps its operation and its variables.
    editor = page.get_by_role("textbox", name="Operation in GraphQL")
    variables = page.get_by_role("textbox", name="Variables, as JSON")
    result = page.get_by_role("textbox", name="JSON", exact=True)
    page.get_by_role("button", name="New query").click()
    editor.fill("query Count($first: Int!) { products(first: $first) { totalCount } }")
    variables.fill('{"first": 1}')
    page.get_by_role("button", name="Run").click()
    expect(result).to_contain_text('"totalCount": 2')
    page.get_by_role("button", name="products", exact=True).click()
    expect(result).to_contain_text('"name": "Chai"')
    expect(editor).to_contain_text("products(first: 5)")
    page.get_by_role("button", name="Count", exact=True).click()
    expect(variables).to_have_text('{"first": 1}')
