"""The result of a query in a notebook and in a terminal."""

from memql.client import Table


def test_texts_of_users_stay_text():
    table = Table({"<i>": "string"}, [{"<i>": "<script>\x1b[2J\n"}] * 25, ["<b>"])
    assert repr(table).splitlines()[-3:] == ["<script> [2J", "20 of 25 rows", "<b>"]
    assert not any(tag in table._repr_html_() for tag in ("<script>", "<i>", "<b>"))
