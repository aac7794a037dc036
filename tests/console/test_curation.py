"""How people change an item: the menu of its page, its dialogs, and the undo afterwards."""

from playwright.sync_api import Page, expect

from tests.console.api import execute, write
from tests.console.layout import confirm
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess


def choose(page: Page, item: str, action: str) -> None:
    """Open the page of an item, and an action of its menu, by keyboard."""
    page.goto(f"/item/{item}?tenant=demo")
    page.get_by_role("button", name="Edit").press("Enter")
    page.get_by_role("menuitem", name=action).press("Enter")


def read_text(server: ServerProcess, item: str) -> str | None:
    memory = execute(server, "query ($id: ID!) { memory(id: $id) { text retiredAt } }", id=item)["memory"]
    return None if memory["retiredAt"] else memory["text"]


def test_correction_shows_its_changes_and_can_be_undone(page: Page, example_server: ServerProcess) -> None:
    """Somebody else changes the memory meanwhile: the dialog shows how, and keeps the text."""
    (memory,) = write(example_server, "remember", text="Tea costs £2.")["ids"]
    choose(page, memory, "Correct…")
    dialog = page.get_by_role("dialog", name="Correct")
    dialog.get_by_label("Text", exact=True).fill("Tea costs £3.")
    expect(dialog.locator("ins")).to_have_text("£3")
    write(example_server, "correctItem", id=memory, set={"text": "Tea costs £2 a pot."})
    expect(dialog.get_by_role("alert")).to_contain_text("has changed this since you opened it")
    expect(dialog.get_by_label("Text", exact=True)).to_have_value("Tea costs £3.")
    assert find_violations(page) == []
    dialog.get_by_label("Reason").fill("the new menu")
    page.keyboard.press("Enter")
    expect(page.get_by_text("Corrected.")).to_be_visible()
    assert read_text(example_server, memory) == "Tea costs £3."
    page.keyboard.press("z")
    expect(page.get_by_text("Undone.")).to_be_visible()
    assert read_text(example_server, memory) == "Tea costs £2 a pot."


def test_forgotten_item_is_restored_from_its_page(page: Page, example_server: ServerProcess) -> None:
    (memory,) = write(example_server, "remember", text="The kettle is broken.")["ids"]
    choose(page, memory, "Forget…")
    page.get_by_role("button", name="Forget", exact=True).click()
    expect(page.get_by_text("Forgotten.")).to_be_visible()
    assert read_text(example_server, memory) is None
    choose(page, memory, "Restore…")
    confirm(page, "Restore")
    expect(page.get_by_text("Restored.")).to_be_visible()
    assert read_text(example_server, memory) == "The kettle is broken."


def test_what_tells_the_same_is_forgotten_too(page: Page, example_server: ServerProcess) -> None:
    """A fact takes its sentence along, and the rest of the message stays."""
    event = {"content": "I live in Aveiro. The tide is high.", "author": "Nuno"}
    write(example_server, "recordEvents", stream={"key": "moves"}, events=[event])
    query = (
        '{ search(input: {text: "Aveiro", kinds: ["Memory", "Fact"], waitForMemories: true}) { nodes { id kind } } }'
    )
    ids = {item["kind"]: item["id"] for item in execute(example_server, query)["search"]["nodes"][:2]}
    choose(page, ids["Fact"], "Forget…")
    expect(page.get_by_role("checkbox", name="the sentences that tell or repeat it")).to_be_checked()
    page.get_by_role("button", name="Forget", exact=True).click()
    expect(page.get_by_text("Forgotten.")).to_be_visible()
    assert read_text(example_server, ids["Memory"]) == "The tide is high."


def test_entities_are_merged_and_split(page: Page, example_server: ServerProcess) -> None:
    """The preview says what moves before it does."""
    names = ("Quill", "Quillon Marsh")
    short, long = (write(example_server, "rememberEntity", name=name)["ids"][0] for name in names)
    for text in ("Quill sings.", "Quill paints."):
        write(example_server, "remember", text=text, links=[{"kind": "MENTIONS", "target": {"id": short}}])
    choose(page, short, "Merge into another entity…")
    page.get_by_role("combobox", name="Merge into").press_sequentially("Quillon")
    page.get_by_role("option", name="Quillon Marsh").click()
    expect(page.get_by_role("region", name="What changes")).to_contain_text("2 mentions move")
    page.get_by_role("button", name="Merge", exact=True).click()
    expect(page.get_by_text("Merged.")).to_be_visible()

    choose(page, long, "Split…")
    page.get_by_label("Name of the other one").fill("Quill")
    page.get_by_role("dialog").get_by_text("Quill paints.").click()
    page.get_by_role("button", name="Split", exact=True).click()
    expect(page.get_by_text("Split.")).to_be_visible()
    query = "query ($key: String!) { entity(key: $key) { mentions { nodes { ... on Memory { text } } } } }"
    mentions = {
        name: [each["text"] for each in execute(example_server, query, key=name)["entity"]["mentions"]["nodes"]]
        for name in names
    }
    assert mentions == {"Quill": ["Quill paints."], "Quillon Marsh": ["Quill sings."]}


def test_erasure_is_confirmed_and_has_a_receipt(page: Page, example_server: ServerProcess) -> None:
    (memory,) = write(example_server, "remember", text="A secret recipe.")["ids"]
    links = [{"kind": "DERIVED_FROM", "target": {"id": memory}}]
    write(example_server, "rememberInsight", text="<img src=x onerror=alert(1)> recipe", links=links)
    choose(page, memory, "Erase…")
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text("Erased: derived from this alone")
    expect(dialog).to_contain_text("<img src=x onerror=alert(1)> recipe")
    expect(dialog.get_by_role("button", name="Erase permanently")).to_be_disabled()
    dialog.get_by_text("I have read what will be erased").click()
    dialog.get_by_role("button", name="Erase permanently").click()
    expect(page.get_by_text("No file of this tenant holds the content any more.")).to_be_visible()
    expect(page.get_by_role("button", name="Edit")).to_have_count(0)


def test_possibly_outdated_fact_is_confirmed_on_its_page(page: Page, example_server: ServerProcess) -> None:
    later = "The <b>boxes</b> are unpacked."
    (entity,) = write(example_server, "rememberEntity", name="Ilse")["ids"]
    fact = write(example_server, "rememberFact", subject={"id": entity}, predicate="lives_in", object="Ghent")["ids"][0]
    event = write(example_server, "recordEvents", stream={"key": "boxes"}, events=[{"content": later}])["ids"][0]
    write(example_server, "link", source={"id": fact}, kind="POSSIBLY_OUTDATED_BY", target={"id": event})
    page.goto(f"/item/{entity}?tenant=demo")
    expect(page.get_by_text("possibly outdated", exact=True)).to_have_count(2)
    page.goto(f"/item/{fact}?tenant=demo")
    expect(page.locator("q")).to_have_text(later)
    assert find_violations(page) == []
    page.get_by_role("button", name="Still true").click()
    expect(page.get_by_text("Marked as still true.")).to_be_visible()
    expect(page.locator("q")).to_have_count(0)
    page.keyboard.press("z")
    expect(page.locator("q")).to_have_text(later)
