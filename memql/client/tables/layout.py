"""Tell the table in a file or a sheet from its title, further rows of its header, its totals and its notes."""

import re
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from .cells import Cells, NameTest, quote_value
from .notation import NULLS

MAX_TITLE_LINES = 50
_MAX_SUBHEADERS = 4
_MIN_NUMBERED_COLUMNS = 4
_MIN_SENTENCE_WORDS = 5
_SAMPLE_ROWS = 50
_NUMBER = re.compile(r"[-+−]?\d[\d\s.,'’]*")
_NOTE_LABEL = re.compile(
    r"(?i)©|\(?(?:(?:data |foot)?(?:sources?|notes?)|quellen?|anmerkung(?:en)?|hinweise?|fuentes?|fontes?|notas?"
    r"|bron|källa|kilde|lähde|źródło|zdroj|источник|примечание|注|資料|出典|资料来源)\s?\d*\s?[:：]"
)
_NOTE_MARK = re.compile(r"[*†‡#]+ ?\w|[(\[]?\w{1,2}[)\]/] |[-_=]{3}|.*\w ?:(?: |$)")
_TOTAL = re.compile(
    r"(?i)(?:grand |sub-?)?(?:totals?|totale|totaal|sum|summe|zusammen|gesamt|insgesamt|итого|合計|合计):?"
)


class Record(NamedTuple):
    """A row that isn't empty, with the number of its first line. An empty cell is `""`."""

    line: int
    cells: Sequence[Any]
    follows_gap: bool


def count_known_names(cells: Iterable[str], is_known: NameTest) -> int:
    return sum(is_known(name) for name in set(cells) if name.strip())


def join_lines(name: str) -> str:
    """Return the name of a column in one line, as a caller would type it."""
    return re.sub(r"\s*\n\s*", " ", name)


def select_rows(names: Sequence[str], records: list[Record], unit: str, notices: list[str]) -> list[Record]:
    """Return the records below a header that are rows of its table, and add notices. `unit` is `line` or `row`."""
    first_column = next(number for number, name in enumerate(names) if name)
    records = _remove_notes(records, len(names), unit, notices)

    count = _count_subheaders(records, first_column)
    for record in records[:count]:
        notices.append(f"{unit} {record.line} continues the header, and was left out: {_quote_record(record)}")
    records = records[count:]

    if totals := _find_totals(records, first_column):
        notices.append(f"totals were left out, in {unit} {', '.join(map(str, sorted(totals)))}")
        records = [record for record in records if record.line not in totals]

    if len(records) > 1 and _is_doubtful_end(records[-1], records[-2]):
        notices.append(f"{unit} {records[-1].line}, {_quote_record(records[-1])}, was read as a row of the table")
    return records


def _is_doubtful_end(last: Record, previous: Record) -> bool:
    filled = _list_filled(last)
    stands_apart = last.follows_gap and len(filled) == 1 and len(_list_filled(previous)) > 1
    return stands_apart or _TOTAL.fullmatch(str(filled[0])) is not None


def _count_subheaders(records: Sequence[Record], first_column: int) -> int:
    """Return how many of the first records have units, further names, or the numbers of the columns."""
    count = 0
    for record in records[:_MAX_SUBHEADERS]:
        if _read_text(record, first_column) or any(_NUMBER.fullmatch(str(cell)) for cell in record.cells):
            break
        count += 1

    has_numbering = count < len(records) and _is_numbering(records[count], records[count + 1 : _SAMPLE_ROWS])
    rows = records[count + has_numbering : _SAMPLE_ROWS]

    # A row that only lacks its first cell has no words where the others have numbers.
    for index, record in enumerate(records[:count]):
        samples = [_list_texts(rows, number) for number in range(len(record.cells)) if _has_content(record, number)]
        are_numbers = [all(map(_NUMBER.fullmatch, sample)) for sample in samples if sample]
        if samples and sum(are_numbers) <= len(are_numbers) / 2:
            return index
    return count + has_numbering if rows else 0


def _is_numbering(record: Record, rows: Sequence[Record]) -> bool:
    """Return whether a record counts 1, 2, 3 and so on, also above a column without any number."""
    columns = [number for number, cell in enumerate(record.cells) if cell != ""]
    texts = [_read_text(record, number).strip("()") for number in columns]
    if len(texts) < _MIN_NUMBERED_COLUMNS or texts != [str(number + 1) for number in range(len(texts))]:
        return False

    samples = (_list_texts(rows, number) for number in columns)
    return any(sample and not any(map(_NUMBER.fullmatch, sample)) for sample in samples)


def _list_texts(rows: Sequence[Record], column: int) -> list[str]:
    return [_read_text(row, column) for row in rows if _has_content(row, column)]


def _find_totals(records: Sequence[Record], first_column: int) -> set[int]:
    """Return the lines that say `Total`, and lack the code that each other row has in its first column."""
    totals = set()
    codes = set()
    for record in records:
        code = _read_text(record, first_column)
        if not code.isdecimal() and any(_TOTAL.fullmatch(str(cell)) for cell in ([code] if code else record.cells)):
            totals.add(record.line)
        elif code.isdecimal() and code not in codes:
            codes.add(code)
        else:  # Among names, a total is a row that one may want.
            return set()
    return totals if codes else set()


def _remove_notes(records: list[Record], width: int, unit: str, notices: list[str]) -> list[Record]:
    start = _find_notes(records, width)
    if start < len(records):
        notices.append(f"the notes from {unit} {records[start].line} on were left out: {_quote_record(records[start])}")
    return records[:start]


def _find_notes(records: Sequence[Record], width: int) -> int:
    """Return the index of the first note, or the number of records if there is none."""
    end = len(records)
    while end and _may_be_note(records[end - 1], width):
        end -= 1

    # In a table of one column, only a label tells a note from a row. Neither does a gap, if all rows have one.
    body = records[:end]
    has_gaps_everywhere = len(body) > 1 and all(record.follows_gap for record in body[1:])
    trusts_gaps = bool(body) and not has_gaps_everywhere

    for index in range(max(end, 1), len(records)):
        record = records[index]
        filled = _list_filled(record)
        is_alone = len(filled) == 1
        if _NOTE_LABEL.match(str(filled[0])) and (record.follows_gap or (is_alone and body)):
            return index
        if trusts_gaps and record.follows_gap and is_alone and _begins_prose(records, index):
            return index
    return len(records)


def _may_be_note(record: Record, width: int) -> bool:
    """Return whether a row has one cell, begins with a label such as `Source:`, or is a footnote beside its mark."""
    filled = _list_filled(record)
    if len(filled) == 1:
        return True
    if label := _NOTE_LABEL.match(str(filled[0])):  # Its text is in the next cell, or has commas without quotes.
        return label[0] == filled[0] or len(record.cells) != width
    return len(filled) == 2 < width and len(str(filled[0])) <= len("(a)") and _is_prose(record)


def _begins_prose(records: Sequence[Record], start: int) -> bool:
    """Return whether at least half of the records from `start` to the next gap are sentences or footnotes."""
    end = start + 1
    while end < len(records) and not records[end].follows_gap:
        end += 1
    return sum(map(_is_prose, records[start:end])) >= (end - start) / 2


def _is_prose(record: Record) -> bool:
    text = str(_list_filled(record)[-1])
    return len(text.split()) >= _MIN_SENTENCE_WORDS or bool(_NOTE_LABEL.match(f"{text}:") or _NOTE_MARK.match(text))


def _list_filled(record: Record) -> list[Any]:
    return [cell for cell in record.cells if cell != ""]


def _read_text(record: Record, column: int) -> str:
    return str(record.cells[column]) if column < len(record.cells) else ""


def _has_content(record: Record, column: int) -> bool:
    text = _read_text(record, column)
    return bool(text) and text.lower() not in NULLS


def _quote_record(record: Record) -> str:
    return quote_value(_list_filled(record)[0])


def collect_columns(names: Sequence[str], records: Sequence[Record], notices: Sequence[str]) -> Cells:
    """Return the columns that have a name or a value. Each record must have a cell for each name."""
    columns = list(zip(*(record.cells for record in records), strict=True)) or [()] * len(names)

    used_names = []
    used_columns = []
    for number, (name, column) in enumerate(zip(names, columns, strict=True), 1):
        if name or column.count("") < len(column):
            used_names.append(join_lines(name) or f"column {number}")
            used_columns.append([None if cell == "" else cell for cell in column])
    return Cells(used_names, used_columns, [record.line for record in records], notices=notices)
