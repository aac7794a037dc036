"""What every prompt of a user gets, and the console as the user sees it. The sentences are model-labelled."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Page, expect

import memql
from memql.client import Database
from tests.console.api import execute
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.console_pages import find_section
from tests.harness.servers.rest_clients import create_key
from tests.harness.servers.server_process import ServerProcess

TENANT = "steering"


@pytest.fixture(scope="module")
def db(example_server: ServerProcess) -> Iterator[Database]:
    execute(example_server, f'mutation {{ createTenant(input: {{name: "{TENANT}"}}) {{ __typename }} }}')
    with memql.connect(example_server.url, tenant=TENANT) as db:
        yield db


def test_lines_and_notes_are_pinned_and_unpinned(page: Page, db: Database) -> None:
    ann = db.user("ann", name="Ann")
    ann.changes(ann.add("I live in Porto."))
    note = ann.remember("Desk 9")
    page.goto(f"/users?tenant={TENANT}&user=ann")
    pinned = find_section(page, "In every prompt")
    expect(page.get_by_role("heading", level=2).nth(1)).to_have_text("In every prompt")
    expect(find_section(page, "Notes").get_by_role("link")).to_have_text(["Desk 9"])
    find_section(page, "Profile").get_by_role("button", name="Pin: Ann lives in Porto").click()
    find_section(page, "Notes").get_by_role("button", name="Pin: Desk 9").click()
    expect(pinned.get_by_role("link")).to_have_count(2)
    assert find_violations(page) == []
    pinned.get_by_role("button", name="Unpin: Ann lives in Porto").click()
    expect(pinned.get_by_role("link")).to_have_text(["Desk 9"])
    pinned.get_by_role("link").click()
    page.get_by_role("button", name="Unpin: Memory").click()
    expect(page.get_by_role("button", name="Pin: Memory", exact=True)).to_be_visible()
    assert ann.pinned() == []
    assert db.query("MATCH (m:Memory {id: $id}) RETURN changed_by(m) AS actor", id=note.id)[0]["actor"] == "local"


def test_quoted_statement_is_corrected_and_forgotten(page: Page, db: Database) -> None:
    dan = db.user("dan", name="Dan")
    dan.changes(dan.add("I live in Porto. Gluten gives me a severe allergic reaction."))
    page.goto(f"/items?tenant={TENANT}&kind=Insight")
    expect(page.get_by_text("statements are listed only under their category")).to_be_visible()
    page.goto(f"/users?tenant={TENANT}&user=dan")
    profile, dialog = find_section(page, "Profile"), page.get_by_role("dialog")
    profile.get_by_role("button", name="Edit: Gluten").click()
    page.get_by_role("menuitem", name="Correct").click()
    dialog.get_by_label("Text", exact=True).fill("Wheat makes me ill.")
    page.keyboard.press("Control+Enter")
    profile.get_by_role("button", name="Edit: Wheat").click()
    page.get_by_role("menuitem", name="Forget").click()
    dialog.get_by_role("button", name="Forget").click()
    expect(dialog).to_have_count(0)
    assert [item.text for item in (*dan.memories(), *dan.statements())] == ["I live in Porto."]


def test_limit_of_pins_is_explained(page: Page, db: Database) -> None:
    cy = db.user("cy")
    cy.execute("UNWIND range(1, 50) AS n CREATE (:Memory {text: 'Locker ' + toString(n), pinned: true})")
    cy.remember("Desk 9")
    page.goto(f"/users?tenant={TENANT}&user=cy")
    page.get_by_role("button", name="Pin: Desk 9").click()
    expect(page.get_by_text("At most 50 lines can be pinned")).to_be_visible()
    expect(page.get_by_role("button", name="Add an instruction")).to_be_disabled()


def test_own_key_opens_the_own_page(page: Page, db: Database) -> None:
    page.goto("/")
    sign_in = "key => fetch('/session', {method: 'POST', headers: {authorization: `Bearer ${key}`}})"
    page.evaluate(sign_in, create_key(db, "bea", "USER"))
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto("/")
    expect(page.get_by_role("heading", level=1)).to_have_text("Your memory")
    expect(page.get_by_role("navigation").get_by_role("link")).to_have_text(["Your memory", "Sharing"])
    page.get_by_role("button", name="Add an instruction").click()
    page.get_by_role("textbox", name="Instruction or note").fill("Answer in German.")
    page.get_by_role("button", name="Add", exact=True).click()
    expect(find_section(page, "In every prompt")).to_contain_text("Answer in German.")
    expect(page.get_by_role("main")).not_to_contain_text("token")
    assert find_violations(page) == find_layout_faults(page) == []
    assert [item.text for item in db.user("bea").pinned()] == ["Answer in German."]


def test_no_advice_is_given_while_the_examples_load(page: Page) -> None:
    page.route("**/session", lambda route: route.fulfill(json=route.fetch().json() | {"isLoadingExamples": True}))
    page.goto("/?tenant=default")
    expect(page.get_by_text("The examples are being loaded")).to_be_visible()
    expect(page.get_by_text("serve --demo")).to_have_count(0)
    page.unroute_all(behavior="wait")
    expect(page.get_by_text("serve --demo")).to_be_visible()


def test_labels_are_applied_after_their_preview(page: Page, db: Database) -> None:
    eve, settings = db.user("eve", name="Eve"), "{ catalog { settings { withheldLabels } } }"
    eve.changes(eve.add("I am allergic to peanuts."))
    page.goto(f"/operate?tenant={TENANT}&tab=memory")
    page.get_by_label("Never in a prompt").fill("helth")
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_role("alert")).to_contain_text("health")
    for labels, effect in ((["health"], "Eve is allergic to peanuts"), ([], "No stored item")):
        page.get_by_label("Never in a prompt").fill(", ".join(labels))
        page.get_by_role("button", name="Preview").click()
        expect(page.get_by_role("dialog")).to_contain_text(effect)
        assert db.graphql(settings)["catalog"]["settings"] != {"withheldLabels": labels}
        page.get_by_role("button", name="Apply", exact=True).click()
        expect(page.get_by_role("main")).to_contain_text("Saved.")
        assert db.graphql(settings)["catalog"]["settings"] == {"withheldLabels": labels}
