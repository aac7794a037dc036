"""Recognize documents and mail, and name the formats of documents that can't be read."""

import re

from memql.errors import Problem
from server.importers.sources import Source

CONVERTED_FORMATS = frozenset({"pdf", "docx", "xlsx", "html", "mail"})
OLD_OFFICE_SIGNATURE = b"\xd0\xcf\x11\xe0"
"""The beginning of .doc and .xls files, and of newer ones that have a password."""

_SUFFIXES = {
    ".pdf": "pdf", ".docx": "docx", ".docm": "docx", ".dotx": "docx", ".xlsx": "xlsx", ".xlsm": "xlsx",
    ".html": "html", ".htm": "html", ".xhtml": "html", ".eml": "mail", ".mbox": "mail",
}  # fmt: skip
_UNSUPPORTED = {
    ".doc": ("Word 97–2003", "DOCX"), ".xls": ("Excel 97–2003", "XLSX"), ".xlsb": ("binary Excel", "XLSX"),
    ".ppt": ("PowerPoint 97–2003", "PDF"), ".pptx": ("PowerPoint", "PDF"), ".rtf": ("Rich Text", "DOCX"),
    ".odt": ("OpenDocument text", "DOCX"), ".ods": ("OpenDocument spreadsheet", "XLSX"),
    ".odp": ("OpenDocument presentation", "PDF"), ".pages": ("Apple Pages", "DOCX"),
    ".numbers": ("Apple Numbers", "XLSX"), ".epub": ("EPUB", "PDF"), ".one": ("OneNote", "PDF"),
    ".msg": ("Outlook message", ".eml"), ".pst": ("Outlook mailbox", "mbox"), ".mht": ("web archive", "HTML"),
    ".mhtml": ("web archive", "HTML"),
}  # fmt: skip
"""The name of each format, and the one to save it in."""
_HTML = re.compile(rb"(?i)(?:\xef\xbb\xbf)?\s*+(?:<\?xml[^>]*+>\s*+)?<(?:!doctype html|html)")
_MAIL_HEADERS = re.compile(rb"(?:From \S.*\n)?(?:[\w.-]++:.*\n(?:[ \t].*\n)*+)++")


def recognize_document(source: Source) -> str | None:
    """Return one of `CONVERTED_FORMATS`, or None. The suffix is enough, so that a damaged file is reported."""
    head, suffix = source.read_head(), source.path.suffix.lower()
    if head.startswith(b"%PDF-"):
        return "pdf"
    if suffix in _SUFFIXES or suffix in _UNSUPPORTED:
        return _SUFFIXES.get(suffix)
    if head.startswith(b"PK") and suffix != ".zip":
        return "docx" if b"word/document.xml" in head else "xlsx" if b"xl/worksheets/" in head else None
    if suffix in (".md", ".markdown", ".mdx", ".txt", ".text", ".patch"):
        return None
    headers = match[0].lower() if (match := _MAIL_HEADERS.match(head)) else b""
    if b"from:" in headers and b"message-id:" in headers:
        return "mail"
    return "html" if not suffix and _HTML.match(head) else None


def find_unsupported_format(source: Source) -> Problem | None:
    """Return a problem if the suffix is that of a kind of document that no reader knows."""
    if (suffix := source.path.suffix.lower()) not in _UNSUPPORTED:
        return None
    name, replacement = _UNSUPPORTED[suffix]
    return Problem("UNSUPPORTED_FORMAT", f"{name} files ({suffix}) can't be read", "", f"save it as {replacement}")
