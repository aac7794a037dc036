"""The review page: proposals with their evidence, decided by keyboard."""

from playwright.sync_api import Page, expect

from tests.console.api import execute, write
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

OPEN_PROPOSALS = '{ proposals(where: {properties: [{name: "decision", string: {isNull: true}}]}) { nodes { id } } }'


def test_proposals_are_decided_with_one_key_each(page: Page, example_server: ServerProcess) -> None:
    for proposal in execute(example_server, OPEN_PROPOSALS)["proposals"]["nodes"]:
        write(example_server, "rejectProposal", id=proposal["id"])
    page.goto("/review?tenant=demo")
    expect(page.get_by_role("main")).to_contain_text("Nothing waits for a decision.")
    stream = {"key": "review"}
    event = {"content": "Good morning! I'll repair the ticket window by Friday.", "author": "Dov"}
    write(example_server, "recordEvents", stream=stream, events=[event])
    (memory,) = write(example_server, "remember", text="The window is green.")["ids"]
    correction = {"id": memory, "set": {"text": "The window is blue."}}
    write(example_server, "propose", text="It was painted", command="correctItem", input=correction)
    write(example_server, "propose", text="Small talk", command="forgetItem", input={"id": memory})

    # They appear without a reload: first the correction, which is open.
    expect(page.get_by_role("button", expanded=True)).to_contain_text("Correct")
    expect(page.locator("ins")).to_have_text("blue")
    assert find_violations(page) == []
    page.keyboard.press("a")
    expect(page.get_by_text("Accepted.")).to_be_visible()

    # The next one is open, with the sentence from which it was made.
    task = page.get_by_role("button", expanded=True)
    expect(task).to_contain_text("Create the task: Repair the ticket window")
    expect(task).to_contain_text("Owner: local, domain: user")
    expect(page.locator("mark")).to_have_text("I'll repair the ticket window by Friday.")
    expect(page.get_by_role("region", name="What changes")).to_contain_text("1 task is created")
    page.keyboard.press("x")
    expect(page.get_by_text("Rejected.")).to_be_visible()
    page.keyboard.press("z")
    expect(page.get_by_text("Undone.")).to_be_visible()
    expect(page.get_by_text("2 proposals wait.")).to_be_visible()

    page.get_by_text("Select “Small talk”").locator("..").click()
    page.get_by_text("Select “Repair the ticket window”").locator("..").click()
    page.get_by_role("button", name="Reject").first.click()
    expect(page.get_by_text("2 rejected.")).to_be_visible()
    expect(page.get_by_role("main")).to_contain_text("Nothing waits for a decision.")
    decisions = execute(example_server, "{ proposals(last: 3) { nodes { text decision } } }")["proposals"]["nodes"]
    assert {each["text"]: each["decision"] for each in decisions} == {
        "It was painted": "ACCEPTED", "Small talk": "REJECTED", "Repair the ticket window": "REJECTED",
    }  # fmt: skip
