"""The cells of a table, as every reader returns them."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

_QUOTED_CHARACTERS = 60

NameTest = Callable[[str], bool]
"""Tells whether a text names a field, or a column that the caller has mapped."""


@dataclass(slots=True)
class Cells:
    """A table before its values are converted.

    One from CSV has a `delimiter`, and one from a workbook a `sheet`. Only these have `lines`, one for each row.
    """

    names: list[str]
    columns: Sequence[Sequence[Any]]
    lines: Sequence[int] = ()
    delimiter: str = ""
    notices: Sequence[str] = ()
    sheet: str = ""

    def locate(self, row: int) -> str:
        if not self.lines:
            return f"row {row + 1}"
        return f"{'row' if self.sheet else 'line'} {self.lines[row]}"


@dataclass(frozen=True, slots=True)
class FormattedCell:
    """A workbook's value whose `text` differs from Python's, such as the postal code 01234.

    `is_rounded`: it is a whole number with more digits than a spreadsheet keeps.
    """

    value: float
    text: str
    is_rounded: bool = False

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True, slots=True)
class BrokenCell:
    """A workbook's cell without a value. It is an error only in a column that is synced."""

    text: str
    predicate: str
    hint: str

    def __str__(self) -> str:
        return self.text


def quote_value(value: Any) -> str:
    text = "".join(character if character.isprintable() else " " for character in str(value)[:_QUOTED_CHARACTERS])
    return f"`{text}`"
