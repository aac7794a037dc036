"""From an answer to a wrong memory, and from there to all its consequences."""

from playwright.sync_api import Page, expect

import memql
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

WRONG, RIGHT = "The winter timetable's last car leaves at 15:30.", "The winter timetable's last car leaves at 16:30."
QUESTION = "When does the last car of the winter timetable leave?"


def test_wrong_memory_is_corrected_from_its_answers(page: Page, example_server: ServerProcess) -> None:
    with memql.connect(example_server.url, tenant="demo") as db:
        rider = db.user("rider")
        memory = rider.remember(WRONG)

        def answer(question: str) -> str:
            """Stand in for an agent: repeat the memory, and cite it."""
            context = rider.context(question)
            number, hit = next((number, hit) for number, hit in enumerate(context.hits, 1) if hit.id == memory.id)
            context.answered(f"{hit.text} [{number}]", conversation="tickets", author="Docket")
            return hit.text

        assert [answer(QUESTION), answer("Is there a <b>car</b> at four in the winter timetable?")] == [WRONG, WRONG]
        page.goto("/answers?tenant=demo")
        expect(page.get_by_text("Is there a <b>car</b>")).to_be_visible()
        page.get_by_role("link", name=WRONG).last.click()
        page.get_by_role("button", name="Wrong").click()
        expect(page.get_by_role("button", name="Wrong")).to_have_attribute("aria-pressed", "true")
        assert find_violations(page) == []
        page.get_by_role("link", name="2 answers relied on it").click()
        expect(page.get_by_text("2 answers cited this.")).to_be_visible()

        page.get_by_role("button", name="Edit").click()
        page.get_by_role("menuitem", name="Correct…").click()
        dialog = page.get_by_role("dialog", name="Correct")
        dialog.get_by_label("Text", exact=True).fill(RIGHT)
        expect(dialog.get_by_text("2 answers cite this or were given it, and will be outdated")).to_be_visible()
        dialog.get_by_label("Reason").fill("see decision 18")
        page.keyboard.press("Enter")
        recipients = page.get_by_role("list", name="Who got them")
        expect(recipients).to_contain_text("Last answer is outdated")

        assert answer(QUESTION) == RIGHT
        expect(recipients).to_contain_text("Last answer is up to date")
        expect(page.get_by_text("Outdated", exact=True)).to_have_count(2)
        assert find_violations(page) == []
        page.goto("/answers?tenant=demo&show=outdated")
        expect(page.get_by_role("link", name="Corrected:")).to_have_count(2)
        rider.record_answer("At half past four.", [rider.get(memory.id)])
        page.goto(f"/item/{memory.id}?tenant=demo")
        for title in ("3 answers relied on it", "One answer was given it, and cites nothing"):
            expect(page.get_by_role("heading", name=title)).to_be_visible()
        page.goto(f"/consequences/{memory.id}?tenant=demo")
        given = page.locator("section", has_text="Was given it, and cited nothing")
        expect(given.get_by_role("link")).to_have_text(["At half past four."])
        page.goto("/audit?tenant=demo")
        for command in ("Answered", "Rated an answer", "Corrected"):
            expect(page.get_by_role("main").get_by_text(command).locator("visible=true").first).to_be_visible()
