"""Read Markdown and plain text: each note is a stream, and each paragraph an event.

So a note that has grown adds only its new paragraphs, and a search finds a paragraph with those around it. Keys are
made from the paragraphs as release 0.2.0 split and wrote them. With any other split, such as that of documents,
importing a note again would duplicate it.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from markdown_it import MarkdownIt

from engine.model.documents import DOCUMENT_ROLE, LINKS_KEY
from engine.text.links import format_links
from server.importers.conversations import Conversation
from server.importers.documents.links import take_links
from server.importers.documents.markdown import WIKI_LINK, mark_links, parse_note, remove_links
from server.importers.documents.sections import MAX_HEADING_CHARACTERS, Section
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
    title, path = note.title or source.path.stem, str(source.path) if source.path.name else source.name
    conversation = Conversation(options.stream or source.path_key, options.stream or title)
    is_diary = bool(note.author or _DAY.fullmatch(source.path.stem))  # Its "I" is somebody.
    paragraphs = list(_split_paragraphs(note.text))
    if not paragraphs and (text := note.describe_properties(title)):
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


def _split_paragraphs(text: str) -> Iterator[tuple[Section, str]]:
    """Yield each block, and the text for its key, which has no brackets of links even in inline code. A heading, or a
    line that ends with a colon, stays with the block that follows."""
    lines, tokens = text.split("\n"), _PARSER.parse(text)
    indexes = [index for index, token in enumerate(tokens) if not token.level and token.map and token.type != "hr"]
    headings, start, parts, key_parts = dict[str, str](), 0, list[str](), list[str]()
    for index in indexes:
        token = tokens[index]
        assert token.map
        block = "\n".join(lines[slice(*token.map)]).strip("\n")
        start = start if parts else token.map[0] + 1
        parts.append(block if token.type == "fence" else mark_links(block))
        key_parts.append(block if token.type == "fence" else WIKI_LINK.sub(r"\1", block))
        if is_heading := token.type == "heading_open":
            headings = {tag: heading for tag, heading in headings.items() if tag < token.tag}
            headings[token.tag] = remove_links(tokens[index + 1].content)[:MAX_HEADING_CHARACTERS]
        if index == indexes[-1] or not (is_heading or block.rstrip().endswith(":")):
            paragraph, links = take_links("\n\n".join(parts).strip(), is_wiki=True)
            yield Section(paragraph, tuple(filter(None, headings.values())), None, start, links), "\n\n".join(key_parts)
            parts, key_parts = [], []
