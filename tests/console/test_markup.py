"""Texts of people and agents are shown as texts, whatever they contain: no page makes elements or links of them."""

from urllib.parse import quote

import pytest
from playwright.sync_api import Page, expect

from tests.console.api import execute, write
from tests.harness.servers.server_process import ServerProcess

MARKUP = "<img src=x onerror=alert(1)> zebra"
LINK = "javascript:alert(1)"
QUERY = "MATCH (m:Memory) WHERE m.text CONTAINS 'zebra' RETURN m, m.text, m.author"


@pytest.fixture(scope="module")
def items(example_server: ServerProcess) -> dict[str, str]:
    """Items with markup in every text that somebody can choose, by name."""
    write(example_server, "declareLabel", label=MARKUP)
    marked = {"labels": [MARKUP], "metadata": {MARKUP: LINK}}
    (event,) = write(
        example_server, "recordEvents", stream={"key": MARKUP},
        events=[{"content": MARKUP, "author": MARKUP, "metadata": {"source": LINK}}],
    )["ids"][-1:]  # fmt: skip
    (entity,) = write(example_server, "rememberEntity", name=MARKUP, aliases=[LINK], category=LINK, **marked)["ids"]
    links = [{"kind": "MENTIONS", "target": {"id": entity}}, {"kind": "DERIVED_FROM", "target": {"id": event}}]
    (memory,) = write(
        example_server, "remember", text=MARKUP, author=LINK, category=MARKUP, tags=[MARKUP], links=links,
        externalKey=LINK, reason=MARKUP, **marked,
    )["ids"]  # fmt: skip
    write(example_server, "rememberFact", subject={"id": entity}, predicate="likes", object=MARKUP, links=links[1:])
    (task,) = write(example_server, "rememberTask", title=MARKUP, description=LINK, assignee=MARKUP, **marked)["ids"]
    return {"event": event, "entity": entity, "memory": memory, "task": task}


@pytest.mark.parametrize(
    "address",
    [
        "/?",
        "/ask?q=zebra",
        "/items?text=zebra",
        "/item/{event}?",
        "/item/{entity}?",
        "/item/{memory}?",
        "/item/{task}?",
        f"/query?q={quote(QUERY)}",
        "/graph?view=table&around={memory}",
        "/graph?around={memory}",
        "/changes?since={position}",
        "/live?",
        "/audit?item={memory}",
    ],
)
def test_texts_are_never_elements(
    page: Page, example_server: ServerProcess, items: dict[str, str], address: str
) -> None:
    page.on("dialog", lambda dialog: pytest.fail(f"a text ran as a script: {dialog.message}"))
    position = execute(example_server, "{ position }")["position"]
    write(example_server, "remember", text=MARKUP, author=MARKUP)  # so that it is among the latest changes
    page.goto(f"{address.format(**items, position=position)}&tenant=demo")
    picture = page.get_by_role("application", name="connected items")
    expect(page.get_by_text("zebra").locator("visible=true").or_(picture).first).to_be_visible()
    assert page.locator("img[src=x], [onerror], a[href^='javascript:' i]").count() == 0
