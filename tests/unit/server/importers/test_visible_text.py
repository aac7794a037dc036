"""Pages are stored as their readers see them: tabs with labels, tasks with states, and nothing that is hidden."""

import io
from pathlib import PurePosixPath

import pytest

from server.documents.reading import read_document
from server.importers.sources import ReadOptions, Source
from tests.harness.import_samples import read

NOTION_ID = "0123456789abcdef" * 2


def read_page(name, text):
    data = text.encode()
    source = Source(name, PurePosixPath(name), len(data), lambda: io.BytesIO(data), lambda: data)
    return read_document(source, ReadOptions())


def outline(name, text):
    return [(*section.headings, section.text) for section in read_page(name, text).sections]


TABS_OF_SITES = {
    "aria": '<div role=tablist><button role=tab id=b aria-controls=q>Gas</button><button role=tab id=a>Coal</button>'
    "</div><div role=tabpanel aria-labelledby=a>Shovel.</div><div role=tabpanel id=q hidden>Turn.</div>",
    "docusaurus": "<div><ul role=tablist><li role=tab>Coal<li role=tab>Gas</ul>"
    "<div><div role=tabpanel>Shovel.</div><div role=tabpanel hidden>Turn.</div></div></div>",
    "material": "<div class=tabbed-set><input type=radio><input type=radio><div class=tabbed-labels><label>Coal</label>"
    "<label>Gas</label></div><div class=tabbed-content><div class=tabbed-block>Shovel.</div>"
    "<div class=tabbed-block>Turn.</div></div></div>",
    "sphinx-design": "<div class=sd-tab-set><input type=radio><label>Coal</label><div class=sd-tab-content>Shovel.</div>"
    "<input type=radio><label>Gas</label><div class=sd-tab-content>Turn.</div></div>",
    "bootstrap": "<ul class='nav nav-tabs'><li><a data-toggle=tab href=#c>Coal</a><li><a data-toggle=tab href=#g>Gas</a>"
    "</ul><div class=tab-content><div class=tab-pane id=c>Shovel.</div><div class=tab-pane id=g>Turn.</div></div>",
}  # fmt: skip
TABS_IN_MARKDOWN = {
    "docusaurus.mdx": '<Tabs>\n  <TabItem value="c" label="Coal">\n    Shovel.\n  </TabItem>\n'
    '  <TabItem value="Gas">Turn.</TabItem>\n</Tabs>',
    "docusaurus.md": "import Tabs from '@theme/Tabs';\n\n<Tabs\n  values={[\n    {label: 'Coal', value: 'c'},\n"
    "    {label: 'Gas', value: 'g'},\n  ]}>\n<TabItem value='c'>\n\nShovel.\n\n</TabItem>\n<TabItem value='g'>\n\n"
    "Turn.\n\n</TabItem>\n</Tabs>",
    "nextra.mdx": "<Tabs items={['Coal', 'Gas']}>\n<Tabs.Tab>Shovel.</Tabs.Tab>\n<Tabs.Tab>Turn.</Tabs.Tab>\n</Tabs>",
    "mkdocs.md": '=== "Coal"\n\n    Shovel.\n\n===+ "Gas"\n\tTurn.',
    "blocks.md": "/// tab | Coal\nShovel.\n///\n\n/// tab | Gas\nTurn.\n///",
}
STOVE = [("Stove", "Coal", "Shovel."), ("Stove", "Gas", "Turn."), ("Stove", "Air the room.")]


@pytest.mark.parametrize("site", TABS_OF_SITES)
def test_panels_of_a_site_are_under_their_labels(site):
    assert outline("a.html", f"<h1>Stove</h1>{TABS_OF_SITES[site]}<p>Air the room.") == STOVE


def test_tabs_within_a_step_are_under_their_labels():
    page = f"<h1>Stove</h1><ol><li>Light it.{TABS_OF_SITES['material']}<li>Wait.</ol>"
    assert outline("a.html", page) == [("Stove", "1. Light it."), *STOVE[:2], ("Stove", "2. Wait.")]


@pytest.mark.parametrize("name", TABS_IN_MARKDOWN)
def test_tabs_in_markdown_are_under_their_labels(name):
    assert outline(name, f"# Stove\n\n{TABS_IN_MARKDOWN[name]}\n\nAir the room.\n") == STOVE


def test_headings_and_tabs_within_a_tab_end_with_it():
    text = '## Fuel\n\n=== "Coal"\n\n    # Care\n\n    === "Wet"\n\n        ```\n        dry\n        ```\nAir it.'
    assert outline("a.md", text) == [("Fuel", "Coal", "Care", "Wet", "```\ndry\n```"), ("Fuel", "Air it.")]


@pytest.mark.parametrize(
    "tasks",
    [
        "<ul class=inline-task-list><li class=checked><span>Sweep</span><li><span>Paint</span></ul>",
        "<ul><li data-checked=true><input type=checkbox checked>Sweep<li data-checked=false><p>Paint</ul>",
        "<ul><li><button role=checkbox aria-checked=true></button>Sweep<li role=checkbox aria-checked=false>Paint</ul>",
        "<ul><li><input type=CHECKBOX checked>Sweep<li><input type=checkbox>Paint</ul>",
        "<div class=page-body><ul class=to-do-list><li><div class='checkbox checkbox-on'></div> "
        "<span class=to-do-children-checked>Sweep</span></ul><ul class=to-do-list><li>"
        "<div class='checkbox checkbox-off'></div> <span>Paint</span></ul></div>",
    ],
)
def test_tasks_have_their_states(tasks):
    assert outline("a.html", tasks) == [("- [x] Sweep\n- [ ] Paint",)]


@pytest.mark.parametrize(
    ("name", "text", "texts"),
    [
        ("a.md", "Five.\n\n<!-- Six.\n\n# Seven\n```\n-->\n\nEight <!-- or nine --> now.", ["Five.", "Eight now."]),
        ("a.md", "- One\n  <!-- Two -->\n- Three\n\n[//]: # (Four)\n\n<style>\np {}\n</style>", ["- One\n- Three"]),
        ("a.md", "!!! note\n\n    Five.<!-- Six. -->", ["!!! note\n\n    Five."]),
        ("a.mdx", "import {\n  A,\n} from 'a'\nexport const b = () => {\n\n  return 1\n}\n\nFive.{/* Six. */}", ["Five."]),
        ("a.mdx", '<Card title="Fees" href="fees" icon={<B a="}" />}>\n\n    Five <Em>now</Em>.\n\n</Card>',
         ["[Fees](fees)", "Five now."]),
        ("a.mdx", "export const a = (\n\nFive.", ["Five."]),
    ],
)  # fmt: skip
def test_what_no_reader_sees_is_left_out(name, text, texts):
    assert [section.text for section in read_page(name, text).sections] == texts


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.md", "Write `<!-- this -->` or \\<!-- that -->."),
        ("a.md", "- Write:\n\n  ~~~\n  <!-- this -->\n  === \"Tab\"\n  ~~~"),
        ("a.md", "    <!-- code -->"),
        ("a.md", "An arrow <!-- that never ends."),
        ("a.md", "```js\nimport Tabs from '@theme/Tabs';\n\n<Tabs>\n```"),
        ("a.md", "A List<Item> has items."),
        ("a.mdx", "```js\nimport a from 'a';\n<Tabs>{/* b */}</Tabs>\n```"),
        ("a.mdx", "import duties are due if `<Weight>` is over 5, and\nexport default settings apply."),
        ("a.txt", "Plain <!-- text -->."),
    ],
)  # fmt: skip
def test_code_and_text_that_only_look_hidden_stay(name, text):
    assert outline(name, text) == [(text,)]


def test_a_plain_import_hides_the_same_and_keeps_its_keys():
    def read_events(name):
        return [line.event for line in read(name, "Five.<!-- Six. -->\n\n<!-- Seven. -->\n\nEight.")[1]]

    events = read_events("a.md")
    as_written = read_events("a.txt")
    assert [event["content"] for event in events] == ["Five.", "Eight."]
    assert [event["externalKey"] for event in events] == [event["externalKey"] for event in as_written[::2]]


def test_titles_and_headings_have_no_escapes_or_anchors():
    heading = 'Built\\-in `a\\-b` \\(new\\)<a name="built-in"></a>'
    document = read_page("a.md", f"# {heading}\n\n## Q&amp;A {{: #qa }}\n\nIt is built\\-in\\.")
    (section,) = document.sections
    assert (document.title, *section.headings) == ("Built-in `a\\-b` (new)", "Built-in `a\\-b` (new)", "Q&A")
    assert (section.text, section.heading_markup[0]) == ("It is built\\-in\\.", heading)


@pytest.mark.parametrize(
    ("name", "text", "title"),
    [
        (f"Leave who {NOTION_ID}.md", "# Leave: who decides?\n\nAsk.\n\n# Holidays\n\nClosed.", "Leave: who decides?"),
        (f"Leave {NOTION_ID}.md", "Ask.", "Leave"),
        (f"Leave {NOTION_ID}.html", "<p>Ask.", "Leave"),
    ],
)
def test_a_title_from_notion_has_no_id(name, text, title):
    assert read_page(name, text).title == title
