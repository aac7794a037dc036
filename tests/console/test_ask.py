"""The page Ask: from a question to the sentence that answers it, and why something else isn't found."""

import re

from playwright.sync_api import Page, expect

from tests.console.api import execute
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

QUESTION = "What is on the tank grille every morning, but not on Sundays?"


def ask(page: Page) -> None:
    page.goto("/ask?tenant=demo")
    expect(page.get_by_role("heading", name="Ask")).to_be_visible()
    page.keyboard.press("/")
    page.keyboard.type(QUESTION)
    page.keyboard.press("Enter")
    expect(page.get_by_text("20 of")).to_be_visible()


def test_a_question_leads_to_its_answer_by_keyboard(page: Page) -> None:
    ask(page)
    page.keyboard.press("j")
    answer = page.locator("[data-entry]").first
    expect(answer).to_be_focused()
    expect(answer).to_contain_text("it's the gull??")
    expect(answer.locator("mark").first).to_have_text("Every")
    page.keyboard.press("ArrowDown")
    expect(page.locator("[data-entry]").nth(1)).to_be_focused()
    page.keyboard.press("k")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile("/item/mem_"))


def test_a_hit_shows_its_conversation_and_its_scores(page: Page) -> None:
    ask(page)
    page.get_by_role("button", name="Conversation").first.click()
    expect(page.locator("[aria-current=true]")).to_contain_text("it's the gull??")
    expect(page.get_by_role("paragraph").filter(has_text="Nobody ever asks the tearoom!")).to_be_visible()
    expect(page.get_by_text("% relevant")).to_have_count(0)
    page.get_by_role("button", name="Scores").first.click()
    expect(page.get_by_role("row", name="Words How")).to_contain_text("BM25")
    assert find_violations(page) == []


def test_filters_are_in_the_address(page: Page) -> None:
    ask(page)
    page.get_by_role("link", name="Halina").first.click()
    expect(page).to_have_url(re.compile("author=Halina"))
    page.reload()
    chip = page.get_by_role("button", name="Author: Halina")
    expect(chip).to_be_visible()
    expect(page.get_by_role("link", name="Bellman")).to_have_count(0)
    chip.click()
    expect(page.get_by_role("link", name="Bellman").first).to_be_visible()


def test_the_page_says_why_an_item_is_missing(page: Page) -> None:
    """Which filter it doesn't match; without the filter, its rank."""
    ask(page)
    item = page.locator("[data-entry]", has_text="A question for anybody").get_attribute("href")
    assert item
    page.get_by_role("link", name="Halina").first.click()
    expect(page.get_by_role("button", name="Author: Halina")).to_be_visible()
    page.get_by_label("Id or link of an item").fill(item)
    page.get_by_role("button", name="Explain").click()
    expect(page.get_by_text("It does not match these filters: Author.")).to_be_visible()
    page.get_by_role("button", name="Author: Halina").click()
    expect(page.get_by_text(re.compile(r"It is hit \d+\."))).to_be_visible()
    expect(page.get_by_label("Id or link of an item")).to_have_value(re.compile("^mem_"))


def test_the_page_shows_what_an_agent_gets(page: Page) -> None:
    ask(page)
    page.get_by_role("button", name="For a prompt").click()
    prompt = page.get_by_label("For a prompt").locator("pre")
    expect(prompt).to_contain_text("] Halina: Has nobody told them it's the gull??")
    assert find_violations(page) == []
    page.get_by_role("button", name="500 tokens").click()
    page.get_by_role("option", name="250 tokens").click()
    expect(page.get_by_role("dialog")).to_contain_text(re.compile(r"about 2\d\d tokens; no space for"))


def test_a_second_hop_names_its_way(page: Page, example_server: ServerProcess) -> None:
    execute(example_server, 'mutation { createTenant(input: {name: "handbook"}) { __typename } }')
    pages = {
        "Billing service": "The billing service is owned by the [Payments team](payments-team).",
        "Payments team": "Mira Holt has been in charge since March.",
    }
    put = "mutation ($input: PutDocumentInput!) { putDocument(input: $input) { __typename } }"
    for title, text in pages.items():
        document = {"key": title.lower().replace(" ", "-"), "title": title, "text": text}
        execute(example_server, put, tenant="handbook", input=document)
    execute(example_server, "{ position(waitForMemories: true) }", tenant="handbook")
    page.goto("/ask?tenant=handbook")
    expect(page.get_by_role("heading", name="Ask")).to_be_visible()
    page.keyboard.press("/")
    page.keyboard.type("Who leads the team that owns the billing service?")
    page.keyboard.press("Enter")
    hit = page.get_by_role("listitem").filter(has=page.locator("[data-entry]", has_text="Mira Holt"))
    expect(hit.locator("q")).to_contain_text("The billing service is owned by")
    assert find_violations(page) == []
    hit.get_by_role("link", name="from Billing service").click()
    expect(page).to_have_url(re.compile("/item/mem_"))
