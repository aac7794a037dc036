"""Read the Markdown pages of the manual: their headings, links and examples."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache

from markdown_it import MarkdownIt
from markdown_it.token import Token

from tests.harness.repository import ROOT


@dataclass(frozen=True, slots=True)
class Heading:
    """`title` is Markdown, and `anchor` the part of a link after `#`, as GitHub derives it."""

    level: int
    title: str
    anchor: str


@dataclass(frozen=True, slots=True)
class Example:
    """A block of code below the heading `section`. `language` is empty if the block is indented, or names none."""

    section: str
    language: str
    text: str


@cache
def _parse(page: str) -> Sequence[Token]:
    return MarkdownIt("commonmark").enable("table").parse(page)


def find_headings(page: str) -> Iterator[Heading]:
    """Yield the headings of a page. An anchor that occurs again gets the suffix -1, -2 and so on."""
    tokens, counts = _parse(page), Counter[str]()
    for index, token in enumerate(tokens):
        if token.type == "heading_open":
            title = tokens[index + 1]
            text = "".join(child.content for child in title.children or ())
            anchor = re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")
            yield Heading(int(token.tag[1]), title.content, f"{anchor}-{counts[anchor]}" if counts[anchor] else anchor)
            counts[anchor] += 1


def find_links(page: str) -> Iterator[str]:
    """Yield the targets of the links and images of a page, except those with a scheme such as https."""
    for token in _parse(page):
        for child in token.children or ():
            target = child.attrGet("href") or child.attrGet("src")
            if isinstance(target, str) and not re.match(r"\w+:", target):
                yield target


def find_examples(page: str) -> Iterator[Example]:
    """Yield the blocks of code of a page, except those that are generated."""
    tokens, section, is_generated = _parse(page), "", False
    for index, token in enumerate(tokens):
        if token.type == "heading_open":
            section = tokens[index + 1].content
        elif token.type == "html_block":
            is_generated = token.content.startswith("<!-- generated")
        elif token.type in ("fence", "code_block") and not is_generated:
            yield Example(section, token.info.partition(" ")[0], token.content)


def read_examples(page: str, language: str | None = None) -> list[str]:
    """Return the texts of the examples of a page in docs/; with `language`, only of those in it."""
    examples = find_examples((ROOT / "docs" / page).read_text("utf-8"))
    return [example.text for example in examples if language in (None, example.language)]


def format_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a Markdown table. The cells are Markdown; their line breaks and vertical bars are made harmless."""

    def format_row(cells: Sequence[str]) -> str:
        return "| " + " | ".join(" ".join(cell.split()).replace("|", "\\|") for cell in cells) + " |\n"

    return format_row(header) + "|---" * len(header) + "|\n" + "".join(map(format_row, rows))


def escape_text(text: str) -> str:
    """Return a text of the program as Markdown. What it has in backticks stays code."""
    return re.sub(r"(`[^`]*`)|[*<]", lambda match: match[1] or f"\\{match[0]}", text)
