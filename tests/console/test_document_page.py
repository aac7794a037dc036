"""The page of a document has its text in order, its links in both directions, its versions and its answers."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Page, expect

import memql
from tests.console.api import execute
from tests.harness.accessibility import find_violations
from tests.harness.servers.server_process import ServerProcess

TENANT = "handbook"
LIMIT = "## Time limit\n\nCustomers can return a kettle within **{} days**."
STEPS = "## Steps\n\n1. Pack it.\n2. Ring the [workshop](workshop.md#on-call)."
PRICES = "## Prices\n\n| size | fee |\n|---|--:|\n| small | £4 |\n\n```sh\nrefund --all\n```"
WORKSHOP = "# Workshop\n\nWe mend zebra stoves, see [[Returns|the policy]].\n\n## On call\n\nNadia has the phone."
HOSTILE = (
    "<script>alert(2)</script>\n\nSee <script>alert(1)</script>\n\n"
    "A <img src=x onerror=alert(1)> [link](javascript:alert(1)).\n\n"
    "![map](https://example.com/map.png)"
)


@pytest.fixture(scope="module")
def documents(example_server: ServerProcess) -> Iterator[dict[str, str]]:
    """The addresses of the documents, by key. The second version of the returns edits one section and moves another."""
    execute(example_server, f'mutation {{ createTenant(input: {{name: "{TENANT}"}}) {{ __typename }} }}')
    with memql.connect(example_server.url, tenant=TENANT) as db:
        db.put_document("workshop.md", WORKSHOP, domain="organization")
        db.put_document("returns.md", f"# Returns\n\n{LIMIT.format(30)}\n\n{STEPS}\n\n{PRICES}", domain="organization")
        db.user("ann").context("Within how many days can customers return a kettle?").answered("In 30 days [1].")
        db.put_document("returns.md", f"# Returns\n\n{LIMIT.format(14)}\n\n{PRICES}\n\n{STEPS}", domain="organization")
        db.put_document("hostile.md", HOSTILE, title="Hostile")
        db.put_document(
            "long.md", "\n\n".join(f"## Rule {number}\n\nNo {number}." for number in range(201)), title="Long"
        )
        yield {each.key: f"/documents/{each.id}?tenant={TENANT}" for each in db.documents()}


def test_text_is_in_order_and_links_lead_both_ways(page: Page, documents: dict[str, str]) -> None:
    page.goto(documents["returns.md"].replace("/documents/", "/item/"))
    article = page.get_by_role("article")
    expect(article.get_by_role("heading")).to_have_text(["Time limit", "Prices", "Steps"])
    expect(article.locator("strong")).to_have_text("14 days")
    expect(article.get_by_role("cell")).to_have_text(["small", "£4"])
    expect(article.locator("pre")).to_have_text("refund --all")
    assert find_violations(page) == []

    article.get_by_role("link", name="workshop").click()
    expect(article.locator("[aria-current=location]")).to_contain_text("Nadia has the phone.")
    expect(article.get_by_role("link", name="the policy")).to_be_visible()

    page.get_by_role("tab", name="Links here (1)").click()
    page.get_by_role("link", name="Returns › Steps").click()
    expect(article.locator("[aria-current=location]")).to_contain_text("Pack it.")


def test_versions_have_the_changed_words_and_answers_their_state(page: Page, documents: dict[str, str]) -> None:
    page.goto(documents["returns.md"])
    panel = page.get_by_role("tabpanel")
    page.get_by_role("tab", name="Answers (1, 1 outdated)").click()
    expect(panel.get_by_role("listitem").filter(has_text="In 30 days")).to_contain_text("Outdated")

    page.get_by_role("tab", name="Versions").click()
    expect(panel.locator("del")).to_have_text("30")
    expect(panel.locator("ins")).to_have_text("14")
    assert find_violations(page) == []
    panel.get_by_role("link", name="Read this version").click()
    expect(panel.get_by_role("heading")).to_have_text(["Time limit", "Steps", "Prices"])


def test_hits_and_contexts_have_no_markdown_and_lead_to_the_place(page: Page, documents: dict[str, str]) -> None:
    main = page.get_by_role("main")
    page.goto(f"/users?tenant={TENANT}&user=ann&q=pack it and ring the workshop")
    expect(main).to_contain_text("Ring the workshop.")

    page.goto(f"/ask?tenant={TENANT}&q=pack it and ring the workshop")
    main.get_by_role("link", name="Returns › Steps: 1. Pack it. 2. Ring the workshop.").click()
    page.locator("[aria-current=location]").get_by_role("link", name="The memory of this section").click()
    expect(main.get_by_role("link", name="workshop", exact=True)).to_be_visible()
    expect(main.get_by_role("link", name="Show it in the document")).to_be_visible()


def test_a_long_document_has_parts(page: Page, documents: dict[str, str]) -> None:
    page.goto(documents["long.md"])
    article = page.get_by_role("article")
    expect(article.get_by_role("heading")).to_have_count(200)
    page.get_by_role("link", name="Rule 200").click()
    expect(article).to_contain_text("Part 2 of 2")
    page.get_by_role("link", name="Rule 150").click()
    expect(article.get_by_text("No 150.")).to_be_in_viewport()


def test_hostile_markdown_stays_text(page: Page, documents: dict[str, str]) -> None:
    """The fixture `page` fails if a picture is loaded from another host."""
    page.goto(documents["hostile.md"])
    article = page.get_by_role("article")
    expect(article).to_contain_text("<script>alert(1)</script>")
    expect(article).to_contain_text("A <img src=x onerror=alert(1)> link.")
    assert article.locator("img, script, [onerror], a[href^='javascript:' i]").count() == 0


def test_a_document_is_put_into_every_context(page: Page, documents: dict[str, str]) -> None:
    page.goto(documents["workshop.md"])
    label, mark = page.get_by_text("In every context", exact=True), page.get_by_text("· in every context ·")
    label.click()
    expect(mark).to_be_visible()
    expect(page.get_by_role("checkbox")).to_be_checked()
    expect(page.get_by_role("checkbox")).not_to_have_attribute("aria-readonly", "true")
    label.click()
    expect(mark).to_be_hidden()
