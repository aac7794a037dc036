"""Read a file as one document, whatever its format."""

from dataclasses import replace

from memql.errors import Problem
from server.importers.documents.document import Document
from server.importers.documents.file_types import find_unsupported_format
from server.importers.documents.markdown import read_markdown
from server.importers.documents.reader_processes import convert_document
from server.importers.formats import DOCUMENT_FORMATS, FORMATS, recognize_format
from server.importers.lines import Notice, RefusedInputError
from server.importers.sources import ReadOptions, Source

__all__ = ["Document", "is_document", "read_document"]


def is_document(source: Source) -> bool:
    """Return whether a file is a document, and not a chat, mail, or of an unknown format. Raise `RefusedInputError` if
    it can't be opened."""
    return recognize_format(source) in DOCUMENT_FORMATS


def read_document(source: Source, options: ReadOptions) -> Document:
    """Return the title and the sections of a file. Raise `RefusedInputError` if it is no document or can't be read."""
    format_ = options.format or recognize_format(source)
    if format_ is None:
        hint = "save it as Markdown, reStructuredText, text, PDF, DOCX, XLSX, PPTX, ODT, HTML, JPEG or PNG"
        raise RefusedInputError(
            find_unsupported_format(source)
            or Problem("UNKNOWN_FORMAT", "the format of this file is not known", "", hint)
        )
    if format_ not in DOCUMENT_FORMATS:
        message = f"this file is no document: its format is {FORMATS[format_].title}"
        raise RefusedInputError(Problem("NOT_A_DOCUMENT", message, "", "give it to `memql import`, without --sync"))
    document = read_markdown(source, options) if format_ == "notes" else convert_document(format_, source, options)
    return replace(
        document, notices=[*document.notices, *(Notice(f"{each} were left out") for each in document.omissions)]
    )
