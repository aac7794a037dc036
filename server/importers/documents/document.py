"""A document as it is read from a file."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from server.importers.documents.sections import Section
from server.importers.lines import Notice


@dataclass(frozen=True, slots=True)
class Document:
    """The content of a file. `time` is in ISO 8601, with an offset. `notices` say what was left out or assumed."""

    title: str
    sections: Sequence[Section]
    author: str = ""
    time: str | None = None
    metadata: Mapping[str, Any] = field(default_factory=dict)
    notices: Sequence[Notice] = ()
