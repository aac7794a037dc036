"""A user's tasks, goals, amounts and threads on their page and in the graph, from the month of the demo."""

import json
from collections.abc import Iterator
from itertools import count, groupby

import pytest
from playwright.sync_api import Page, expect

import memql
from memql.client import Database, User
from tests.console.api import execute
from tests.harness.accessibility import find_violations
from tests.harness.console_pages import find_section
from tests.harness.repository import ROOT
from tests.harness.servers.server_process import ServerProcess

TENANT = "tracked"
MESSAGES = [json.loads(line) for line in (ROOT / "examples" / "chats" / "tess.jsonl").read_text().splitlines()]
NUMBERS = count()


@pytest.fixture(scope="module")
def db(example_server: ServerProcess) -> Iterator[Database]:
    execute(example_server, f'mutation {{ createTenant(input: {{name: "{TENANT}"}}) {{ __typename }} }}')
    with memql.connect(example_server.url, tenant=TENANT) as db:
        yield db


@pytest.fixture
def tess(page: Page, db: Database) -> User:
    """A new user with the month of the demo, whose page is open."""
    user = db.user(f"tess{next(NUMBERS)}", name="Tess")
    for stream, lines in groupby(MESSAGES, lambda line: line["stream"]):
        messages = [{"role": line["role"], "content": line["content"], "time": line["occurredAt"]} for line in lines]
        user.add(messages, conversation=stream)
    assert user.tasks()
    page.goto(f"/users?tenant={TENANT}&user={user.id}")
    return user


def test_a_task_leads_to_its_sentence_and_is_finished_and_reopened(page: Page, tess: User) -> None:
    tasks = find_section(page, "Tasks and appointments")
    expect(tasks.get_by_role("link", name="Renew my parking permit", exact=True)).to_be_hidden()
    tasks.get_by_role("button", name="Finish: Print the leaflets").click()
    tasks.get_by_text("3 finished").click()
    assert "Print the leaflets" not in map(str, tess.tasks())
    assert find_violations(page) == []
    tasks.get_by_role("button", name="Reopen: Print the leaflets").click()
    expect(tasks).to_contain_text("2 finished")
    line = tasks.get_by_role("listitem").filter(has_text="Finish").filter(has_text="Print the leaflets")
    line.get_by_text("Derived from 1 message").click()
    line.get_by_role("link", name="I need to print the leaflets").click()
    expect(page.get_by_role("heading", name="Event", exact=True)).to_be_visible()


@pytest.mark.usefixtures("tess")
def test_the_chart_follows_a_corrected_and_a_forgotten_amount(page: Page) -> None:
    totals, amounts = find_section(page, "Goals").locator("figure b"), find_section(page, "Recent amounts")
    expect(totals).to_have_text(["£7.50", "£10.20", "£17.70", "£7.50", "£3.60"])
    expect(page.locator("figure li[data-state=over]")).to_have_text("Sep 14£17.70over")
    amounts.get_by_role("button", name="Edit: £3.60 · coffee").click()
    page.get_by_role("menuitem", name="Correct…").click()
    page.get_by_label("Value", exact=True).fill("6.3")
    page.keyboard.press("Enter")
    expect(totals.last).to_have_text("£6.30")
    amounts.get_by_role("button", name="Edit: £6.30 · coffee").click()
    page.get_by_role("menuitem", name="Forget…").click()
    page.get_by_role("dialog").get_by_role("button", name="Forget").click()
    expect(totals.last).to_have_text("none")


@pytest.mark.usefixtures("tess")
def test_a_sum_in_a_context_leads_to_its_query(page: Page) -> None:
    page.get_by_label("Request of the user").fill("How much have I spent on coffee?")
    page.keyboard.press("Enter")
    line = page.get_by_role("listitem").filter(has_text="[S1] coffee: £46.50")
    expect(line).to_contain_text("Computed from 11 items")
    line.get_by_role("link", name="Query").click()
    expect(page.get_by_text("46.5", exact=True)).to_be_visible()


@pytest.mark.usefixtures("tess")
def test_the_graph_of_a_user_has_their_threads(page: Page, db: Database) -> None:
    expect(find_section(page, "Threads").get_by_role("link", name="Lisbon Tiles and Trams", exact=True)).to_be_visible()
    other = db.user("other", name="Otto")
    other.add("I live in Porto.")
    assert other.facts()
    page.get_by_role("main").get_by_role("link", name="Graph").click()
    page.goto(f"{page.url}&view=table")
    expect(page.get_by_role("row").filter(has_text="to do Print the leaflets")).to_contain_text("thread Lisbon Tiles")
    expect(page.get_by_role("table")).not_to_contain_text("Porto")


@pytest.mark.parametrize(("first", "subject"), [("I live in Porto.", "Una"), ("What is a haiku?", None)])
def test_a_missing_fact_is_added(page: Page, db: Database, first: str, subject: str | None) -> None:
    user = db.user(f"una{next(NUMBERS)}", name=subject)
    user.add(first)
    user.facts()
    page.goto(f"/users?tenant={TENANT}&user={user.id}")
    page.get_by_role("button", name="Add a fact…").click()
    page.get_by_role("dialog").get_by_role("button", name="lives in").click()
    page.get_by_role("option", name="is allergic to").click()
    page.get_by_label("What or whom").fill("<b>kiwis</b>")
    page.get_by_role("dialog").get_by_role("button", name="Add", exact=True).click()
    fact = f"{subject or 'the user'} is allergic to <b>kiwis</b>"
    expect(find_section(page, "Profile")).to_contain_text(fact)
    assert fact in user.context("Order me a salad").text


@pytest.mark.usefixtures("tess")
def test_amounts_and_consolidation_do_not_bury_other_lines(page: Page) -> None:
    page.goto(f"/items?tenant={TENANT}&kind=Insight")
    expect(page.get_by_role("table")).to_contain_text("Lisbon Tiles and Trams")
    expect(page.get_by_role("table")).not_to_contain_text("£3.60")
    page.goto(f"/items?tenant={TENANT}&kind=Insight&category=amount")
    expect(page.get_by_role("table")).to_contain_text("£3.60 for coffee")
    page.goto(f"/audit?tenant={TENANT}")
    expect(page.get_by_role("main")).to_contain_text("memql:consolidation")
    page.get_by_text("Without consolidation").click()
    expect(page.get_by_role("main")).not_to_contain_text("memql:consolidation")
    expect(page.get_by_role("main")).to_contain_text("Recorded")


def test_documents_are_found_by_title_and_lead_to_their_page(page: Page, db: Database) -> None:
    for key, title in (("leave.md", "Annual leave"), ("travel.md", "Travel costs")):
        db.put_document(key, f"# {title}\n\nAsk first.", title=title)
    page.goto(f"/documents?tenant={TENANT}")
    page.get_by_label("Find by title or key").fill("ANNUAL")
    expect(page.get_by_role("heading", name="1 document")).to_be_visible()
    page.get_by_role("link", name="Annual leave").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Annual leave")


def test_the_profile_has_own_words_and_what_was_given_up(page: Page, db: Database) -> None:
    job, change = "im a welder at the shipyard in Gdynia btw", "I used to love bebop, but I've gone off it."
    user = db.user("jan", name="Jan")
    for text in (job, "I love bebop, it's all I listen to.", change):
        user.add(text, conversation=text)
    assert user.profile()
    page.goto(f"/users?tenant={TENANT}&user=jan")
    profile = find_section(page, "Profile")
    expect(profile.get_by_role("listitem").filter(has_text=job)).to_contain_text("work")
    expect(profile.locator("div", has=page.get_by_role("heading", name="Earlier"))).to_contain_text(change)
