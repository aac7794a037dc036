"""The page Operate, and signing in: what administrators do, in a browser."""

from pathlib import Path

from playwright.sync_api import Browser, Page, Route, expect

from server.config.auth_settings import ADMIN_KEY
from tests.console.api import execute, write
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess


def test_administrator_creates_and_revokes_a_key(page: Page) -> None:
    """The key is shown once."""
    page.goto("/operate?tenant=demo")
    expect(page.get_by_role("row", name="texts")).to_contain_text("Up to date")
    expect(page.get_by_role("main")).to_contain_text("The server knows of no backup of this tenant.")
    assert find_violations(page) == []
    page.get_by_role("tab", name="API keys").click()
    expect(page.get_by_role("table", name="API keys")).to_be_visible()
    assert find_violations(page) == []
    page.get_by_role("button", name="Create a key").click()
    page.get_by_label("Name").fill("support bot")
    page.get_by_label("Principal").fill("bot")
    page.get_by_role("button", name="Create", exact=True).click()
    dialog = page.get_by_role("dialog", name="Save the key now")
    expect(dialog).to_contain_text("mk_")
    page.keyboard.press("Escape")
    expect(dialog).to_have_count(0)
    row = page.get_by_role("row", name="support bot")
    expect(row).to_contain_text("End user")
    row.get_by_role("button", name="Revoke").click()
    page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
    expect(row).to_have_count(0)


def test_backlog_of_a_language_model_is_shown(page: Page) -> None:
    """The example's server has no model, so its response gets a backlog here."""

    def add_backlog(route: Route) -> None:
        if "modelBacklog" not in (route.request.post_data or ""):
            route.continue_()
            return
        body = route.fetch().json()
        body["data"]["operations"]["modelBacklog"] = {
            "waitingEvents": 7, "waitingSeconds": 300, "unreadMessages": 60, "estimatedCalls": 10,
            "estimatedInputTokens": 32_000,
        }  # fmt: skip
        route.fulfill(json=body)

    page.route("**/graphql*", add_backlog)
    page.goto("/operate?tenant=demo")
    expect(page.get_by_role("main")).to_contain_text("7, the oldest for 5 min")
    expect(page.get_by_role("main")).to_contain_text("about 10 calls and 32,000 input tokens")
    assert find_violations(page) == []


def test_settings_and_instructions_change_without_a_restart(page: Page, example_server: ServerProcess) -> None:
    settings = "{ catalog { settings { defaultTtlDays activationHalfLifeDays } } }"
    page.goto("/operate?tenant=demo&tab=memory")
    page.get_by_label("Time to live").fill("soon")
    expect(page.get_by_role("button", name="Save")).to_be_disabled()
    for ttl, half_life in ((400, 7), (None, None)):
        page.get_by_label("Time to live").fill(str(ttl or ""))
        page.get_by_label("Half-life").fill(str(half_life or ""))
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_role("main")).to_contain_text("Saved.")
        assert list(execute(example_server, settings)["catalog"]["settings"].values()) == [ttl, half_life]
    page.get_by_label("New instruction").fill("Keep order numbers.")
    page.get_by_role("button", name="Add the instruction").click()
    row = page.get_by_role("row", name="Keep order numbers.")
    expect(row).to_be_visible()
    assert find_violations(page) == []
    row.get_by_role("button", name="Remove").click()
    page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    expect(row).to_have_count(0)


def test_retention_rule_is_added_applied_and_removed(page: Page, example_server: ServerProcess) -> None:
    write(example_server, "remember", text="um, hold on")
    page.goto("/operate?tenant=demo&tab=retention")
    expect(page.get_by_role("main")).to_contain_text("No rule forgets anything.")
    page.get_by_role("button", name="Add a rule").click()
    dialog = page.get_by_role("dialog", name="Add a rule")
    page.get_by_label("Minimum age in days").fill("36500")
    expect(dialog).to_contain_text("duration({days: 36500})")
    expect(dialog).to_contain_text("It would forget nothing now.")
    page.get_by_label("Name").fill("chatter")
    page.get_by_label("Days until erasure").fill("14")
    assert find_violations(page) == []
    dialog.get_by_role("button", name="What to forget").click()
    page.get_by_role("option", name="What a query returns").click()
    query = dialog.get_by_role("textbox", name="Query")
    query.fill("MATCH (m:Memory {text: 'um, hold on'}) RETRUN m")
    expect(dialog.get_by_role("alert")).to_contain_text("RETRUN")
    expect(dialog.get_by_role("button", name="Add a rule")).to_be_disabled()
    query.fill("MATCH (m:Memory {text: 'um, hold on'}) RETURN m")
    expect(dialog).to_contain_text("It would forget 1 item now.")
    dialog.get_by_role("button", name="Add a rule").click()
    row = page.get_by_role("row", name="chatter")
    expect(row.get_by_role("cell", name="14", exact=True)).to_be_visible()
    row.get_by_role("button", name="Forget now").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_role("button", name="Forget now").click()
    expect(dialog).to_have_count(0)
    data = execute(example_server, '{ memories(where: {text: {eq: "um, hold on"}}) { totalCount } }')
    assert data["memories"]["totalCount"] == 0
    row.get_by_role("button", name="Remove").click()
    dialog.get_by_role("button", name="Remove").click()
    expect(row).to_have_count(0)


def test_person_signs_in_with_a_key_and_out_again(browser: Browser, tmp_path: Path) -> None:
    """The session survives a reload of the page. Scripts can't read its cookie."""
    server = ServerProcess(tmp_path / "data", **{"auth.local": False})
    server.start()
    try:
        page = browser.new_page()
        page.goto(server.url.removesuffix("graphql"))
        page.get_by_label("API key").fill((tmp_path / "data" / ADMIN_KEY).read_text().strip())
        page.get_by_role("button", name="Sign in").click()
        expect(page.get_by_role("heading", name="Home")).to_be_visible()
        page.reload()
        expect(page.get_by_role("heading", name="Home")).to_be_visible()
        assert page.evaluate("document.cookie") == ""
        page.get_by_role("button", name="Account").click()
        page.get_by_role("button", name="Sign out").click()
        expect(page.get_by_label("API key")).to_be_visible()
        page.close()
    finally:
        server.stop()


def test_page_continues_after_a_restart_of_the_server(browser: Browser, example_server: ServerProcess) -> None:
    """Also one whose code was not loaded yet. Meanwhile the old data stays. If the server was updated, it says so."""
    page = browser.new_page()
    page.goto(example_server.url.replace("graphql", "?tenant=demo"))
    expect(page.get_by_role("heading", name="Latest memories")).to_be_visible()
    example_server.stop()
    expect(page.get_by_text("The server can't be reached.")).to_be_visible()
    expect(page.get_by_role("heading", name="Latest memories")).to_be_visible()
    page.get_by_role("link", name="Items").click()
    expect(page.get_by_role("heading", name="This page can't be loaded now")).to_be_visible()
    example_server.start()
    expect(page.get_by_role("heading", name="Items")).to_be_visible()

    expect(page.get_by_text("items", exact=False).first).to_be_visible()
    expect(page.get_by_text("The server can't be reached.")).to_be_hidden()
    page.route(example_server.url.removesuffix("graphql"), lambda route: route.fulfill(body="<p>Another build</p>"))
    example_server.stop()
    expect(page.get_by_text("The server can't be reached.")).to_be_visible()
    example_server.start()
    expect(page.get_by_text("MemQL was updated")).to_be_visible()
    page.close()
