"""The sections of a document. Imports split files in the same way, so the code is among the importers."""

from server.importers.documents.sections import Section, split_sections

__all__ = ["Section", "split_sections"]
