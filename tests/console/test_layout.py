"""Pages and dialogs with long texts, on a laptop and a phone: nothing overflows, and the buttons are in view.

To look at screenshots of all, set TEST_SCREENSHOTS=1, and add `--basetemp DIRECTORY -o tmp_path_retention_policy=all`.
"""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from urllib.parse import quote

import pytest
from playwright.sync_api import Page, Request, expect

import memql
from tests.console.api import execute
from tests.console.layout import find_layout_faults
from tests.harness.servers.server_process import ServerProcess

TENANT = "long-texts"
USER = "auth0_6f1c2a9e4b7d48f0a3c5e8d19b2f7a64@customers.larkfield.example"
NAME = "Maximiliane Featherstonehaugh-Cholmondeley"
LINK = "https://docs.larkfield.example/spreadsheets/d/1BxiMVs0XRA5nFMdKvBdBZjgmUUqptlbs74OgvE2upms/edit"
TITLE = "Planning the dinner for the offsite of the payments and checkout teams in spring"
QUESTION = f"I have to book a dinner for the team, and most of them come by train. Which of these would work? {LINK}"
ANSWER = (
    "Since you are allergic to shellfish [P1], I would leave out the two places by the harbour, whose kitchens can't "
    "keep it apart. The brasserie opposite the station has a separate room for twelve, a vegan menu that needs two "
    f"days' notice, and stays open until the last train has left. I have added its prices to your list: {LINK}"
)

PAGES: Mapping[str, tuple[str, ...]] = {
    "/?": ("Account", "Point in time"),
    "/users?": (),
    "/users?user={user}&q=dinner": ("Export", "Erase…", "Add a fact…", "Add an instruction or note…"),
    "/sharing?": ("Share", "Revoke"),
    "/answers?": (),
    "/consequences/{fact}?": (),
    "/review?": (),
    "/live?": (),
    "/changes?": (),
    "/audit?": (),
    "/ask?q=dinner": ("Filter", "For a prompt", "Scores", "Conversation"),
    "/items?": (),
    "/graph?": (),
    "/graph?user={user}": (),
    "/graph?node={entities}": (),
    "/graph?show=items&view=table&node={memory}": (),
    "/graph?show=map&q=dinner": (),
    "/query?q=MATCH (m:Memory) RETURN m, m.text": ("Open…", "Save…", "Enlarge the diagram"),
    "/query?language=graphql": (),
    "/documents?": ("Add a document", "New version", "Remove"),
    "/documents/{document}?": (),
    "/import?": (),
    "/analytics?": (),
    "/analytics?show=performance": (),
    "/operate?": ("Rebuild",),
    "/operate?tab=keys": ("Create a key", "Rotate", "Revoke"),
    "/operate?tab=accounts": ("Invite a person",),
    "/operate?tab=memory": ("Remove",),
    "/operate?tab=retention": ("Add a rule", "Forget now", "Remove"),
    "/operate?tab=tenants": ("Create a tenant", "Delete"),
    "/operate?tab=settings": (),
}
"""The addresses, each with the buttons that open its dialogs and panels."""


@pytest.fixture(scope="module")
def items(example_server: ServerProcess) -> Mapping[str, str]:
    """Fill the tenant, and return the ID of an item of each kind. Several answers cite the fact."""
    execute(example_server, f'mutation {{ createTenant(input: {{name: "{TENANT}"}}) {{ __typename }} }}')
    with memql.connect(example_server.url, tenant=TENANT) as db:
        user = db.user(USER, name=NAME)
        for message in ("I'm allergic to shellfish. I live in Leith.", "I moved to Newcastle upon Tyne.", QUESTION):
            user.add(message, conversation=TITLE)
        user.add([f"I need to return the book to {NAME}.", "My budget for coffee is £20 a week.", "Coffee cost me £3."])
        for _ in range(4):
            user.context(QUESTION).answered(ANSWER, conversation=TITLE, author="Larkfield's booking assistant")
        memory = user.remember(QUESTION)
        user.record_answer(ANSWER.replace("[P1]", ""), [memory], question=QUESTION)
        user.update(memory.id, ANSWER, reason=QUESTION)
        user.share(f"other_{USER}", conversation=TITLE, name=TITLE)
        user.put_document(LINK, f"# {TITLE}\n\n{ANSWER}", title=TITLE, source=LINK)
        (document,) = user.documents()
        fact = next(fact for fact in user.facts() if "shellfish" in fact.text)
        db.add_retention_rule(TITLE, db.preview_retention(template="chats"), erase_after_days=7)
    instruction = {"text": QUESTION, "owner": "memql:consolidation", "domain": "AGENT"}
    remember = "mutation ($input: RememberInput!) { remember(input: $input) { __typename } }"
    execute(example_server, remember, tenant=TENANT, input=instruction)
    proposal = "mutation ($input: ProposeInput!) { propose(input: $input) { __typename } }"
    fields = {"text": QUESTION, "command": "forgetItem", "input": {"id": memory.id}}
    assert execute(example_server, proposal, tenant=TENANT, input=fields)["propose"]["__typename"] == "ProposePayload"
    lists = " ".join(f"{name}(first: 1) {{ nodes {{ id }} }}" for name in ("entities", "events", "streams", "answers"))
    others = execute(example_server, f"{{ {lists} }}", tenant=TENANT)
    own = {"fact": fact.id, "memory": memory.id, "document": document.id}
    return own | {name: page["nodes"][0]["id"] for name, page in others.items()}


class LayoutCheck:
    """Collects the faults of what a browser tab shows, so that one run reports all of them."""

    def __init__(self, page: Page, screenshots: Path) -> None:
        self._page, self._screenshots = page, screenshots
        self._requests: set[Request] = set()
        self.faults: list[str] = []
        page.on("request", self._begin_request)
        page.on("requestfinished", self._end_request)
        page.on("requestfailed", self._end_request)

    def _begin_request(self, request: Request) -> None:
        self._requests.add(request)

    def _end_request(self, request: Request) -> None:
        self._requests.discard(request)

    def open(self, address: str) -> None:
        self._page.goto(f"{address}&tenant={TENANT}")
        self._requests.clear()  # Those of the page before never end.
        expect(self._page.get_by_role("heading", level=1)).to_be_attached()
        self.check(address)

    def check(self, name: str) -> None:
        page = self._page
        page.wait_for_timeout(50)
        while self._requests:
            page.wait_for_timeout(50)
        expect(page.get_by_role("status", name="Loading")).to_have_count(0)
        screenshots = self._screenshots / "-".join(re.findall("[A-Za-z]+", name))
        self.faults += [f"{name} {fault}" for fault in find_layout_faults(page, screenshots)]

    def check_dialog(self, name: str) -> None:
        """Check the dialog that is open, and close it."""
        self.check(name)
        self._page.mouse.click(1399, 899)
        expect(self._page.get_by_role("dialog")).to_have_count(0)


@pytest.fixture
def layout(page: Page, tmp_path: Path) -> Iterator[LayoutCheck]:
    layout = LayoutCheck(page, tmp_path)
    yield layout
    assert not layout.faults, "\n".join(layout.faults)


@pytest.mark.parametrize("address", PAGES)
def test_page_and_its_dialogs(page: Page, layout: LayoutCheck, items: Mapping[str, str], address: str) -> None:
    layout.open(address.format(user=quote(USER), **items))
    for button in PAGES[address]:
        page.get_by_role("button", name=button).first.click()
        layout.check_dialog(button)


@pytest.mark.parametrize("kind", ["fact", "memory", "entities"])
def test_item_and_its_dialogs(page: Page, layout: LayoutCheck, items: Mapping[str, str], kind: str) -> None:
    layout.open(f"/item/{items[kind]}?")
    page.get_by_role("button", name="Edit").click()
    expect(page.get_by_role("menu")).to_be_visible()
    for action in page.get_by_role("menuitem").all_inner_texts():
        page.get_by_role("menuitem", name=action).click()
        expect(page.get_by_role("button", name="Cancel")).to_be_attached()
        if (kind, action) == ("fact", "Forget…"):
            expect(page.get_by_text("4 answers cite this")).to_be_visible()
        layout.check_dialog(action)
        page.get_by_role("button", name="Edit").click()


def test_conversation_and_the_dialogs_of_keys(page: Page, layout: LayoutCheck, items: Mapping[str, str]) -> None:
    for kind in ("events", "streams", "answers"):
        layout.open(f"/item/{items[kind]}?")
    for key, title in (("?", "Keyboard"), ("Control+k", "Commands")):
        page.keyboard.press(key)
        expect(page.get_by_role("dialog", name=title)).to_be_visible()
        page.keyboard.type("dinner")
        layout.check_dialog(title)


@pytest.mark.usefixtures("items")
def test_dialogs_of_an_account(page: Page, layout: LayoutCheck, example_server: ServerProcess) -> None:
    name = "maximiliane.featherstonehaugh@customers.larkfield.example"
    execute(example_server, f'mutation {{ inviteAccount(input: {{name: "{name}"}}) {{ __typename }} }}', tenant=TENANT)
    layout.open("/operate?tab=accounts")
    for button in ("New link", "Change", "Disable", "Delete"):
        page.get_by_role("row", name=name).get_by_role("button", name=button).click()
        layout.check_dialog(button)
