"""How a document is stored: as a stream, with an event and a memory for each section.

The event has the text of the section. The memory has the title and headings in a line before that, so that it is
searched and shown with them. Its metadata has what can change while the text stays: the page, and the order.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby

from engine.model.state import ItemState
from memql.types.values import Value

DOCUMENT_ROLE = "document"
DOCUMENT_KEY = "memql_document"
"""The entry in the metadata of a stream that makes it a document."""
LINKS_KEY = "memql_links"
"""The entry in the metadata of a section with the links of which its text has only the words."""
HEADING_MARKUP_KEY = "memql_heading_markup"
"""The entry in the metadata of a section with the headings that begin above it and have an ID or links, as written."""
SEPARATOR = " › "
_MARKDOWN_HEADINGS = re.compile(r"\A(?:(?: {0,3}#{1,6} [^\n]*|[^\n]+\n {0,3}(?:=+|-+) *)\n\s*)+")


@dataclass(frozen=True, slots=True)
class TextLink:
    """A link as it is written, from the character `start` up to `end`. In a wiki, `target` is the name of a page."""

    target: str
    start: int
    end: int
    is_wiki: bool = False


def read_metadata(item: ItemState) -> Mapping[str, Value]:
    metadata = item.properties.get("metadata")
    return metadata if isinstance(metadata, dict) else {}


def read_document_details(stream: ItemState) -> Mapping[str, Value]:
    """Return the `version`, `sections`, `source`, `collection`, `digest` and `always` of a document's stream."""
    details = read_metadata(stream).get(DOCUMENT_KEY)
    is_valid = isinstance(details, dict) and all(type(details.get(name)) is int for name in ("version", "sections"))
    return details if isinstance(details, dict) and is_valid else {}


def is_always_document(stream: ItemState) -> bool:
    """Return whether a stream is a document for every context of its readers."""
    return read_document_details(stream).get("always") is True


def is_section(item: ItemState) -> bool:
    """Return whether an event or a memory is a part of a document."""
    return item.properties.get("role") == DOCUMENT_ROLE


def is_versioned(item: ItemState) -> bool:
    """Return whether a section was put with a version of its document, and not by a plain import."""
    return is_section(item) and "order" in read_metadata(item)


def read_headings(metadata: Mapping[str, Value]) -> Sequence[str]:
    """Return the headings above a section, without one that repeats the title."""
    headings = metadata.get("headings")
    texts = [str(metadata.get("title") or ""), *map(str, headings if isinstance(headings, list) else ())]
    return [text for text, _ in groupby(texts)][1:]


def read_folder(metadata: Mapping[str, Value]) -> str:
    """Return the folders in the path of a section's file; empty if it has none."""
    return str(metadata.get("source") or "").rstrip("/").rpartition("/")[0]


def read_heading_markup(metadata: Mapping[str, Value]) -> Sequence[str]:
    markup = metadata.get(HEADING_MARKUP_KEY)
    return [str(each) for each in markup] if isinstance(markup, list) else []


def format_header(metadata: Mapping[str, Value]) -> str:
    """Return what a memory has before the text of its section."""
    path = SEPARATOR.join(filter(None, (str(metadata.get("title") or ""), *read_headings(metadata))))
    return f"{' '.join(path.split())}\n\n" if path else ""


def read_body(item: ItemState) -> str:
    """Return the text of a section's event or memory without its headings, also that of an imported note."""
    text = str(item.properties.get("text") or item.properties.get("content") or "")
    body = text.removeprefix(format_header(read_metadata(item))) if is_section(item) else text
    return body if is_versioned(item) else _MARKDOWN_HEADINGS.sub("", body)


def read_order(memory: ItemState) -> float:
    """Return a number that grows from the first section of a document to the last."""
    order = read_metadata(memory).get("order")
    return order if isinstance(order, int | float) else memory.root
