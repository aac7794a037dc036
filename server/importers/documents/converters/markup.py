"""The Markdown that the converters write."""

import re
from collections.abc import Iterable, Sequence, Set
from dataclasses import dataclass
from itertools import groupby, zip_longest

_BLOCK_START = re.compile(r"(?m)^ *(?=#{1,6}(?: |$)|```|~~~|<[!?]|<(?:script|pre|style|textarea)\b|[-=]+ *$)")
_INVISIBLE = re.compile("[\x00-\x08\x0e-\x1f\xad\u200b\ufeff\ufffe\ud800-\udfff]")
_MAX_HEADER_ROWS = 4


class _Covered(str):
    """An empty text that can be told from others by its identity."""


COVERED: str = _Covered()
"""A cell of a table that is merged with the one to its left."""


@dataclass(frozen=True, slots=True)
class Conversion:
    """A file as Markdown, with a form feed after each page. The text of `recognized_pages` is from OCR.
    `marked_markdown` is the same text with marks for the links of which it has only the words.
    `Document` describes the other fields."""

    title: str
    markdown: str
    notices: Sequence[str] = ()
    omissions: Sequence[str] = ()
    recognized_pages: Set[int] = frozenset()
    marked_markdown: str = ""


def remove_invisible(text: str) -> str:
    return _INVISIBLE.sub("", text).replace("\xa0", " ").replace("\f", " ")


def escape_text(text: str, mark: str = "\\") -> str:
    """Escape only what would change the sections, such as "# of days": the text is searched and read, not rendered."""
    return _BLOCK_START.sub(lambda match: match[0] + mark, text)


def join_runs(runs: Iterable[tuple[str, bool]]) -> str:
    """Join texts, and mark those that are struck out, as in "~~30~~14 days"."""
    groups = ((is_struck, "".join(text for text, _ in group)) for is_struck, group in groupby(runs, lambda run: run[1]))
    return "".join(re.sub(r"\S(?:.*\S)?", r"~~\g<0>~~", text) if is_struck else text for is_struck, text in groups)


def format_code(code: str) -> str:
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall("`+", code))])
    return f"{fence}\n{code}\n{fence}"


def format_row(cells: Sequence[str]) -> str:
    return "| " + " | ".join(" ".join(cell.split()).replace("|", r"\|") for cell in cells) + " |"


def format_table(table: Sequence[Sequence[str]]) -> str:
    """Return a table without its empty rows and columns. Rows with a single text above its header become paragraphs."""
    rows = [row for row in table if any(row)]
    start = next((index for index, row in enumerate(rows) if not is_caption(row)), len(rows))
    blocks = [escape_text(next(filter(None, row))) for row in rows[:start]]
    rows = rows[start:]
    for count in range(1, _MAX_HEADER_ROWS):
        if not (_has_grouped_columns(rows) or (count == 1 and _has_second_header(rows))):
            break
        rows[:2] = [_join_headers(*rows[:2])]
    indexes = sorted({index for row in rows for index, cell in enumerate(row) if cell})
    lines = [format_row([row[index] if index < len(row) else "" for index in indexes]) for row in rows]
    if len(lines) == 1:
        blocks.append(escape_text(lines[0][2:-2]))
    elif lines:
        blocks.append("\n".join([lines[0], "|---" * len(indexes) + "|", *lines[1:]]))
    return "\n\n".join(blocks)


def _has_second_header(rows: Sequence[Sequence[str]]) -> bool:
    """Return whether the second row names columns of numbers that the first leaves empty. Markdown has one header."""
    columns = list(zip_longest(*rows[:3], fillvalue=""))[1:] if rows[2:] else []
    return any(not first and second and is_number(third) for first, second, third in columns) and not any(
        map(is_number, rows[1])
    )


def _has_grouped_columns(rows: Sequence[Sequence[str]]) -> bool:
    """Return whether the first row has a merged cell, and the second names the columns below it."""
    columns = list(zip_longest(*rows[:3], fillvalue="")) if rows[2:] else []
    grouped = {each for index, column in enumerate(columns) if column[0] is COVERED for each in (index - 1, index)}
    if not any(first is COVERED and second for first, second, _ in columns):
        return False
    # A header beside the groups spans both rows, or is in only one. An empty last cell may be that of data.
    others = [column[:2] for index, column in enumerate(columns) if index not in grouped]
    is_beside_header = all(first in ("", second) or not (second or 0 in grouped) for first, second in others)
    if any(map(is_number, rows[1])):  # Years are headers too, but the first row of figures has a label beside them.
        return is_beside_header and 0 not in grouped and rows[1][0] in ("", rows[0][0])
    return is_beside_header or any(is_number(columns[index][2]) for index in grouped)


def _join_headers(upper: Sequence[str], lower: Sequence[str]) -> list[str]:
    """Give each column the name of its group. A name that recurs belongs to the group at its left, merged or not."""
    names, group = [], ""
    for first, second in zip_longest(upper, lower, fillvalue=""):
        group = group if first is COVERED or (not first and second and lower.count(second) > 1) else first
        if first is COVERED and not second:
            names.append(COVERED)
        else:
            names.append(group if f" {group}".endswith(f" {second}") else f"{group} {second}".strip())
    return names


def is_number(text: str) -> bool:
    return re.fullmatch(r"\W{0,3}\d[\W\d]*", text) is not None


def is_caption(row: Sequence[str]) -> bool:
    """Return whether a row has one text, and is not the header of two columns with an empty corner."""
    return sum(map(bool, row)) == 1 and (len(row) != 2 or bool(row[0]))
