"""Convert a PDF by PDFium, and name the pages whose text can't be read."""

import re
from collections import Counter
from collections.abc import Sequence
from contextlib import closing

import pypdfium2
from pypdfium2 import raw

from memql.errors import Problem
from server.importers.documents.converters.markup import Conversion
from server.importers.documents.converters.pdf_layout import Layout
from server.importers.documents.converters.pdf_margins import remove_running_lines
from server.importers.documents.converters.pdf_text import Fragment, read_fragments
from server.importers.lines import RefusedInputError

_OCR_HINT = "add the text with an OCR program, such as OCRmyPDF"
_MAX_STAMP_CHARACTERS = 60
"""Text that a scan may have, such as a page number or the name of the scanner's app."""
_UNREADABLE = re.compile("[\ufffd\ue000-\uf8ff]")
_DEFAULT_TITLE = re.compile(r"(?i)^(?:untitled|microsoft |powerpoint |\(anonymous\)|document\d*$|\S*$)|\.[a-z]{3,4}$")


def convert_pdf(data: bytes) -> Conversion:
    """Return the text of a PDF. Raise `RefusedInputError` if it has a password, or no text."""
    pages, scans, notices, has_annotations = [], [], [], False
    with closing(_open(data)) as document:
        title = document.get_metadata_value("Title").strip()
        for index in range(len(document)):
            with closing(document[index]) as page:
                fragments, has_annotations = read_fragments(page), has_annotations or _has_annotations(page)
                text = "".join(each.text for each in fragments)
                is_garbled = len(_UNREADABLE.findall(text)) > 0.2 * len(text)
                if is_garbled or _is_scan(page, text):
                    scans.append(index + 1)
                pages.append([] if is_garbled else fragments)
        if has_annotations or document.count_attachments():
            notices.append(
                "comments, entries in forms and attached files were left out; print it to a PDF to keep entries"
            )
    if len(scans) == len(pages) or not any(pages):
        message = "the PDF has no text that can be read: it is a scan, is empty, or its fonts don't name their letters"
        raise RefusedInputError(Problem("NO_TEXT", message, "", _OCR_HINT))
    if scans:
        numbers = ", ".join(map(str, scans[:20])) + (f" and {len(scans) - 20} more" if scans[20:] else "")
        notices.append(f"scans or pictures without text were not read, on page {numbers}; {_OCR_HINT}")
    body_size = _find_body_size(pages)
    if lines := remove_running_lines(pages, body_size):
        notices.append(f"running headers and page numbers were left out, such as `{max(lines, key=len)[:80]}`")
    layout = Layout(pages, body_size)
    markdown = layout.to_markdown()
    if count := markdown.count("\ufffd"):
        notices.append(f"its fonts don't name {count:,} of its characters, which became \ufffd")
    return Conversion(layout.title if _DEFAULT_TITLE.search(title) else title, markdown, notices)


def _open(data: bytes) -> pypdfium2.PdfDocument:
    try:
        return pypdfium2.PdfDocument(data)
    except pypdfium2.PdfiumError as error:
        if error.err_code not in (raw.FPDF_ERR_PASSWORD, raw.FPDF_ERR_SECURITY):
            raise
    raise RefusedInputError(Problem("PASSWORD_PROTECTED", "the PDF has a password", "", "save a copy without it"))


def _is_scan(page: pypdfium2.PdfPage, text: str) -> bool:
    if len(text) > _MAX_STAMP_CHARACTERS:
        return False
    boxes = [image.get_bounds() for image in page.get_objects([raw.FPDF_PAGEOBJ_IMAGE])]
    if not text:  # Letters may also be drawn as outlines.
        return bool(boxes) or sum(1 for _ in page.get_objects([raw.FPDF_PAGEOBJ_PATH])) > 10
    area = sum((right - left) * (top - bottom) for left, bottom, right, top in boxes)
    return bool(area > 0.5 * page.get_width() * page.get_height())


def _has_annotations(page: pypdfium2.PdfPage) -> bool:
    for index in range(raw.FPDFPage_GetAnnotCount(page)):
        annotation = raw.FPDFPage_GetAnnot(page, index)
        subtype = raw.FPDFAnnot_GetSubtype(annotation)
        raw.FPDFPage_CloseAnnot(annotation)
        if subtype in (raw.FPDF_ANNOT_TEXT, raw.FPDF_ANNOT_FREETEXT, raw.FPDF_ANNOT_WIDGET):
            return True
    return False


def _find_body_size(pages: Sequence[Sequence[Fragment]]) -> float:
    """Return the largest font size that much of the text has: tables and code in a smaller one may have more."""
    lengths = Counter[float]()
    for page in pages:
        for fragment in page:
            lengths[fragment.size] += len(fragment.text)
    most = max(lengths.values())
    return max(size for size, length in lengths.items() if length == most or length > max(most / 3, 500))
