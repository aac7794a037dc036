"""Find the links in the text of a section: those of Markdown and of wikis, anchors of HTML, and plain URLs.

A parser of Markdown doesn't say where in a paragraph a link stands, so these are patterns.
"""

import html
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from engine.model.documents import TextLink
from engine.text.entity_patterns import find_urls
from memql.types.values import Value

_NO_LINKS = re.compile(
    r"\\[\[\]`]|(?P<fence>`{3,}|~{3,}).*?(?:(?P=fence)|\Z)|(?P<ticks>``?)[^`]{1,500}?(?P=ticks)|<!--.*?(?:-->|\Z)"
    r"|\A(?: {4}|\t)(?!\s*(?:[-+*]|\d+[.)]) ).*",
    re.DOTALL,
)
"""Escaped marks, code and comments."""
_LABEL = r"[^\[\]]{1,500}+"
_TARGET = r"<[^<>\n]{1,2000}+>|(?:[^\s()]|\([^\s()]{0,200}+\)){1,2000}+"
_TITLE = r"[\"'][^\n]{0,300}?[\"']|\([^()\n]{0,300}+\)"
_DEFINITION = re.compile(rf"(?m)^[ \t>]{{0,12}}\[(?!\^)({_LABEL})\]:[ \t]*\n?[ \t]*({_TARGET})[ \t]*(?:[\"'(].*)?$")
_LINK = re.compile(
    r"!?\[\[(?P<page>[^\[\]|\n]{1,500}+)(?:\|[^\[\]\n]{0,500}+)?\]\]"
    rf"|(?P<image>!?)\[(?P<text>(?:[^\[\]]|\[{_LABEL}\]){{0,500}}+)\]"
    rf"(?:\(\s*(?P<target>{_TARGET})(?:\s+(?:{_TITLE}))?\s*\)|\[(?P<label>{_LABEL})?\])?"
    r"|(?i:<a\s[^<>]{0,500}?href=[\"'](?P<address>[^\"'<>]{1,2000}+)[\"'][^<>]{0,500}+>(?:[^<]{0,500}+</a>)?)"
)
_NOTION_RELATION = re.compile(r"(?<![^\s(])(?:[^\s()]|\([^\s()]{0,200}+\)){1,2000}?%20[0-9a-f]{32}\.md")
"""Notion exports a relation as the bare path of its page."""
_FILE_SUFFIX = re.compile(r"\.[a-z][a-z\d]{1,9}\Z")
_WIKI_PARTS = re.compile(
    r"(?P<brackets>!?\[\[)?(?:[^#|/]*+/)*+(?P<page>[^#|]*?)(?:\.md)?(?:#[^|]*?)?(?:\|(?P<words>.*?))?(?:\]\])?"
)


def find_definitions(texts: Iterable[str]) -> dict[str, str]:
    """Return the targets that lines such as "[guide]: setup.md" define, by their labels. The first one counts."""
    definitions: dict[str, str] = {}
    for text in (each for each in texts if "]:" in each):
        for match in _DEFINITION.finditer(_NO_LINKS.sub(_blank, text)):
            definitions.setdefault(_fold_label(text[slice(*match.span(1))]), _unescape(match[2]))
    return definitions


def find_links(text: str, look_up: Callable[[str], str | None]) -> Iterator[TextLink]:
    """Yield the links in a text, without pictures and definitions. `look_up` returns the target of a label.

    >>> [each.target for each in find_links("See [this](a.md#top), [[Page|that]] and [more].", {"more": "b.md"}.get)]
    ['a.md#top', 'Page', 'b.md']
    """
    if "[" not in text and "://" not in text and "<" not in text and "%20" not in text:
        return
    prose = _DEFINITION.sub(_blank, _NO_LINKS.sub(_blank, text))
    for match in _LINK.finditer(prose):
        if match["page"]:
            target: str | None = text[slice(*match.span("page"))].strip(" \\")
        elif match["target"] or match["address"]:
            target = _unescape(match["target"] or match["address"])
        else:
            target = look_up(_fold_label(text[slice(*match.span("label" if match["label"] else "text"))]))
        if target and not match["image"]:
            yield TextLink(target, *match.span(), is_wiki=bool(match["page"]))

    rest = _LINK.sub(lambda match: " " * len(match[0]), prose).replace("\0", " ")
    for start, url in find_urls(rest):
        yield TextLink(url, start, start + len(url))
    for match in _NOTION_RELATION.finditer(rest) if "%20" in rest else ():
        yield TextLink(match[0], *match.span())


def blank_link_syntax(text: str, removed_links: Iterable[TextLink]) -> str:
    """Return a text with spaces in place of all but the words of its wiki links. Of a link without words of its own,
    the name of the page stays, and of an embedded file nothing. `removed_links` are those of which the text has no
    brackets. Nothing moves.

    >>> blank_link_syntax("See ![[tools/Tide Gauge#Power]].", ())
    'See          Tide Gauge        .'
    """
    written_links = find_links(text, lambda _: None) if "[[" in text else ()
    for link in (each for each in (*removed_links, *written_links) if each.is_wiki):
        written = text[link.start : link.end]
        parts = _WIKI_PARTS.fullmatch(written)
        # Of "[[a|b/c]]", a reader has left only words, which are no path.
        if parts and (parts["brackets"] or written.strip() == link.target):
            start, end = parts.span("words" if parts["words"] else "page")
            is_file = written.startswith("!") and _FILE_SUFFIX.search(parts["page"])
            words = ("" if is_file else written[start:end]).rjust(end).ljust(len(written))
            text = text[: link.start] + words + text[link.end :]
    return text


def move_link(link: TextLink, old_text: str, new_text: str) -> Iterator[TextLink]:
    """Yield a link at the place that its words have in a changed text, unless they are gone."""
    words = old_text[link.start : link.end]
    if places := [match.start() for match in re.finditer(re.escape(words), new_text) if words]:
        start = min(places, key=lambda place: abs(place - link.start))
        yield replace(link, start=start, end=start + len(words))


def format_links(links: Iterable[TextLink], text: str) -> list[Value]:
    """Return links as the metadata of a section has them. A target that equals its words isn't repeated, since those
    may be hidden later."""
    entries: list[Value] = []
    for link in links:
        entry: dict[str, Value] = {"start": link.start, "end": link.end, "wiki": link.is_wiki}
        entries.append(entry if link.target == text[link.start : link.end] else entry | {"target": link.target})
    return entries


def parse_links(entries: Value, text: str) -> Iterator[TextLink]:
    """Yield the links of `format_links`. Anybody may write metadata, so whatever has another form is skipped."""
    for entry in entries if isinstance(entries, list) else ():
        match entry:
            case {"start": int(start), "end": int(end), "wiki": bool(is_wiki), **rest}:
                yield TextLink(str(rest.get("target") or text[start:end]), start, end, is_wiki)


def _blank(match: re.Match[str]) -> str:
    return re.sub(r"[^\n]", "\0", match[0])


def _fold_label(label: str) -> str:
    return " ".join(label.casefold().split())


def _unescape(target: str) -> str:
    target = re.sub(r"\\(?=[^\w\s])|\\(?=_)", "", target.removeprefix("<").removesuffix(">"))
    return re.sub(r"&#?\w+;", lambda entity: html.unescape(entity[0]), target)
