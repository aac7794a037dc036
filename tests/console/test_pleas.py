"""What a user has asked to forget: restored or erased on the review page, and forgotten by hand with its echoes."""

from playwright.sync_api import Page, expect

from tests.console.api import execute, write
from tests.console.layout import confirm
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

SEARCH = """query ($text: String!) {
    search(input: {text: $text, kinds: ["Memory"], waitForMemories: true}) { nodes { id ... on Memory { text } } }
}"""


def tell(server: ServerProcess, key: str, *texts: str) -> None:
    events = [{"content": text, "role": "assistant" if index % 2 else "user"} for index, text in enumerate(texts)]
    write(server, "recordEvents", stream={"key": key}, events=events)


def find_memories(server: ServerProcess, word: str) -> dict[str, str]:
    nodes = execute(server, SEARCH, text=word)["search"]["nodes"]
    return {node["text"]: node["id"] for node in nodes if word in node["text"]}


def test_plea_is_restored_or_erased(page: Page, example_server: ServerProcess) -> None:
    tell(
        example_server, "loan", "I owe Brightloan 900 pounds.", "Noted.", "Please forget what I said about Brightloan."
    )
    assert find_memories(example_server, "Brightloan") == {}
    page.goto("/review?tenant=demo")
    expect(page.get_by_role("button", expanded=True)).to_contain_text("Erase 3 hidden messages")
    expect(page.get_by_role("main")).to_contain_text("I owe Brightloan 900 pounds.")
    assert find_violations(page) == []
    page.get_by_role("button", name="Restore…").click()
    confirm(page, "Restore")
    expect(page.get_by_text("Restored.")).to_be_visible()
    assert "I owe Brightloan 900 pounds." in find_memories(example_server, "Brightloan")

    tell(example_server, "fine", "I was fined for speeding in Zamora.", "Noted.", "Please don't remember that.")
    expect(page.get_by_role("main")).to_contain_text("I was fined for speeding in Zamora.")
    page.get_by_role("button", name="Accept").click()
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text("3 events")
    dialog.locator("label", has=page.get_by_role("checkbox")).click()
    dialog.get_by_role("button", name="Erase").click()
    expect(page.get_by_role("main")).not_to_contain_text("Users asked to forget")
    assert execute(example_server, '{ events(stream: {key: "fine"}) { totalCount } }')["events"]["totalCount"] == 0


def test_forgetting_by_hand_offers_the_echo(page: Page, example_server: ServerProcess) -> None:
    secret, echo = "My locker at Quayside Gym has the code 7731.", "The Quayside locker opens with 7731, then."
    tell(example_server, "locker", secret, echo)
    page.goto(f"/item/{find_memories(example_server, 'Quayside')[secret]}?tenant=demo")
    page.get_by_role("button", name="Edit").press("Enter")
    page.get_by_role("menuitem", name="Forget…").press("Enter")
    expect(page.get_by_role("checkbox", name="the sentences that repeat it")).to_be_checked()
    page.get_by_role("button", name="Forget", exact=True).click()
    expect(page.get_by_text("Forgotten.")).to_be_visible()
    assert find_memories(example_server, "Quayside") == {}
