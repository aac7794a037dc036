"""An administrator reads the rules of a shop, manages its teams, and tries them as a user."""

from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

import memql
from memql.client import Database
from tests.console.api import execute
from tests.console.layout import confirm, find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.film_shop import FILM_TYPES, FILMS
from tests.harness.servers.server_process import ServerProcess

USER = "ann/李@example.org"


@pytest.fixture(scope="module")
def shop(example_server: ServerProcess) -> Iterator[Database]:
    execute(example_server, 'mutation { createTenant(input: {name: "films"}) { __typename } }')
    with memql.connect(example_server.url, tenant="films") as db:
        assert db.graphql("{ typedefs { access { name } } }")["typedefs"] == {"access": []}
        db.apply_typedefs(FILM_TYPES)
        db.execute(FILMS)
        yield db


def open_query(page: Page, query: str, **search: str) -> None:
    page.goto("/query?" + urlencode({"tenant": "films", "q": query, **search}))


def test_types_show_their_rules_and_teams_their_members(page: Page, shop: Database, tmp_path: Path) -> None:
    page.goto("/types?tenant=films")
    expect(page.get_by_role("article", name="Film")).to_contain_text("everybody but end users (default)")
    expect(page.get_by_role("article", name="Costing")).to_contain_text("the team buyers")
    expect(page.get_by_role("article", name="Order")).to_contain_text("update noteits owner and the staff")

    page.get_by_label("Team", exact=True).fill("support")
    page.get_by_label("ID of the user").fill("hana")
    page.keyboard.press("Enter")
    expect(page.get_by_role("article", name="support")).to_contain_text("hana")
    page.get_by_text("The applied file").click()
    expect(page.get_by_text("type Review @node")).to_be_visible()
    assert find_violations(page) == []
    assert find_layout_faults(page, tmp_path) == []

    page.get_by_role("article", name="support").get_by_role("button", name="Remove").click()
    confirm(page, "Remove")
    expect(page.get_by_text("hana", exact=True)).to_have_count(0)
    assert not shop.team("support").members()


def test_definitions_are_applied_after_their_preview(page: Page, example_server: ServerProcess, tmp_path: Path) -> None:
    execute(example_server, 'mutation { createTenant(input: {name: "kites"}) { __typename } }')
    with memql.connect(example_server.url, tenant="kites") as db:
        db.execute("CREATE (:Kite {name: 'Delta'})")
    editor = page.get_by_role("textbox", name="Type definitions")
    preview = page.get_by_role("button", name="Preview the change")

    def replace_text(text: str) -> None:
        # Chromium would copy the colour of the old text as an inline style, which the page's policy refuses.
        editor.clear()
        editor.fill(text)

    page.goto("/types?tenant=kites")
    page.get_by_role("button", name="Write definitions").click()
    page.get_by_role("button", name="Start from the existing nodes").click()
    expect(editor).to_contain_text("type Kite")
    preview.click()
    expect(page.get_by_role("list", name="Additions")).to_have_text("Kite")
    page.get_by_role("button", name="Apply", exact=True).click()

    page.get_by_role("button", name="Edit the definitions").click()
    replace_text("type Kite @node { name: String! span: Int! }")
    preview.click()
    expect(page.get_by_role("alert")).to_contain_text("Delta")

    # Another text needs another preview.
    apply = page.get_by_role("button", name="Apply, even if clients break")
    replace_text("type Kite @node { name: String }")
    preview.click()
    expect(apply).to_be_visible()
    replace_text("type Kite @node { name: String span: Int }")
    expect(apply).to_have_count(0)
    preview.click()
    expect(page.get_by_role("list", name="Changes that can break clients")).to_contain_text("name")
    assert find_violations(page) + find_layout_faults(page, tmp_path) == []
    assert "span" not in execute(example_server, "{ typedefs { text } }", tenant="kites")["typedefs"]["text"]

    apply.click()
    page.get_by_text("The applied file").click()
    expect(page.get_by_text("span: Int")).to_be_visible()


def test_queries_run_as_the_chosen_user(page: Page, shop: Database) -> None:
    main = page.get_by_role("main")
    open_query(page, "LIVE MATCH (c:Costing) RETURN c.cost AS cost")
    expect(page.get_by_role("gridcell", name="1.25")).to_be_visible()
    page.get_by_role("button", name="As a user…").click()
    page.get_by_label("ID of the user").fill(USER)
    page.keyboard.press("Enter")
    expect(main).to_contain_text(f"Queries run as the user {USER}.")
    expect(main).to_contain_text("0 rows")
    shop.team("buyers").add(USER)
    expect(page.get_by_role("gridcell", name="1.25")).to_be_visible()
    page.get_by_role("link", name="Typed GraphQL").click()
    expect(page.get_by_role("heading", name="Query in GraphQL")).to_be_visible()
    expect(main).to_contain_text(f"Queries run as the user {USER}.")

    # Everybody but end users may change a film.
    open_query(page, "MATCH (f:Film) SET f.price = 0.0", runAs=USER)
    expect(main.get_by_role("alert")).to_contain_text("organization")

    open_query(page, "mutation { placeOrder(film: 1) { status } }", runAs=USER, language="graphql", api="app")
    page.get_by_role("button", name="Send it").click()
    expect(main).to_contain_text('"OPEN"')
    page.goto("/audit?tenant=films")
    expect(page.get_by_role("button", name="placeOrder")).to_contain_text(USER)

    open_query(page, "RETURN 1", runAs="local")
    expect(main).to_contain_text("Queries can't run as local.")
