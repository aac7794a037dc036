"""A conversation with its calls of tools, the page of a call, a user's calls and lessons, and the tenant's setting."""

from collections.abc import Iterator
from datetime import UTC, datetime

import pytest
from playwright.sync_api import Locator, Page, expect

import memql
from memql.client import Database
from server.cli import demo_shop
from tests.console.api import execute
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.clients.tool_turns import to_call, to_result, to_turn
from tests.harness.repository import ROOT
from tests.harness.servers.server_process import ServerProcess

TENANT = "tool-calls"
MARKUP = '<img src="x" onerror="document.title = 1"> **bold**'


@pytest.fixture(scope="module")
def db(example_server: ServerProcess) -> Iterator[Database]:
    execute(example_server, f'mutation {{ createTenant(input: {{name: "{TENANT}"}}) {{ __typename }} }}')
    with memql.connect(example_server.url, tenant=TENANT) as database:
        yield database
    execute(example_server, f'mutation {{ deleteTenant(input: {{name: "{TENANT}"}}) {{ __typename }} }}')


def find_section(page: Page, title: str) -> Locator:
    return page.locator("section", has=page.get_by_role("heading", name=title))


def open_conversation(page: Page, db: Database, user: str, key: str) -> None:
    db.user(user).memories()
    page.goto(f"/users?tenant={TENANT}&user={user}")
    page.get_by_role("link", name=key, exact=True).click()
    expect(page.get_by_role("heading", name="Conversation", exact=True)).to_be_visible()


def test_shop_shows_a_turn_from_its_message_to_its_answer(page: Page, db: Database) -> None:
    demo_shop.load_shop(db, ROOT / "examples" / "shop", datetime.now(UTC))
    open_conversation(page, db, "jonas", demo_shop.RETURNS_CONVERSATION)

    rows = find_section(page, "Conversation").locator("> ol > li")
    expect(rows).to_contain_text(["Please take back", "1 cited", "requestReturn", "Recorded answer"])
    expect(rows).to_have_count(4)
    refused, registered = rows.nth(2).get_by_role("listitem").all()
    expect(refused).to_contain_text("Failed")
    expect(page.get_by_text("This order is older than 14 days.")).to_have_count(1)
    expect(registered).to_contain_text("Changed")
    expect(registered.get_by_role("link", name="Order 1048")).to_be_visible()
    expect(registered.locator("ins")).to_have_text("The trip is off.")
    page.get_by_text("1 cited").click()
    expect(rows.nth(1).get_by_role("listitem").filter(has_text="Cited")).to_contain_text("five working days")
    assert find_violations(page) == []

    registered.get_by_role("link", name="requestReturn").click()
    expect(page.get_by_role("heading", name="Call of requestReturn")).to_be_visible()
    expect(page.locator("section", has_text="What it changed").locator("ins")).to_have_text("The trip is off.")
    assert find_violations(page) == []
    page.get_by_role("link", name="Show it in the conversation").click()
    expect(page.locator("li[aria-current]")).to_contain_text("number: 1048")


def test_results_are_text_and_long_ones_are_folded(page: Page, db: Database) -> None:
    log = "\n".join(f"line {number} of the log" for number in range(40))
    turn = to_turn("Read the page.", ("fetch", {"url": "x" * 300}, MARKUP), ("logs", {}, log))
    db.user("ann").add([*turn[:-1], to_call("notify", {}, "open")], conversation="reading")
    open_conversation(page, db, "ann", "reading")

    expect(page.get_by_text(MARKUP)).to_have_count(1)
    expect(page.get_by_role("listitem").filter(has_text="notify()").last).to_contain_text("No result recorded")
    expect(page.get_by_role("main").locator("pre:visible")).to_have_count(0)
    page.get_by_text("line 0 of the log").click()
    expect(page.get_by_role("main").locator("pre:visible")).to_have_text(log)
    page.set_viewport_size({"width": 390, "height": 800})
    assert find_layout_faults(page) == []


@pytest.mark.parametrize("is_parallel", [False, True])
def test_many_calls_are_folded(page: Page, db: Database, is_parallel: bool) -> None:
    """They take several pages: of one event's calls, or of events."""
    numbers = range(210 if is_parallel else 60)
    calls = [to_call("scan", {"shelf": number}, f"c{number}") for number in numbers]
    results = [to_result("Error: jammed" if number == 57 else "fine", f"c{number}") for number in numbers]
    if is_parallel:
        messages = [{"role": "assistant", "tool_calls": [call["tool_calls"][0] for call in calls]}, *results]
    else:
        messages = [message for pair in zip(calls, results, strict=True) for message in pair]
    key = f"shelves-{is_parallel}"
    db.user("bob").add(["Scan all.", *messages, {"role": "assistant", "content": "One jammed."}], conversation=key)
    open_conversation(page, db, "bob", key)

    shown = find_section(page, "Conversation").get_by_role("link", name="scan(")
    expect(page.get_by_text("One jammed.")).to_be_visible()
    expect(page.get_by_text(f"{len(numbers)} calls, 1 failed")).to_be_visible()
    expect(shown).to_have_count(3)
    page.get_by_role("button", name="Show the failed calls").click()
    expect(shown).to_have_text(["scan(shelf: 57)"])
    page.get_by_role("button", name="Show all calls").click()
    expect(shown).to_have_count(100 if is_parallel else len(numbers))
    if is_parallel:
        page.get_by_role("button", name="Show more of these").click()
        expect(shown).to_have_count(200)


def test_page_of_a_user_has_calls_and_lessons(page: Page, db: Database) -> None:
    failed = ("book", {"seat": "4a"}, "Error: unknown seat")
    for key in ("monday", "tuesday"):
        db.user("cem").add(to_turn("Book it.", failed, ("book", {"seat": "4a", "deck": 2}, "booked")), conversation=key)
    db.user("cem").memories()

    page.goto(f"/users?tenant={TENANT}&user=cem")
    calls = find_section(page, "Calls of tools")
    expect(calls.get_by_role("listitem")).to_have_count(4)
    expect(calls.get_by_role("listitem").first).to_contain_text("deck: 2")
    expect(calls.get_by_text("Failed")).to_have_count(2)
    lessons = find_section(page, "Lessons from failed calls")
    expect(lessons.get_by_role("link")).to_contain_text(["unknown seat"])
    assert find_violations(page) == []
    page.goto(f"/items?tenant={TENANT}&kind=AgentCall&text=unknown")
    expect(page.get_by_role("link", name="book(")).to_have_count(2)


def test_administrator_leaves_out_tools(page: Page, db: Database) -> None:
    page.goto(f"/operate?tenant={TENANT}&tab=memory")
    form = page.get_by_role("form", name="Calls of tools")
    expect(form.get_by_role("checkbox")).to_be_checked()
    form.get_by_label("Tools to leave out").fill("payroll, vault")
    form.get_by_text("Read the calls of tools").click()
    form.get_by_role("button", name="Apply to calls").click()
    expect(form.get_by_role("status")).to_have_text("Saved.")

    settings = db.graphql("{ catalog { settings { readCalls unreadTools } } }")["catalog"]["settings"]
    db.graphql("mutation { configureTenant(input: {readCalls: true}) { __typename } }")
    assert settings == {"readCalls": False, "unreadTools": ["payroll", "vault"]}
