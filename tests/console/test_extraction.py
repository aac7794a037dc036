"""Values that a language model has taken from texts lead to their sentences. The model's replies are scripted."""

import re

import pytest
from playwright.sync_api import Page, expect

import memql
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.scripted_claims import TYPES, serve_claims, wait_for_nodes
from tests.harness.servers.server_process import ServerProcess

LOADED = """CREATE (:Company {name: 'Halden', founded: 1890, aliases: ['Nordic']})-[:BASED_IN]->(:Place {name: 'Oslo'}),
    (:Company {name: 'Valvia', aliases: ['Nordic']})"""
DOCUMENTS = {
    "History <b>": "Norvik was founded in 1993. It is based in Tartu.\n\nNordic makes boats.",
    "Register": "Norvik was founded in 1994. It is based in Riga. It belongs to Halden by 60 percent.\n\n"
    "Halden was founded in 1901. It is based in Riga. Valvia has closed.",
}


@pytest.fixture(scope="module")
def example_server(tmp_path_factory: pytest.TempPathFactory):
    with serve_claims() as (_, settings):
        server = ServerProcess(tmp_path_factory.mktemp("extraction") / "data", **settings)
        server.start()
        try:
            yield server
        finally:
            server.stop()


def test_values_lead_to_their_sentences(page: Page, example_server: ServerProcess) -> None:
    with memql.connect(example_server.url) as db:
        db.apply_typedefs(TYPES)
        db.execute(LOADED)
        for title, text in DOCUMENTS.items():
            db.put_document(title, text, title=title, domain="organization")
            wait_for_nodes(db)
        norvik = next(iter(db.query("MATCH (n:Company {name: 'Norvik'}) RETURN elementId(n) AS id")))["id"]

    main, dialog = page.get_by_role("main"), page.get_by_role("dialog")
    claims = main.get_by_role("listitem").filter(has=page.locator("q"))
    page.goto(f"/item/{norvik}?tenant=default")
    expect(claims.filter(has_text="It is based in Tartu.")).to_contain_text("Overruled")
    expect(claims.filter(has_text="Percent 60")).to_contain_text("Agrees")
    expect(main.locator("summary", has_text="Subject")).to_have_count(0)
    assert find_layout_faults(page) + find_violations(page) == []

    page.get_by_role("button", name="Riga: 1 sentence").click()
    expect(dialog.get_by_role("listitem")).to_contain_text(["AgreesIt is based in Riga."])
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Founded: 2 sentences").click()
    expect(dialog.get_by_role("listitem")).to_contain_text(["1994Agrees", "1993Overruled"])

    dialog.get_by_role("link", name="History <b>").click()
    expect(main.locator("[aria-current=location]")).to_contain_text("Norvik was founded in 1993.")
    page.get_by_role("tab", name="Extracted").click()
    expect(claims.filter(has_text="Products")).to_contain_text("boatsWaits")
    expect(claims.filter(has_text="Founded1993").get_by_role("link", name="Norvik")).to_be_visible()
    assert find_layout_faults(page) == []

    page.goto("/review?tenant=default")
    expect(main).to_contain_text("Forget Valvia")
    page.get_by_role("button", name="Confirm Nordic").click()
    expect(main).to_contain_text("the name may mean an existing node")
    expect(main).not_to_contain_text("Subject key")
    page.get_by_role("button", name="Remove the link").click()
    expect(main).to_contain_text("Remove the link Halden based in Oslo")
    expect(main.locator("blockquote")).to_contain_text("It is based in Riga. Register")
    page.get_by_role("button", name="Correct Halden").click()
    expect(main.locator("blockquote")).to_contain_text("Halden was founded in 1901. Register")
    expect(main.locator("del")).to_have_text("1890")

    main.get_by_role("link", name="Halden").click()
    expect(claims.filter(has_text="Founded1901")).to_contain_text("Overruled by a person")

    # A node without claims has only its values and relations.
    main.get_by_role("link", name="Oslo").click()
    expect(main.get_by_role("cell", name="Halden")).to_be_visible()
    expect(main).not_to_contain_text(re.compile("sentence|Taken from texts"))
