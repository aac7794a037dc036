"""The Markdown that the converters write."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import zip_longest

_BLOCK_START = re.compile(r"(?m)^ *(?=#{1,6}(?: |$)|```|~~~|<[!?]|<(?:script|pre|style|textarea)\b|[-=]+ *$)")
_INVISIBLE = re.compile("[\x00-\x08\x0e-\x1f\xad\u200b\ufeff\ufffe\ud800-\udfff]")


@dataclass(frozen=True, slots=True)
class Conversion:
    """A file as Markdown, with a form feed after each page. `Document` describes the other fields."""

    title: str
    markdown: str
    notices: Sequence[str] = ()
    omissions: Sequence[str] = ()


def remove_invisible(text: str) -> str:
    return _INVISIBLE.sub("", text).replace("\xa0", " ").replace("\f", " ")


def escape_text(text: str, mark: str = "\\") -> str:
    """Escape only what would change the sections, such as "# of days": the text is searched and read, not rendered."""
    return _BLOCK_START.sub(lambda match: match[0] + mark, text)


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
    if _has_second_header(rows):
        rows[:2] = [[" ".join(dict.fromkeys(pair)).strip() for pair in zip_longest(*rows[:2], fillvalue="")]]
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


def is_number(text: str) -> bool:
    return re.fullmatch(r"\W{0,3}\d[\W\d]*", text) is not None


def is_caption(row: Sequence[str]) -> bool:
    """Return whether a row has one text, and is not the header of two columns with an empty corner."""
    return sum(map(bool, row)) == 1 and (len(row) != 2 or bool(row[0]))
