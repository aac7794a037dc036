"""Convert a PowerPoint presentation by python-pptx: each slide is a page, and its title a heading."""

import io
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from decimal import Decimal
from html import escape
from itertools import groupby
from typing import Any
from unicodedata import bidirectional

from defusedxml.ElementTree import fromstring
from openpyxl.styles.numbers import is_date_format
from openpyxl.utils.datetime import MAC_EPOCH, WINDOWS_EPOCH, from_excel
from pptx.enum.shapes import PP_PLACEHOLDER
from pptx.oxml.ns import qn
from pptx.package import Package
from pptx.shapes.graphfrm import GraphicFrame
from pptx.shapes.group import GroupShape

from server.importers.documents.converters.html_markdown import parse_html, to_markdown
from server.importers.documents.converters.markup import Conversion
from server.importers.documents.converters.number_formats import format_number
from server.importers.documents.converters.office import check_not_strict, open_package
from server.importers.documents.converters.slide_layout import Box, sort_boxes
from server.importers.documents.sections import PAGE_END

_MARGINS = (PP_PLACEHOLDER.DATE, PP_PLACEHOLDER.FOOTER, PP_PLACEHOLDER.HEADER, PP_PLACEHOLDER.SLIDE_NUMBER)
_TITLES = (PP_PLACEHOLDER.TITLE, PP_PLACEHOLDER.CENTER_TITLE, PP_PLACEHOLDER.VERTICAL_TITLE)
_BODIES = (PP_PLACEHOLDER.OBJECT, PP_PLACEHOLDER.BODY)
_UNREAD_ELEMENTS = {"pic": "pictures", "oMath": "equations", "oleObj": "embedded files"}


def convert_pptx(data: bytes) -> Conversion:
    """Return the visible slides with their notes. Shapes are in the order in which they stand."""
    package = open_package(data, "PPTX")
    check_not_strict(package, "PPTX", "PowerPoint Presentation")
    omissions = {"comments"} if any(name.startswith("ppt/comments/") for name in package.namelist()) else set()
    # Unlike `pptx.Presentation`, this also opens slide shows and templates.
    main_part: Any = Package.open(io.BytesIO(data)).main_document_part
    pages, hidden, title = list[str](), [], ""
    for number, slide in enumerate(main_part.presentation.slides, 1):
        if slide.element.get("show") in ("0", "false"):
            hidden.append(str(number))
            pages.append("")
            continue
        omissions |= {
            text for name, text in _UNREAD_ELEMENTS.items() if slide.element.find(f".//{{*}}{name}") is not None
        }
        heading, body = _convert_slide(slide, omissions)
        title = heading if number == 1 else title
        pages.append(f"# {heading or f'Slide {number}'}\n\n{body}" if heading or body else "")
    notices = [f"hidden slides were left out: {', '.join(hidden)}"] if hidden else []
    markdown = "".join(f"{page}\n\n{PAGE_END}" for page in pages)
    return Conversion(title, markdown, notices, [f"{each} of PowerPoint files" for each in sorted(omissions)])


def _convert_slide(slide: Any, omissions: set[str]) -> tuple[str, str]:
    """Return the title and the rest as Markdown. Add what is left out to `omissions`."""
    for alternatives in slide.element.findall(".//{*}AlternateContent"):  # python-pptx would skip their shapes.
        for shape in alternatives.findall("{*}Choice[1]/*"):
            alternatives.addprevious(shape)
        alternatives.getparent().remove(alternatives)
    _resolve_links(slide)
    heading, blocks = "", []
    for shape in _walk(slide.shapes, omissions):
        kind = shape.placeholder_format.type if shape.is_placeholder else None
        if kind in _MARGINS:
            omissions.add("headers and footers")
        elif kind in _TITLES and shape.has_text_frame and not heading:
            heading = " ".join(map(_convert_runs, shape.element.iter(qn("a:p"))))
        elif isinstance(shape, GraphicFrame):
            blocks.append(_convert_frame(shape, omissions))
        else:
            is_list = kind in _BODIES and shape.has_text_frame and len(shape.text_frame.paragraphs) > 1
            blocks.append(_convert_paragraphs(shape.element, has_bullets=is_list))
            if address := _read_address(shape.element, "*/{*}cNvPr"):  # The whole shape is a button.
                blocks.append(f'<p><a href="{address}">{address}</a></p>')
    # Labels and their figures are often in boxes of their own, and mean little as sections of their own.
    html = "".join(blocks).replace("</p><p>", "<br>")
    frame = slide.notes_slide.notes_text_frame if slide.has_notes_slide else None
    if frame and frame.text.strip():
        _resolve_links(slide.notes_slide)
        html += f"<p>Speaker notes:</p>{_convert_paragraphs(frame._txBody)}"
    return " ".join(to_markdown(parse_html(heading)).split()), to_markdown(parse_html(html))


def _walk(shapes: Iterable[Any], omissions: set[str]) -> Iterator[Any]:
    """Yield the visible shapes that have content, in reading order. A group stays together."""
    body = []
    for shape in shapes:
        if not shape.element.xpath(".//a:t[normalize-space()] | .//a:graphic"):
            continue
        if shape.element.xpath("./*/p:cNvPr[@hidden='1' or @hidden='true']"):
            omissions.add("hidden shapes")
        elif shape.is_placeholder and shape.placeholder_format.type in (*_TITLES, *_MARGINS):
            yield shape
        else:
            body.append(shape)
    for shape in _sort_shapes(body):
        yield from _walk(shape.shapes, omissions) if isinstance(shape, GroupShape) else [shape]


def _sort_shapes(shapes: Sequence[Any]) -> Sequence[Any]:
    boxes = [Box(number, each.left, each.top, each.width, each.height) for number, each in enumerate(shapes)]
    if any(None in box for box in boxes):
        return shapes
    directions = Counter(
        bidirectional(letter) for each in shapes for letter in "".join(each.element.xpath(".//a:t/text()"))
    )
    if directions["R"] + directions["AL"] > directions["L"]:  # Hebrew and Arabic begin at the right.
        boxes = [box._replace(left=-box.left - box.width) for box in boxes]
    return [shapes[box.number] for box in sort_boxes(boxes)]


def _resolve_links(page: Any) -> None:
    """Note the address of each link of a slide or its notes in the link's element, which has only a relation's ID."""
    for link in page.element.iter(qn("a:hlinkClick")):
        relation = page.part.rels.get(link.get(qn("r:id")))
        link.set("href", relation.target_ref if relation and relation.is_external else "")


def _read_address(element: Any, path: str = "{*}rPr") -> str:
    link = element.find(f"{path}/{{*}}hlinkClick")
    return "" if link is None else escape(link.get("href", ""))


def _convert_paragraphs(element: Any, *, has_bullets: bool = False) -> str:
    """Return HTML. `has_bullets` applies to the paragraphs that don't say so themselves."""
    html, lists = "", list[str]()
    for paragraph in element.iter(qn("a:p")):
        if not (text := _convert_runs(paragraph)).strip():
            continue
        properties = paragraph.find("{*}pPr")
        marks = {} if properties is None else {each.tag.rpartition("}")[2]: each for each in properties}
        is_item = "buNone" not in marks and (has_bullets or marks.keys() & {"buChar", "buBlip", "buAutoNum"})
        level = 0 if properties is None else int(properties.get("lvl", 0))
        depth, tag = (min(level, len(lists)) + 1 if is_item else 0), "ol" if "buAutoNum" in marks else "ul"
        while len(lists) > depth or (len(lists) == depth > 0 and lists[-1] != tag):
            html += f"</li></{lists.pop()}>"
        if len(lists) < depth:
            lists.append(tag)
            html += f'<{tag} start="{int(marks["buAutoNum"].get("startAt", 1)) if tag == "ol" else 1}"><li>{text}'
        else:
            html += f"</li><li>{text}" if depth else f"<p>{text}</p>"
    return html + "".join(f"</li></{tag}>" for tag in reversed(lists))


def _convert_runs(paragraph: Any) -> str:
    html = ""
    for address, runs in groupby(paragraph, _read_address):
        text = "".join(map(_convert_run, runs))
        html += f'<a href="{address}">{text}</a>' if address else text
    return html


def _convert_run(run: Any) -> str:
    text = "<br>" if run.tag == qn("a:br") else escape(run.findtext(qn("a:t")) or "")
    if (properties := run.find("{*}rPr")) is not None:
        text = f"<sup>{text}</sup>" if float(properties.get("baseline", "0").rstrip("%")) > 0 else text
        text = f"<s>{text}</s>" if properties.get("strike", "noStrike") != "noStrike" else text
    return text


def _convert_frame(shape: Any, omissions: set[str]) -> str:
    """Return a table, the figures of a chart, or the texts of a diagram."""
    if shape.has_table:
        rows = ("".join(_convert_cell(cell) for cell in row.cells if not cell.is_spanned) for row in shape.table.rows)
        return f"<table>{''.join(f'<tr>{row}</tr>' for row in rows)}</table>"
    if (diagram := shape.element.find(".//{*}relIds")) is not None:
        return _convert_paragraphs(fromstring(shape.part.related_part(diagram.get(qn("r:dm"))).blob), has_bullets=True)
    if shape.element.find(".//{*}chart") is None:
        return ""
    with suppress(ValueError, NotImplementedError):  # python-pptx doesn't know all kinds of charts.
        if all(len(plot.categories) for plot in shape.chart.plots):
            return _convert_chart(shape.chart)
    omissions.add("some kinds of charts")
    return ""


def _convert_cell(cell: Any) -> str:
    return f"<th colspan={cell.span_width} rowspan={cell.span_height}>{_convert_paragraphs(cell._tc)}</th>"


def _convert_chart(chart: Any) -> str:
    html = _convert_paragraphs(chart.chart_title.element) if chart.has_title else ""
    for labels, plots in groupby(chart.plots, _read_categories):
        columns = [["Category", *labels], *(_read_series(each, len(labels)) for plot in plots for each in plot.series)]
        rows = ("".join(f"<th>{escape(cell)}</th>" for cell in row) for row in zip(*columns, strict=True))
        html += f"<table>{''.join(f'<tr>{row}</tr>' for row in rows)}</table>"
    return html


def _read_categories(plot: Any) -> list[str]:
    labels = [" ".join(levels) for levels in plot.categories.flattened_labels]
    if is_date_format(plot._element.findtext(".//{*}cat//{*}formatCode")):
        is_from_1904 = plot._element.xpath("/c:chartSpace/c:date1904[not(@val='0' or @val='false')]")
        epoch = MAC_EPOCH if is_from_1904 else WINDOWS_EPOCH
        return [label and str(from_excel(float(label), epoch)).removesuffix(" 00:00:00") for label in labels]
    return labels


def _read_series(series: Any, count: int) -> list[str]:
    format_ = series._element.findtext("{*}val//{*}formatCode") or ""
    values = ["" if value is None else format_number(Decimal(f"{value:.15g}"), format_) for value in series.values]
    return [series.name, *(values + [""] * count)[:count]]
