"""The pages of items: lists with filters, and the way from an item back to the sentence that it came from."""

from playwright.sync_api import Page, expect

from tests.console.api import write
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

CONVERSATION = [
    {"content": "Where is the lantern?", "author": "Iris"},
    {"content": "Hello! The green lantern hangs in the boat shed. <img src=x onerror=alert(1)>", "author": "Otto"},
    {"content": "Thank you.", "author": "Iris"},
]
SENTENCE = "The green lantern hangs in the boat shed."


def test_a_list_is_filtered_and_its_address_restores_it(page: Page) -> None:
    page.goto("/items?tenant=demo")
    page.get_by_role("navigation", name="Kinds").get_by_role("link", name="Memories").click()
    expect(page.get_by_role("heading", name="Memories")).to_be_visible()
    page.get_by_role("searchbox", name="Text contains").fill("TANK GRILLE")
    rows = page.get_by_role("table").get_by_role("link")
    expect(rows).to_have_count(1)
    assert find_violations(page) == []
    page.reload()
    expect(rows).to_contain_text("Every morning when I put up the shutters he's on the tank grille")
    page.get_by_role("button", name="Clear filters").click()
    expect(rows.nth(9)).to_be_visible()
    page.get_by_role("button", name="Author").last.click()
    expect(page.get_by_role("columnheader", name="Author")).to_have_attribute("aria-sort", "ascending")
    expect(page).to_have_url("/items?tenant=demo&kind=Memory&sort=AUTHOR")


def test_an_insight_leads_to_the_very_sentence(page: Page, example_server: ServerProcess) -> None:
    """By keyboard alone, and on to the whole conversation."""
    events = write(example_server, "recordEvents", stream={"key": "lantern"}, events=CONVERSATION)["ids"]
    start = CONVERSATION[1]["content"].index(SENTENCE)
    span = {"start": start, "end": start + len(SENTENCE)}
    links = [{"kind": "DERIVED_FROM", "target": {"id": events[1]}, "properties": span}]
    (memory,) = write(example_server, "remember", text="The lantern is in the boat shed.", links=links)["ids"]
    links = [{"kind": "DERIVED_FROM", "target": {"id": memory}}]
    (insight,) = write(example_server, "rememberInsight", text="Otto knows where things are.", links=links)["ids"]

    page.goto(f"/item/{insight}?tenant=demo")
    sources = page.get_by_role("list", name="Picture of the sources").get_by_role("link")
    expect(sources).to_have_count(3)
    expect(page.locator("mark")).to_have_text(SENTENCE)
    expect(page.get_by_role("figure")).to_contain_text("Where is the lantern?")
    expect(page.get_by_role("figure")).to_contain_text("<img src=x onerror=alert(1)>")
    assert find_violations(page) == []

    page.get_by_role("figure").get_by_role("link", name="lantern").focus()
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="lantern")).to_be_visible()
    current = page.locator("li[aria-current]")
    expect(current).to_contain_text(SENTENCE)
    expect(current.get_by_role("list", name="What was derived from it")).to_contain_text(
        "The lantern is in the boat shed."
    )
    assert find_violations(page) == []


def test_versions_show_who_changed_what_and_why(page: Page, example_server: ServerProcess) -> None:
    """What was forgotten or erased says so."""
    (memory,) = write(example_server, "remember", text="The oars are red.")["ids"]
    write(example_server, "correctItem", id=memory, set={"text": "The oars are blue."}, reason="Iris painted them")
    page.goto(f"/item/{memory}?tenant=demo")
    expect(page.locator("del")).to_have_text("red")
    expect(page.locator("ins")).to_have_text("blue")
    expect(page.get_by_role("main")).to_contain_text("by local correctItem: Iris painted them")
    write(example_server, "forgetItem", id=memory, reason="They broke")
    expect(page.get_by_role("complementary", name="Details")).to_contain_text("They broke")
    page.goto("/items?tenant=demo&kind=Memory&show=forgotten&text=oars")
    expect(page.get_by_role("table").get_by_role("link")).to_contain_text("The oars are blue.")
    write(example_server, "erase", selection={"ids": [memory]}, reason="Asked to")
    page.goto(f"/item/{memory}?tenant=demo")
    expect(page.get_by_role("heading", name="This item was erased")).to_be_visible()
    page.goto("/item/mem_unknown?tenant=demo")
    expect(page.get_by_role("heading", name="Item not found")).to_be_visible()


def test_an_entity_shows_its_facts_over_time(page: Page, example_server: ServerProcess) -> None:
    (iris,) = write(example_server, "rememberEntity", name="Iris Vale", category="person")["ids"]
    for place, year in (("Hull", 2021), ("Leith", 2024)):
        subject = {"id": iris}
        write(
            example_server, "rememberFact", subject=subject, predicate="lives_in", object=place,
            validFrom=f"{year}-01-01",
        )  # fmt: skip
    page.goto(f"/item/{iris}?tenant=demo")
    facts = page.locator("section", has=page.get_by_role("heading", name="What is known")).get_by_role("definition")
    expect(facts.filter(has_text="Hull")).to_contain_text("Jan 1, 2024")
    expect(facts.filter(has_text="Leith")).to_contain_text("now")
    assert find_violations(page) == []
