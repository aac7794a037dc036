"""Split Markdown into sections of about one block each, so that editing a paragraph changes only its own section."""

import re
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate, pairwise

from markdown_it import MarkdownIt
from markdown_it.token import Token

from engine.model.documents import TextLink
from engine.text.headings import clean_heading

MAX_SECTION_CHARACTERS = 1_500
"""Length above which a block is split. A part may be longer by its lead-in, and by the header or fence it repeats."""
MAX_HEADING_CHARACTERS = 200
"""A longer heading counts as a paragraph: it mostly is one, with a line of dashes below it."""
PAGE_END = "\f"

_TAB_START_MARK = "\ufdd1"
_TAB_END_MARK = "\ufdd2"
TAB_START = f"###### {_TAB_START_MARK}"
TAB_END = f"###### {_TAB_END_MARK}"
"""The line after the panel of a tab. Markdown has no way to end a heading, so these have reserved code points."""

_MAX_HEADING_MARKUP_CHARACTERS = 1_000
_MAX_LEAD_IN_CHARACTERS = 400
_MAX_LIST_DEPTH = 4
"""Levels of a long list that are split between their items. Each level is parsed again."""
_PARSER = MarkdownIt("commonmark", {"maxNesting": 60}).enable("table").disable("reference")
_LISTS = ("bullet_list_open", "ordered_list_open")
_STRUCTURES = (*_LISTS, "table_open", "fence", "code_block")
_LIST_MARKER = re.compile(r"\s*(?:[-+*]|\d+[.)])(?:[ \t]{1,4}|$)")
_HEADING_ID = re.compile(r"\{ ?#[\w.-]+ ?\}$")
_HEADING_MARKUP = re.compile(rf"{_HEADING_ID.pattern}|\[\[|\][(\[]|<(?:a|span|div)\s|\{{:? ?#")
_BREAKS = (re.compile(r"(?s).*(?:[.!?]\s|[。！？])"), re.compile(r"(?s).*\n"), re.compile(r"(?s).*\s"))

_Part = tuple[int, str]
"""The index of a text's first line, and the text."""


@dataclass(frozen=True, slots=True)
class Section:
    """A block of a document, or a part of a long one. `headings` are those above it, outermost first. `page` and `line`
    are where it begins, from 1. Of its `links`, the text has only the words. `heading_markup` has the headings
    that begin above it and have an ID or links, as they are written."""

    text: str
    headings: tuple[str, ...]
    page: int | None
    line: int
    links: tuple[TextLink, ...] = ()
    heading_markup: tuple[str, ...] = ()


@dataclass(slots=True)
class _Block:
    token: Token
    start: int
    end: int
    content: str = ""
    title: str | None = None
    item_starts: list[int] = field(default_factory=list)


class _OuterTokens(list[Token]):
    """Keeps only the two outer levels: the cells of tables and nested lists would take kilobytes for each line."""

    def append(self, token: Token) -> None:
        if token.level < 2 and token.nesting >= 0:
            super().append(token)


def format_tab_start(label: str) -> str:
    """Return the line before the panel of a tab, which makes its label a heading up to `TAB_END`."""
    return TAB_START + " ".join(label.split())[: MAX_HEADING_CHARACTERS - 1]


def split_sections(markdown: str, *, cleans_headings: bool = False) -> list[Section]:
    r"""Return the sections of a text. A form feed ends a page; a text without any has no pages. `cleans_headings` is
    for Markdown that an author has written: in the headings of a converter, a backslash is no escape.

    >>> (section,) = split_sections("# Returns\n\nTo return it:\n\n1. Pack it.\n2. Send it.")
    >>> section.text, section.headings, section.line
    ('To return it:\n\n1. Pack it.\n2. Send it.', ('Returns',), 3)
    """
    lines = re.split(r"\r\n?|\n", markdown.removeprefix("\ufeff"))
    pages: list[int] = []
    if PAGE_END in markdown:
        previous_pages = accumulate((line.count(PAGE_END) for line in lines), initial=1)
        pages = [
            page + len(line) - len(line.lstrip(PAGE_END)) for page, line in zip(previous_pages, lines, strict=False)
        ]
        lines = [line.strip(PAGE_END).replace(PAGE_END, " ") for line in lines]

    blocks = _parse_blocks(lines)
    for block in blocks:
        block.title = _read_title(block, cleans_headings)

    marked_headings = deque(each for each in blocks if each.title is not None and _HEADING_MARKUP.search(each.content))
    sections = []
    for headings, parts in _split_at_headings(blocks, lines):
        for index, marked_text in parts:
            if not (text := remove_tab_marks(marked_text).rstrip()):
                continue

            markup = []
            while marked_headings and marked_headings[0].start <= index:
                markup.append(marked_headings.popleft().content)
            page = pages[index] if pages else None
            sections.append(Section(text, headings, page, index + 1, heading_markup=tuple(markup)))
    return sections


def remove_tab_marks(text: str) -> str:
    """Leave only the labels of tabs that are within another block, such as one of HTML."""
    if _TAB_START_MARK not in text and _TAB_END_MARK not in text:
        return text
    return re.sub(f"\n?{TAB_END}", "", text).replace(TAB_START, "")


def _read_title(block: _Block, cleans_headings: bool) -> str | None:
    """Return the words of a heading, or None for another block."""
    if block.token.type != "heading_open" or len(block.content) > _MAX_HEADING_MARKUP_CHARACTERS:
        return None
    title = clean_heading(block.content) if cleans_headings else " ".join(_HEADING_ID.sub("", block.content).split())
    return title if len(title) <= MAX_HEADING_CHARACTERS else None


def _parse_blocks(lines: Sequence[str]) -> list[_Block]:
    tokens, blocks = _OuterTokens(), list[_Block]()
    _PARSER.block.parse("\n".join(lines) + "\n", _PARSER, {}, tokens)
    for token in tokens:
        if token.map and not token.level:
            blocks.append(_Block(token, token.map[0], token.map[1]))
        elif token.map and token.type == "list_item_open":
            blocks[-1].item_starts.append(token.map[0])
        elif token.type == "inline":
            blocks[-1].content = token.content
    return [block for block in blocks if block.token.type != "hr"]


def _split_at_headings(
    blocks: Sequence[_Block], lines: Sequence[str]
) -> Iterator[tuple[tuple[str, ...], Iterable[_Part]]]:
    """Yield the parts below each heading. A heading with nothing below it is a part itself. The headings within a tab
    are below its label, whatever their level, and end with it."""
    path: list[tuple[str, _Part]] = []
    outer_paths: list[list[tuple[str, _Part]]] = []
    body: list[_Block] = []
    is_bare = False
    for block in [*blocks, None]:
        if block and block.title is None:
            body.append(block)
            continue
        if block and not block.title:
            continue

        title = block.title or "" if block else ""
        tag = block.token.tag if block and title != _TAB_END_MARK else ""
        headings = tuple(text for _, (_, text) in path)
        if body:
            yield headings, _split_blocks(body, lines)
        elif is_bare and path[-1][0] >= tag and not title.startswith(_TAB_START_MARK):
            yield headings[:-1], [path[-1][1]]

        body = []
        is_bare = title != _TAB_END_MARK
        if title == _TAB_END_MARK:
            path = outer_paths.pop() if outer_paths else path
        elif block and title.startswith(_TAB_START_MARK):
            outer_paths.append(path)
            path = [("", part) for _, part in [*path, ("", (block.start, title[1:]))]]
        elif block:
            path = [*(each for each in path if each[0] < tag), (tag, (block.start, title))]


def _split_blocks(blocks: Sequence[_Block], lines: Sequence[str], depth: int = 0) -> Iterator[_Part]:
    lead_in: _Part | None = None
    for block, following in zip(blocks, [*blocks[1:], None], strict=False):
        parts = list(_split_block(block, lines, depth)) or [(block.start, "")]
        if lead_in:
            text = f"{lead_in[1]}\n\n{parts[0][1]}"
            fits = len(lead_in[1]) <= _MAX_LEAD_IN_CHARACTERS or len(text) <= MAX_SECTION_CHARACTERS
            parts[:1] = [(lead_in[0], text)] if fits else [lead_in, parts[0]]
        lead_in = parts.pop() if following and _is_lead_in(block, following) else None
        yield from parts


def _is_lead_in(block: _Block, following: _Block) -> bool:
    if block.token.type != "paragraph_open":
        return False
    text = block.content.rstrip("*_ ")
    is_attached = block.end == following.start or (len(text) < 100 and not text.endswith((".", "!", "。")))
    return text.endswith((":", "：")) or (is_attached and following.token.type in _STRUCTURES)


def _split_block(block: _Block, lines: Sequence[str], depth: int) -> Iterator[_Part]:
    type_, text = block.token.type, "\n".join(lines[block.start : block.end]).rstrip()
    if len(text) <= MAX_SECTION_CHARACTERS:
        yield block.start, text
        return
    rows = list(enumerate(text.split("\n"), block.start))
    header = "\n".join(row for _, row in rows[:2])
    if type_ in _LISTS and depth < _MAX_LIST_DEPTH:
        yield from _pack(_split_items(block, lines, depth))
    elif type_ == "table_open" and rows[2:] and len(header) <= 4 * MAX_SECTION_CHARACTERS:
        # A row that is cut loses its columns, so it may be much longer than a section.
        for index, part in _pack(_split_texts(rows[2:], 4 * MAX_SECTION_CHARACTERS)):
            yield index, f"{header}\n{part}"
    elif type_ == "fence" and len(rows[0][1]) <= _MAX_LEAD_IN_CHARACTERS:
        fence, last = block.token.markup, rows[-1][1].strip()
        is_closed = last.startswith(fence) and not last.strip(fence[0])
        for index, part in _pack(_split_texts(rows[1 : -1 if is_closed else None])):
            yield index, f"{rows[0][1]}\n{part}\n{fence}"
    elif type_ == "paragraph_open":
        yield from _split_texts([(block.start, text)])
    else:
        yield from _pack(_split_texts(rows))


def _split_items(block: _Block, lines: Sequence[str], depth: int) -> Iterator[_Part]:
    """Yield the items of a list, and the blocks of those that are too long."""
    markers = [match[0] if (match := _LIST_MARKER.match(lines[start])) else "" for start in block.item_starts]
    # Markdown counts the items of "1. 1. 1." itself, which would begin anew in each part.
    is_counted = block.token.type == "ordered_list_open" and len(set(markers)) == 1
    for number, (start, end) in enumerate(pairwise([*block.item_starts, block.end])):
        marker, width = markers[number], len(markers[number])
        if is_counted:
            marker = re.sub(r"\d+", str(int(block.token.attrs.get("start", 1)) + number), marker)
        first, rest = lines[start][width:], lines[start + 1 : end]
        if len(text := "\n".join([marker + first, *rest])) <= MAX_SECTION_CHARACTERS:
            yield start, text
            continue
        inner = [first, *(line[:width].lstrip(" ") + line[width:] for line in rest)]
        for index, part in _split_blocks(_parse_blocks(inner), inner, depth + 1):
            indent = " " * len(marker)
            yield start + index, marker + re.sub(r"\n(?=.)", f"\n{indent}", part) + "\n"
            marker = indent


def _split_texts(texts: Iterable[_Part], maximum: int = MAX_SECTION_CHARACTERS) -> Iterator[_Part]:
    """Cut each text that is too long after a sentence, or else after a line or a word."""
    for first_index, text in texts:
        index, start = first_index, 0
        while len(text) - start > maximum:
            matches = (pattern.match(text, start + maximum // 3, start + maximum) for pattern in _BREAKS)
            end = next((match.end() for match in matches if match), start + maximum)
            yield index, text[start:end]
            index, start = index + text.count("\n", start, end), end
        yield index, text[start:]


def _pack(parts: Iterable[_Part]) -> Iterator[_Part]:
    """Join consecutive parts as long as they fit into a section."""
    start, texts, size = 0, list[str](), 0
    for index, text in parts:
        if texts and size + len(text) > MAX_SECTION_CHARACTERS:
            yield start, "\n".join(texts)
            texts, size = [], 0
        start, size = start if texts else index, size + len(text) + 1
        texts.append(text)
    if texts:
        yield start, "\n".join(texts)
