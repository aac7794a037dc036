"""Get the text of a page of a PDF from PDFium, with its places and fonts."""

import ctypes
import math
import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, islice, pairwise
from statistics import mode

import pypdfium2
from pypdfium2 import raw

from server.importers.documents.converters.markup import join_runs, remove_invisible
from server.importers.documents.converters.pdf_rulings import Rulings, read_rulings
from server.importers.documents.converters.pdf_strikes import MAX_SHAPES, Strikes

LINE_HYPHEN = "\u2010"
"""Stands for a hyphen at the end of a line, which may or may not belong to the word."""
BULLET = r"[•◦▪▫■□●○‣⁃∙·➢►\uf000-\uf0ff]"
LIST_MARKER = re.compile(rf"(?:{BULLET}|[-–*]|\(?(?:\d{{1,3}}|[a-z]|[ivx]{{2,4}})[.)]|\[\d+\])(?= |$)")
SENTENCE_END = re.compile(r"[.!?:。][\"”’)]?$")

_WORD = re.compile(r"[^\s\x02]+\x02?")
_LIGATURE = re.compile("[\ufb00-\ufb06]")
_BOLD_FONT = re.compile(rb"(?i)bold|black|heavy|demi|-medi$|cmbx|sfbx|cmb10")
_CODE_FONT = re.compile(rb"(?i)courier|mono(?!type)|consol|menlo|cmtt|sftt|nimbusmon")
_RIGHT_TO_LEFT = re.compile("[\u0590-\u065f\u066e-\u06ef\u06fa-\u08ff]{2,}")
"""Hebrew and Arabic without their digits, which run from left to right."""
_MAX_JOINED_DIGITS = 6
_CELL_GAP = 1.0
"""The space, in font sizes, from which two words of a line are in different cells."""

Span = tuple[float, float]
"""A left and a right edge."""


@dataclass(frozen=True, slots=True)
class TableCell:
    """A place in one of the tables of a page, which has these `columns`. The cell takes `width` of them."""

    table: int
    columns: tuple[Span, ...]
    row: int
    column: int
    width: int


@dataclass(slots=True)
class Fragment:
    """Words that are next to each other in a line. Lengths are in points, and `y` is the baseline, growing downward.
    `order` counts the fragments of a page as they are drawn."""

    text: str
    left: float
    right: float
    y: float
    size: float
    is_bold: bool = False
    is_code: bool = False
    angle: float = 0
    is_recognized: bool = False
    begins_column: bool = False
    order: int = 0
    cell: TableCell | None = None

    @property
    def may_continue_sentence(self) -> bool:
        """Whether it begins with a lowercase letter, or with one of a script without capitals."""
        first = self.text.removeprefix("~~")[:1]
        return first.isalpha() and not first.isupper()


def read_fragments(page: pypdfium2.PdfPage) -> tuple[list[Fragment], Rulings]:
    """Return the text in the order in which it is drawn, and the lines between it. Writers of PDFs mostly follow the
    order of reading."""
    words = list(_read_words(page.get_textpage(), Strikes(page)))
    if not words:
        return [], Rulings([], [])

    rulings = read_rulings(page, mode(word.angle for word in words))
    fragments: list[Fragment] = []
    for word in words:
        last = fragments[-1] if fragments else None
        if last is None or not _is_adjacent(last, word) or _is_ruled_off(last, word, rulings):
            word.order = len(fragments)
            fragments.append(word)
            continue
        if len(last.text) < 3 and (word.size > last.size or word.text.islower() or not last.text.isalnum()):
            last.size, last.y = word.size, word.y  # a bullet, an initial, or the number of a footnote
        last.text = f"{last.text} {word.text}".replace("~~ ~~", " ")
        last.left, last.right = min(last.left, word.left), max(last.right, word.right)
        last.is_bold &= word.is_bold
        last.is_code &= word.is_code
    if fragments:  # A stamp along the edge is often large, and would become a heading.
        angle, size = mode((each.angle, each.size) for each in fragments)
        for each in fragments:
            each.size = each.size if each.angle == angle else min(each.size, size)
    _add_drawn_bullets(page, fragments)
    return fragments, rulings


def _add_drawn_bullets(page: pypdfium2.PdfPage, fragments: list[Fragment]) -> None:
    """Mark the lines that follow a dot: browsers print bullets as shapes."""
    boxes = (path.get_bounds() for path in islice(page.get_objects([raw.FPDF_PAGEOBJ_PATH], 1), MAX_SHAPES))
    for left, bottom, right, top in boxes:
        if 2 < right - left < 7 and abs(right - left - top + bottom) < 1:
            for each in fragments:
                if 0 < each.left - right < 1.5 * each.size and 0 < each.y + (top + bottom) / 2 < 0.6 * each.size:
                    each.text, each.left = f"• {each.text}", left


def _is_adjacent(last: Fragment, word: Fragment) -> bool:
    size = max(last.size, word.size)
    if abs(word.y - last.y) > 0.6 * size:
        return False
    gap = max(word.left - last.right, last.left - word.right) / size
    if LIST_MARKER.fullmatch(last.text) and (len(last.text) > 1 or last.text not in "-–" or word.text[0].isalpha()):
        return gap < 4
    return gap < _CELL_GAP * (1.6 if last.text.endswith((".", ",")) else 1) or (last.text == "$" and gap < 8)


def _is_ruled_off(last: Fragment, word: Fragment, rulings: Rulings) -> bool:
    left, right = sorted([min(last.right, word.right), max(last.left, word.left)])
    return rulings.has_vertical(left - 1, right + 1, word.y - word.size / 3)


def _read_words(page: pypdfium2.PdfTextPage, strikes: Strikes) -> Iterator[Fragment]:
    handle, x, y = page.raw, ctypes.c_double(), ctypes.c_double()
    matrix, box, font = raw.FS_MATRIX(), raw.FS_RECTF(), ctypes.create_string_buffer(256)
    # The text of the whole page would not do: its indexes are not those of the characters.
    codes = (raw.FPDFText_GetUnicode(handle, index) for index in range(page.count_chars()))
    for match in _find_words(page, "".join(chr(code) if 0 < code <= 0x10FFFF else "\ufffd" for code in codes)):
        first, last = match.start(), match.end() - 1
        raw.FPDFText_GetMatrix(handle, first, matrix)
        raw.FPDFText_GetCharOrigin(handle, first, x, y)
        raw.FPDFText_GetFontInfo(handle, first, font, len(font), None)
        size = abs(raw.FPDFText_GetFontSize(handle, first)) * math.hypot(matrix.c, matrix.d)
        # Measure along the direction of the text, since pages and tables may be rotated.
        angle = round(math.atan2(matrix.b, matrix.a) / (math.pi / 2)) * math.pi / 2
        cosine, sine, edges = math.cos(angle), math.sin(angle), []
        baseline, text = x.value * sine - y.value * cosine, _order_letters(page, match, angle)
        spans = [] if angle else strikes.find_spans(y.value, size)
        for index in (first, last):
            raw.FPDFText_GetLooseCharBox(handle, index, box)
            edges += [box.left * cosine + box.bottom * sine, box.right * cosine + box.top * sine]
        characters = list(text)
        for index in range(1, len(text)):  # The number of a footnote would turn 30 into 301.
            if text[index].isdigit():
                raw.FPDFText_GetCharOrigin(handle, first + index, x, y)
                if 0.2 * size < baseline - (x.value * sine - y.value * cosine) < 0.7 * size:
                    characters[index] = f"^{text[index]}"
                    break
        if text := _mark_strikes(page, first, characters, spans) if spans else _clean_word("".join(characters)):
            is_bold, is_code = bool(_BOLD_FONT.search(font.value)), bool(_CODE_FONT.search(font.value))
            yield Fragment(
                text, min(edges), max(edges), baseline, max(round(size * 2) / 2, 1), is_bold, is_code, angle % math.tau
            )


def _find_words(page: pypdfium2.PdfTextPage, text: str) -> Iterator[re.Match[str]]:
    """Yield the words of a page. PDFium puts no space between some cells of one digit: 3 and 0 would be 30."""
    for match in _WORD.finditer(text):
        start = match.start()
        if 1 < len(match[0]) <= _MAX_JOINED_DIGITS and match[0].isdecimal():
            boxes = [page.get_charbox(index, loose=True) for index in range(*match.span())]
            for index, (before, after) in enumerate(pairwise(boxes), start + 1):
                if after[0] - before[2] > before[3] - before[1]:
                    yield from _WORD.finditer(text, start, index)
                    start = index
        yield from [match] if start == match.start() else _WORD.finditer(text, start, match.end())


def _order_letters(page: pypdfium2.PdfTextPage, word: re.Match[str], angle: float) -> str:
    """Return a word in the order of reading. PDFium reverses a script that runs from right to left letter by letter,
    also within a ligature such as lam and alef, and it fails to reverse some words that browsers have printed."""

    def reorder(letters: re.Match[str]) -> str:
        start = word.start() + letters.start()
        boxes = [page.get_charbox(start + index) for index in range(len(letters[0]))]
        centers = [box[0] + box[2] for box, letter in zip(boxes, letters[0], strict=True) if letter.isalpha()]
        pairs = groupby(zip(boxes, letters[0], strict=True), lambda pair: pair[0])
        glyphs = ["".join(letter for _, letter in group) for _, group in pairs]
        if not angle and centers and centers[0] < centers[-1]:
            return "".join(reversed(glyphs))
        return "".join(glyph[::-1] for glyph in glyphs)

    return _RIGHT_TO_LEFT.sub(reorder, word[0])


def _mark_strikes(
    page: pypdfium2.PdfTextPage, first: int, characters: Sequence[str], spans: Sequence[tuple[float, float]]
) -> str:
    """Return the word that begins at the index `first`, with marks around the characters that lines run through."""
    boxes = (page.get_charbox(first + index, loose=True) for index in range(len(characters)))
    flags = [any(start < (left + right) / 2 < end for start, end in spans) for left, _, right, _ in boxes]
    groups = groupby(zip(characters, flags, strict=True), lambda each: each[1])
    return join_runs((_clean_word("".join(text for text, _ in group)), is_struck) for is_struck, group in groups)


def _clean_word(text: str) -> str:
    if text.isascii() and text.isprintable():
        return text
    text = text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    text = re.sub("[\x00-\x1f]", "\ufffd", re.sub("[\x02\xad]$", LINE_HYPHEN, text))
    return remove_invisible(_LIGATURE.sub(lambda match: unicodedata.normalize("NFKC", match[0]), text))
