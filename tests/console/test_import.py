"""The console takes a file that is dropped or chosen, asks for what it leaves open, and imports it."""

from playwright.sync_api import Page, expect

from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.import_samples import SAMPLES, build

CHAT = "04/05/26, 09:00 - Ben: <img src=x onerror=alert(1)> Slate or tin?\n04/05/26, 09:01 - Ben left\n"
CREATE_TRANSFER = """text => {
    const transfer = new DataTransfer();
    transfer.items.add(new File([text], "Shed chat.txt"));
    return transfer;
}"""


def test_dropped_file_is_previewed_and_imported(page: Page) -> None:
    mutation = 'mutation { createTenant(input: {name: "imports"}) { __typename } }'
    assert page.request.post("/graphql", data={"query": mutation}).ok
    page.goto("/?tenant=imports")
    expect(page.get_by_role("link", name="Or import chats")).to_be_visible()
    transfer = {"dataTransfer": page.evaluate_handle(CREATE_TRANSFER, CHAT)}
    page.dispatch_event("main", "dragover", transfer)
    expect(page.get_by_text("Drop the file to see")).to_be_visible()
    page.dispatch_event("main", "drop", transfer)

    expect(page.get_by_role("main")).to_contain_text("may be 2026-05-04 or 2026-04-05")
    page.get_by_role("button", name="Order of dates").click()
    page.get_by_role("option", name="Day, month, year").click()
    page.get_by_label("Time zone").fill("Europe/Lisbon")
    page.get_by_role("button", name="Read the file").click()
    records = page.get_by_role("table", name="First records")
    expect(records).to_contain_text("2026-05-04 09:00:00+01:00Ben<img src=x onerror=alert(1)> Slate or tin?")
    expect(page.get_by_role("main")).to_contain_text("Skipped system messages: 1")
    assert find_violations(page) + find_layout_faults(page) == []
    page.get_by_role("button", name="Import 1 record into “imports”").click()
    expect(page.get_by_text("1 recorded, 0 known already, 0 refused.")).to_be_visible()
    assert find_violations(page) + find_layout_faults(page) == [], (
        "the pending button is gone, and so is its announcement"
    )

    with page.expect_file_chooser() as chooser:
        page.get_by_role("button", name="Choose a file…").click()
    archive = build("slack.zip", SAMPLES["slack.zip"])
    chooser.value.set_files({"name": "slack.zip", "mimeType": "application/zip", "buffer": archive})
    page.get_by_role("button", name="Import 3 records").click()
    page.get_by_role("link", name="Show the items").click()
    expect(page.get_by_role("link", name="Events")).to_contain_text("4")
