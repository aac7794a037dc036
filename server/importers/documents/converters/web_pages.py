"""Convert a file of HTML, without the navigation around its content. Nothing that it refers to is fetched."""

import codecs
import re
from contextlib import suppress
from copy import copy

from bs4 import Tag
from bs4.dammit import EncodingDetector

from memql.errors import Problem
from server.importers.documents.converters.html_markdown import (
    HEADINGS,
    is_local_address,
    parse_html,
    read_title,
    to_markdown,
)
from server.importers.documents.converters.html_tabs import label_tab_panels
from server.importers.documents.converters.markup import Conversion
from server.importers.lines import RefusedInputError
from server.importers.sources import decode_file, is_encoding

_NAVIGATION_ROLES = frozenset("navigation banner contentinfo search dialog menu menubar".split())
_NAVIGATION_NAMES = frozenset(
    "nav navbar navigation navheader navfooter nav-panel breadcrumb breadcrumbs breadcrumb-section toc "
    "table_of_contents sphinxsidebar headerlink hash-link copiable-anchor copiable-link mw-editsection skip-link "
    "cookie-banner linenos katex-html page-header-icon user-icon".split()
)
"""Classes and IDs, by convention and of common generators."""
_FRAME_NAMES = frozenset({"header", "footer", "sidebar", "aside", "menu"})
"""Tags, classes and IDs that are navigation if they mostly have links. Otherwise they may have a title or a warning."""
_BOXES = "input[type=checkbox i], [role=checkbox]"
_STATE_ATTRIBUTES = ("aria-checked", "data-checked", "data-task-state")


def convert_web_page(data: bytes, encoding: str | None) -> Conversion:
    """Return the content of a page. Its title is its only top heading, or else that of its window."""
    text, notices = decode_declared(data, EncodingDetector.find_declared_encoding(data, is_html=True), encoding)
    if text.count("\0") > len(text) // 100:
        raise ValueError("binary data")
    page = parse_html(text)
    if "from_name" in text and page.select_one(".history .message .from_name"):
        message = "Telegram's HTML export can't be read"
        raise RefusedInputError(Problem("UNSUPPORTED_FORMAT", message, "", "export the chat as JSON"))
    title, has_scripts = page.title.get_text() if page.title else "", page.script is not None
    _restore_notion_blocks(page)
    _mark_checkboxes(page)
    label_tab_panels(page)
    title = _remove_confluence_space(page) or title
    mains = page.find_all("main") or page.find_all(True, role="main")
    root = mains[0] if len(mains) == 1 and mains[0].get_text(strip=True) else page
    navigation = root.find_all(_is_navigation)
    omissions = ["menus, headers and footers of web pages"] if navigation or root is not page else []
    for tag in navigation:
        tag.extract()
    headings = root.find_all("h1", class_="page-title") or root.find_all("h1")
    if len(headings) == 1 and root.find(HEADINGS) is headings[0]:
        title = read_title(headings[0]) or title
    marked = to_markdown(copy(root), marks_links=True) if root.find("a", href=is_local_address) else ""
    if not (markdown := to_markdown(root)) and has_scripts:
        notices.append("it has no text without its scripts, which are not run; save it from a browser")
    return Conversion(title, markdown, notices, omissions, marked_markdown=marked)


def decode_declared(data: bytes, declared: str | None, encoding: str | None) -> tuple[str, list[str]]:
    """Decode a text that may name its encoding, and return it with notices. Unicode is tried first, since editors save
    as UTF-8 without changing the declaration. `encoding` is the user's choice."""
    if declared and is_encoding(declared):
        name = codecs.lookup(declared).name
        with suppress(UnicodeError, RefusedInputError):
            if name.startswith(("iso2022", "utf-7")):  # Their bytes are ASCII.
                return data.decode(name), []
            if not name.startswith(("utf", "ascii")):
                superset = {"iso8859-1": "cp1252", "gb2312": "gb18030", "shift_jis": "cp932", "euc_kr": "cp949"}
                return decode_file(data, encoding or superset.get(name, name))[0], []
    text, notices = decode_file(data, encoding)
    return text, [notice.text for notice in notices]


def _is_navigation(tag: Tag) -> bool:
    if tag.name in ("html", "body", *HEADINGS):
        return False
    if tag.name in ("nav", "noscript", "dialog", "ix:header") or tag.get("role") in _NAVIGATION_ROLES:
        return True
    if tag.name == "a" and tag.get_text(strip=True) in ("¶", "#", "§", "🔗"):
        return True
    if tag.name == "button":  # One that expands an answer has its question.
        return not (tag.has_attr("aria-expanded") or tag.find_parent(HEADINGS) or len(tag.get_text().split()) > 3)
    names = {name.lower() for name in [tag.name, *tag.get_attribute_list("class"), str(tag.get("id", ""))]}
    if not names & (_NAVIGATION_NAMES | _FRAME_NAMES) or tag.name == "tr" or tag.find("h1"):
        return False
    link_length = sum(len(link.get_text(strip=True)) for link in tag.find_all("a"))
    other_length = len(tag.get_text(strip=True)) - link_length
    # A chapter about navigation has that ID too.
    return other_length < link_length or bool(names & _NAVIGATION_NAMES and not tag.find(["p", *HEADINGS]))


def _remove_confluence_space(page: Tag) -> str:
    """Take the space out of the heading "Space : Page" of a page from Confluence. Return what remains, if any."""
    heading = page.select_one("#title-heading #title-text")
    if heading is None:
        return ""

    title = " ".join(heading.get_text().split())
    # Both names may have a colon, so the first breadcrumb says where the space ends.
    breadcrumb = page.select_one("#breadcrumbs a")
    space = " ".join(breadcrumb.get_text().split()) if breadcrumb else title.partition(" : ")[0]
    heading.string = name = title.removeprefix(f"{space} : ")
    return name


def _mark_checkboxes(page: Tag) -> None:
    """Write out the state of tasks and boxes that have it only in a class or an attribute."""
    for task in page.find_all(_is_task):
        own_boxes = (box for box in task.select(_BOXES) if box.find_parent("li") is task or task.name != "li")
        if next(own_boxes, None):
            continue

        states = {str(task.get(name)).lower() for name in _STATE_ATTRIBUTES} | {*task.get_attribute_list("class")}
        mark = "[x] " if states & {"true", "done", "checked"} else "[-] " if "mixed" in states else "[ ] "
        if task.name in ("button", "input") or not task.get_text(strip=True):
            task.replace_with(mark + task.get_text())
        elif first_text := task.find(string=re.compile(r"\S")):
            first_text.replace_with(mark + str(first_text).lstrip())


def _is_task(tag: Tag) -> bool:
    if tag.get("role") in ("checkbox", "switch"):
        return tag.has_attr("aria-checked")
    if tag.name == "li" and (tag.has_attr("data-inline-task-id") or tag.has_attr("data-checked")):
        return True
    is_in_list = tag.name == "li" and tag.parent and "inline-task-list" in tag.parent.get_attribute_list("class")
    return bool(is_in_list) or tag.has_attr("data-task-state")


def _restore_notion_blocks(page: Tag) -> None:
    """Write out what Notion's export shows only by its styles, and join its lists, which have one item each."""
    if not page.find("div", class_="page-body"):
        return
    for box in page.select(".checkbox-on, .checkbox-off"):
        box.replace_with("[x]" if "checkbox-on" in box.get_attribute_list("class") else "[ ]")
    for icon in page.select(".callout > div > .icon"):
        icon.extract()
    for value in page.select(".selected-value + .selected-value"):
        value.insert(0, ", ")
    for wrapper in page.find_all("div", style=re.compile(r"display: ?contents")):
        wrapper.unwrap()
    for list_ in page.select(".bulleted-list + .bulleted-list, .to-do-list + .to-do-list"):
        if previous := list_.find_previous_sibling(True):
            previous.extend(list(list_.extract().children))
