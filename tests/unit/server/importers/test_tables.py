"""CSV and TSV as spreadsheets save them give the same events as JSONL, or a message that names the cause."""

import csv
import io

import pytest

from tests.harness.import_samples import read, summarize

EVENTS = (
    {"stream": "roof", "author": "Zoë", "occurredAt": "2026-05-14T09:00:00Z", "content": 'Tin, or "slate"; 5 €?\nSay.'},
    {"stream": "roof", "author": "Ada", "occurredAt": "2026-05-14T09:05:00Z", "content": "Tin.", "importance": 0.5},
)


def write_table(delimiter=",", names=("stream", "author", "occurredAt", "content", "importance")):
    file = io.StringIO()
    csv.writer(file, delimiter=delimiter).writerows([names, *(event.values() for event in EVENTS)])
    return file.getvalue()


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.csv", write_table().encode("utf-8-sig")),
        ("a.csv", write_table(";").replace("0.5", "0,5").encode("cp1252")),
        ("a.txt", write_table("\t").encode("utf-16")),
        ("a.csv", "sep=;\r\n" + write_table(";") + ";;;;\r\n"),
        ("a.csv", "Messages,,\r\n\r\n" + write_table(names=("Thread", " Speaker", "Created at", "TEXT", "Importance"))),
    ],
    ids=["mark", "German Excel", "Unicode text", "separator line", "title and other names"],
)
def test_table_has_the_events_and_keys_of_the_same_jsonl(name, content):
    def read_events(*file):
        return [(line.stream, line.event) for line in read(*file)[1]]

    assert read_events(name, content) == read_events("a.jsonl", EVENTS)


def read_times(*times, **options):
    lines = read("a.csv", "date;text\n" + "".join(f"{time};tin\n" for time in times), **options)[1]
    return [line.event["occurredAt"] if hasattr(line, "event") else line.problem.code for line in lines]


@pytest.mark.parametrize(
    "time",
    [
        "2026-05-14 21:00", "14.05.2026 21:00:00", "5/14/26 9:00 PM", "2026/05/14 21:00", "14 May 2026 9:00 p.m.",
        "Thu, 14 May 2026 21:00:00 +0100", "May 14, 2026 21:00 UTC+1", "46156,875",
    ],
)  # fmt: skip
def test_time_is_read_as_spreadsheets_write_it(time):
    assert read_times(time) == ["2026-05-14T21:00:00+01:00"]


@pytest.mark.parametrize("time", ["21:00", "May 2026", "14 May", "31/02/2026", "May 14, 2026 21:00 CST", "7"])
def test_incomplete_time_is_refused(time):
    assert read_times(time) == ["INVALID_VALUE"]


def test_date_order_is_asked_for_unless_a_date_shows_it():
    (line,) = read("a.csv", "date,text\n01/01/2026,tin\n04/05/2026,tin\n")[1]
    assert "`04/05/2026` in line 3 may be 2026-05-04 or 2026-04-05" in line.problem.message
    assert "--date-order" in line.problem.hint
    assert read_times("04/05/2026", date_order="mdy")[0].startswith("2026-04-05")
    assert read_times("26/05/04", date_order="ymd")[0].startswith("2026-05-04")
    assert read_times("04/05/2026", "05/13/2026")[0].startswith("2026-04-05")
    assert read_times("26/05/04", "26/05/05") == ["AMBIGUOUS_DATE"]
    assert read_times("14/05/26", "15/05/26")[0].startswith("2026-05-14")
    assert read_times("05/05/2026")[0].startswith("2026-05-05")
    assert read_times("13/05/2026", "05/13/2026") == read_times("13/05/2026", date_order="mdy") == ["AMBIGUOUS_DATE"]


def test_all_that_is_missing_is_asked_for_at_once():
    assert read_times("04/05/2026 09:00", "04/05/2026 09:01", zone=None) == ["AMBIGUOUS_DATE", "NO_TIME_ZONE"]


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ("who,what\nAda,tin\n", ["NO_COLUMN"]),
        ('author,text\nAda,"tin\nBen,slate\n', ["INVALID_CSV"]),
        ("author,text\nAda,tin, please\nBen,slate\n", ["TOO_MANY_CELLS", "a |  | Ben |  | slate"]),
        ('author\ttext\nAda\t"Tin" it is\n', ['a |  | Ada |  | "Tin" it is']),
        ("author,text\nAda,жесть\n".encode("cp1251"), ["UNKNOWN_ENCODING"]),
        ("author,text\nZoë,tin\n".encode() + b"Ada,\xe9\n", ["UNKNOWN_ENCODING"]),
    ],
)
def test_doubtful_table(content, expected):
    assert summarize(read("a.csv", content)[1]) == expected


def test_encoding_is_named_or_can_be_given():
    (input_file,), _ = read("a.csv", "content\nZoë\n".encode("cp1252"))
    assert "Windows-1252" in next(iter(input_file.notices))
    assert summarize(read("a.csv", "content\nжесть\n".encode("cp1251"), encoding="cp1251")[1]) == ["a |  |  |  | жесть"]
