"""The rows of a table in a PDF stay whole, in whatever order its cells are drawn."""

import pytest

from tests.harness.document_files import create_pdf, draw
from tests.harness.import_samples import read

XS = (60, 200, 340, 480)
HEADER = ("Boat", "Berth", "Fee")
ROWS = [HEADER, ("Tern", "North pier", "55"), ("Auk", "South pier", "70"), ("Gull", "Old basin", "48")]


def read_texts(*pages):
    return [line.event["content"] for line in read("a.pdf", create_pdf(*pages))[1]]


def to_markdown(rows):
    lines = ["| " + " | ".join(cell.replace("\n", " ") for cell in row) + " |" for row in rows]
    return "\n".join([lines[0], "|---" * len(rows[0]) + "|", *lines[1:]])


def draw_by_column(rows, height=30):
    return "".join(
        draw(line, 112 + height * index + 12 * number, x + 4)
        for x, column in zip(XS, zip(*rows, strict=True), strict=False)
        for index, cell in enumerate(column)
        for number, line in enumerate(cell.splitlines())
    )


def draw_grid(row_count, height=30, is_filled=False):
    bottom = 692 - height * row_count
    boxes = [(x, bottom, 0, 692 - bottom) for x in XS] + [(60, y, 420, 0) for y in range(bottom, 693, height)]
    if is_filled:
        return "".join(f"{x} {y} {width + 0.5} {tall + 0.5} re f\n" for x, y, width, tall in boxes)
    return "".join(f"{x} {y} m {x + width} {y + tall} l S\n" for x, y, width, tall in boxes)


@pytest.mark.parametrize("grid", ["", draw_grid(4), draw_grid(4, is_filled=True)], ids=["none", "strokes", "shapes"])
def test_rows_that_are_drawn_by_column_stay_whole_with_their_wrapped_cells(grid):
    rows = [*ROWS[:2], ("Great\nAuk", "South pier, at\nthe crane", "70"), ROWS[3]]
    height = 30 if grid else 26
    page = grid + draw_by_column(rows, height) + draw("These are the fees for a night.", 70, 60)
    assert read_texts(page) == ["These are the fees for a night.", to_markdown(rows)]


@pytest.mark.parametrize("has_grid", [True, False])
@pytest.mark.parametrize("repeated", [[HEADER], []])
def test_a_table_goes_on_over_the_end_of_a_page(has_grid, repeated):
    others = [("Swan", "West quay", "81"), ("Loon", "East quay", "92"), ("Skua", "Slipway", "33")]
    pages = [draw_grid(len(rows), 16) * has_grid + draw_by_column(rows, 16) for rows in (ROWS, repeated + others)]
    assert read_texts(*pages) == [to_markdown(ROWS + others)]


def test_a_cell_that_spans_rows_is_in_each():
    rows = [HEADER, ("Tern", "North pier", "55"), ("", "South pier", "70")]
    grid = draw_grid(3).replace("60 632 m", "200 632 m")
    assert read_texts(grid + draw_by_column(rows)) == [to_markdown([*rows[:2], ("Tern", "South pier", "70")])]


def test_rows_between_two_lines_of_a_grid_are_kept_apart():
    grid = draw_grid(4, 16).replace("60 660 m 480 660 l S", "").replace("60 644 m 480 644 l S", "")
    assert read_texts(grid + draw_by_column(ROWS, 16)) == [to_markdown(ROWS)]


def test_a_line_of_the_grid_separates_texts_that_nearly_touch():
    cells = draw("Boat", 112, 64) + draw("Fee", 112, 202) + draw("Tern", 142, 178) + draw("55", 142, 202)
    assert read_texts(draw_grid(2) + cells) == [to_markdown([("Boat", "Fee"), ("Tern", "55")])]


def test_columns_of_prose_in_a_frame_are_no_table():
    left = ["boats may stay at the north", "pier for three nights, and", "then have to leave for a week,"] * 5
    right = ["guests pay at the office on", "the day that they come, and", "get a key for the showers,"] * 5
    page = "60 400 280 292 re S 200 400 m 200 692 l S\n" + draw_by_column(list(zip(left, right, strict=True)), 12)
    assert read_texts(page) == [" ".join(left), " ".join(right)]


def test_two_lists_side_by_side_are_no_table():
    rows = [("Anchors", "Masts"), ("Buoys", "Oars"), ("Cleats", "Pumps"), ("Fenders", "Ropes")] * 4
    assert " ".join(read_texts(draw_by_column(rows, 12))).split() == [row[index] for index in (0, 1) for row in rows]
