"""Recognize documents and mail, and name the formats of documents that can't be read."""

import re

from memql.errors import Problem
from server.importers.sources import Source

CONVERTED_FORMATS = frozenset({"pdf", "docx", "xlsx", "pptx", "odt", "image", "html", "rst", "mail"})
OLD_OFFICE_SIGNATURE = b"\xd0\xcf\x11\xe0"
"""The beginning of .doc and .xls files, and of newer ones that have a password."""
PICTURE_SUFFIXES = (".jpg", ".jpeg", ".png", ".tif", ".tiff", ".webp")

_SUFFIXES = {
    ".pdf": "pdf", ".docx": "docx", ".docm": "docx", ".dotx": "docx", ".xlsx": "xlsx", ".xlsm": "xlsx",
    ".pptx": "pptx", ".pptm": "pptx", ".ppsx": "pptx", ".potx": "pptx", ".odt": "odt", ".ott": "odt",
    ".html": "html", ".htm": "html", ".xhtml": "html", ".eml": "mail", ".mbox": "mail", ".rst": "rst",
}  # fmt: skip
_UNSUPPORTED = {
    ".doc": ("Word 97–2003", "DOCX"), ".xls": ("Excel 97–2003", "XLSX"), ".xlsb": ("binary Excel", "XLSX"),
    ".ppt": ("PowerPoint 97–2003", "PPTX"), ".rtf": ("Rich Text", "DOCX"),
    ".heic": ("HEIC", "JPEG"), ".ods": ("OpenDocument spreadsheet", "XLSX"),
    ".odp": ("OpenDocument presentation", "PPTX"), ".pages": ("Apple Pages", "DOCX"),
    ".numbers": ("Apple Numbers", "XLSX"), ".epub": ("EPUB", "PDF"), ".one": ("OneNote", "PDF"),
    ".msg": ("Outlook message", ".eml"), ".pst": ("Outlook mailbox", "mbox"), ".mht": ("web archive", "HTML"),
    ".mhtml": ("web archive", "HTML"),
}  # fmt: skip
"""The name of each format, and the one to save it in."""
_PACKAGE_PARTS = {
    b"mimetypeapplication/vnd.oasis.opendocument.text": "odt",
    b"word/document.xml": "docx",
    b"ppt/slides/": "pptx",
    b"ppt/presentation.xml": "pptx",
    b"xl/worksheets/": "xlsx",
}
_PICTURE = re.compile(rb"(?s)\xff\xd8\xff|\x89PNG.{8}IHDR|RIFF.{4}WEBP")
_TIFF = (b"II*\0", b"MM\0*")
"""The raw files of cameras begin in the same way."""
_HTML = re.compile(rb"(?i)(?:\xef\xbb\xbf)?\s*+(?:<\?xml[^>]*+>\s*+)?<(?:!doctype html|html)")
_MAIL_HEADERS = re.compile(rb"(?:From \S.*\n)?(?:[\w.-]++:.*\n(?:[ \t].*\n)*+)++")


def recognize_document(source: Source) -> str | None:
    """Return one of `CONVERTED_FORMATS`, or None. The suffix is enough, so that a damaged file is reported."""
    head, suffix = source.read_head(), source.path.suffix.lower()
    if head.startswith(b"%PDF-"):
        return "pdf"
    if _PICTURE.match(head) or (head.startswith(_TIFF) and suffix in ("", *PICTURE_SUFFIXES)):
        return "image"
    if suffix in _SUFFIXES or suffix in _UNSUPPORTED:
        return _SUFFIXES.get(suffix)
    if head.startswith(b"PK") and suffix != ".zip":
        return next((format_ for part, format_ in _PACKAGE_PARTS.items() if part in head), None)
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
