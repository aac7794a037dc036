"""What the readers make of PPTX and ODT."""

from datetime import date

import pytest
from pptx.chart.data import CategoryChartData
from pptx.enum.chart import XL_CHART_TYPE
from pptx.util import Inches

from tests.harness.document_files import create_odt, create_pptx
from tests.harness.import_samples import read


def list_sections(lines):
    events = [line.event for line in lines]
    return [(each["metadata"].get("page"), *each["metadata"]["headings"], each["content"]) for each in events]


def add_details(slide):
    _, second, third = slide.placeholders[1].text_frame.paragraphs
    second.level = 1
    third.runs[0].font._element.set("strike", "dblStrike")
    group = slide.shapes.add_group_shape()
    for text in ("Refunds <paid>", "98%"):
        group.shapes.add_textbox(Inches(4), Inches(7), 9, 9).text = text
    slide.notes_slide.notes_text_frame.text = "Mention the fee."


def add_table(slide):
    table = slide.shapes.add_table(3, 3, 0, 0, 900, 900).table
    table.cell(0, 1).merge(table.cell(0, 2))
    for cell, text in zip(table.iter_cells(), ["Shop", "May", "", "", "In", "Out", "Porto", "4", "1"], strict=True):
        cell.text = text


def add_chart(slide):
    data = CategoryChartData(number_format="0%")
    data.categories = [date(2026, 5, 1), date(2026, 6, 1)]
    data.add_series("Share", [0.25, None])
    slide.shapes.add_chart(XL_CHART_TYPE.LINE, 0, 0, 900, 900, data)


def test_pptx_has_lists_groups_notes_tables_and_charts_on_their_slides():
    data = create_pptx(
        ("Returns", "Pack it.\nUse the box.\nCall us.", add_details),
        ("Costs", "Secret.", lambda slide: slide.element.set("show", "0")),
        ("", "", add_table),
        ("Trend", "", add_chart),
    )
    (input_file,), lines = read("a.pptx", data)
    assert list_sections(lines) == [
        (1, "Returns", "- Pack it.\n  - Use the box.\n- ~~Call us.~~"),
        (1, "Returns", "Refunds <paid>\n98%"),
        (1, "Returns", "Speaker notes:\n\nMention the fee."),
        (3, "Slide 3", "| Shop | May In | May Out |\n|---|---|---|\n| Porto | 4 | 1 |"),
        (4, "Trend", "| Category | Share |\n|---|---|\n| 2026-05-01 | 25% |\n| 2026-06-01 |  |"),
    ]
    assert lines[0].event["metadata"]["title"] == "Returns"
    assert list(input_file.notices) == ["a.pptx: hidden slides were left out: 2"]


def add_box(shapes, text, left=1, top=2, width=3):
    box = shapes.add_textbox(*map(Inches, (left, top, width, 0.6)))
    box.text = text
    return box


def read_slide(fill):
    (input_file,), lines = read("a.pptx", create_pptx(("Shop", "", fill)))
    return "\n".join(line.event["content"] for line in lines), list(input_file.skipped)


@pytest.mark.parametrize(
    "boxes",
    [
        [("a", 1, 2), ("d", 1, 4.9), ("c", 1, 4.2), ("b", 1, 2.7)],
        [("b", 1.1, 2.5), ("a", 1, 2), ("c", 0.9, 3)],
        [("a", 1, 2), ("b", 1, 3), ("c", 5, 2), ("d", 5, 3)],
        [("d", 5, 3), ("c", 5, 2), ("a", 1, 2), ("b", 1, 3)],
        [("b", 1, 3), ("c", 1, 4), ("d", 5, 3), ("e", 5, 4), ("f", 1, 5, 7), ("a", 1, 2, 7), ("", 0, 3, 9)],
        [("b", 0, 3, 2), ("c", 0, 4, 2), ("d", 7, 3, 2), ("e", 7, 4, 2), ("a", 3.5, 2, 2), ("f", 3.5, 5, 2)],
        [("a", 0, 2, 9), *((text, index // 2 * 3.5, 3 + index % 2, 2) for index, text in enumerate("bcdefg"))],
        [("c", 1, 3), ("d", 5, 2.95), ("a", 1, 2), ("b", 5, 2.05)],
        [("ב", 1, 2), ("א", 5, 2)],
    ],
    ids=["stack", "overlaps", "columns", "right first", "wide lines", "centered lines", "three", "labels", "Hebrew"],
)
def test_boxes_are_read_as_they_stand(boxes):
    text, _ = read_slide(lambda slide: [add_box(slide.shapes, *box) for box in boxes])
    assert text.split() == sorted(box[0] for box in boxes if box[0])


def test_hidden_shapes_are_left_out_with_a_notice():
    def fill(slide):
        add_box((group := slide.shapes.add_group_shape()).shapes, "8 euros")
        for shape in (group, add_box(slide.shapes, "9 euros")):
            shape.element.xpath(".//p:cNvPr")[0].set("hidden", "1")
        add_box(slide.shapes, "12 euros")

    assert read_slide(fill) == ("12 euros", ["hidden shapes of PowerPoint files"])


def test_links_keep_their_addresses():
    def fill(slide):
        add_box(slide.shapes, "Terms").text_frame.paragraphs[0].runs[0].hyperlink.address = "https://example.org/terms"
        add_box(slide.shapes, "Order", top=3).click_action.hyperlink.address = "https://example.org/order"
        add_box(slide.shapes, "Back", top=4).click_action.target_slide = slide

    assert read_slide(fill)[0] == "[Terms](https://example.org/terms)\nOrder\nhttps://example.org/order\nBack"


def test_chart_may_count_its_days_from_1904():
    def fill(slide):
        add_chart(slide)
        slide.shapes[-1].chart.element.find("{*}date1904").set("val", "1")

    assert "| 2030-05-02 | 25% |" in read_slide(fill)[0]


def test_conditions_of_an_odt_have_their_last_results():
    body = """
    <text:p>Pets are <text:hidden-text text:string-value="not " text:is-hidden="false"/>allowed<text:hidden-text
      text:is-hidden="true"> on Sundays</text:hidden-text>.<text:hidden-paragraph text:is-hidden="false"/></text:p>
    <text:p>The fee is 5.<text:span><text:hidden-paragraph text:is-hidden="true"/></text:span></text:p>
    <text:section text:display="condition" text:is-hidden="true"><text:p>Smoking is fine.</text:p></text:section>
    <text:section text:display="condition"><text:p>Keys are at the desk.</text:p></text:section>
    """
    (input_file,), lines = read("a.odt", create_odt(body, ""))
    assert [line.event["content"] for line in lines] == ["Pets are not allowed.", "Keys are at the desk."]
    assert list(input_file.skipped) == ["hidden texts of OpenDocument files"]


STYLES = """
<style:style style:name="Title"/>
<style:style style:name="Void"><style:text-properties style:text-line-through-style="solid"/></style:style>
<style:style style:name="T1" style:parent-style-name="Void"/>
<text:list-style style:name="L1">
  <text:list-level-style-number text:level="1" style:num-format="1" style:num-suffix="."/>
  <text:list-level-style-number text:level="2" style:num-format="a" text:display-levels="2"/>
</text:list-style>
"""
BODY = """
<text:tracked-changes><text:deletion><text:p>Never.</text:p></text:deletion></text:tracked-changes>
<text:p text:style-name="Title">Terms</text:p>
<text:h text:outline-level="1">Returns</text:h>
<text:list text:style-name="L1"><text:list-item><text:p>Pack.</text:p></text:list-item></text:list>
<text:p>Within<text:s/><text:span text:style-name="T1">30</text:span>14 days<text:note><text:note-citation>1\
</text:note-citation><text:note-body><text:p>Working days.</text:p></text:note-body></text:note>\
<office:annotation><text:p>Too short!</text:p></office:annotation>.</text:p>
<text:list text:style-name="L1" text:continue-numbering="true"><text:list-item><text:p>Send.</text:p>
  <text:list><text:list-item><text:p>Pay.</text:p></text:list-item></text:list></text:list-item></text:list>
<table:table>
  <table:table-header-rows><table:table-row>
    <table:table-cell><text:p>Item</text:p></table:table-cell><table:table-cell><text:p>Fee</text:p></table:table-cell>
  </table:table-row></table:table-header-rows>
  <table:table-row><table:table-cell table:number-rows-spanned="2"><text:p>Tin</text:p></table:table-cell>
    <table:table-cell><text:p>5</text:p></table:table-cell></table:table-row>
  <table:table-row><table:covered-table-cell/><table:table-cell><text:p>6</text:p></table:table-cell></table:table-row>
</table:table>
"""


def test_odt_has_the_numbers_and_the_text_that_its_program_shows():
    (input_file,), lines = read("a.odt", create_odt(BODY, STYLES))
    assert list_sections(lines) == [
        (None, "Terms", "Returns", text)
        for text in (
            "1. Pack.",
            "Within ~~30~~14 days[1].",
            "2. Send.\n\n   - 2.a Pay.",
            "| Item | Fee |\n|---|---|\n| Tin | 5 |\n| Tin | 6 |",
            "- [1] Working days.",
        )
    ]
    assert lines[0].event["metadata"]["title"] == "Terms"
    assert list(input_file.skipped) == ["comments of OpenDocument files", "tracked deletions of OpenDocument files"]
