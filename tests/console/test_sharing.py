"""An owner shares a conversation; the recipient reads it, and loses it when the grant is revoked."""

from pathlib import Path

from playwright.sync_api import Browser, Page, expect

import memql
from server.config.auth_settings import ADMIN_KEY
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

SHARED = "The spare <b>brake</b> shoes are behind the quince crates."


def test_conversation_is_shared_and_revoked(page: Page, example_server: ServerProcess) -> None:
    with memql.connect(example_server.url, tenant="demo") as db:
        fitter = db.user("fitter")
        fitter.add(SHARED, conversation="workshop")
        fitter.add("The quince crates are mine.", conversation="diary")
        assert len(fitter.memories()) == 2
        page.goto("/sharing?tenant=demo")
        page.get_by_role("button", name="Share…").click()
        dialog = page.get_by_role("dialog", name="Share")
        dialog.get_by_role("textbox", name="Owner").fill("fitter")
        dialog.get_by_role("textbox", name="With").fill("apprentice")
        dialog.get_by_role("textbox", name="Stream").fill("workshop")
        assert find_violations(page) == []
        page.keyboard.press("Enter")
        expect(page.get_by_text("fitter shares with apprentice")).to_be_visible()

        page.goto("/sharing?tenant=demo&as=apprentice")
        page.locator("summary", has_text=" now").click()
        expect(page.get_by_role("link", name=SHARED)).to_be_visible()
        assert find_violations(page) == []
        page.get_by_role("link", name=SHARED).click()
        expect(page.get_by_text("fitter has shared this with you")).to_be_visible()

        page.goto("/ask?tenant=demo&as=apprentice&q=quince+crates")
        expect(page.get_by_text("shared by fitter")).to_have_count(1)
        fitter.revoke(fitter.grants()[0].id)
        expect(page.get_by_text("shared by fitter")).to_have_count(0)

        fitter.share("apprentice", kinds=["Memory"])
        page.goto("/sharing?tenant=demo")
        page.get_by_role("button", name="Revoke").click()
        page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
        expect(page.get_by_text("Nothing is shared.")).to_be_visible()


def confirm(page: Page, action: str, option: str = "") -> None:
    page.get_by_role("button", name=action).click()
    if option:
        page.get_by_text(option).click()
    expect(page.get_by_role("dialog")).to_be_visible()
    assert find_layout_faults(page) == []
    page.get_by_role("dialog").get_by_role("button", name=action).click()


def test_recipient_accepts_declines_and_unblocks(browser: Browser, tmp_path: Path) -> None:
    server = ServerProcess(tmp_path / "data", **{"auth.local": False})
    server.start()
    try:
        admin_key = (tmp_path / "data" / ADMIN_KEY).read_text().strip()
        with memql.connect(server.url, key=admin_key) as db, browser.new_page() as page:
            create = 'mutation { createKey(input: {name: "bob", principal: "bob"}) { ... on KeyPayload { secret } } }'
            fitter = db.user("fitter")
            fitter.remember(SHARED)
            fitter.share("bob", kinds=["Memory"])
            page.goto(server.url.replace("graphql", "sharing"))
            page.get_by_label("API key").fill(db.graphql(create)["createKey"]["secret"])
            page.get_by_role("button", name="Sign in").click()
            confirm(page, "Accept")
            expect(page.get_by_text("1 item now")).to_be_visible()
            confirm(page, "Decline", "Also block all grants of fitter")
            expect(page.get_by_text("fitter is blocked by you")).to_be_visible()
            fitter.share("bob", kinds=["Memory"])
            confirm(page, "Unblock")
            expect(page.get_by_text("It shares nothing until you accept it.")).to_be_visible()
    finally:
        server.stop()
