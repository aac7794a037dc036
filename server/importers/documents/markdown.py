"""Read a file of Markdown or plain text, with its front matter and its links to other notes."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any

from engine.text.headings import clean_heading
from server.importers.documents.document import Document, remove_notion_id
from server.importers.documents.front_matter import FRONT_MATTER, parse_front_matter
from server.importers.documents.links import mark_link, take_links
from server.importers.documents.sections import MAX_HEADING_CHARACTERS, Section, split_sections
from server.importers.documents.visible_text import read_visible_lines
from server.importers.lines import Notice, RefusedInputError, RefusedLine, create_limit_problem
from server.importers.sources import ReadOptions, Source
from server.importers.times import choose_date_order, format_written_time, parse_written_time

WIKI_LINK = re.compile(r"(?<!!)\[\[(?:[^\[\]|\n]*\|)?([^\[\]|\n]+)\]\]")

_CODE_DELIMITER = re.compile(r"(`+|~{3,})")
_INDENTED_CODE = re.compile(r"(?m)^(?: {4}|\t)[ \t]*+(?![-+*] |\d+[.)] )")
_PLACEHOLDER = re.compile(r"(?i)\{\{ ?(?:date|time|title)(?:[:+-][^{}\n]{0,80})? ?\}\}|<%[*_+-]? ?tp\.")
_TEMPLATE_FOLDER = re.compile(r"(?i)(?:^|/)[\W\d_]*templates?(?:/|$)")
_DAY_IN_NAME = re.compile(r"\d{4}-\d\d-\d\d")
_TIME_PROPERTIES = ("date", "created", "created_at")
_PROPERTIES_HEADING = "Properties"


@dataclass(frozen=True, slots=True)
class Note:
    """A text and what its front matter says. `text` has empty lines in the place of the front matter, and `errors` say
    why that could not be read. A template is a form for new notes, with placeholders such as `{{date}}`.
    `properties` lacks those that gave the title, the author and the time, and `front_matter` only the title."""

    text: str
    title: str
    author: str
    time: str | None
    properties: Mapping[str, Any]
    front_matter: Mapping[str, Any]
    notices: Sequence[Notice]
    errors: Sequence[RefusedLine]
    is_template: bool

    def describe_properties(self, title: str) -> str:
        """Return the text of a note that has only properties, as those about a book or a person often do. Keys of
        imported notes are made from it, so its form must stay."""
        return "\n".join([title, *_describe_properties(self.properties)]) if self.properties else ""


def read_markdown(source: Source, options: ReadOptions) -> Document:
    """Return a file as a document. Its title is that of the front matter, its only top heading, or its name."""
    note = parse_note(source, options)
    if note.is_template:
        return Document(source.path.stem, [], notices=[Notice("it is a template for notes, and was left out")])

    text = "\n".join(line for line in read_visible_lines(note.text, source.path) if line is not None)
    body = split_sections(text, cleans_headings=True)
    description = "" if body else note.describe_properties(note.title or source.path.stem)
    sections = [_take_wiki_links(section) for section in body or split_sections(description)]
    title = note.title or _find_title(text, sections, source.path.stem)

    # They come last, since the first section stands for the document in a second hop.
    if sections:
        sections += map(_take_wiki_links, _split_properties(note.front_matter, description))

    time = note.time
    if time and (moment := datetime.fromisoformat(time)).tzinfo is None:
        time = moment.replace(tzinfo=options.zone or UTC).isoformat()
    notices = [*note.notices, *(Notice(f"line {each.location.line}: {each.problem.message}") for each in note.errors)]
    return Document(title, sections, note.author, time, note.properties, notices)


def _find_title(text: str, sections: Sequence[Section], stem: str) -> str:
    name = remove_notion_id(stem)
    # Notion writes the title as the first heading, and cuts it short in the name of the file.
    if name != stem and (first_heading := re.match(r"\s*# (.+)", text)):
        return remove_links(clean_heading(first_heading[1][:MAX_HEADING_CHARACTERS])) or name

    top_headings = {section.headings[0] for section in sections if section.headings}
    has_title = len(top_headings) == 1 and re.search(r"(?m)^(?:# |=+$)", text)
    return top_headings.pop() if has_title else name


def parse_note(source: Source, options: ReadOptions) -> Note:
    """Return the text of a file apart from its front matter. Raise `RefusedInputError`."""
    text, notices = source.read_text(options)
    if text.count("\n") > (max_lines := options.import_limits.note_lines):
        message = f"the note has more than {max_lines:,} lines"
        raise RefusedInputError(create_limit_problem(message, "imports.note_lines", "split it"))
    is_template = bool(_TEMPLATE_FOLDER.search(str(source.path.parent)) and _PLACEHOLDER.search(text))
    properties: dict[str, Any] = {}
    errors: list[RefusedLine] = []
    if match := FRONT_MATTER.match(text):
        parsed: dict[str, Any] | None = {}
        try:
            parsed = parse_front_matter(match[1], options.import_limits)
        except RefusedInputError as error:
            errors = error.to_lines(source.locate(1))
            is_template |= _PLACEHOLDER.search(match[1]) is not None
        if parsed is not None:
            properties = {name: value for name, value in parsed.items() if value}
            text = "\n" * match[0].count("\n") + text[match.end() :]

    title = _take_text(properties, "title")
    front_matter = dict(properties)
    author = _take_text(properties, "author")
    time = _take_time(properties, source, options)
    return Note(text, title, author, time, properties, front_matter, notices, errors, is_template)


def _split_properties(properties: Mapping[str, Any], description: str) -> list[Section]:
    """Return the sections that list properties, without the lines that a `description` has already."""
    lines = (" ".join(f"{name}: {_format_value(value)}".split()) for name, value in properties.items())
    described = set(description.split("\n"))
    items = "\n".join(f"- {line}" for line in lines if line not in described)
    return [replace(section, headings=(_PROPERTIES_HEADING,)) for section in split_sections(items)]


def _format_value(value: Any) -> str:
    match value:
        case [[str(page)]]:  # YAML reads a link without quotation marks as a list in a list.
            return f"[[{page}]]"
        case list():
            return ", ".join(map(_format_value, value))
        case dict():
            entries = (f"{name}: {_format_value(each)}" for name, each in value.items())
            return f"({', '.join(entries)})"
    return str(value)


def _take_wiki_links(section: Section) -> Section:
    text, links = take_links(mark_links(section.text), is_wiki=True)
    return replace(section, text=text, headings=tuple(map(remove_links, section.headings)), links=links)


def remove_links(text: str) -> str:
    """Replace links between notes, `[[Ben]]` and `[[Ben Okafor|Ben]]`, by their words. Code is kept as it is."""
    return _replace_links(text, lambda link: link[1])


def mark_links(text: str) -> str:
    """Mark the same links for `take_links`. In a table, the bar between the page and the words is escaped."""
    return _replace_links(
        text, lambda link: mark_link(link[0][2:-2].partition("|")[0].strip(" \\") or link[1], link[1])
    )


def _replace_links(text: str, replacement: Callable[[re.Match[str]], str]) -> str:
    if "[[" not in text:
        return text
    parts = _CODE_DELIMITER.split(text)
    last_indexes = {parts[index]: index for index in range(1, len(parts), 2)}
    delimiter = ""
    for index, part in enumerate(parts):
        if delimiter:
            delimiter = "" if part == delimiter else delimiter
        elif index % 2:
            delimiter = part if last_indexes[part] > index else ""
        else:
            blocks = part.split("\n\n")
            parts[index] = "\n\n".join(
                each if _INDENTED_CODE.match(each) else WIKI_LINK.sub(replacement, each) for each in blocks
            )
    return "".join(parts)


def _take_text(properties: dict[str, Any], name: str) -> str:
    """Remove a property and return it, if it is one text."""
    match properties.get(name):
        case str(text) | [str(text)]:
            del properties[name]
            return remove_links(text)
    return ""


def _take_time(properties: dict[str, Any], source: Source, options: ReadOptions) -> str | None:
    """Return the time of a note: a property, which is removed, or the day in the name of a daily note."""
    texts = {name: remove_links(text) for name in _TIME_PROPERTIES if isinstance(text := properties.get(name), str)}
    if day := _DAY_IN_NAME.match(source.path.name):
        texts[""] = day[0]
    for name, text in texts.items():
        if moment := parse_written_time(text, choose_date_order([(0, text)], options)):
            properties.pop(name, None)
            return format_written_time(moment)
    return None


def _describe_properties(properties: Mapping[str, Any]) -> Iterator[str]:
    for name, value in properties.items():
        yield f"{name}: {', '.join(map(str, value)) if isinstance(value, list) else value}"
