"""Read Markdown and plain text: each note is a stream, and each paragraph an event.

So a note that has grown adds only its new paragraphs, and a search finds a paragraph with those around it.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from markdown_it import MarkdownIt

from server.importers.conversations import Conversation
from server.importers.documents.front_matter import FRONT_MATTER, parse_front_matter
from server.importers.lines import Record, RefusedInputError, Skipped, create_limit_problem
from server.importers.sources import ReadOptions, Source
from server.importers.times import choose_date_order, format_written_time, parse_written_time

_PARSER = MarkdownIt("commonmark").disable(["inline", "text_join", "reference", "list", "blockquote", "code"])
"""Finds the outermost blocks only. Lists and quotes count as paragraphs, so a line takes few tokens, however nested."""
_WIKI_LINK = re.compile(r"(?<!!)\[\[(?:[^\[\]|\n]*\|)?([^\[\]|\n]+)\]\]")
_DAY_IN_NAME = re.compile(r"\d{4}-\d\d-\d\d")
_TIME_PROPERTIES = ("date", "created", "created_at")


def read_note(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the paragraphs of a note. Its front matter gives the title, author and time; the rest is metadata.
    Front matter that can't be read is reported, and the note is read without it."""
    text, notices = source.read_text(options)
    yield from notices
    if text.count("\n") > (max_lines := options.import_limits.note_lines):
        message = f"the note has more than {max_lines:,} lines"
        raise RefusedInputError(create_limit_problem(message, "imports.note_lines", "split it"))
    properties: dict[str, Any] = {}
    if match := FRONT_MATTER.match(text):
        parsed: dict[str, Any] | None = {}
        try:
            parsed = parse_front_matter(match[1], options.import_limits)
        except RefusedInputError as error:
            yield from error.to_lines(source.locate(1))
        if parsed is not None:
            properties = {name: value for name, value in parsed.items() if value}
            text = "\n" * match[0].count("\n") + text[match.end() :]
    title = _take_text(properties, "title") or source.path.stem
    author, time = _take_text(properties, "author"), _take_time(properties, source, options)
    conversation = Conversation(options.stream or source.path_key, options.stream or title)
    paragraphs = list(_split_paragraphs(text))
    if not paragraphs and properties:  # Notes about a book or a person often have nothing else.
        paragraphs = [(1, "", "\n".join([title, *_describe_properties(properties)]))]
    if not paragraphs:
        yield Skipped("empty notes")
    for line, section, paragraph in paragraphs:
        yield conversation.create_event(
            source.locate(line),
            paragraph,
            id_=conversation.create_key(source.path_key, paragraph),
            author=author,
            time=time,
            metadata={**properties, "section": section or properties.get("section")},
        )


def _split_paragraphs(text: str) -> Iterator[tuple[int, str, str]]:
    """Yield the line, the heading above it, and the text of each block. A heading, or a line that ends with a colon,
    stays with the block that follows."""
    lines, tokens = text.split("\n"), _PARSER.parse(text)
    section, start, parts = "", 0, list[str]()
    for index, token in enumerate(tokens):
        if token.level or not token.map or token.type == "hr":
            continue
        block = "\n".join(lines[slice(*token.map)]).strip("\n")
        start = start if parts else token.map[0] + 1
        parts.append(block if token.type == "fence" else _remove_links(block))
        if token.type == "heading_open":
            section = _remove_links(tokens[index + 1].content)[:200]
        elif not block.rstrip().endswith(":"):
            yield start, section, "\n\n".join(parts)
            parts = []
    if parts:
        yield start, section, "\n\n".join(parts)


def _remove_links(text: str) -> str:
    """Replace links between notes, `[[Ben]]` and `[[Ben Okafor|Ben]]`, by their words."""
    return _WIKI_LINK.sub(r"\1", text)


def _take_text(properties: dict[str, Any], name: str) -> str:
    """Remove a property and return it, if it is one text."""
    match properties.get(name):
        case str(text) | [str(text)]:
            del properties[name]
            return _remove_links(text)
    return ""


def _take_time(properties: dict[str, Any], source: Source, options: ReadOptions) -> str | None:
    """Return the time of a note: a property, which is removed, or the day in the name of a daily note."""
    texts = {name: _remove_links(text) for name in _TIME_PROPERTIES if isinstance(text := properties.get(name), str)}
    if day := _DAY_IN_NAME.match(source.path.name):
        texts[""] = day[0]
    for name, text in texts.items():
        if moment := parse_written_time(text, choose_date_order([(0, text)], options)):
            properties.pop(name, None)
            return format_written_time(moment)
    return None


def _describe_properties(properties: Mapping[str, Any]) -> Iterator[str]:
    for name, value in properties.items():
        yield _remove_links(f"{name}: {', '.join(map(str, value)) if isinstance(value, list) else value}")
