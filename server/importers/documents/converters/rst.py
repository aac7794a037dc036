"""Convert reStructuredText by docutils. Nothing outside the file is read: no other file, address or configuration."""

from copy import copy

from bs4 import BeautifulSoup, Tag
from docutils import nodes
from docutils.core import publish_doctree

from server.importers.documents.converters.html_markdown import read_title, to_markdown
from server.importers.documents.converters.html_tabs import TAB_LABEL
from server.importers.documents.converters.markup import Conversion, remove_invisible
from server.importers.documents.converters.rst_sphinx import INCLUDED_FILES, OMISSION, accept_sphinx_markup
from server.importers.sources import decode_file

_SETTINGS = {
    "_disable_config": True,
    "file_insertion_enabled": False,
    "raw_enabled": False,
    "doctitle_xform": False,
    "docinfo_xform": False,
    "halt_level": 5,
    "warning_stream": False,
    "traceback": True,
}
_ERROR_LEVEL = 3
_TAGS = {
    "paragraph": "p", "caption": "p", "attribution": "p", "bullet_list": "ul", "enumerated_list": "ol",
    "list_item": "li", "field_list": "ul", "field": "li", "option_list": "ul", "option_list_item": "li",
    "definition_list": "dl", "term": "dt", "definition": "dd", "literal_block": "pre", "doctest_block": "pre",
    "literal": "code", "superscript": "sup", "table": "table", "row": "tr", "entry": "td", "tgroup": "tbody",
    "thead": "thead", "tbody": "tbody", "reference": "a", "image": "img", "line": "span", "field_name": "span",
    "classifier": "span", "label": "span", "option_group": "span", "option": "span", "option_string": "span",
    "option_argument": "span",
}  # fmt: skip
_AFFIXES = {
    "field_name": ("", ": "), "classifier": (" : ", ""), "label": ("[", "] "), "footnote_reference": ("[", "]"),
    "citation_reference": ("[", "]"), "option": ("", " "), "option_argument": (" ", ""),
}  # fmt: skip
_CONTINUATIONS = (nodes.field_body, nodes.description, nodes.footnote, nodes.citation)
"""Their first paragraph goes on in the line of their name."""


def convert_rst(data: bytes, encoding: str | None) -> Conversion:
    """Return a page, whose title is its first heading, as in Sphinx. What docutils can't parse stays as code."""
    text, decoding_notices = decode_file(data, encoding)
    if text.count("\0") > len(text) // 100:
        raise ValueError("binary data")

    with accept_sphinx_markup():
        settings = {**_SETTINGS, "line_length_limit": len(text) + 1}
        document = publish_doctree(remove_invisible(text), settings_overrides=settings)

    page = _Page(document)
    title = read_title(page.root.h1)
    marked = to_markdown(copy(page.root), marks_links=True)
    notices = [*(notice.text for notice in decoding_notices), *page.notices[:1]]
    return Conversion(title, to_markdown(page.root), notices, sorted(page.omissions), marked_markdown=marked)


class _Page:
    """A document as HTML. The writer of docutils would not do: it opens pictures and style sheets."""

    def __init__(self, document: nodes.document) -> None:
        self.root = BeautifulSoup("", "lxml")
        self.notices: list[str] = []
        self.omissions: set[str] = set()
        self._document = document
        self._add_children(document, self.root, 0)

    def _add_children(self, node: nodes.Element, parent: Tag, depth: int) -> None:
        for child in node.children:
            if isinstance(child, nodes.Element):
                self._add(child, parent, depth + isinstance(child, nodes.section))
            else:
                parent.append(child.astext())

    def _add(self, node: nodes.Element, parent: Tag, depth: int) -> None:
        if isinstance(node, nodes.system_message):
            self._add_unparsed(node, parent, depth)
            return
        if isinstance(node, nodes.comment | nodes.substitution_definition | nodes.colspec):
            self.omissions.update(filter(None, [node.get(OMISSION)]))
            return
        if "system-messages" in node["classes"] or _is_file_metadata(node):
            return

        tag = self.root.new_tag(_choose_tag(node, depth), attrs=self._read_attributes(node))
        parent.append(tag)
        prefix, suffix = _AFFIXES.get(node.tagname, ("", ""))
        tag.append(prefix)
        if (heading := self._find_heading(node)) and node.get("has_title") is False:
            tag.append(heading)
        else:
            self._add_children(node, tag, depth)
        tag.append(self.root.new_tag("br") if isinstance(node, nodes.line) else suffix)
        tag.smooth()

    def _add_unparsed(self, message: nodes.system_message, parent: Tag, depth: int) -> None:
        sources = list(message.findall(nodes.literal_block))
        if "disabled" in message[0].astext() or "deactivated" in message[0].astext():
            self.omissions.add(INCLUDED_FILES)
        elif message["level"] >= _ERROR_LEVEL and sources:
            self.notices.append(f"line {message.get('line', 1)}: this is not valid reStructuredText, and stays as code")
            self._add(sources[0], parent, depth)

    def _read_attributes(self, node: nodes.Element) -> dict[str, str]:
        heading = self._find_heading(node)
        attributes = {
            "href": f"#{heading}" if heading else node.get("refuri"),
            "alt": node.get("alt"),
            "start": node.get("start"),
            "rowspan": node.get("morerows", 0) + 1 if "morerows" in node else None,
            "colspan": node.get("morecols", 0) + 1 if "morecols" in node else None,
            TAB_LABEL: node.get("tab"),
        }
        return {name: str(value) for name, value in attributes.items() if value}

    def _find_heading(self, link: nodes.Element) -> str:
        """Return the heading in this file that a link leads to, if any."""
        if not isinstance(link, nodes.reference | nodes.inline):
            return ""
        target = self._document.ids.get(link.get("refid") or self._document.nameids.get(link.get("label")))
        return str(target[0].astext()) if isinstance(target, nodes.section) else ""


def _choose_tag(node: nodes.Element, depth: int) -> str:
    if isinstance(node, nodes.title):
        return f"h{min(depth, 6)}" if isinstance(node.parent, nodes.section) else "caption"
    if "label" in node:
        return "a"
    if isinstance(node, _CONTINUATIONS[:2]):
        return "span"
    if isinstance(node.parent, _CONTINUATIONS) and node is node.parent.next_node(nodes.paragraph):
        return "span"
    return _TAGS.get(node.tagname, "span" if isinstance(node, nodes.Inline) else "div")


def _is_file_metadata(node: nodes.Element) -> bool:
    """Return whether these are fields such as `:orphan:` at the top of a file, which Sphinx doesn't show."""
    is_at_top = isinstance(node, nodes.field) and isinstance(node.parent.parent, nodes.document)
    return is_at_top and node[0].astext() in ("orphan", "nosearch", "nocomments", "tocdepth")
