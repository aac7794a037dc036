"""Infer headings, paragraphs, lists, code and tables from the places and fonts of a PDF's text."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from server.importers.documents.converters.markup import (
    COVERED,
    escape_text,
    format_code,
    format_row,
    format_table,
    is_number,
)
from server.importers.documents.converters.pdf_text import (
    BULLET,
    LINE_HYPHEN,
    LIST_MARKER,
    SENTENCE_END,
    Fragment,
    TableCell,
)
from server.importers.documents.sections import MAX_HEADING_CHARACTERS, PAGE_END

_MAX_CELL_LINES = 12
"""More lines beside another text are a column of the page."""
_MAX_HEADER_ROWS = 4
_MAX_PAGE_SHIFT = 20
"""How far a column may move on the next page, in points: left and right pages have different margins."""
_HEADING_SIZE = 1.12
"""The least size of a heading that is not bold, relative to that of the body."""
_SECTION_NUMBER = re.compile(r"(?:\d{1,2}|[A-Z])(?:\.\d{1,2})*\.?")
_HYPHENATED_WORD = re.compile(rf"\b(\w+)[-{LINE_HYPHEN}]\n(\w+)")
_UNSPACED_BREAK = re.compile("(?<=[\u3000-\u9fff\uff00-\uffef])\n(?=[\u3000-\u9fff])")
_LEADER = re.compile(r"(?: ?\.){5,}")

_Cell = list[Fragment]


@dataclass(slots=True)
class _Row:
    """A line of text, or a row of a table, whose cells may have several lines."""

    page: int
    cells: list[_Cell]

    @property
    def first(self) -> Fragment:
        return self.cells[0][0]

    @property
    def fragments(self) -> list[Fragment]:
        return [fragment for cell in self.cells for fragment in cell]


class Layout:
    """The blocks of a document. `to_markdown` sets `title`, if the first page has the only largest heading."""

    def __init__(self, pages: Sequence[list[Fragment]], body_size: float) -> None:
        self.title = ""
        self._pages, self._body_size = pages, body_size
        fragments = [fragment for page in pages for fragment in page]
        steps = Counter(round((b.y - a.y) / a.size, 1) for a, b in pairwise(fragments) if b.may_continue_sentence)
        self._line_step = next((step for step, _ in steps.most_common() if 0.9 <= step <= 2.5), 1.2)
        self._words = {word for each in fragments for word in re.findall(r"\w+(?:-\w+)?", each.text.lower())}
        self._is_typewritten = sum(each.is_code for each in fragments) > 0.9 * len(fragments)

    def to_markdown(self) -> str:
        blocks = list(self._group_blocks(row for index in range(len(self._pages)) for row in self._group_rows(index)))
        sizes = Counter(block[0].first.size for block in blocks if self._is_heading(block))
        levels = {size: min(level, 6) for level, size in enumerate(sorted(sizes, reverse=True), 1)}
        parts, page, indents = [], 0, list[float]()
        for block in blocks:
            first, separator = block[0].first, "\n\n"
            text, list_indents, indents = self._join(each for row in block for each in row.fragments), indents, []
            lines = []
            if first.cell:
                lines = self._format_placed_table(block)
            elif self._is_heading(block):
                if sizes[first.size] == levels[first.size] == 1 and not block[0].page and first.size > self._body_size:
                    self.title = text
                text = f"{'#' * levels[first.size]} {text}"
            elif self._is_code(block[0]):
                text = _format_code(block)
            elif len(block) > 1 and len(block[0].cells) > 1:
                lines = list(self._format_table(block))
            elif marker := LIST_MARKER.match(text):
                indents = [*(left for left in list_indents if 5 < first.left - left < 100), first.left]
                text = text if marker[0][0].isdigit() else "- " + re.sub(rf"^(?:{BULLET}|[-–*]) ?", "", text)
                text, separator = "    " * (len(indents) - 1) + text, "\n" if list_indents else separator
            else:
                text = escape_text(
                    " | ".join(map(self._join, block[0].cells)) if len(block) == 1 else self._format_paragraph(block)
                )
            for line_page, line in lines or [(block[0].page, text)]:
                parts.append(separator + PAGE_END * (line_page - page) + line)
                page, separator = line_page, "\n"
        return "".join(parts).lstrip("\n") + f"\n{PAGE_END}"

    def _group_rows(self, page: int) -> list[_Row]:
        rows: list[_Row] = []
        for fragment in self._pages[page]:
            if fragment.cell:
                _add_to_table(rows, page, fragment)
            elif fragment.begins_column or (rows and rows[-1].first.cell):
                rows.append(_Row(page, [[fragment]]))
            elif count := self._count_rows_beside(rows, fragment):
                cells = rows[-count].cells
                cells[-1] += [each for row in rows[len(rows) - count + 1 :] for each in row.fragments]
                rows[-count:] = [_Row(page, [*cells, [fragment]])]
            elif rows and (cell := self._find_cell_above(rows[-1], fragment)):
                cell.append(fragment)
            else:
                rows.append(_Row(page, [[fragment]]))
        for row in rows:
            if len(row.cells) == 2 and not row.first.cell and self._is_numbered_text(row):
                row.first.text, row.first.right = self._join(row.fragments), row.cells[1][-1].right
                row.first.y, row.cells = row.cells[1][-1].y, [[row.first]]
        return rows

    def _is_numbered_text(self, row: _Row) -> bool:
        number, text = row.first, row.cells[1][0]
        is_prominent = text.is_bold or text.size > self._body_size or ("." in number.text and len(text.text) > 50)
        return is_prominent and _SECTION_NUMBER.fullmatch(number.text) is not None

    def _count_rows_beside(self, rows: Sequence[_Row], fragment: Fragment) -> int:
        """Return how many of the last rows are the cells to the left of a fragment."""
        count = 0
        for row in rows[: -_MAX_CELL_LINES - 2 : -1]:
            if row.first.cell or max(each.y for each in row.fragments) < fragment.y - 0.8 * fragment.size:
                break
            if max(each.right for each in row.cells[-1]) > fragment.left:
                return 0
            count += 1
            if len(row.cells) > 1:
                break
        is_near = 0 < count <= _MAX_CELL_LINES and rows[-count].first.y - fragment.y < 6 * fragment.size
        return self._include_centered_lines(rows, fragment, count) if is_near else 0

    def _include_centered_lines(self, rows: Sequence[_Row], fragment: Fragment, count: int) -> int:
        """Add the lines of a table's first cell that are higher than a fragment that is centered beside it."""
        if len(rows[-count].cells) > 1 or rows[-1].first.y - fragment.y < 0.3 * fragment.size:
            return count
        for total in range(count, min(len(rows), _MAX_CELL_LINES)):
            above = rows[-total - 1]
            if len(above.cells) > 1 or above.first.cell:
                return total
            if above.first.right > fragment.left or not self._is_next_line(above.first, rows[-total].first):
                break
        return count

    def _find_cell_above(self, row: _Row, fragment: Fragment) -> _Cell | None:
        """Return the last cell of a row if a fragment is its next line."""
        if len(row.cells) < 2 or self._is_code(row) or fragment.left < max(each.right for each in row.cells[-2]):
            return None
        above = row.cells[-1][-1]
        return row.cells[-1] if self._is_next_line(above, fragment) and fragment.left < above.right else None

    def _is_next_line(self, above: Fragment, below: Fragment) -> bool:
        return -0.6 < (below.y - above.y) / max(above.size, below.size) < self._line_step + 0.2

    def _group_blocks(self, rows: Iterable[_Row]) -> Iterator[list[_Row]]:
        block: list[_Row] = []
        for row in rows:
            if len(block) == 1 and self._is_stretched(block[0], row):
                block[0].cells = [block[0].fragments]
            if block and self._is_stretched(row, block[-1]):
                row.cells = [row.fragments]
            if block and not self._continues(block, row):
                yield block
                block = []
            block.append(row)
        if block:
            yield block

    def _is_stretched(self, row: _Row, neighbor: _Row) -> bool:
        """Return whether the gaps of a row come from justifying it to the width of the line above or below."""
        if row.first.cell or neighbor.first.cell:
            return False

        is_close = abs(row.first.y - neighbor.first.y) < (self._line_step + 0.2) * row.first.size
        has_narrow_gaps = all(0 < b.left - a.right < 3 * a.size for a, b in pairwise(row.fragments))
        is_aligned = abs(row.cells[-1][-1].right - neighbor.cells[-1][-1].right) < 2
        is_prose = len(neighbor.cells) == 1 and len(neighbor.first.text.split()) > 3
        return is_prose and is_close and has_narrow_gaps and is_aligned

    def _continues(self, block: Sequence[_Row], row: _Row) -> bool:
        previous = block[-1]
        if previous.first.cell or row.first.cell:
            return _continues_table(block, row)

        above, below = previous.cells[-1][-1], row.first
        gap = (below.y - max(each.y for each in previous.fragments)) / below.size
        is_new_column = row.page != previous.page or gap < (0 if below.begins_column else -3)
        if row.page != previous.page and above.is_recognized != below.is_recognized:
            return False
        if self._is_code(block[0]):
            return self._is_code(row) and not is_new_column and gap < 3
        if len(previous.cells) > 1 or len(row.cells) > 1:
            if is_new_column:
                return len(previous.cells) == len(row.cells) and abs(previous.first.left - below.left) < 40
            return len(previous.cells) > 1 and len(row.cells) > 1 and gap < 4
        is_finished = SENTENCE_END.search(above.text) is not None
        is_item = LIST_MARKER.match(block[0].first.text) is not None
        right = max(below.right, *(each.cells[-1][-1].right for each in block[-2:]))
        is_short = _is_short(above, below, right)
        if LIST_MARKER.match(below.text) and (
            is_finished or is_item or is_short or re.match(BULLET, below.text) or len(block) == 1
        ):
            return False
        if abs(above.size - below.size) > 1 or (self._is_code(row) and (is_finished or is_short)):
            return False
        if is_new_column:
            return not is_finished and below.may_continue_sentence and not self._is_code(row)
        if not self._is_next_line(above, below):  # A paragraph may have wider spacing than the others.
            return (
                0 < gap < 2.2
                and not is_short
                and (above.text.endswith(",") or (not is_finished and below.may_continue_sentence))
            )
        if below.may_continue_sentence or above.size >= _HEADING_SIZE * self._body_size:
            return True
        is_indented = below.left - previous.first.left > 0.8 * below.size and not is_item
        return above.is_bold == below.is_bold and not (is_finished and (is_short or is_indented))

    def _is_code(self, row: _Row) -> bool:
        is_small = row.first.size < _HEADING_SIZE * self._body_size
        return is_small and not self._is_typewritten and all(each.is_code for each in row.fragments)

    def _is_heading(self, block: Sequence[_Row]) -> bool:
        if len(block) > 3 or len(block[0].cells) > 1 or block[0].first.cell:
            return False
        fragments = [each for row in block for each in row.fragments]
        text, size = self._join(fragments), fragments[0].size / self._body_size
        is_sentence = text.endswith((".", ",", ";", ":")) or re.match(BULLET, text)
        if is_sentence or len(text) > MAX_HEADING_CHARACTERS or "…" in text or not re.search(r"[^\W\d]{2}", text):
            return False
        return size >= _HEADING_SIZE or (size >= 0.95 and len(text) < 100 and all(each.is_bold for each in fragments))

    def _format_paragraph(self, block: Sequence[_Row]) -> str:
        """Keep the ends of short lines, as in an address."""
        right, lines = max(row.fragments[-1].right for row in block), [block[0].fragments]
        for row in block[1:]:
            if _is_short(lines[-1][-1], row.first, right) and not row.first.may_continue_sentence:
                lines.append([])
            lines[-1] += row.fragments
        return "\n".join(map(self._join, lines))

    def _format_table(self, block: Sequence[_Row]) -> Iterator[tuple[int, str]]:
        """Yield the page and the text of each row. The cells of a row that lacks some go to the nearest columns."""
        count = max(len(row.cells) for row in block)
        columns = zip(*(row.cells for row in block if len(row.cells) == count), strict=True)
        spans = [(min(cell[0].left for cell in cells), max(cell[0].right for cell in cells)) for cells in columns]
        header = ""
        for row in block:
            texts, start = [""] * count, 0
            for index, cell in enumerate(row.cells):
                overlaps = [min(right, cell[0].right) - max(left, cell[0].left) for left, right in spans]
                column = max(range(start, count - len(row.cells) + index + 1), key=overlaps.__getitem__)
                texts[column], start = self._join(cell), column + 1
            if not header:
                yield row.page, f"{(header := format_row(texts))}\n{'|---' * count}|"
            elif format_row(texts) != header or row.page == block[0].page:
                yield row.page, format_row(texts)

    def _format_placed_table(self, block: Sequence[_Row]) -> list[tuple[int, str]]:
        """Return the page and the text of each line of a table whose cells have their places."""
        rows: list[list[str]] = []
        pages: list[int] = []
        for row in block:
            texts = self._read_cells(row)
            number = row.first.cell.row if row.first.cell else 0
            may_be_header = not number or (number < _MAX_HEADER_ROWS and not any(map(is_number, texts)))
            if row.page != block[0].page and may_be_header and rows[number : number + 1] == [texts]:
                continue

            if pages and row.page != pages[-1] and not texts[0] and row.first.may_continue_sentence:
                # The end of the page has cut this row in two.
                rows[-1] = [f"{above} {below}".strip() for above, below in zip(rows[-1], texts, strict=True)]
            else:
                rows.append(texts)
                pages.append(row.page)

        # Only the first rows become captions and headers, so each of the last lines is one row.
        lines = format_table(rows).split("\n")
        pages = [pages[0]] * len(lines) + pages
        return list(zip(pages[-len(lines) :], lines, strict=True))

    def _read_cells(self, row: _Row) -> list[str]:
        texts: list[str] = []
        for cell in row.cells:
            if place := cell[0].cell:
                texts = texts or [""] * len(place.columns)
                texts[place.column : place.column + place.width] = [self._join(cell), *[COVERED] * (place.width - 1)]
        return texts

    def _join(self, fragments: Iterable[Fragment]) -> str:
        text = _HYPHENATED_WORD.sub(self._join_word, "\n".join(each.text for each in fragments))
        return _LEADER.sub(" …", _UNSPACED_BREAK.sub("", text).replace("\n", " ").replace(LINE_HYPHEN, "-"))

    def _join_word(self, match: re.Match[str]) -> str:
        """Keep the hyphen of a number, of a name, and of a word that has it elsewhere in the document."""
        compound = f"{match[1]}-{match[2]}"
        is_one_word = match[1].isalpha() and match[2].islower() and compound.lower() not in self._words
        return match[1] + match[2] if is_one_word else compound


def _add_to_table(rows: list[_Row], page: int, fragment: Fragment) -> None:
    place = fragment.cell
    last = rows[-1].cells[-1][-1].cell if rows else None
    if not (place and last) or (place.table, place.row) != (last.table, last.row):
        rows.append(_Row(page, [[fragment]]))
    elif place.column != last.column:
        rows[-1].cells.append([fragment])
    else:
        rows[-1].cells[-1].append(fragment)


def _continues_table(block: Sequence[_Row], row: _Row) -> bool:
    """Return whether a row is of the same table. On a new page, it needs the same columns, and no header of its own."""
    above = block[-1].first.cell
    below = row.first.cell
    if not (above and below):
        return False
    if row.page == block[-1].page:
        return above.table == below.table

    is_header = all(each.is_bold for each in row.fragments) and not all(it.is_bold for it in block[-1].fragments)
    is_repeated = [each.text for each in row.fragments] == [each.text for each in block[0].fragments]
    return _has_same_columns(above, below) and (is_repeated or not is_header)


def _has_same_columns(above: TableCell, below: TableCell) -> bool:
    if len(above.columns) != len(below.columns):
        return False
    pairs = zip(above.columns, below.columns, strict=True)
    return all(min(first[1], second[1]) > max(first[0], second[0]) - _MAX_PAGE_SHIFT for first, second in pairs)


def _is_short(above: Fragment, below: Fragment, right: float) -> bool:
    """Return whether a line had room for the first word of the next."""
    return above.right + (len(below.text.partition(" ")[0]) + 4) * 0.6 * below.size < right


def _format_code(block: Sequence[_Row]) -> str:
    margin, lines = min(row.first.left for row in block), []
    for row in block:
        line = ""
        for each in row.fragments:
            width = max((each.right - each.left) / len(each.text), 1)
            line = line.ljust(min(round((each.left - margin) / width), 200)) + each.text + " "
        lines.append(line.rstrip().replace(LINE_HYPHEN, "-"))
    return format_code("\n".join(lines))
