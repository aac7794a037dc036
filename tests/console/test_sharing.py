"""An owner shares a conversation; the recipient reads it, and loses it when the grant is revoked."""

from playwright.sync_api import Page, expect

import memql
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
        page.goto("/sharing?tenant=demo&as=apprentice")
        page.get_by_role("button", name="Decline").click()
        page.get_by_text("Also block all grants of fitter").click()
        page.get_by_role("dialog").get_by_role("button", name="Decline").click()
        expect(page.get_by_text("fitter is blocked by you")).to_be_visible()
        fitter.share("apprentice", kinds=["Memory"])
        page.get_by_role("button", name="Unblock").click()
        page.get_by_role("dialog").get_by_role("button", name="Unblock").click()
        expect(page.get_by_text("fitter shares with you")).to_be_visible()

        page.goto("/sharing?tenant=demo")
        page.get_by_role("button", name="Revoke").click()
        page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
        expect(page.get_by_text("Nothing is shared.")).to_be_visible()
