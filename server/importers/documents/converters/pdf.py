"""Convert a PDF by PDFium, and name the pages whose text can't be read."""

import math
import re
import signal
from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace

import pypdfium2
from pypdfium2 import raw

from memql.errors import Problem
from server.importers.documents.converters.markup import Conversion
from server.importers.documents.converters.pages import Page, convert_pages, format_pages
from server.importers.documents.converters.pdf_tables import arrange_tables
from server.importers.documents.converters.pdf_text import read_fragments
from server.importers.documents.document import ConversionRequest
from server.importers.documents.reader_processes import create_time_problem
from server.importers.lines import RefusedInputError
from server.installation import find_missing_extra

_OCR_HINT = "if it has legible text, add that with an OCR program for its script, such as OCRmyPDF"
_MAX_STAMP_CHARACTERS = 60
"""Text that a scan may have, such as a page number or the name of the scanner's app."""
_UNREADABLE = re.compile("[\ufffd\ue000-\uf8ff]")
_DEFAULT_TITLE = re.compile(r"(?i)^(?:untitled|microsoft |powerpoint |\(anonymous\)|document\d*$|\S*$)|\.[a-z]{3,4}$")


def convert_pdf(data: bytes, request: ConversionRequest) -> Conversion:
    """Return the text of a PDF, with that of its scans if the extra `ocr` is installed. Raise `RefusedInputError` if
    it has a password, or no text."""
    pages, scans, notices, has_annotations = [], [], [], False
    with closing(_open(data)) as document:
        title = document.get_metadata_value("Title").strip()
        for index in range(len(document)):
            with closing(document[index]) as page:
                fragments, rulings = read_fragments(page)
                has_annotations = has_annotations or _has_annotations(page)
                text = "".join(each.text for each in fragments)
                is_garbled = len(_UNREADABLE.findall(text)) > 0.2 * len(text)
                if is_garbled or _is_scan(page, text):
                    scans.append(index + 1)
                pages.append(Page([] if is_garbled else arrange_tables(fragments, rulings)))
        if has_annotations or document.count_attachments():
            notices.append(
                "comments, entries in forms and attached files were left out; print it to a PDF to keep entries"
            )
        obstacle = find_missing_extra("ocr", "recognizing text") if scans else None
        if scans and not obstacle:
            recognized, obstacle = _recognize_scans(document, scans, request)
            pages = [recognized.get(number, page) for number, page in enumerate(pages, 1)]
            scans = [number for number in scans if number not in recognized]
    advice = f"{obstacle.message}: {obstacle.hint}" if obstacle else _OCR_HINT
    if len(scans) == len(pages) or not any(page.fragments for page in pages):
        message = "the PDF has no text that can be read: it is a scan, is empty, or its fonts don't name their letters"
        raise RefusedInputError(Problem("NO_TEXT", message, "", advice))
    if scans:
        notices.append(f"scans or pictures without text were not read, on {format_pages(scans)}; {advice}")
    conversion = convert_pages(pages)
    title = conversion.title if _DEFAULT_TITLE.search(title) else title
    return replace(conversion, title=title, notices=[*notices, *conversion.notices])


def _recognize_scans(
    document: pypdfium2.PdfDocument, numbers: Sequence[int], request: ConversionRequest
) -> tuple[dict[int, Page], Problem | None]:
    """Return the pages in which text was found, by their numbers, and the limit if it was met. In an upload that also
    has text, scans get only half of the time, so that they never cost it that text."""
    from server.importers.documents.converters.ocr import MAX_PIXELS, recognize_page

    pages: dict[int, Page] = {}
    for number in numbers:
        seconds_left, _ = signal.getitimer(signal.ITIMER_REAL)  # `worker` has set it.
        if request.is_upload and len(numbers) < len(document) and seconds_left < request.limits.reader_seconds / 2:
            return pages, create_time_problem(request.limits)
        with closing(document[number - 1]) as page:
            scale = math.sqrt(MAX_PIXELS / (page.get_width() * page.get_height()))
            fragments, illegible_lines = recognize_page(page.render(scale).to_pil().convert("RGB"), request)
        if fragments:
            pages[number] = Page(fragments, illegible_lines)
    return pages, None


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
