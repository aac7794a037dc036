"""Decide how each column writes its numbers, dates and lists.

A column's own cells and type come first. What they leave open follows the other columns, with a notice, if these agree.
What is still open is refused when the cells are converted.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from .cells import Cells, quote_value
from .fields import Field
from .lists import has_separator, parse_brackets, split_list
from .notation import CellError, list_date_orders, list_decimal_marks
from .values import DATES, NUMBERS, TEXTS, Converter

_OTHER_MARK = {".": ",", ",": "."}
_DESCRIPTIONS = {
    ".": "with a decimal point",
    ",": "with a decimal comma",
    "dmy": "with the day first",
    "mdy": "with the month first",
}
_ZERO_GROUP = re.compile(r"-?[1-9]\d{0,2}(?:,\d{3})*,0\d\d(?:,\d{3})*")
"""A number such as 12,000. No list has the member 000."""


@dataclass(frozen=True, slots=True)
class _Evidence:
    """What a column's cells say. `notation` is that of the first with only one reading; `doubtful` ones have two.

    Cells are read only until the rest could change nothing.
    """

    notation: str | None
    doubtful: Sequence[str]

    @classmethod
    def collect(
        cls, texts: Iterable[str], list_notations: Callable[[str], Sequence[str]], option: str | None
    ) -> _Evidence:
        notation = None
        doubtful = []
        for text in texts:
            notations = list_notations(text)
            if len(notations) > 1:
                doubtful.append(text)
            elif notations and notation is None:
                notation = notations[0]

            if notation and (doubtful or option in (None, notation)):
                break
        return cls(notation, doubtful)


class ColumnNotations:
    """The `converters` for the fields that have the columns `numbers`, and `notices` of what was in doubt."""

    def __init__(self, cells: Cells, numbers: Mapping[Field, int], converter: Converter) -> None:
        self.notices: list[str] = []
        self._cells = cells
        self._numbers = numbers

        # Semicolons are the delimiter of countries with a decimal comma. A workbook's texts may come from anywhere.
        self._options = replace(converter, may_group_by_points=cells.delimiter == ";" or bool(cells.sheet))
        self.converters = dict.fromkeys(numbers, self._options)

        for field in numbers:
            if field.is_list and field.scalar in TEXTS:
                self._check_braces(field)
            if field.is_list and self._has_comma_lists(field):
                self.converters[field] = replace(self._options, splits_at_commas=True)
        self._choose_decimal_marks([field for field in numbers if field.scalar in NUMBERS])
        self._choose_date_orders([field for field in numbers if field.scalar in DATES])

    def _choose_decimal_marks(self, fields: Sequence[Field]) -> None:
        option = self._options.decimal
        evidence = {field: _Evidence.collect(self._list_values(field), list_decimal_marks, option) for field in fields}

        # A comma in a list says too little about other columns.
        table_marks = {own.notation for field, own in evidence.items() if own.notation and not field.is_list}
        table_mark = next(iter(table_marks)) if len(table_marks) == 1 else None

        for field, own in evidence.items():
            converter = self.converters[field]
            mark = _follow_option(option, own)
            if field.is_list and not option and not self._has_doubtful_number(field):
                mark = None  # Each member tells its own.
            if mark is None and own.doubtful:
                mark = self._choose_doubtful_mark(field, own.doubtful, table_mark)

            may_group_by_points = converter.may_group_by_points or "," in table_marks
            self.converters[field] = replace(converter, decimal=mark, may_group_by_points=may_group_by_points)

    def _has_doubtful_number(self, field: Field) -> bool:
        return any(len(list_decimal_marks(text)) > 1 for text in self._list_values(field))

    def _choose_doubtful_mark(self, field: Field, texts: Sequence[str], table_mark: str | None) -> str | None:
        """Return the decimal mark of a column in which all numbers with a mark look like 1.234, or like 1,234."""
        example = texts[0]
        separator = "." if "." in example else ","
        if field.scalar != "Float" and self._has_thousands(field, texts, separator, table_mark):
            if table_mark != _OTHER_MARK[separator]:
                self._add_notice(field, example, "as thousands, since the field has whole numbers", "decimal")
            return _OTHER_MARK[separator]

        # Without a hint of another notation, a Float such as 1.234 needs no help from other columns.
        is_plain = field.scalar == "Float" and separator == table_mark == "." and not self._options.may_group_by_points
        if table_mark and not is_plain:
            self._add_notice(field, example, f"{_DESCRIPTIONS[table_mark]}, as other columns have it", "decimal")
        return table_mark

    def _has_thousands(self, field: Field, texts: Sequence[str], separator: str, table_mark: str | None) -> bool:
        """Return whether a column of whole numbers has thousands, and not three decimals that are always zero."""
        if not all(separator in text for text in texts):
            return False
        if not all(text.endswith("000") for text in texts):
            return True
        # A format with three decimals would have given them to all numbers.
        if any(text.isdecimal() and 0 < len(text.lstrip("0")) <= 3 for text in self._list_values(field)):
            return True
        if separator == ".":
            return self._options.may_group_by_points
        return self._cells.delimiter == "," and table_mark is None

    def _choose_date_orders(self, fields: Sequence[Field]) -> None:
        option = self._options.date_order
        evidence = {field: _Evidence.collect(self._list_values(field), list_date_orders, option) for field in fields}
        table_orders = {each.notation for each in evidence.values() if each.notation}

        for field, own in evidence.items():
            order = _follow_option(option, own)
            if order is None and own.doubtful and len(table_orders) == 1:
                [order] = table_orders
                reading = f"{_DESCRIPTIONS[order]}, as other columns have it"
                self._add_notice(field, own.doubtful[0], reading, "date_order")
            self.converters[field] = replace(self.converters[field], date_order=order)

    def _has_comma_lists(self, field: Field) -> bool:
        """Return whether commas separate the members in a column of lists, as in SQL's `group_concat` and `SET`."""
        texts = [text for text in self._list_texts(field) if parse_brackets(text) is None]
        with_commas = [text for text in texts if "," in text]
        if not with_commas or field.scalar == "JSON" or any(map(has_separator, texts)):
            return False

        if field.scalar in TEXTS:
            are_lists = _are_lists_of_texts(with_commas)
        elif not all(self._is_one_value(field, text) for text in with_commas):
            return True
        else:
            are_lists = field.scalar in NUMBERS and _are_lists_of_numbers(with_commas, field, self._options.decimal)

        self._add_list_notice(field, with_commas[0], "as several members" if are_lists else "as one member")
        return are_lists

    def _check_braces(self, field: Field) -> None:
        """Add a notice if no cell shows that braces are PostgreSQL's, and not part of a text such as `{name}`."""
        arrays = {text: parse_brackets(text) for text in self._list_texts(field) if text.startswith("{")}
        lengths = {text: len(members) for text, members in arrays.items() if members is not None}
        if set(lengths.values()) == {1}:
            self._add_list_notice(field, next(iter(lengths)), "as a list, without its braces")

    def _is_one_value(self, field: Field, text: str) -> bool:
        if field.scalar in NUMBERS and not list_decimal_marks(text):
            return False
        try:
            self._options.convert(field, [text])
        except CellError as error:
            return error.code != "INVALID_VALUE"
        return True

    def _list_texts(self, field: Field) -> list[str]:
        column = self._cells.columns[self._numbers[field]]
        return list(dict.fromkeys(cell for cell in column if type(cell) is str))

    def _list_values(self, field: Field) -> list[str]:
        """Return the distinct texts of a column, or of the members of its lists."""
        texts = self._list_texts(field)
        if not field.is_list:
            return [text.strip() for text in texts]

        members = []
        for text in texts:
            with suppress(CellError):  # The conversion reports it, with its line.
                members += split_list(text, at_commas=self.converters[field].splits_at_commas)
        return [member for member in members if isinstance(member, str)]

    def _add_notice(self, field: Field, example: str, reading: str, option: str) -> None:
        place = self._locate(field)
        self.notices.append(f"{place}: {quote_value(example)} was read {reading}; the option `{option}` changes that")

    def _add_list_notice(self, field: Field, example: str, reading: str) -> None:
        place = self._locate(field)
        self.notices.append(f'{place}: {quote_value(example)} was read {reading}; ["a", "b"] leaves no doubt')

    def _locate(self, field: Field) -> str:
        return f"column {quote_value(self._cells.names[self._numbers[field]])}"


def _follow_option(option: str | None, own: _Evidence) -> str | None:
    """Return a column's notation. The caller's option yields only to a column of which no cell is in doubt."""
    if own.doubtful:
        return option or own.notation
    return own.notation or option


def _are_lists_of_numbers(texts: Sequence[str], field: Field, decimal: str | None) -> bool:
    """Return whether texts with commas are lists, although each could be one number."""
    if any("." in text or _ZERO_GROUP.fullmatch(text) for text in texts):
        return False
    if any(text.count(",") > 1 for text in texts):
        return True
    return field.scalar != "Float" and decimal != "."


def _are_lists_of_texts(texts: Sequence[str]) -> bool:
    """Return whether texts with commas are lists. Programs write no space after a comma, as `Doe, Jane` has one."""
    if all(re.fullmatch(r"\d+(?:, ?\d+)+", text) for text in texts):
        return not any(map(_ZERO_GROUP.fullmatch, texts))
    if any(", " in text for text in texts):
        return False
    return any(re.search(r"\D,|,\D", text) for text in texts)
