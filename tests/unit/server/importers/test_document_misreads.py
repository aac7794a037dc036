"""Documents and mails whose words would change their meaning without their looks."""

from decimal import Decimal

import pytest
from openpyxl.cell.rich_text import CellRichText, TextBlock
from openpyxl.cell.text import InlineFont

from engine.model.item_names import digest_texts
from server.importers.documents.converters.number_formats import format_number
from tests.harness.document_files import create_docx, create_mail, create_pdf, create_xlsx, draw, rewrite_part
from tests.harness.import_samples import read


def read_texts(name, content):
    return [line.event["content"] for line in read(name, content)[1]]


@pytest.mark.parametrize(
    ("properties", "text"),
    [
        ("<w:strike/>", "~~30~~14 days."),
        ("<w:dstrike/>", "~~30~~14 days."),
        ('<w:strike w:val="0"/><w:dstrike/>', "~~30~~14 days."),
        ('<w:rStyle w:val="Void"/>', "~~30~~14 days."),
        ('<w:rStyle w:val="Void"/><w:strike w:val="0"/>', "3014 days."),
        ('<w:dstrike w:val="false"/>', "3014 days."),
    ],
)
def test_docx_marks_struck_text(properties, text):
    runs = f"<w:r><w:rPr>{properties}</w:rPr><w:t>30</w:t></w:r><w:r><w:t>14 days.</w:t></w:r>"
    assert read_texts("a.docx", create_docx(f"<w:p>{runs}</w:p>")) == [text]


@pytest.mark.parametrize(
    ("html", "texts"),
    [
        ('<span style="color: red; TEXT-DECORATION: underline line-through">49</span>39', ["~~49~~39"]),
        ("<style>/* i {} */ @media screen { b:odd, p .old { text-decoration-line: line-through } }</style>"
         "<p><span class=old>49</span>39", ["~~49~~39"]),
        ("<style>a:hover { text-decoration: line-through }</style><a>49</a>", ["49"]),
        ("<span class=line-through>49</span> <strike>45 <b>euros</b></strike> 39", ["~~49 45 euros~~ 39"]),
        ("<del><p>One.<p><s>Two.</s></del>", ["~~One.~~", "~~Two.~~"]),
        ("<table><tr><th>A<th>B<tr style='text-decoration:line-through'><td>x<td>1</table>",
         ["| A | B |\n|---|---|\n| ~~x~~ | ~~1~~ |"]),
    ],
)  # fmt: skip
def test_html_marks_struck_text(html, texts):
    assert read_texts("a.html", html) == texts


def test_xlsx_marks_struck_cells_and_parts_of_cells():
    price = CellRichText(TextBlock(InlineFont(strike=True), "49"), "39")
    data = create_xlsx([["Supplier", "Price"], ["Clayworks", 5], ["Leafhouse", price]], struck=["A2", "B2"])
    assert read_texts("a.xlsx", data) == [
        "| Supplier | Price |\n|---|---|\n| ~~Clayworks~~ | ~~5~~ |\n| Leafhouse | ~~49~~39 |"
    ]


STRIKE_OUT = "/Annots [<< /Subtype /StrikeOut /Rect [72 689 84 701] /QuadPoints [72 701 84 701 72 689 84 689] >>]"


@pytest.mark.parametrize(
    ("shape", "annotations", "text"),
    [
        ("72 695 m 83 695 l S", "", "~~30~~14 days in all."),
        ("97 694.5 29 0.6 re f", "", "3014 ~~days in~~ all."),
        ("", STRIKE_OUT, "~~30~~14 days in all."),
        ("72 690.5 m 150 690.5 l S 72 701 m 150 701 l S 70 689 90 12 re S", "", "3014 days in all."),
    ],
    ids=["line", "rectangle", "annotation", "underline and borders"],
)
def test_pdf_marks_struck_text(shape, annotations, text):
    assert read_texts("a.pdf", create_pdf(draw("3014 days in all.", 100) + shape, page_entries=annotations)) == [text]


def test_pdf_has_the_letters_of_arabic_ligatures_in_order():
    """The glyphs are drawn from the left: lam, the ligature of lam and alef, and khah."""
    letters = "3 beginbfchar <61> <0644> <62> <06440627> <63> <062E> endbfchar"
    data = create_pdf(draw("abc", 100), letters, font_entries="/ToUnicode 7 0 R")
    assert read_texts("a.pdf", data) == ["خلال"]


COLUMNS = [
    ["Members may borrow five books", "at a time and keep each of them", "for three weeks or a month."],
    ["Visitors may not take any books", "out of the building, but can read", "them in the hall until", "six."],
    ["Children need the signature of", "a parent before they can get a", "card of their own."],
]  # fmt: skip


def draw_by_line(columns):
    cells = [(row, index, text) for index, column in enumerate(columns) for row, text in enumerate(column)]
    return "".join(draw(text, 100 + 12 * row, 50 + 180 * index) for row, index, text in sorted(cells))


@pytest.mark.parametrize("count", [2, 3])
def test_pdf_has_whole_columns_that_are_drawn_line_by_line(count):
    page = draw("These are the rules of the library, as they were agreed in May.", 80, 50) + draw_by_line(
        COLUMNS[:count]
    )
    assert read_texts("a.pdf", create_pdf(page))[1:] == [" ".join(column) for column in COLUMNS[:count]]


def test_pdf_table_of_long_cells_stays_one():
    columns = [
        ["What the lamp shows you", "a steady green light at the top", "a flashing red light at the top"],
        ["What it means for you", "the battery is fully charged", "the battery is nearly empty"],
    ]
    (table,) = read_texts("a.pdf", create_pdf(draw_by_line(columns)))
    assert table.splitlines()[2:] == [f"| {a} | {b} |" for a, b in list(zip(*columns, strict=True))[1:]]


@pytest.mark.parametrize(
    ("rows", "merged", "header"),
    [
        ([["Shop", 2025, None, 2026], [None, "In", "Out", "In", "Out"]], ["A1:A2", "B1:C1", "D1:E1"],
         "Shop | 2025 In | 2025 Out | 2026 In | 2026 Out"),
        ([[None, 2025, None, 2026], ["Shop", "In", "Out", "In", "Out"]], [],
         "Shop | 2025 In | 2025 Out | 2026 In | 2026 Out"),
        ([["Shop", "In", None, "Out"], [None, 2025, 2026, 2025, 2026]], ["B1:C1", "D1:E1"],
         "Shop | In 2025 | In 2026 | Out 2025 | Out 2026"),
        ([["Shop", "Tin"], [None, "May", None, "June"], [None, "In", "Out", "In", "Out"]],
         ["A1:A3", "B1:E1", "B2:C2", "D2:E2"], "Shop | Tin May In | Tin May Out | Tin June In | Tin June Out"),
    ],
)  # fmt: skip
def test_xlsx_column_has_the_names_of_all_its_headers(rows, merged, header):
    data = create_xlsx([*rows, ["Porto", 1, 2, 3, 4]], merged=merged)
    assert read_texts("a.xlsx", data) == [f"| {header} |\n|---|---|---|---|---|\n| Porto | 1 | 2 | 3 | 4 |"]


@pytest.mark.parametrize(
    ("rows", "table"),
    [
        ("<tr><th rowspan=2>Shop<th colspan=2>Open<tr><th>From<th>To<tr><td>Porto<td>May<td>June",
         "| Shop | Open From | Open To |\n|---|---|---|\n| Porto | May | June |"),
        ("<tr><th colspan=2>Name<th>City<tr><td>Ada<td>Roth<td>Porto<tr><td>Ben<td>Ort<td>Ghent",
         "| Name |  | City |\n|---|---|---|\n| Ada | Roth | Porto |\n| Ben | Ort | Ghent |"),
        ("<tr><th colspan=2>Name<th>Note<tr><td>Ada<td>Roth<td><tr><td>Ben<td>Ort<td>late",
         "| Name |  | Note |\n|---|---|---|\n| Ada | Roth |  |\n| Ben | Ort | late |"),
    ],
)  # fmt: skip
def test_html_row_below_a_merged_header_is_a_header_or_data(rows, table):
    assert read_texts("a.html", f"<table>{rows}</table>") == [table]


@pytest.mark.parametrize(
    ("number", "format_", "text"),
    [
        ("-3", '0" days late";0" days early"', "3 days early"),
        ("0", '0" days late";0" days early";"on time"', "on time"),
        ("-0.05", '"▲"0%;"▼"0%', "▼5%"),
        ("-50", '0.00" DR";0.00" CR"', "50.00 CR"),
        ("-50", "0.00;[Red]0.00", "-50.00"),
        ("-50", '"$"#,##0_);\\("$"#,##0\\)', "-$50"),
        ("-5", '0" kg";-0" kg short"', "-5 kg short"),
        ("-5", '0" a;b"', "-5 a;b"),
        ("0", '0.00;-0.00;"-"??', "0.00"),
        ("500", "[<1]0%;0", "500"),
        ("-0.5", "[<1]0%;0", "-50%"),
        ("-500", '[>100]"high "0;"low "0', "-low 500"),
        ("-2", '[Green][>0]"up "0;[Red][<0]"down "0;0', "down 2"),
        ("1", '[=1]"Yes";[=0]"No"', "Yes"),
        ("7", '[=1]"Yes";[=0]"No"', "7"),
        ("-1500000", '0.0,,"M"', "-1500000"),
        ("-4", ";;;", "-4"),
        ("21341234", r"00000\-0000", "02134-1234"),
        ("12345678", r"000\-00\-0000", "012-34-5678"),
        ("2125550123", "[<=9999999]###-####;(###) ###-####", "(212) 555-0123"),
        ("612345678", '0#" "##" "##" "##" "##', "06 12 34 56 78"),
        ("1234567", "00-00", "12345-67"),
        ("1.5", "0.###", "1.5"),
        ("2", "0.##", "2"),
        ("1.5", "000.00#", "001.50"),
        ("3", "# ?/?", "3"),
        ("1200", "0E+00", "1200"),
    ],
)
def test_number_gets_the_section_of_its_format(number, format_, text):
    assert format_number(Decimal(number), format_) == text


def test_xlsx_has_negative_formats_and_east_asian_dates():
    data = create_xlsx([[-3, 45000]], [("A1", '0" late";0" early"'), ("B1", "mm-dd-yy")])
    data = rewrite_part(data, "xl/styles.xml", b'numFmtId="14"', b'numFmtId="31"')
    assert read_texts("a.xlsx", data) == ["3 early | 2023-03-15"]


@pytest.mark.parametrize(
    ("subject", "body", "text"),
    [
        ("Re: a", "On 1 May 2026, Ada wrote:\n> Can we ship\n> on Monday?\nYes.\n\n> > Old.\n> I want tin.\nNo.\n> Bye",
         "> Can we ship on Monday?\n\nYes.\n\n> I want tin.\n\nNo."),
        ("Re: a", "> Hello Ben,\n>\n> Is it paid?\n>\n> Ada\n\nYes.", "> Is it paid?\n\nYes."),
        ("Re: a", "Yes.\n\n> Is it paid?\n-- \nBen", "Yes."),
        ("Rates", "< 10 units: none\n> 100 units: 15 percent", "< 10 units: none\n> 100 units: 15 percent"),
        ("Re: a", "Rates:\n> 100 units: 15 percent\n\nAda wrote:\n> 5 are here.", "Rates:\n> 100 units: 15 percent"),
        ("Setup", "Type this:\n\n> make all\n\nThen wait.", "Type this:\n\n> make all\n\nThen wait."),
    ],
)  # fmt: skip
def test_mail_keeps_answered_questions_and_lines_that_are_no_history(subject, body, text):
    assert read_texts("a.eml", create_mail(body, Subject=subject)) == [text]


def test_mail_without_an_id_keeps_the_key_that_it_had_without_its_questions():
    data = create_mail("> Is it paid?\nYes.", Subject="Re: a").replace(b"Message-ID", b"X-ID")
    (line,) = read("a.eml", data)[1]
    assert line.stream == f"mail:{digest_texts('Zoë Adler', '2026-05-14T09:00:00+01:00', 'Yes.', '')}"
