"""Put the boxes of a slide in the order in which people read them, by cutting the slide at its gaps.

Boxes in a grid may be columns, or rows of a label and its value. Their places don't tell which, so there the order in
which they were created decides.
"""

from collections.abc import Sequence
from itertools import chain, combinations, groupby
from typing import Literal, NamedTuple

_OVERLAP = 0.2
"""The share of a box at each side that may overlap others: boxes are often larger than their texts."""
_LINE_HEIGHT = 228_600
"""A quarter of an inch, in PowerPoint's unit."""


class Box(NamedTuple):
    """`number` is its place in the file."""

    number: int
    left: int
    top: int
    width: int
    height: int


def sort_boxes(boxes: Sequence[Box]) -> list[Box]:
    """Return the boxes from top to bottom, with each column together."""
    columns, rows = _cut(boxes, "columns"), _cut(boxes, "rows")
    if len(columns) > 1 and len(rows) > 1 and (margin := _cut_margin(rows)):
        parts = margin
    elif len(columns) > 1:
        parts = min(columns, rows, key=_measure_disorder) if len(rows) > 1 else columns
    elif len(rows) > 1:
        parts = _join_rows_of_columns(rows)
    else:
        return sorted(boxes, key=lambda box: (round((box.top - boxes[0].top) / _LINE_HEIGHT), box.number))
    return [box for part in parts for box in sort_boxes(part)]


def _cut(boxes: Sequence[Box], into: Literal["columns", "rows"]) -> list[list[Box]]:
    extents = ((box.left, box.width, box) if into == "columns" else (box.top, box.height, box) for box in boxes)
    cores = sorted((start + size * _OVERLAP, start + size * (1 - _OVERLAP), box) for start, size, box in extents)
    parts, reach = list[list[Box]](), float("-inf")
    for start, end, box in cores:
        if start > reach:
            parts.append([])
        parts[-1].append(box)
        reach = max(reach, end)
    return [sorted(part) for part in parts]


def _cut_margin(rows: Sequence[list[Box]]) -> list[list[Box]]:
    """Cut off a single box above or below all others, unless it continues one of their columns."""
    body = [box for row in rows if len(row) > 1 for box in row]
    for row, cut in ((rows[0], 1), (rows[-1], -1)):
        left, right = row[0].left, row[0].left + row[0].width
        covered = [box for box in body if left < box.left + box.width and box.left < right]
        if body and len(row) == 1 and len(_cut(covered, "columns")) != 1:
            return [[*chain(*rows[:cut])], [*chain(*rows[cut:])]]
    return []


def _join_rows_of_columns(rows: Sequence[list[Box]]) -> list[list[Box]]:
    """Cut only at the boxes that span the columns, such as a line above them."""
    parts = [rows[0]]
    for row in rows[1:]:
        if len(_cut([*parts[-1], *row], "columns")) > 1:
            parts[-1] = [*parts[-1], *row]
        else:
            parts.append(row)
    return parts


def _measure_disorder(parts: Sequence[Sequence[Box]]) -> tuple[int, int]:
    """Return how often the author has come back to a part, and how many pairs of boxes change their order."""
    created = sorted((box.number, index) for index, part in enumerate(parts) for box in part)
    visits = len(list(groupby(index for _, index in created)))
    return visits - len(parts), sum(one > other for one, other in combinations(chain(*parts), 2))
