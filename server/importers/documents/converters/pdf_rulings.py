"""Find the lines that are drawn on a page of a PDF, and the grids that they form."""

import ctypes
import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, pairwise
from typing import NamedTuple

import pypdfium2
from pypdfium2 import raw

_MAX_SEGMENTS = 60_000
"""Parts of a page's shapes that are looked at. Word draws each border of a cell by itself, and a map has millions."""
_MAX_RULINGS = 1_000
"""A page with more separate lines in one direction is a drawing."""
_TOLERANCE = 3
"""Lines that are nearer, in points, touch. A filled shape that is thinner is a line."""

_Point = tuple[float, float]


class Ruling(NamedTuple):
    """A horizontal or a vertical line: where it is, and from where to where it runs."""

    position: float
    start: float
    end: float


@dataclass(frozen=True, slots=True)
class Rulings:
    """Lines in the order of their positions, which are measured as those of a `Fragment`."""

    horizontal: Sequence[Ruling]
    vertical: Sequence[Ruling]

    def has_vertical(self, left: float, right: float, y: float) -> bool:
        return _has_ruling(self.vertical, left, right, y)

    def has_horizontal(self, top: float, bottom: float, x: float) -> bool:
        return _has_ruling(self.horizontal, top, bottom, x)

    def find_grids(self) -> Iterator[tuple[list[float], list[float]]]:
        """Yield the edges of the columns and of the rows for each group of lines that touch. It needs no frame."""
        groups: list[tuple[set[Ruling], set[Ruling]]] = []
        for vertical in self.vertical:
            nearby = _select(self.horizontal, vertical.start - _TOLERANCE, vertical.end + _TOLERANCE)
            crossed = {each for each in nearby if each.start - _TOLERANCE <= vertical.position <= each.end + _TOLERANCE}
            if not crossed:
                continue

            joined = [group for group in groups if not group[0].isdisjoint(crossed)]
            groups = [group for group in groups if group[0].isdisjoint(crossed)]
            groups.append((crossed.union(*(it[0] for it in joined)), {vertical}.union(*(it[1] for it in joined))))

        for horizontals, verticals in groups:
            yield _list_edges(verticals, horizontals), _list_edges(horizontals, verticals)


def read_rulings(page: pypdfium2.PdfPage, angle: float) -> Rulings:
    """Return the lines of a page whose text runs at this angle."""
    horizontal = []
    vertical = []
    for start, end in islice(_read_lines(page), _MAX_SEGMENTS):
        (left, right), (top, bottom) = map(sorted, zip(rotate(*start, angle), rotate(*end, angle), strict=True))
        if bottom - top < 1 < right - left:
            horizontal.append(Ruling(top, left, right))
        elif right - left < 1 < bottom - top:
            vertical.append(Ruling(left, top, bottom))

    rulings = Rulings(_merge(horizontal), _merge(vertical))
    return Rulings([], []) if max(len(rulings.horizontal), len(rulings.vertical)) > _MAX_RULINGS else rulings


def rotate(x: float, y: float, angle: float) -> _Point:
    """Convert a point of the page to one along and across text at an angle, or back."""
    return x * math.cos(angle) + y * math.sin(angle), x * math.sin(angle) - y * math.cos(angle)


def _read_lines(page: pypdfium2.PdfPage) -> Iterator[tuple[_Point, _Point]]:
    fill_mode = ctypes.c_int()
    is_stroked = ctypes.c_int()
    budget = _MAX_SEGMENTS
    for path in page.get_objects([raw.FPDF_PAGEOBJ_PATH]):
        if (budget := budget - max(raw.FPDFPath_CountSegments(path.raw), 1)) < 0:
            return

        raw.FPDFPath_GetDrawMode(path.raw, fill_mode, is_stroked)
        for outline in _read_outlines(path):
            if is_stroked.value:
                yield from pairwise(outline)
            elif fill_mode.value:
                yield from _read_thin_shape(outline)


def _read_outlines(path: pypdfium2.PdfObject) -> Iterator[list[_Point]]:
    """Yield the corners of each figure of a path. The control points of a round corner lie on its straight lines."""
    matrix = path.get_matrix()
    form = path.container
    while form:
        matrix = matrix.multiply(form.get_matrix())
        form = form.container

    x = ctypes.c_float()
    y = ctypes.c_float()
    outline: list[_Point] = []
    for index in range(raw.FPDFPath_CountSegments(path.raw)):
        segment = raw.FPDFPath_GetPathSegment(path.raw, index)
        if outline and raw.FPDFPathSegment_GetType(segment) == raw.FPDF_SEGMENT_MOVETO:
            yield outline
            outline = []
        raw.FPDFPathSegment_GetPoint(segment, x, y)
        outline.append(matrix.on_point(x.value, y.value))
    if outline:
        yield outline


def _read_thin_shape(outline: Sequence[_Point]) -> Iterator[tuple[_Point, _Point]]:
    """Yield the line that a filled shape is. The edges of a background are none: Word shades each line of a cell."""
    xs, ys = zip(*outline, strict=True)
    width = max(xs) - min(xs)
    height = max(ys) - min(ys)
    if height < _TOLERANCE < width:
        yield (min(xs), min(ys) + height / 2), (max(xs), min(ys) + height / 2)
    elif width < _TOLERANCE < height:
        yield (min(xs) + width / 2, min(ys)), (min(xs) + width / 2, max(ys))


def _merge(pieces: Iterable[Ruling]) -> list[Ruling]:
    """Join the pieces that continue each other."""
    aligned: list[Ruling] = []
    for piece in sorted(pieces):
        is_aligned = aligned and piece.position - aligned[-1].position < _TOLERANCE / 2
        aligned.append(piece._replace(position=aligned[-1].position) if is_aligned else piece)

    rulings: list[Ruling] = []
    for piece in sorted(aligned):
        if rulings and piece.position == rulings[-1].position and piece.start <= rulings[-1].end + _TOLERANCE:
            rulings[-1] = rulings[-1]._replace(end=max(rulings[-1].end, piece.end))
        else:
            rulings.append(piece)
    return rulings


def _list_edges(rulings: Iterable[Ruling], crossing: set[Ruling]) -> list[float]:
    ends = min(each.start for each in crossing), max(each.end for each in crossing)
    edges: list[float] = []
    for position in sorted([*ends, *(each.position for each in rulings)]):
        if not edges or position - edges[-1] > _TOLERANCE:
            edges.append(position)
    return edges


def _select(rulings: Sequence[Ruling], low: float, high: float) -> Sequence[Ruling]:
    return rulings[bisect_left(rulings, (low,)) : bisect_right(rulings, (high, math.inf))]


def _has_ruling(rulings: Sequence[Ruling], low: float, high: float, place: float) -> bool:
    return any(each.start <= place <= each.end for each in _select(rulings, low, high))
