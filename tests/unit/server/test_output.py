"""Tables on a terminal."""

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
