"""Find the section of a document that the fragment of a link means: by a heading, an ID or the mark of a block."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from engine.model.documents import read_body, read_heading_markup, read_headings, read_metadata
from engine.model.state import ItemState
from engine.text.link_targets import fold_anchor

_ID = re.compile(r"""\{ ?#([\w.-]{1,200}) ?\}|<\w{1,20}\s(?:[^<>]{0,500}?\s)?(?:id|name)=["']([^"'<>]{1,200})["']""")
_BLOCK_MARK = re.compile(r"(?m)(?<!\S)(\^[A-Za-z\d-]{1,200})[ \t]*$")
_TAG = re.compile(r"</?[A-Za-z][^<>]{0,500}>")


class Anchors:
    """The anchors of a document with this title and these memories, in their order."""

    def __init__(self, title: str, sections: Sequence[ItemState]) -> None:
        headings = list(_find_headings(sections))
        # Confluence puts the page's title before the heading.
        with_title = [(fold_anchor(title) + anchor, section) for anchor, section in headings]

        self._sections: dict[str, ItemState] = {}
        for anchor, section in (*_find_ids(sections), *headings, *_number(headings), *with_title):
            self._sections.setdefault(anchor, section)

    def find(self, fragment: str) -> ItemState | None:
        anchor = _fold(fragment)
        return self._sections.get(anchor) if anchor else None


def _find_headings(sections: Sequence[ItemState]) -> Iterator[tuple[str, ItemState]]:
    """Yield each heading with the first section below it."""
    previous: Sequence[str] = ()
    for section in sections:
        headings = read_headings(read_metadata(section))
        for depth, heading in enumerate(headings, 1):
            if headings[:depth] != previous[:depth]:
                yield fold_anchor(heading), section
                if _TAG.search(heading):
                    yield fold_anchor(_TAG.sub("", heading)), section
        previous = headings


def _number(headings: Sequence[tuple[str, ItemState]]) -> Iterator[tuple[str, ItemState]]:
    """Yield the repetitions of headings as sites number them: the second "Example" is "example-1"."""
    counts = Counter[str]()
    for anchor, section in headings:
        if counts[anchor]:
            yield f"{anchor}{counts[anchor]}", section
        counts[anchor] += 1


def _find_ids(sections: Sequence[ItemState]) -> Iterator[tuple[str, ItemState]]:
    """Yield the IDs that the writer has given. One that stands alone means the next section, or as the mark of a block
    the one before."""
    for index, section in enumerate(sections):
        body = read_body(section)
        for heading in read_heading_markup(read_metadata(section)):
            yield from ((_fold(match[1] or match[2]), section) for match in _ID.finditer(heading))

        for match in _ID.finditer(body):
            is_alone = not _TAG.sub("", body).strip() and index + 1 < len(sections)
            yield _fold(match[1] or match[2]), sections[index + 1] if is_alone else section

        for match in _BLOCK_MARK.finditer(body):
            is_alone = body.strip() == match[1] and index > 0
            yield _fold(match[1]), sections[index - 1] if is_alone else section


def _fold(fragment: str) -> str:
    """Fold a fragment, but keep the mark of a block apart from a heading with the same letters."""
    return ("^" if fragment.startswith("^") else "") + fold_anchor(fragment)
