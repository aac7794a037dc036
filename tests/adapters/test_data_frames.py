"""The result of a query as data frames of pandas, Arrow and Polars, and these as parameters."""

from datetime import UTC, datetime

import pandas
import polars as pl
import pyarrow
import pytest

from memql.client import Table

QUERY = """MATCH (m:Memory) RETURN m.text AS text, m.valid_from AS since, m.importance AS importance,
    m.metadata AS metadata, m.metadata.value AS mixed ORDER BY text"""


def test_data_frames_have_typed_columns(ann):
    ann.remember("a", importance=1, metadata={"value": 1})
    ann.remember("b", metadata={"value": "one"})
    table = ann.query(QUERY)
    assert abs(table[0]["since"] - datetime.now(UTC)).days in (0, 1)
    frame, arrow, polars = table.to_pandas(), table.to_arrow(), table.to_polars()
    assert list(frame.columns) == arrow.column_names == polars.columns == table.columns
    assert (str(frame["since"].dt.tz), frame["importance"][0], list(frame["mixed"])) == ("UTC", 1.0, [1, "one"])
    assert arrow.schema.field("since").type.tz == polars["since"].dtype.time_zone == "UTC"
    assert arrow["mixed"].to_pylist() == polars["mixed"].to_list() == ["1", '"one"']
    empty = ann.query(QUERY.replace("RETURN", "WHERE false RETURN"))
    assert (
        list(empty.to_pandas().columns) == empty.to_arrow().column_names == empty.to_polars().columns == table.columns
    )


def test_nodes_with_different_properties_lose_none():
    table = Table({"n": "node"}, [{"n": {"id": "a"}}, {"n": None}, {"n": {"id": "b", "text": "tea"}}])
    expected = [{"id": "a", "text": None}, None, {"id": "b", "text": "tea"}]
    assert table.to_arrow()["n"].to_pylist() == table.to_polars()["n"].to_list() == expected


def test_data_frames_are_parameters(ann):
    columns = {"id": [1, 2], "price": [1.5, None], "at": [datetime(2026, 5, 4), None], "name": ["tea", None]}
    frame = pandas.DataFrame(columns)
    query = "UNWIND $rows AS row RETURN [row.id, row.price, row.at.year, row.name] AS row"
    for rows in (
        frame,
        frame.convert_dtypes(),
        frame.to_dict("records"),
        pl.DataFrame(columns),
        pyarrow.table(columns),
    ):
        assert [each["row"] for each in ann.query(query, rows=rows)] == [[1, 1.5, 2026, "tea"], [2, None, None, None]]
    values = [frame.id.max(), frame.price, frame.name.unique(), pandas.NA, pandas.NaT]
    assert ann.query("RETURN $x AS x", x=values)[0]["x"] == [2, [1.5, None], ["tea", None], None, None]


@pytest.mark.parametrize("module", ["memql.client.queries_sync", "memql.client.table"])
def test_docstring_examples_with_other_packages(run_docstrings, memql_db, module):
    memql_db.execute("CREATE (:Airport {code: 'OPO'})-[:ROUTE {km: 274}]->(:Airport {code: 'LIS'})")
    run_docstrings(module, containing=").to_")
