"""The page Graph: entities and facts, expand and collapse items, and find a path between two."""

import re
import time
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.console.api import execute, write
from tests.console.layout import find_layout_faults
from tests.harness.accessibility import find_violations
from tests.harness.embedding_api import WIDTH, serve_api
from tests.harness.servers.server_process import ServerProcess
from tests.harness.stored_kinds import DeclareKind, store_tenant

RECORD_LABELS = """
    window.labels = [];
    const { clearRect, fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.clearRect = function (...values) {
        if (this.canvas.className === "sigma-labels") window.labels = [];
        clearRect.apply(this, values);
    };
    CanvasRenderingContext2D.prototype.fillText = function (text, ...values) {
        const { a, b, e, f } = this.getTransform(), half = this.measureText(text).width / 2;
        const points = Array.from({ length: half }, (_, n) => [e + a * (2 * n - half), f + b * (2 * n - half)]);
        if (this.canvas.className === "sigma-labels") window.labels.push({ text, points });
        fillText.call(this, text, ...values);
    };
"""
"""Keeps the texts in the picture, each with points along its middle line."""
MIN_LABEL_DISTANCE = """
    Math.min(...labels.flatMap((one, index) => labels.slice(0, index).map((other) =>
        Math.min(...one.points.flatMap(([x, y]) => other.points.map(([u, v]) => Math.hypot(x - u, y - v)))))))
"""


def select_item(page: Page, name: str) -> None:
    """Select an item in the table, which has the same items as the picture."""
    page.get_by_label("Find in these items").fill(name)
    page.get_by_role("button", name=name, exact=True).click()


def test_graph_opens_on_entities_and_named_facts(page: Page, example_server: ServerProcess) -> None:
    """No label covers another. An entity shows its profile, here and on its page, and its memories on request."""
    names = [f"Member of the harbour choir {number}" for number in range(20)]
    conductor = write(example_server, "rememberEntity", name="Odile Varga", category="person")["ids"][0]
    for name in names:
        member = write(example_server, "rememberEntity", name=name)["ids"][0]
        write(example_server, "rememberFact", subject={"id": conductor}, predicate="meets", objectEntity={"id": member})
    page.add_init_script(RECORD_LABELS)
    page.goto("/graph?tenant=demo")
    expect(page.locator("footer")).to_contain_text("facts between them")
    assert find_violations(page) == []

    page.goto(f"/graph?tenant=demo&show=facts&around={conductor}")
    expect(page.get_by_role("img", name="meets", exact=True)).to_have_count(20)
    page.get_by_role("button", name="Picture").click()
    page.get_by_role("option", name="Dots").click()
    expect(page.locator("footer")).to_contain_text("21 entities, 20 facts between them")
    deadline = time.monotonic() + 30
    while not (texts := page.evaluate("labels.map(({ text }) => text)")) and time.monotonic() < deadline:
        page.wait_for_timeout(50)
    assert {"Odile Varga", "meets"} < set(texts)
    assert page.evaluate(MIN_LABEL_DISTANCE) >= 9, "more than half of the height of a label"

    page.goto(page.url.replace("view=dots", "view=table"))
    select_item(page, "Odile Varga")
    expect(page.get_by_role("complementary")).to_contain_text(f"Odile Varga meets {names[-1]}")
    page.get_by_role("button", name="Show its memories").click()
    expect(page.locator("footer")).to_contain_text("21 items, 20 relations")
    page.get_by_role("complementary").get_by_role("link", name="Odile Varga").click()
    expect(page.get_by_role("main").get_by_role("heading", level=2).first).to_have_text("Profile")
    expect(page.get_by_role("banner").first).to_contain_text(re.compile(r"MemQL.*demo"))
    assert find_violations(page) == []


def test_line_between_entities_shows_their_sentences(page: Page, example_server: ServerProcess) -> None:
    """By mouse, from an entity's panel by keyboard, and in the table. A sentence is text, and leads to its memory."""
    ids = [write(example_server, "rememberEntity", name=name)["ids"][0] for name in ("Skerry Light", "Gannet Rock")]
    sentence = "Skerry Light can be seen from <b>Gannet Rock</b>."
    links = [{"kind": "MENTIONS", "target": {"id": id_}} for id_ in ids]
    (memory,) = write(example_server, "remember", text=sentence, author="Ingrid", links=links)["ids"]
    page.add_init_script(RECORD_LABELS)
    page.goto(f"/graph?tenant=demo&show=facts&around={ids[0]}&view=dots")
    expect(page.locator("footer")).to_contain_text("2 entities, 0 facts between them, 1 pair named together")
    page.wait_for_function("() => labels.length === 2")
    page.get_by_role("application", name="connected items").click()  # The middle of the picture is that of the line.
    panel = page.get_by_role("complementary")
    expect(panel.get_by_role("listitem")).to_contain_text(f"{sentence}Ingrid")
    expect(panel.locator("mark")).to_have_text(["Skerry Light", "Gannet Rock"])
    assert find_violations(page) + find_layout_faults(page) == []

    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(panel.get_by_role("region", name="Named together with").get_by_role("button")).to_be_focused()
    assert find_violations(page) + find_layout_faults(page) == []
    page.keyboard.press("Enter")
    expect(panel.get_by_role("heading", name="Skerry Light and Gannet Rock")).to_be_focused()

    page.goto(f"/graph?tenant=demo&show=facts&around={ids[0]}")
    # A level line has no height, so Playwright would take it for hidden.
    line = page.get_by_role("img", name="named together").bounding_box()
    assert line
    page.mouse.click(line["x"] + line["width"] / 2, line["y"] + line["height"] / 2)
    expect(panel.get_by_role("listitem")).to_contain_text(f"{sentence}Ingrid")

    page.goto(f"/graph?tenant=demo&show=facts&around={ids[0]}&view=table")
    page.get_by_role("table").get_by_role("list").get_by_role("button", name="Skerry Light").click()
    assert find_violations(page) == []
    panel.get_by_role("link", name=sentence).click()
    expect(page).to_have_url(re.compile(f"/item/{memory}"))

    page.goto(f"/graph?tenant=demo&from={ids[0]}&to={ids[1]}")
    expect(panel).to_contain_text(sentence)


def test_dot_is_dragged_and_selected(page: Page, example_server: ServerProcess) -> None:
    """It stays under the pointer, and moving it doesn't select it."""
    (entity,) = write(example_server, "rememberEntity", name="Puffin Ledge")["ids"]
    page.add_init_script(RECORD_LABELS)
    page.goto(f"/graph?tenant=demo&show=facts&around={entity}&view=dots")
    page.wait_for_function("() => labels.length === 1")
    label_height = page.evaluate("labels[0].points[0][1]")

    # A single dot is in the middle of the picture.
    box = page.get_by_role("application", name="connected items").bounding_box()
    assert box
    x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
    page.mouse.move(x, y)
    page.mouse.down()
    page.mouse.move(x + 150, y + 100, steps=5)
    page.mouse.up()
    page.wait_for_function(f"() => labels[0]?.points[0][1] > {label_height + 90}")
    expect(page).not_to_have_url(re.compile("node="))

    page.wait_for_timeout(500)  # Sigma would take the end of the drag for the first half of a double click.
    page.mouse.click(x + 150, y + 100)
    expect(page).to_have_url(re.compile(f"node={entity}"))


def test_graph_shows_neighbours_and_hides_them(page: Page) -> None:
    """Their number is shown first, each step is in the address, and Undo returns to the step before."""
    page.goto("/graph?tenant=demo&show=items&view=table")
    select_item(page, "Pump Two")
    expect(page.get_by_role("table", name="Relations")).to_contain_text("← mentions Memories")
    page.get_by_role("button", name=re.compile(r"Show its \d+ relations")).click()
    expect(page).to_have_url(re.compile("around=ent_"))
    expect(page.get_by_role("button", name="Jem Talwar", exact=True)).to_have_count(0)
    assert find_violations(page) == []
    page.get_by_role("button", name="Undo").click()
    expect(page).not_to_have_url(re.compile("around="))


def test_picture_is_walked_by_keyboard(page: Page) -> None:
    """Each item is announced, and Undo isn't filled with them."""
    page.goto("/graph?tenant=demo&show=items")
    picture = page.get_by_role("application", name="connected items")
    picture.focus()
    expect(page.get_by_text("Arrows: next item")).to_be_visible()
    page.keyboard.press("ArrowRight")
    expect(page).to_have_url(re.compile("node="))
    first = page.url
    announcement = page.get_by_role("status").filter(has_text="relations")
    expect(announcement).to_have_text(re.compile(r", \w+, [\d,]+ relations$"))
    page.keyboard.press("+")
    page.keyboard.press("ArrowLeft")
    expect(page).not_to_have_url(first)
    assert find_violations(page) == []
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile("/item/"))
    page.go_back()
    expect(picture).to_be_visible()
    expect(page).to_have_url(re.compile("node="))


def test_path_connects_two_items(page: Page) -> None:
    page.goto("/graph?tenant=demo&show=items&view=table")
    select_item(page, "Pump Two")
    page.get_by_role("button", name="Find a path from here").click()
    select_item(page, "Jem Talwar")
    path = page.get_by_role("complementary")
    expect(path).to_contain_text("mentions")
    path.get_by_role("button", name="Show only this path").click()
    expect(page.locator("footer")).to_contain_text("3 items, 2 relations")


@pytest.mark.parametrize(("tenant", "key"), [("harbour", "id"), ("harbour-kinds", "number")])
def test_tenant_without_entities_opens_on_its_own_graph(
    page: Page, example_server: ServerProcess, tenant: str, key: str
) -> None:
    """Plain nodes and those of declared kinds are drawn with their names or keys, coloured by label, joined by named
    relations, and found. Many of them are reached through their schema."""
    mutations = []
    if tenant == "harbour-kinds":
        properties = {"Boat": "boatName", "Quay": "name", "Buoy": "colour"}
        kinds = [
            DeclareKind(name=kind, properties={name: "string", "number": "integer"})
            for kind, name in properties.items()
        ]
        store_tenant(example_server.data, tenant, *kinds)
        mutations = ['declareRelationKind(input: {name: "MOORS_AT"})']
    statement = (
        f"CREATE (:Boat {{{key}: 1, boatName: 'Petrel'}})-[:MOORS_AT]->(:Quay {{name: 'North'}}), "
        f"(:Buoy {{colour: 'red', {key}: 7}})"
    )
    execute(example_server, f'mutation {{ createTenant(input: {{name: "{tenant}"}}) {{ __typename }} }}')
    for mutation in (*mutations, f'memqlWrite(input: {{statement: "{statement}"}})'):
        result = execute(example_server, f"mutation {{ result: {mutation} {{ __typename }} }}", tenant=tenant)
        assert result["result"]["__typename"].endswith(("Payload", "Result"))
    page.add_init_script(RECORD_LABELS)
    page.goto(f"/graph?tenant={tenant}")
    expect(page.locator("footer")).to_have_text(re.compile(r"Boat.*Quay.*Buoy.*3 items, 1 relation"))
    names = ["Petrel", "North", "7", "MOORS_AT"]
    picture = page.get_by_role("application", name="connected items")
    for name in names:
        expect(picture.get_by_text(name, exact=True)).to_be_visible()
    picture.press("ArrowRight")
    expect(page.get_by_role("status").filter(has_text="Petrel")).to_contain_text("1 relation")
    assert find_violations(page) == []

    page.goto(f"/graph?tenant={tenant}&view=dots")
    page.wait_for_function(f"() => {names}.every((name) => labels.some(({{ text }}) => text === name))")
    page.get_by_label("Find in these items").fill("petr")
    page.keyboard.press("Enter")
    expect(page.get_by_role("complementary").get_by_role("link")).to_contain_text("Petrel")
    assert find_violations(page) == []

    # A larger graph opens on its schema.
    statement = f"UNWIND range(100, 219) AS number CREATE (:Buoy {{{key}: number}})"
    execute(
        example_server,
        f'mutation {{ memqlWrite(input: {{statement: "{statement}"}}) {{ __typename }} }}',
        tenant=tenant,
    )
    page.goto(f"/graph?tenant={tenant}")
    page.get_by_role("img", name="Buoy (121)").click()
    expect(page.locator("footer")).to_contain_text("Buoy 40")
    page.get_by_role("button", name="Back to the schema").click()
    expect(page.get_by_text("MOORS_AT (1)")).to_be_visible()
    assert find_violations(page) == []
    page.get_by_text("MOORS_AT (1)").click()
    expect(page.locator("footer")).to_contain_text("2 items, 1 relation")


def test_map_says_that_it_needs_an_embedder(page: Page) -> None:
    page.goto("/graph?tenant=demo")
    page.get_by_role("button", name="Entities and facts").click()
    page.get_by_role("option", name="Map of embeddings").click()
    expect(page.get_by_role("main")).to_contain_text("this server has no embedder")


def test_map_shows_a_question_and_its_hits(browser: Browser, tmp_path: Path) -> None:
    with serve_api() as api, browser.new_page() as page:
        settings = {"embedder": "openai", "embedding.base_url": api.url, "embedding.dimensions": WIDTH}
        server = ServerProcess(tmp_path / "data", **settings)
        server.start()
        try:
            for text in ("Ada has green tea", "Tom takes the train", "Mina plays the violin"):
                execute(
                    server, f'mutation {{ remember(input: {{text: "{text}"}}) {{ __typename }} }}', tenant="default"
                )
            page.add_init_script(RECORD_LABELS)
            page.goto(server.url.replace("/graphql", "/graph?tenant=default&show=map"))
            expect(page.locator("footer")).to_contain_text("3 memories")
            page.get_by_label("Question").fill("green tea")
            page.get_by_role("button", name="Show hits").click()
            expect(page.get_by_role("complementary").get_by_role("link").first).to_have_text("Ada has green tea")
            page.wait_for_function("() => labels.some(({ text }) => text === 'Question')")
            assert find_violations(page) + find_layout_faults(page) == []
            page.go_back()
            expect(page.get_by_label("Question")).to_have_value("")
        finally:
            server.stop()
