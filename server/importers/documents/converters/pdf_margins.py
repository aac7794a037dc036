"""Find the running headers, footers and page numbers of a PDF."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from server.importers.documents.converters.pdf_text import Fragment

_MAX_LINES = 3
"""Lines that a header or a footer may have."""
_PAGE_NUMBER = re.compile(r"(?i)page \d+(?: of \d+)?|[ivx]{1,5}|- ?\d+ ?-")


def remove_running_lines(pages: Sequence[list[Fragment]], body_size: float) -> list[str]:
    """Remove and return the lines set apart at the top or bottom, at a height where many pages repeat a text."""
    candidates = [
        (number, line, list(_create_keys(line, number)))
        for number, page in enumerate(pages)
        for line in _find_margin_lines(page)
        if line[0].size <= 1.15 * body_size  # Slides repeat their headings.
    ]
    counts = Counter(key for _, _, keys in candidates for key in set(keys))
    minimum = 2 if len(pages) < 5 else 3
    heights = Counter(round(line[0].y) for _, line, keys in candidates if any(counts[key] >= minimum for key in keys))
    removed = []
    for number, line, keys in candidates:
        text, share = " ".join(each.text for each in line), heights[round(line[0].y)] / len(pages)
        is_repeated = share >= 0.3 and any(counts[key] >= minimum for key in keys)
        if is_repeated or _PAGE_NUMBER.fullmatch(text) or text == str(number + 1):
            pages[number][:] = [each for each in pages[number] if each not in line]
            removed.append(text)
    return removed


def _find_margin_lines(page: Sequence[Fragment]) -> Iterator[list[Fragment]]:
    lines: list[list[Fragment]] = []
    for fragment in sorted(page, key=lambda each: each.y):
        if not lines or fragment.y - lines[-1][0].y > fragment.size / 2:
            lines.append([])
        lines[-1].append(fragment)

    # A header may be a small table too.
    long_tables = {each.cell.table for each in page if each.cell and each.cell.row >= _MAX_LINES}
    for outer in (lines, lines[::-1]):
        for count in range(1, min(_MAX_LINES, len(lines) // 2) + 1):
            line, inner = outer[count - 1], outer[count]
            if any(each.cell and each.cell.table in long_tables for each in line):
                break
            gap = abs(inner[0].y - line[0].y) / line[0].size
            if len(line) == len(inner) > 1 and gap < 3.5:  # rows of a table
                break
            if gap > 1.8:
                yield from outer[:count]
                break


def _create_keys(line: Sequence[Fragment], page: int) -> Iterator[tuple[int, str, int | None]]:
    """Yield what the same line of other pages shares: its text, or a number that rises with the page. Lines that differ
    in other numbers, such as totals, are content."""
    y, text = round(line[0].y), " ".join(each.text for each in line)
    yield y, text, None
    for number in re.finditer(r"\b\d{1,5}\b", text):
        is_alone = any(each.text == number[0] for each in line)
        if is_alone or not text.endswith("."):
            yield y, "" if is_alone else text[: number.start()] + text[number.end() :], int(number[0]) - page
