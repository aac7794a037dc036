"""Convert an OpenDocument text, with its tracked changes accepted. Its elements map almost one to one to HTML's."""

import re
from collections import Counter
from collections.abc import Iterator
from html import escape
from xml.etree.ElementTree import Element
from zipfile import ZipFile

from defusedxml.ElementTree import fromstring

from memql.errors import Problem
from server.importers.documents.converters.docx_numbering import format_counter
from server.importers.documents.converters.html_markdown import parse_html, read_title, to_markdown
from server.importers.documents.converters.markup import Conversion
from server.importers.documents.converters.office import open_package
from server.importers.lines import RefusedInputError

_UNREAD_ELEMENTS = {
    "annotation": "comments",
    "tracked-changes": "tracked deletions",
    "table-of-content": "tables of contents",
    "image": "pictures",
    "object": "charts, equations and embedded files",
    "object-ole": "charts, equations and embedded files",
    "control": "entries in forms",
}
_NO_TEXT = {"forms", "covered-table-cell", "number", "ruby-text", "script", "desc", "hidden-paragraph"}
_SPACES = {"s": " ", "tab": " ", "line-break": "<br>", "page-number": ""}
_NUMBER_FORMATS = {"a": "lowerLetter", "A": "upperLetter", "i": "lowerRoman", "I": "upperRoman"}
_MAX_REPEATS = 100
"""Copies of a row or a cell. Only empty ones have more."""


def convert_odt(data: bytes) -> Conversion:
    """Return the text of a document. It has no pages: these depend on the program that shows it."""
    package = open_package(data, "ODT")
    if "META-INF/manifest.xml" in package.namelist() and b"encryption-data" in package.read("META-INF/manifest.xml"):
        raise RefusedInputError(Problem("PASSWORD_PROTECTED", "the file has a password", "", "save a copy without it"))
    content, styles = _read_part(package, "content.xml"), _read_part(package, "styles.xml")
    if (body := content.find("body/text")) is None:
        raise ValueError("no text document")
    writer = _HtmlWriter(styles, content)
    page = parse_html(writer.convert(body) + "".join(writer.notes))
    if any("".join(each.itertext()).strip() for each in styles.iter("master-page")):
        writer.omissions.add("headers and footers")
    omissions = [f"{each} of OpenDocument files" for each in sorted(writer.omissions)]
    return Conversion(read_title(page.select_one("h1.title")), to_markdown(page), omissions=omissions)


def _read_part(package: ZipFile, name: str) -> Element:
    """Return a part without its namespaces."""
    root: Element = fromstring(package.read(name) if name in package.namelist() else "<none/>")
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2]
        element.attrib = {key.rpartition("}")[2]: value for key, value in element.attrib.items()}
    return root


class _HtmlWriter:
    """Converts elements, and collects their footnotes and what is left out."""

    def __init__(self, *parts: Element) -> None:
        self.notes: list[str] = []
        self.omissions: set[str] = set()
        self._styles = {each.get("name"): each for part in parts for each in part.iter("style")}
        self._list_styles = {each.get("name"): each for part in parts for each in part.iter("list-style")}
        self._outline_style = parts[0].find(".//outline-style")
        self._outline_counts = Counter[int]()
        self._list_counts: dict[str | None, Counter[int]] = {}
        """The numbers that lists have reached, by the IDs of the lists and by the names of their styles."""
        self._lists: list[tuple[Element | None, Counter[int]]] = []

    def convert(self, element: Element, *, is_struck: bool = False) -> str:
        tag = element.tag
        if tag in _UNREAD_ELEMENTS:
            self.omissions.add(_UNREAD_ELEMENTS[tag])
        if tag in _UNREAD_ELEMENTS or tag in _NO_TEXT or tag in _SPACES:
            return _SPACES.get(tag, "")
        if _is_hidden(element) or self._read_property(element, "display") == "none":
            self.omissions.add("hidden texts")
            return ""
        if tag == "hidden-text":
            return _convert_text(element.text or element.get("string-value"), is_struck=is_struck)
        if tag == "list":
            return self._convert_list(element)
        if tag == "note":
            label = f"[{escape(element.findtext('note-citation', ''))}]"
            text = "".join(map(self.convert, element.findall("note-body")))
            self.notes.append(f'<ul><li data-marker="{label}">{text}</li></ul>')
            return label
        if line := self._read_property(element, "text-line-through-style"):
            is_struck = line != "none"
        html = _convert_text(element.text, is_struck=is_struck) + "".join(
            self.convert(child, is_struck=is_struck) + _convert_text(child.tail, is_struck=is_struck)
            for child in element
        )
        return self._enclose(element, html)

    def _enclose(self, element: Element, html: str) -> str:
        match element.tag:
            case "p" | "h" if any(each.get("name") == "Title" for each in self._find_styles(element)):
                return f"<h1 class=title>{html}</h1>"
            case "h":
                level = int(element.get("outline-level", 1))
                is_numbered = not self._lists and element.get("is-list-header") != "true"
                number = _count(self._outline_style, self._outline_counts, level) if is_numbered else ""
                return f"<h{min(level + 1, 6)}>{escape(number)} {html}</h{min(level + 1, 6)}>"
            case "p":
                return f"<p>{html}</p>"
            case "span" if re.match(r"super|[1-9]", self._read_property(element, "text-position")):
                return f"<sup>{html}</sup>"
            case "a":
                return f'<a href="{escape(element.get("href", ""))}">{html}</a>'
            case "title":  # of a picture, or the field with that of the document
                return f" {html} "
            case "table":
                return f"<table>{html}</table>"
            case "table-row":
                return f"<tr>{html}</tr>" * min(int(element.get("number-rows-repeated", 1)), _MAX_REPEATS)
            case "table-cell":
                columns, rows = (int(element.get(f"number-{each}-spanned", 1)) for each in ("columns", "rows"))
                count = min(int(element.get("number-columns-repeated", 1)), _MAX_REPEATS)
                return f"<td colspan={columns} rowspan={rows}>{html}</td>" * count
        return html

    def _convert_list(self, element: Element) -> str:
        name = element.get("style-name")
        if self._lists:
            style, counts = self._list_styles.get(name, self._lists[-1][0]), self._lists[-1][1]
        else:
            previous = element.get("continue-list") or (name if element.get("continue-numbering") == "true" else "")
            style, counts = self._list_styles.get(name), self._list_counts.get(previous, Counter())
            self._list_counts[name] = self._list_counts[element.get("id")] = counts
        self._lists.append((style, counts))
        html = ""
        for item in element:
            has_text = item.tag == "list-item" and len(item) and item[0].tag != "list"
            marker = escape(_count(style, counts, len(self._lists), item.get("start-value"))) if has_text else ""
            text = self.convert(item)
            if has_text and item[0].tag != "h":
                html += f'<li data-marker="{marker or "-"}">{text}</li>'
            else:  # Numbered headings are items too, and so is what only encloses a deeper level.
                html += f"</ul>{text.replace('>', f'>{marker}', 1)}<ul>"
        self._lists.pop()
        return f"<ul>{html}</ul>".replace("<ul></ul>", "")

    def _find_styles(self, element: Element) -> Iterator[Element]:
        """Yield the style of an element, and those from which it inherits."""
        names, name = set(), element.get("style-name")
        while name not in names and (style := self._styles.get(name)) is not None:
            yield style
            names.add(name)
            name = style.get("parent-style-name")

    def _read_property(self, element: Element, name: str) -> str:
        if element.tag not in ("p", "h", "span"):
            return ""
        values = (each.get(name) for style in self._find_styles(element) for each in style.findall("text-properties"))
        return next(filter(None, values), "")


def _is_hidden(element: Element) -> bool:
    """Return whether a section, field or paragraph is hidden. `is-hidden` has the last result of its condition."""
    if element.tag in ("p", "h", "span", "a"):  # A field hides its own paragraph, and none around a note or a frame.
        return any(_is_hidden(each) for each in element if each.tag in ("span", "a", "hidden-paragraph"))
    return element.get("is-hidden") == "true" or (element.tag == "section" and element.get("display") == "none")


def _convert_text(text: str | None, *, is_struck: bool) -> str:
    html = escape(re.sub(r"[ \t\r\n]+", " ", text or ""))
    return f"<s>{html}</s>" if is_struck else html


def _count(style: Element | None, counts: Counter[int], level: int, start: str | None = None) -> str:
    """Count an item, and return its number, such as "2.a)", or nothing if it has none."""
    levels = {int(each.get("level", 1)): each for each in ([] if style is None else style)}
    for deeper in [each for each in counts if each > level]:
        del counts[deeper]
    if (own := levels.get(level)) is None or not own.get("num-format"):
        return ""
    counts[level] = int(start or (counts[level] + 1 if level in counts else own.get("start-value", "1")))
    numbers = (
        format_counter(counts.get(each, 1), _NUMBER_FORMATS.get(levels[each].get("num-format", ""), "decimal"))
        for each in range(max(level - int(own.get("display-levels", 1)), 0) + 1, level + 1)
        if each in levels and levels[each].get("num-format")
    )
    return own.get("num-prefix", "") + ".".join(numbers) + own.get("num-suffix", "")
