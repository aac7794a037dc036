"""Convert elements of HTML to Markdown that is meant to be searched and read: no emphasis, and few escapes."""

import re
from collections.abc import Callable
from typing import cast
from urllib.parse import quote

from bs4 import BeautifulSoup, Tag
from bs4.element import PageElement, PreformattedString
from markdownify import MarkdownConverter

from server.importers.documents.converters.html_tabs import TAB_LABEL
from server.importers.documents.converters.markup import (
    COVERED,
    escape_text,
    format_code,
    format_table,
    is_number,
    remove_invisible,
)
from server.importers.documents.converters.struck_html import mark_struck_text
from server.importers.documents.links import mark_link
from server.importers.documents.sections import TAB_END, TAB_START, format_tab_start

HEADINGS = ["h1", "h2", "h3", "h4", "h5", "h6"]

_NO_TEXT = ["head", "title", "script", "style", "template", "svg", "iframe", "canvas", "video", "audio", "select", "rt"]
_BLOCKS = "address aside center details dl fieldset figure footer form header legend main nav".split()
_ESCAPE = "\x01"
"""Becomes a backslash if its text turns out to begin a line."""
_STRIKE_START, _STRIKE_END = "\x02", "\x03"
"""Become ~~, except between two struck texts that follow each other."""
_MAX_SPAN = 1_000
_MAX_CELL_CHARACTERS = 3_000
"""A table with a longer cell lays out a page."""


def parse_html(text: str) -> BeautifulSoup:
    # Browsers show what follows the end of the page, and lxml would drop it.
    page = BeautifulSoup(re.sub(r"(?i)</(?:body|html)\s*>", "", remove_invisible(text)), "lxml")
    mark_struck_text(page)
    return page


def read_title(heading: Tag | None) -> str:
    """Return the text of a heading without what is struck out."""
    return "".join(text for text in heading.strings if not text.find_parent("s")).strip() if heading else ""


def is_local_address(address: str | None) -> bool:
    """Return whether a link leads to a page of the same site, or to a place in its own."""
    return bool(address and address.strip(" #")) and not re.match(r"(?i)\s*[a-z][a-z\d+.-]*:", address or "")


def to_markdown(root: Tag, *, marks_links: bool = False) -> str:
    """Return the content of an element, which this changes. Items may have a `data-marker`, such as "(a)".
    Of a link within its site only the words remain, with `marks_links` between marks."""
    for node in list(root.descendants):
        if isinstance(node, PreformattedString) or (isinstance(node, Tag) and node.name in _NO_TEXT):
            node.extract()
    for formula in root.find_all("math"):  # Without its layout, 2 to the power of 3 would be 23.
        if source := formula.find("annotation", encoding="application/x-tex"):
            formula.replace_with(f"${source.get_text().strip()}$")
    for tag in root.find_all(_BLOCKS):
        tag.name = "div"
    for panel in root.find_all(True, attrs={TAB_LABEL: True}):
        panel.wrap(Tag(name="tab", attrs={TAB_LABEL: str(panel.attrs.pop(TAB_LABEL))}))
    for table in filter(_is_layout, root.find_all("table")):
        rows = _find_rows(table)
        for tag in [table, *rows, *(cell for row in rows for cell in _find_cells(row))]:
            tag.name = "div"
    for list_ in root.find_all("ol"):
        number = _read_number(list_, "start", 1) - 1
        for item in list_.find_all("li", recursive=False):
            number = _read_number(item, "value", number + 1)
            item.attrs.setdefault("data-marker", f"{number}.")
    converter = (_LinkMarker if marks_links else _Converter)(
        heading_style="atx", strip=["b", "strong", "i", "em", "tr", "caption"], wrap=True, wrap_width=None
    )
    markdown = re.sub(f"(?m)^( *){_ESCAPE}", r"\1\\", converter.convert_soup(cast(BeautifulSoup, root)))
    markdown = re.sub(f"{_STRIKE_END}( *){_STRIKE_START}", r"\1", markdown)
    markdown = markdown.replace(_STRIKE_START, "~~").replace(_STRIKE_END, "~~")
    return "\n".join(line.rstrip() for line in remove_invisible(markdown).split("\n")).strip()


class _Converter(MarkdownConverter):
    process_element: Callable[[PageElement, set[str]], str]

    def escape(self, text: str, parent_tags: set[str]) -> str:
        return text if "_inline" in parent_tags else escape_text(text, _ESCAPE)

    def convert_a(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        address, label = str(el.get("href", "")), text.strip()
        is_useful = address.startswith(("http:", "https:", "mailto:")) and len(address) < 200
        if not label or not is_useful or "\n" in label or parent_tags & {"_noformat", *HEADINGS}:
            return text
        is_address = address.rstrip("/").endswith(label.rstrip("/")) and "." in label
        return text if is_address else text.replace(label, f"[{label}]({address})")

    def convert_img(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        description = " ".join(str(el.get("alt", "")).split())
        return f"[image: {description}]" if description else ""

    def convert_input(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        return ("[x] " if el.has_attr("checked") else "[ ] ") if str(el.get("type")).lower() == "checkbox" else ""

    def convert_tab(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        if not (label := str(el.get(TAB_LABEL, ""))) or not text.strip():
            return text
        if "_inline" in parent_tags:
            return f" {label}: {text.strip()} "
        if "blockquote" in parent_tags:
            return f"\n\n{label}:\n\n{text.strip()}\n\n"
        return f"\n\n{format_tab_start(label)}\n\n{text.strip()}\n\n{TAB_END}\n\n"

    def convert_s(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        return re.sub(r"\S(?:.*\S)?", rf"{_STRIKE_START}\g<0>{_STRIKE_END}", text)

    def convert_sup(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        return f"^{text}" if text.strip().lstrip("-−")[:1].isdigit() else text  # 10³ is not 103.

    def convert_pre(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        code = text.strip("\r\n").rstrip()
        return f" {code} " if "_inline" in parent_tags or not code else f"\n\n{format_code(code)}\n\n"

    def convert_summary(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        """Make the question of a collapsed answer its heading."""
        is_plain = parent_tags & {"li", "_inline"} or el.find(HEADINGS)
        return f"\n\n{text}\n\n" if is_plain else f"\n\n###### {' '.join(text.split())}\n\n"

    def convert_dd(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        return f"\n{text.strip()}\n\n"

    def convert_li(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        marker, text = str(el.get("data-marker", "-")), text.strip()
        if not re.fullmatch(r"-|\d+[.)]", marker):
            marker, text = "-", f"{marker} {text}"
        if text.startswith(TAB_START):
            text = f"\n{text}"
        return f"{marker} {_indent_item(text, len(marker) + 1)}\n" if text else ""

    def convert_td(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        el["data-text"] = " ".join(text.split())
        return f" {text} "

    convert_th = convert_td

    def convert_table(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        """Repeat a cell in each row that it spans: markdownify would move the cells beside it to the wrong columns."""
        if "_inline" in parent_tags:
            return text
        rows = _find_rows(el)
        grid: list[dict[int, str]] = [{} for _ in rows]
        for index, row in enumerate(rows):
            column = 0
            for cell in _find_cells(row):
                while column in grid[index]:
                    column += 1
                width = min(_read_number(cell, "colspan", 1), _MAX_SPAN)
                for cells in grid[index : index + max(_read_number(cell, "rowspan", 1), 1)]:
                    cells.update(dict.fromkeys(range(column, column + width), COVERED))
                    cells[column] = str(cell.get("data-text", ""))
        _join_amounts(grid)
        table = format_table([[cells.get(column, "") for column in range(max(cells) + 1)] for cells in grid if cells])
        others = (each for each in el.children if not isinstance(each, Tag) or not (each.name == "tr" or each.tr))
        caption = "".join(self.process_element(each, parent_tags) for each in others).strip()
        return f"\n\n{caption}\n\n{table}\n\n" if caption else f"\n\n{table}\n\n"


class _LinkMarker(_Converter):
    def convert_a(self, el: Tag, text: str, parent_tags: set[str]) -> str:
        address, words = str(el.get("href", "")).strip(), text.strip().partition("\n")[0].rstrip()
        if not (words and is_local_address(address)) or parent_tags & {*HEADINGS}:
            return super().convert_a(el, text, parent_tags)
        return text.replace(words, mark_link(quote(address, safe="%/#?&=:+"), words), 1)


def _indent_item(text: str, width: int) -> str:
    """Indent the further lines of a list's item. Its tabs stay at the margin, where their labels are headings."""
    first, *others = text.split("\n")
    lines = [first]
    depth = 0
    for line in others:
        depth += line.startswith(TAB_START)
        lines.append(line if depth else " " * width + line)
        depth -= line == TAB_END
    return "\n".join(lines)


def _join_amounts(grid: list[dict[int, str]]) -> None:
    """Join "$", "(5" and ")", which financial reports align in three cells, and move the header above the result."""
    symbol_columns = set()
    for cells in grid:
        for column in sorted(cells):
            if cells[column] in ("$", "€", "£") and is_number(cells.get(column + 1, "")):
                symbol_columns.add(column)
            elif cells[column] in (")", ")%") and cells.get(column - 1):
                cells[column - 1], cells[column] = cells[column - 1] + cells[column], ""
    for column in symbol_columns:
        if all(len(cells.get(column, "")) < 2 or not cells.get(column + 1) for cells in grid):
            for cells in grid:
                cells[column + 1] = cells.pop(column, "") + cells.get(column + 1, "")


def _is_layout(table: Tag) -> bool:
    rows = [_find_cells(row) for row in _find_rows(table)]
    cells = [cell for row in rows for cell in row]
    has_stray_cells = len(cells) != sum(cell.find_parent("table") is table for cell in table.find_all(["td", "th"]))
    if has_stray_cells or table.get("role") == "presentation" or all(len(row) < 2 for row in rows):
        return True
    if any(cell.name == "th" for cell in cells):
        return False
    is_grid = sum(len(row) > 1 for row in rows) > 1
    return any(
        len(cell.get_text()) > _MAX_CELL_CHARACTERS or (not is_grid and cell.find(["table", "pre", *HEADINGS]))
        for cell in cells
    )


def _find_rows(table: Tag) -> list[Tag]:
    return [row for row in table.find_all("tr") if row.find_parent("table") is table]


def _find_cells(row: Tag) -> list[Tag]:
    return list(row.find_all(["td", "th"], recursive=False))


def _read_number(tag: Tag, name: str, default: int) -> int:
    return int(value) if (value := str(tag.get(name, "")).strip()).isdecimal() else default
