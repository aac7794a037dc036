"""The links of which a reader leaves only the words in a text. They are marked while it is converted."""

import re
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import replace

from engine.model.documents import TextLink
from server.importers.documents.sections import Section

_MARK = "\ufdd0"
"""A code point that Unicode reserves for the internal use of programs."""
_MARKED_LINK = re.compile(f"{_MARK}([^{_MARK}]*){_MARK}([^{_MARK}]*){_MARK}")
_CONTEXT_CHARACTERS = 40


def mark_link(target: str, words: str) -> str:
    return f"{_MARK}{target}{_MARK}{words}{_MARK}"


def take_links(text: str, *, is_wiki: bool) -> tuple[str, tuple[TextLink, ...]]:
    """Return a text with only the words of its marked links, and these links."""
    links, removed = [], 0
    for match in _MARKED_LINK.finditer(text):
        start = match.start() - removed
        links.append(TextLink(match[1], start, start + len(match[2]), is_wiki))
        removed += len(match[0]) - len(match[2])
    return _MARKED_LINK.sub(r"\2", text), tuple(links)


def add_links(sections: Sequence[Section], marked: str) -> list[Section]:
    """Give sections the links of the same Markdown with marks. These would change where long blocks are split."""
    starts, links = [each.line for each in sections], [list[TextLink]() for _ in sections]
    for number, marked_line in enumerate(marked.split("\n"), 1):
        line, own = take_links(marked_line, is_wiki=False)
        # A line can begin in one section, and go on in the next ones.
        candidates = range(max(0, bisect_right(starts, number - 1) - 1), bisect_right(starts, number))
        for link in own:
            for first in (max(0, link.start - _CONTEXT_CHARACTERS), link.start):
                words = line[first : link.end].lstrip()
                places = ((index, sections[index].text.find(words)) for index in reversed(candidates))
                if place := next((each for each in places if each[1] >= 0), None):
                    end = place[1] + len(words)
                    links[place[0]].append(replace(link, start=end - (link.end - link.start), end=end))
                    break
    return [replace(section, links=tuple(own)) for section, own in zip(sections, links, strict=True)]
