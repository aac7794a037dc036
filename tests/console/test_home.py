"""The home page: what the tenant holds, and the ways to everything else; and a first visit that starts there."""

import re
import subprocess
from datetime import UTC, datetime
from urllib.parse import parse_qs, urlsplit

from playwright.sync_api import Page, expect

import memql
from server.cli import demo_shop
from tests.console.api import execute, write
from tests.harness.accessibility import find_violations
from tests.harness.repository import ROOT
from tests.harness.servers.server_process import ServerProcess


def test_home_shows_the_tenant_with_data(page: Page) -> None:
    page.goto("/")
    expect(page.get_by_role("heading", name="Home")).to_be_visible()
    expect(page.get_by_role("main")).to_contain_text("Memories")
    expect(page).to_have_url("/?tenant=demo")
    assert find_violations(page) == []


def test_administrators_see_what_a_user_sees(page: Page) -> None:
    """Without the right to change it, since that would be recorded under the name of the user."""
    page.goto("/items?tenant=demo")
    page.get_by_role("button", name="Account").click()
    page.get_by_label("See as a user").fill("eve 李")
    page.keyboard.press("Enter")
    expect(page.get_by_text("This is what eve 李 may see.")).to_be_visible()
    expect(page.get_by_role("link", name="Operate")).to_have_count(0)
    page.get_by_role("link", name="Home").click()
    expect(page).to_have_url(re.compile("as=eve"))
    page.get_by_role("button", name="Back to your own view").click()
    expect(page.get_by_role("heading", name="Latest memories")).to_be_visible()


def test_home_shows_what_has_changed(page: Page, example_server: ServerProcess) -> None:
    """An insight leads to its page, where its category and what it was derived from are."""
    write(example_server, "rememberEntity", name="Ottilie")
    for place, day in (("Hollin Cutting", "2026-08-01"), ("Dunnock Bay", "2026-10-01")):
        fact = {"subject": {"key": "Ottilie"}, "predicate": "lives_in", "object": place, "validFrom": day}
        write(example_server, "rememberFact", **fact)
    execute(example_server, "mutation { updateInsights(input: {}) { __typename } }")
    page.goto("/")
    page.get_by_role("link", name="Ottilie moved from Hollin Cutting to Dunnock Bay.").click()
    expect(page.get_by_role("main")).to_contain_text("change")
    expect(page.get_by_role("link", name="Ottilie lives in Hollin Cutting").first).to_be_visible()


def test_keys_open_pages_and_the_search(page: Page) -> None:
    page.goto("/")
    expect(page.get_by_role("heading", name="Home")).to_be_visible()
    page.keyboard.press("/")
    page.keyboard.type("tank grille")
    page.keyboard.press("Enter")
    expect(page).to_have_url("/ask?q=tank+grille&tenant=demo")


def test_home_shows_how_to_record_a_first_event(page: Page) -> None:
    """The command on the page works as it is, and the page shows the event at once."""
    mutation = 'mutation { createTenant(input: {name: "fresh"}) { __typename } }'
    assert page.request.post("/graphql", data={"query": mutation}).ok
    page.goto("/?tenant=fresh")
    command = page.locator("pre", has_text="curl").inner_text()
    assert find_violations(page) == []
    subprocess.run(["bash", "-c", command], check=True)
    expect(page.get_by_role("main")).to_contain_text("No coffee for me")
    expect(page.get_by_role("link", name="Event")).to_have_text(re.compile(r"^1\D*Event$"))


def test_first_visit(page: Page, example_server: ServerProcess) -> None:
    """Somebody who has never seen the console gets from a question to a corrected memory."""
    # A question leads to a memory, and the memory to the sentence that it came from.
    page.goto("/")
    expect(page.get_by_role("searchbox", name="Search memories")).to_be_focused()
    page.keyboard.type("What is on the tank grille every morning?")
    page.keyboard.press("Enter")
    answer = page.locator("[data-entry]").first
    expect(answer).to_contain_text("it's the gull??")
    answer.click()
    expect(page.get_by_role("figure")).to_contain_text("it's the gull??")

    # The first query, with a suggestion and a mistake that the editor mends.
    page.get_by_role("link", name="Query").click()
    editor = page.get_by_role("textbox", name="Query in MemQL")
    expect(editor).to_be_focused()
    page.keyboard.type("MATCH (e:Ent")
    expect(page.get_by_role("option", name="Entity")).to_be_visible()
    page.wait_for_timeout(150)  # The editor ignores Enter right after suggestions appear: it may be meant for the text.
    page.keyboard.press("Enter")
    page.keyboard.type(" {name: 'Pump Two'}) RETURN e.nmae AS name")
    page.get_by_role("button", name="Change to name").click()
    page.get_by_role("button", name="Run").click()
    expect(page.get_by_role("gridcell", name="Pump Two")).to_be_visible()

    # What is around it.
    page.goto("/graph?tenant=demo&view=table&show=items")
    page.get_by_label("Find in these items").fill("Pump Two")
    page.get_by_role("button", name="Pump Two", exact=True).click()
    page.get_by_role("button", name=re.compile(r"Show its \d+ relations")).click()
    expect(page).to_have_url(re.compile("around=ent_"))

    # The correction of a fact appears in a second window at once, and in the comparison of before and after.
    (person,) = write(example_server, "rememberEntity", name="Wren Aldous")["ids"]
    fact = {"subject": {"id": person}, "predicate": "lives_in", "object": "Hull"}
    position = write(example_server, "rememberFact", **fact)["position"]
    page.goto(f"/item/{person}?tenant=demo")
    second_window = page.context.new_page()
    second_window.goto(page.url)
    expect(second_window.get_by_role("link", name="lives in Hull")).to_be_visible()
    page.get_by_role("link", name="lives in Hull").click()
    page.get_by_role("button", name="Edit").click()
    page.get_by_role("menuitem", name="Correct…").click()
    dialog = page.get_by_role("dialog", name="Correct")
    dialog.get_by_label("What or whom").fill("Leith")
    dialog.get_by_role("button", name="Correct", exact=True).click()
    expect(page.get_by_text("Corrected.")).to_be_visible()
    expect(second_window.get_by_role("link", name="lives in Leith")).to_be_visible()
    page.goto(f"/changes?tenant=demo&since={position}&only=CHANGED")
    change = page.get_by_role("listitem").filter(has_text="Wren Aldous")
    expect(change.locator("ins").first).to_have_text("Leith")

    # Whoever receives the address sees the same.
    second_window.goto(page.url)
    expect(second_window.get_by_role("listitem").filter(has_text="Wren Aldous")).to_contain_text("Leith")


def test_the_example_opens_with_things_to_try(page: Page, example_server: ServerProcess) -> None:
    """They are those that the terminal prints."""
    execute(example_server, 'mutation { createTenant(input: {name: "demo-shop"}) { __typename } }')
    try:
        with memql.connect(example_server.url, tenant=demo_shop.TENANT) as db:
            demo_shop.load_shop(db, ROOT / "examples" / "shop", datetime.now(UTC))
            assert demo_shop.find_outdated_answer(db)
        page.goto("/")
        expect(page.get_by_role("link", name="Product nodes")).to_contain_text("13")
        assert find_violations(page) == []
        for link, parameter, result in (
            ("Ask across two documents", demo_shop.QUESTION, "Nadia Brandt"),
            ("Follow complaints", demo_shop.COMPLAINTS_QUERY.partition("RETURN")[0], "Brennmark Metal"),
            ("Trace an outdated answer", "", "The document now says"),
            ("Find low stock with GraphQL", "query LowStock", '"name": "Eiderholm"'),
        ):
            page.get_by_role("link", name=link).click()
            expect(page.get_by_role("main")).to_contain_text(result)
            assert parse_qs(urlsplit(page.url).query).get("q", [""])[0].startswith(parameter)
            page.go_back()
        page.get_by_role("link", name="Graph", exact=True).click()
        expect(page).to_have_url(re.compile("show=nodes"))
        page.goto("about:blank")
    finally:
        # Other tests expect `demo` to open.
        execute(example_server, 'mutation { deleteTenant(input: {name: "demo-shop"}) { __typename } }')
