"""Find what the page of an MDX file doesn't show: imports, exports, comments and the tags of components."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from server.importers.documents.sections import TAB_END, format_tab_start

STATEMENT = re.compile(
    r"""(?mx)^(?:import\s+(?:[\w$*,\ ]{0,200}(?:\{[^{}]{0,2000}\}\s*)?\bfrom\s*)?["'][^"'\n]+["'];?[ \t]*$
    |export\s+(?:(?:const|let|var)\s+[\w$]+\s*=|default\s|(?:async\s+)?function\b|class\s+[A-Z]|[{*]))"""
)
COMMENT = r"\{\s*/\*(?:(?!\{\s*/\*)[\s\S])*?\*/\s*\}"
TAG_START = r"</?(?:[A-Z][\w.]*|div|span|section|details|summary|p)(?=[\s/>])|</?(?=>)"
"""Other tags of HTML stay, as in Markdown: they are links, anchors and tables."""

_MAX_TAG_CHARACTERS = 20_000
_MAX_DEPTH = 20
_STRING = r"""\"[^"\n]*+"|'[^'\n]*+'|`[^`]*+`"""
_TAG_PART = re.compile(rf"""=\s*(?:"[^"]*+"|'[^']*+')|{_STRING}|[{{}}<>]""")
_STATEMENT_PART = re.compile(rf"{_STRING}|[(\[{{}}\])]|\n(?=[ \t]*\n)")
_ATTRIBUTE = re.compile(r"""(?<![\w-])([\w-]++)\s*=\s*\{?\s*(?:"([^"]*)"|'([^']*)')""")
_SHOWN_ATTRIBUTES = "title label heading header name path term question summary caption description text alt".split()
_TABS = ("TabItem", "Tab", "Tabs.Tab", "TabPanel")


@dataclass(slots=True)
class Element:
    """A tag that is open. `line` is where it ends, from 0. A group of tabs may have their `labels`, by their values."""

    name: str
    line: int
    is_tab: bool = False
    labels: dict[str, str] = field(default_factory=dict)
    tab_count: int = 0


class Components:
    """Replaces the tags of a file, in their order. `bodies` are the closed elements with their last lines."""

    def __init__(self) -> None:
        self.bodies: list[tuple[Element, int]] = []
        self._open: list[Element] = []

    def replace_tag(self, tag: str, line: int) -> str:
        """Return the words that a tag shows, or the beginning or the end of a tab. The tag begins in this line."""
        name = re.split(r"[\s/>]", tag.lstrip("</"), maxsplit=1)[0]
        if tag.startswith("</"):
            return self._close(name, line)

        attributes = {match[1]: match[2] or match[3] or "" for match in reversed(list(_ATTRIBUTE.finditer(tag)))}
        element = Element(name, line + tag.count("\n"), labels=dict(_read_labels(tag)))
        if not tag.endswith("/>") and len(self._open) < _MAX_DEPTH:
            label = self._find_label(attributes) if name in _TABS else ""
            self._open.append(element)
            if label:
                element.is_tab = True
                return f"\n{format_tab_start(label)}\n"

        words = ": ".join(" ".join(attributes[each].split()) for each in _SHOWN_ATTRIBUTES if attributes.get(each))
        if words and (address := attributes.get("href") or attributes.get("to")):
            words = f"[{words}]({address})"
        if name.islower() and "id" in attributes:  # Links lead there.
            return f'<a id="{attributes["id"]}"></a>'
        return f"{words} " if words else ""

    def _close(self, name: str, line: int) -> str:
        ends = ""
        while any(each.name == name for each in self._open):
            element = self._open.pop()
            self.bodies.append((element, line))
            if element.is_tab:
                ends += f"\n{TAB_END}\n"
            if element.name == name:
                break
        return ends

    def _find_label(self, attributes: dict[str, str]) -> str:
        group = self._open[-1] if self._open else Element("", 0)
        value = attributes.get("value", str(group.tab_count))
        group.tab_count += 1

        own_label = attributes.get("label") or attributes.get("title") or attributes.get("name")
        return own_label or group.labels.get(value) or attributes.get("value", "")


def find_tag_end(text: str, start: int) -> int | None:
    """Return where the tag at `start` ends, or None if it is none. Its attributes may have expressions with tags."""
    depth = 0
    for part in _TAG_PART.finditer(text, start + 1, start + _MAX_TAG_CHARACTERS):
        depth += (part[0] == "{") - (part[0] == "}")
        if depth <= 0 and part[0] in "<>":
            return part.end() if part[0] == ">" else None
    return None


def find_statement_end(text: str, start: int) -> int:
    """Return where the imports or exports at `start` end: at the first empty line outside brackets."""
    depth = 0
    first_end = None
    for part in _STATEMENT_PART.finditer(text, start, start + _MAX_TAG_CHARACTERS):
        depth += (part[0] in "([{") - (part[0] in ")]}")
        if part[0] == "\n":
            first_end = first_end or part.start()
            if depth <= 0:
                return part.start()

    # A bracket that is never closed must not hide the rest of the page.
    is_last = len(text) <= start + _MAX_TAG_CHARACTERS
    return len(text) if is_last and depth <= 0 else first_end or start


def _read_labels(tag: str) -> Iterator[tuple[str, str]]:
    """Yield the labels that a group lists: with their values in Docusaurus, and by their positions in Nextra."""
    if not (list_ := re.search(r"(?s)\b(?:values|items)=\{\s*\[(.*)", tag)):
        return

    objects = re.findall(r"\{[^{}]*\}", list_[1])
    for object_ in objects:
        fields = dict(re.findall(rf"\b(label|value)[\"']?\s*:\s*({_STRING})", object_))
        if len(fields) == 2:
            yield fields["value"][1:-1], fields["label"][1:-1]
    if not objects:
        yield from ((str(index), label[1:-1]) for index, label in enumerate(re.findall(_STRING, list_[1])))
