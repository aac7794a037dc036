"""The audit page: who changed what, and why."""

from playwright.sync_api import Page, expect

from tests.console.api import write
from tests.console.layout import confirm
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess


def test_change_is_found_read_and_undone(page: Page, example_server: ServerProcess) -> None:
    (memory,) = write(example_server, "remember", text="The bell rings at eight.")["ids"]
    correction = write(
        example_server, "correctItem", id=memory, set={"text": "The bell rings at nine."}, reason="new timetable"
    )
    page.goto("/audit?tenant=demo")
    line = page.get_by_role("button", name="Corrected").filter(has_text="new timetable").first
    line.press("Enter")
    expect(page).to_have_url(f"/audit?tenant=demo&record={correction['position']}")
    expect(page.locator("li[data-open] del")).to_have_text("eight")
    expect(page.locator("li[data-open] ins")).to_have_text("nine")
    assert find_violations(page) == []

    page.get_by_role("link", name="All changes of this item").click()
    expect(page.get_by_text("2 records.")).to_be_visible()
    line.click()
    page.get_by_role("button", name="Undo…").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.locator("ins")).to_have_text("eight")
    confirm(page, "Undo")
    expect(page.get_by_text("Undone.")).to_be_visible()

    # New records are counted, and the list stays as it is until they are asked for.
    expect(page.get_by_text("2 records.")).to_be_visible()
    page.get_by_role("button", name="Show 1 new record").click()
    expect(page.get_by_text("3 records.")).to_be_visible()
    expect(page.get_by_role("button", name=f"Undid record {correction['position']}")).to_be_visible()
    expect(line).to_contain_text("undone since")


def test_line_of_a_correction_has_the_old_value(page: Page, example_server: ServerProcess) -> None:
    """Each line has the values of its own time, as text, and one request reads them all."""
    (memory,) = write(example_server, "remember", text="The gate is <b>red</b>.")["ids"]
    for color in ("green", "blue"):
        write(example_server, "correctItem", id=memory, set={"text": f"The gate is <b>{color}</b>."})
    requests: list[str] = []
    page.on("request", lambda request: requests.append(request.post_data or ""))
    page.goto(f"/audit?tenant=demo&item={memory}")
    lines = page.get_by_role("button", name="Corrected")
    expect(lines.locator("del")).to_have_text(["green", "red"])
    expect(lines.locator("ins")).to_have_text(["blue", "green"])
    expect(lines.first).to_contain_text("The gate is <b>")
    # The page repeats its requests after any change in the tenant, such as one that consolidation makes meanwhile.
    assert len({body for body in requests if "query Audit" in body}) == 1
    assert find_violations(page) == []


def test_filters_are_in_the_address(page: Page, example_server: ServerProcess) -> None:
    write(example_server, "remember", text="One more.")
    page.goto("/audit?tenant=demo&command=remember&actor=local")
    expect(page.get_by_role("main")).to_contain_text("One more.")
    page.get_by_label("Who").fill("nobody")
    page.keyboard.press("Enter")
    expect(page).to_have_url("/audit?tenant=demo&command=remember&actor=nobody")
    expect(page.get_by_role("main")).to_contain_text("No record matches.")
    page.get_by_role("button", name="Clear filters").click()
    expect(page).to_have_url("/audit?tenant=demo")


def test_updates_of_counts_are_shown_only_on_request(page: Page) -> None:
    page.goto("/?tenant=demo")
    page.get_by_role("link", name="History", exact=True).click()
    page.get_by_role("navigation", name="History").get_by_role("link", name="Audit").click()
    records = page.get_by_role("main").get_by_role("listitem")
    expect(records.first).to_be_visible()
    expect(records.filter(has_text="Updated counts")).to_have_count(0)
    page.get_by_role("button", name="All but updates of counts").click()
    page.get_by_role("option", name="Updated counts").click()
    expect(records.first).to_contain_text("Updated counts")
