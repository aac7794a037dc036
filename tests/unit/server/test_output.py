"""Rows as tables, CSV and JSON."""

import csv
import io
import json

import pytest

from server.cli.output import print_rows

TEXT = "The gull sits on the tank grille every morning, and waits for the crumbs of the day before."
ROW = {"rank": 1, "when": "2026-09-15 09:40:28", "text": TEXT, "source": "tea-0915/1"}


def test_text_is_beside_the_other_columns_if_it_has_room(monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "100")
    print_rows([ROW], "table")
    assert "09:40:28  The gull sits on the tank grille" in capsys.readouterr().out


def test_text_is_below_the_other_columns_on_a_narrow_terminal(monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "55")
    print_rows([ROW], "table")
    assert [line.rstrip() for line in capsys.readouterr().out.splitlines()] == [
        "rank  when                 source",
        "   1  2026-09-15 09:40:28  tea-0915/1",
        "    The gull sits on the tank grille every morning, and",
        "    waits for the crumbs of the day before.",
    ]


HOSTILE_TEXTS = ["=1+2", " @SUM(A1)", "-2+3", "\tx", "red \x1b[31m\x9b2J\rover \u202egpj.exe", "two\nlines"]


def print_texts(output_format, capsys):
    print_rows([{"=name": text, "n": -1} for text in HOSTILE_TEXTS], output_format)
    return capsys.readouterr().out


def test_csv_has_no_formulas_and_no_control_characters(capsys):
    assert list(csv.reader(io.StringIO(print_texts("csv", capsys)))) == [
        ["'=name", "n"],
        *([f"'{text}", "-1"] for text in HOSTILE_TEXTS[:4]),
        ["red ␛[31m�2J␍over �gpj.exe", "-1"],
        ["two\nlines", "-1"],
    ]


def test_raw_csv_has_the_texts_unchanged(capsys):
    rows = csv.DictReader(io.StringIO(print_texts("raw-csv", capsys), newline=""))
    assert [row["=name"] for row in rows] == HOSTILE_TEXTS


@pytest.mark.parametrize("output_format", ["table", "json"])
def test_nothing_that_a_terminal_executes_is_printed(output_format, capsys):
    output = print_texts(output_format, capsys)
    assert not set(output) & set("\x1b\x9b\r\u202e")
    if output_format == "json":
        assert [row["=name"] for row in json.loads(output)] == HOSTILE_TEXTS
