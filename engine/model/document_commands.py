"""The commands that write and remove documents."""

from collections.abc import Mapping

from pydantic import Field

from engine.model.commands import Command, Embedding, Values
from engine.model.documents import TextLink
from engine.model.references import Domain, FrozenModel


class SectionInput(FrozenModel):
    text: str
    headings: tuple[str, ...] = ()
    page: int | None = None
    links: tuple[TextLink, ...] = ()
    """Those of which the text has only the words."""
    heading_markup: tuple[str, ...] = ()
    """The headings that begin above it and have an ID or links, as they are written in Markdown."""


class DocumentCommand(Command):
    """Base class of the commands on the document with a key. Without a `domain`, it is a private one."""

    key: str
    owner: str | None = None
    domain: Domain | None = None


class PutDocument(DocumentCommand):
    """Create a document, or its next version. `embeddings` are those of its new memories, by their texts."""

    title: str
    sections: tuple[SectionInput, ...]
    source: str | None = None
    collection: str | None = None
    digest: str | None = None
    metadata: Values | None = None
    always: bool | None = None
    """Whether it is in every context of its readers. None leaves that as it is."""
    keeps_version: bool = False
    """Whether only `always` is put, for a document that exists."""
    defers: bool = Field(default=False, exclude=True)
    """Whether its new memories are stored without vectors, which then follow in the background."""
    embeddings: Mapping[str, Embedding] = Field(default_factory=dict, exclude=True)


class RemoveDocument(DocumentCommand):
    """Forget a document with its sections and their facts."""
