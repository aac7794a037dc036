"""Read Markdown and plain text: each note is a stream, and each paragraph an event.

So a note that has grown adds only its new paragraphs, and a search finds a paragraph with those around it. Stored
keys are made from the paragraphs as this module splits and writes them. With any other split, such as that of
documents, importing a note again would duplicate it.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from markdown_it import MarkdownIt

from engine.model.documents import DOCUMENT_ROLE, LINKS_KEY
from engine.text.headings import clean_heading
from engine.text.links import format_links
from server.importers.conversations import Conversation
from server.importers.documents.document import remove_notion_id
from server.importers.documents.links import take_links
from server.importers.documents.markdown import WIKI_LINK, mark_links, parse_note, remove_links
from server.importers.documents.sections import MAX_HEADING_CHARACTERS, TAB_END, TAB_START, Section, remove_tab_marks
from server.importers.documents.visible_text import read_visible_lines
from server.importers.lines import EventLine, Record, Skipped
from server.importers.sources import ReadOptions, Source

_DAY = re.compile(r"\d{4}-\d\d-\d\d")
_PARSER = MarkdownIt("commonmark").disable(["inline", "text_join", "reference", "list", "blockquote", "code"])
"""Finds the outermost blocks only. Lists and quotes count as paragraphs, so a line takes few tokens, however nested."""


def read_note(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the paragraphs of a note. Its front matter gives the title, author and time; the rest is metadata.
    Front matter that can't be read is reported, and the note is read without it."""
    note = parse_note(source, options)
    if note.is_template:
        yield Skipped("templates of notes")
        return
    yield from note.notices
    yield from note.errors
    title = note.title or remove_notion_id(source.path.stem)
    path = str(source.path) if source.path.name else source.name
    conversation = Conversation(options.stream or source.path_key, options.stream or title)
    is_diary = bool(note.author or _DAY.fullmatch(source.path.stem))  # Its "I" is somebody.
    paragraphs = list(_split_paragraphs(note.text, read_visible_lines(note.text, source.path)))
    if not paragraphs and (text := note.describe_properties(note.title or source.path.stem)):
        words, links = take_links(mark_links(text), is_wiki=True)
        paragraphs = [(Section(words, (), None, 1, links), words)]
    if not paragraphs:
        yield Skipped("empty notes")
    for paragraph, key_text in paragraphs:
        section = paragraph.headings[-1] if paragraph.headings else note.properties.get("section")
        line = conversation.create_event(
            source.locate(paragraph.line),
            paragraph.text,
            id_=conversation.create_key(source.path_key, key_text),
            author=note.author,
            role="" if is_diary else DOCUMENT_ROLE,
            time=note.time,
            metadata={
                "source": path,
                **note.properties,
                "title": title,
                "headings": list(paragraph.headings),
                "section": section,
                LINKS_KEY: format_links(paragraph.links, paragraph.text) or None,
            },
        )
        yield replace(line, earlier_content=key_text.strip()) if isinstance(line, EventLine) else line


def _split_paragraphs(text: str, visible_lines: Sequence[str | None]) -> Iterator[tuple[Section, str]]:
    """Yield each block, and the text for its key, which has no brackets of links even in inline code. A heading, or a
    line that ends with a colon, stays with the block that follows. Blocks and keys are those of the text as it is
    written, with what is hidden, so that a note which is stored with its hidden parts gets no second copies."""
    lines, tokens = text.split("\n"), _PARSER.parse(text)
    indexes = [index for index, token in enumerate(tokens) if not token.level and token.map and token.type != "hr"]
    headings, start, parts, key_parts = dict[str, str](), 0, list[str](), list[str]()
    tabs: list[str] = []
    labels: list[str] = []
    for index in indexes:
        token = tokens[index]
        assert token.map
        block = "\n".join(lines[slice(*token.map)]).strip("\n")
        start = start if key_parts else token.map[0] + 1
        visible = "\n".join(line for line in visible_lines[slice(*token.map)] if line is not None)
        if words := remove_tab_marks(visible).strip("\n"):
            parts.append(words if token.type == "fence" else mark_links(words))
            labels = [] if TAB_START in visible else list(tabs)  # Such a block has the labels in its text.
        _follow_tabs(visible, tabs)
        key_parts.append(block if token.type == "fence" else WIKI_LINK.sub(r"\1", block))
        if is_heading := token.type == "heading_open":
            headings = {tag: heading for tag, heading in headings.items() if tag < token.tag}
            headings[token.tag] = _read_heading(words, tokens[index + 1].content)
        if index == indexes[-1] or not (is_heading or block.rstrip().endswith(":")):
            paragraph, links = take_links("\n\n".join(parts).strip(), is_wiki=True)
            path = tuple(filter(None, [*headings.values(), *labels]))
            if paragraph:
                yield Section(paragraph, path, None, start, links), "\n\n".join(key_parts)
            parts, key_parts = [], []


def _read_heading(visible: str, content: str) -> str:
    """Return the words of a heading, from what its lines show and from its content as it is written."""
    if content not in visible:
        content = visible.partition("\n")[0].strip("# ")
    return remove_links(clean_heading(content[: 5 * MAX_HEADING_CHARACTERS]))[:MAX_HEADING_CHARACTERS]


def _follow_tabs(text: str, labels: list[str]) -> None:
    """Change the labels of the open tabs by those that begin and end in a text."""
    for line in text.split("\n"):
        if line.startswith(TAB_START):
            labels.append(line.removeprefix(TAB_START))
        elif line == TAB_END and labels:
            labels.pop()
