"""Find the tables of a page of a PDF by the places of their texts, in whatever order these are drawn.

The lines of a grid say where its cells are. Without them, it takes texts in columns, of which one has figures or all
have bold headers. `pdf_layout` finds the other tables, if they are drawn row by row.
"""

import re
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from statistics import median, mode

from server.importers.documents.converters.markup import is_number
from server.importers.documents.converters.pdf_columns import is_prose
from server.importers.documents.converters.pdf_rulings import Rulings, rotate
from server.importers.documents.converters.pdf_text import LIST_MARKER, Fragment, Span, TableCell

_MIN_ROWS = 3
"""Rows that it takes to see a table where no lines separate them."""
_MAX_ROW_GAP = 3
"""The distance of two lines, in font sizes, at which a table without a grid ends."""
_MAX_CELL_CHARACTERS = 1_500
"""A grid with a longer cell frames the parts of a page."""
_MAX_GRID_CELLS = 20_000
_SECTION_NUMBER = re.compile(r"\d{1,2}(?:\.\d{1,2})*")
_EDGE = 3.1
"""How far a line may be from the edge of a grid that it belongs to, in points."""

_Line = list[Fragment]
_Row = dict[int, list[Fragment]]
"""The texts of a row or of a line, by their columns."""


@dataclass(frozen=True, slots=True)
class _Table:
    """`spans` has the number of columns that a cell takes, by its row and its first column."""

    columns: tuple[Span, ...]
    rows: Sequence[_Row]
    spans: dict[tuple[int, int], int]

    @property
    def fragments(self) -> list[Fragment]:
        return [fragment for row in self.rows for cell in row.values() for fragment in cell]


def arrange_tables(page: Sequence[Fragment], rulings: Rulings) -> list[Fragment]:
    """Return the fragments of a page. Those of a table have their `cell`, and follow each other row by row."""
    if not page:
        return []

    angle = mode(each.angle for each in page)
    tables: list[_Table] = []
    free = list(page)
    # A frame around the page must not take the tables within it.
    for xs, ys in sorted(rulings.find_grids(), key=lambda grid: grid[1][-1] - grid[1][0]):
        if table := _read_grid(free, rulings, xs, ys, angle):
            tables.append(table)
            taken = set(map(id, table.fragments))
            free = [each for each in free if id(each) not in taken]

    lines = _group_lines(each for each in free if each.angle == angle)
    tables += filter(None, map(_read_aligned_lines, _find_aligned_lines(lines)))
    return _insert_tables(page, tables)


def _read_grid(
    fragments: Sequence[Fragment], rulings: Rulings, xs: Sequence[float], ys: Sequence[float], angle: float
) -> _Table | None:
    """Return the table between these edges, or None if they are those of a frame or of a chart."""
    if len(xs) < 3 or len(ys) < 3 or len(xs) * len(ys) > _MAX_GRID_CELLS:
        return None

    bands: defaultdict[int, _Row] = defaultdict(dict)
    for fragment in fragments:
        # The text of a header may be upright.
        start = (fragment.left + min(fragment.size, fragment.right - fragment.left) / 2, fragment.y - fragment.size / 3)
        x, y = rotate(*rotate(*start, fragment.angle), angle)
        if xs[0] < x < xs[-1] and ys[0] < y < ys[-1]:
            column = bisect_right(xs, x) - 1
            while column and not rulings.has_vertical(xs[column] - _EDGE, xs[column] + _EDGE, y):
                column -= 1
            bands[bisect_right(ys, y) - 1].setdefault(column, []).append(fragment)

    if sum(len(band) > 1 for band in bands.values()) < 2 or _has_unruled_columns(bands.values()):
        return None

    line_count = sum(len(_split_lines(band)) for band in bands.values())
    _repeat_merged_cells(bands, rulings, xs, ys)
    rows: list[_Row] = []
    spans = {}
    for index, band in sorted(bands.items()):
        y = (ys[index] + ys[index + 1]) / 2
        edges = [at for at, x in enumerate(xs[:-1]) if not at or rulings.has_vertical(x - _EDGE, x + _EDGE, y)]
        for row in _split_band(band, line_count):
            spans |= {(len(rows), start): end - start for start, end in pairwise([*edges, len(xs) - 1])}
            rows.append(row)

    longest = max(sum(len(each.text) for each in cell) for row in rows for cell in row.values())
    return _Table(tuple(pairwise(xs)), rows, spans) if longest <= _MAX_CELL_CHARACTERS else None


def _has_unruled_columns(bands: Iterable[_Row]) -> bool:
    """Return whether many lines have several figures between two rulings, which then only group the columns."""
    lines = [line for band in bands for line in _split_lines(band) if sum(map(len, line.values())) > 1]
    crowded = sum(any(len(cell) > 1 and is_number(cell[-1].text) for cell in line.values()) for line in lines)
    return crowded > len(lines) / 2


def _repeat_merged_cells(bands: dict[int, _Row], rulings: Rulings, xs: Sequence[float], ys: Sequence[float]) -> None:
    """Give each row the text of a cell that spans several, so that it can be understood alone."""
    indexes = sorted(bands)
    for column in {column for band in bands.values() for column in band}:
        x = (xs[column] + xs[column + 1]) / 2
        groups = [indexes[:1]]
        for above, below in pairwise(indexes):
            if rulings.has_horizontal(ys[above + 1] - _EDGE, ys[below] + _EDGE, x):
                groups.append([])
            groups[-1].append(below)

        for group in (each for each in groups if len(each) > 1):
            cell = [fragment for index in group for fragment in bands[index].get(column, [])]
            if cell and _is_one_text(cell):
                rows = [index for index in group if bands[index].keys() - {column}] or group[:1]
                for index in group:
                    bands[index].pop(column, None)
                for index in rows:
                    bands[index][column] = cell


def _is_one_text(cell: Sequence[Fragment]) -> bool:
    """Return whether these are the lines of one cell, and not the cells of a column that has no lines across it."""
    lines = [line[0] for line in _group_lines(cell)]
    is_close = all(below.y - above.y < 1.5 * below.size for above, below in pairwise(lines))
    return is_close and sum(is_number(line.text) for line in lines) < 2


def _split_band(band: _Row, line_count: int) -> list[_Row]:
    """Return the rows between two rulings. Some tables have one only after every few rows, or below their header."""
    lines = _split_lines(band)
    full_lines = [line for line in lines if len(line) > max(1, len(band) / 2)]
    figures = Counter(column for line in full_lines for column, cell in line.items() if is_number(cell[0].text))

    has_stacked_figures = sum(count for count in figures.values() if count > 1) >= _MIN_ROWS
    beginnings = sum(not _may_continue(line) for line in full_lines)
    is_whole_body = len(lines) > 0.7 * line_count and beginnings >= max(_MIN_ROWS, 0.6 * len(lines))
    if has_stacked_figures or is_whole_body:
        return _join_wrapped_lines(lines)
    return [_join_lines(lines)] if lines else []


def _find_aligned_lines(lines: Sequence[_Line]) -> Iterator[list[_Line]]:
    """Yield the series of lines that have several texts, or one that may be a further line of a cell."""
    series: list[_Line] = []
    cells: _Line = []
    for line in lines:
        first = line[0]
        is_near = bool(series) and first.y - series[-1][0].y < _MAX_ROW_GAP * first.size
        is_near = is_near and 0.8 < first.size / series[-1][0].size < 1.25
        is_in_column = sum(_measure_overlap((it.left, it.right), first) > 0 for it in cells) < 2
        if not (is_near and (len(line) > 1 or is_in_column)):
            yield series
            series = []

        if len(line) > 1:
            cells = line
        if len(line) > 1 or series:
            series.append(line)
    yield series


def _read_aligned_lines(lines: list[_Line]) -> _Table | None:
    """Return the table that these lines are, or None if they may be columns of the page."""
    while lines and len(lines[-1]) == 1 and not (lines[-1][0].may_continue_sentence and _is_close(*lines[-2:])):
        lines = lines[:-1]

    counts = [len(line) for line in lines if len(line) > 1]
    if len(counts) < _MIN_ROWS:
        return None

    usual_count = max(Counter(counts).items(), key=lambda each: (each[1], each[0]))[0]
    columns = _find_columns(fragment for line in lines if len(line) >= usual_count for fragment in line)
    if len(columns) < max(counts):
        return None

    placed_lines = [_place_line(line, columns) for line in lines]
    if any(len(cell) > 1 for line in placed_lines for cell in line.values()):
        return None

    rows = _join_wrapped_lines(placed_lines)
    if not _is_table(rows, len(columns)):
        return None

    rows[0], widths = _spread_headers(rows[0], rows[1], columns)
    return _Table(columns, rows, {(0, column): width for column, width in widths.items()})


def _spread_headers(upper: _Row, lower: _Row, columns: Sequence[Span]) -> tuple[_Row, dict[int, int]]:
    """Give the headers that are centered above groups of recurring names their first columns, and their widths."""
    names = {column: " ".join(each.text for each in cell) for column, cell in lower.items()}
    counts = Counter(names.values())
    grouped = [column for column, name in names.items() if counts[name] > 1 and not is_number(name)]
    middles = {column: cell[0].left + cell[0].right for column, cell in upper.items() if column in grouped}
    if not 1 < len(middles) < len(grouped):
        return upper, {}

    members: defaultdict[int, list[int]] = defaultdict(list)
    for column in grouped:
        distances = {header: abs(middle - sum(columns[column])) for header, middle in middles.items()}
        members[min(distances, key=distances.__getitem__)].append(column)
    if len(members) < len(middles) or any(group[-1] - group[0] >= len(group) for group in members.values()):
        return upper, {}

    row = {members[column][0] if column in members else column: cell for column, cell in upper.items()}
    return row, {group[0]: len(group) for group in members.values()}


def _is_table(rows: Sequence[_Row], column_count: int) -> bool:
    columns = [[row[index] for row in rows if index in row] for index in range(column_count)]
    texts = [[fragment for cell in column for fragment in cell] for column in columns]
    if sum(len(row) > 1 for row in rows) < max(_MIN_ROWS, 0.7 * len(rows)):
        return False
    if all(each.is_code for column in texts for each in column):
        return False

    # The numbers of lines or of items say nothing about the text beside them.
    figure_columns = [column for column in columns if _has_figures(column, len(rows)) and not _is_numbering(column)]
    has_header = len(rows[0]) == column_count and _is_bold(rows[0]) and not any(map(_is_bold, rows[1:-1]))
    prose_count = sum(len(column) >= _MIN_ROWS and is_prose(column) for column in texts)
    # The wrapped cells of one column read like prose too.
    if prose_count > (1 if figure_columns and has_header else 0):
        return False
    return bool(figure_columns) or (has_header and column_count > 2)


def _has_figures(column: Sequence[Sequence[Fragment]], row_count: int) -> bool:
    texts = [cell[0].text for cell in column]
    return sum(2 * sum(map(str.isdigit, text)) >= len(text) or is_number(text) for text in texts) > 0.6 * row_count


def _is_numbering(column: Sequence[Sequence[Fragment]]) -> bool:
    texts = [cell[0].text for cell in column]
    numbers = [int(text) for text in texts if text.isdecimal() and len(text) < 4]
    is_counted = len(numbers) == len(texts) and all(below == above + 1 for above, below in pairwise(numbers))
    is_outline = all(map(_SECTION_NUMBER.fullmatch, texts)) and len({text.count(".") for text in texts}) > 1
    return is_counted or is_outline or all(map(LIST_MARKER.fullmatch, texts))


def _is_bold(row: _Row) -> bool:
    return all(each.is_bold for cell in row.values() for each in cell)


def _is_close(above: _Line, below: _Line) -> bool:
    return below[0].y - above[0].y < 1.5 * below[0].size


def _find_columns(fragments: Iterable[Fragment]) -> tuple[Span, ...]:
    columns: list[Span] = []
    for fragment in sorted(fragments, key=lambda each: each.left):
        if columns and fragment.left <= columns[-1][1]:
            columns[-1] = columns[-1][0], max(columns[-1][1], fragment.right)
        else:
            columns.append((fragment.left, fragment.right))
    return tuple(columns)


def _place_line(line: _Line, columns: Sequence[Span]) -> _Row:
    row: _Row = {}
    for fragment in line:
        overlaps = [_measure_overlap(column, fragment) for column in columns]
        row.setdefault(overlaps.index(max(overlaps)), []).append(fragment)
    return row


def _measure_overlap(column: Span, fragment: Fragment) -> float:
    return min(column[1], fragment.right) - max(column[0], fragment.left)


def _join_wrapped_lines(lines: Sequence[_Row]) -> list[_Row]:
    """Return the rows of lines between which there are no rulings."""
    width = max(map(len, lines))
    gaps = [_first(below).y - _first(above).y for above, below in pairwise(lines)]
    row_gap = median([gap for gap, line in zip(gaps, lines[1:], strict=True) if len(line) == width] or gaps)

    groups = [[lines[0]]]
    for index, gap in enumerate(gaps, 1):
        line = lines[index]
        row = _join_lines(groups[-1])
        is_partial = len(line) <= max(1, width / 2)

        # Cells may be centered, or stand on the last line of their row.
        leads_down = index < len(gaps) and (gaps[index] < 0.8 * gap or _is_drawn_on(line, lines[index + 1]))
        begins_next_row = is_partial and leads_down and len(row) > width / 2 and not _is_drawn_on(row, line)
        if begins_next_row or _has_own_figures(line, row) or not _is_wrapped(line, row, width, gap, row_gap):
            groups.append([])
        groups[-1].append(line)
    return list(map(_join_lines, groups))


def _is_wrapped(line: _Row, row: _Row, width: int, gap: float, row_gap: float) -> bool:
    """Return whether a line belongs to the row above it, from whose last line it has this `gap`."""
    if gap > 1.5 * _first(line).size:
        return False

    is_tight = gap < 0.87 * row_gap
    if len(row) <= width / 2 and len(line) > len(row):
        return is_tight or _may_continue(line) or (min(row) > 0 and _is_drawn_on(row, line))
    if len(line) >= len(row):
        return is_tight and _may_continue(line)
    if any(is_number(cell[0].text) for cell in line.values()):
        return is_tight
    return is_tight or _may_continue(line) or (min(line) > 0 and len(line) <= max(1, width / 2))


def _is_drawn_on(above: _Row, below: _Row) -> bool:
    """Return whether a cell of one line is drawn directly before that of the next, as the lines of one cell are."""
    return any(above[column][-1].order + 1 == below[column][0].order for column in above.keys() & below)


def _has_own_figures(line: _Row, row: _Row) -> bool:
    """Return whether a line has figures in columns that the row has filled. A text may end with one, too."""
    columns = [column for column in line.keys() & row if is_number(line[column][0].text)]
    return len(columns) > 1 or any(is_number(row[column][-1].text) for column in columns)


def _first(line: _Row) -> Fragment:
    return line[min(line)][0]


def _may_continue(line: _Row) -> bool:
    return _first(line).may_continue_sentence


def _join_lines(lines: Sequence[_Row]) -> _Row:
    columns = sorted({column for line in lines for column in line})
    return {column: [fragment for line in lines for fragment in line.get(column, [])] for column in columns}


def _split_lines(row: _Row) -> list[_Row]:
    columns = {id(fragment): column for column, cell in row.items() for fragment in cell}
    lines: list[_Row] = []
    for line in _group_lines(fragment for cell in row.values() for fragment in cell):
        lines.append({})
        for fragment in line:
            lines[-1].setdefault(columns[id(fragment)], []).append(fragment)
    return lines


def _group_lines(fragments: Iterable[Fragment]) -> list[_Line]:
    lines: list[_Line] = []
    for fragment in sorted(fragments, key=lambda each: each.y):
        if not lines or fragment.y - lines[-1][0].y > 0.35 * fragment.size:
            lines.append([])
        lines[-1].append(fragment)
    return [sorted(line, key=lambda each: each.left) for line in lines]


def _insert_tables(page: Sequence[Fragment], tables: Sequence[_Table]) -> list[Fragment]:
    """Put each table where its first text is drawn, but after the text that is directly above it."""
    numbers = {id(fragment): number for number, table in enumerate(tables) for fragment in table.fragments}
    others = [each for each in page if id(each) not in numbers]
    parts = [((each.order, 0.0), [each]) for each in others]
    for number, table in enumerate(tables):
        fragments = table.fragments
        top = min(each.y for each in fragments)
        span = table.columns[0][0], table.columns[-1][1]
        beside = [each for each in others if _measure_overlap(span, each) > 0 and each.angle == fragments[0].angle]

        start = min(each.order for each in fragments)
        above = max((each for each in beside if each.y < top), key=lambda each: (each.y, each.order), default=None)
        parts.append(((max(start, above.order) if above else start, 1 + abs(top)), _label(table, number)))
    return [fragment for _, part in sorted(parts, key=lambda each: each[0]) for fragment in part]


def _label(table: _Table, number: int) -> list[Fragment]:
    return [
        replace(fragment, cell=TableCell(number, table.columns, index, column, table.spans.get((index, column), 1)))
        for index, row in enumerate(table.rows)
        for column, cell in sorted(row.items())
        for fragment in cell
    ]
