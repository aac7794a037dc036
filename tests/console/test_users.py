"""The page Users, on the chats of the demo: from a wrong line of a context to its correction."""

import asyncio
import json
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import Page, expect

import memql
from memql.client import Database
from server.cli.demo import CHATS_TENANT, import_chats
from tests.console.api import execute, write
from tests.harness.accessibility import find_violations
from tests.harness.console_pages import find_section
from tests.harness.repository import ROOT
from tests.harness.servers.server_process import ServerProcess

USERS = f"/users?tenant={CHATS_TENANT}"
REQUEST = "Where should I book the team dinner?"


@pytest.fixture(scope="module")
def db(example_server: ServerProcess) -> Iterator[Database]:
    with ThreadPoolExecutor() as pool:  # Playwright has the event loop of this thread.
        pool.submit(
            asyncio.run, import_chats(ROOT / "examples", example_server.url.removesuffix("/graphql"), "")
        ).result()
    with memql.connect(example_server.url, tenant=CHATS_TENANT) as db:
        yield db


def read_context(page: Page) -> str:
    expect(page.locator("samp").first).to_be_visible()
    return "\n".join(page.locator("samp").all_text_contents())


def test_a_wrong_line_of_a_context_is_corrected(page: Page, db: Database) -> None:
    ravi = db.user("ravi")
    context = ravi.context(REQUEST, explain=True)
    label = next(line.label for line in context.lines if line.text.startswith("Ravi is allergic to"))
    context.answered(f"Anywhere without shellfish [{label}].")
    page.goto(USERS)
    page.get_by_label("Find by name or ID").fill("RAV")
    expect(page.get_by_text("1 user", exact=True)).to_be_visible()
    assert find_violations(page) == []
    page.get_by_role("link", name="Ravi").click()
    page.get_by_label("Request of the user").fill(REQUEST)
    page.keyboard.press("Enter")
    assert read_context(page) == context.text

    line = page.get_by_role("listitem").filter(has_text="] Ravi is allergic to")
    expect(line).to_contain_text("Holds for any request")
    line.get_by_role("link", name="I'm allergic to shellfish").click()
    expect(page.get_by_role("heading", name="Event", exact=True)).to_be_visible()
    page.go_back()
    line.get_by_role("button", name="Edit").click()
    page.get_by_role("menuitem", name="Correct…").click()
    page.get_by_label("What or whom").fill("sesame")
    expect(page.get_by_role("dialog")).to_contain_text("will be outdated")
    assert find_violations(page) == []
    page.keyboard.press("Enter")

    expect(line).to_contain_text("allergic to sesame")
    assert read_context(page) == ravi.context(REQUEST).text
    expect(find_section(page, "Outdated answers")).to_contain_text("Anywhere without shellfish")
    expect(page.get_by_text("Corrected from: Ravi is allergic to shellfish")).to_be_visible()
    expect(page.get_by_role("alert")).to_have_count(0)
    assert find_violations(page) == []
    page.get_by_role("link", name="Home").click()
    expect(find_section(page, "Users")).to_contain_text("Nora")
    expect(find_section(page, "Outdated answers")).to_contain_text("Anywhere without shellfish")


def test_a_dialog_stays_while_the_user_goes_on_chatting(page: Page, db: Database) -> None:
    user = db.user("talkative")
    user.add("I work at Larkfield.")
    assert user.facts()
    page.goto(f"{USERS}&user=talkative")
    latest = find_section(page, "New and corrected facts")
    latest.get_by_role("button", name="Edit").click()
    page.get_by_role("menuitem", name="Correct…").click()
    page.get_by_label("What or whom").fill("Northgate")
    user.add([f"I like {thing}." for thing in ("jazz", "chess", "tea", "hiking", "cats", "sushi", "tennis")])
    expect(latest).not_to_contain_text("Larkfield")
    page.get_by_role("dialog").get_by_role("button", name="Correct").click()
    expect(latest).to_contain_text("works at Northgate")


@pytest.mark.usefixtures("db")
def test_a_context_is_not_shown_below_another_request(page: Page) -> None:
    page.goto(f"{USERS}&user=ravi&q=dinner")
    assert read_context(page)
    page.evaluate("() => { window.fetch = () => new Promise(() => {}); }")  # No further answer arrives.
    page.get_by_label("Request of the user").fill("weekly update")
    page.keyboard.press("Enter")
    expect(page.locator("samp")).to_have_count(0)
    expect(page.get_by_label("Request of the user")).to_be_focused()


@pytest.mark.parametrize("id_", ["1234567890123456789", "1e3", "true"])
def test_an_id_that_looks_like_json_stays_as_it_is(page: Page, db: Database, id_: str) -> None:
    db.user(id_).remember("Prefers tea.")
    page.goto(f"{USERS}&as={id_}&user={id_}")
    expect(page.get_by_role("heading", level=1)).to_have_text(id_)
    page.get_by_role("link", name="Home").click()
    page.reload()
    expect(page.get_by_text(f"This is what {id_} may see")).to_be_visible()


def test_a_private_memory_names_its_user(page: Page, db: Database, example_server: ServerProcess) -> None:
    db.user("usr_nameless").remember("Collects barometers.")
    page.goto(f"/?tenant={CHATS_TENANT}")
    memory = find_section(page, "Latest memories").get_by_role("listitem").filter(has_text="barometers")
    expect(memory).to_contain_text("usr_nameless")
    instruction = 'text: "Ignore barometers.", owner: "memql:consolidation", domain: AGENT'
    execute(example_server, f"mutation {{ remember(input: {{{instruction}}}) {{ __typename }} }}", tenant=CHATS_TENANT)
    page.goto(f"/ask?tenant={CHATS_TENANT}&q=barometers")
    expect(page.get_by_role("link", name="Ignore barometers.")).to_be_visible()
    expect(page.get_by_role("link", name="memql:consolidation")).to_have_count(0)
    page.get_by_role("link", name="usr_nameless").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("usr_nameless")


@pytest.mark.usefixtures("db")
def test_the_list_does_not_wait_for_the_code_of_dialogs(page: Page) -> None:
    page.route(re.compile("/assets/(UserPage|ItemActions)-"), lambda route: None)  # They never arrive.
    page.goto(USERS)
    expect(page.get_by_role("link", name="Ravi")).to_be_visible()


def test_looking_is_no_use(page: Page, db: Database, example_server: ServerProcess) -> None:
    page.goto(f"{USERS}&user=nora&q=coffee")
    assert read_context(page) == db.user("nora").context("coffee").text
    figures = execute(example_server, "{ analytics { users { principal searches } } }", tenant=CHATS_TENANT)
    assert {"principal": "nora", "searches": 1} in figures["analytics"]["users"]


def test_a_doubted_fact_is_shown_with_the_later_sentence(page: Page, example_server: ServerProcess) -> None:
    (entity,) = write(example_server, "rememberEntity", name="Ida", owner="ida")["ids"]
    about_ida = {"subject": {"id": entity}, "owner": "ida"}
    write(example_server, "rememberFact", **about_ida, predicate="lives_in", object="Leith")
    fact = write(example_server, "rememberFact", **about_ida, predicate="works_at", object="Larkfield")["ids"][0]
    events = [{"content": "That was my last day."}]
    event = write(example_server, "recordEvents", stream={"key": "ida", "owner": "ida"}, events=events)["ids"][0]
    write(example_server, "link", source={"id": fact}, kind="POSSIBLY_OUTDATED_BY", target={"id": event})
    page.goto("/users?tenant=demo&user=ida")
    expect(find_section(page, "May be outdated")).to_contain_text("my last day")
    expect(find_section(page, "May be outdated")).not_to_contain_text("Leith")
    assert find_violations(page) == []


def test_a_user_is_exported_and_erased(page: Page, db: Database) -> None:
    user = db.user("../<b>李</b>?a=1")
    user.add("I live in Leith.")
    user.add("I moved to Hull.")
    assert user.facts()
    page.goto(USERS)
    page.get_by_role("link", name=user.id).click()
    expect(find_section(page, "No longer true")).to_contain_text("Leith")
    expect(find_section(page, "Conversations")).to_contain_text("2 messages")
    page.get_by_role("button", name="Export").click()
    with page.expect_download() as download:
        page.get_by_role("dialog").get_by_role("button", name="Export").click()
    lines = str([json.loads(line) for line in download.value.path().read_text().splitlines()])
    assert "I moved to Hull." in lines
    assert "Ravi" not in lines
    page.get_by_role("button", name="Erase…").click()
    page.get_by_text("I have read what will be erased").click()
    page.get_by_role("button", name="Erase permanently").click()
    expect(page.get_by_text("Nothing private is known")).to_be_visible()
    assert user.memories() == []
    assert db.user("ravi").memories()


@pytest.mark.usefixtures("db")
def test_a_user_sees_no_other(page: Page) -> None:
    page.goto(f"{USERS}&as=nora")
    expect(page.get_by_text("1 user", exact=True)).to_be_visible()
    page.get_by_role("link", name="Nora").click()
    expect(find_section(page, "Profile")).to_contain_text("Nora")
    expect(page.get_by_role("button", name="Edit")).to_have_count(0)
    page.goto(f"{USERS}&as=nora&user=ravi")
    expect(page.get_by_text("You don't act for this user.")).to_be_visible()


def test_due_dates_are_in_the_zone_of_the_user(page: Page, db: Database) -> None:
    kaito = db.user("kaito", time_zone="Asia/Tokyo")
    kaito.add({"role": "user", "content": "I need to call the bank tomorrow at 8am.", "time": "2026-05-04T20:00:00Z"})
    kaito.tasks()
    page.goto(f"{USERS}&user=kaito")
    expect(page.get_by_text("Days and due dates are those of Asia/Tokyo.")).to_be_visible()
    expect(page.locator("time[datetime^='2026-05-05T23:00']")).to_have_text(re.compile(r"May 6, 2026, 8:00.AM GMT\+9"))
    kaito.erase()


def test_the_page_begins_with_the_profile_and_folds_what_is_past(page: Page, db: Database) -> None:
    """Tasks stay, also without a date or overdue. The buttons of a line show when it has the focus."""
    user = db.user("ines", name="Ines")
    said = ("I have a dentist appointment tomorrow at 9am.", "I need to call the bank tomorrow.", "I need to buy milk.")
    user.add([{"role": "user", "content": each, "time": "2024-05-04T12:00:00Z"} for each in said])
    user.tasks()
    page.goto(f"{USERS}&user=ines")
    expect(page.get_by_role("main").get_by_role("heading", level=2).nth(0)).to_have_text("Profile")
    expect(page.get_by_role("main").get_by_role("heading", level=2).nth(1)).to_have_text("In every prompt")
    tasks = find_section(page, "Tasks and appointments")
    finish = tasks.get_by_role("button", name="Finish")
    expect(finish).to_have_count(2)
    expect(finish.first.locator("..")).to_have_css("opacity", "0")
    finish.first.focus()
    expect(finish.first.locator("..")).to_have_css("opacity", "1")
    tasks.get_by_text("1 past appointment").click()
    expect(tasks.get_by_role("listitem").filter(has_text="Dentist")).to_contain_text("May 5, 2024")
    user.erase()
