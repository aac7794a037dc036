"""The console for the administrator of a partitioned tenant."""

import pytest
from playwright.sync_api import Page, expect

from tests.console.api import execute
from tests.harness.accessibility import find_violations
from tests.harness.partitions import CREATE, name_users
from tests.harness.servers.server_process import ServerProcess

USERS = name_users(2)
REMEMBER = "mutation ($input: RememberInput!) { remember(input: $input) { ... on Receipt { ids } } }"


@pytest.fixture(scope="module")
def example_server(tmp_path_factory: pytest.TempPathFactory):
    """The tenant `shop`, in which each user's memory has the same position."""
    server = ServerProcess(tmp_path_factory.mktemp("partitions") / "data")
    server.start()
    server.execute(CREATE, input={"name": "shop", "partitions": 2})
    server.execute(REMEMBER, "shop", input={"text": "Tea is at four.", "domain": "ORGANIZATION"})
    for user in USERS:
        server.execute(REMEMBER, "shop", input={"text": f"Tea for {user}.", "owner": user})
    yield server
    server.stop()


def read_texts(server: ServerProcess) -> set[str]:
    return {
        each["text"] for each in execute(server, "{ memories { nodes { text } } }", tenant="shop")["memories"]["nodes"]
    }


def test_pages_show_all_partitions_or_offer_a_choice(page: Page) -> None:
    page.goto("/operate?tenant=shop")
    expect(page.get_by_role("table", name="Partitions").get_by_role("rowheader")).to_have_text(
        ["home", "partition 0", "partition 1"]
    )
    page.goto("/ask?tenant=shop&q=tea")
    main = page.get_by_role("main")
    expect(main).to_contain_text("Tea is at four.")
    page.get_by_label("ID of a user").fill(USERS[1])
    page.keyboard.press("Enter")
    expect(main).to_contain_text(f"Tea for {USERS[1]}.")
    expect(main).not_to_contain_text(f"Tea for {USERS[0]}.")
    assert find_violations(page) == []


def test_a_record_is_undone_in_its_own_journal(page: Page, example_server: ServerProcess) -> None:
    texts = read_texts(example_server)
    for address, text in (("", f"Tea for {USERS[1]}."), ("&partition=0", "Tea is at four.")):
        page.goto(f"/audit?tenant=shop{address}")
        page.get_by_role("button", name=text).click()
        page.get_by_role("button", name="Undo…").click()
        page.get_by_role("dialog").get_by_role("button", name="Undo", exact=True).click()
        expect(page.get_by_text("Undone.")).to_be_visible()
        assert read_texts(example_server) == texts - {text}
        page.get_by_role("button", name="Redo").click()
        expect(page.get_by_text("Undone.")).to_be_hidden()
        assert read_texts(example_server) == texts


def test_an_item_is_forgotten_restored_and_erased_in_its_partition(page: Page, example_server: ServerProcess) -> None:
    input_ = {"text": "Coffee.", "owner": USERS[1]}
    (memory,) = example_server.execute(REMEMBER, "shop", input=input_)["remember"]["ids"]
    page.goto(f"/item/{memory}?tenant=shop")
    for action, is_there in (("Forget", False), ("Restore", True)):
        page.get_by_role("button", name="Edit").click()
        page.get_by_role("menuitem", name=action).click()
        page.get_by_role("dialog").get_by_role("button", name=action, exact=True).click()
        expect(page.get_by_role("dialog")).to_be_hidden()
        assert ("Coffee." in read_texts(example_server)) == is_there
    page.get_by_role("button", name="Edit").click()
    page.get_by_role("menuitem", name="Erase…").click()
    page.get_by_text("I have read what will be erased").click()
    page.get_by_role("button", name="Erase permanently").click()
    expect(page.get_by_text("No file of this tenant holds the content any more.")).to_be_visible()


def test_a_statement_is_saved_for_the_tenant_and_written_in_one_partition(page: Page) -> None:
    page.goto("/query?tenant=shop&q=CREATE (m:Memory {text: 'Cocoa.', domain: 'organization'})")
    expect(page.get_by_text("runs in one partition")).to_be_visible()
    page.get_by_role("button", name="The rows of each partition").click()
    page.get_by_role("option", name="home").click()
    page.get_by_role("button", name="Make this change").click()
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_text("Undone at position")).to_be_visible()
    page.get_by_role("button", name="Save…").click()
    page.get_by_role("textbox", name="Name").fill("Add cocoa")
    page.get_by_role("button", name="Save", exact=True).click()
    page.get_by_role("button", name="Open…").click()
    expect(page.get_by_role("button", name="Add cocoa", exact=True)).to_be_visible()
