"""Documents and mails as they are read from files, and the request to read one."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from memql.errors import Problem
from server.config.import_limits import ImportLimits
from server.importers.documents.sections import Section
from server.importers.lines import Notice

RECOGNIZED = "recognized by OCR"
"""The last heading of a section from a scan or a photo. Contexts and pages show it wherever they show the text."""


@dataclass(frozen=True, slots=True)
class Document:
    """The content of a file. `time` is in ISO 8601, with an offset. `notices` are about this file alone.
    `omissions` name, in the plural, what is left out of all such files, such as "pictures"."""

    title: str
    sections: Sequence[Section]
    author: str = ""
    time: str | None = None
    metadata: Mapping[str, Any] = field(default_factory=dict)
    notices: Sequence[Notice] = ()
    omissions: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Mail:
    """A mail. `text` is what its sender wrote, with the quoted lines that it answers, and `forwarded_text` what others
    did. `key_text` has no quoted lines, and identifies a mail without an ID. `references` are the IDs of the earlier
    mails of its thread, oldest first. `omissions` have a reason and an example of each part left out."""

    id: str
    references: Sequence[str]
    subject: str
    author: str
    time: str | None
    text: str
    key_text: str
    forwarded_text: str
    metadata: Mapping[str, str]
    omissions: Sequence[tuple[str, str]]
    notices: Sequence[str]


@dataclass(frozen=True, slots=True)
class ConversionRequest:
    """What the reader process needs to know about the `size` bytes that follow."""

    format: str
    size: int
    encoding: str | None
    is_upload: bool
    limits: ImportLimits


ConversionResult = Document | Mail | Problem


def remove_notion_id(stem: str) -> str:
    """Return the name of a file without the ID that Notion's export appends to it."""
    return re.sub(r"(?<=\S) +[0-9a-f]{32}\Z", "", stem)
