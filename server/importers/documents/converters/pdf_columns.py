"""Restore the order of reading where columns of prose are drawn, or recognized, line by line across the page."""

import re
from collections.abc import Sequence
from itertools import pairwise
from statistics import median

from server.importers.documents.converters.pdf_text import SENTENCE_END, Fragment

_MIN_LINES = 3
_MIN_LINE_BYTES = 20
"""The usual length of a column's lines, in UTF-8. Cells of tables are mostly shorter."""
_MAX_GAP = 4
"""The empty space across the page, in font sizes, at which columns end."""
_PUNCTUATION = re.compile(r"[.!?,](?: |$)|[。，،।]")


def order_columns(page: Sequence[Fragment]) -> list[Fragment]:
    """Return the fragments of a page, with each column of prose in one piece. Tables stay as they are."""
    ordered: list[Fragment] = []
    while (start := len(ordered)) < len(page):
        band = page[start : _find_band_end(page, start)]
        columns = _split_at_gutters(band)
        long_columns = [each for each in columns if len(each) >= _MIN_LINES]  # The others are notes in the margin.
        if len(long_columns) > 1 and all(map(is_prose, long_columns)):
            band = [fragment for column in columns for fragment in column]
            for column in columns:
                column[0].begins_column = True
        ordered += band
    return ordered


def _find_band_end(page: Sequence[Fragment], start: int) -> int:
    """Return where the lines end that leave free the gutter between the fragment at `start` and the next."""
    if start + 1 == len(page) or page[start].cell or abs(page[start + 1].y - page[start].y) > page[start].size:
        return start + 1
    first, second = sorted(page[start : start + 2], key=lambda each: each.left)
    left, right = first.right, second.left
    for index in range(start + 1, len(page)):
        fragment = page[index]
        if fragment.right < right:
            left = max(left, fragment.right)
        else:
            right = min(right, fragment.left)
        if fragment.cell or right <= left or not -1 < (fragment.y - page[index - 1].y) / fragment.size < _MAX_GAP:
            return index
    return len(page)


def _split_at_gutters(band: Sequence[Fragment]) -> list[list[Fragment]]:
    """Return the columns from left to right, or from the right if the lines are drawn so."""
    edges: list[float] = []
    for fragment in sorted(band, key=lambda each: each.left):
        if edges and fragment.left <= edges[-1]:
            edges[-1] = max(edges[-1], fragment.right)
        else:
            edges.append(fragment.right)
    columns = [[each for each in band if low < each.right <= high] for low, high in pairwise([float("-inf"), *edges])]
    return columns[::-1] if band[1:] and band[1].right < band[0].left else columns


def is_prose(column: Sequence[Fragment]) -> bool:
    """Return whether the lines are long, and sentences often run on from a full one to the next."""
    if median(len(each.text.encode()) for each in column) < _MIN_LINE_BYTES:
        return False
    left, right = min(each.left for each in column), max(each.right for each in column)
    run_on_count = sum(
        above.right - left > 0.7 * (right - left)
        and below.y - above.y < 2.2 * below.size
        and below.may_continue_sentence
        and not SENTENCE_END.search(above.text)
        for above, below in pairwise(column)
    )
    return run_on_count > (len(column) - 1) / 3 and any(_PUNCTUATION.search(each.text) for each in column)
